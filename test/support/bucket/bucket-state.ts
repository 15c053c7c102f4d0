import type { BucketStatus } from '../../../node/blobs/index.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { TestReplica } from '../../src/builders.ts';

export const ADDRESS = 's3://bucket/prefix';

export function setBucket(some: Partial<Extract<Command, { kind: 'setBucket' }>> = {}): Command {
  return { kind: 'setBucket', address: ADDRESS, sealed: null, spaceBytes: null, ...some };
}

export function replicaAtLevel(level = LATEST_LEVEL): TestReplica {
  const replica = TestReplica.founded();
  for (let next = 2; next <= level; next += 1) replica.system({ kind: 'raiseLevel', level: next });
  return replica;
}

export function replicaWithBucket(): TestReplica {
  const replica = replicaAtLevel();
  replica.local(setBucket());
  return replica;
}

export function bucketStatus(some: Partial<BucketStatus> = {}): BucketStatus {
  const traffic = { requests: { get: 0, put: 0, list: 0, delete: 0 }, bytesWritten: 0, bytesRead: 0 };
  return {
    blobs: 0,
    bytes: 0,
    spaceBytes: 1,
    damagedBlobs: 0,
    uploadedUntil: null,
    failure: null,
    deletionPauses: [],
    ...traffic,
    ...some,
  };
}
