import { assert, Rejection } from '../../src/base/errors.ts';
import type { SpaceUsage } from '../../src/space/kinds.ts';
import { withServiceError } from '../platform/object-storage/await-bucket.ts';
import type { StorageTarget } from '../platform/object-storage/target.ts';
import type {
  BucketAccess,
  BucketLog,
  BucketSettings,
  BucketStatus,
  VerifyOptions,
  VerifyReport,
} from './api/bucket.ts';
import { randomDigits } from './bucket/bucket-objects.ts';
import { LevelCatalogTable } from './bucket/catalog-table.ts';
import type { LocalStore } from './local/local-store.ts';
import type { Replication } from './replication.ts';
import type { FolderCache } from './trees/folder-cache.ts';
import type { BlobSpace } from './blob-space.ts';

export interface BucketControlDependencies {
  readonly local: Pick<LocalStore, 'layout'>;
  readonly replication: Pick<Replication, 'bucket' | 'setBucket'>;
  readonly space: Pick<BlobSpace, 'needed' | 'releaseNames'>;
  readonly folders: Pick<FolderCache, 'read'>;
}

/** Connects the store to the cluster's bucket, and reports on the bucket. */
export class BucketControl {
  readonly #dependencies: BucketControlDependencies;
  #log: BucketLog | null = null;

  constructor(dependencies: BucketControlDependencies) {
    this.#dependencies = dependencies;
  }

  /** Connects the store to the replicated state of the bucket. This must precede `setBucket`. */
  useBucketLog(log: BucketLog): void {
    this.#log = log;
  }

  /**
   * Sets or updates the cluster's bucket. From the first call on, the disk is a cache and a write buffer of the bucket.
   * @param connect creates the client of the bucket; tests replace it
   */
  async setBucket(settings: BucketSettings, connect = connectToS3): Promise<void> {
    const { local, replication, space, folders } = this.#dependencies;
    const { needed, releaseNames } = space;
    const log = this.#log;
    assert(log !== null, 'the blob thread can reach the replicated state');
    const spaceBefore = replication.bucket?.spaceBytes;
    replication.setBucket(settings, () => ({
      log,
      table: new LevelCatalogTable(local.layout.catalog),
      connect,
      randomDigits,
      needed,
      quotas: () => needed.quotas,
      releaseNames,
      readFolder: (name) => folders.read(name),
    }));
    if (settings.spaceBytes !== spaceBefore) needed.budgetsChanged();
  }

  /** Returns this member's view of the bucket, or null if the cluster has none. */
  async bucketStatus(): Promise<BucketStatus | null> {
    return this.#dependencies.replication.bucket?.status() ?? null;
  }

  /** @throws Rejection `wrongState` if the cluster has no bucket; as `Verification.run` */
  async verifyBucket(options: VerifyOptions, signal: AbortSignal): Promise<VerifyReport> {
    const { bucket } = this.#dependencies.replication;
    if (bucket === null) throw new Rejection('wrongState', 'the cluster has no bucket');
    // Only the message crosses to the other thread, and the operator needs the error of the service.
    return await bucket.verify(options, signal).catch((error: unknown) => {
      throw withServiceError(error);
    });
  }

  /** Returns what the blobs in the bucket are used for, or null if that is unknown or the cluster has no bucket. */
  async bucketUsage(): Promise<SpaceUsage | null> {
    return (await this.#dependencies.replication.bucket?.usage()) ?? null;
  }
}

/** Imports the S3 client on demand, so that a cluster without a bucket does not load it. */
async function connectToS3(access: BucketAccess): Promise<StorageTarget> {
  return await (await import('./bucket/connect-bucket.ts')).connectBucket(access);
}
