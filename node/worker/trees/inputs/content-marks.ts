// A shared input file carries a mark of its content in its access time. All input files have one modification time, so
// `cp -p` from another input of equal size leaves the size, the mode and that time as they were. But it copies the
// access time too. The ctime cannot tell, because each new link changes it, and a hash would read all inputs of each job.
import { lstatSync, lutimesSync, readFileSync, rmSync, type Stats, writeFileSync } from 'node:fs';
import type { Digest } from '../../../../src/content/cas/digest.ts';
import { modificationTime } from './file-kinds.ts';

/**
 * The earliest mark, in seconds. With the usual mount options, a read does not change an access time in the future. All
 * marks lie before 2038, where the times of some file systems and programs end.
 */
const FIRST_MARK = Date.UTC(2037, 0, 1) / 1000;
const HASH_DIGITS = 6;

/** @throws a system error */
export function markContent(path: string, digest: Pick<Digest, 'hash'>): void {
  lutimesSync(path, markOf(digest), modificationTime('shared'));
}

export function hasContentMark({ atimeMs }: Stats, digest: Pick<Digest, 'hash'>): boolean {
  return atimeMs === markOf(digest) * 1000;
}

/**
 * Returns whether a file system keeps the mark of a file that is read. One that is mounted with `strictatime` does not.
 * @param path a free path on it
 */
export function keepsContentMarks(path: string): boolean {
  const digest = { hash: '0'.repeat(HASH_DIGITS) };
  try {
    writeFileSync(path, 'content');
    markContent(path, digest);
    readFileSync(path);
    return hasContentMark(lstatSync(path), digest);
  } catch {
    // A node must start on a full disk too.
    return false;
  } finally {
    rmSync(path, { force: true });
  }
}

function markOf({ hash }: Pick<Digest, 'hash'>): number {
  return FIRST_MARK + Number.parseInt(hash.slice(0, HASH_DIGITS), 16);
}
