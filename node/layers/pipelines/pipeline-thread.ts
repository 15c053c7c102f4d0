import { getCompileCacheDir } from 'node:module';
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import { answerThread, threadCaller } from '../../platform/threads/thread-calls.ts';
import type { NodeCalls, ThreadCalls, ThreadData } from './thread/calls.ts';

const CHECK_MS = 100;

export interface ThreadOptions {
  readonly entry: URL;
  /** Of this node's HTTP API. */
  readonly url: string;
  readonly memoryBytes: number;
  readonly stallMs: number;
}

/** The thread has ended while a call was under way. The message says why. */
export class ThreadEnded extends Error {
  override readonly name = 'ThreadEnded';
}

/** One worker thread, which is ended when it uses too much memory or does not answer. */
export class PipelineThread {
  /** If the thread ends first, `ping` and `changed` never return, and the others throw `ThreadEnded`. */
  readonly calls: ThreadCalls;
  readonly #worker: Worker;
  readonly #options: ThreadOptions;
  readonly #ports: readonly MessagePort[];
  readonly #waiting = new Set<(error: ThreadEnded) => void>();
  readonly #timer: NodeJS.Timeout;
  #ended: ThreadEnded | null = null;
  /** Checks are counted, so that a pause of the whole process is no stall. Null: the thread is still starting. */
  #unanswered: number | null = null;
  #isMeasuring = false;

  constructor(node: NodeCalls, options: ThreadOptions) {
    const [down, up] = [new MessageChannel(), new MessageChannel()];
    const cache = getCompileCacheDir();
    // Its requests to this node must not go through a proxy.
    const direct = Object.entries(process.env).filter(([name]) => !/_proxy$/i.test(name));
    const data: ThreadData<MessagePort> = {
      url: options.url,
      fromNode: down.port2,
      toNode: up.port2,
      env: { ...process.env },
    };
    this.#worker = new Worker(options.entry, {
      name: 'pipelines',
      workerData: data,
      transferList: [down.port2, up.port2],
      env: { ...(cache !== undefined && { NODE_COMPILE_CACHE: cache }), ...Object.fromEntries(direct) },
    });
    this.#options = options;
    this.#ports = [down.port1, up.port1];
    const thread = threadCaller<ThreadCalls>(down.port1);
    this.calls = {
      ping: () => thread.ping(),
      changed: (...change) => thread.changed(...change),
      drive: (...given) => this.#run(() => thread.drive(...given)),
      listJobs: (...given) => this.#run(() => thread.listJobs(...given)),
      decide: (...given) => this.#run(() => thread.decide(...given)),
    };
    answerThread<NodeCalls>(up.port1, node);
    this.#worker.on('error', (error) => this.end(`crashed: ${error instanceof Error ? error.message : String(error)}`));
    this.#worker.on('exit', () => this.end('exited'));
    this.#ping();
    this.#timer = setInterval(() => this.#check(), CHECK_MS);
  }

  get hasEnded(): boolean {
    return this.#ended !== null;
  }

  get isIdle(): boolean {
    return this.#waiting.size === 0;
  }

  async #run<Result>(call: () => Promise<Result>): Promise<Result> {
    if (this.#ended !== null) throw this.#ended;
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    this.#waiting.add(reject);
    call().then(resolve, reject);
    return await promise.finally(() => this.#waiting.delete(reject));
  }

  /** @param why continues "the thread …" */
  end(why: string): void {
    if (this.#ended !== null) return;
    this.#ended = new ThreadEnded(why);
    clearInterval(this.#timer);
    for (const port of this.#ports) port.close();
    void this.#worker.terminate();
    for (const reject of this.#waiting) reject(this.#ended);
  }

  #ping(): void {
    void this.calls.ping().then(() => (this.#unanswered = 0));
  }

  #check(): void {
    const { stallMs } = this.#options;
    if (this.#unanswered === null) return;
    if (this.#unanswered === 0) this.#ping();
    this.#unanswered += 1;
    if (this.#unanswered * CHECK_MS > stallMs) this.end(`was busy for ${stallMs} ms without a pause (pipelineStallMs)`);
    else if (!this.#isMeasuring) void this.#measure();
  }

  /** `resourceLimits` has no effect, because the heap size that the process was started with overrides it. */
  async #measure(): Promise<void> {
    const { memoryBytes } = this.#options;
    this.#isMeasuring = true;
    // It fails until the thread runs.
    const heap = await this.#worker.getHeapStatistics().catch(() => null);
    this.#isMeasuring = false;
    if (heap !== null && heap.used_heap_size + heap.external_memory > memoryBytes)
      this.end(`needed more than ${memoryBytes} bytes of memory (pipelineMemoryBytes)`);
  }
}
