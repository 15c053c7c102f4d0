import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Rights } from '../../../../src/access/grants.ts';
import { makeWorkerCredential } from '../../../../src/access/worker-credential.ts';
import { getPool, listPools } from '../../../../src/api/endpoints/pools.ts';
import type { TokenId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { spellAsPool } from '../../../../src/state/cluster/machines.ts';
import type { MachineChange } from '../../../../src/state/commands/machines.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { LATEST_LEVEL } from '../../../../src/state/tables/cluster-level.ts';
import { randomRuns } from '../../../support/random-runs.ts';
import {
  amounts,
  assign,
  bearer,
  createToken,
  ended,
  ending,
  I1,
  R1,
  R2,
  START,
  submit,
  TestReplica,
} from '../../builders.ts';
import { announceEngines, setPool } from '../../machine-builders.ts';

const A = 'ci-a';
const B = 'ci-b';
const HOUR_MS = 60 * 60 * 1000;
const LABELS = { os: 'linux', arch: 'amd64', 'isolation.process': 'yes' };
const credential = (n: number) => makeWorkerCredential(new Uint8Array(32).fill(n));
const W1 = credential(1).id;
const SHARED = { ...createToken('shared', []), workers: { pool: 'ci', projects: ['a/*', 'b'] } } as Command;

const admit = (n: number, machine = A): Command => ({
  kind: 'admitMachine',
  machine,
  hash: credential(n).hash,
  name: 'host',
});
const admitShared = (n: number, address: string, name = 'host'): Command => {
  return { kind: 'admitWorker', token: 'shared' as TokenId, hash: credential(n).hash, name, addresses: [address] };
};
const connect = (n = 1, some = {}): Command => {
  return {
    kind: 'registerWorker',
    runner: credential(n).id,
    incarnation: I1,
    total: amounts(),
    labels: LABELS,
    ...some,
  };
};
const about = (kind: 'loseRunner' | 'leaveRunner', n = 1): Command => ({
  kind,
  runner: credential(n).id,
  incarnation: I1,
});
const to = (kind: 'request' | 'accept' | 'drain' | 'cancelDrain' | 'stop' | 'forget', name = A): MachineChange => ({
  kind,
  name,
});
const bind = (name: string, id: string, address: string): MachineChange => ({
  kind: 'bind',
  name,
  id,
  addresses: [address],
});
const codesOf = (results: readonly { ok: boolean; code?: string }[]) => results.map(({ code = 'ok' }) => code);

function withPool(some: object = {}): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: LATEST_LEVEL }, announceEngines(R1), announceEngines(R2));
  expect(codesOf(replica.local(setPool(some), SHARED))).toEqual(['ok', 'ok']);
  replica.system({ kind: 'setPoolManager', pool: 'ci', node: R1 });
  return replica;
}

function change(replica: TestReplica, ...changes: MachineChange[]): string | undefined {
  const manager = replica.state.pools.get('ci')?.manager ?? { node: R1, epoch: 0 };
  return codesOf(replica.system({ kind: 'changeMachines', pool: 'ci', manager, changes }))[0];
}

function withMachine(some: object = {}): TestReplica {
  const replica = withPool(some);
  change(replica, to('request'), to('accept'));
  expect(codesOf(replica.system(admit(1), connect()))).toEqual(['ok', 'ok']);
  return replica;
}

describe('a pool', () => {
  it('accepts one of two edits of the same settings, also if it is repeated, and none for a deleted pool', () => {
    const replica = withPool();
    const editor = () => {
      const ifIndex = replica.state.pools.get('ci')?.index;
      return (max: number) => ({ ...setPool({ max }), ifIndex }) as Command;
    };
    const edit = editor();
    expect(codesOf(replica.local(edit(7), edit(8), edit(7)))).toEqual(['ok', 'conflict', 'ok']);
    const late = editor();
    change(replica, to('request'));
    expect(codesOf(replica.local({ kind: 'deletePool', name: 'ci' }, late(8)))).toEqual(['ok', 'conflict']);
    replica.local({ kind: 'deletePool', name: 'ci', force: true }, setPool());
    expect(codesOf(replica.local(edit(8), late(8)))).toEqual(['conflict', 'conflict']);
  });

  it('shows only administrators how it was written, and never the text of earlier settings', () => {
    const replica = withPool();
    const read = (scope: string) =>
      getPool.answer?.(replica.state, { params: { name: 'ci' } } as never, { rights: { scopes: [scope] } } as never)
        .written;
    const file = {
      driver: { kind: 'local' },
      machine: { cpu: 1, memory: '2048MiB' },
      max: 2,
      idleTime: '90s',
      spareFactor: 0,
    };
    replica.local({ ...setPool(file), written: JSON.stringify(file) } as Command);
    expect(read('admin')).toEqual(file);
    expect(read('jobs:read')).toBeUndefined();
    replica.local(setPool({ ...file, max: 3 }));
    expect(read('admin')).toEqual({ ...file, machine: { cpu: 1, memory: '2GiB' }, max: 3, idleTime: '1m30s' });
  });

  it('is refused if no member has its engine, or workers could not reach one', () => {
    const replica = withPool();
    replica.system(announceEngines(R1, 'http://0.0.0.0:8750'), announceEngines(R2, 'http://127.0.0.1:8750'));
    const driver = { kind: 'nomad' };
    const tried = [{ driver: { kind: 'slurm' } }, { driver }, { driver, url: 'https://example.com' }];
    expect(replica.local(...tried.map((some) => setPool(some)))).toMatchObject([
      { field: 'driver' },
      { field: 'url' },
      { ok: true },
    ]);
  });

  it("is refused with a member's address in the wrong scheme", () => {
    const replica = withPool();
    replica.system({ kind: 'raiseLevel', level: 4 }, announceEngines(R1, 'https://a.example:8750'));
    const tried = ['http://a.example:8750', 'https://a.example:8750'].map((url) => setPool({ url }));
    expect(replica.local(...tried)).toMatchObject([{ field: 'url' }, { ok: true }]);
  });

  it('accepts changes only from its current manager, and all of a command or none', () => {
    const replica = withPool();
    const manager = replica.state.pools.get('ci')?.manager ?? { node: R1, epoch: 0 };
    for (const node of [R2, R1]) replica.system({ kind: 'setPoolManager', pool: 'ci', node });
    expect(codesOf(replica.system({ kind: 'changeMachines', pool: 'ci', manager, changes: [to('request')] }))).toEqual([
      'conflict',
    ]);
    expect(change(replica, to('request'), to('accept'), to('forget'))).toBe('wrongState');
    replica.local({ kind: 'pausePool', name: 'ci', mode: 'pause' });
    expect(change(replica, to('request'))).toBe('wrongState');
    expect(replica.state.machines.size).toBe(0);
  });

  it('cannot move away from its machines, and outdates them only if new ones would differ', () => {
    const driver = { kind: 'nomad' };
    const replica = withMachine({ driver });
    const moved = replica.local(setPool(), setPool({ driver: { ...driver, namespace: 'other' } }));
    expect(moved).toMatchObject([{ field: 'driver.kind' }, { field: 'driver.namespace' }]);
    replica.local(
      setPool({ driver }),
      setPool({ driver, max: 9, projects: ['a'] }),
      setPool({ driver: { ...driver, image: 'x' }, projects: ['b'] }),
    );
    expect(replica.state.pools.get('ci')?.revision).toBe(3);
    expect(replica.state.machines.get(A)?.revision).toBe(2);
    expect(replica.state.runners.get(W1)?.worker?.projects).toEqual(['b']);
  });

  it('is deleted with its last machine, or by force', () => {
    const patient = withMachine();
    const forced = withMachine();
    patient.local({ kind: 'deletePool', name: 'ci' });
    change(patient, to('stop'));
    expect(patient.state.pools.get('ci')?.state).toBe('deleting');
    change(patient, to('forget'));
    forced.local(submit(1));
    forced.system(assign(1, 1, W1));
    forced.local({ kind: 'deletePool', name: 'ci', force: true });
    for (const { state } of [patient, forced]) {
      expect(state.pools.size).toBe(0);
      expect(state.machines.size).toBe(0);
      expect(state.runners.size).toBe(0);
    }
    expect(forced.job(1).state).toBe('queued');
  });

  it('uses only secrets that an administrator has set, which no job gets and no other token changes', () => {
    const replica = withPool();
    const secret = (name: string): Command => ({ kind: 'setSecret', project: 'pools', name, sealed: 'x' });
    const naming = (tokenSecret: string) => setPool({ driver: { kind: 'nomad', tokenSecret } });
    replica.local(createToken('other', ['secrets:write']), secret('KEY'));
    const byOther = replica.propose(bearer('other'), [
      secret('KEY'),
      { kind: 'deleteSecret', project: 'pools', name: 'KEY' },
      secret('OPEN'),
    ]);
    expect(codesOf(byOther)).toEqual(['forbidden', 'forbidden', 'ok']);
    const job = submit(1, { spec: { project: 'pools', secrets: ['KEY'] } });
    expect(codesOf(replica.local(naming('NONE'), naming('OPEN'), naming('KEY'), job))).toEqual([
      'unknownSecret',
      'unknownSecret',
      'ok',
      'forbidden',
    ]);
  });

  it('counts its hours and the shares of projects, and shows a team only what is its own', () => {
    const replica = withMachine({ driver: { kind: 'nomad', image: 'hidden' }, projects: ['a/*', 'hidden'] });
    replica.local(setPool({ projects: ['hidden'] }, 'hidden'));
    replica.local(
      ...['a/x', 'hidden'].map((project, n) => submit(n, { spec: { project, resources: { cpu: 1, memory: '4GiB' } } })),
    );
    replica.system(assign(0, 1, W1), assign(1, 1, W1));
    replica.at = START + 2 * HOUR_MS;
    replica.system(...[0, 1].map((n) => ended(n, 1, ending(), I1, START + 1 + HOUR_MS)));
    change(replica, to('stop'), to('forget'));
    const rights: Rights = { scopes: [], grants: [{ projects: ['a/x'], scopes: ['jobs:read'] }] };
    const input = { params: { name: 'ci' }, query: { limit: 10 } } as never;
    const moment = { rights, now: 2 * replica.at } as never;
    const view = getPool.answer?.(replica.state, input, moment);
    expect(view).toMatchObject({ settings: { projects: ['a/x'] }, projectHours: [{ project: 'a/x', hours: 0.5 }] });
    expect(view?.machineHours).toBeCloseTo(2);
    expect(JSON.stringify([view, listPools.answer?.(replica.state, input, moment)])).not.toContain('hidden');
  });
});

describe('a machine', () => {
  it('admits one worker, within the time to start', () => {
    const replica = withPool();
    change(replica, to('request'), to('request', B));
    expect(codesOf(replica.system(admit(1), admit(1), admit(2), admit(1, B), admit(2, 'ci-c')))).toEqual([
      'ok',
      'ok',
      'tokenUsedUp',
      'conflict',
      'unauthenticated',
    ]);
    replica.system(connect(1, { labels: { ...LABELS, arch: 'arm64' } }));
    expect(replica.state.machines.get(A)).toMatchObject({
      state: 'running',
      worker: W1,
      lacks: 'the label arch=amd64',
    });
    replica.pass(HOUR_MS);
    expect(codesOf(replica.system(admit(2, B)))).toEqual(['tokenExpired']);
  });

  it.each([
    ['x86_64', 'x86_64', 'ready'],
    ['AMD64', 'AMD64', 'ready'],
    ['arm64', 'amd64', 'draining'],
    ['aarch64', 'amd64', 'draining'],
  ])('of amd64 that is declared as %s has the label %s, and is %s', (declared, arch, state) => {
    const replica = withPool({ machine: { cpu: 1, memory: '1GiB', labels: { arch: declared } } });
    change(replica, to('request'));
    replica.system(admit(1));
    replica.system(connect(1, { labels: spellAsPool(replica.state, W1, LABELS) }));
    change(replica, to('drain'), to('cancelDrain'));
    expect(replica.state.runners.get(W1)).toMatchObject({ state, labels: { arch } });
  });

  it('gets no job while it drains, also after a loss, and stops only without one', () => {
    const replica = withMachine();
    replica.local(submit(1));
    change(replica, to('drain'));
    replica.system(about('loseRunner'), connect());
    expect(replica.state.runners.get(W1)).toMatchObject({ state: 'draining', worker: { drainedByPool: true } });
    expect(codesOf(replica.system(assign(1, 1, W1)))).toEqual(['wrongState']);
    change(replica, to('cancelDrain'));
    expect([...codesOf(replica.system(assign(1, 1, W1))), change(replica, to('stop'))]).toEqual(['ok', 'wrongState']);
    replica.system(ended(1, 1));
    expect(change(replica, to('stop'))).toBe('ok');
    expect(replica.state.machines.get(A)).not.toHaveProperty('leftAt');
    expect(codesOf(replica.system(connect(), admit(1)))).toEqual(['unauthenticated', 'unauthenticated']);
  });

  it("does not cancel an operator's drain", () => {
    const replica = withMachine();
    change(replica, to('drain'));
    replica.local({ kind: 'drainRunner', runner: W1, mode: 'drain' });
    change(replica, to('cancelDrain'));
    expect(replica.state.runners.get(W1)?.state).toBe('draining');
  });

  it('shows that its worker was lost or has left', () => {
    const lost = withMachine();
    const left = withMachine();
    lost.system(about('loseRunner'));
    expect(lost.state.machines.get(A)).toMatchObject({ state: 'running', lostAt: expect.any(Number) });
    lost.pass(LIMITS.lostWorkerKeptMs);
    left.system(about('leaveRunner'));
    expect([lost, left].map(({ state }) => state.machines.get(A))).toMatchObject([
      { state: 'stopping', message: 'its worker was lost' },
      { state: 'stopping', message: 'its worker has left', leftAt: expect.any(Number) },
    ]);
  });

  it('is tied to a worker with a shared token by address or name, whichever is known first', () => {
    const replica = withPool({ projects: ['a/x', 'c'] });
    replica.system(admitShared(1, '10.0.0.5'), connect());
    change(replica, to('request'), to('request', B), bind(A, 'i-1', '10.0.0.5'), bind(B, 'i-2', '10.0.0.6'));
    expect(codesOf(replica.system(admitShared(2, '10.0.0.9', 'i-2'), admitShared(3, '10.0.0.5')))).toEqual([
      'ok',
      'wrongState',
    ]);
    expect([...replica.state.machines.values()]).toMatchObject([
      { state: 'running', worker: W1 },
      { state: 'starting', worker: credential(2).id },
    ]);
    expect(replica.state.runners.get(W1)?.worker).toMatchObject({ machine: A, projects: ['a/x'] });
    expect(change(replica, to('request', 'ci-c'), bind('ci-c', 'i-1', '10.0.0.7'))).toBe('wrongState');
  });

  it('keeps the invariants in any history, and is never stopped with a job', async () => {
    const kinds = ['request', 'accept', 'drain', 'cancelDrain', 'stop', 'forget'] as const;
    const changes = [A, B].flatMap((name) => [...kinds.map((kind) => to(kind, name)), bind(name, name, name)]);
    const commands = [A, B].flatMap((name, at): Command[] => {
      const n = at + 1;
      const runner = credential(at + 1).id;
      const drains = (['drain', 'undrain'] as const).map((mode) => ({ kind: 'drainRunner', runner, mode }) as const);
      const joins = [admit(n, name), admitShared(n, name), connect(n), connect(n, { maxJobs: 1 })];
      return [...joins, ...drains, about('loseRunner', n), about('leaveRunner', n), assign(n, 1, runner), ended(n, 1)];
    });
    const rare: Command[] = [
      setPool({ projects: ['default', 'b'] }),
      { kind: 'deletePool', name: 'ci' },
      { kind: 'deletePool', name: 'ci', force: true },
      { kind: 'revokeToken', id: 'shared' as TokenId },
      { kind: 'forkCluster', clusterId: 'other', keep: R2 },
    ];
    const step = fc.oneof(
      { weight: 8, arbitrary: fc.array(fc.constantFrom(...changes), { minLength: 1, maxLength: 3 }) },
      { weight: 16, arbitrary: fc.constantFrom(...commands) },
      { weight: 1, arbitrary: fc.constantFrom<(Command | null)[]>(...rare, null) },
    );
    const play = (steps: readonly (MachineChange[] | Command | null)[]): void => {
      const replica = withMachine();
      replica.local(submit(1), submit(2));
      change(replica, to('request', B));
      for (const next of steps) {
        const { assigned } = replica.state.counts;
        if (next === null) replica.pass(HOUR_MS);
        else if (Array.isArray(next))
          expect([change(replica, ...next), replica.state.counts.assigned][1]).toBe(assigned);
        else if (replica.system(next)[0]?.ok === false) replica.local(next);
      }
      replica.reload();
    };
    await fc.assert(fc.property(fc.array(step, { minLength: 10, maxLength: 40 }), play), { numRuns: randomRuns(100) });
  });
});
