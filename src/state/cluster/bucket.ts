import { ONLY_RECORD_KEY } from '../../backups/backups.ts';
import { locationOf } from '../../backups/s3-address.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { type BucketRecord, type JournalView, PREVIOUS_BUCKET_KEY, type Segment } from '../../space/bucket.ts';
import type { ClusterState } from '../tables/state.ts';

export function bucketOf({ buckets }: Pick<ClusterState, 'buckets'>): BucketRecord | null {
  return buckets.get(ONLY_RECORD_KEY) ?? null;
}

/** Returns the bucket from which the cluster is moving its content, or null if it is not moving. */
export function previousBucketOf({ buckets }: Pick<ClusterState, 'buckets'>): BucketRecord | null {
  return buckets.get(PREVIOUS_BUCKET_KEY) ?? null;
}

/**
 * Returns the bucket, or null if there is none or the cluster may only read it. A recovered cluster may only read its
 * bucket until it has taken it over.
 */
export function writableBucket(state: Pick<ClusterState, 'buckets' | 'cluster'>): BucketRecord | null {
  const bucket = bucketOf(state);
  return bucket !== null && bucket.clusterId === state.cluster?.clusterId ? bucket : null;
}

/** Refuses to replace the bucket without a move, because the disks may have evicted content that only this bucket has. */
export function refuseOtherBucket(state: Pick<ClusterState, 'buckets'>, address: string): Refusal | null {
  const bucket = bucketOf(state);
  if (bucket === null || locationOf(bucket.address) === locationOf(address)) return null;
  const next = 'which cannot be replaced without a move: add --move';
  return refuse('conflict', `the cluster keeps its content in ${locationOf(bucket.address)}, ${next}`);
}

/**
 * Returns the bucket's checkpoint and the segments of the journal after it.
 * @param from the first position that is wanted
 */
export function journalOf(
  { bucketSegments }: Pick<ClusterState, 'bucketSegments'>,
  { round, checkpoint, position: last, movedIn, releasedIn, isHeld, completeSince }: BucketRecord,
  from: number,
): JournalView {
  const segments: Segment[] = [];
  for (let position = Math.max(from, (checkpoint?.position ?? 0) + 1); position <= last; position += 1) {
    const segment = bucketSegments.get(String(position));
    if (segment !== undefined) segments.push(segment);
  }
  return {
    round,
    checkpoint,
    segments,
    ...(movedIn !== undefined && { movedIn }),
    ...(releasedIn !== undefined && { releasedIn }),
    ...(isHeld && { isHeld }),
    ...(completeSince !== undefined && { completeSince }),
  };
}
