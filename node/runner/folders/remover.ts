import { chmodSync, lstatSync, mkdirSync, readdirSync, renameSync } from 'node:fs';
import { randomBytes } from 'node:crypto';
import { Worker } from 'node:worker_threads';
import type { Logger } from 'pino';
import { errorCode } from '../../../src/base/errors.ts';
import { OWN_FOLDER_MODE } from '../../platform/attempts/attempt-layout.ts';
import { removeReadOnly } from './remove-read-only.ts';

/** Maximum number of pending removals. Beyond it, folders are removed synchronously, which slows down the caller. */
const BACKLOG_MAX = 10_000;
/** Removals are collected for this long, since each batch costs a message and a folder. */
const GATHER_MS = 50;
/** The thread ends when it had no work for this long, because it has a heap of its own. */
const THREAD_IDLE_MS = 15_000;

/**
 * Removes folders of jobs in a separate thread, because some file systems wait for the disk at each removal. Failures
 * are logged and retried at the next start.
 */
export interface Remover {
  /**
   * Removes a folder, or moves it away for a later removal.
   * @returns whether the path is now free; false if it belongs to other users, or the removal failed
   */
  remove(path: string): boolean;
}

/** The answer of the thread for one folder: the errors of all entries that could not be removed. */
export interface Removed {
  /** The folder, which still exists if there are errors. */
  readonly folder: string;
  readonly errors: readonly Error[];
}

interface Gathered {
  readonly path: string;
  entries: number;
}

/**
 * Starts the thread. A runner process outlives an upgrade or a downgrade, and then loads the thread's file from the
 * other version. So the file's path and its messages must not change, which is why this is not a `Thread`.
 */
function createThread(): Worker {
  return new Worker(new URL('./remover-thread.ts', import.meta.url), { name: 'remover' });
}

interface RemoverDependencies {
  readonly logger: Logger;
  /**
   * Removes a folder that belongs to another user, or in which others have files. Returns why it failed, or null.
   * By default such folders cannot be removed.
   */
  readonly removeForeign?: (folder: string) => Promise<string | null>;
  /**
   * Starts the thread, which by default runs `remover-thread.ts`.
   * @throws Error when the system has no free thread
   */
  readonly createThread?: () => Worker;
}

/**
 * @param folder an otherwise unused folder on the file system of the jobs' folders
 * @throws a system error
 */
export function createRemover(
  { logger, removeForeign, createThread: create = createThread }: RemoverDependencies,
  { folder, threadIdleMs = THREAD_IDLE_MS }: { readonly folder: string; readonly threadIdleMs?: number },
): Remover {
  const prefix = randomBytes(4).toString('hex');
  const underWay: number[] = [];
  /** The batches that the thread has not received yet. The list is empty while the thread runs. */
  const waiting: Gathered[] = [];
  let thread: Worker | null = null;
  let gathered: Gathered | null = null;
  let made = 0;
  let backlog = 0;
  let idle: NodeJS.Timeout | undefined;

  function startThread(): Worker {
    const started = create();
    started.unref();
    started.on('message', ({ folder: left, errors }: Removed) => {
      backlog -= underWay.shift() ?? 0;
      if (underWay.length === 0) idle = setTimeout(endThread, threadIdleMs).unref();
      void finish(left, errors);
    });
    started.on('error', (err) => {
      logger.error({ err }, 'the thread that removes folders has failed; it is restarted for the next removal');
      underWay.length = 0;
      backlog = gathered?.entries ?? 0;
      thread = null;
    });
    return started;
  }

  function endThread(): void {
    void thread?.terminate();
    thread = null;
  }

  async function finish(left: string, errors: readonly Error[]): Promise<void> {
    if (errors.length === 0) return;
    const problem = removeForeign === undefined ? '' : await removeForeign(left);
    if (problem === null) return;
    for (const err of errors) logger.warn({ err, problem }, 'a folder of a job could not be removed');
  }

  function handOver(): void {
    if (waiting.length === 0) return;
    clearTimeout(idle);
    try {
      thread ??= startThread();
    } catch (err) {
      logger.error({ err }, 'the thread that removes folders could not be started; the next removal will retry');
      return;
    }
    for (const { path, entries } of waiting.splice(0)) {
      underWay.push(entries);
      thread.postMessage(path);
    }
  }

  function gather(): Gathered {
    made += 1;
    const path = `${folder}/${prefix}-${made}`;
    mkdirSync(path, OWN_FOLDER_MODE);
    const created = { path, entries: 0 };
    setTimeout(() => {
      gathered = null;
      waiting.push(created);
      handOver();
    }, GATHER_MS).unref();
    return created;
  }

  mkdirSync(folder, { recursive: true, mode: OWN_FOLDER_MODE });
  for (const name of readdirSync(folder)) waiting.push({ path: `${folder}/${name}`, entries: 0 });
  handOver();

  /** Moves a path into the current batch, and returns whether it could. */
  function moveAway(path: string): boolean {
    try {
      gathered ??= gather();
      rename(path, `${gathered.path}/${gathered.entries}`);
      gathered.entries += 1;
      backlog += 1;
      return true;
    } catch {
      // The path may be missing or immovable, or the disk too full for a batch. The caller then removes it in place.
      return false;
    }
  }

  return {
    remove(path) {
      if (backlog < BACKLOG_MAX && moveAway(path)) return true;
      try {
        removeReadOnly(path);
        return true;
      } catch (error) {
        void finish(path, [error as Error]);
        return false;
      }
    },
  };
}

/** @throws a system error */
function rename(path: string, to: string): void {
  try {
    renameSync(path, to);
  } catch (error) {
    if (errorCode(error) !== 'EACCES' || !lstatSync(path).isDirectory()) throw error;
    // Moving a folder to another parent changes its `..` entry, which requires write permission that the job may have
    // removed.
    chmodSync(path, OWN_FOLDER_MODE);
    renameSync(path, to);
  }
}
