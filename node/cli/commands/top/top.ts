import { sleepOrAbort } from '../../../../src/async/sleep.ts';
import { ApiError, isClientError } from '../../../../src/client/http/client-error.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { readDurationFlag } from '../../flags/flag-values.ts';
import type { StopSignal } from '../../terminal/command-context.ts';
import { interruptExitCode } from '../../terminal/interrupt.ts';
import { plain } from '../../terminal/plain-text.ts';
import { type ActionContext, EXIT, type Result } from '../../terminal/result.ts';
import { truncateToWidth } from '../../terminal/text-width.ts';
import { type FrameLine, renderFrame, type FrameSort } from './frame.ts';
import { Screen } from './screen.ts';
import { type TopSnapshot, SnapshotSource } from './top-snapshot.ts';
import type { TOP } from './top-commands.ts';

const MIN_INTERVAL_MS = 100;
/** The width of a frame if the output is not a terminal. */
const PLAIN_COLUMNS = 120;
const SMALL_TERMINAL = { columns: 80, rows: 24 } as const;

export const top: Action<typeof TOP> = async (context, _, options) => {
  const intervalMs = readDurationFlag('--interval', options.interval);
  if (intervalMs < MIN_INTERVAL_MS) throw new UsageError(`--interval must be at least ${MIN_INTERVAL_MS}ms`);
  const continuousMode = context.format === 'json' ? 'stream' : 'live';
  const mode = options.once ? 'once' : continuousMode;
  if (mode === 'live' && !context.stdout.isTerminal) {
    throw new UsageError(
      'standard output is not a terminal',
      'use --once for one frame, or --json for a line per update',
    );
  }
  return new TopView(context, new SnapshotSource(connect(context, options)), intervalMs)[mode]();
};

/** The state of a running `quorate top`: its last snapshot, and what keys and signals have requested. */
class TopView {
  readonly #context: ActionContext;
  readonly #source: SnapshotSource;
  readonly #intervalMs: number;
  readonly #stop = new AbortController();
  #endedBy: StopSignal | null = null;
  #sort: FrameSort = 'busiest';
  #snapshot: TopSnapshot | null = null;
  /** Why the snapshot is out of date. */
  #staleReason: string | null = null;

  constructor(context: ActionContext, source: SnapshotSource, intervalMs: number) {
    this.#context = context;
    this.#source = source;
    this.#intervalMs = intervalMs;
  }

  /** Returns a single frame. It takes two snapshots, because the rates are computed from their difference. */
  async once(): Promise<Result> {
    await this.#source.take(this.#stop.signal);
    await sleepOrAbort(this.#intervalMs, { signal: this.#stop.signal });
    const snapshot = await this.#source.take(this.#stop.signal);
    const frame = (columns: number | null): string =>
      renderFrame(snapshot, { columns: columns ?? PLAIN_COLUMNS, rows: null, sort: this.#sort })
        .map(({ text }) => text)
        .join('\n');
    return { value: snapshot, text: frame };
  }

  async stream(): Promise<number> {
    return this.#untilStopped(async () => {
      const { stdout, print } = this.#context;
      while (!this.#stop.signal.aborted && !stdout.closed) {
        await print({ value: await this.#source.take(this.#stop.signal) });
        await sleepOrAbort(this.#intervalMs, { signal: this.#stop.signal });
      }
    });
  }

  async live(): Promise<number> {
    return this.#untilStopped(async () => {
      // The first request is sent before the screen is cleared, so its error is reported like that of any command.
      this.#snapshot = await this.#source.take(this.#stop.signal);
      const screen = new Screen(this.#context);
      const redraw = (): void => void screen.draw(this.#lines()).catch(() => this.#stop.abort());
      try {
        await screen.open({ onKey: (key) => this.#onKey(key, redraw), onResize: redraw });
        while (!this.#stop.signal.aborted) {
          await screen.draw(this.#lines());
          await sleepOrAbort(this.#intervalMs, { signal: this.#stop.signal });
          await this.#refresh();
        }
      } finally {
        await screen.close();
      }
    });
  }

  async #untilStopped(work: () => Promise<void>): Promise<number> {
    const stopListening = this.#context.onSignal((signal) => {
      this.#endedBy = signal;
      this.#stop.abort();
    });
    try {
      await work();
    } catch (error) {
      if (!this.#stop.signal.aborted) throw error;
    } finally {
      stopListening();
    }
    return this.#endedBy === null ? EXIT.done : interruptExitCode(this.#endedBy);
  }

  /** Takes a new snapshot. After a temporary error, the last snapshot stays on the screen with its time. */
  async #refresh(): Promise<void> {
    if (this.#stop.signal.aborted) return;
    try {
      this.#snapshot = await this.#source.take(this.#stop.signal);
      this.#staleReason = null;
    } catch (error) {
      const isTemporary = error instanceof ApiError ? error.retryable : isClientError(error) || isTimeout(error);
      if (!isTemporary || !(error instanceof Error)) throw error;
      this.#staleReason = `as of ${this.#snapshot?.at ?? 'never'}: ${isTimeout(error) ? 'the request timed out' : error.message}`;
    }
  }

  #onKey(key: string, redraw: () => void): void {
    switch (key) {
      case 'q':
      case '\u0003':
        this.#stop.abort();
        break;
      case 's':
        this.#sort = this.#sort === 'busiest' ? 'name' : 'busiest';
        redraw();
        break;
      default:
    }
  }

  #lines(): FrameLine[] {
    const { stdout } = this.#context;
    const columns = stdout.columns ?? SMALL_TERMINAL.columns;
    const rows = stdout.rows ?? SMALL_TERMINAL.rows;
    if (this.#snapshot === null) return [];
    const frame = renderFrame(this.#snapshot, { columns, rows: Math.max(0, rows - 1), sort: this.#sort });
    while (frame.length < rows - 1) frame.push({ text: '', style: 'plain' });
    const keys = `q quit  s sort by ${this.#sort === 'busiest' ? 'name' : 'activity'}`;
    const foot: FrameLine =
      this.#staleReason === null ? { text: keys, style: 'dim' } : { text: plain(this.#staleReason), style: 'red' };
    return [...frame, { ...foot, text: truncateToWidth(foot.text, columns) }];
  }
}

function isTimeout(error: unknown): boolean {
  return error instanceof Error && error.name === 'TimeoutError';
}
