import type { Logger } from 'pino';
import { SYSTEM } from '../../../src/access/auth.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { nextDue } from '../../../src/state/tables/queries.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { Replica } from '../replica/replica.ts';
import type { ClusterClock } from './cluster-clock.ts';
import { LEADER_TIMES } from './limits.ts';

export interface ClockDependencies {
  readonly replica: Pick<Replica, 'propose' | 'state'>;
  readonly clock: Pick<ClusterClock, 'now'>;
  readonly logger: Logger;
}

/** Proposes a `clock` command when the earliest deadline in the state is reached. */
export class Clock {
  readonly #parts: ClockDependencies;
  #timer: NodeJS.Timeout | null = null;
  #dueAt: number | null = null;
  #state: 'off' | 'waiting' | 'proposing' = 'off';

  constructor(dependencies: ClockDependencies) {
    this.#parts = dependencies;
  }

  start(): void {
    if (this.#state === 'off') this.#state = 'waiting';
    this.review();
  }

  stop(): void {
    this.#state = 'off';
    this.#disarm();
  }

  /** Sets the timer again: the earliest deadline may have changed. */
  review(): void {
    if (this.#state !== 'waiting') return;
    const due = nextDue(this.#parts.replica.state);
    if (due === this.#dueAt) return;
    this.#disarm();
    if (due === null) return;
    this.#dueAt = due;
    const wait = Math.min(Math.max(due - this.#parts.clock.now(), 0), LEADER_TIMES.lookAtClockMs);
    this.#timer = setTimeout(() => this.#look(due), wait);
  }

  #look(due: Timestamp): void {
    if (due <= this.#parts.clock.now()) return void this.#propose();
    this.#disarm();
    this.review();
  }

  #disarm(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#dueAt = null;
  }

  async #propose(): Promise<void> {
    if (this.#state !== 'waiting') return;
    this.#state = 'proposing';
    this.#disarm();
    try {
      await this.#parts.replica.propose(SYSTEM, [{ kind: 'clock' }]);
    } catch (error) {
      this.#parts.logger.warn({ err: error }, 'the clock command could not be committed; trying again');
      await sleep(LEADER_TIMES.retryPauseMs);
    }
    if (this.#isOn()) this.#state = 'waiting';
    this.review();
  }

  #isOn(): boolean {
    return this.#state !== 'off';
  }
}
