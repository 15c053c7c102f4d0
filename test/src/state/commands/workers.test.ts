import { describe, expect, it } from 'vitest';
import { ASSIGNED_LABEL, deviceLabels } from '../../../../src/resources/devices.ts';
import { makeWorkerCredential } from '../../../../src/access/worker-credential.ts';
import { listRunners } from '../../../../src/api/endpoints/runners.ts';
import { toExplanationView } from '../../../../src/api/views/explanation-view.ts';
import type { Page, RunnerView } from '../../../../src/api/views/views.ts';
import { describeExplanation } from '../../../../src/api/wording/describe-explanation.ts';
import { remedyFor } from '../../../../src/api/wording/remedy.ts';
import type { NodeId, TokenId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import type { WorkerTerms } from '../../../../src/matching/worker.ts';
import { explainJobState } from '../../../../src/scheduling/explain.ts';
import { schedule } from '../../../../src/scheduling/place.ts';
import { capacityFor } from '../../../../src/state/admission/capacity-for.ts';
import type { RegisterWorkerCommand } from '../../../../src/state/commands/workers.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { LATEST_LEVEL } from '../../../../src/state/tables/cluster-level.ts';
import {
  amounts,
  assign,
  assignSuccessor,
  bearer,
  createToken,
  ended,
  I1,
  I2,
  jobId,
  R1,
  register,
  registerHosted,
  START,
  started,
  submit,
  TestReplica,
} from '../../builders.ts';

const POOL = 'pool' as TokenId;
const DAY_MS = 24 * 60 * 60 * 1000;
const credential = (n: number) => makeWorkerCredential(new Uint8Array(32).fill(n));
const W1 = credential(1).id;
const W2 = credential(2).id;

const poolToken = (terms: Partial<WorkerTerms> = {}, expiresAt: number | null = null, id: string = POOL): Command =>
  ({ ...createToken(id, [], expiresAt), workers: { pool: 'ci', ...terms } }) as Command;
const admit = (n: number, token: string = POOL): Command => {
  return { kind: 'admitWorker', token: token as TokenId, hash: credential(n).hash, name: `host-${n}` };
};
const connect = (runner: NodeId, some: Partial<RegisterWorkerCommand> = {}): Command => {
  return { kind: 'registerWorker', runner, incarnation: I1, total: amounts(), labels: {}, ...some };
};
const about = (kind: 'loseRunner' | 'leaveRunner' | 'stopRunner', runner = W1): Command => {
  return { kind, runner, incarnation: I1 };
};
const codesOf = (results: readonly { ok: boolean; code?: string }[]) => results.map(({ code = 'ok' }) => code);
const sizesOf = ({ state }: TestReplica) => [state.runners.size, state.workerCredentials.size];

function founded(token = poolToken(), ...commands: Command[]): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: LATEST_LEVEL });
  for (const result of [...replica.local(token), ...replica.system(...commands)])
    expect(result).toMatchObject({ ok: true });
  return replica;
}

describe('a worker of level 4', () => {
  const withOldWorker = () => founded(poolToken(), admit(1), connect(W1, { labels: { 'quorate.level': '4' } }));
  const plannedIn = ({ state }: TestReplica) => schedule(state, { limit: 9, random: () => 0 });

  it.each<Partial<JobSpec>>([{ buildsFolder: true }, { caches: [{ key: 'key', path: 'cache', keepTimes: true }] }])(
    'lets a job with %j wait until it is upgraded',
    (fields) => {
      const replica = withOldWorker();
      expect(codesOf(replica.local(submit(1, { spec: { ...fields, infeasible: 'refuse' } })))).toEqual(['ok']);
      expect(plannedIn(replica)).toEqual([]);
      expect(codesOf(replica.system(assign(1, 1, W1)))).toEqual(['conflict']);
      const explanation = toExplanationView(replica.state, replica.job(1))!;
      expect(describeExplanation(explanation)[0]).toContain('every runner is a worker that is too old for it');
      expect(remedyFor(explanation)?.text).toContain('upgrade the workers');

      replica.system(connect(W1));
      expect(plannedIn(replica)).toMatchObject([{ job: jobId(1) }]);
    },
  );

  it('gets the jobs behind those that are too new for it', () => {
    const replica = withOldWorker();
    replica.local(submit(1, { spec: { buildsFolder: true } }), submit(2, { spec: { outputsRetention: '1h' } }));
    expect(plannedIn(replica)).toMatchObject([{ job: jobId(2) }]);
  });
});

describe('the token of a pool', () => {
  it('needs level 3 and the scope cluster:write', () => {
    const old = TestReplica.founded();
    old.system({ kind: 'raiseLevel', level: 2 });
    expect([...old.local(poolToken()), ...old.system(admit(1), connect(W1))].map(({ ok }) => ok)).not.toContain(true);
    const replica = founded();
    replica.local(createToken('weak', ['tokens:write']));
    const tried = replica.propose(bearer('weak'), [poolToken({}, null, 'other'), { kind: 'revokeToken', id: POOL }]);
    expect(codesOf(tried)).toEqual(['forbidden', 'forbidden']);
  });

  it('admits as many workers as it has uses, also if they repeat their requests or leave', () => {
    const replica = founded(poolToken({ uses: 1 }));
    const results = replica.system(admit(1), admit(1), admit(2), connect(W1), about('leaveRunner'), admit(1));
    expect(codesOf(results)).toEqual(['ok', 'ok', 'tokenUsedUp', 'ok', 'ok', 'tokenUsedUp']);
  });

  it('admits no worker of another pool, and no other token admits any', () => {
    const replica = founded(poolToken(), admit(1));
    replica.local(poolToken({ pool: 'other' }, null, 'other'), createToken('client', ['admin']));
    expect(codesOf(replica.system(admit(1, 'other'), admit(2, 'client')))).toEqual(['conflict', 'unauthenticated']);
  });

  it('admits none after its expiry, and stays until its last worker has gone', () => {
    const replica = founded(poolToken({}, START + 1000), admit(1), connect(W1));
    replica.pass(2 * DAY_MS);
    replica.reload();
    replica.pass(1);
    expect(codesOf(replica.system(admit(2), admit(1), connect(W1)))).toEqual(['tokenExpired', 'ok', 'ok']);
    replica.system(about('leaveRunner'));
    replica.pass(1);
    expect(replica.state.tokens.size).toBe(0);
  });

  it('ends its workers when it is revoked, and their jobs are queued again after their lease', () => {
    const replica = founded(poolToken(), admit(1), admit(2), connect(W1, { lostAfterMs: 15_000 }));
    replica.local(submit(1));
    replica.system(assign(1, 1, W1), started(1, 1));
    replica.local({ kind: 'revokeToken', id: POOL });
    expect(replica.job(1).state).toBe('waiting');
    replica.pass(15_000);
    expect([...sizesOf(replica), replica.job(1).state]).toEqual([0, 0, 'queued']);
    expect(codesOf(replica.system(connect(W1), admit(1)))).toEqual(['unauthenticated', 'unauthenticated']);
  });

  it('passes its workers and its remaining uses on when it is rotated', () => {
    const replica = founded(poolToken({ uses: 1 }), admit(1), connect(W1));
    const rotate = { kind: 'rotateToken', id: POOL, newId: 'new' as TokenId, hash: 'h' } as const;
    expect(codesOf(replica.local({ ...rotate, graceMs: 1000 }, rotate))).toEqual(['notSupported', 'ok']);
    expect(codesOf(replica.system(connect(W1), admit(1, 'new'), admit(2, 'new')))).toEqual(['ok', 'ok', 'tokenUsedUp']);
    replica.local({ kind: 'revokeToken', id: rotate.newId });
    expect(sizesOf(replica)).toEqual([0, 0]);
  });
});

describe('a worker', () => {
  it('has the pool and the id of its credential, and no other runner can take that id', () => {
    const replica = founded(poolToken(), admit(1));
    const claims = [{ pool: 'release' }, { 'runner.id': R1 }].map((labels) => connect(W1, { labels }));
    const results = replica.system(...claims, register(W1, I1), registerHosted(W1), connect(W2), connect(W1));
    expect(codesOf(results)).toEqual(['forbidden', 'forbidden', 'conflict', 'conflict', 'unauthenticated', 'ok']);
    expect(replica.state.runners.get(W1)?.labels).toEqual({ pool: 'ci', 'runner.id': W1 });
  });

  it.each([
    { total: amounts({ cpuMilli: 1e12 }) },
    { total: amounts({ memoryBytes: Number.MAX_SAFE_INTEGER }) },
    { total: amounts({ custom: { license: 1e15 } }) },
    { labels: { long: 'x'.repeat(LIMITS.workerOfferLength) } },
    { lostAfterMs: DAY_MS },
  ])('cannot offer what no machine has: %#', (offer) => {
    expect(codesOf(founded(poolToken(), admit(1)).system(connect(W1, offer)))).toEqual(['tooLarge']);
  });

  it('queues its unreported jobs when it leaves, except those that may run only once', () => {
    const replica = founded(poolToken(), admit(1), connect(W1));
    replica.local(submit(1), submit(2, { spec: { retry: 'never' } }));
    expect(codesOf(replica.system(assign(1, 1, W1), assign(2, 1, W1), about('leaveRunner')))).toEqual([
      'ok',
      'ok',
      'ok',
    ]);
    expect(replica.job(1).state).toBe('queued');
    expect(replica.job(2).state).toBe('lost');
  });

  it('leaves nothing behind, whether it leaves, is lost, is removed or never connects', () => {
    const [, , w3] = [1, 2, 3].map((n) => credential(n).id) as [NodeId, NodeId, NodeId];
    const replica = founded(
      poolToken(),
      ...[1, 2, 3, 4].map((n) => admit(n)),
      ...[W1, W2, w3].map((id) => connect(id)),
    );
    replica.system(about('leaveRunner', W1), about('loseRunner', W2), { kind: 'forgetNode', node: w3 });
    replica.reload();
    expect(sizesOf(replica)).toEqual([1, 2]);
    replica.pass(LIMITS.lostWorkerKeptMs);
    expect([...sizesOf(replica), replica.state.removed.size]).toEqual([0, 0, 0]);
    expect(replica.state.tokens.get(POOL)?.workers).toMatchObject({ used: 4, present: 0 });
  });

  it('stays if it returns in time, and gets no jobs if it connects again while it stops', () => {
    const replica = founded(poolToken(), admit(1), connect(W1), about('loseRunner'), connect(W1));
    replica.pass(DAY_MS);
    replica.local(submit(1));
    const results = replica.system(about('stopRunner'), connect(W1), assign(1, 1, W1));
    expect(codesOf(results)).toEqual(['ok', 'ok', 'wrongState']);
    expect(codesOf(replica.system(connect(W1, { incarnation: I2 }), assign(1, 1, W1, I2)))).toEqual(['ok', 'ok']);
  });

  it('gets only jobs of its projects that end in time, and explain says so', () => {
    const replica = founded(poolToken({ projects: ['team/*'] }), admit(1), connect(W1, { remainingMs: 60_000 }));
    const own = { project: 'team/a' };
    const specs = [{}, { ...own, timeout: '61s' }, { ...own, timeout: '60s' }, own];
    replica.local(...specs.map((spec, at) => submit(at + 1, { spec })));
    const planned = schedule(replica.state, { limit: 9, random: () => 0 });
    expect(planned).toMatchObject([{ job: jobId(3) }, { job: jobId(4) }]);
    const results = replica.system(...[1, 2, 3, 4].map((n) => assign(n, 1, W1)));
    expect(codesOf(results)).toEqual(['conflict', 'conflict', 'ok', 'ok']);
    expect([1, 2].map((n) => explainJobState(replica.state, jobId(n)))).toMatchObject([
      { able: 0, fitting: 0, workers: { otherProjects: 1, endingSoon: 0 } },
      { able: 1, fitting: 0, workers: { otherProjects: 0, endingSoon: 1 } },
    ]);
    expect(replica.local(submit(5, { spec: { infeasible: 'refuse' } }))).toMatchObject([
      { code: 'infeasible', field: 'project' },
    ]);
  });

  it('gets no more jobs than its maximum, also as successors or after a restart, and then drains', () => {
    const replica = founded(poolToken(), admit(1), connect(W1, { maxJobs: 1 }));
    replica.local(submit(1), submit(2));
    expect(schedule(replica.state, { limit: 9, random: () => 0 })).toMatchObject([{ job: jobId(1) }]);
    const results = replica.system(assign(1, 1, W1), assign(2, 1, W1), started(1, 1), assignSuccessor(2, 1, 1, W1));
    expect(codesOf(results)).toEqual(['ok', 'conflict', 'ok', 'conflict']);
    expect(schedule(replica.state, { limit: 9, random: () => 0 })).toEqual([]);
    replica.system(ended(1, 1), connect(W1, { incarnation: I2, maxJobs: 5 }));
    expect(replica.state.runners.get(W1)).toMatchObject({ state: 'draining', worker: { jobsLeft: 0 } });
    expect(codesOf(replica.local({ kind: 'drainRunner', runner: W1, mode: 'undrain' }))).toEqual(['wrongState']);
  });

  it('is listed in pages and by pool, and with all other runners if no page is asked for', () => {
    const replica = founded(poolToken(), register(R1, I1), admit(1), admit(2), connect(W1), connect(W2));
    replica.system(connect(W1, { remainingMs: Number.MAX_SAFE_INTEGER }));
    const list = (given: object) => {
      const input = { query: listRunners.query?.parse(given) };
      const page = listRunners.answer?.(replica.state, input as never, { loadOf: () => null } as never);
      const { items, nextCursor } = page as Page<RunnerView>;
      return [...items.map(({ id }) => id), nextCursor];
    };
    const [first, second] = [W1, W2].toSorted();
    expect(list({})).toEqual([R1, first, second, null]);
    expect(list({ pool: 'ci', limit: '1' })).toEqual([first, first]);
    expect(list({ pool: 'ci', limit: '1', cursor: first })).toEqual([second, null]);
    expect(list({ id: W2 })).toEqual([W2, null]);
  });
});

it('accepts the jobs of a privileged worker for as long as it may be restarting', () => {
  const labels = { 'isolation.image': 'yes', 'isolation.privileged': 'yes' };
  const replica = founded(poolToken({ projects: ['shop'] }), admit(1), connect(W1, { labels }), about('leaveRunner'));
  const services = [{ image: 'docker:dind', privileged: true as const }];
  const build = (n: number, project: string): Command =>
    submit(n, { spec: { command: [], image: 'docker', services, project, infeasible: 'refuse' } });
  replica.reload();
  expect(codesOf(replica.local(build(1, 'shop'), build(2, 'bank')))).toEqual(['ok', 'infeasible']);
  replica.pass(5 * 60 * 1000);
  expect(codesOf(replica.local(build(3, 'shop'), submit(4)))).toEqual(['infeasible', 'ok']);
  expect(replica.state.cluster).not.toHaveProperty('restarting');
});

it.each([
  { level: 5, code: 'infeasible' },
  { level: 6, code: 'ok' },
])('answers $code at level $level while any worker may be restarting', ({ level, code }) => {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level });
  replica.local(poolToken());
  replica.system(admit(1), connect(W1, { labels: { kind: 'rare' } }), about('leaveRunner'));
  const spec = { command: ['true'], constraints: ['kind == rare'], infeasible: 'refuse' as const };
  expect(codesOf(replica.local(submit(1, { spec })))).toEqual([code]);
});

it('accepts the jobs of a worker that has registered again before probing its isolations', () => {
  const replica = founded(poolToken(), admit(1), connect(W1, { labels: { 'isolation.sandbox': 'yes' } }));
  replica.system(connect(W1, { incarnation: 'after-a-reboot' as never }));
  const spec = { command: ['true'], isolation: 'sandbox' as const, infeasible: 'refuse' as const };
  expect(replica.state.runners.get(W1)?.labels).not.toHaveProperty(['isolation.sandbox']);
  expect(codesOf(replica.local(submit(1, { spec })))).toEqual(['ok']);
});

it('accepts the jobs for a device of a restarting worker', () => {
  const labels = { [ASSIGNED_LABEL]: 'yes', ...deviceLabels([{ kind: 'board', labels: { chip: 'esp32' } } as never]) };
  const total = { cpuMilli: 1000, memoryBytes: 2 ** 30, gpu: 0, diskBytes: 0, custom: { board: 1000 } };
  const replica = founded(poolToken(), admit(1), connect(W1, { labels, total }), about('leaveRunner'));
  const wanting = (chip: string) => ({
    spec: {
      command: ['true'],
      resources: { custom: { board: 1 } },
      constraints: [`chip == ${chip}`],
      infeasible: 'refuse' as const,
    },
  });
  expect(codesOf(replica.local(submit(1, wanting('esp32')), submit(2, wanting('other'))))).toEqual([
    'ok',
    'infeasible',
  ]);
});

it('reports the restarting workers that could run a job', () => {
  const labels = { kind: 'rare' };
  const replica = founded(poolToken(), admit(1), connect(W1, { labels }), about('leaveRunner'));
  replica.system(admit(2), connect(W2));
  const admin = { kind: 'token', id: 'token:admin', token: null, scopes: ['admin'], grants: [], until: null } as const;
  const capacityWith = (constraint: string) =>
    capacityFor(replica.state, admin, { command: ['true'], constraints: [constraint] });
  expect(capacityWith('kind == rare')).toMatchObject({ platforms: [], restarting: [{ labels }], needsRestart: true });
  expect(capacityWith('kind != rare')).toMatchObject({ platforms: [{ runners: 1 }], restarting: [] });
  replica.system(connect(W2, { labels }));
  replica.local({ kind: 'drainRunner', runner: W2, mode: 'drain' });
  expect(capacityWith('kind == rare')).toMatchObject({ platforms: [], needsRestart: false });
});

it.each([
  { labels: { kind: 'rare' }, others: 1 },
  { labels: { kind: 'rare', 'isolation.privileged': 'yes' }, others: 20 },
])('remembers a worker with $labels after $others others of its name have stopped', ({ labels, others }) => {
  const replica = founded(poolToken(), admit(1), connect(W1, { labels }), about('leaveRunner'));
  for (let number = 2; number <= others + 1; number += 1) {
    const { id } = credential(number);
    replica.system(admit(number), connect(id, { labels: { number: `${number}` } }), about('leaveRunner', id));
  }
  const spec = { command: ['true'], constraints: ['kind == rare'], infeasible: 'refuse' as const };
  expect(codesOf(replica.local(submit(1, { spec })))).toEqual(['ok']);
});

describe('a job whose workers are stopped as planned, outside the machines of pools', () => {
  it.each([
    { level: 4, lifetime: {}, state: 'lost' },
    { level: 5, lifetime: {}, state: 'queued' },
    { level: 5, lifetime: { remainingMs: 1000 }, state: 'lost' },
  ])('is $state after four attempts at level $level, with the lifetime $lifetime', ({ level, lifetime, state }) => {
    const replica = TestReplica.founded();
    replica.system({ kind: 'raiseLevel', level });
    replica.local(poolToken(), submit(1));
    for (let attempt = 1; attempt <= LIMITS.plannedEnds; attempt += 1) {
      const worker = credential(attempt).id;
      replica.system(admit(attempt), connect(worker, lifetime));
      replica.system(assign(1, attempt, worker), started(1, attempt), about('leaveRunner', worker));
    }
    expect(replica.job(1).past).toHaveLength(LIMITS.plannedEnds);
    expect(replica.job(1).state).toBe(state);
  });
});
