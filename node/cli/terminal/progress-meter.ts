import { formatShortDuration, formatSeconds } from '../../../src/api/wording/format.ts';
import type { ProgramOutput } from './program-output.ts';
import type { ActionContext } from './result.ts';
import { truncateToWidth, widthOf } from './text-width.ts';

export interface ProgressOptions {
  /** The label after the count, such as "ended". For work without a steady rate, a function returns the whole text. */
  readonly what: string | (() => string);
  /** The number of items, or null if it is unknown. */
  readonly total: number | null;
  /** If set, no progress is shown. */
  readonly quiet?: true | undefined;
}

/** The clock of a progress bar. */
export interface Ticker {
  /** Returns the time on a monotonic clock, in milliseconds. */
  now(): number;
  /** Calls the action at the given interval. Returns a function that stops the timer. */
  every(ms: number, action: () => void): () => void;
}

interface Sample {
  readonly atMs: number;
  readonly count: number;
}

const TICKER: Ticker = {
  now: () => performance.now(),
  every(ms, action) {
    const timer = setInterval(action, ms).unref();
    return () => clearInterval(timer);
  },
};

const FRAME_MS = 100;
/** The time between lines if there is no terminal. It is long enough not to flood a CI log. */
const LINE_MS = 10_000;
/** How often an unchanged line is repeated. Some CI systems stop a job that prints nothing for ten minutes. */
const UNCHANGED_LINE_MS = 300_000;
const RATE_MS = 10_000;
const BAR_WIDTH = { min: 8, max: 24 } as const;
const CLEAR = '\r\u001b[K';

/**
 * Shows progress on standard error, except with --json: as a bar on a terminal, and as an occasional line elsewhere.
 * Call `clear` before printing anything else, so that it appears above the bar.
 */
export class ProgressMeter implements Disposable {
  readonly #stderr: ProgramOutput;
  readonly #options: ProgressOptions;
  readonly #ticker: Ticker;
  readonly #rate = new RateWindow(RATE_MS);
  readonly #startedAt: number;
  readonly #stopTicking: () => void;
  #done = 0;
  #total: number | null;
  #detail = '';
  #isShown = false;
  /** The last line that was printed without a terminal, apart from its times and rate, and when it was printed. */
  #logged: { readonly state: string; readonly atMs: number } | null = null;

  constructor(
    { stderr, format }: Pick<ActionContext, 'stderr' | 'format'>,
    options: ProgressOptions,
    ticker: Ticker = TICKER,
  ) {
    this.#stderr = stderr;
    this.#options = options;
    this.#ticker = ticker;
    this.#total = options.total;
    this.#startedAt = ticker.now();
    this.#rate.add(0, this.#startedAt);
    if (options.quiet === true || format === 'json') this.#stopTicking = () => undefined;
    else if (stderr.isTerminal) this.#stopTicking = ticker.every(FRAME_MS, () => this.#draw());
    else this.#stopTicking = ticker.every(LINE_MS, () => this.#log());
  }

  /**
   * Sets the number of finished items.
   * @param detail the text after the count, such as counts by state
   */
  set(
    done: number,
    { total = this.#total, detail = this.#detail }: { total?: number | null; detail?: string } = {},
  ): void {
    this.#done = done;
    this.#total = total;
    this.#detail = detail;
  }

  increment(): void {
    this.#done += 1;
  }

  [Symbol.dispose](): void {
    this.stop();
  }

  stop(): void {
    this.#stopTicking();
    this.clear();
  }

  #log(): void {
    const { what } = this.#options;
    const state = typeof what === 'string' ? `${this.#done}/${this.#total} ${this.#detail}` : what();
    const atMs = this.#ticker.now();
    // `#describe` is called even if no line is printed, because it records the sample that the rate needs.
    const text = this.#describe();
    if (state === this.#logged?.state && atMs - this.#logged.atMs < UNCHANGED_LINE_MS) return;
    this.#logged = { state, atMs };
    // The stream keeps its failure, and throws it again at the next write or flush.
    void this.#stderr.line(`quorate: ${text}`).catch(() => undefined);
  }

  #draw(): void {
    const columns = Math.max(1, (this.#stderr.columns ?? 80) - 1);
    const text = this.#describe();
    const width = Math.min(BAR_WIDTH.max, columns - widthOf(text) - '[] '.length);
    const bar = this.#total === null || width < BAR_WIDTH.min ? '' : `[${drawBar(this.#done / this.#total, width)}] `;
    this.#isShown = true;
    // The stream keeps its failure, and throws it again at the next write or flush.
    void this.#stderr.write(CLEAR + truncateToWidth(bar + text, columns)).catch(() => undefined);
  }

  /** Erases the bar until it is drawn again. */
  clear(): void {
    if (!this.#isShown) return;
    this.#isShown = false;
    // The stream keeps its failure, and throws it again at the next write or flush.
    void this.#stderr.write(CLEAR).catch(() => undefined);
  }

  #describe(): string {
    const now = this.#ticker.now();
    const { what } = this.#options;
    if (typeof what !== 'string') return `${what()} (${formatSeconds(now - this.#startedAt)})`;
    const rate = this.#rate.add(this.#done, now);
    const of = this.#total === null ? '' : `/${this.#total}`;
    const parts = [
      `${this.#done}${of} ${what}`,
      this.#detail,
      rate === null ? '' : `${rate.toFixed(1)}/s`,
      this.#timeLeft(rate) ?? `for ${formatShortDuration(now - this.#startedAt)}`,
    ];
    return parts.filter((part) => part !== '').join(', ');
  }

  /** Estimates the remaining time from the recent rate. Returns null if the total or the rate is unknown. */
  #timeLeft(rate: number | null): string | null {
    if (this.#total === null || rate === null || rate <= 0) return null;
    return `${formatShortDuration(Math.ceil(Math.max(0, this.#total - this.#done) / rate) * 1000)} left`;
  }
}

/**
 * Returns the characters of a bar.
 * @param part the finished fraction, or NaN if the total is zero, which counts as complete
 */
function drawBar(part: number, width: number): string {
  const full = Math.round(Math.min(1, Number.isNaN(part) ? 1 : part) * width);
  return '#'.repeat(full) + '-'.repeat(width - full);
}

/** Computes a rate from a count that is sampled from time to time. */
export class RateWindow {
  readonly #windowMs: number;
  #samples: Sample[] = [];

  /** @param windowMs the time to average over: short enough for a current rate, and long enough for a steady one */
  constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  /**
   * Records a sample and returns the current rate.
   * @param atMs the time of the sample, on a monotonic clock
   * @returns the increase per second, or null until there are two samples and after the count has decreased
   */
  add(count: number, atMs: number): number | null {
    if (count < (this.#samples.at(-1)?.count ?? 0)) this.#samples = [];
    this.#samples.push({ atMs, count });
    // The last sample at or before the start of the window is kept, so that the samples cover the whole window.
    while ((this.#samples[1]?.atMs ?? Infinity) <= atMs - this.#windowMs) this.#samples.shift();
    const first = this.#samples[0];
    if (first === undefined || first.atMs >= atMs) return null;
    return ((count - first.count) * 1000) / (atMs - first.atMs);
  }
}
