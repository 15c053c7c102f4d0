import type { Logger } from 'pino';
import { SYSTEM } from '../../../src/access/auth.ts';
import { sleep } from '../../../src/async/sleep.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { schedulesDue } from '../../../src/state/tables/queries.ts';
import type { CronLines } from '../cron/cron-line.ts';
import type { Replica } from '../replica/replica.ts';
import type { ClusterClock } from './cluster-clock.ts';
import { proposalFor } from './due-firings.ts';
import { LEADER_TIMES } from './limits.ts';

export interface FirerDependencies {
  readonly replica: Pick<Replica, 'propose' | 'state'>;
  readonly logger: Logger;
  readonly lines: CronLines;
  readonly clock: Pick<ClusterClock, 'now'>;
  /** Throws a Fault while a node has no memory for more jobs. */
  readonly room: { expectRoom(): void };
}

export interface FirerOptions {
  /** Schedules in one proposal. */
  readonly firingsPerRound: number;
  /** Times that are counted as missed in one round. */
  readonly missedPerRound: number;
}

const PAUSES_MS = { failed: LEADER_TIMES.retryPauseMs, noRoom: LEADER_TIMES.roomPauseMs } as const;

/** The state of one period of leadership. Work that began in an earlier period is ignored. */
interface Watch {
  state: 'waiting' | 'firing';
  timer: NodeJS.Timeout | null;
  wakeAt: number | null;
}

/**
 * Proposes to fire the schedules that are due, and computes the next time of each. Only one round runs at a time. A
 * firing is applied only if its time is still the due one, so a firing that two leaders propose happens once.
 */
export class Firer {
  readonly #parts: FirerDependencies;
  readonly #options: FirerOptions;
  #watch: Watch | null = null;

  constructor(dependencies: FirerDependencies, options: FirerOptions) {
    this.#parts = dependencies;
    this.#options = options;
  }

  start(): void {
    this.#watch ??= { state: 'waiting', timer: null, wakeAt: null };
    this.review();
  }

  stop(): void {
    if (this.#watch !== null) disarm(this.#watch);
    this.#watch = null;
  }

  /** Sets the timer again: the next due time may have changed. */
  review(): void {
    const watch = this.#watch;
    if (watch === null || watch.state === 'firing') return;
    const due = this.#parts.replica.state.schedulesDue.first()?.at ?? null;
    if (due === watch.wakeAt) return;
    disarm(watch);
    if (due === null) return;
    watch.wakeAt = due;
    const wait = Math.min(Math.max(due - this.#parts.clock.now(), 0), LEADER_TIMES.lookAtClockMs);
    watch.timer = setTimeout(() => void this.#fire(watch), wait);
  }

  async #fire(watch: Watch): Promise<void> {
    disarm(watch);
    watch.state = 'firing';
    const outcome = await this.#round(watch).catch((error: unknown) => {
      if (watch === this.#watch) this.#parts.logger.warn({ err: error }, 'due schedules were not fired; trying again');
      return 'failed' as const;
    });
    if (outcome !== 'done') await sleep(PAUSES_MS[outcome]);
    watch.state = 'waiting';
    if (watch === this.#watch) this.review();
  }

  /** @returns `failed` when a command was refused, because a clock went back or another leader was faster */
  async #round(watch: Watch): Promise<'done' | 'failed' | 'noRoom'> {
    const { replica, lines, clock } = this.#parts;
    const { firingsPerRound, missedPerRound } = this.#options;
    const now = clock.now();
    const moment = { now, budget: { left: missedPerRound }, yieldToEventLoop: yieldBySlice() };
    const commands: Command[] = [];
    for (const schedule of schedulesDue(replica.state, now, firingsPerRound)) {
      const command = await proposalFor(schedule, lines, moment);
      if (command !== null) commands.push(command);
      await moment.yieldToEventLoop();
    }
    if (watch !== this.#watch || commands.length === 0) return 'done';
    if (commands.some(({ kind }) => kind === 'fireSchedule') && !this.#hasRoom()) return 'noRoom';
    const results = await replica.propose(SYSTEM, commands);
    return results.every(({ ok }) => ok) ? 'done' : 'failed';
  }

  /** Whether every node has memory for more jobs. Otherwise due schedules wait, and then count as late. */
  #hasRoom(): boolean {
    try {
      this.#parts.room.expectRoom();
      return true;
    } catch (error) {
      this.#parts.logger.warn({ err: error }, 'due schedules wait: a node has no memory for their jobs');
      return false;
    }
  }
}

function disarm(watch: Watch): void {
  if (watch.timer !== null) clearTimeout(watch.timer);
  watch.timer = null;
  watch.wakeAt = null;
}

/**
 * Returns a function that lets the event loop run once a time slice is used up, because evaluating cron lines takes
 * time.
 */
function yieldBySlice(): () => Promise<void> {
  let begunAt = performance.now();
  return async () => {
    if (performance.now() - begunAt < LEADER_TIMES.cronSliceMs) return;
    await new Promise((resolve) => setImmediate(resolve));
    begunAt = performance.now();
  };
}
