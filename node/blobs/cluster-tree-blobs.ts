import type { BlobName, Digest } from '../../src/content/cas/digest.ts';
import type { OpenBlob } from './api/blob-store.ts';
import type { TreeBlobs } from './api/job-trees.ts';
import { type BlobRange, WHOLE_BLOB } from './bytes/blob-bytes.ts';
import type { BlobLimits } from './bytes/limits.ts';
import type { ClusterStore } from './cluster/cluster-store.ts';
import type { SmallReads } from './cluster/small-reads.ts';
import type { LocalStore } from './local/local-store.ts';
import { checkDisk } from './local/open-local-store.ts';
import type { ArrivingTrees } from './needed/arriving-trees.ts';
import type { FolderCache } from './trees/folder-cache.ts';

export interface ClusterTreeBlobsDependencies {
  readonly local: LocalStore;
  readonly cluster: Pick<ClusterStore, 'read' | 'putMany' | 'putFile'>;
  readonly small: Pick<SmallReads, 'read'>;
  readonly folders: FolderCache;
  readonly arriving: Pick<ArrivingTrees, 'protect'>;
}

/** The `TreeBlobs` of a member, which can also read a range of a blob. */
export interface ClusterTreeBlobs extends TreeBlobs {
  open(name: BlobName, range?: BlobRange): Promise<OpenBlob>;
  areHere(digests: readonly BlobName[]): Promise<readonly boolean[]>;
}

/** Returns the blobs of the cluster in the form in which trees are read and stored, for jobs and for workers. */
export function clusterTreeBlobs(
  { local, cluster, small, folders, arriving }: ClusterTreeBlobsDependencies,
  limits: BlobLimits,
): ClusterTreeBlobs {
  const readMany = (digests: readonly Digest[]): Promise<readonly Uint8Array[]> => small.read(digests);
  return {
    open: (name, range = WHOLE_BLOB) => cluster.read(name, range),
    readMany,
    areHere: async (digests) => (await local.sizes(digests)).map((size) => size !== null),
    prefetchFolders: (digests) => folders.prefetch(digests, readMany),
    readFolder: (name) => folders.read(name),
    async putMany(blobs, options) {
      await cluster.putMany(blobs, options);
      for (const { name, bytes, kind } of blobs) if (kind === 'folder') folders.remember(name, bytes);
    },
    putFile: (name, path, options) => cluster.putFile(name, path, options),
    protect: (digests) => arriving.protect(digests, local.space.bytes),
    checkDisk: (removable) => checkDisk(local, limits, removable),
  };
}
