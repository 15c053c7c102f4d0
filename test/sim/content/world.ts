import { BLOB_LIMITS, type BlobLimits } from '../../../node/blobs/bytes/limits.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import type { Chance } from '../support/chance.ts';
import type { EventLoop } from '../support/event-loop.ts';
import type { Tally } from '../support/tally.ts';
import type { Trace } from '../support/trace.ts';

export const MEMBERS_MAX = 5;
const COPIES = [1, 2, 2, 2, 3];
/** During the faults, some messages and disk operations take up to this long. */
const SLOW_MS = 3000;
/** Every seed that is a multiple of this has a bucket. */
const BUCKET_SEEDS = 4;
/** Every seed that leaves this remainder after a division by 8 has a bucket that lies. */
const LYING_SEEDS = { of: 8, remainder: 2 };

/** What a seed selects for its whole run. Times are means. */
export interface Profile {
  readonly members: number;
  readonly copies: number;
  readonly networkMs: number;
  readonly diskMs: number;
  /** Until a member learns of a change of the membership or of a connection. */
  readonly lagMs: number;
  /** The part of the delays that are much longer. */
  readonly slowPart: number;
  /** The part of the events of a storm that are faults and not requests. */
  readonly faultPart: number;
  readonly limits: BlobLimits;
  readonly bucket: BucketProfile | null;
}

export interface BucketProfile {
  /** When the operator sets it, during the first storm. Null: the cluster has it from the start. */
  readonly givenAfterMs: number | null;
  /** In a bucket that is too small, all blobs that no job needs give way. */
  readonly spaceBytes: number;
  /** During a storm, the time between two evictions that empty a disk as far as they can. */
  readonly evictionMs: number;
  /** Whether the bucket loses objects, and has a second writer. */
  readonly lies: boolean;
}

/** What all parts of one run share. */
export interface World {
  readonly loop: EventLoop;
  readonly chance: Chance;
  readonly trace: Trace;
  readonly profile: Profile;
  readonly faults: Tally;
  readonly tally: Tally;
  phase: 'calm' | 'storm';
}

export function profileOf(seed: number, chance: Chance): Profile {
  const profile = profileWithoutBucket(chance);
  const lies = seed % LYING_SEEDS.of === LYING_SEEDS.remainder;
  if (seed % BUCKET_SEEDS !== 0 && !lies) return profile;
  const bucket = {
    givenAfterMs: chance.happens(0.5) ? null : chance.between(0, 25_000),
    spaceBytes: chance.pick([Infinity, Infinity, 200]),
    // Copies must stay on the disks for a while, or the bucket would rarely lose a blob of which one is left.
    evictionMs: chance.pick(lies ? [3000, 20_000] : [300, 3000]),
    lies,
  };
  // Slow disks would stretch the time between the evidence and a removal, during which a loss is excused.
  const slowPart = lies ? 0 : profile.slowPart;
  return {
    ...profile,
    bucket,
    slowPart,
    limits: {
      ...profile.limits,
      ...bucketLimitsOf(chance),
      ...(lies && { bucketRoundMs: chance.pick([3000, 25_000]) }),
    },
  };
}

/** Days become seconds, so that a blob can be uploaded, condemned, saved and deleted during one storm. */
function bucketLimitsOf(chance: Chance): Partial<BlobLimits> {
  return {
    bucketIdleMs: chance.pick([2000, 15_000]),
    bucketGraceMs: 15_000,
    bucketUploadMs: chance.pick([5000, 20_000]),
    bucketUseEveryMs: 4000,
    bucketRoundMs: chance.pick([3000, 8000]),
    bucketCollectEveryMs: 3000,
    bucketTickMs: 500,
    bucketDelayMs: chance.pick([2000, 8000]),
    bucketTakeOverMs: 8000,
    bucketFullSweepMs: 30_000,
    bucketOwnerCheckMs: 30_000,
    bucketAnswerMs: 8000,
    bucketEvidenceMs: 1000,
    bucketRefusedMs: 10_000,
    bucketUnansweredGapMs: 40_000,
    bucketPackBytes: 200,
    bucketPackCacheBytes: 400,
    bucketSegmentCacheBytes: chance.pick([500, BLOB_LIMITS.bucketSegmentCacheBytes]),
    bucketSegmentChanges: chance.pick([8, BLOB_LIMITS.bucketSegmentChanges]),
    bucketJournalSegments: 8,
    bucketCheckpointPartBlobs: 8,
    surveyBatch: chance.pick([8, BLOB_LIMITS.surveyBatch]),
  };
}

function profileWithoutBucket(chance: Chance): Profile {
  return {
    bucket: null,
    members: chance.whole(1, MEMBERS_MAX),
    copies: chance.pick(COPIES),
    networkMs: chance.pick([1, 10, 50]),
    diskMs: chance.pick([1, 10, 50]),
    lagMs: chance.pick([10, 300, 2000]),
    slowPart: chance.pick([0, 0.01, 0.05]),
    faultPart: chance.pick([0.05, 0.12, 0.25]),
    // Sizes and the longest times are scaled down, so that a short run with a few small blobs takes every path.
    limits: {
      ...BLOB_LIMITS,
      shortBytes: 32,
      spareCopyBytes: 32,
      reviewBatch: chance.pick([8, 512]),
      goneAfterMs: chance.pick([3000, BLOB_LIMITS.goneAfterMs]),
      surplusAfterMs: chance.pick([1000, 20_000]),
      reviewEveryMs: chance.pick([20_000, BLOB_LIMITS.reviewEveryMs]),
      leavingMs: 60_000,
      repairYieldMs: 20,
    },
  };
}

export function delayOf({ chance, profile, phase }: World, meanMs: number): number {
  const isSlow = phase === 'storm' && chance.happens(profile.slowPart);
  return isSlow ? chance.between(0, SLOW_MS) : chance.exponential(meanMs);
}

/** The name of a blob in the trace. */
export function labelOf({ hash }: BlobName): string {
  return hash.slice(0, 6);
}
