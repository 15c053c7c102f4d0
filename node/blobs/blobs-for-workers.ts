import type { NodeId } from '../../src/base/ids.ts';
import type { WorkerBlobs } from './api/worker-blobs.ts';
import type { Replication } from './replication.ts';
import { ProvenReads } from './workers/proven-reads.ts';
import { checkTree, putForWorker } from './workers/receipts.ts';
import { TreeLocations } from './workers/tree-locations.ts';
import type { ClusterTreeBlobs } from './cluster-tree-blobs.ts';

export interface BlobsForWorkersDependencies {
  readonly replication: Pick<Replication, 'cluster' | 'holders' | 'bucket'>;
  readonly treeBlobs: ClusterTreeBlobs;
}

/** Returns the part of the store that reads and accepts the files of workers. */
export function blobsForWorkers(
  { replication, treeBlobs }: BlobsForWorkersDependencies,
  { self, copies }: { readonly self: NodeId; readonly copies: number },
): WorkerBlobs {
  const proven = new ProvenReads({
    ...treeBlobs,
    addressOf: async (name) => (await replication.bucket?.addressOf(name)) ?? null,
  });
  const locations = new TreeLocations({ ...treeBlobs, bucket: () => replication.bucket });
  return {
    placement: async () => ({ self, holders: replication.holders.all(), copies }),
    readProven: (read) => proven.read(read),
    locateTree: (root) => locations.locate(root),
    putForWorker: (source, put) => putForWorker(source, replication.cluster, put),
    checkTree: (tree) => checkTree(treeBlobs, tree),
  };
}
