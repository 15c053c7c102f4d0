import type { Stats } from 'node:fs';
import { type FileHandle, mkdir, open, readdir, rename, rm, rmdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ONLY_RECORD_KEY } from '../../../src/backups/backups.ts';
import { needsS3Settings } from '../../../src/backups/s3-address.ts';
import { errorCode, Fault, Rejection } from '../../../src/base/errors.ts';
import { FEATURES, FIRST_LEVEL, levelHas } from '../../../src/base/features.ts';
import type { ContentSource } from '../../../src/content/cas/lost-content.ts';
import type { BucketRecord } from '../../../src/space/bucket.ts';
import type { RestoreTerms } from '../../../src/state/member.ts';
import type { StateLayer } from '../../../src/state/layer.ts';
import { syncFolder } from '../../platform/fs/files.ts';
import { storageError } from '../../platform/fs/storage-error.ts';
import { createClusterKey } from '../../platform/libp2p/cluster-key.ts';
import { loadNodeKey, nodeIdOf } from '../../platform/libp2p/identity.ts';
import { newId } from '../../platform/new-id.ts';
import { addRestoredKeys } from '../secrets/key-ring.ts';
import { type BackupHead, type BackupReader, readBackup } from '../storage/backup-codec.ts';
import { type DataFolder, openDataFolder, RESTORING_FOLDER } from '../storage/data-folder.ts';
import { openLogStore } from '../storage/log-store.ts';
import type { StateStore } from '../storage/ports.ts';
import { createSnapshotInbox } from '../storage/snapshot-inbox.ts';
import { type NewCluster, onlyVoter, forkCluster } from './cluster-fork.ts';
import {
  lastRetentionEnd,
  type NewStorage,
  type RestoredContent,
  restoreByAdoption,
  restoreToBucket,
  restoreToDisk,
  type WriteContent,
} from './restore-content.ts';
import { type Settled, settleState } from './settle-state.ts';

const READ_BYTES = 1024 * 1024;

/** A backup that is about to be restored. */
export interface RestoreSource {
  /** The name of the backup in messages. */
  readonly name: string;
  /** The bytes of a backup file. */
  readonly state: AsyncGenerator<Uint8Array, void>;
  /** The keys as `SecretSealer.exportKeys` returned them. If they are null, the values of secrets are forgotten. */
  readonly keys: readonly string[] | null;
  readonly writeContent: WriteContent;
}

export interface RestoreOptions extends Pick<RestoreTerms, 'original'> {
  readonly layers: readonly StateLayer[];
  /** The bucket for the content. If it is absent, the content goes into the data folder. */
  readonly storage?: NewStorage | undefined;
  /** Opens the original's bucket, which the new cluster then adopts. The content of the backup is not used. */
  readonly adopt?: ((original: BucketRecord) => Promise<NewStorage>) | undefined;
  /** Called before the content of a cluster that had a bucket goes into the data folder. */
  readonly onBucketToDisk?: () => Promise<void>;
}

export interface Restored extends Settled {
  readonly head: BackupHead;
  readonly nodeId: string;
  /** The ID of the new cluster. */
  readonly clusterId: string;
  readonly level: number;
}

/**
 * Creates a data folder from a backup: for a new node that is the only voter of a new cluster with a new key. The
 * folder is created completely or not at all.
 * @throws Rejection `conflict` when the folder is not empty or is used by another restore, or the prefix belongs to a
 * cluster; `notFound`, `wrongVersion`, `needsUpgrade`; Fault `corrupt`, `diskFull`, `diskFailed`, `bucketUnavailable`
 */
export async function restore(source: RestoreSource, dataDir: string, options: RestoreOptions): Promise<Restored> {
  try {
    const backup = await readBackup(source.state);
    if (options.storage !== undefined) expectLevelOfBucket(backup.head, options.storage);
    const isVolume = await isEmptyVolume(dataDir);
    await mkdir(dirname(dataDir), { recursive: true });
    const building = isVolume ? join(dataDir, RESTORING_FOLDER) : `${dataDir}${RESTORING_FOLDER}`;
    await removeLeftover(building);
    const folder = await openDataFolder(building);
    try {
      const restored = await removedOnError(building, build(source, backup, folder, options));
      // The folder stays locked meanwhile; otherwise another restore could remove it as a leftover.
      await (isVolume ? moveContent(building, dataDir) : removedOnError(building, putInPlace(building, dataDir)));
      return restored;
    } finally {
      await folder.close();
    }
  } catch (error) {
    throw storageError(error, `restoring ${source.name} into ${dataDir}`);
  } finally {
    await source.state.return();
  }
}

/** Returns the source for a backup file, which has only the state and no content. */
export function fileSource(file: string): RestoreSource {
  async function* read(): AsyncGenerator<Uint8Array, void> {
    await using backup = await openBackup(file);
    yield* backup.createReadStream({ autoClose: false, highWaterMark: READ_BYTES });
  }
  const content: ContentSource = { missing: 'all', readBlob: async () => null };
  return { name: file, state: read(), keys: null, writeContent: async () => content };
}

async function openBackup(file: string): Promise<FileHandle> {
  try {
    return await open(file);
  } catch (error) {
    if (errorCode(error) === 'ENOENT') throw new Rejection('notFound', `there is no file ${file}`);
    throw storageError(error, `reading ${file}`);
  }
}

/**
 * Checks the level of the backup, because the record of a bucket cannot be written into a state of an earlier level.
 * @throws Rejection `needsUpgrade`
 */
function expectLevelOfBucket({ level }: BackupHead, { address }: NewStorage): void {
  const feature = needsS3Settings(address, undefined) ? 's3Settings' : 'bucket';
  if (levelHas(level, feature)) return;
  const need = `${feature === 'bucket' ? 'a bucket' : address} needs a backup of level ${FEATURES[feature]}, and this one has level ${level}`;
  throw new Rejection('needsUpgrade', `${need}: restore it without --storage, and run quorate storage set afterwards`);
}

/**
 * Whether the folder must be filled in place instead of being replaced: it is a mount point, or contains `lost+found`
 * or an unfinished restore.
 * @throws as `expectNoData`
 */
async function isEmptyVolume(dataDir: string): Promise<boolean> {
  const there = await statIfThere(dataDir);
  if (there === null) return false;
  return (await expectNoData(dataDir)).length > 0 || there.dev !== (await stat(dirname(dataDir))).dev;
}

/**
 * Returns the entries of the folder, if they are only those that a volume without data may have.
 * @throws Rejection `conflict` if there are others
 */
async function expectNoData(dataDir: string): Promise<readonly string[]> {
  const names = await readdir(dataDir);
  if (names.every((name) => name === 'lost+found' || name === RESTORING_FOLDER)) return names;
  throw new Rejection('conflict', `${dataDir} is not empty: restore into a new folder`);
}

async function removedOnError<Result>(building: string, work: Promise<Result>): Promise<Result> {
  try {
    return await work;
  } catch (error) {
    await rm(building, { recursive: true, force: true });
    throw error;
  }
}

/**
 * Moves the restored files into a volume. If this fails halfway, `building` stays, so that no node starts with a part
 * of the data.
 */
async function moveContent(building: string, dataDir: string): Promise<void> {
  await removedOnError(building, expectNoData(dataDir));
  await syncFolder(dataDir);
  for (const name of await readdir(building)) await rename(join(building, name), join(dataDir, name));
  await syncFolder(dataDir);
  await rmdir(building);
  await syncFolder(dataDir);
}

/**
 * Removes the folder of a killed restore.
 * @throws Rejection `conflict` if a running restore holds the folder's lock
 */
async function removeLeftover(building: string): Promise<void> {
  if ((await statIfThere(building)) === null) return;
  await (await openDataFolder(building)).close();
  await rm(building, { recursive: true });
}

async function putInPlace(building: string, dataDir: string): Promise<void> {
  try {
    await rename(building, dataDir);
  } catch (error) {
    if (errorCode(error) === 'EBUSY' || errorCode(error) === 'EXDEV') throw mountPointRejection(dataDir);
    throw error;
  }
  await syncFolder(dirname(dataDir));
}

function mountPointRejection(dataDir: string): Rejection {
  const way = 'restore into a folder below it, and start the node with that one';
  return new Rejection('conflict', `${dataDir} is a mount point, which cannot be replaced atomically: ${way}`);
}

async function build(
  source: RestoreSource,
  { head, dump }: BackupReader,
  folder: DataFolder,
  options: RestoreOptions,
): Promise<Restored> {
  const nodeId = nodeIdOf(await loadNodeKey(folder));
  const clusterId = newId();
  const clusterKey = createClusterKey();
  const level = levelAfter(head, source);
  await folder.prepareLevel(level);
  const secrets = source.keys === null ? 'forget' : 'keep';
  const store = await writeState(folder, head, dump);
  let restored: RestoredContent;
  let settled: Settled;
  try {
    restored = await writeContent(source, { store, folder, clusterId, clusterKey, level }, options);
    const { content, bucket } = restored;
    const { original, layers } = options;
    settled = await settleState(store, content, { original, layers, clusterId, secrets, level, bucket });
  } finally {
    await store.close();
  }
  await writeLog(folder, head, { self: nodeId, clusterId, secrets, level });
  if (source.keys !== null) await addRestoredKeys(folder, source.keys);
  await folder.writeSecret('cluster.key', Buffer.from(clusterKey).toString('base64url'));
  await folder.rebind(clusterId, nodeId);
  await restored.handOver();
  return { head, nodeId, clusterId, level, ...settled };
}

interface BuiltCluster {
  readonly store: StateStore;
  readonly folder: DataFolder;
  readonly clusterId: string;
  readonly clusterKey: Uint8Array;
  readonly level: number;
}

async function writeContent(
  source: RestoreSource,
  { store, folder, clusterId, clusterKey, level }: BuiltCluster,
  { storage, adopt, onBucketToDisk }: RestoreOptions,
): Promise<RestoredContent> {
  const original = await store.get('bucket', ONLY_RECORD_KEY);
  if (adopt !== undefined) {
    if (original === null) throw new Rejection('wrongState', 'the cluster in this backup had no bucket to adopt');
    return await restoreByAdoption(original, await adopt(original), { clusterId, clusterKey });
  }
  // Content on the disk needs its retention too, because the cluster may get a bucket later.
  const keepUntil = await lastRetentionEnd(store, Date.now());
  if (storage !== undefined)
    return await restoreToBucket(source.writeContent, storage, { clusterId, clusterKey, keepUntil });
  if (original !== null) await onBucketToDisk?.();
  return await restoreToDisk(source.writeContent, { folder: folder.parts.blobs, level, keepUntil });
}

/**
 * Returns the level of the restored cluster. Versions before 0.3 must not join if they would misread the state: they
 * cannot use the keys of restored secrets, and from level 2 on they would subtract lost outputs from the storage of a
 * project a second time.
 */
function levelAfter(head: BackupHead, { keys }: RestoreSource): number {
  return head.level === FIRST_LEVEL && keys === null ? FIRST_LEVEL : Math.max(head.level, FEATURES.restoredState);
}

async function writeState(folder: DataFolder, head: BackupHead, dump: AsyncIterable<Uint8Array>): Promise<StateStore> {
  const received = await createSnapshotInbox(folder.parts.state).receive(dump);
  if (received.applied !== head.snapshot.index)
    throw new Fault('corrupt', 'the index of the state in the backup differs from that in its header');
  return await received.install();
}

/** Writes a log that begins after the state, in a term that no member of the old cluster has seen. */
async function writeLog(folder: DataFolder, head: BackupHead, cluster: NewCluster) {
  const log = await openLogStore(folder.parts.log);
  try {
    const { index, term } = head.snapshot;
    const snapshot = { index, term, configuration: onlyVoter(cluster.self) };
    const fork = forkCluster(cluster, { index, term }, index);
    await log.persist({ seq: 1, truncateFrom: null, snapshot, messages: [], ...fork });
  } finally {
    await log.close();
  }
}

async function statIfThere(path: string): Promise<Stats | null> {
  try {
    return await stat(path);
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return null;
    throw error;
  }
}
