// These functions find out whether the folder of a cache has changed, without reading its files.
import { createHash } from 'node:crypto';
import { closeSync, constants, lstatSync, openSync, readdirSync, type Stats } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expectWithinTreeLimit } from '../../../../src/content/cas/tree.ts';
import { descriptorPath, type UserOutputs } from '../../trees/outputs/user-outputs.ts';

/** The entries below a folder by their relative paths, each folder before its contents. */
export type CacheListing = ReadonlyMap<string, Stats>;

/**
 * The number of entries after which a loop yields to the event loop. The loops use synchronous calls, which are many
 * times faster than asynchronous ones.
 */
export const ENTRIES_PER_TURN = 256;
/** Folders that version 0.5 has kept have other times than a fetched cache, so their fingerprints must not match. */
const FINGERPRINT_VERSION = 2;
const OPEN_FOLDER = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;

/**
 * Lists all entries below a folder, without following symbolic links.
 * @param guard is needed if processes of another user can still replace folders by links
 * @throws Rejection `tooLarge`, `invalidTree`; a system error
 */
export async function listFolder(root: string, guard?: Pick<UserOutputs, 'expectAt'>): Promise<CacheListing> {
  const listing = new Map<string, Stats>();
  const prefixes = [''];
  // The loop also visits the folders that it adds.
  for (const prefix of prefixes) {
    const path = `${root}/${prefix}`.slice(0, -1);
    const handle = guard === undefined ? null : openSync(path, OPEN_FOLDER);
    try {
      if (handle !== null) guard?.expectAt(handle, path);
      const folder = handle === null ? path : descriptorPath(handle);
      for (const name of readdirSync(folder).sort()) {
        const stats = lstatSync(`${folder}/${name}`);
        listing.set(prefix + name, stats);
        if (stats.isDirectory()) prefixes.push(`${prefix}${name}/`);
        if (listing.size % ENTRIES_PER_TURN === 0) await nextTurn();
      }
    } finally {
      if (handle !== null) closeSync(handle);
    }
    expectWithinTreeLimit('treeEntries', listing.size);
  }
  return listing;
}

/**
 * Compares two listings of a folder. A file with another ctime must be compared by its contents, since it may just have
 * a new owner or link. The times of folders do not count, because they change whenever a tool writes a temporary file.
 * @returns the paths of the files and links that may have changed, or null if the folder has certainly changed
 */
export function findTouched(before: CacheListing, after: CacheListing): readonly string[] | null {
  if (before.size !== after.size) return null;
  const touched: string[] = [];
  for (const [path, now] of after) {
    const earlier = before.get(path);
    if (earlier?.mode !== now.mode) return null;
    if (now.isDirectory()) continue;
    if (earlier.size !== now.size || (now.isFile() && earlier.mtimeMs !== now.mtimeMs)) return null;
    if (earlier.ino !== now.ino || earlier.ctimeMs !== now.ctimeMs) touched.push(path);
  }
  return touched;
}

/**
 * Returns a hash of a folder's listing and the digest of its tree. As long as a new listing gives the same hash, the
 * folder still has the contents of that tree.
 */
export function fingerprintOf(listing: CacheListing, digest: string): string {
  const hash = createHash('sha256').update(`${FINGERPRINT_VERSION} ${digest}`);
  const numbers = new Float64Array(4 * listing.size);
  let at = 0;
  for (const stats of listing.values()) {
    // A symbolic link cannot be rewritten, and its time changes when a hard link to it is removed with its job.
    numbers.set([stats.ino, stats.mode, stats.size, stats.isSymbolicLink() ? 0 : stats.ctimeMs], at);
    at += 4;
  }
  return hash
    .update([...listing.keys()].join('\0'))
    .update(numbers)
    .digest('hex');
}
