// These functions give the files of a cache the same modes and times, whether they come from the stored tree or from an
// earlier job.
import { randomUUID } from 'node:crypto';
import { chmodSync, constants, createReadStream, lstatSync, lutimesSync, type Stats, utimesSync } from 'node:fs';
import { copyFile, mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  CACHE_ATTRIBUTES,
  type FileAttributes,
  formatAttributes,
  parseAttributes,
} from '../../../../src/content/file-attributes.ts';
import { dateAsCached, type FileKind, fileMode, modificationTime } from '../../trees/inputs/file-kinds.ts';
import { ENTRIES_PER_TURN, type CacheListing } from './folder-listing.ts';

/** Returns the attributes that a file or folder is to have, or undefined if it stays as it is. */
export type WantedAttributes = (stats: Stats, path: string) => FileAttributes | undefined;

export const FOLDER_MODE = 0o755;
const PERMISSION_BITS = 0o777;
/** The permission bits together with setuid, setgid and sticky, which no restored file has. */
const MODE_BITS = 0o7777;
/** The largest error with which a time is set. */
const TIME_ERROR_MS = 0.002;
export const RESTORED_TIME = new Date(modificationTime('cache') * 1000);

/** Returns an entry's own attributes, which a cache with `keepTimes` preserves. */
export function ownAttributes({ mode, mtime }: Stats): FileAttributes {
  return { permissions: mode & PERMISSION_BITS, mtime };
}

/** Returns the attributes that an entry would have in a fresh copy of the stored tree. */
export function treeAttributes(stats: Stats): FileAttributes {
  if (stats.isDirectory()) return { permissions: FOLDER_MODE, mtime: RESTORED_TIME };
  return { permissions: fileMode(kindOf(stats), 'cache'), mtime: RESTORED_TIME };
}

function kindOf({ mode }: Stats): FileKind {
  const isExecutable = (mode & constants.S_IXUSR) !== 0;
  if ((mode & constants.S_IROTH) === 0) return isExecutable ? 'privateExecutable' : 'private';
  return isExecutable ? 'executable' : 'plain';
}

/**
 * Changes the entries that lack the wanted attributes. No other user may be able to change the folder.
 * @returns the listing afterwards
 * @throws a system error
 */
export async function setAttributes(
  folder: string,
  listing: CacheListing,
  wanted: WantedAttributes,
): Promise<CacheListing> {
  const result = new Map(listing);
  let changed = 0;
  // Children come first, because the new mode of their folder may deny access to them.
  for (const [path, stats] of [...listing].reverse()) {
    const attributes = stats.isSymbolicLink() ? undefined : wanted(stats, path);
    if (attributes === undefined) continue;
    const { permissions, mtime } = attributes;
    const hasMode = (stats.mode & MODE_BITS) === permissions;
    const hasTime = Math.abs(stats.mtimeMs - mtime.getTime()) < TIME_ERROR_MS;
    if (hasMode && hasTime) continue;
    const entry = `${folder}/${path}`;
    if (!hasTime) utimesSync(entry, mtime, mtime);
    if (!hasMode) chmodSync(entry, permissions);
    result.set(path, lstatSync(entry));
    changed += 1;
    if (changed % ENTRIES_PER_TURN === 0) await nextTurn();
  }
  return result;
}

/**
 * Gives all symbolic links one time, because their own is not stored.
 * @returns the listing afterwards
 * @throws a system error
 */
export async function dateLinks(folder: string, listing: CacheListing, time: Date): Promise<CacheListing> {
  const undated = [...listing].filter(([, stats]) => stats.isSymbolicLink() && stats.mtimeMs !== time.getTime());
  if (undated.length === 0) return listing;
  const result = new Map(listing);
  for (const [at, [path]] of undated.entries()) {
    lutimesSync(join(folder, path), time, time);
    result.set(path, lstatSync(join(folder, path)));
    if ((at + 1) % ENTRIES_PER_TURN === 0) await nextTurn();
  }
  return result;
}

export function isHardLinked(stats: Stats): boolean {
  return stats.isFile() && stats.nlink > 1;
}

/**
 * Replaces hard links by copies. The other link may be an input of other jobs, or a blob, because storing a large file
 * links it. No other user may be able to change the folder.
 * @returns the listing afterwards
 * @throws a system error
 */
export async function copyHardLinks(folder: string, listing: CacheListing): Promise<CacheListing> {
  const result = new Map(listing);
  for (const [path, stats] of listing) {
    if (!isHardLinked(stats)) continue;
    const file = join(folder, path);
    const parent = dirname(path);
    const copy = join(folder, parent, randomUUID());
    const { mode, mtime } = lstatSync(dirname(file));
    chmodSync(dirname(file), FOLDER_MODE);
    await copyFile(file, copy, constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE);
    utimesSync(copy, stats.mtime, stats.mtime);
    await rename(copy, file);
    chmodSync(dirname(file), mode);
    utimesSync(dirname(file), mtime, mtime);
    result.set(path, lstatSync(file));
    if (listing.has(parent)) result.set(parent, lstatSync(dirname(file)));
  }
  return result;
}

/**
 * Writes the list of a cache's modes and times into a new folder.
 * @throws a system error
 */
export async function writeAttributeList(folder: string, listing: CacheListing): Promise<void> {
  const entries = listing.entries().filter(([, stats]) => !stats.isSymbolicLink());
  const attributes = new Map(entries.map(([path, stats]) => [path, ownAttributes(stats)]));
  // `make` compares fractions of a second, so a fetched cache needs them as a kept folder has them.
  const list = formatAttributes(attributes, 'milliseconds');
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, CACHE_ATTRIBUTES), list, { flag: 'wx' });
}

/**
 * Applies and removes the list of attributes in a fresh copy of a stored tree. Caches of version 0.3 have no list.
 * @returns the listing afterwards
 * @throws a system error
 */
export async function applyAttributeList(folder: string, listing: CacheListing): Promise<CacheListing> {
  if (listing.get(CACHE_ATTRIBUTES)?.isFile() !== true) return listing;
  const list = join(folder, CACHE_ATTRIBUTES);
  const listed = await parseAttributes(createReadStream(list), listing);
  await rm(list);
  dateAsCached(folder);
  const rest = new Map(listing);
  rest.delete(CACHE_ATTRIBUTES);
  return await setAttributes(folder, rest, (_, path) => listed.get(path));
}
