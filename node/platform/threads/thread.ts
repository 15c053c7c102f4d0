import { getCompileCacheDir } from 'node:module';
import { Worker } from 'node:worker_threads';
import { asError, Fault } from '../../../src/base/errors.ts';
import { ThreadConnection } from './thread-calls.ts';

export interface ThreadStartOptions {
  readonly name: string;
  /** A value that the thread reads as `workerData`. */
  readonly data?: unknown;
  /** The environment of the thread. Default: that of the calling thread. */
  readonly env?: NodeJS.ProcessEnv;
  /**
   * Called if the thread ends without `stop`, with its uncaught error or null. Calls then fail with that error or with
   * Fault `stopping`, unless this function passes another reason to `stop`.
   */
  readonly onEnd?: (error: Error | null) => void;
}

/** A thread, and the connection to it. Its entry file calls `connectToParent`. */
export class Thread<Remote extends object> extends ThreadConnection<Remote> {
  readonly #handle: Worker;
  readonly #name: string;

  /** @throws Error if the system has no free thread */
  constructor(entry: URL, { name, data, env = process.env, onEnd }: ThreadStartOptions) {
    // A thread uses the cache of compiled code only if its environment names it.
    const cache = getCompileCacheDir();
    const withCache = { ...(cache !== undefined && { NODE_COMPILE_CACHE: cache }), ...env };
    const handle = new Worker(entry, { name, workerData: data, env: withCache });
    super(handle);
    this.#handle = handle;
    this.#name = name;
    const end = (error: Error | null): void => {
      if (this.isClosed) return;
      onEnd?.(error);
      void this.stop(error ?? undefined);
    };
    handle.on('error', (error) => end(asError(error)));
    handle.on('exit', () => end(null));
  }

  /** Ends the thread without waiting for its work. Pending and later calls fail with the reason. */
  async stop(reason: Error = new Fault('stopping', `the thread for ${this.#name} has ended`)): Promise<void> {
    this.close(reason);
    await this.#handle.terminate();
  }

  /** Returns the size of the thread's heap and buffers in bytes, or null while it is not running. */
  async measureMemory(): Promise<number | null> {
    // The call rejects while the thread is not running.
    const heap = await this.#handle.getHeapStatistics().catch(() => null);
    return heap === null ? null : heap.used_heap_size + heap.external_memory;
  }
}

/**
 * Returns an environment without proxy variables, for a thread that is a client of its own node and must reach it
 * directly.
 */
export function withoutProxies(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !/_proxy$/i.test(name)));
}
