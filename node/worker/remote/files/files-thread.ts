import { getCompileCacheDir } from 'node:module';
import { type MessagePort, Worker } from 'node:worker_threads';
import type { Logger } from 'pino';
import { Fault } from '../../../../src/base/errors.ts';
import { threadCaller } from '../../../platform/threads/thread-calls.ts';
import type { FileTransfers, FileTransfersOptions } from './file-transfers.ts';

export interface FilesThreadDependencies {
  readonly logger: Logger;
  /** Called if the thread ends unexpectedly, which is a bug. */
  readonly onFatal: (error: Error) => void;
}

export type FilesThreadOptions = FileTransfersOptions;

/** Starts the thread for files when a job first needs it, because many workers never do. */
export class FilesThread {
  readonly #onFatal: (error: Error) => void;
  readonly #options: FilesThreadOptions;
  readonly #waiting = new Set<(error: Error) => void>();
  #started: { readonly thread: Worker; readonly transfers: FileTransfers } | null = null;
  #isClosed = false;

  constructor({ onFatal }: FilesThreadDependencies, options: FilesThreadOptions) {
    this.#onFatal = onFatal;
    this.#options = options;
  }

  /** @throws the errors of the action; Fault `stopping` */
  async use<Result>(action: (transfers: FileTransfers) => Promise<Result>): Promise<Result> {
    if (this.#isClosed) throw stopping();
    this.#started ??= this.#start();
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    this.#waiting.add(reject);
    action(this.#started.transfers).then(resolve, reject);
    return await promise.finally(() => this.#waiting.delete(reject));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#started?.thread.terminate();
    for (const reject of this.#waiting) reject(stopping());
  }

  #start(): { readonly thread: Worker; readonly transfers: FileTransfers } {
    const { urls, token, ca, dataDir, cacheBytes, spaceBytes, patienceMs } = this.#options;
    const workerData = { urls, token, ca, dataDir, cacheBytes, spaceBytes, patienceMs };
    // A thread uses the cache of compiled code only if its environment names it.
    const cache = getCompileCacheDir();
    const env = { ...(cache !== undefined && { NODE_COMPILE_CACHE: cache }), ...process.env };
    const thread = new Worker(new URL('./transfer-thread.ts', import.meta.url), { workerData, env, name: 'files' });
    thread.on('error', (error) => {
      this.#onFatal(error instanceof Error ? error : new Error(String(error)));
      void this.close();
    });
    return { thread, transfers: threadCaller<FileTransfers>(thread as unknown as MessagePort) };
  }
}

/** The job is not at fault, so it must not fail. */
function stopping(): Fault {
  return new Fault('stopping', 'this worker is stopping', { causedBy: 'machine' });
}
