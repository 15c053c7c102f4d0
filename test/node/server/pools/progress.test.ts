import { pino } from 'pino';
import { describe, expect, it } from 'vitest';
import { EngineError } from '../../../../node/pools/driver.ts';
import { toPoolView } from '../../../../src/api/views/pool-view.ts';
import { alertOf } from '../../../../src/pools/problem.ts';
import { explainPools } from '../../../../src/scheduling/explain-pools.ts';
import { machinesOf } from '../../../../src/state/cluster/machines.ts';
import { urlsInUse } from '../../../../src/state/cluster/pool-members.ts';
import { liveJobsOn } from '../../../../src/state/tables/queries.ts';
import type { Instance } from './fake-engine.ts';
import { A, B, PoolWorld } from './pool-world.ts';

const MINUTE = 60_000;
const EDITED = { machine: { cpu: 4, memory: '12GiB' } };

/** The problem of the pool `ci`, on which the API, `explain` and the metric must agree. */
function shown(world: PoolWorld, job: number): string | null {
  const pool = world.pool();
  const machines = machinesOf(world.state, 'ci');
  const now = Date.now();
  const { problem } = toPoolView(pool, machines, { scopes: ['jobs:read'] }, now);
  const [explained] = explainPools(world.state, world.replica.job(job).plan, 'admits', now);
  expect(explained?.problem?.message).toEqual(problem?.message);
  expect(alertOf(pool, machines, now)).toEqual(problem?.kind ?? null);
  return problem && `${problem.kind}: ${problem.message}`;
}

/** A job whose machine stays pending. */
async function pending(fields: Partial<Instance>) {
  const world = new PoolWorld();
  const engine = world.setPool({ startTimeout: '1d' });
  engine.lagMs = -Infinity;
  const job = world.submit();
  await world.run(500);
  const instance = Object.assign([...engine.instances][0]!, { startedAt: Infinity }, fields);
  return { world, engine, job, instance };
}

async function running(settings: object = {}) {
  const world = new PoolWorld();
  world.system({ kind: 'raiseLevel', level: 4 });
  const engine = world.setPool(settings);
  const job = world.submit(10 * MINUTE);
  await world.until(() => world.replica.job(job).state === 'assigned');
  const instance = [...engine.instances][0]!;
  return { world, engine, job, instance, worker: instance.worker! };
}

describe('a pool that cannot serve its jobs', () => {
  it('says why an isolation does not work, and tries another machine', async () => {
    const world = new PoolWorld();
    world.system({ kind: 'raiseLevel', level: 4 });
    world.setPool({});
    world.labels = { 'isolation.process': 'no', 'isolation.problem': 'process: no such user' };
    const job = world.submit();
    await world.run(5000);
    expect(shown(world, job)).toMatch(/^machine: .* lacks the isolation process: no such user$/);
    world.labels = {};
    await world.until(() => world.waiting === 0);
  });

  it('names the URL if a running machine does not join', async () => {
    const world = new PoolWorld();
    const engine = world.setPool({ startTimeout: '30s', url: 'http://proxy' });
    const job = world.submit();
    await world.run(500);
    [...engine.instances][0]!.state = 'running';
    await world.run(32_000);
    expect(shown(world, job)).toContain('within 30s; check that it can reach http://proxy');
  });

  it('has no problem while it is only busy', async () => {
    const { world } = await running({ max: 1 });
    const job = world.submit();
    await world.run(6 * MINUTE);
    expect(shown(world, job)).toBeNull();
  });

  it.each(['recorded', 'unknown'])(
    'stays within max and says why, when a machine cannot be stopped: %s',
    async (kind) => {
      const world = new PoolWorld();
      const engine = world.setPool({ max: 1 });
      engine.fault = (verb) => (verb === 'stop' ? new EngineError('refused', 'denied') : null);
      if (kind === 'unknown') engine.add('ci-unknown').state = 'running';
      else world.submit();
      await world.run(20_000);
      const job = world.submit();
      await world.run(MINUTE);
      expect(engine.instances.size).toBe(1);
      expect(shown(world, job)).toEqual(expect.stringMatching(/^machine: .*not stopped yet/));
      engine.fault = () => null;
      await world.until(() => world.waiting === 0);
      expect(shown(world, job)).toBeNull();
    },
  );

  it('removes a machine that can never start', async () => {
    const { world, engine, job } = await pending({ problem: 'refused', message: 'PartitionTimeLimit' });
    await world.until(() => engine.instances.size === 0, 4000);
    expect(shown(world, job)).toMatch(/^refused: .*PartitionTimeLimit$/);
  });

  it.each([
    [undefined, 4 * MINUTE],
    ['shortage', 3000],
  ] as const)('keeps a late machine and no second one, until another pool runs its job: %s', async (problem, ms) => {
    const { world, engine, job, instance } = await pending({ problem, message: 'Resources' });
    await world.run(ms);
    world.bootMs = MINUTE;
    world.setPool({ cost: 2 }, 'dear');
    await world.run(50_000);
    expect([...engine.instances]).toEqual([instance]);
    expect(shown(world, job)).toEqual(expect.stringMatching(/^shortage: .*Resources$/));
    await world.until(() => world.waiting === 0 && engine.instances.size === 0);
    await world.run(MINUTE);
    expect(shown(world, job)).toMatch(/Resources$/);
  });

  it('alerts without a manager', () => {
    const world = new PoolWorld();
    world.setPool();
    for (const member of [A, B]) world.cut(member);
    expect(alertOf(world.pool(), [], Date.now())).toBe('unreachable');
  });

  it('does not raise a group without capacity above max, even with a new manager', async () => {
    const world = new PoolWorld();
    world.engine().traits = { isAnonymous: true };
    const engine = world.setPool({ max: 1 });
    engine.lagMs = Infinity;
    const job = world.submit();
    await world.run(3 * MINUTE);
    world.cut(A);
    await world.run(12 * MINUTE);
    expect(engine.created.length).toBe(1);
    expect(shown(world, job)).toEqual(expect.stringMatching(/^shortage: /));
    engine.lagMs = 0;
    await world.until(() => world.waiting === 0);
    expect(engine.instances.size).toBe(1);
  });

  it('waits for a start as long as its driver asks for', async () => {
    const world = new PoolWorld();
    world.engine().traits = { startCallMs: 2 * MINUTE };
    world.setPool({ startTimeout: '1d' }).fault = (verb) => (verb === 'start' ? 'hang' : null);
    world.submit();
    await world.until(() => world.pool().problem !== null, 3 * MINUTE);
    expect(world.pool().problem?.message).toBe('the engine did not answer within 120 s');
  });

  it('stops a machine while the stops of many others hang', async () => {
    const world = new PoolWorld();
    const engine = world.setPool();
    const last = Array.from({ length: 30 }, (_, n) => engine.add(`ci-unknown${n}`)).at(-1)!;
    engine.fault = (verb, id) => (verb === 'stop' && id !== last.id ? 'hang' : null);
    await world.run(25_000);
    expect(engine.instances).not.toContain(last);
  });
});

describe('a machine that ends under a job', () => {
  /** Ends each machine of `ci` that has had its job for this time. */
  function endBusy(world: PoolWorld, how: 'leave' | 'lose', afterMs = 0): void {
    for (const instance of world.engine().instances) {
      const [job] = instance.worker === undefined ? [] : liveJobsOn(world.state, instance.worker);
      if (job === undefined || Date.now() - job.current.assignedAt < afterMs) continue;
      Object.assign(instance, { state: 'ended', message: 'kernel panic' });
      world[how](job.current.runner);
    }
  }

  it.each([
    ['lose', 0, {}],
    ['leave', 0, { jobsPerMachine: 1 }],
    ['lose', 70_000, {}],
  ] as const)('pauses a pool where that happens to every job: %s after %i ms, %j', async (how, afterMs, settings) => {
    const world = new PoolWorld();
    world.system({ kind: 'raiseLevel', level: 4 });
    world.setPool({ max: 20, ...settings });
    world.setPool({ max: 20, cost: 2 }, 'dear');
    const jobs = Array.from({ length: 6 }, () => world.submit(afterMs + 10_000));
    await world.until(() => {
      endBusy(world, how, afterMs);
      return world.waiting === 0;
    }, 10 * MINUTE);
    expect(jobs.map((n) => world.replica.job(n).state)).toEqual(Array(6).fill('succeeded'));
    expect(shown(world, jobs[0]!)).toMatch(/^machine: .*kernel panic$/);
    await world.until(() => world.machines.length === 0, 2 * MINUTE);
    world.submit();
    await world.until(() => world.pool().problem === null, MINUTE);
  });

  it('does not pause a pool whose machines are all reclaimed at once', async () => {
    const { world } = await running({ max: 20 });
    for (let i = 0; i < 5; i += 1) world.submit(10 * MINUTE);
    await world.until(() => world.state.queue.size === 0);
    endBusy(world, 'leave');
    await world.run(2000);
    expect(world.pool().problem?.failures).toBe(0);
  });

  it.each(['leave', 'lose'] as const)('has its reason in the log, for a job that runs only once: %s', async (how) => {
    const world = new PoolWorld();
    const lines: string[] = [];
    world.logger = pino({}, { write: (line) => lines.push(line) });
    world.restart(A);
    world.system({ kind: 'raiseLevel', level: 4 });
    const engine = world.setPool();
    world.submit(10 * MINUTE, { retry: 'never' });
    await world.run(70_000);
    endBusy(world, how);
    await world.until(() => engine.instances.size === 0);
    expect(lines.join('')).toMatch(new RegExp(`${engine.created[0]}.*kernel panic`));
  });

  it.each(['leave', 'lose'] as const)('does not pause its pool: %s', async (how) => {
    const { world, engine, job } = await running();
    for (let i = 0; i < 3; i += 1) {
      await world.until(() => world.replica.job(job).state === 'assigned');
      const instance = Object.assign([...engine.instances].at(-1)!, { state: 'ended', message: 'OOMKilled' });
      world[how](instance.worker!);
      await world.until(() => !engine.instances.has(instance));
    }
    expect(shown(world, job)).toMatch(/OOMKilled$/);
    expect(world.pool().problem?.failures).toBe(0);
    const others = [world.submit(MINUTE), world.submit(MINUTE)];
    await world.until(() => others.every((n) => world.replica.job(n).state === 'assigned'), 3000);
  });

  it('gets the reason that its engine gives after the worker has left', async () => {
    const { world, job, instance, worker } = await running();
    delete instance.worker;
    world.leave(worker);
    await world.run(4000);
    Object.assign(instance, { state: 'ended', message: 'Evicted' });
    await world.until(() => world.state.machines.get(instance.name)?.message === 'its worker has left: Evicted');
    expect(world.replica.job(job).past[0]?.reason).toMatch(/Evicted/);
  });

  it('gets the reason that its engine forgets when the worker has left', async () => {
    const { world, engine, instance, worker } = await running();
    await world.run(5000);
    Object.assign(instance, { state: 'stopping', message: 'Preempted' });
    world.admin({ kind: 'drainRunner', runner: worker, mode: 'drain' });
    await world.run(2000);
    engine.instances.delete(instance);
    engine.fault = (verb) => (verb === 'stop' ? 'hang' : null);
    world.leave(worker);
    await world.until(() => world.state.machines.get(instance.name)?.message === 'its worker has left: Preempted');
  });
});

describe('an edit', () => {
  /** Edits a pool of eight busy machines. @returns the least number of running machines in the next five minutes */
  async function editUnderLoad(world: PoolWorld, settings: object, labels = {}): Promise<number> {
    const engine = world.setPool({ spareFactor: 0, ...settings });
    let least = Infinity;
    for (let second = -10; second < 300; second += 1) {
      if (second === 0) {
        world.labels = labels;
        world.setPool({ spareFactor: 0, ...settings, ...EDITED });
      }
      while (world.waiting < 8) world.submit(20_000);
      await world.run(1000);
      expect(engine.instances.size).toBeLessThanOrEqual(world.pool().settings.max);
      if (second >= 0) least = Math.min(least, world.machines.filter(({ state }) => state === 'running').length);
    }
    return least;
  }

  it.each([8, 12])('replaces all machines under constant load, a few at a time: max %i', async (max) => {
    const world = new PoolWorld();
    expect(await editUnderLoad(world, { max })).toBeGreaterThanOrEqual(6);
    expect(world.machines.filter(({ revision }) => revision === 1)).toEqual([]);
    expect(world.stoppedBusy).toEqual([]);
  });

  it.each([
    [8, 7],
    [12, 8],
  ])('that breaks new machines leaves a pool with max %i with %i old ones', async (max, left) => {
    const world = new PoolWorld();
    expect(await editUnderLoad(world, { max }, { arch: 'other' })).toBe(left);
    expect(world.pool().problem?.message).toMatch(/lacks the label arch=\w+: it has arch=other/);
  });

  it('leaves the former URL in the state while a machine uses it', async () => {
    const { world, worker } = await running({ url: 'http://first' });
    for (const url of ['http://second', 'http://third']) world.setPool({ url });
    world.replica.reload();
    expect([...urlsInUse(world.state)]).toEqual(['http://third', 'http://first']);
    world.leave(worker);
    await world.until(() => !urlsInUse(world.state).has('http://first'));
  });

  it('does not drain a machine beside its long job, and can be taken back', async () => {
    const { world } = await running({ max: 1 });
    for (const settings of [EDITED, { lifetime: '1h' }]) world.setPool({ max: 1, ...settings });
    await world.run(MINUTE);
    expect(world.machines).toMatchObject([{ state: 'running', revision: 1 }]);
    world.setPool({ max: 2 });
    expect(world.machines).toMatchObject([{ revision: world.pool().revision }]);
  });
});
