import { readdirSync } from 'node:fs';
import { errorCode } from '../../../src/base/errors.ts';
import { describeAt, type ScannedEntry } from './scan-folder.ts';

/** Looks at what a job has left. `source` is a path on the disk, and `path` the one that the entry gets. */
export interface Inspector {
  /** The entries directly in a folder, sorted by name. @throws a system error */
  list(source: string, path: string): readonly ScannedEntry[];
  /** As `describeAt`. */
  describe(source: string, path: string): ScannedEntry;
}

export const PLAIN_INSPECTOR: Inspector = { list: listFolder, describe: describeAt };

const ABSENT = new Set(['ENOENT', 'ENOTDIR', 'ENAMETOOLONG', 'ELOOP']);

/** As `Inspector.list`. @param at another path that leads to the same folder */
export function listFolder(source: string, path: string, at = source): readonly ScannedEntry[] {
  return readdirSync(at)
    .sort((a, b) => (a < b ? -1 : 1))
    .map((name) => describeAt(`${source}/${name}`, below(path, name), `${at}/${name}`));
}

/** @param folder relative, and empty for the root */
export function below(folder: string, name: string): string {
  return folder === '' ? name : `${folder}/${name}`;
}

/** Null if the call finds nothing at its path. */
export function ifExists<Result>(find: () => Result): Result | null {
  try {
    return find();
  } catch (error) {
    if (ABSENT.has(errorCode(error) ?? '')) return null;
    throw error;
  }
}
