import type { Logger } from 'pino';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import type { Incarnation, JobId, NodeId } from '../../../src/base/ids.ts';
import { followOn } from '../../../src/scheduling/follow-on.ts';
import { levelOf } from '../../../src/state/tables/cluster-level.ts';
import { endOf } from '../../../src/state/commands/ended.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { Backoff } from '../../../src/base/backoff.ts';
import type { Replica } from '../../server/replica/replica.ts';
import type { RunnerEvent } from '../../runner/protocol/ports.ts';

/** A start is delayed by this time, so that the start and end of a short job share one command. */
const START_DELAY_MS = 20;
/**
 * An end is delayed by at most this time to share a log entry with others, because each entry costs a sync. The delay
 * is longer if successors have taken over the capacity of all of them, since no capacity is idle then.
 */
const END_DELAY_MS = { free: 2, passedOn: 8 } as const;
/**
 * The share of active attempts whose ends are proposed without further delay. With few active attempts, idle capacity
 * would cost more than the log entry.
 */
const ENDS_TOGETHER = { free: 1 / 4, passedOn: 1 / 2 } as const;
/** If all ending attempts were at most this long, further jobs are assigned before there is capacity for them. */
const SHORT_MS = 20;
const RETRY_MS = 200;
const RETRY_MS_MAX = 3_000;
const MAX_PER_PROPOSAL = 512;

type Ended = Extract<RunnerEvent, { kind: 'ended' }>;
type Started = Extract<RunnerEvent, { kind: 'started' }>;
type Start = { readonly event: Started; readonly incarnation: Incarnation; readonly dueAt: number };

export interface ReportsDependencies {
  readonly runner: NodeId;
  readonly replica: Pick<Replica, 'propose' | 'state'>;
  /** Called once the end is committed or refused. */
  readonly settled: (event: Ended) => void;
  readonly logger: Logger;
}

/**
 * Proposes the starts and ends of the runner's attempts. Ends are proposed together with placements of the next jobs on
 * the free capacity, so that a busy runner does not wait for the leader's scheduler between two jobs. An end is
 * proposed until it is committed or refused, and only then may the runner forget it. Repeated ends of one attempt are
 * merged.
 */
export class Reports {
  readonly #runner: NodeId;
  readonly #replica: ReportsDependencies['replica'];
  readonly #settled: ReportsDependencies['settled'];
  readonly #logger: Logger;
  readonly #starts = new Map<string, Start>();
  /** Starts that are proposed or wait for a retry, and whose end is not known yet. */
  readonly #unsettled = new Map<string, Start>();
  readonly #ends = new Map<string, Ended>();
  readonly #proposing = new Set<string>();
  /**
   * Only one proposal of ends is made at a time, so that the next jobs are chosen from a state that includes the
   * earlier ends.
   */
  #endsUnderWay = false;
  /** When the waiting ends are proposed at the latest. */
  #endsDueAt = Infinity;
  /** Whether successors have taken over the capacity of all waiting ends. */
  #room: 'passedOn' | 'free' = 'passedOn';
  /** Shared by all proposals, because they fail for the same reason: the leader refuses or is unreachable. */
  readonly #backoff = new Backoff(Math.random, { minMs: RETRY_MS, maxMs: RETRY_MS_MAX });
  #timer: NodeJS.Timeout | null = null;
  #endTimer: NodeJS.Timeout | null = null;
  #flushQueued = false;
  #stopped = false;

  constructor({ runner, replica, settled, logger }: ReportsDependencies) {
    this.#runner = runner;
    this.#replica = replica;
    this.#settled = settled;
    this.#logger = logger;
  }

  /** Jobs whose end is not committed yet. */
  get uncommitted(): readonly JobId[] {
    return [...this.#ends.keys(), ...this.#proposing].map(jobOfKey);
  }

  /** The number of ends that were reported and not proposed yet. */
  get waitingEnds(): number {
    return this.#ends.size;
  }

  started(event: Started, incarnation: Incarnation): void {
    const key = keyOf(event);
    if (this.#ends.has(key) || this.#proposing.has(key) || this.#unsettled.has(key)) return;
    this.#starts.set(key, { event, incarnation, dueAt: performance.now() + START_DELAY_MS });
    this.#arm(START_DELAY_MS);
  }

  /** @param room `passedOn` if a successor has started on its capacity */
  ended(event: Ended, room: 'passedOn' | 'free'): void {
    const key = keyOf(event);
    this.#starts.delete(key);
    this.#unsettled.delete(key);
    if (this.#proposing.has(key)) return;
    this.#ends.set(key, event);
    if (room === 'free') this.#room = 'free';
    this.#endsDueAt = Math.min(this.#endsDueAt, performance.now() + END_DELAY_MS[room]);
    this.#reviewEnds();
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
    if (this.#endTimer !== null) clearTimeout(this.#endTimer);
  }

  /** The number of attempts that are assigned here, except those whose end is being proposed. */
  #atWork(): number {
    return (this.#replica.state.allocations.get(this.#runner)?.jobs.size ?? 0) - this.#proposing.size;
  }

  #reviewEnds(): void {
    if (this.#stopped || this.#endsUnderWay || this.#ends.size === 0) return;
    const leftMs = this.#endsDueAt - performance.now();
    if (leftMs <= 0 || this.#ends.size >= this.#atWork() * ENDS_TOGETHER[this.#room]) return this.#flushSoon();
    if (this.#endTimer !== null) clearTimeout(this.#endTimer);
    this.#endTimer = setTimeout(() => {
      this.#endsDueAt = 0;
      this.#reviewEnds();
    }, leftMs);
  }

  #flushSoon(): void {
    if (this.#flushQueued) return;
    this.#flushQueued = true;
    setImmediate(() => this.#flush());
  }

  #arm(ms: number): void {
    if (this.#stopped) return;
    this.#timer ??= setTimeout(() => {
      this.#timer = null;
      this.#flush();
    }, ms);
  }

  #flush(): void {
    this.#flushQueued = false;
    if (this.#stopped) return;
    const ends = this.#takeEnds();
    const now = performance.now();
    const starts = [...this.#starts].filter(([, start]) => start.dueAt <= now + 1).slice(0, MAX_PER_PROPOSAL);
    for (const [key, start] of starts) {
      this.#starts.delete(key);
      this.#unsettled.set(key, start);
    }
    if (starts.length > 0) void this.#proposeStarts(starts);
    if (ends.length > 0) void this.#proposeEnds(ends);
    if (this.#starts.size > 0) this.#arm(START_DELAY_MS);
  }

  #takeEnds(): readonly (readonly [string, Ended])[] {
    if (this.#endsUnderWay) return [];
    if (this.#endTimer !== null) clearTimeout(this.#endTimer);
    this.#endTimer = null;
    this.#endsDueAt = Infinity;
    this.#room = 'passedOn';
    const ends = [...this.#ends].slice(0, MAX_PER_PROPOSAL);
    for (const [key] of ends) {
      this.#ends.delete(key);
      this.#proposing.add(key);
    }
    if (this.#ends.size > 0) this.#endsDueAt = 0;
    return ends;
  }

  /** A start is dropped once its end is known, because the end includes the start. */
  async #proposeStarts(starts: readonly (readonly [string, Start])[]): Promise<void> {
    try {
      const results = await this.#replica.propose(
        SYSTEM,
        starts.map(([, start]) => startCommand(start)),
      );
      this.#backoff.reset();
      for (const [i, [key, { event }]] of starts.entries()) {
        const result = results[i];
        if (result?.ok === false) this.#logger.info({ ...idOf(event), code: result.code }, 'a start was refused');
        this.#unsettled.delete(key);
      }
    } catch (error) {
      this.#logger.info({ err: error, count: starts.length }, 'starts could not be committed; trying again');
      setTimeout(() => this.#startAgain(starts), this.#backoff.nextDelayMs());
    }
  }

  #startAgain(starts: readonly (readonly [string, Start])[]): void {
    for (const [key, start] of starts) if (this.#unsettled.delete(key)) this.#starts.set(key, start);
    if (this.#starts.size > 0) this.#arm(START_DELAY_MS);
  }

  async #proposeEnds(ends: readonly (readonly [string, Ended])[]): Promise<void> {
    this.#endsUnderWay = true;
    try {
      const following = followOn(
        this.#replica.state,
        this.#runner,
        ends.map(([, event]) => event.job),
        { random: Math.random, ahead: ends.every(([, event]) => wasShort(event)) ? 'some' : 'none' },
      );
      const commands = [...ends.map(([, event]) => endCommand(event, levelOf(this.#replica.state))), ...following];
      const results = await this.#replica.propose(SYSTEM, commands);
      this.#backoff.reset();
      for (const [i, [key, event]] of ends.entries()) {
        const result = results[i];
        if (result?.ok === false) this.#logger.info({ ...idOf(event), code: result.code }, 'an end was refused');
        this.#proposing.delete(key);
        this.#settled(event);
      }
    } catch (error) {
      this.#logger.warn({ err: error, count: ends.length }, 'ends could not be committed; trying again');
      setTimeout(() => {
        for (const [key, event] of ends) {
          this.#proposing.delete(key);
          this.ended(event, 'free');
        }
      }, this.#backoff.nextDelayMs());
    } finally {
      this.#endsUnderWay = false;
      this.#reviewEnds();
    }
  }
}

function keyOf(attempt: AttemptKey): string {
  return `${attempt.job}/${attempt.attempt}`;
}

function jobOfKey(key: string): JobId {
  return key.slice(0, key.indexOf('/')) as JobId;
}

function wasShort({ startedAt, endedAt }: Ended): boolean {
  return startedAt !== null && endedAt - startedAt <= SHORT_MS;
}

function idOf(event: AttemptKey): AttemptKey {
  return { job: event.job, attempt: event.attempt };
}

function startCommand(start: { readonly event: Started; readonly incarnation: Incarnation }): Command {
  const { job, attempt, at } = start.event;
  return { kind: 'started', job, attempt, incarnation: start.incarnation, at };
}

function endCommand(event: Ended, level: number): Command {
  const { job, attempt, incarnation, startedAt, endedAt } = event;
  return { kind: 'ended', job, attempt, incarnation, startedAt, endedAt, end: endOf(event.end, level) };
}
