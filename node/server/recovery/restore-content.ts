import type { StoredCredentials } from '../../../src/backups/s3-address.ts';
import { levelHas } from '../../../src/base/features.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { Digest } from '../../../src/content/cas/digest.ts';
import type { ContentSource } from '../../../src/content/cas/lost-content.ts';
import { isFinal, keptUntil } from '../../../src/jobs/job.ts';
import { BUCKET_SECRETS_NAME, type BucketRecord } from '../../../src/space/bucket.ts';
import { adoptBucket } from '../../blobs/bucket/adopt-bucket.ts';
import { BucketImport } from '../../blobs/bucket/bucket-import.ts';
import { BLOB_LIMITS, BlobBatch, concat } from '../../blobs/bytes/index.ts';
import type { BufferedBlob } from '../../blobs/index.ts';
import { openLocalStore } from '../../blobs/local/open-local-store.ts';
import { withServiceError } from '../../platform/object-storage/await-bucket.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';
import { SecretSealer } from '../secrets/sealer.ts';
import type { StateStore } from '../storage/ports.ts';

/**
 * Stores one blob of a backup. Calls may overlap.
 * @param bytes must fail at their end if they do not match the digest
 */
export type PutBlob = (digest: Digest, bytes: AsyncIterable<Uint8Array>) => Promise<void>;

/** Passes each blob of a backup to `put`. */
export type WriteContent = (put: PutBlob) => Promise<ContentSource>;

/** The bucket that a restored cluster gets. */
export interface NewStorage extends Pick<BucketRecord, 'address' | 'spaceBytes'> {
  /** The bucket and key prefix, with the settings that this process uses to access them. */
  readonly target: StorageTarget;
  /** The credentials for the bucket. If they are absent, each member uses those of its machine. */
  readonly credentials: StoredCredentials | undefined;
}

export interface RestoredContent {
  readonly content: ContentSource;
  readonly bucket: BucketRecord | null;
  /**
   * Hands the bucket over to the new cluster. It must be called when the data folder is complete.
   * @throws as `BucketImport.handOver`
   */
  readonly handOver: () => Promise<void>;
}

/** Restores the content into a new blob store. `level` is that of the new cluster. */
export async function restoreToDisk(
  writeContent: WriteContent,
  { folder, level, keepUntil }: { readonly folder: string; readonly level: number; readonly keepUntil: Timestamp },
): Promise<RestoredContent> {
  const store = await openLocalStore(folder, { capacityBytes: Number.MAX_SAFE_INTEGER });
  try {
    // On a full disk, the store must fail instead of evicting what was restored.
    store.setHooks({ mayEvict: async (names) => names.map(() => false) });
    store.foldersChecked();
    if (levelHas(level, 'packs')) store.allowPacks();
    const batch = new BlobBatch<BufferedBlob>();
    const content = await writeContent(async ({ size, ...name }, bytes) => {
      if (size > BLOB_LIMITS.shortBytes) {
        await store.put(name, bytes, { size, keepUntil });
        return;
      }
      const full = batch.add({ name, bytes: await concat(bytes) }, size);
      if (full !== null) await store.putMany(full, { keepUntil });
    });
    if (batch.items.length > 0) await store.putMany(batch.items, { keepUntil });
    return { content, bucket: null, handOver: async () => {} };
  } finally {
    await store.close();
  }
}

/**
 * Restores the content into a new prefix of a bucket.
 * @throws as `BucketImport`
 */
export async function restoreToBucket(
  writeContent: WriteContent,
  storage: NewStorage,
  cluster: { readonly clusterId: string; readonly clusterKey: Uint8Array; readonly keepUntil: Timestamp },
): Promise<RestoredContent> {
  const { clusterId, clusterKey, keepUntil } = cluster;
  const bucketImport = await BucketImport.begin(storage.target, { clusterId, keepUntil, round: Date.now() });
  const content = await writeContent((digest, bytes) => bucketImport.put(digest, bytes).catch(explain));
  const imported = await bucketImport.finish().catch(explain);
  const position = imported.checkpoint?.position ?? 0;
  return {
    content,
    bucket: { ...settingsOf(storage, clusterKey), clusterId, position, ...imported },
    handOver: () => bucketImport.handOver(),
  };
}

/**
 * Gives the original's bucket to the new cluster, and copies nothing. The state stays as it is, because only a walk of
 * all content shows what is missing: `quorate storage verify` does that.
 * @throws as `adoptBucket`
 */
export async function restoreByAdoption(
  original: BucketRecord,
  storage: NewStorage,
  { clusterId, clusterKey }: { readonly clusterId: string; readonly clusterKey: Uint8Array },
): Promise<RestoredContent> {
  const adopted = await adoptBucket(storage.target, original, clusterId).catch(explain);
  return {
    content: { missing: [], readBlob: async () => null },
    bucket: { ...settingsOf(storage, clusterKey), clusterId, ...adopted },
    handOver: async () => {},
  };
}

function settingsOf(
  { address, credentials, spaceBytes }: NewStorage,
  clusterKey: Uint8Array,
): Pick<BucketRecord, 'address' | 'sealed' | 'spaceBytes'> {
  const sealer = new SecretSealer({ clusterKey });
  const sealed = credentials === undefined ? null : sealer.seal(BUCKET_SECRETS_NAME, JSON.stringify(credentials));
  return { address, sealed, spaceBytes };
}

function explain(error: unknown): never {
  throw withServiceError(error);
}

/**
 * Returns the time at which the last retention of a state's jobs and pipelines ends. A bucket deletes content after its
 * retention, and a backup does not record the retention of each blob.
 */
export async function lastRetentionEnd(store: Pick<StateStore, 'jobs'>, now: Timestamp): Promise<Timestamp> {
  let last = now + LIMITS.pipelineTtlMs;
  for await (const job of store.jobs(null))
    last = Math.max(last, isFinal(job) ? keptUntil(job) : now + job.plan.retentionMs);
  return last;
}
