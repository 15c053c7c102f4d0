import { ONLY_RECORD_KEY } from '../../backups/backups.ts';
import {
  isBoolean,
  isCount,
  isId,
  isName,
  isPositive,
  isTime,
  listOf,
  orNull,
  shape,
  textUpTo,
} from '../../base/checks.ts';
import { levelHas } from '../../base/features.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse, refuseOver } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import {
  type BucketRecord,
  type CatalogObject,
  DEFAULT_BUCKET_SPACE_BYTES,
  PREVIOUS_BUCKET_KEY,
} from '../../space/bucket.ts';
import { bucketOf, previousBucketOf, refuseOtherBucket, writableBucket } from '../cluster/bucket.ts';
import { type ChangeSet, DONE } from '../tables/change-set.ts';
import { levelOf } from '../tables/cluster-level.ts';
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

/** The number of deleted jobs whose outputs one command takes. */
export const RELEASES_PER_COMMAND = 1000;

const NOT_WRITABLE = refuse('wrongState', 'the cluster may not write to a bucket: run quorate storage set');
export const STILL_MOVING = refuse('conflict', 'the cluster is still moving its content: see quorate storage show');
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
    changes.put(state.buckets, ONLY_RECORD_KEY, { ...completeFromNow(changes), ...before, ...settings });
    return DONE;
  },
});

/**
 * Makes another bucket or endpoint the cluster's bucket, and keeps the present one for reading until the leader has
 * copied its content. The proposing member has claimed the new prefix.
 */
export const moveBucket = defineLogCommand({
  kind: 'moveBucket',
  fields: {
    address: isName,
    sealed: orNull(textUpTo(SEALED_LENGTH)),
    spaceBytes: orNull(isPositive),
    /** The `movedIn` of the bucket that the proposing member has seen, or 0. */
    after: isTime,
    /** Whether this leads back to the previous bucket. No other move may begin during a move. */
    isReturn: isBoolean,
  },
  feature: 'bucketMoves',
  scope: 'admin',
  system: 'mayNot',
  audit: () => ({ action: 'setBucket', kind: 'storage', objects: [] }),
  apply(changes, { address, sealed, spaceBytes, after, isReturn }) {
    const { state, now } = changes;
    const bucket = bucketOf(state);
    if (bucket === null || state.cluster === null) return refuse('wrongState', 'the cluster has no bucket');
    if ((bucket.movedIn ?? 0) !== after || (previousBucketOf(state) !== null && !isReturn)) return STILL_MOVING;
    // The new round closes all earlier ones, so an upload that still reaches the previous bucket is not committed.
    const round = Math.max(bucket.round + 1, now.at);
    const settings = {
      address,
      sealed,
      spaceBytes: spaceBytes ?? bucket.spaceBytes,
      clusterId: state.cluster.clusterId,
    };
    changes.put(state.buckets, PREVIOUS_BUCKET_KEY, { ...bucket, checkpoint: null });
    changes.put(state.buckets, ONLY_RECORD_KEY, { ...bucket, ...settings, round, movedIn: round });
    return DONE;
  },
});

/** Forgets the previous bucket. A member proposes this once the catalog refers to nothing that only that bucket has. */
export const endBucketMove = defineLogCommand({
  kind: 'endBucketMove',
  fields: { movedIn: isTime },
  feature: 'bucketMoves',
  scope: null,
  system: 'may',
  apply(changes, { movedIn }) {
    const { state } = changes;
    if (writableBucket(state)?.movedIn !== movedIn) return refuse('wrongState', 'another move has begun');
    if (previousBucketOf(state) !== null) changes.put(state.buckets, PREVIOUS_BUCKET_KEY, null);
    return DONE;
  },
});

/** Removes records of deleted outputs. The leader proposes this before it ends their retention in this round. */
export const beginBucketRelease = defineLogCommand({
  kind: 'beginBucketRelease',
  fields: { jobs: listOf(RELEASES_PER_COMMAND, isId), round: isTime },
  feature: 'bucketReleases',
  scope: null,
  system: 'may',
  apply(changes, { jobs, round }) {
    const { state } = changes;
    const bucket = writableBucket(state);
    if (bucket === null) return NOT_WRITABLE;
    if (round !== bucket.round) return refuse('wrongState', 'another round has begun');
    for (const job of jobs) if (state.deletedOutputs.has(job)) changes.put(state.deletedOutputs, job, null);
    changes.put(state.buckets, ONLY_RECORD_KEY, { ...bucket, releasedIn: round });
    return DONE;
  },
});

/** Records that the catalog has the retention of all jobs again, after the release in this round. */
export const endBucketRelease = defineLogCommand({
  kind: 'endBucketRelease',
  fields: { round: isTime },
  feature: 'bucketReleases',
  scope: null,
  system: 'may',
  apply(changes, { round }) {
    const bucket = writableBucket(changes.state);
    if (bucket === null) return NOT_WRITABLE;
    const { releasedIn, ...rest } = bucket;
    if (releasedIn !== round) return refuse('wrongState', 'another release has begun');
    changes.put(changes.state.buckets, ONLY_RECORD_KEY, rest);
    return DONE;
  },
});

/**
 * Begins or ends the deletion pause of a rebuilt catalog. Its end counts as a release, because the blobs that the
 * disks are still uploading lack their retention.
 */
export const setBucketHold = defineLogCommand({
  kind: 'setBucketHold',
  fields: { isHeld: isBoolean },
  feature: 'bucketReleases',
  scope: null,
  system: 'may',
  apply(changes, { isHeld }) {
    const { state, now } = changes;
    const bucket = bucketOf(state);
    if (bucket === null) return refuse('wrongState', 'the cluster has no bucket');
    const { isHeld: _, ...rest } = bucket;
    const fields = isHeld ? { isHeld } : { releasedIn: nextRound(bucket, now.at) };
    changes.put(state.buckets, ONLY_RECORD_KEY, { ...rest, ...fields });
    return DONE;
  },
});

/** Records that earlier outputs and logs may be absent. A member proposes this before they give way, or are given up. */
export const acceptBucketGaps = defineLogCommand({
  kind: 'acceptBucketGaps',
  fields: {},
  feature: 'bucketReleases',
  scope: null,
  system: 'may',
  apply(changes) {
    const bucket = writableBucket(changes.state);
    if (bucket === null) return NOT_WRITABLE;
    changes.put(changes.state.buckets, ONLY_RECORD_KEY, { ...bucket, ...completeFromNow(changes) });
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
    changes.put(state.buckets, ONLY_RECORD_KEY, {
      ...completeFromNow(changes),
      ...bucket,
      round: nextRound(bucket, now.at),
    });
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

function completeFromNow({ state, now }: ChangeSet): Pick<BucketRecord, 'completeSince'> {
  return levelHas(levelOf(state), 'bucketReleases') ? { completeSince: now.at } : {};
}

function isClosed(bucket: BucketRecord, round: Timestamp): boolean {
  return round < Math.max(bucket.round - LIMITS.bucketUploadMs, bucket.movedIn ?? 0);
}

/** Copies only the known fields. The check of a command ignores further fields, which must not reach the state. */
function toStored({ id, sha256, bytes }: CatalogObject): CatalogObject {
  return { id, sha256, bytes };
}
