import { SYSTEM } from '../../../src/access/auth.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { depthOf } from '../../../src/jobs/nesting.ts';
import { DeadlockWatch, type LoadOf, scheduleRound } from '../../../src/scheduling/index.ts';
import type { ChangeEvent, Command } from '../../../src/state/index.ts';
import type { Member } from '../member/member.ts';
import { LEADER_LIMITS, LEADER_TIMES } from './limits.ts';

/** After a search for deadlocks, the next one waits at least this many times as long as it took. */
const PAUSE_PER_REVIEW = 100;

/**
 * Runs the leader's scheduler: whenever something changes that affects queued jobs, it proposes placements. Only one
 * round runs at a time, so that the next one sees its effects. Placements are checked when they are applied, like all
 * commands.
 */
export class Placer {
  readonly #member: Member;
  readonly #loadOf: LoadOf;
  #state: 'off' | 'idle' | 'placing' = 'off';
  #changed = false;
  #timer: NodeJS.Timeout | null = null;
  #deadlocks = new DeadlockWatch();
  #reviewTimer: NodeJS.Timeout | null = null;
  #lastReviewMs = 0;

  constructor(member: Member, loadOf: LoadOf) {
    this.#member = member;
    this.#loadOf = loadOf;
  }

  start(): void {
    if (this.#state === 'off') this.#state = 'idle';
    this.wake();
  }

  stop(): void {
    this.#state = 'off';
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    if (this.#reviewTimer !== null) clearTimeout(this.#reviewTimer);
    this.#reviewTimer = null;
    this.#deadlocks = new DeadlockWatch();
  }

  /** Starts a round: capacity became free or a job was queued. */
  wake(): void {
    this.#changed = true;
    if (this.#state === 'idle') setImmediate(() => void this.#run());
  }

  async #run(): Promise<void> {
    if (this.#state !== 'idle') return;
    this.#state = 'placing';
    while (this.#changed && this.#isOn()) {
      this.#changed = false;
      const { commands, rest } = scheduleRound(this.#member.replica.state, {
        limit: LEADER_LIMITS.placementsPerRound,
        random: Math.random,
        load: this.#loadOf,
      });
      if (rest === 'soon') this.#wakeSoon();
      this.#reviewSoon();
      if (commands.length === 0) break;
      this.#changed ||= rest === 'now';
      await this.#propose(commands);
    }
    if (this.#isOn()) this.#state = 'idle';
    if (this.#changed) this.wake();
  }

  #wakeSoon(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = null;
      this.wake();
    }, LEADER_TIMES.leftOutPauseMs).unref();
  }

  /** Looks for deadlocks at intervals, as long as jobs wait for nested jobs. */
  #reviewSoon(): void {
    const { replica } = this.#member;
    if (replica.state.nested.lenders.size === 0) return;
    const pauseMs = Math.max(LEADER_TIMES.deadlockReviewMs, this.#lastReviewMs * PAUSE_PER_REVIEW);
    this.#reviewTimer ??= setTimeout(() => {
      this.#reviewTimer = null;
      const began = performance.now();
      const commands = this.#deadlocks.review(replica.state, began);
      this.#lastReviewMs = performance.now() - began;
      if (commands.length > 0) void this.#propose(commands);
      // A job can begin to lend its processors to nested jobs without triggering a round, so run one now.
      this.wake();
    }, pauseMs).unref();
  }

  #isOn(): boolean {
    return this.#state !== 'off';
  }

  async #propose(commands: readonly Command[]): Promise<void> {
    try {
      const results = await this.#member.replica.propose(SYSTEM, commands);
      this.#changed ||= results.some((result) => !result.ok);
    } catch (error) {
      this.#member.logger.warn({ err: error }, 'placements could not be committed; trying again');
      this.#changed = true;
      await sleep(LEADER_TIMES.retryPauseMs);
    }
  }
}

/**
 * Whether the scheduler may be able to place more jobs after this event: a job was queued, or capacity became free.
 */
export function affectsPlacement(event: ChangeEvent): boolean {
  if (event.kind === 'runner' || event.kind === 'queue' || event.kind === 'project') return true;
  if (event.kind !== 'job') return false;
  const { job, before, claim } = event;
  if (job.state === 'queued' || claim === 'over') return true;
  if (job.state === 'assigned' || job.state === 'running') return false;
  // A nested job may borrow a permit, or make another job lend one.
  if (depthOf(job) > 0) return true;
  // The job used capacity, or capacity may have been reserved for it.
  return before === 'assigned' || before === 'running' || before === 'queued';
}
