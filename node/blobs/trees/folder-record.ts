// A job gets a kept folder itself, and may change anything in it. Before the job, the inode and ctime of each entry are
// recorded. Afterwards, only the entries that still match the record stay.
import { lstatSync, type Stats } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { FileOwner } from '../api/job-trees.ts';
import { FILES_PER_TURN } from './file-cache.ts';
import { leavesOf, type Outline } from './outlines.ts';

/** What a folder on the disk contains. */
export interface FolderRecord {
  readonly outline: Outline;
  readonly folders: ReadonlyMap<string, FolderRecord>;
  /** Null from a change of the folder's entries until `stampFolders` has run. */
  stamps: FolderStamps | null;
}

/** The status of a folder, and of the files and symbolic links directly in it. */
export interface FolderStamps {
  own: Pick<Stats, 'ino' | 'ctimeMs' | 'mode' | 'uid' | 'gid' | 'size'>;
  /** The names, separated by slashes. One string takes a fraction of the memory of an array. */
  readonly names: string;
  readonly inodes: Float64Array;
  /** The results of `changeTimeOf`. */
  readonly changeTimes: Float64Array;
}

/**
 * Returns the ctime of a file, or 0 if the job cannot change it. Such a file may be a link to a cached one, whose ctime
 * changes with each further link.
 * @param owner as in `LoanTerms`
 */
export function changeTimeOf({ uid, ctimeMs }: Stats, owner: FileOwner | null): number {
  return owner === null || uid === owner.uid ? ctimeMs : 0;
}

export function namesOf({ names }: FolderStamps): readonly string[] {
  return names === '' ? [] : names.split('/');
}

/** @throws a system error */
export function stampOfFolder(path: string): FolderStamps['own'] {
  const { ino, ctimeMs, mode, uid, gid, size } = lstatSync(path);
  return { ino, ctimeMs, mode, uid, gid, size };
}

/**
 * Records the status of the entries in the folders that have no stamps. All folders above such a one have none either.
 * @throws a system error
 */
export async function stampFolders(root: string, record: FolderRecord, owner: FileOwner | null): Promise<void> {
  const unstamped = record.stamps === null ? [{ path: root, folder: record }] : [];
  let steps = 0;
  // The loop also visits the folders that it adds.
  for (const { path, folder } of unstamped) {
    const names = [...leavesOf(folder.outline).keys()];
    const inodes = new Float64Array(names.length);
    const changeTimes = new Float64Array(names.length);
    for (const [at, name] of names.entries()) {
      const stats = lstatSync(`${path}/${name}`);
      inodes[at] = stats.ino;
      changeTimes[at] = changeTimeOf(stats, owner);
      if ((steps += 1) % FILES_PER_TURN === 0) await nextTurn();
    }
    folder.stamps = { own: stampOfFolder(path), names: names.join('/'), inodes, changeTimes };
    for (const [name, inner] of folder.folders)
      if (inner.stamps === null) unstamped.push({ path: `${path}/${name}`, folder: inner });
    if ((steps += 1) % FILES_PER_TURN === 0) await nextTurn();
  }
}
