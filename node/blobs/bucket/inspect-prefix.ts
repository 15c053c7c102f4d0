// What the main thread asks of a prefix before it makes the cluster use it, or leave it.
import type { Timestamp } from '../../../src/base/time.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';
import { DELETION_PAUSES } from '../api/bucket.ts';
import { objectKey, randomDigits, roundOf } from './bucket-objects.ts';
import { fenceName, pauseMarkName, type Mark, parseMarks } from './journal-marks.ts';
import { type PrefixOwner, readOwner } from './prefix-owner.ts';

export async function hasJournalObject(target: StorageTarget, origin: string, id: string): Promise<boolean> {
  return await exists(target, objectKey(origin, 'catalog', id));
}

/** Returns whether a prefix has a part of the journal that was written in this round or later. */
export async function hasJournalSince(target: StorageTarget, origin: string, round: Timestamp): Promise<boolean> {
  const folder = objectKey(origin, 'catalog', '');
  for await (const { key } of target.list(folder)) if (roundOf(key.slice(folder.length)) >= round) return true;
  return false;
}

/** Returns the last step of the journal that is marked in a prefix, or null if there is none. */
export async function readLastMark(target: StorageTarget, origin: string): Promise<Mark | null> {
  const folder = objectKey(origin, 'marks', '');
  const names = await Array.fromAsync(target.list(folder), ({ key }) => key.slice(folder.length));
  return (
    parseMarks(names)
      .toSorted((one, other) => one.position - other.position)
      .at(-1) ?? null
  );
}

export async function hasContent(target: StorageTarget, origin: string): Promise<boolean> {
  for await (const _ of target.list(objectKey(origin, 'content', ''))) return true;
  return false;
}

/**
 * Returns whether a copy lacks a content object of the original, or a part of one. The answer is false for another name
 * of the original, even while the cluster writes and deletes there. The caller must limit the time of both targets,
 * which also limits the memory.
 */
export async function lacksContentOf(copy: StorageTarget, original: StorageTarget, origin: string): Promise<boolean> {
  const folder = objectKey(origin, 'content', '');
  const lacking = new Map<string, number>();
  for await (const { key, size } of original.list(folder)) lacking.set(key, size);
  for await (const { key, size } of copy.list(folder)) if (size >= (lacking.get(key) ?? 0)) lacking.delete(key);
  // An object may have been deleted between the two lists.
  for (const key of lacking.keys()) if (await exists(original, key)) return true;
  return false;
}

export async function hasDeletionPause(target: StorageTarget, origin: string): Promise<boolean> {
  const found = await Promise.all(
    DELETION_PAUSES.map((pause) => exists(target, objectKey(origin, 'marks', pauseMarkName(pause)))),
  );
  return found.includes(true);
}

/** Returns whether another cluster has adopted the prefix from this one. */
export async function isFenced(target: StorageTarget, { origin, clusterId }: PrefixOwner): Promise<boolean> {
  const owner = await readOwner(target);
  if (owner === null || owner.clusterId === clusterId) return false;
  return await exists(target, objectKey(origin, 'marks', fenceName(clusterId)));
}

/** Keeps the cluster from deleting in a prefix until it is verified. */
export async function pauseDeletionsUntilVerified(target: StorageTarget, origin: string): Promise<void> {
  await target.put(objectKey(origin, 'marks', pauseMarkName('rebuilt')), new Uint8Array());
}

/**
 * Returns whether the objects of `inner` lie below those of `outer`, as when two host names lead to one service.
 * @param path what the prefix of `inner` adds to that of `outer`
 */
export async function liesWithin(
  inner: StorageTarget,
  outer: StorageTarget,
  { origin, path }: { readonly origin: string; readonly path: string },
): Promise<boolean> {
  const key = `${origin}/trial/${randomDigits()}`;
  await inner.put(key, Uint8Array.of(0));
  try {
    return await exists(outer, path + key);
  } finally {
    // A key that cannot delete has already caused a warning.
    await inner.delete(key).catch(() => {});
  }
}

async function exists(target: StorageTarget, key: string): Promise<boolean> {
  const stream = await target.get(key, { offset: 0, length: 1 });
  if (stream !== null) await Array.fromAsync(stream);
  return stream !== null;
}
