import { pino } from 'pino';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { DEFAULT_TIMING } from '../../../../node/server/config/config.ts';
import { assignmentsOf, reportsTo } from '../../../../node/server/replica-control.ts';
import { StartQueue } from '../../../../node/worker/attempts/start-queue.ts';
import { SYSTEM } from '../../../../src/access/auth.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { FinalJob, LiveJob } from '../../../../src/jobs/job.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { isLive } from '../../../../src/state/tables/state.ts';
import {
  assign,
  assignSuccessor,
  cancel,
  ended,
  FAILED,
  jobId,
  R1,
  started,
  submit,
  TestReplica,
} from '../../../src/builders.ts';

const HALF = { resources: { cpu: 2 } };
const PATIENCE_MS = 50;
const attempt = (n: number) => ({ job: jobId(n), attempt: 1, startedAt: 1 });

/** A runner that is full with the started jobs 1 and 2. Each command is one entry, and its events are delivered. */
class Bed {
  readonly replica = TestReplica.withRunner();
  readonly begun: string[] = [];
  readonly proposed: Command[] = [];
  /** Otherwise a hand-back is applied immediately. */
  onPropose: 'carryOut' | 'fail' | 'hang' = 'carryOut';
  /** Whether successors can wait in the runner process. */
  canSendAhead = false;
  readonly asked: string[] = [];
  readonly successions = this.newSuccessions();

  constructor() {
    for (let n = 1; n <= 6; n += 1) this.replica.local(submit(n, { spec: HALF }));
    this.apply(assign(1, 1), assign(2, 1));
    this.begun.length = 0;
  }

  newSuccessions(): StartQueue {
    const replica = this.replica;
    const access = {
      get state() {
        return replica.state;
      },
      propose: (_by: unknown, commands: readonly Command[]) => this.#propose(commands),
      barrier: async () => undefined,
    };
    return new StartQueue({
      assignments: assignmentsOf(access, R1),
      reports: reportsTo(access, R1, DEFAULT_TIMING),
      logger: pino({ level: 'silent' }),
      begin: ({ id }) => void this.begun.push(id),
      sendAhead: ({ id }, after) => this.canSendAhead && this.asked.push(`${id} after ${after.job}`) > 0,
      withdraw: ({ job }) => void this.asked.push(`withdraw ${job}`),
    });
  }

  apply(...commands: Command[]): void {
    this.replica.propose(SYSTEM, commands);
    for (const event of this.replica.last.events) {
      if (event.kind !== 'job') continue;
      const { job, before } = event;
      if (job.state === 'assigned') this.successions.assigned(job);
      else if (job.state !== 'running' && before !== null) this.successions.gone({ job: job.id, attempt: 1 });
    }
  }

  live(n: number): LiveJob {
    const job = this.replica.job(n);
    if (!isLive(job)) throw new Error(`the job ${n} is ${job.state}`);
    return job;
  }

  async #propose(commands: readonly Command[]) {
    this.proposed.push(...commands);
    if (this.onPropose === 'fail') throw new Fault('noLeader', 'nobody leads');
    if (this.onPropose === 'hang') return new Promise<never>(() => undefined);
    this.apply(...commands);
    return commands.map(() => ({ ok: true }) as const);
  }
}

let bed: Bed;
beforeEach(() => {
  vi.useFakeTimers();
  bed = new Bed();
});
afterEach(() => {
  bed.successions.stop();
  vi.useRealTimers();
});

describe('StartQueue', () => {
  it('starts an attempt with free capacity immediately and once', () => {
    bed.apply(ended(1, 1), assign(3, 1));
    bed.successions.assigned(bed.live(3));
    bed.successions.found(bed.live(3), 'notHeld');
    expect(bed.begun).toEqual([jobId(3)]);
  });

  it('starts a successor at the end of its predecessor, and not again when the end is committed', () => {
    bed.apply(assignSuccessor(3, 1), assignSuccessor(4, 2));
    expect(bed.begun).toEqual([]);
    expect(bed.successions.ended(attempt(1))).toBe('passedOn');
    expect(bed.begun).toEqual([jobId(3)]);
    bed.apply(ended(1, 1));
    expect(bed.begun).toEqual([jobId(3)]);
    expect(bed.successions.ended(attempt(3))).toBe('free');
  });

  it('starts a chain of successors while the log lags behind', () => {
    bed.apply(assignSuccessor(3, 1), assignSuccessor(4, 3), assignSuccessor(5, 4));
    for (const n of [1, 3, 4]) expect(bed.successions.ended(attempt(n))).toBe('passedOn');
    expect(bed.begun).toEqual([jobId(3), jobId(4), jobId(5)]);
    bed.apply(ended(3, 1), ended(1, 1), ended(4, 1));
    expect(bed.begun).toHaveLength(3);
  });

  it('starts a successor immediately if its predecessor has already ended here', () => {
    expect(bed.successions.ended(attempt(1))).toBe('free');
    bed.apply(assignSuccessor(3, 1));
    expect(bed.begun).toEqual([jobId(3)]);
  });

  it('starts no successor of an attempt that ended without having started', () => {
    bed.apply(assignSuccessor(3, 1), assignSuccessor(4, 3));
    bed.successions.stopped(jobId(3));
    expect(bed.successions.ended(attempt(3))).toBe('free');
    expect(bed.begun).toEqual([]);
    bed.apply(ended(3, 1));
    expect(bed.successions.ended(attempt(1))).toBe('passedOn');
    expect(bed.begun).toEqual([jobId(4)]);
  });

  it('hands back successors that wait too long, the last of a chain first', async () => {
    bed.apply(assignSuccessor(3, 1), assignSuccessor(4, 3));
    await vi.advanceTimersByTimeAsync(PATIENCE_MS + 10);
    expect(bed.proposed.map((command) => command.kind === 'handBack' && command.job)).toEqual([jobId(4), jobId(3)]);
    expect(bed.replica.job(3).state).toBe('queued');
    expect(bed.replica.job(4).state).toBe('queued');
    expect(bed.successions.ended(attempt(1))).toBe('free');
    expect(bed.begun).toEqual([]);
  });

  it('starts an attempt that is being handed back only if the state assigns it again', async () => {
    bed.onPropose = 'hang';
    bed.apply(assignSuccessor(3, 1));
    await vi.advanceTimersByTimeAsync(PATIENCE_MS + 10);
    expect(bed.proposed).toHaveLength(1);
    expect(bed.successions.ended(attempt(1))).toBe('free');
    expect(bed.begun).toEqual([]);
    bed.apply(ended(1, 1));
    expect(bed.begun).toEqual([jobId(3)]);
  });

  it('repeats a failed hand-back unless the job has changed', async () => {
    bed.onPropose = 'fail';
    bed.apply(assignSuccessor(3, 1), assignSuccessor(4, 2));
    await vi.advanceTimersByTimeAsync(PATIENCE_MS + 10);
    expect(bed.proposed).toHaveLength(2);
    bed.apply(ended(2, 1));
    bed.onPropose = 'carryOut';
    await vi.advanceTimersByTimeAsync(10_000);
    expect(bed.proposed.slice(2)).toEqual([
      bed.proposed.find((command) => 'job' in command && command.job === jobId(3)),
    ]);
    expect(bed.replica.job(3).state).toBe('queued');
    expect(bed.begun).toEqual([jobId(4)]);
  });

  it('hands back successors found after a restart, and keeps attempts that the runner holds', () => {
    bed.apply(assignSuccessor(3, 1), assignSuccessor(4, 2));
    const later = bed.newSuccessions();
    bed.onPropose = 'hang';
    bed.proposed.length = 0;
    later.found(bed.live(1), 'held');
    later.found(bed.live(2), 'held');
    later.found(bed.live(3), 'notHeld');
    later.found(bed.live(4), 'held');
    expect(bed.begun).toEqual([jobId(1), jobId(2), jobId(4)]);
    expect(later.ended(attempt(1))).toBe('free');
    expect(bed.proposed).toEqual([{ kind: 'handBack', job: jobId(3), index: bed.live(3).index }]);
    later.stop();
  });

  it('forgets the attempts of an earlier runner process', () => {
    bed.apply(assignSuccessor(3, 1));
    bed.successions.clear();
    expect(bed.successions.ended(attempt(1))).toBe('free');
    expect(bed.begun).toEqual([]);
  });

  it('does not start a running attempt again', () => {
    bed.apply(assignSuccessor(3, 1));
    bed.successions.ended(attempt(1));
    bed.apply(started(3, 1));
    bed.apply(ended(1, 1));
    expect(bed.begun).toEqual([jobId(3)]);
  });

  it('distinguishes attempts of a job when a snapshot hid the removal of the earlier one', () => {
    bed.successions.ended(attempt(1));
    bed.replica.system(ended(1, 1, FAILED));
    bed.replica.local({ kind: 'retry', job: jobId(1), record: bed.replica.job(1) as FinalJob });
    bed.apply(assign(1, 2));
    bed.apply(assignSuccessor(3, 1));
    expect(bed.begun).toEqual([jobId(1)]);
  });
});

describe('successors that wait in the runner process', () => {
  const after = (n: number, before: number) => `${jobId(n)} after ${jobId(before)}`;
  const withdraw = (n: number) => `withdraw ${jobId(n)}`;
  beforeEach(() => {
    bed.canSendAhead = true;
    bed.apply(assignSuccessor(3, 1), assignSuccessor(4, 3));
    expect(bed.asked.splice(0)).toEqual([after(3, 1), after(4, 3)]);
  });

  it('need no further message', async () => {
    expect([1, 3, 4].map((n) => bed.successions.ended(attempt(n)))).toEqual(['passedOn', 'passedOn', 'free']);
    bed.apply(ended(1, 1));
    bed.apply(ended(3, 1));
    await vi.advanceTimersByTimeAsync(10 * PATIENCE_MS);
    expect(bed.begun).toEqual([]);
    expect(bed.asked).toEqual([]);
    expect(bed.proposed).toEqual([]);
  });

  it('are started by the node if their predecessor ends without a process', () => {
    expect(bed.successions.ended({ ...attempt(1), startedAt: null })).toBe('passedOn');
    expect(bed.begun).toEqual([jobId(3)]);
  });

  it('are handed back only after their withdrawal was confirmed', async () => {
    bed.successions.withdrawn(attempt(3));
    await vi.advanceTimersByTimeAsync(10 * PATIENCE_MS);
    expect(bed.asked).toEqual([withdraw(3), withdraw(4)]);
    expect(bed.proposed).toEqual([]);
    for (const n of [3, 4, 4]) bed.successions.withdrawn(attempt(n));
    await vi.advanceTimersByTimeAsync(0);
    expect(bed.proposed).toMatchObject([4, 3].map((n) => ({ kind: 'handBack', job: jobId(n) })));
    expect([3, 4].map((n) => bed.replica.job(n).state)).toEqual(['queued', 'queued']);
  });

  it('stay if they started before the withdrawal arrived', async () => {
    await vi.advanceTimersByTimeAsync(PATIENCE_MS);
    expect(bed.successions.ended(attempt(1))).toBe('passedOn');
    bed.successions.withdrawn(attempt(4));
    await vi.advanceTimersByTimeAsync(10 * PATIENCE_MS);
    expect([3, 4].map((n) => bed.replica.job(n).state)).toEqual(['assigned', 'queued']);
    expect(bed.begun).toEqual([]);
  });

  it('are started if the runner process had dropped them before their predecessor ended', async () => {
    await vi.advanceTimersByTimeAsync(PATIENCE_MS);
    bed.successions.ended(attempt(1));
    bed.successions.withdrawn(attempt(3));
    await vi.advanceTimersByTimeAsync(0);
    expect(bed.begun).toEqual([jobId(3)]);
    expect(bed.proposed).toEqual([]);
  });

  it('are started if the runner process leaves that to the node, unless they were cancelled', () => {
    for (const [before, next] of [
      [1, 3],
      [3, 4],
    ] as const) {
      bed.successions.ended(attempt(before));
      if (next === 4) bed.replica.local(cancel(next));
      bed.successions.withdrawn(attempt(next));
    }
    expect(bed.begun).toEqual([jobId(3)]);
  });

  it('are withdrawn when their predecessor leaves the chain', () => {
    bed.apply({ kind: 'handBack', job: jobId(3), index: bed.live(3).index });
    expect(bed.asked).toEqual([withdraw(4)]);
  });

  it('are withdrawn, not handed back, when the state was replaced', () => {
    bed.successions.found(bed.live(4), 'notHeld');
    expect(bed.asked).toEqual([withdraw(4)]);
    expect(bed.proposed).toEqual([]);
  });
});
