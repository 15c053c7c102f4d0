import type { Logger } from 'pino';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { createLru } from '../../../node/platform/lru.ts';
import { PipelineThread, ThreadEnded, type PipelineThreadOptions } from './pipeline-thread.ts';
import type { NodeCalls, ThreadCalls } from './thread/calls.ts';

/** The number of pipelines that are remembered as the reason why a thread ended. */
const MAX_CULPRITS = 1000;
/**
 * How often a pipeline may be working when the shared thread dies. After that it is blamed, even if it has passed every
 * trial (see `PipelineThreads`).
 */
const MAX_TRIALS = 5;

/** The error for a pipeline whose evaluation crashes or stalls its thread, or exceeds the thread's memory limit. */
export class Unevaluable extends Rejection {}

/** Work for one pipeline. It must be safe to repeat. */
export interface PipelineWork<Result> {
  readonly pipeline: string;
  /** Does the work. The signal also aborts at the end of a trial. */
  run(calls: ThreadCalls, signal: AbortSignal): Promise<Result>;
  /** Shows whether the work is only waiting for jobs. Without this, it counts as working until it returns. */
  readonly activity?: Activity;
}

/** Whether a pipeline is waiting for its jobs, and the callback for when it begins to wait. */
export interface Activity {
  isWaiting: boolean;
  onWaiting: () => void;
}

/**
 * Runs the work of all pipelines in one thread, which exists only while it is needed. When that thread dies, the
 * pipelines that were waiting continue in a new one. Each pipeline that was working first gets a trial: it runs alone
 * in a second thread, which shows whether it caused the failure.
 */
export class PipelineThreads {
  readonly #node: () => NodeCalls;
  readonly #logger: Pick<Logger, 'warn'>;
  readonly #options: PipelineThreadOptions & { readonly idleMs: number };
  readonly #threads = new Map<'shared' | 'trial', PipelineThread>();
  readonly #trials = new Semaphore(1);
  readonly #culprits = createLru<string, true>(MAX_CULPRITS);
  #idle: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(
    { node, logger }: { readonly node: () => NodeCalls; readonly logger: Pick<Logger, 'warn'> },
    options: PipelineThreadOptions & { readonly idleMs: number },
  ) {
    this.#node = node;
    this.#logger = logger;
    this.#options = options;
  }

  /**
   * Runs some work in the shared thread, and repeats it if that thread ends.
   * @throws Unevaluable, the reason of the signal, or whatever the work throws.
   */
  async run<Result>(work: PipelineWork<Result>, signal: AbortSignal): Promise<Result> {
    let isSuspect = this.#culprits.has(work.pipeline);
    for (let trials = 0; ;) {
      const tried = isSuspect ? await this.#trials.run(() => this.#runTrial(work, signal)) : null;
      if (tried !== null) return tried.result;
      try {
        return await this.#runIn('shared', work, signal);
      } catch (error) {
        if (!(error instanceof ThreadEnded)) throw error;
        isSuspect = work.activity?.isWaiting !== true;
        if (isSuspect && (trials += 1) > MAX_TRIALS) throw this.#blame(work, error);
      }
    }
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#idle);
    for (const thread of this.#threads.values()) thread.end('was stopped');
  }

  /** Runs some work in the trial thread. Returns its result, or null if it has got as far as waiting for jobs. */
  async #runTrial<Result>(
    work: PipelineWork<Result>,
    signal: AbortSignal,
  ): Promise<{ readonly result: Result } | null> {
    const passed = new AbortController();
    if (work.activity !== undefined) work.activity.onWaiting = () => passed.abort();
    try {
      return { result: await this.#runIn('trial', work, AbortSignal.any([signal, passed.signal])) };
    } catch (error) {
      if (error instanceof ThreadEnded) throw this.#blame(work, error);
      if (!passed.signal.aborted) throw error;
      return null;
    }
  }

  #blame({ pipeline }: PipelineWork<unknown>, { message }: ThreadEnded): Unevaluable {
    this.#culprits.set(pipeline, true);
    this.#logger.warn({ pipeline, why: message }, 'a pipeline ended the thread that evaluated it');
    return new Unevaluable('tooLarge', `the thread that evaluated the pipeline ${message}`);
  }

  async #runIn<Result>(name: 'shared' | 'trial', work: PipelineWork<Result>, signal: AbortSignal): Promise<Result> {
    signal.throwIfAborted();
    this.#expectRunning();
    const known = this.#threads.get(name);
    const thread = known?.hasEnded === false ? known : new PipelineThread(this.#node(), this.#options);
    this.#threads.set(name, thread);
    if (work.activity !== undefined) work.activity.isWaiting = false;
    try {
      return await thread.use((calls) => work.run(calls, signal));
    } catch (error) {
      this.#expectRunning();
      throw error;
    } finally {
      if (thread.isIdle && !this.#isStopped) this.#endIdleLater();
    }
  }

  #expectRunning(): void {
    if (this.#isStopped) throw new Fault('stopping', 'this node is stopping');
  }

  #endIdleLater(): void {
    clearTimeout(this.#idle);
    this.#idle = setTimeout(() => {
      for (const thread of this.#threads.values()) if (thread.isIdle) thread.end('was idle');
    }, this.#options.idleMs);
  }
}
