import { mkdirSync, mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { formatShortDuration } from '../../../../src/api/wording/format.ts';
import { TIMED_OUT, withTimeout } from '../../../../src/async/with-timeout.ts';
import type { TestStep, TestStepResult } from '../frameworks/common/framework.ts';
import type { FinishedStep, Workspace } from '../workers/workspace.ts';

/** The longest delay of a timer. With a longer one, it would expire at once. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;
const EXCEEDED = { duration: 'did not end within', silence: 'printed nothing for' } as const;
/**
 * The pause after reading the results of a running step: at least `ms`, and at least `readings` times as long as the
 * reading has taken.
 */
const PAUSE = { ms: 1000, readings: 10 };

/** How long a step may run, and how long it may print nothing. */
export interface StepLimits {
  readonly batchTimeoutMs?: number | undefined;
  readonly outputTimeoutMs?: number | undefined;
}

export interface EndedStep extends FinishedStep {
  /** Which limit has stopped the step, as a part of a sentence, or null if none has. */
  readonly timeout: string | null;
  /** Whether that limit was the one for silence. */
  readonly isHung: boolean;
}

export interface RunningStepOptions extends StepLimits {
  readonly signal: AbortSignal;
  /** Whether the step may wait for a selection of tests: see `Framework.select`. */
  readonly mayWait?: boolean;
  readonly onOutput?: ((chunk: Uint8Array) => void) | undefined;
}

/** A step on a worker, which is stopped at its limits. Disposing it stops it and removes its files. */
export class RunningStep implements AsyncDisposable {
  /** Resolves with the result of the step, whose output is masked. Rejects with WorkerLost. */
  readonly ended: Promise<EndedStep>;
  readonly workspace: Workspace;
  readonly #folder = mkdtempSync(join(tmpdir(), 'quorate-step-'));
  readonly #stop = new AbortController();
  readonly #waits = Promise.withResolvers<null>();
  readonly #timers = new Map<keyof typeof EXCEEDED, NodeJS.Timeout>();
  #exceeded: Pick<EndedStep, 'timeout' | 'isHung'> = { timeout: null, isHung: false };
  #select: ((selection: string) => void) | null = null;
  #paused: Promise<EndedStep> | null = null;

  constructor(workspace: Workspace, step: TestStep, options: RunningStepOptions) {
    this.workspace = workspace;
    const folder = join(this.#folder, 'out');
    mkdirSync(folder);
    this.#setLimits(options);
    const signal = AbortSignal.any([options.signal, this.#stop.signal]);
    const onOutput = (chunk: Uint8Array): void => {
      this.#timers.get('silence')?.refresh();
      options.onOutput?.(chunk);
    };
    const onWaiting = (select: (selection: string) => void): void => {
      this.#select = select;
      this.#waits.resolve(null);
    };
    const pauseLimits = (isPaused: boolean): void => this.#setLimits(isPaused || signal.aborted ? {} : options);
    this.ended = workspace
      .run(step, folder, { signal, onOutput, pauseLimits, ...(options.mayWait && { onWaiting }) })
      .then((ran) => ({ ...ran, ...this.#exceeded, output: workspace.mask(ran.output) }));
  }

  get isWaiting(): boolean {
    return this.#select !== null;
  }

  /** Returns the results of the step once it has ended or waits for a selection. Waiting counts as a success. */
  paused(): Promise<EndedStep> {
    return (this.#paused ??= Promise.race([this.ended, this.#waits.promise]).then(async (ended) => {
      if (ended !== null) return ended;
      const soFar = await this.workspace.mirror(join(this.#folder, 'mirror'));
      return soFar === null ? this.ended : { ...soFar, ...this.#exceeded, exitCode: 0 };
    }));
  }

  /** Sends the selection to a waiting step, which then continues with new limits. */
  select(selection: string, limits: StepLimits): void {
    this.#setLimits(limits);
    this.#select?.(selection);
    this.#select = null;
  }

  /** Waits for the end of the step, and meanwhile passes on its files whenever they have grown. */
  async follow(onGrowth: (soFar: TestStepResult) => Promise<void>): Promise<EndedStep> {
    for (let pauseMs = PAUSE.ms; ;) {
      const ended = await withTimeout(this.ended, pauseMs);
      if (ended !== TIMED_OUT) return ended;
      const began = performance.now();
      try {
        const mirrored = this.workspace.mirror(join(this.#folder, 'mirror'));
        // A lost worker may never answer, so this also waits for `ended`, which then rejects.
        const soFar = await Promise.race([mirrored, this.ended.then(() => mirrored)]);
        if (soFar?.hasGrown) {
          this.#timers.get('silence')?.refresh();
          await onGrowth(soFar);
        }
      } catch {
        // Errors are ignored: files may be half written, only their final state counts, and `ended` reports a lost
        // worker.
      }
      pauseMs = Math.max(PAUSE.ms, PAUSE.readings * (performance.now() - began));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#select = null;
    this.#setLimits({});
    this.#stop.abort();
    // The step only has to end here. A caller that needs its error awaits `ended`.
    await this.ended.catch(() => undefined);
    await rm(this.#folder, { recursive: true, force: true });
  }

  #setLimits({ batchTimeoutMs, outputTimeoutMs }: StepLimits): void {
    this.#timers.forEach((timer) => clearTimeout(timer));
    this.#timers.clear();
    if (batchTimeoutMs !== undefined) this.#startTimer('duration', batchTimeoutMs);
    if (outputTimeoutMs !== undefined) this.#startTimer('silence', outputTimeoutMs);
  }

  #startTimer(what: keyof typeof EXCEEDED, ms: number): void {
    const expire = (): void => {
      if (this.#exceeded.timeout === null)
        this.#exceeded = { timeout: `${EXCEEDED[what]} ${formatShortDuration(ms)}`, isHung: what === 'silence' };
      this.#stop.abort();
    };
    this.#timers.set(what, setTimeout(expire, Math.min(ms, LONGEST_TIMER_MS)));
  }
}
