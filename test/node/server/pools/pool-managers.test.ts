import { describe, expect, it, vi } from 'vitest';
import { EngineError } from '../../../../node/pools/driver.ts';
import { chooseManagers } from '../../../../node/server/leader/manager-choice.ts';
import { toPoolStatusView } from '../../../../src/api/views/pool-view.ts';
import { explainPools } from '../../../../src/scheduling/explain-pools.ts';
import { submit } from '../../../src/builders.ts';
import { randomRuns, SEED } from '../../../support/random-runs.ts';
import type { EngineFault, FakeEngine } from './fake-engine.ts';
import { A, B, PoolWorld } from './pool-world.ts';

const MINUTE = 60_000;

/** A pool with one machine that runs a long job. */
async function busy(settings: object = {}, traits: FakeEngine['traits'] = {}) {
  const world = new PoolWorld();
  world.engine().traits = traits;
  const engine = world.setPool(settings);
  const job = world.submit(10 * MINUTE);
  await world.until(() => world.replica.job(job).state === 'assigned');
  const instance = [...engine.instances][0]!;
  return { world, engine, job, instance, worker: instance.worker! };
}

function failing(verb: string, fault: EngineFault, times = Infinity): FakeEngine['fault'] {
  let left = times;
  return (called) => (called === verb && left-- > 0 ? fault : null);
}

function isEmpty(world: PoolWorld): boolean {
  const isClean = world.engines.values().every(({ instances }) => instances.size === 0);
  return isClean && world.waiting === 0 && world.machines.length === 0;
}

describe('a pool that works', () => {
  it('asks the engine within 100 ms of a queued job, and returns to zero', async () => {
    const world = new PoolWorld();
    const engine = world.setPool();
    await world.run(1200);
    world.submit();
    await vi.advanceTimersByTimeAsync(100);
    expect(engine.created).toHaveLength(1);
    await world.until(() => isEmpty(world));
    expect(engine.created.length).toBe(1);
    expect(world.stoppedBusy).toEqual([]);
    expect(world.pool().problem).toBeNull();
  });

  it('has no timer without pools, and writes nothing while idle', async () => {
    const world = new PoolWorld();
    expect(vi.getTimerCount()).toBe(0);
    const engine = world.setPool({ min: 1 });
    await world.run(10_000);
    const index = world.replica.index;
    const lists = engine.count('list');
    await world.run(5 * MINUTE);
    expect(world.replica.index).toEqual(index);
    expect(world.machines.length).toBe(1);
    expect(engine.count('list') - lists).toBeLessThanOrEqual(10);
  });

  it('lets the jobs of a deleted pool finish, then removes it and its timer', async () => {
    const world = new PoolWorld();
    world.setPool();
    const job = world.submit(20_000);
    await world.run(5000);
    world.admin({ kind: 'deletePool', name: 'ci' });
    await world.until(() => world.state.pools.size === 0);
    await world.run(2000);
    expect(world.replica.job(job).state).toBe('succeeded');
    expect(isEmpty(world)).toBe(true);
    expect(vi.getTimerCount()).toBe(0);
  });

  it('replaces its machines when their settings change', async () => {
    const world = new PoolWorld();
    const engine = world.setPool({ min: 1 });
    await world.run(5000);
    world.setPool({ min: 1, machine: { cpu: 8, memory: '8GiB' } });
    await world.run(70_000);
    expect(engine.requests.map(({ workerArguments }) => workerArguments[5])).toEqual(['4', '8']);
    expect([...engine.instances].map(({ name }) => name)).toEqual([engine.created[1]]);
  });

  it('stops a machine without a record', async () => {
    const { world, engine, instance } = await busy();
    engine.add('ci-unknown');
    await world.until(() => engine.instances.size === 1, 40_000);
    expect([...engine.instances]).toEqual([instance]);
  });

  it('binds anonymous machines, and repeats the start of their workers until it works', async () => {
    const world = new PoolWorld();
    const startWorker = vi.fn().mockRejectedValueOnce(new Error('no ssh yet')).mockResolvedValue(undefined);
    world.engine().traits = { isAnonymous: true, startWorker };
    world.bootMs = Infinity;
    const engine = world.setPool({ min: 1 });
    await world.run(500);
    for (const instance of engine.instances) instance.state = 'running';
    await world.run(20_000);
    expect(world.machines).toMatchObject([{ id: 'i-1', message: 'no ssh yet' }]);
    expect(startWorker).toHaveBeenCalledTimes(2);
  });
});

describe('a worker with the shared token that comes before its anonymous machine is listed', () => {
  async function early(lagMs: number) {
    const world = new PoolWorld();
    world.bootMs = Infinity;
    world.engine().traits = { isAnonymous: true };
    const engine = world.setPool({ idleTime: '0s' });
    engine.lagMs = lagMs;
    world.submit(MINUTE);
    await world.run(1000);
    const instance = [...engine.instances][0]!;
    world.joinWithSharedToken(instance, 'host');
    return { world, engine, instance };
  }

  it('keeps the record of that machine', async () => {
    const { world, instance } = await early(30_000);
    await world.run(25_000);
    Object.assign(instance, { state: 'running', addresses: ['host'] });
    await world.run(10_000);
    expect(world.machines).toMatchObject([{ state: 'running', worker: instance.worker }]);
  });

  it('keeps its job while an instance without a record has no addresses yet', async () => {
    const { world, engine, instance } = await early(10_000);
    const { manager } = world.pool();
    const changes = [{ kind: 'stop', name: world.machines[0]!.name }] as const;
    world.system({ kind: 'changeMachines', pool: 'ci', manager: manager!, changes });
    await world.until(() => !engine.instances.has(instance), 2 * MINUTE);
    expect(world.stoppedBusy).toEqual([]);
  });
});

describe('unknown outcomes', () => {
  it.each(['lost', 'dropped', 'garbage', 'hang'] as const)(
    'creates one machine after a start that is %s',
    async (fault) => {
      const world = new PoolWorld();
      const engine = world.setPool({ idleTime: '100s' });
      engine.fault = failing('start', fault, 1);
      world.submit();
      await world.until(() => world.waiting === 0, 2 * MINUTE);
      await world.run(5000);
      expect(engine.created.length).toBe(1);
      expect(world.pool().problem).toBeNull();
    },
  );

  it('neither repeats nor forgets a machine that the list lacks for a while', async () => {
    const world = new PoolWorld();
    world.bootMs = 50_000;
    const engine = world.setPool();
    engine.lagMs = 45_000;
    world.submit();
    await world.until(() => world.waiting === 0, MINUTE);
    expect(engine.created).toHaveLength(1);
  });

  it('keeps a machine that its engine denies while its worker runs', async () => {
    const { world, engine } = await busy();
    engine.lagMs = Infinity;
    await world.run(3 * MINUTE);
    expect(world.machines.map(({ state }) => state)).toEqual(['running']);
    expect(engine.count('stop')).toBe(0);
  });

  it('removes only that of two machines with one name which has not joined', async () => {
    const { world, engine, instance } = await busy();
    engine.instances.delete(instance);
    engine.add(instance.name);
    engine.instances.add(instance);
    await world.until(() => engine.instances.size === 1, 70_000);
    expect([...engine.instances]).toEqual([instance]);
    expect(world.stoppedBusy).toEqual([]);
  });
});

describe('another manager', () => {
  it('repeats the request that its predecessor has only recorded', async () => {
    const world = new PoolWorld();
    const engine = world.setPool();
    world.proposalFault = () => 'lost';
    world.submit();
    await vi.advanceTimersByTimeAsync(500);
    const [{ name }] = world.machines as [(typeof world.machines)[0]];
    world.proposalFault = () => null;
    world.cut(A);
    await world.until(() => world.waiting === 0);
    expect(engine.created).toEqual([name]);
    expect(world.pool().manager?.node).toEqual(B);
  });

  it('is not disturbed by a stale one, which knows nothing of its machines', async () => {
    const world = new PoolWorld();
    const engine = world.setPool();
    await world.run(1000);
    world.cut(A);
    world.submit(2 * MINUTE);
    await world.run(MINUTE);
    world.heal(A);
    await world.run(10_000);
    expect(engine.count('stop')).toBe(0);
    expect(engine.created.length).toBe(1);
    expect(world.pool().manager?.node).toEqual(B);
  });

  it('judges the processes of its predecessor by their workers', async () => {
    const { world, engine, worker } = await busy({}, { isOnMember: true });
    world.cut(A);
    await world.run(2 * MINUTE);
    expect(world.machines).toMatchObject([{ state: 'running' }]);
    world.leave(worker);
    await world.run(5000);
    expect(world.machines).toMatchObject([{ state: 'running', requestedBy: B }]);
    expect(engine.count('stop')).toBe(0);
  });

  it('is chosen only after a silence, among the live members with the fewest pools', () => {
    const world = new PoolWorld();
    for (const name of ['x', 'y']) world.setPool({}, name);
    expect(world.pool('x').manager?.node).toEqual(A);
    expect(world.pool('y').manager?.node).toEqual(B);
    expect(chooseManagers(world.state, () => 1000)).toEqual([]);
    expect(chooseManagers(world.state, (member) => (member === A ? 5000 : 0))).toMatchObject([{ pool: 'x', node: B }]);
    expect(chooseManagers(world.state, () => 5000)).toMatchObject([{ node: null }, { node: null }]);
  });
});

describe('an engine that fails', () => {
  it('is asked after growing pauses, without end, and its problem clears', async () => {
    const world = new PoolWorld();
    const engine = world.setPool();
    engine.fault = failing('start', new EngineError('shortage', 'quota exceeded'));
    world.submit();
    await world.run(12 * MINUTE);
    const times = engine.calls.filter(({ verb }) => verb === 'start').map(({ at }) => at);
    const pauses = times.slice(1).map((at, i) => Math.floor((at - times[i]!) / 10_000) * 10);
    expect(pauses).toEqual([10, 20, 40, 80, 160, 180, 180]);
    expect(world.pool().problem).toMatchObject({ kind: 'shortage', message: 'quota exceeded' });
    expect(world.machines).toMatchObject([]);
    engine.fault = () => null;
    await world.until(() => world.waiting === 0, 4 * MINUTE);
    expect(world.pool().problem).toBeNull();
  });

  it('leaves its jobs to the next pool, and delays no other', async () => {
    const world = new PoolWorld();
    world.setPool({ cost: 1 }).fault = (verb) => (verb === 'start' ? new EngineError('shortage', 'full') : 'hang');
    const other = world.setPool({ cost: 2 }, 'dear');
    world.submit();
    await vi.advanceTimersByTimeAsync(500);
    expect(other.created).toHaveLength(1);
  });

  it('starts machines while stops hang, and shows why a machine is still there', async () => {
    const world = new PoolWorld();
    const engine = world.setPool({ max: 20 });
    engine.fault = failing('stop', 'hang');
    for (let i = 0; i < 10; i += 1) world.submit();
    await world.run(80_000);
    expect(world.machines[0]).toMatchObject({ state: 'stopping' });
    expect(world.machines.map(({ message }) => message)).toContain(
      'not stopped yet: the engine did not answer within 60 s',
    );
    const before = engine.created.length;
    world.submit();
    await vi.advanceTimersByTimeAsync(100);
    expect(engine.created).toHaveLength(before + 1);
    engine.fault = () => null;
    await world.until(() => isEmpty(world), 2 * MINUTE);
  });

  it('is reported once while its pool is idle and its lists are invalid', async () => {
    const world = new PoolWorld();
    const engine = world.setPool();
    engine.fault = failing('list', 'garbage');
    await world.run(1000);
    const { index } = world.replica;
    await world.run(5 * MINUTE);
    expect(world.replica.index).toBe(index);
    expect(world.pool().problem).toMatchObject({ kind: 'unreachable', message: expect.stringMatching(/not valid/) });
    engine.fault = () => null;
    await world.until(() => world.pool().problem === null, 70_000);
  });

  it('cannot put secrets or long texts into the state, and is asked at once with a new secret', async () => {
    const world = new PoolWorld();
    world.secrets.set('KEY', 'wrong-password');
    const engine = world.setPool();
    const said = `wrong-password\n\0denied for qm_ci-abc_${'0'.repeat(64)} ${'x'.repeat(1e6)}`;
    engine.fault = failing('start', new EngineError('refused', said));
    world.submit();
    await world.run(3 * MINUTE);
    expect(world.pool().problem?.message).toMatch(/^\*\*\* denied for \*\*\* x{400,500}…$/);
    engine.fault = () => null;
    world.secrets.set('KEY', 'right-password');
    await world.until(() => engine.created.length > 0, 2000);
  });
});

describe('machines that fail', () => {
  it('stops one that never joins, with the reason of the engine', async () => {
    const world = new PoolWorld();
    world.bootMs = Infinity;
    const engine = world.setPool();
    world.submit();
    await world.run(500);
    for (const instance of engine.instances) instance.message = 'no such image';
    await world.until(() => engine.instances.size === 0, 3 * MINUTE);
    expect(world.pool().problem).toMatchObject({
      kind: 'machine',
      message: expect.stringMatching(/2m: no such image$/),
    });
  });

  it('counts ends in the first minute in a row, until a machine lasts', async () => {
    const world = new PoolWorld();
    world.setPool({ min: 1 });
    for (let i = 0; i < 2; i += 1) {
      await world.until(() => world.state.runners.size === 1);
      world.leave([...world.state.runners.keys()][0]!);
    }
    await world.run(20_000);
    expect(world.pool().problem).toMatchObject({ failures: 2, message: expect.stringMatching(/first minute$/) });
    await world.until(() => world.pool().problem === null, MINUTE);
  });

  it('ends that problem as soon as a later machine has finished a job', async () => {
    const world = new PoolWorld();
    world.setPool();
    const job = world.submit();
    await world.until(() => world.replica.job(job).state === 'assigned');
    world.leave(world.machines[0]!.worker!);
    await world.until(() => world.pool().problem !== null);
    await world.until(() => world.waiting === 0);
    await world.run(1000);
    expect(world.pool().problem).toBeNull();
  });

  it('does not count the early end of one that has finished a job', async () => {
    const world = new PoolWorld();
    world.setPool();
    world.submit();
    await world.until(() => world.waiting === 0);
    world.leave(world.machines[0]!.worker!);
    await world.run(2000);
    expect(world.pool().problem).toBeNull();
  });

  it('records why machines like the last one would not take a job, until the job is gone', async () => {
    const world = new PoolWorld();
    world.labels = { image: 'old' };
    const engine = world.setPool();
    const n = world.replica.index;
    world.admin(submit(n, { spec: { constraints: ['image != old'] } }));
    await world.until(() => engine.created.length > 0 && world.machines.length === 0);
    const { id, plan } = world.replica.job(n);
    const reason = 'its machines differ from its settings: they have the label image=old';
    expect(explainPools(world.state, plan, 'admits', Date.now())).toEqual([
      { name: 'ci', outlook: 'unsuitable', reason },
    ]);
    expect(toPoolStatusView(world.pool()).mismatch).toBe(reason);
    world.admin({ kind: 'cancel', job: id, mode: 'any' });
    await world.until(() => world.pool().mismatch === undefined, 2000);
  });

  it('counts neither a later reclaim nor the end after jobsPerMachine', async () => {
    const { world, engine, worker } = await busy({ jobsPerMachine: 1 });
    await world.run(MINUTE);
    world.leave(worker);
    const short = world.submit();
    await world.until(() => world.replica.job(short).state === 'succeeded');
    world.leave(world.machines.find(({ attempts }) => attempts === 1)!.worker!);
    await world.run(1000);
    expect(world.pool().problem).toBeNull();
    expect(engine.created.length).toBe(3);
  });

  it('waits a minute for a lost worker whose machine runs, and not for one whose machine has ended', async () => {
    const { world, engine, instance, worker } = await busy({ idleTime: '1h' });
    world.lose(worker);
    await world.run(50_000);
    expect(engine.instances).toContain(instance);
    await world.until(() => !engine.instances.has(instance), 15_000);
    const next = [...engine.instances][0]!;
    next.state = 'ended';
    world.lose(next.worker!);
    await world.until(() => !engine.instances.has(next), 3000);
  });

  it.each(['1h', '1s'])('replaces one whose runner stays paused, with an idle time of %s', async (idleTime) => {
    const { world, engine, instance, job } = await busy({ idleTime });
    world.failStart(job);
    await world.until(() => !engine.instances.has(instance), 70_000);
    expect(world.pool().problem?.message).toMatch(/cannot run jobs: no space left$/);
  });

  it('replaces one whose runner is paused again and again', async () => {
    const { world, engine, instance, job, worker } = await busy({ idleTime: '1h', max: 1 });
    for (let i = 0; i < 3; i += 1) {
      await world.until(() => world.replica.job(job).state === 'assigned');
      world.failStart(job);
      world.register(worker);
    }
    await vi.advanceTimersByTimeAsync(500);
    expect(engine.instances.has(instance)).toBe(false);
    expect(world.pool().problem?.kind).toBe('machine');
  });

  it('removes one that lacks what its pool declares', async () => {
    const world = new PoolWorld();
    world.labels = { arch: 'arm64' };
    world.setPool({ min: 1 });
    await world.run(5000);
    expect(world.pool().problem?.message).toEqual(expect.stringMatching(/has arch=arm64$/));
    expect(world.machines).toEqual([]);
  });
});

describe('random faults and changes of the manager', () => {
  const seeds = Array.from({ length: randomRuns(6) }, (_, i) => SEED * 1000 + i);
  it.each(seeds)('start no machine twice, forget none, and stop no busy one: seed %i', async (seed) => {
    let last = Math.imul(seed, 0x9e3779b1) >>> 0;
    const random = (): number => (last = (Math.imul(last, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32;
    const pick = <Item>(items: readonly Item[]): Item | undefined => items[Math.floor(random() * items.length)];
    const world = new PoolWorld();
    const isAnonymous = seed % 3 === 0;
    world.engine().traits = isAnonymous ? { isAnonymous } : {};
    const engine = world.setPool({ max: 6, idleTime: '3s' });
    const faults = [
      'lost',
      'dropped',
      'garbage',
      'lost',
      'dropped',
      'hang',
      new EngineError('shortage', 'full'),
    ] as const;
    engine.lagMs = random() * 5000;
    engine.delayMs = () => random() * 1000;
    engine.fault = () => (random() < 0.1 ? pick(faults)! : null);
    world.proposalFault = () => (random() < 0.1 ? pick(['lost', 'dropped'] as const)! : null);
    for (let step = 0; step < 200; step += 1) {
      const dice = random();
      const member = pick([A, B])!;
      const worker = pick([...world.state.runners.keys()]);
      if (dice < 0.3) world.submit(random() * 8000);
      else if (dice < 0.36) world.cut(member);
      else if (dice < 0.6) world.heal(member);
      else if (dice < 0.63) world.restart(member);
      else if (dice < 0.64 && worker !== undefined) world.leave(worker);
      await world.run(random() * 4000);
      expect(world.machines.length).toBeLessThanOrEqual(6);
    }
    engine.fault = world.proposalFault = () => null;
    for (const member of [A, B]) world.heal(member);
    await world.until(() => isEmpty(world) && world.pool().problem === null, 30 * MINUTE);
    expect(world.stoppedBusy).toEqual([]);
    expect(engine.created.length).toBeGreaterThan(3);
    // The records of anonymous machines are interchangeable.
    expect(isAnonymous || new Set(engine.created).size === engine.created.length).toBe(true);
  });
});
