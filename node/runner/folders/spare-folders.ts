import { randomBytes } from 'node:crypto';
import { lstatSync, readdirSync, renameSync, unlinkSync } from 'node:fs';
import type { Stats } from 'node:fs';
import { errorCode } from '../../../src/base/errors.ts';
import {
  FILE_MODE,
  OPEN_FOLDER_MODE,
  OWN_FOLDER_MODE,
  type AttemptLayout,
} from '../../platform/attempts/attempt-layout.ts';
import type { FolderContent, WorkFolderSource } from './attempt-folder.ts';
import type { Remover } from './remover.ts';

/** The maximum number of spare folders, which is as many as may be needed at once. */
const SPARES_MAX = 256;
/** The prefix of the names of spare folders. Such folders are removed when the next runner process starts. */
export const SPARE_PREFIX = 'spare-';

/**
 * Reuses the complete folders of attempts that wrote nothing. A rename costs a tenth of creating a folder with its
 * files, and much less on file systems that are slow to reuse recently freed space. The caller must ensure that no
 * process still uses the folder. Without reuse, 27 % fewer `true` jobs run per second.
 */
export interface SpareFolders {
  /**
   * Gives a spare folder to an attempt.
   * @returns what the folder contains, or null if there is no spare folder
   * @throws a system error, for which `alreadyExists` is true if the attempt already has a folder
   */
  take(layout: AttemptLayout, work: WorkFolderSource): FolderContent | null;
  /**
   * Restores the initial state of a folder, possibly without a work folder. That removes its outcome.
   * @returns null when it contains other files or there are enough spare folders
   * @throws a system error
   */
  restore(layout: AttemptLayout): SpareContent | null;
  /** Takes a restored folder from its attempt. Readers of the log treat the absence of the folder as its end. */
  add(layout: AttemptLayout, content: SpareContent): void;
}

type SpareContent = Exclude<FolderContent, 'bare'>;

export function createSpareFolders(
  { remover }: { readonly remover: Remover },
  { folder }: { readonly folder: string },
): SpareFolders {
  const paths: Record<SpareContent, string[]> = { complete: [], withoutWork: [] };
  /** The prefix has a random part, because the spare folders of an earlier runner process may not be removed yet. */
  const prefix = `${SPARE_PREFIX}${randomBytes(4).toString('hex')}`;
  let made = 0;

  function takeWith(content: SpareContent, { root }: AttemptLayout): SpareContent | null {
    for (let path = paths[content].pop(); path !== undefined; path = paths[content].pop()) {
      try {
        renameSync(path, root);
        return content;
      } catch (error) {
        // Any other error means that this spare folder is unusable: it was removed, or its disk fails.
        if (!alreadyExists(error)) continue;
        paths[content].push(path);
        throw error;
      }
    }
    return null;
  }

  return {
    take: (layout, work) =>
      work === 'wanted'
        ? (takeWith('complete', layout) ?? takeWith('withoutWork', layout))
        : (takeWith('withoutWork', layout) ?? takeWith('complete', layout)),
    restore(layout) {
      if (paths.complete.length + paths.withoutWork.length >= SPARES_MAX) return null;
      const names = readdirSync(layout.root);
      if (!isUnchanged(layout, names)) return null;
      const hasWork = isUnusedFolder(layout.work, OPEN_FOLDER_MODE);
      if (!hasWork && !remover.remove(layout.work)) return null;
      for (const name of names) if (TRANSIENT_NAMES.has(name)) unlinkSync(`${layout.root}/${name}`);
      return hasWork ? 'complete' : 'withoutWork';
    },
    add({ root }, content) {
      made += 1;
      const path = `${folder}/${prefix}-${made}`;
      try {
        renameSync(root, path);
        paths[content].push(path);
      } catch {
        remover.remove(root);
      }
    },
  };
}

/**
 * Returns whether a name is that of a spare folder. The spare folders of an earlier runner process are not reused,
 * because its remaining processes may have them open.
 */
export function isSpareFolder(name: string): boolean {
  return name.startsWith(SPARE_PREFIX);
}

/** Returns whether the error means that the target folder already exists. */
export function alreadyExists(error: unknown): boolean {
  const code = errorCode(error);
  return code === 'EEXIST' || code === 'ENOTEMPTY';
}

const NAMES = new Set(['outputs', 'stderr', 'stdout', 'tmp', 'work']);
/** Files that only some attempts have; the next attempt must not find them. */
const TRANSIENT_NAMES = new Set(['meta', 'outcome', 'stdin']);

/**
 * Returns whether everything outside the work folder is as it was created.
 * @param names the entries of the folder
 */
function isUnchanged({ stdout, stderr, outputs, tmp }: AttemptLayout, names: readonly string[]): boolean {
  const lasting = names.filter((name) => !TRANSIENT_NAMES.has(name));
  if (lasting.length !== NAMES.size || !lasting.every((name) => NAMES.has(name))) return false;
  if (!isUnusedFile(stdout) || !isUnusedFile(stderr)) return false;
  return isUnusedFolder(outputs, OPEN_FOLDER_MODE) && isUnusedFolder(tmp, OWN_FOLDER_MODE);
}

function isUnusedFolder(path: string, mode: number): boolean {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (!stats?.isDirectory() || permissions(stats) !== mode) return false;
  // The owner must be unchanged, because the next job may run as a different user.
  return stats.uid === process.getuid?.() && readdirSync(path).length === 0;
}

function isUnusedFile(path: string): boolean {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  return stats?.isFile() === true && permissions(stats) === FILE_MODE && stats.size === 0 && stats.nlink === 1;
}

function permissions({ mode }: Stats): number {
  return mode & 0o7777;
}
