import { setImmediate as nextTurn } from 'node:timers/promises';
import { Fault } from '../../../../src/base/errors.ts';
import { Thread } from '../../../platform/threads/thread.ts';
import type { InputSharing } from '../../../blobs/index.ts';
import { FILES_PER_TURN } from './file-cache.ts';
import { createFile, type FileKind } from './file-kinds.ts';

export interface FileToCreate {
  readonly path: string;
  readonly kind: FileKind;
  readonly bytes: Uint8Array;
}

export interface WriterThread {
  ping(): Promise<void>;
  /**
   * Creates the files.
   * @param buffer the concatenated bytes of all files
   * @returns the first error, whose fields would be lost if it were thrown, or null
   */
  create(
    files: readonly (readonly [path: string, kind: FileKind, size: number])[],
    buffer: ArrayBuffer,
    sharing: InputSharing,
  ): Promise<Readonly<Record<'message' | 'code' | 'path', string | undefined>> | null>;
}

interface Running {
  readonly thread: Thread<WriterThread>;
  readonly idle: NodeJS.Timeout;
  isReady: boolean;
}

/** A batch with fewer files is created in this thread, so that it does not wait behind the files of other jobs. */
const BATCH_FILES_MIN = 64;
/** Starting the thread costs about as much as creating this many files. */
const FILES_BEFORE_START = 1024;
/** The thread ends after this long without work, because it has a heap of its own. */
const IDLE_MS = 15_000;

/**
 * Creates the small files of large trees in another thread, while this thread receives and hashes the next ones. That
 * shortens the first job of a worker by a fifth. Until the other thread is ready, or if it cannot start, the files are
 * created in this one.
 */
export class FileWriter {
  #running: Running | null = null;
  #filesWithoutThread = 0;
  readonly #calls = new Set<Promise<unknown>>();

  /**
   * Creates the files. After an abort, files may still appear until `settled` resolves.
   * @throws as `createFile`
   */
  async create(files: readonly FileToCreate[], sharing: InputSharing, signal: AbortSignal): Promise<void> {
    const isMany = files.length >= BATCH_FILES_MIN;
    if (isMany && this.#running === null && (this.#filesWithoutThread += files.length) >= FILES_BEFORE_START) {
      this.#filesWithoutThread = 0;
      // If the thread cannot start, the loop below creates the files.
      this.#start().catch(() => undefined);
    }
    for (let from = 0; from < files.length; from += FILES_PER_TURN) {
      if (from > 0) await nextTurn();
      signal.throwIfAborted();
      if (isMany && this.#running?.isReady) {
        this.#running.idle.refresh();
        return await this.#send(this.#running.thread, files.slice(from), sharing);
      }
      for (const { path, bytes, kind } of files.slice(from, from + FILES_PER_TURN))
        createFile(path, bytes, kind, sharing);
    }
  }

  /** Waits for the files that were sent to the thread so far. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#calls);
  }

  async #start(): Promise<void> {
    const end = (): void => {
      clearInterval(idle);
      this.#running = null;
      void thread.stop(new Fault('diskFailed', 'the thread that writes files has ended', { causedBy: 'machine' }));
    };
    const thread = new Thread<WriterThread>(new URL('./writer-thread.ts', import.meta.url), {
      name: 'writer',
      onEnd: end,
    });
    const idle = setInterval(() => this.#calls.size === 0 && end(), IDLE_MS).unref();
    const running: Running = { thread, idle, isReady: false };
    this.#running = running;
    await thread.remote.ping();
    running.isReady = true;
  }

  async #send(thread: Thread<WriterThread>, files: readonly FileToCreate[], sharing: InputSharing): Promise<void> {
    const all = Buffer.allocUnsafeSlow(files.reduce((sum, { bytes }) => sum + bytes.length, 0));
    let at = 0;
    for (const { bytes } of files) {
      all.set(bytes, at);
      at += bytes.length;
    }
    const call = thread.remote.create(
      files.map(({ path, kind, bytes }) => [path, kind, bytes.length]),
      all.buffer,
      sharing,
    );
    // The call has copied the buffer, so it is freed now. Buffers that are left to the garbage collector cause full
    // collections.
    all.buffer.transfer(0);
    this.#calls.add(call);
    const failure = await call.finally(() => this.#calls.delete(call));
    if (failure !== null) throw Object.assign(new Error(failure.message), failure);
  }
}
