import { createHash, hash } from 'node:crypto';
import { z } from 'zod';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Digest } from '../../../src/content/cas/digest.ts';
import { readObject, type StorageTarget } from '../../platform/object-storage/target.ts';
import { BACKUP_FORMAT, INDEXES, LOCKS, MANIFESTS, MARKER_KEY, MISSING, RETIRED, STATES } from './layout.ts';
import { type Backup, BACKUP_ID, decodeManifest, type BackupManifest, readVersioned } from './manifest.ts';
import { decodeIndex, ENTRY_BYTES_MAX, NONCE_BYTES, PACK_BLOBS } from './pack-index.ts';

const MARKER = JSON.stringify({ format: BACKUP_FORMAT });
const MARKER_BYTES_MAX = 4096;
const MANIFEST_BYTES_MAX = 256 * 1024 * 1024;

/**
 * Writes the marker file to an empty target. A non-empty target without a marker is refused, because pruning would
 * delete files there.
 * @throws Rejection `conflict`, `wrongVersion`; Fault
 */
export async function prepareRepository(target: StorageTarget): Promise<void> {
  if (await hasMarker(target)) return;
  for await (const { key } of target.list('')) {
    if (key.startsWith(LOCKS)) continue;
    // A concurrent backup may have initialised the target meanwhile, so the marker is checked again.
    if (await hasMarker(target)) return;
    throw new Rejection('conflict', `${target.name} contains ${key} but no ${MARKER_KEY}: choose an empty target`);
  }
  await target.create(MARKER_KEY, Buffer.from(`${MARKER}\n`));
}

/** @throws Rejection `notFound`, `wrongVersion`; Fault */
export async function expectRepository(target: StorageTarget): Promise<void> {
  if (!(await hasMarker(target)))
    throw new Rejection('notFound', `there are no backups in ${target.name}: it has no ${MARKER_KEY}`);
}

async function hasMarker(target: StorageTarget): Promise<boolean> {
  const bytes = await readObject(target, MARKER_KEY, MARKER_BYTES_MAX);
  if (bytes === null) return false;
  try {
    readVersioned(z.object({ format: z.literal(BACKUP_FORMAT) }), bytes, `${target.name}/${MARKER_KEY}`);
    return true;
  } catch (error) {
    // The marker has no checksum, so damage can also look like a later format.
    const repair = `If no newer version has used this target, the file is damaged: replace its content with ${MARKER}`;
    if (error instanceof Error) error.message = `${error.message}. ${repair}`;
    throw error;
  }
}

/** Returns the IDs of the complete backups, the oldest first. */
export async function listBackupIds(target: StorageTarget): Promise<string[]> {
  const ids = await Array.fromAsync(target.list(MANIFESTS), ({ key }) => key.slice(MANIFESTS.length));
  return ids.filter((id) => BACKUP_ID.test(id)).toSorted();
}

/** @throws Rejection `notFound`, `wrongVersion`; Fault */
export async function readManifest(target: StorageTarget, id: string): Promise<Backup> {
  const bytes = BACKUP_ID.test(id) ? await readObject(target, `${MANIFESTS}${id}`, MANIFEST_BYTES_MAX) : null;
  if (bytes === null) throw new Rejection('notFound', `there is no backup ${id} in ${target.name}`);
  return decodeManifest(id, bytes);
}

export interface BackupChoice {
  /** The ID of a backup. Default: the newest one. */
  readonly backup?: string | undefined;
  /** The ID of a cluster. Default: all clusters that have backups in the target. */
  readonly cluster?: string | undefined;
}

/**
 * Returns the chosen backup of each chosen cluster, the newest first.
 * @throws the errors of `readManifest`
 */
export async function findBackups(
  target: StorageTarget,
  { backup, cluster }: BackupChoice,
): Promise<readonly [Backup, ...Backup[]]> {
  await expectRepository(target);
  const newest = new Map<string, Backup>();
  for (const id of backup === undefined ? (await listBackupIds(target)).toReversed() : [backup]) {
    const found = await readManifest(target, id).catch((error: unknown) => {
      if (backup !== undefined) throw error;
      // The backup was deleted after it was listed.
      if (error instanceof Rejection && error.code === 'notFound') return null;
      if (newest.size === 0 || cluster !== undefined || !isDamage(error)) throw error;
      throw new Fault('corrupt', `${error.message}, so its cluster is unknown: choose one with --cluster ID`);
    });
    if (found === null) continue;
    if (found.clusterId === cluster) return [found];
    newest.getOrInsert(found.clusterId, found);
  }
  const [first, ...others] = newest.values();
  if (first === undefined) throw new Rejection('notFound', `there is no complete backup in ${target.name}`);
  if (cluster === undefined) return [first, ...others];
  const clusters = describeClusters([first, ...others]);
  throw new Rejection('notFound', `found no such backup of cluster ${cluster} in ${target.name}, only of ${clusters}`);
}

/** Describes the clusters and times of backups, for a message. */
export function describeClusters(backups: readonly Backup[]): string {
  return backups.map(({ clusterId, madeAt }) => `${clusterId} (${madeAt})`).join(', ');
}

/**
 * Returns the blobs that the index of a pack lists.
 * @throws Fault `corrupt`, also if the index is absent
 */
export async function readIndex(target: StorageTarget, id: string): Promise<readonly Digest[]> {
  return await readList(target, INDEXES, id, PACK_BLOBS);
}

/** Marks a pack so that no backup that begins afterwards uses it. Backups that already list the pack keep it. */
export async function retirePack(target: StorageTarget, id: string): Promise<void> {
  await target.put(`${RETIRED}${id}`, new Uint8Array(0));
}

/**
 * Returns the blobs that a backup lists as missing.
 * @throws the errors of `readIndex`
 */
export async function readMissing(target: StorageTarget, { missing }: BackupManifest): Promise<readonly Digest[]> {
  return missing === null ? [] : await readList(target, MISSING, missing.sha256, LIMITS.backupBlobs);
}

async function readList(target: StorageTarget, prefix: string, id: string, blobs: number): Promise<readonly Digest[]> {
  const key = `${prefix}${id}`;
  const bytes = await readObject(target, key, NONCE_BYTES + blobs * ENTRY_BYTES_MAX);
  if (bytes === null) throw damagedObjectFault(target, key, 'is missing');
  if (hash('sha256', bytes) !== id) throw damagedObjectFault(target, key, 'has a wrong checksum');
  return decodeIndex(bytes);
}

/**
 * Yields the bytes of a backup's state file. Their checksum is verified only when the stream ends.
 * @throws Fault `corrupt`
 */
export async function* readState(target: StorageTarget, { state }: BackupManifest): AsyncGenerator<Uint8Array, void> {
  const key = `${STATES}${state.sha256}`;
  const sum = createHash('sha256');
  for await (const chunk of await openObject(target, key)) {
    sum.update(chunk);
    yield chunk;
  }
  if (sum.digest('hex') !== state.sha256) throw damagedObjectFault(target, key, 'is truncated or altered');
}

/**
 * Opens an object that must exist.
 * @throws Fault `corrupt` if the object is absent
 */
export async function openObject(
  target: StorageTarget,
  ...object: Parameters<StorageTarget['get']>
): Promise<AsyncIterable<Uint8Array>> {
  const content = await target.get(...object);
  if (content === null) throw damagedObjectFault(target, object[0], 'is missing');
  return content;
}

/**
 * Returns whether a read error shows that the object is damaged: it is corrupt, or the disk reports EIO, as for a bad
 * sector. Other disk errors do not count.
 */
export function isDamage(error: unknown): error is Fault {
  if (!(error instanceof Fault)) return false;
  const cause = error.cause as NodeJS.ErrnoException | undefined;
  return error.code === 'corrupt' || (error.code === 'diskFailed' && cause?.code === 'EIO');
}

export function damagedObjectFault(target: StorageTarget, key: string, how: string): Fault {
  return new Fault('corrupt', `${target.name}/${key} ${how}`);
}
