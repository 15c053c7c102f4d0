import { ONLY_RECORD_KEY } from '../../backups/backups.ts';
import { isCount, isId, isName, isPositive, isTime, listOf, orNull, shape, textUpTo } from '../../base/checks.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse, refuseOver } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import { type BucketRecord, type CatalogObject, DEFAULT_BUCKET_SPACE_BYTES } from '../../space/bucket.ts';
import { bucketOf, refuseOtherBucket, writableBucket } from '../cluster/bucket.ts';
import { DONE } from '../tables/change-set.ts';
import { defineLogCommand } from './definition.ts';

/** The maximum length of the encrypted credentials, which are four texts with the escapes of JSON, in base64. */
const SEALED_KEY_LENGTH = 16 * LIMITS.nameLength;
/** The maximum length with certificates, which need the feature `s3Settings`. */
const SEALED_LENGTH = SEALED_KEY_LENGTH + 3 * LIMITS.s3CaBundleLength;

/**
 * The step by which the round of garbage collection (`BucketRecord.round`) advances after a wrong clock has moved it
 * far into the future. Old rounds must still close then. The step is smaller than the time between two rounds, so the
 * clock catches up.
 */
const FUTURE_ROUND_STEP_MS = 60 * 60_000;

const NOT_WRITABLE = refuse('wrongState', 'the cluster may not write to a bucket: run quorate storage set');
const ROUND_CLOSED = refuse('wrongState', 'the upload to the bucket began too long ago, so its objects may be deleted');

const isCatalogObject = shape({ id: isId, sha256: isId, bytes: isCount });

/** Gives the cluster a bucket, or changes how it is reached. The proposing member has claimed the prefix. */
export const setBucket = defineLogCommand({
  kind: 'setBucket',
  fields: {
    address: isName,
    sealed: orNull(textUpTo(SEALED_LENGTH)),
    /** The space of the bucket in bytes, or null to keep the current value. */
    spaceBytes: orNull(isPositive),
  },
  feature: 'bucket',
  featuresOfFields: ({ sealed }) => [sealed !== null && sealed.length > SEALED_KEY_LENGTH && 's3Settings'],
  scope: 'admin',
  system: 'mayNot',
  audit: () => ({ action: 'setBucket', kind: 'storage', objects: [] }),
  apply(changes, { address, sealed, spaceBytes }) {
    const { state, now } = changes;
    if (state.cluster === null) return refuse('wrongState', 'there is no cluster yet');
    const refusal = refuseOtherBucket(state, address);
    if (refusal !== null) return refusal;
    const { clusterId } = state.cluster;
    const before = bucketOf(state) ?? {
      spaceBytes: DEFAULT_BUCKET_SPACE_BYTES,
      origin: clusterId,
      round: now.at,
      position: 0,
      checkpoint: null,
    };
    const settings = { address, sealed, spaceBytes: spaceBytes ?? before.spaceBytes, clusterId };
    changes.put(state.buckets, ONLY_RECORD_KEY, { ...before, ...settings });
    return DONE;
  },
});

/**
 * Appends a segment to the bucket's journal. Any member proposes this after it has written the segment and the objects
 * that the segment adds.
 */
export const appendBucketSegment = defineLogCommand({
  kind: 'appendBucketSegment',
  fields: { segment: isCatalogObject, round: isTime },
  feature: 'bucket',
  scope: null,
  system: 'may',
  apply(changes, { segment, round }) {
    const { state, now } = changes;
    const bucket = writableBucket(state);
    if (bucket === null) return NOT_WRITABLE;
    if (isClosed(bucket, round)) return ROUND_CLOSED;
    if (state.bucketSegments.size >= LIMITS.bucketSegments) {
      const limit = { name: 'bucketSegments', value: LIMITS.bucketSegments };
      return refuseOver('storageFull', limit, 'the journal of the bucket is full until the leader has shortened it');
    }
    const position = bucket.position + 1;
    changes.put(state.bucketSegments, String(position), { ...toStored(segment), position, at: now.at });
    changes.put(state.buckets, ONLY_RECORD_KEY, { ...bucket, position });
    return DONE;
  },
});

/**
 * Replaces the segments up to `position` by a checkpoint. The last of them has the id `segment`. The leader proposes
 * this.
 */
export const storeBucketCheckpoint = defineLogCommand({
  kind: 'storeBucketCheckpoint',
  fields: {
    position: isPositive,
    segment: isId,
    parts: listOf(LIMITS.bucketCheckpointParts, isCatalogObject),
    round: isTime,
  },
  feature: 'bucket',
  scope: null,
  system: 'may',
  apply(changes, { position, segment, parts, round }) {
    const { state } = changes;
    const bucket = writableBucket(state);
    if (bucket === null) return NOT_WRITABLE;
    if (isClosed(bucket, round)) return ROUND_CLOSED;
    if (state.bucketSegments.get(String(position))?.id !== segment)
      return refuse('wrongState', 'the journal of the bucket has a later checkpoint, or never had this segment');
    for (let replaced = (bucket.checkpoint?.position ?? 0) + 1; replaced <= position; replaced += 1)
      changes.put(state.bucketSegments, String(replaced), null);
    changes.put(state.buckets, ONLY_RECORD_KEY, {
      ...bucket,
      checkpoint: { position, segment, parts: parts.map(toStored) },
    });
    return DONE;
  },
});

/** Begins a new round. The leader proposes this before it collects garbage in the bucket. */
export const beginBucketRound = defineLogCommand({
  kind: 'beginBucketRound',
  fields: {},
  feature: 'bucket',
  scope: null,
  system: 'may',
  apply(changes) {
    const { state, now } = changes;
    const bucket = writableBucket(state);
    if (bucket === null) return NOT_WRITABLE;
    changes.put(state.buckets, ONLY_RECORD_KEY, { ...bucket, round: nextRound(bucket, now.at) });
    return DONE;
  },
});

/**
 * Returns the next round. The time of the cluster can be set back, but rounds cannot, because the objects of a closed
 * round may have been deleted.
 */
function nextRound({ round }: BucketRecord, now: Timestamp): Timestamp {
  return round > now + LIMITS.bucketUploadMs ? round + FUTURE_ROUND_STEP_MS : Math.max(round, now);
}

function isClosed(bucket: BucketRecord, round: Timestamp): boolean {
  return round < bucket.round - LIMITS.bucketUploadMs;
}

/** Copies only the known fields. The check of a command ignores further fields, which must not reach the state. */
function toStored({ id, sha256, bytes }: CatalogObject): CatalogObject {
  return { id, sha256, bytes };
}
