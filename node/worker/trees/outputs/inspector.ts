import { readdirSync } from 'node:fs';
import { errorCode } from '../../../../src/base/errors.ts';
import { describeAt, type ScannedEntry } from '../../../blobs/trees/index.ts';

/**
 * Inspects the files that a job has left. `source` is a path on the disk, and `path` is the path that the entry gets.
 */
export interface Inspector {
  /**
   * Returns the entries directly in a folder, sorted by name.
   * @throws a system error
   */
  list(source: string, path: string): readonly ScannedEntry[];
  /** Describes one entry, as `describeAt` does. */
  describe(source: string, path: string): ScannedEntry;
}

/** Inspects files by their paths, without the checks of `UserOutputs` and without overlays. */
export const PLAIN_INSPECTOR: Inspector = { list: listFolder, describe: describeAt };

const ABSENT = new Set(['ENOENT', 'ENOTDIR', 'ENAMETOOLONG', 'ELOOP']);

/**
 * Returns the entries directly in a folder, sorted by name.
 * @param at another path that leads to the same folder
 */
export function listFolder(source: string, path: string, at = source): readonly ScannedEntry[] {
  return readdirSync(at)
    .sort((a, b) => (a < b ? -1 : 1))
    .map((name) => describeAt(`${source}/${name}`, childPath(path, name), `${at}/${name}`));
}

/** Returns the path of a name in a folder, whose path is relative, and empty for the root. */
export function childPath(folder: string, name: string): string {
  return folder === '' ? name : `${folder}/${name}`;
}

/** Returns the result of `find`, or null if it fails because nothing exists at its path. */
export function ifExists<Result>(find: () => Result): Result | null {
  try {
    return find();
  } catch (error) {
    if (ABSENT.has(errorCode(error) ?? '')) return null;
    throw error;
  }
}
