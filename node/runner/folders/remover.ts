import { chmodSync, lstatSync, mkdirSync, readdirSync, renameSync } from 'node:fs';
import { randomBytes } from 'node:crypto';
import type { Logger } from 'pino';
import { errorCode } from '../../../src/base/errors.ts';
import { OWN_FOLDER_MODE } from '../../platform/attempts/attempt-layout.ts';
import { Thread } from '../../platform/threads/thread.ts';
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
  /** The path is free when this returns. @returns false when it is not: other users have it, or the removal failed */
  remove(path: string): boolean;
}

export interface RemoverCalls {
  /** @returns the errors of the entries that could not be removed; the folder stays if there are any */
  remove(folder: string): Promise<readonly Error[]>;
}

interface Gathered {
  readonly path: string;
  entries: number;
}

function createThread(): Thread<RemoverCalls> {
  return new Thread(new URL('./remover-thread.ts', import.meta.url), { name: 'remover' });
}

interface RemoverDependencies {
  readonly logger: Logger;
  /**
   * Removes a folder that belongs to another user, or in which others have files. Returns why it failed, or null.
   * By default such folders cannot be removed.
   */
  readonly removeForeign?: (folder: string) => Promise<string | null>;
  /** By default it runs `remover-thread.ts`. @throws Error when the system has no free thread */
  readonly createThread?: () => Thread<RemoverCalls>;
}

/** @param folder an otherwise unused folder on the file system of the jobs' folders @throws a system error */
export function createRemover(
  { logger, removeForeign, createThread: create = createThread }: RemoverDependencies,
  { folder, threadIdleMs = THREAD_IDLE_MS }: { readonly folder: string; readonly threadIdleMs?: number },
): Remover {
  const prefix = randomBytes(4).toString('hex');
  /** Those that the thread did not get yet; empty while it runs. */
  const waiting: Gathered[] = [];
  let thread: Thread<RemoverCalls> | null = null;
  let gathered: Gathered | null = null;
  let made = 0;
  let underWay = 0;
  let backlog = 0;
  let idle: NodeJS.Timeout | undefined;

  async function removeInThread({ remote }: Thread<RemoverCalls>, { path, entries }: Gathered): Promise<void> {
    underWay += 1;
    const errors = await remote.remove(path).catch((err: unknown) => {
      logger.error({ err }, 'the thread that removes folders has failed; it is restarted for the next removal');
      return [];
    });
    backlog -= entries;
    underWay -= 1;
    if (underWay === 0) idle = setTimeout(() => void thread?.stop(), threadIdleMs).unref();
    await finish(path, errors);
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
      if (thread === null || thread.isClosed) thread = create();
    } catch (err) {
      logger.error({ err }, 'the thread that removes folders could not be started; the next removal will retry');
      return;
    }
    thread.unref();
    for (const batch of waiting.splice(0)) void removeInThread(thread, batch);
  }

  function gather(): Gathered {
    const path = `${folder}/${prefix}-${(made += 1)}`;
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

  /** @returns false when the path does not exist or cannot be moved, or the disk is too full for the target folder */
  function moveAway(path: string): boolean {
    try {
      gathered ??= gather();
      rename(path, `${gathered.path}/${gathered.entries}`);
      gathered.entries += 1;
      backlog += 1;
      return true;
    } catch {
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
