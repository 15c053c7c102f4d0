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

export function profileOf(chance: Chance): Profile {
  return {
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
