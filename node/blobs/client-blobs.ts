import { Fault } from '../../src/base/errors.ts';
import type { BlobName, Digest, WantedBlob } from '../../src/content/cas/digest.ts';
import { gathered } from '../platform/threads/thread-streams.ts';
import {
  type Acknowledge,
  type BatchPutOptions,
  type BlobPart,
  type BlobPutOptions,
  type BlobStore,
  type BufferedBlob,
  NO_RETENTION,
  type OpenBlob,
  type PartResult,
  type PutResult,
  type Stored,
  type UnnamedPut,
} from './api/blob-store.ts';
import { type BlobRange, concat, limitedTo, WHOLE_BLOB } from './bytes/blob-bytes.ts';
import { digester } from './bytes/blob-hash.ts';
import type { BlobLimits } from './bytes/limits.ts';
import type { SmallReads } from './cluster/small-reads.ts';
import { exportBlobs, type ExportedStore } from './export-blobs.ts';
import type { LocalUploads } from './local-uploads.ts';
import { logsAccount } from './local/stored-keeping.ts';
import { putAll } from './put-all.ts';
import type { Replication } from './replication.ts';
import type { ResultBlobs } from './results/result-blobs.ts';
import { ArchiveTrees } from './trees/archive-trees.ts';
import type { FolderCache } from './trees/folder-cache.ts';

export interface ClientBlobsDependencies {
  readonly replication: Pick<Replication, 'cluster' | 'holders' | 'uploads' | 'partUploads'>;
  readonly small: Pick<SmallReads, 'readFound'>;
  readonly folders: FolderCache;
  readonly resultBlobs: ResultBlobs;
}

/** The blobs of the cluster as clients store and read them, over HTTP and gRPC. */
export class ClientBlobs implements BlobStore {
  readonly folders: FolderCache;
  readonly uploads: LocalUploads;
  readonly resultBlobs: ResultBlobs;
  readonly #replication: ClientBlobsDependencies['replication'];
  readonly #small: ClientBlobsDependencies['small'];
  readonly #shortBytes: number;
  readonly #archives = new ArchiveTrees({
    putMany: (blobs, project) => this.putMany(blobs, { keepUntil: NO_RETENTION, project }),
    putLarge: (content, project) => this.uploads.put(content, project),
  });

  constructor(dependencies: ClientBlobsDependencies, { shortBytes }: Pick<BlobLimits, 'shortBytes'>) {
    this.folders = dependencies.folders;
    this.uploads = dependencies.replication.uploads;
    this.resultBlobs = dependencies.resultBlobs;
    this.#replication = dependencies.replication;
    this.#small = dependencies.small;
    this.#shortBytes = shortBytes;
  }

  async put(
    name: BlobName,
    source: AsyncIterable<Uint8Array>,
    options: Partial<BlobPutOptions> = {},
  ): Promise<PutResult> {
    const { size = null, keepUntil = null } = options;
    return await this.#replication.cluster.put(name, source, { ...options, size, keepUntil });
  }

  async putAll(source: AsyncIterable<Uint8Array>, project: string): Promise<readonly string[]> {
    return await putAll(source, (blobs) => this.putMany(blobs, { keepUntil: NO_RETENTION, project }));
  }

  async putArchive(source: AsyncIterable<Uint8Array>, project: string): Promise<string> {
    return await this.#archives.put(source, project);
  }

  async putUnnamed(source: AsyncIterable<Uint8Array>, { size, project }: UnnamedPut): Promise<Digest> {
    if (size === null || size > this.#shortBytes) return await this.uploads.put(source, project);
    const bytes = await concat(limitedTo(source, size));
    const name = (await digester('sha256'))(bytes);
    await this.putMany([{ name, bytes }], { keepUntil: NO_RETENTION, project, acknowledge: 'written' });
    return name;
  }

  async putPart(part: BlobPart, source: AsyncIterable<Uint8Array>): Promise<PartResult> {
    return await this.#replication.partUploads.put(part, source);
  }

  /** Stores a batch of small blobs: see `ClusterStore.putMany`. */
  async putMany(blobs: readonly BufferedBlob[], options: BatchPutOptions): Promise<readonly Stored[]> {
    return await this.#replication.cluster.putMany(blobs, options);
  }

  async open(name: BlobName, range: BlobRange = WHOLE_BLOB): Promise<OpenBlob> {
    return await this.#replication.cluster.read(name, range);
  }

  async stat(name: BlobName): Promise<{ readonly size: number } | null> {
    return await this.#replication.cluster.stat(name);
  }

  async keepAsLog(name: BlobName, project: string, keepUntil: number): Promise<void> {
    const { size, stream } = await this.open(name);
    await this.put(name, stream, { keepUntil, project: logsAccount(project), size });
  }

  /** Returns the blobs that no member has. The result contains the given objects, not copies of them. */
  async missing(names: readonly WantedBlob[], acknowledge: Acknowledge = 'durable'): Promise<readonly WantedBlob[]> {
    return await this.#replication.cluster.missing(names, acknowledge);
  }

  async exportAll(names: readonly WantedBlob[]): Promise<OpenBlob['stream']> {
    const { holders } = this.#replication;
    const store: ExportedStore = {
      stat: (name) => this.stat(name),
      readSmall: (digests) => this.#small.readFound(digests),
      open: (name) => this.open(name),
      expectAllAsked: () => {
        // A member that no longer counts as a holder can still have the only copy, for example soon after a restore.
        if (holders.reachable().length === holders.members.length) return;
        const next = 'start it, or remove it with quorate cluster remove';
        throw new Fault('blobUnavailable', `a member that may have it is unreachable: ${next}`);
      },
    };
    return gathered(exportBlobs(store, names));
  }
}
