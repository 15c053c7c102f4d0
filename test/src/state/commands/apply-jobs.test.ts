import { beforeEach, describe, expect, it } from 'vitest';
import type { WaitingJob } from '../../../../src/jobs/job.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import type { CreateTokenCommand } from '../../../../src/state/commands/tokens.ts';
import { nextDue } from '../../../../src/state/tables/queries.ts';
import {
  amounts,
  assign,
  bearer,
  cancel,
  createToken,
  ended,
  ending,
  FAILED,
  I1,
  I2,
  jobId,
  R1,
  R2,
  register,
  START,
  started,
  submit,
  TestReplica,
} from '../../builders.ts';

const placement = { runner: R1, incarnation: I1 };
const OK = { ok: true };
const refused = (code: string) => expect.objectContaining({ ok: false, code });

const RING: Record<string, unknown> = {};
RING['ring'] = RING;

let replica: TestReplica;
beforeEach(() => {
  replica = TestReplica.withRunner();
});

describe('submit', () => {
  it('queues a job without a placement and returns its id', () => {
    expect(replica.local(submit(1))).toEqual([{ ok: true, job: jobId(1) }]);
    expect(replica.job(1)).toMatchObject({ state: 'queued', sequence: 1, submittedBy: 'local', submittedAt: START });
  });

  it('assigns a job at once if the placement fits', () => {
    replica.local(submit(1, { placement }));
    expect(replica.job(1)).toMatchObject({ state: 'assigned', current: { attempt: 1, runner: R1, incarnation: I1 } });
    expect(replica.last.events).toEqual([{ kind: 'job', job: replica.job(1), before: null, waitedMs: 0 }]);
  });

  it.each([
    ['another incarnation', { placement: { runner: R1, incarnation: I2 } }],
    ['an unknown runner', { placement: { runner: R2, incarnation: I1 } }],
    ['a runner with too little free', { placement, spec: { resources: { cpu: 5 } } }],
    ['a runner that does not meet a constraint', { placement, spec: { constraints: ['os == plan9'] } }],
  ])('queues a job that was placed on %s', (_, options) => {
    expect(replica.local(submit(1, options))).toEqual([{ ok: true, job: jobId(1) }]);
    expect(replica.job(1).state).toBe('queued');
  });

  it('queues a placed job if another one of its priority or a higher one waits', () => {
    replica.local(submit(1), submit(2, { placement }), submit(3, { placement, spec: { priority: 51 } }));
    expect(replica.job(2).state).toBe('queued');
    expect(replica.job(3).state).toBe('assigned');
  });

  it('never assigns more than a runner has', () => {
    replica.local(...[1, 2, 3, 4, 5].map((n) => submit(n, { placement })));
    expect([1, 2, 3, 4, 5].map((n) => replica.job(n).state)).toEqual([
      'assigned',
      'assigned',
      'assigned',
      'assigned',
      'queued',
    ]);
  });

  it('returns the existing job for a live id, only to its submitter', () => {
    replica.local(submit(1));
    expect(replica.local(submit(1))).toEqual([{ ok: true, job: jobId(1), existed: true }]);
    expect(replica.state.jobs.size).toBe(1);
    replica.local(createToken('other', ['jobs:write']));
    expect(replica.propose(bearer('other'), [submit(1)])).toEqual([refused('conflict')]);
  });

  it('refuses an invalid spec and accepts the other jobs', () => {
    const bad = { timeout: 'soon', priority: 1e9 } as never;
    expect(replica.local(submit(1, { spec: bad }), submit(2), submit(3, { spec: { priority: -1 } }))).toEqual([
      refused('invalidRequest'),
      { ok: true, job: jobId(2) },
      refused('invalidRequest'),
    ]);
  });

  it.each([
    ['a whole number of any size', 2n ** 80n],
    ['a date', new Date(START)],
    ['a ring', RING],
    ['no number', NaN],
  ])('refuses a spec that holds %s, which JSON does not', (_, value) => {
    const spec = { env: { A: value } } as never;
    expect(replica.local(submit(1, { spec }), submit(2))).toEqual([
      refused('invalidRequest'),
      expect.objectContaining(OK),
    ]);
  });

  it('waits until notBefore, and queues then', () => {
    replica.local(submit(1, { spec: { notBefore: new Date(START + 60_000).toISOString() }, placement }));
    expect(replica.job(1)).toMatchObject({ state: 'waiting', why: 'notBefore', until: START + 60_000 });
    expect(nextDue(replica.state)).toBe(START + 60_000);
    replica.pass(59_999);
    expect(replica.job(1).state).toBe('waiting');
    replica.pass(1);
    expect(replica.job(1)).toMatchObject({ state: 'queued', queuedAt: START + 60_000 });
  });
});

describe('submit with an idempotency key', () => {
  const keyed = (n: number, bodyHash = 'hash') => submit(n, { idempotency: { key: 'k', bodyHash } });

  it('returns the existing job for the same request, final or not', () => {
    replica.local(keyed(1));
    expect(replica.local(keyed(2))).toEqual([{ ok: true, job: jobId(1), existed: true }]);
    replica.local(cancel(1));
    expect(replica.local(keyed(3))).toEqual([{ ok: true, job: jobId(1), existed: true }]);
    expect(replica.state.jobs.size).toBe(0);
  });

  it('refuses another request under the key', () => {
    replica.local(keyed(1));
    expect(replica.local(keyed(2, 'other'))).toEqual([refused('idempotencyConflict')]);
  });

  it('removes the key after its lifetime', () => {
    replica.local(keyed(1));
    replica.pass(LIMITS.idempotencyTtlMs);
    expect(replica.local(keyed(2, 'other'))).toEqual([{ ok: true, job: jobId(2) }]);
    expect(replica.state.idempotency.size).toBe(1);
  });

  it('does not keep the key of a refused job', () => {
    const bad = submit(1, { spec: { timeout: '?' }, idempotency: { key: 'k', bodyHash: 'hash' } });
    expect(replica.local(bad)).toEqual([refused('invalidRequest')]);
    expect(replica.local(keyed(2, 'other'))).toEqual([{ ok: true, job: jobId(2) }]);
  });
});

describe('an idempotency key of two tokens with the same name', () => {
  const named = (id: string): Command => ({ ...(createToken(id, ['jobs:write']) as CreateTokenCommand), name: 'ci' });
  const keyed = (n: number) => submit(n, { idempotency: { key: 'k', bodyHash: 'hash' } });
  const line = (n: number) => ({ ...submit(n), batch: { key: 'b', line: 1, base: jobId(n - 1) } }) as Command;
  beforeEach(() => void replica.local(named('one'), named('two')));

  it('gives each of them its own job', () => {
    replica.system({ kind: 'raiseLevel', level: 2 });
    expect(replica.propose(bearer('one'), [keyed(1), line(3)])).toMatchObject([{ job: jobId(1) }, { job: jobId(3) }]);
    expect(replica.propose(bearer('two'), [keyed(2), line(5)])).toEqual([
      { ok: true, job: jobId(2) },
      { ok: true, job: jobId(5) },
    ]);
    expect(replica.propose(bearer('one'), [keyed(7), line(9)])).toEqual([
      { ok: true, job: jobId(1), existed: true },
      { ok: true, job: jobId(3), existed: true },
    ]);
  });

  it('that level 1 stored under the name is valid until it expires', () => {
    expect(replica.propose(bearer('one'), [keyed(1), line(3)])).toMatchObject([{ ok: true }, { ok: true }]);
    replica.system({ kind: 'raiseLevel', level: 2 });
    expect(replica.propose(bearer('one'), [keyed(2), line(5)])).toEqual([
      { ok: true, job: jobId(1), existed: true },
      { ok: true, job: jobId(3), existed: true },
    ]);
    replica.pass(LIMITS.idempotencyTtlMs);
    expect(replica.propose(bearer('one'), [keyed(2)])).toEqual([{ ok: true, job: jobId(2) }]);
    expect(replica.propose(bearer('two'), [keyed(4)])).toEqual([{ ok: true, job: jobId(4) }]);
  });
});

describe('assign', () => {
  beforeEach(() => void replica.local(submit(1)));

  it('removes a job from the queue, and returns the same result when repeated', () => {
    expect(replica.system(assign(1, 1))).toEqual([OK]);
    expect(replica.system(assign(1, 1))).toEqual([OK]);
    expect(replica.last.events).toEqual([]);
    expect(replica.state.queue.size).toBe(0);
  });

  it.each([
    ['another attempt', assign(1, 2), 'staleAttempt'],
    ['an unknown runner', assign(1, 1, R2), 'unknownRunner'],
    ['another incarnation', assign(1, 1, R1, I2), 'staleRunner'],
    ['a job that is not live', assign(9, 1), 'alreadyFinal'],
  ])('refuses %s', (_, command, code) => {
    expect(replica.system(command)).toEqual([refused(code)]);
    expect(replica.job(1).state).toBe('queued');
  });

  it('refuses a job that runs elsewhere', () => {
    replica.system(register(R2, I2), assign(1, 1));
    expect(replica.system(assign(1, 1, R2, I2))).toEqual([refused('wrongState')]);
  });

  it('refuses a runner without free resources', () => {
    replica.local(submit(2, { spec: { resources: { cpu: 4 } } }));
    replica.system(assign(1, 1));
    expect(replica.system(assign(2, 1))).toEqual([refused('conflict')]);
  });
});

describe('started and ended', () => {
  beforeEach(
    () => void replica.local(submit(1, { placement, spec: { retry: { max: 1, backoff: { initial: '5s' } } } })),
  );

  it('lead to the outcome and free the resources', () => {
    replica.system(started(1, 1));
    expect(replica.job(1)).toMatchObject({ state: 'running', current: { startedAt: START } });
    expect(replica.system(ended(1, 1))).toEqual([OK]);
    expect(replica.job(1)).toMatchObject({
      state: 'succeeded',
      past: [{ attempt: 1, outcome: 'succeeded', exitCode: 0, startedAt: START + 1, endedAt: START + 5 }],
    });
    expect(replica.state.jobs.size).toBe(0);
    expect(replica.state.allocations.get(R1)?.free).toEqual(amounts());
  });

  it('accept an end without a start, for short jobs', () => {
    replica.system(ended(1, 1));
    expect(replica.job(1).state).toBe('succeeded');
  });

  it('refuse reports of another incarnation or an older attempt', () => {
    expect(replica.system(started(1, 1, I2), ended(1, 1, ending(), I2), ended(1, 2))).toEqual([
      refused('staleAttempt'),
      refused('staleAttempt'),
      refused('staleAttempt'),
    ]);
    expect(replica.job(1).state).toBe('assigned');
  });

  it('retry a failed job after a pause as a new attempt', () => {
    replica.system(ended(1, 1, FAILED));
    const waiting = replica.job(1) as WaitingJob & { readonly until: number };
    expect(waiting).toMatchObject({ state: 'waiting', why: 'backoff' });
    expect(waiting.until - START).toBeGreaterThanOrEqual(2_500);
    expect(waiting.until - START).toBeLessThanOrEqual(5_000);
    replica.pass(5_000);
    expect(replica.system(assign(1, 2))).toEqual([OK]);
    expect(replica.system(ended(1, 1, ending(), I1, START + 9))).toEqual([refused('staleAttempt')]);
    replica.system(ended(1, 2, FAILED));
    expect(replica.job(1)).toMatchObject({ state: 'failed', past: [{ attempt: 1 }, { attempt: 2 }] });
  });

  it.each([
    [1, 'failed'],
    [2, 'queued'],
  ])('at level %i, leave a killed job whose policy names the exit code 137 as %s', (level, state) => {
    const killed = TestReplica.withRunner();
    killed.system({ kind: 'raiseLevel', level });
    killed.local(submit(1, { spec: { retry: { max: 1, exitCodes: [137], backoff: { initial: '0s' } } } }));
    killed.system(assign(1, 1), ended(1, 1, ending({ outcome: 'failed', exitCode: null, signal: 'SIGKILL' })));
    expect(killed.job(1).state).toBe(state);
  });

  it('return the same result for a repeated end', () => {
    replica.system(ended(1, 1, FAILED));
    expect(replica.system(ended(1, 1, FAILED))).toEqual([OK]);
    expect(replica.last.events).toEqual([]);
  });

  it('refuse the end of a job that is final', () => {
    replica.system(ended(1, 1));
    expect(replica.system(ended(1, 1), started(1, 1))).toEqual([refused('alreadyFinal'), refused('alreadyFinal')]);
  });

  it('truncate long texts of a runner instead of refusing the end', () => {
    replica.system(ended(1, 1, ending({ reason: 'x'.repeat(1e6) })));
    expect(replica.job(1).state).toBe('succeeded');
    expect(JSON.stringify(replica.job(1)).length).toBeLessThan(5000);
  });
});

describe('cancel', () => {
  it('ends a waiting job at once', () => {
    replica.local(submit(1), submit(2, { spec: { notBefore: new Date(START + 1000).toISOString() } }));
    expect(replica.local(cancel(1), cancel(2, 'queued'))).toEqual([OK, OK]);
    expect(replica.job(1).state).toBe('cancelled');
    expect(replica.job(2).state).toBe('cancelled');
    expect(nextDue(replica.state)).toBe(null);
  });

  it('requests the runner to stop a running job, which is then cancelled with any exit code', () => {
    replica.local(submit(1, { placement }));
    expect(replica.local(cancel(1))).toEqual([OK]);
    expect(replica.job(1)).toMatchObject({ state: 'assigned', cancel: { at: START, by: 'local' } });
    expect(replica.local(cancel(1))).toEqual([OK]);
    replica.system(started(1, 1), ended(1, 1));
    expect(replica.job(1)).toMatchObject({ state: 'cancelled', past: [{ exitCode: 0 }] });
  });

  it('does not stop a running job in the mode for queued jobs', () => {
    replica.local(submit(1, { placement }));
    expect(replica.local(cancel(1, 'queued'))).toEqual([refused('wrongState')]);
    expect(replica.job(1)).toMatchObject({ cancel: null });
  });

  it('is not followed by a retry, lost runner or not', () => {
    replica.local(submit(1, { placement }), cancel(1));
    replica.system({ kind: 'loseRunner', runner: R1, incarnation: I1 });
    expect(replica.job(1)).toMatchObject({ state: 'cancelled', past: [{ outcome: 'lost' }] });
  });

  it('refuses a final job', () => {
    expect(replica.local(cancel(7))).toEqual([refused('alreadyFinal')]);
  });
});

describe('queueTimeout', () => {
  it('ends a job only if it does not start in time', () => {
    const spec = { queueTimeout: '10s' };
    replica.local(submit(1, { spec }), submit(2, { spec }));
    replica.system(assign(2, 1));
    replica.pass(10_000);
    expect(replica.job(1).state).toBe('expired');
    expect(replica.job(2).state).toBe('assigned');
  });
});

describe('retry', () => {
  const retry = (n: number, record = replica.job(n)) => ({ kind: 'retry', job: jobId(n), record }) as never;

  it('refuses a record with an invalid depth', () => {
    replica.local(submit(1), cancel(1));
    const record = { ...replica.job(1), depth: 5n } as never;
    expect(replica.local(retry(1, record))).toEqual([refused('invalidRequest')]);
  });

  it('queues a failed job for another attempt regardless of its retry policy', () => {
    replica.local(submit(1, { placement }));
    replica.system(ended(1, 1, FAILED));
    expect(replica.job(1).state).toBe('failed');
    expect(replica.local(retry(1))).toEqual([OK]);
    expect(replica.last.events).toMatchObject([{ kind: 'job', before: 'failed', job: { state: 'queued' } }]);
    expect(replica.system(assign(1, 2), ended(1, 2))).toEqual([OK, OK]);
    expect(replica.job(1)).toMatchObject({
      state: 'succeeded',
      past: [{ outcome: 'failed' }, { outcome: 'succeeded' }],
    });
  });

  it('is accepted once if two nodes propose it', () => {
    replica.local(submit(1), cancel(1));
    const record = replica.job(1);
    expect(replica.local(retry(1, record))).toEqual([OK]);
    expect(replica.local(retry(1, record))).toEqual([refused('wrongState')]);
    replica.system(assign(1, 1), ended(1, 1));
    expect(replica.local(retry(1, record))).toEqual([refused('wrongState')]);
    replica.reload();
    expect(replica.local(retry(1, record))).toEqual([refused('wrongState')]);
  });

  it('can be repeated with the newer record', () => {
    replica.local(submit(1), cancel(1));
    replica.local(retry(1), cancel(1));
    expect(replica.local(retry(1))).toEqual([OK]);
    expect(replica.job(1)).toMatchObject({ state: 'queued', revivals: 2 });
  });

  it('refuses a record that is not one of a final job', () => {
    replica.local(submit(1, { placement, spec: { retry: 'never' } }));
    replica.system(ended(1, 1, FAILED));
    const record = replica.job(1);
    const broken = [
      null,
      { ...record, past: undefined },
      { ...record, past: [{ ...record.past[0], attempt: 2 }] },
      { ...record, past: [{ ...record.past[0], outcome: 'x' }] },
      { ...record, state: 'queued' },
      { ...record, spec: null },
    ];
    for (const one of broken) expect(replica.local(retry(1, one as never))).toEqual([refused('invalidRequest')]);
    expect(replica.local(retry(1, record))).toEqual([OK]);
  });

  it('refuses a job that has succeeded, and the record of another job', () => {
    replica.local(submit(1, { placement }), submit(2), cancel(2));
    replica.system(ended(1, 1));
    expect(replica.local(retry(1), retry(1, replica.job(2)))).toEqual([
      refused('wrongState'),
      refused('invalidRequest'),
    ]);
  });
});

describe('time', () => {
  it('never goes back', () => {
    replica.at = START - 1000;
    replica.local(submit(1));
    expect(replica.job(1).submittedAt).toBe(START);
    expect(replica.state.cluster?.clock).toBe(START);
  });

  it('handles a limited number of due jobs in one entry', () => {
    const spec = { queueTimeout: '1s' };
    replica.local(...Array.from({ length: 1500 }, (_, n) => submit(n, { spec })));
    replica.pass(2_000);
    expect(replica.state.jobs.size).toBe(500);
    expect(nextDue(replica.state)).toBe(START + 1_000);
    replica.pass(0);
    expect(replica.state.jobs.size).toBe(0);
  });
});
