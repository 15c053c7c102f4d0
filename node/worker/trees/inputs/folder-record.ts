// A job gets a kept folder itself, and may change anything in it. Before the job, the inode and ctime of each entry are
// recorded. Afterwards, only the entries that still match the record stay.
import { lstatSync, type Stats } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { assert } from '../../../../src/base/errors.ts';
import { FILES_PER_TURN } from './file-cache.ts';
import { folderDater } from './folder-times.ts';
import { leavesOf, type Outline } from './outlines.ts';

/** What a folder on the disk contains. */
export interface FolderRecord {
  readonly outline: Outline;
  readonly folders: ReadonlyMap<string, FolderRecord>;
  /** Null from a change of the folder's entries until `stampFolders` has run. */
  stamps: FolderStamps | null;
}

/** The status of a folder, and of the files and symbolic links directly in it. */
interface FolderStamps {
  own: Pick<Stats, 'ino' | 'ctimeMs'>;
  /** The names, separated by slashes. One string takes a fraction of the memory of an array. */
  readonly names: string;
  readonly inodes: Float64Array;
  readonly changeTimes: Float64Array;
}

const OPTIONAL = { throwIfNoEntry: false } as const;

/** Lets a walk of many folders yield to the event loop. Its calls are synchronous, which is many times faster. */
export class Pace {
  #steps = 0;

  /** Counts a step, and returns whether the caller should yield now. */
  isDue(): boolean {
    return (this.#steps += 1) % FILES_PER_TURN === 0;
  }
}

/**
 * Dates all folders in the order of their paths: see `folderDater`.
 * @throws a system error
 */
export async function dateFolders(root: string, ofRoot: FolderRecord): Promise<void> {
  const pace = new Pace();
  const dateOne = folderDater();
  async function date(path: string, record: FolderRecord): Promise<void> {
    dateOne(path);
    if (record.stamps !== null) restamp(record, path);
    if (pace.isDue()) await nextTurn();
    for (const [name, inner] of record.folders) await date(`${path}/${name}`, inner);
  }
  await date(root, ofRoot);
}

/** Drops the stamps of a folder and of all folders below it, whose files this process has changed. */
export function dropStamps(record: FolderRecord): void {
  record.stamps = null;
  for (const inner of record.folders.values()) dropStamps(inner);
}

/**
 * Records the status of the entries in the folders that have no stamps. All folders above such a one have none either.
 * @throws a system error
 */
export async function stampFolders(path: string, record: FolderRecord, pace = new Pace()): Promise<void> {
  if (record.stamps !== null) return;
  const names = [...leavesOf(record.outline).keys()];
  const inodes = new Float64Array(names.length);
  const changeTimes = new Float64Array(names.length);
  for (const [at, name] of names.entries()) {
    const { ino, ctimeMs } = lstatSync(`${path}/${name}`);
    inodes[at] = ino;
    changeTimes[at] = ctimeMs;
    if (pace.isDue()) await nextTurn();
  }
  record.stamps = { own: stampOfFolder(path), names: names.join('/'), inodes, changeTimes };
  for (const [name, inner] of record.folders) {
    await stampFolders(`${path}/${name}`, inner, pace);
    if (pace.isDue()) await nextTurn();
  }
}

/**
 * Updates the record of a folder that this process has moved or dated, which changes its ctime.
 * @throws a system error
 */
export function restamp(record: FolderRecord, path: string): void {
  stampsOf(record).own = stampOfFolder(path);
}

/** Returns whether a folder has had no change of its own attributes or of its list of entries. */
export function isUntouched(found: Stats, record: FolderRecord): boolean {
  const { ino, ctimeMs } = stampsOf(record).own;
  return found.ino === ino && found.ctimeMs === ctimeMs;
}

/**
 * Returns the names of the files and symbolic links directly in a folder that are gone or may have changed.
 * @throws a system error
 */
export async function findChangedLeaves(path: string, record: FolderRecord, pace: Pace): Promise<ReadonlySet<string>> {
  const { names, inodes, changeTimes } = stampsOf(record);
  const changed = new Set<string>();
  for (const [at, name] of (names === '' ? [] : names.split('/')).entries()) {
    const found = lstatSync(`${path}/${name}`, OPTIONAL);
    if (found?.ino !== inodes[at] || found?.ctimeMs !== changeTimes[at]) changed.add(name);
    if (pace.isDue()) await nextTurn();
  }
  return changed;
}

/** Returns the status of a folder, or null if something else or nothing is at the path. */
export function statFolder(path: string): Stats | null {
  const found = lstatSync(path, OPTIONAL);
  return found?.isDirectory() === true ? found : null;
}

/**
 * Returns whether a folder that no job had still has all its entries, which a program that cleans up may have removed.
 * @throws a system error
 */
export async function isComplete(path: string, record: FolderRecord, pace = new Pace()): Promise<boolean> {
  if (statFolder(path) === null || (await findChangedLeaves(path, record, pace)).size > 0) return false;
  for (const [name, inner] of record.folders) if (!(await isComplete(`${path}/${name}`, inner, pace))) return false;
  return true;
}

function stampsOf({ stamps }: FolderRecord): FolderStamps {
  assert(stamps !== null, 'a folder is kept and lent with its stamps');
  return stamps;
}

function stampOfFolder(path: string): FolderStamps['own'] {
  const { ino, ctimeMs } = lstatSync(path);
  return { ino, ctimeMs };
}
