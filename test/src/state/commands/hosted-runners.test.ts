import { describe, expect, it } from 'vitest';
import { toRunnerView } from '../../../../src/api/views/runner-view.ts';
import type { Incarnation, NodeId, TokenId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { explainJobState } from '../../../../src/scheduling/explain.ts';
import { jobsForHosted } from '../../../../src/scheduling/jobs-for-hosted.ts';
import { schedule } from '../../../../src/scheduling/place.ts';
import { RESERVE_AFTER_MS } from '../../../../src/scheduling/reservation.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { LATEST_LEVEL } from '../../../../src/state/tables/cluster-level.ts';
import {
  assign,
  bearer,
  createToken,
  ended,
  I1,
  I2,
  jobId,
  R1,
  register,
  registerHosted,
  setQueue,
  started,
  submit,
  TestReplica,
} from '../../builders.ts';

const H1 = 'hosted-1' as NodeId;
const H2 = 'hosted-2' as NodeId;
const ASKS = { constraints: ['executor == fleet'] };
const DAY_MS = 24 * 60 * 60 * 1000;
const leave = (runner: NodeId, incarnation = I1): Command => ({ kind: 'leaveRunner', runner, incarnation });
const lose = (runner: NodeId): Command => ({ kind: 'loseRunner', runner, incarnation: I1 });

function founded(...commands: Command[]): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: LATEST_LEVEL });
  for (const result of replica.system(...commands)) expect(result).toMatchObject({ ok: true });
  return replica;
}

/** The job that the runner gets when it asks, which is then assigned to it. */
function ask(replica: TestReplica, runner = H1): string | null {
  const [next = null] = jobsForHosted(replica.state, runner, { random: () => 0, limit: 1 });
  if (next === null) return null;
  expect(replica.system(next)).toEqual([{ ok: true }]);
  return next.job;
}

describe('a hosted runner', () => {
  it('gets jobs that require its executor on request, up to its limit', () => {
    const replica = founded(registerHosted(H1));
    const large = { ...ASKS, resources: { cpu: 64, memory: '1TiB', custom: { fpga: 1 } } };
    replica.local(submit(1), submit(2, { spec: large }), submit(3, { spec: ASKS }), submit(4, { spec: ASKS }));
    expect(schedule(replica.state, { limit: 9, random: () => 0 })).toEqual([]);
    expect(ask(replica)).toEqual(jobId(2));
    expect(ask(replica)).toEqual(jobId(3));
    expect(ask(replica)).toBeNull();
    expect(replica.system(assign(4, 1, H1))).toMatchObject([{ ok: false, code: 'conflict' }]);
    replica.reload();
    replica.system(started(2, 1), ended(2, 1));
    expect(replica.job(2).state).toBe('succeeded');
    expect(ask(replica)).toEqual(jobId(4));
  });

  it('gets no job that does not require it, even if a node proposes that', () => {
    const replica = founded(registerHosted(H1));
    const spec = { constraints: ['executor != other'] };
    replica.local(submit(1, { spec, placement: { runner: H1, incarnation: I1 } }), submit(2));
    expect(ask(replica)).toBeNull();
    expect(replica.system(assign(1, 1, H1), assign(2, 1, H1))).toMatchObject([{ ok: false }, { ok: false }]);
  });

  it('gets any job that fits its resources if it has no executor', () => {
    const replica = founded(registerHosted(H1, { resources: 'counted' }, {}));
    replica.local(submit(1, { spec: { resources: { cpu: 5 } } }), submit(2, { spec: { resources: { cpu: 4 } } }));
    expect(ask(replica)).toEqual(jobId(2));
    expect(ask(replica)).toBeNull();
  });

  it('gets the job whose turn it is: of the highest priority, and of no paused queue', () => {
    const replica = founded(registerHosted(H1));
    replica.local(
      setQueue('q', { state: 'paused' }),
      submit(1, { spec: ASKS }),
      submit(2, { spec: { ...ASKS, priority: 90 } }),
      submit(3, { spec: { ...ASKS, priority: 99, queue: 'q' } }),
    );
    expect(ask(replica)).toBe(jobId(2));
  });

  it('is not reserved for a job that a limit of its queue keeps waiting', () => {
    const replica = founded(registerHosted(H1, { maxJobs: 3 }));
    const withCpu = (cpu: number) => ({ spec: { ...ASKS, queue: 'limited', resources: { cpu } } });
    replica.local(setQueue('limited', { limits: { cpuMilli: 2000 } }), submit(1, withCpu(1)));
    expect(ask(replica)).toBe(jobId(1));
    replica.local(submit(2, withCpu(2)), submit(3, withCpu(0.5)));
    replica.pass(RESERVE_AFTER_MS);
    expect(ask(replica)).toBe(jobId(3));
  });

  it('gets no job while it is drained', () => {
    const replica = founded(registerHosted(H1));
    replica.local(submit(1, { spec: ASKS }), { kind: 'drainRunner', runner: H1, mode: 'drain' });
    replica.system(registerHosted(H1));
    expect(ask(replica)).toBeNull();
    replica.local({ kind: 'drainRunner', runner: H1, mode: 'undrain' });
    expect(ask(replica)).toBe(jobId(1));
  });

  it('never gets a successor, and does not count towards the capacity of the members', () => {
    const replica = founded(registerHosted(H1), register(R1, I1));
    replica.local(submit(1, { spec: ASKS }), submit(2, { spec: ASKS }));
    ask(replica);
    const successor = { ...assign(2, 1, H1), takesOverFrom: jobId(1) } as Command;
    expect(replica.system(successor)).toMatchObject([{ ok: false, code: 'conflict' }]);
    expect(replica.state.use.capacity.total.cpuMilli).toBe(4000);
  });
});

describe('a hosted runner that stops', () => {
  it('gives its jobs back at once, and none of them counts as lost', () => {
    const replica = founded(registerHosted(H1));
    const spec = { ...ASKS, retry: { lostMax: 1 } };
    replica.local(submit(1, { spec }));
    for (let attempt = 1; attempt < LIMITS.plannedEnds; attempt += 1) {
      ask(replica);
      replica.system(started(1, attempt), leave(H1));
      replica.reload();
      expect(replica.job(1).state).toBe('queued');
      expect(replica.state.runners.has(H1)).toBe(false);
      replica.system(registerHosted(H1));
    }
    expect(replica.job(1).past[0]).toMatchObject({ outcome: 'lost', reason: 'its runner left the cluster' });
  });

  it('does not have a job run again that may run only once, unless it had not started', () => {
    const replica = founded(registerHosted(H1));
    const spec = { ...ASKS, retry: 'never' } as const;
    replica.local(submit(1, { spec }), submit(2, { spec }));
    ask(replica);
    ask(replica);
    replica.system(started(1, 1), leave(H1));
    expect(replica.job(1).state).toBe('lost');
    expect(replica.job(2).state).toBe('queued');
  });

  it('may report that twice or late', () => {
    const replica = founded(registerHosted(H1), register(R1, I1));
    expect(replica.system(leave(H1, I2), leave(H1), leave(H1), leave(R1))).toMatchObject([
      { ok: false, code: 'staleRunner' },
      { ok: true },
      { ok: true },
      { ok: false, code: 'wrongState' },
    ]);
  });
});

describe('a hosted runner that is lost', () => {
  it('loses its jobs as any other, refuses late reports, and is listed for a day', () => {
    const replica = founded(registerHosted(H1));
    replica.local(submit(1, { spec: ASKS }));
    ask(replica);
    replica.system(started(1, 1), lose(H1));
    expect(replica.job(1)).toMatchObject({ state: 'queued', past: [{ outcome: 'lost', lostWith: 'runner' }] });
    expect(replica.system(ended(1, 1))).toMatchObject([{ ok: false, code: 'staleAttempt' }]);
    replica.pass(DAY_MS - 1);
    expect(replica.state.runners.get(H1)?.state).toBe('lost');
    replica.reload();
    replica.pass(1);
    expect(replica.state.runners.size).toBe(0);
    expect(replica.state.allocations.size).toBe(0);
  });

  it('stays when it comes back', () => {
    const replica = founded(registerHosted(H1), lose(H1));
    replica.system(registerHosted(H1));
    replica.pass(2 * DAY_MS);
    expect(replica.state.runners.get(H1)).toMatchObject({ state: 'ready', returned: [I1] });
  });

  it('makes room for others of its token', () => {
    const replica = founded();
    const all = Array.from({ length: LIMITS.tokenRunners }, (_, n) => registerHosted(`h${n}` as NodeId));
    replica.system(...all);
    expect(replica.system(registerHosted(H1))).toMatchObject([{ ok: false, code: 'tooManyRequests' }]);
    expect(replica.system(registerHosted(H2, { token: 'other' as TokenId }))).toEqual([{ ok: true }]);
    replica.system(lose('h7' as NodeId));
    expect(replica.system(registerHosted(H1), registerHosted('h7' as NodeId))).toMatchObject([
      { ok: true },
      { ok: false, code: 'tooManyRequests' },
    ]);
  });

  it('may come back after it was removed: its token decides whether it may', () => {
    const replica = founded(registerHosted(H1));
    replica.local(submit(1, { spec: ASKS }));
    ask(replica);
    replica.system({ kind: 'forgetNode', node: H1 });
    expect(replica.job(1).state).toBe('waiting');
    expect(replica.state.runners.size).toBe(0);
    expect(replica.system(registerHosted(H1))).toEqual([{ ok: true }]);
  });
});

describe('a token for hosted runners', () => {
  const runners = { protocol: 'gitlab', labels: {}, maxJobs: 1, waitMs: 0 } as const;
  const create = (id: string): Command => ({ ...createToken(id, []), runners }) as Command;

  it('can be created by callers that may add nodes', () => {
    const replica = founded();
    replica.local(createToken('operator', ['tokens:write', 'cluster:write']), createToken('other', ['tokens:write']));
    expect(replica.propose(bearer('other'), [create('a')])).toMatchObject([{ ok: false, code: 'forbidden' }]);
    expect(replica.propose(bearer('operator'), [create('a')])).toEqual([{ ok: true }]);
    expect(replica.state.tokens.get('a' as TokenId)).toMatchObject({ runners, scopes: [] });
  });
});

describe('the registration of a hosted runner', () => {
  it('cannot use the id of a member, nor can a member use its id', () => {
    const replica = founded(registerHosted(H1), register(R1, I1));
    expect(replica.system(registerHosted(R1), register(H1, I1))).toMatchObject([
      { ok: false, code: 'conflict' },
      { ok: false, code: 'conflict' },
    ]);
  });

  it('ends the jobs of an earlier start', () => {
    const replica = founded(registerHosted(H1));
    replica.local(submit(1, { spec: ASKS }));
    ask(replica);
    replica.system({ ...registerHosted(H1), incarnation: 'next' as Incarnation } as Command);
    expect(replica.job(1)).toMatchObject({ state: 'queued', past: [{ outcome: 'lost' }] });
  });

  it('needs level 2 of the cluster', () => {
    const replica = TestReplica.founded();
    replica.system({ kind: 'raiseLevel', level: 1 });
    expect(replica.system(registerHosted(H1), leave(H1))).toMatchObject([
      { ok: false, code: 'needsUpgrade' },
      { ok: false, code: 'needsUpgrade' },
    ]);
  });
});

describe('views', () => {
  it('show who hosts a runner, and omit unknown amounts', () => {
    const replica = founded(registerHosted(H1));
    replica.local(submit(1, { spec: ASKS }));
    ask(replica);
    const record = replica.state.runners.get(H1) ?? expect.fail('it is registered');
    const view = toRunnerView(replica.state, record, null);
    expect(view).toMatchObject({ hosted: { name: H1, token: 't' }, running: [jobId(1)], free: { cpu: 0 } });
  });

  it('explain why a job does not run there', () => {
    const replica = founded(registerHosted(H1));
    const infeasible = submit(2, { spec: { infeasible: 'refuse' } });
    const [, refused] = replica.local(submit(1), infeasible, submit(3, { spec: ASKS }));
    expect(explainJobState(replica.state, jobId(1))).toMatchObject({
      able: 0,
      fitting: 0,
      reasons: [{ kind: 'executor', runners: 1 }],
    });
    expect(refused).toMatchObject({
      ok: false,
      message: expect.stringContaining('a constraint on "executor"') as string,
    });
    expect(explainJobState(replica.state, jobId(3))).toMatchObject({ able: 1, fitting: 1, reasons: [] });
  });
});
