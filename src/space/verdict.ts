// Whether a blob stays. Every remover gathers its facts and asks `verdictOn`; nothing else permits a removal.
// docs/internals/eviction.md explains the removers with a drawing.
import type { Timestamp } from '../base/time.ts';
import type { BlobKind } from './kinds.ts';

/** How long a blob is kept, as what and for whom. */
export interface Keeping {
  /** The project that the blob is charged to, or `NO_PROJECT`. */
  readonly project: string;
  readonly kind: BlobKind;
  /** The time of the last use. Uses are not recorded during a retention, so it is then the present time. */
  readonly lastUse: Timestamp;
  /** The end of the retention, or null if the blob has none or it is over. */
  readonly keepUntil: Timestamp | null;
}

/**
 * Whether unfinished work or a name refers to a blob.
 * - `overShare`: it does, but the project keeps more than its share or quota, so the blob may give way.
 * - `unknown`: a folder that might refer to the blob has not been read.
 */
export type Need = 'needed' | 'overShare' | 'unknown' | 'none';

/** What the catalog of the bucket says about a blob. */
export interface Listing {
  readonly keeping: Keeping;
  readonly condemnedAt: Timestamp | null;
  readonly isDamaged: boolean;
}

/**
 * What this member has seen of a blob's object at the present endpoint.
 * - `seen`: it has just read the end of the blob there.
 * - `seenBeforeOutage`: the bucket does not answer, but had the object whole and has lost nothing as far as is known.
 */
export type Evidence = 'seen' | 'seenBeforeOutage' | 'none';

/** The rule for space has chosen a blob in a full store: a disk of a cluster without a bucket, or the bucket. */
interface Eviction {
  readonly remover: 'eviction';
  readonly need: Need;
  /** Whether each other member that should have a copy has one, or is nearly full too. */
  readonly areOtherCopiesPlaced: boolean;
  /** Whether a client has stored or found the blob since it was chosen for removal. */
  readonly wasJustUsed: boolean;
}

/** A member has a copy that other members should hold. */
interface Surplus {
  readonly remover: 'surplus';
  readonly keeping: Keeping;
  readonly size: number;
  readonly need: Need;
  readonly hasBucket: boolean;
  /** Whether all members that should hold the blob have promised to keep their copies. */
  readonly areHoldersConfirmed: boolean;
  /** Whether this member has promised the same to another one. */
  readonly isPinned: boolean;
}

/** A disk that is a cache of the bucket needs room. */
interface DiskCache {
  readonly remover: 'diskCache';
  readonly keeping: Keeping;
  readonly listing: Listing | null;
  /** Whether the blob has been listed for so long that no member can still call it absent. */
  readonly isSettled: boolean;
  readonly evidence: Evidence;
  readonly wasJustUsed: boolean;
}

/** The leader looks for listed blobs whose time is over. */
interface Expiry {
  readonly remover: 'expiry';
  readonly keeping: Keeping;
  readonly need: Need;
}

/** The leader looks at a condemned blob, which it would drop from the catalog. */
interface Condemned {
  readonly remover: 'condemned';
  readonly condemnedAt: Timestamp;
  readonly need: Need;
  /** False while the catalog may lack the retention of a job. */
  readonly isRetentionKnown: boolean;
}

/** A member still has a copy of a blob that was dropped from the catalog. */
interface Dropped {
  readonly remover: 'dropped';
  readonly keeping: Keeping;
  readonly condemnedAt: Timestamp;
  readonly wasJustUsed: boolean;
}

/** The leader has found an object in the bucket. */
interface StoredObject {
  readonly remover: 'object';
  /** Whether the catalog or the journal refers to the object. */
  readonly isReferenced: boolean;
  /** The round in which its upload began. `now` must be the current round. */
  readonly round: Timestamp;
}

export type Facts = Eviction | Surplus | DiskCache | Expiry | Condemned | Dropped | StoredObject;

export type ReasonToStay =
  | 'needed'
  | 'needsUnknown'
  | 'justUsed'
  | 'inUse'
  | 'retained'
  | 'spare'
  | 'pinned'
  | 'unconfirmed'
  | 'notInBucket'
  | 'damagedInBucket'
  | 'unrecordedUse'
  | 'unrecordedRetention'
  | 'unsettled'
  | 'wrongClock'
  | 'inGrace'
  | 'referenced'
  | 'uploadOpen';

export type ReasonToGo = 'givesWay' | 'heldByOthers' | 'inBucket' | 'expired' | 'graceOver' | 'dropped' | 'garbage';

/**
 * The answer, with its reason. `unconfirmed` is given only if nothing else keeps the blob, so a remover can find out
 * first which blobs are worth a request to other members or to the bucket.
 */
export type BlobVerdict =
  | { readonly stays: true; readonly reason: ReasonToStay }
  | { readonly stays: false; readonly reason: ReasonToGo };

/** The limits have the same meaning as in `BLOB_LIMITS`. */
export interface VerdictLimits {
  readonly surplusAfterMs: number;
  readonly spareCopyBytes: number;
  readonly bucketUseEveryMs: number;
  readonly bucketIdleMs: number;
  readonly bucketGraceMs: number;
  readonly bucketUploadMs: number;
}

export function verdictOn(facts: Facts, now: Timestamp, limits: VerdictLimits): BlobVerdict {
  switch (facts.remover) {
    case 'eviction':
      return onEviction(facts);
    case 'surplus':
      return onSurplus(facts, now, limits);
    case 'diskCache':
      return onDiskCache(facts, limits);
    case 'expiry':
      return onExpiry(facts, now, limits);
    case 'condemned':
      return onCondemned(facts, now, limits);
    case 'dropped':
      return onDropped(facts, limits);
    case 'object':
      return onObject(facts, now, limits);
  }
}

/**
 * Returns why the catalog does not cover a copy on a disk, or null if it promises to keep the blob at least as long as
 * the copy does.
 */
export function whyUncovered(
  copy: Keeping,
  listing: Listing | null,
  limits: Pick<VerdictLimits, 'bucketUseEveryMs'>,
): ReasonToStay | null {
  if (listing === null) return 'notInBucket';
  if (listing.isDamaged) return 'damagedInBucket';
  if (listing.condemnedAt !== null) return wasUsedSince(copy, listing.condemnedAt, limits) ? 'unrecordedUse' : null;
  return (copy.keepUntil ?? 0) > (listing.keeping.keepUntil ?? 0) ? 'unrecordedRetention' : null;
}

/** Returns the time from which a blob counts as unused. */
export function idleFrom({ keepUntil, lastUse }: Keeping): Timestamp {
  return keepUntil ?? lastUse;
}

function onEviction({ need, areOtherCopiesPlaced, wasJustUsed }: Eviction): BlobVerdict {
  if (need === 'needed') return stays('needed');
  if (need === 'unknown') return stays('needsUnknown');
  if (wasJustUsed) return stays('justUsed');
  return areOtherCopiesPlaced ? goes('givesWay') : stays('unconfirmed');
}

function onSurplus(facts: Surplus, now: Timestamp, { surplusAfterMs, spareCopyBytes }: VerdictLimits): BlobVerdict {
  const { keeping, size, need, hasBucket, areHoldersConfirmed, isPinned } = facts;
  if (keeping.keepUntil === null) {
    if (now - keeping.lastUse < surplusAfterMs) return stays('inUse');
    // A small copy lets the member answer cache hits alone. It stays as long as an eviction could free its space.
    if (size <= spareCopyBytes && need === 'none') return stays('spare');
  } else if (hasBucket) {
    // This copy may be the only one with the retention, which the bucket has yet to learn.
    return stays('unrecordedRetention');
  }
  if (isPinned) return stays('pinned');
  return areHoldersConfirmed ? goes('heldByOthers') : stays('unconfirmed');
}

function onDiskCache(facts: DiskCache, limits: VerdictLimits): BlobVerdict {
  const { keeping, listing, isSettled, evidence, wasJustUsed } = facts;
  const uncovered = whyUncovered(keeping, listing, limits);
  if (uncovered !== null) return stays(uncovered);
  if (!isSettled) return stays('unsettled');
  if (wasJustUsed) return stays('justUsed');
  return evidence === 'none' ? stays('unconfirmed') : goes('inBucket');
}

function onExpiry({ keeping, need }: Expiry, now: Timestamp, { bucketIdleMs }: VerdictLimits): BlobVerdict {
  if (keeping.keepUntil !== null) return stays('retained');
  if (now < keeping.lastUse + bucketIdleMs) return stays('inUse');
  // Shares and quotas only decide what gives way in a full bucket.
  if (need === 'needed' || need === 'overShare') return stays('needed');
  return need === 'unknown' ? stays('needsUnknown') : goes('expired');
}

function onCondemned(
  { condemnedAt, need, isRetentionKnown }: Condemned,
  now: Timestamp,
  limits: VerdictLimits,
): BlobVerdict {
  if (need === 'needed') return stays('needed');
  if (condemnedAt > now + limits.bucketUseEveryMs) return stays('wrongClock');
  if (now < condemnedAt + limits.bucketGraceMs) return stays('inGrace');
  return need === 'unknown' || !isRetentionKnown ? stays('needsUnknown') : goes('graceOver');
}

function onDropped({ keeping, condemnedAt, wasJustUsed }: Dropped, limits: VerdictLimits): BlobVerdict {
  if (wasUsedSince(keeping, condemnedAt, limits)) return stays('unrecordedUse');
  return wasJustUsed ? stays('justUsed') : goes('dropped');
}

function onObject(
  { isReferenced, round }: StoredObject,
  now: Timestamp,
  { bucketUploadMs }: VerdictLimits,
): BlobVerdict {
  if (isReferenced) return stays('referenced');
  // The state refuses new references to objects of closed rounds, so such an object is never referred to again.
  return round < now - bucketUploadMs ? goes('garbage') : stays('uploadOpen');
}

/** The margin allows for the clocks of other members, and for uses that the index of a disk does not record. */
function wasUsedSince(
  copy: Keeping,
  time: Timestamp,
  { bucketUseEveryMs }: Pick<VerdictLimits, 'bucketUseEveryMs'>,
): boolean {
  return idleFrom(copy) >= time - bucketUseEveryMs;
}

function stays(reason: ReasonToStay): BlobVerdict {
  return { stays: true, reason };
}

function goes(reason: ReasonToGo): BlobVerdict {
  return { stays: false, reason };
}
