import { Thread, withoutProxies } from '../../../node/platform/threads/thread.ts';
import type { NodeCalls, ThreadCalls, ThreadData } from './thread/calls.ts';

const CHECK_MS = 100;

export interface PipelineThreadOptions {
  readonly entry: URL;
  /** The URL of this node's HTTP API. */
  readonly url: string;
  readonly memoryBytes: number;
  readonly stallMs: number;
}

/** The thread has ended while a call was under way. The message says why. */
export class ThreadEnded extends Error {
  override readonly name = 'ThreadEnded';
}

/** Runs one thread for pipelines, and ends it when it uses too much memory or does not answer. */
export class PipelineThread {
  readonly #thread: Thread<ThreadCalls>;
  readonly #options: PipelineThreadOptions;
  readonly #timer: NodeJS.Timeout;
  #users = 0;
  /**
   * The number of checks since the thread last answered, or null while it is starting. Checks are counted instead of
   * time, so that a pause of the whole process is not taken for a stall.
   */
  #unanswered: number | null = null;
  #isMeasuring = false;

  constructor(node: NodeCalls, options: PipelineThreadOptions) {
    this.#options = options;
    this.#thread = new Thread(options.entry, {
      name: 'pipelines',
      data: { url: options.url, env: { ...process.env } } satisfies ThreadData,
      env: withoutProxies(process.env),
      onEnd: (error) => this.end(error === null ? 'exited' : `crashed: ${error.message}`),
    });
    this.#thread.serve(node);
    this.#ping();
    this.#timer = setInterval(() => this.#check(), CHECK_MS);
  }

  get hasEnded(): boolean {
    return this.#thread.isClosed;
  }

  get isIdle(): boolean {
    return this.#users === 0;
  }

  /** Does some work with the thread. Its calls throw `ThreadEnded` once the thread has ended. */
  async use<Result>(work: (calls: ThreadCalls) => Promise<Result>): Promise<Result> {
    this.#users += 1;
    try {
      return await work(this.#thread.remote);
    } finally {
      this.#users -= 1;
    }
  }

  /** Ends the thread. `why` is the predicate of a sentence that begins with "the thread". */
  end(why: string): void {
    clearInterval(this.#timer);
    void this.#thread.stop(new ThreadEnded(why));
  }

  #ping(): void {
    this.#thread.remote.ping().then(
      () => (this.#unanswered = 0),
      // A ping fails when the thread has ended, and `onEnd` or `end` has then handled that.
      () => {},
    );
  }

  #check(): void {
    const { stallMs } = this.#options;
    if (this.#unanswered === null) return;
    if (this.#unanswered === 0) this.#ping();
    this.#unanswered += 1;
    if (this.#unanswered * CHECK_MS > stallMs) this.end(`was busy for ${stallMs} ms without a pause (pipelineStallMs)`);
    else if (!this.#isMeasuring) void this.#measure();
  }

  /**
   * Ends the thread if it uses too much memory. `resourceLimits` cannot do that, because the heap size that the process
   * was started with overrides it.
   */
  async #measure(): Promise<void> {
    const { memoryBytes } = this.#options;
    this.#isMeasuring = true;
    const used = await this.#thread.measureMemory();
    this.#isMeasuring = false;
    if (used !== null && used > memoryBytes)
      this.end(`needed more than ${memoryBytes} bytes of memory (pipelineMemoryBytes)`);
  }
}
