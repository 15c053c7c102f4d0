import { LEASE_MARGIN } from '../../../raft/index.ts';
import type { Runtime, Timer } from './runtime.ts';

/** The timer is postponed when the next due tick is this many times as far away as the tick that it is set for. */
const POSTPONING_FACTOR = 1.5;

/**
 * A safety margin for read leases, as a fraction. Clocks of different nodes run at different speeds, and a voter may
 * have granted the lease just before one of its ticks.
 */
const DRIFT_MARGIN = 0.07;

export interface TickClockOptions {
  readonly tickMs: number;
  /** The timer is never set for more ticks than this. */
  readonly maxTicks: number;
}

export interface TickClockListener {
  /** Returns for how many of the next ticks nothing has to be done, provided that nothing else happens. */
  quietTicks(): number;
  /** Called for each tick that has passed. `at` is the time at which it ended. */
  ticked(at: number): void;
  /** Called when the timer has gone off. `lateMs` is the time since the last tick that was counted. */
  woke(now: number, lateMs: number): void;
}

/**
 * Counts ticks without a timer for each of them, so that an idle node rarely wakes up. The timer is set for the next
 * tick at which something is due. The ticks before it are counted when something else happens, or with that tick.
 */
export class TickClock {
  readonly #runtime: Pick<Runtime, 'now' | 'after' | 'soon'>;
  readonly #options: TickClockOptions;
  readonly #listener: TickClockListener;
  /** All ticks up to this time are counted. */
  #countedAt = 0;
  /** The number of ticks after `#countedAt` for which the timer is set. */
  #planned = 1;
  #timer: Timer | null = null;
  #state: 'stopped' | 'waiting' | 'woken' = 'stopped';

  constructor(
    runtime: Pick<Runtime, 'now' | 'after' | 'soon'>,
    options: TickClockOptions,
    listener: TickClockListener,
  ) {
    this.#runtime = runtime;
    this.#options = options;
    this.#listener = listener;
  }

  start(): void {
    this.#countedAt = this.#runtime.now();
    this.#wait();
  }

  stop(): void {
    this.#state = 'stopped';
    this.#timer?.stop();
  }

  /**
   * Counts the ticks that have passed, except the one that the timer is set for. That tick waits for the timer, however
   * late it is.
   */
  catchUp(): void {
    if (this.#planned === 1 || this.#state === 'stopped') return;
    const now = this.#runtime.now();
    while (this.#planned > 1 && now - this.#countedAt >= this.#options.tickMs) {
      this.#planned -= 1;
      this.#countedAt += this.#options.tickMs;
      this.#listener.ticked(this.#countedAt);
    }
  }

  /** Sets the timer again if something is due earlier than expected, or much later. Call `catchUp` before. */
  review(): void {
    if (this.#state !== 'waiting') return;
    const due = this.#nextDue();
    // A timer that is overdue must go off, because it reports a stall.
    const isNeedless = this.#planned > 1 && due > this.#planned * POSTPONING_FACTOR;
    if (due >= this.#planned && !isNeedless) return;
    this.#timer?.stop();
    this.#wait();
  }

  #nextDue(): number {
    return Math.min(Math.max(this.#listener.quietTicks(), 0) + 1, this.#options.maxTicks);
  }

  #wait(): void {
    this.#state = 'waiting';
    this.#planned = this.#nextDue();
    const dueAt = this.#countedAt + this.#planned * this.#options.tickMs;
    this.#timer = this.#runtime.after(Math.max(dueAt - this.#runtime.now(), 0), () => this.#wake());
  }

  /**
   * Counts the tick that the timer was set for. After a stall, the messages that arrived during it are handled first,
   * and the whole stall counts as one tick.
   */
  #wake(): void {
    this.#state = 'woken';
    this.#runtime.soon(() => {
      if (this.#state !== 'woken') return;
      this.catchUp();
      const now = this.#runtime.now();
      const lateMs = now - this.#countedAt;
      const isOnTime = lateMs < 2 * this.#options.tickMs;
      this.#countedAt = isOnTime ? this.#countedAt + this.#options.tickMs : now;
      this.#listener.woke(now, lateMs);
      this.#listener.ticked(this.#countedAt);
      if (this.#state === 'woken') this.#wait();
    });
  }
}

/**
 * Detects when real time has run ahead of the tick count. The core measures time only in ticks, and timers fire late:
 * slightly each time, or by much when the process was suspended. A lease that is still valid by the tick count may then
 * have expired for the voters that granted it. The check runs before each read is answered.
 */
export class TickWatch {
  readonly #limitMs: number;
  readonly #window: number;
  /** Times of the last ticks, oldest first. A lease that is still valid began at one of them. */
  #times: number[] = [];

  constructor(options: { readonly tickMs: number; readonly electionTicks: number }) {
    const { tickMs, electionTicks } = options;
    this.#window = Math.ceil(electionTicks * (1 - LEASE_MARGIN));
    this.#limitMs = (electionTicks - 1) * tickMs * (1 - DRIFT_MARGIN);
  }

  ticked(now: number): void {
    this.#times.push(now);
    if (this.#times.length > this.#window) this.#times.shift();
  }

  /** Returns true once for each delay. Ticks before it no longer count for a lease. */
  hasLostTime(now: number): boolean {
    const [oldest] = this.#times;
    if (oldest === undefined || now - oldest <= this.#limitMs) return false;
    this.#times = [];
    return true;
  }
}
