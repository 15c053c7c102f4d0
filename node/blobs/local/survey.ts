import { isNameKind, type SpaceUsage, type UsageKind } from '../../../src/space/kinds.ts';
import type { Age, SpaceHolding } from '../../../src/space/rule.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { NeededBlobs } from '../needed/needed-blobs.ts';
import type { BytesByPurpose } from '../needed/needs.ts';
import { keepingOf } from './stored-keeping.ts';
import type { BlobIndex, BlobUse } from './blob-index.ts';
import type { RecentBlobs } from './recent-blobs.ts';

const BLOCK_BYTES = 4096;

export interface SurveyDependencies {
  readonly index: Pick<BlobIndex, 'leastUsed' | 'blobs' | 'bytes'>;
  readonly needed: Pick<NeededBlobs, 'mark' | 'has' | 'forgetStale' | 'parts'>;
  readonly recent: Pick<RecentBlobs, 'has'>;
  /** Returns the maximum total size of this node's blobs. */
  readonly capacityBytes: () => number;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

/**
 * The blobs of one project, kind and age (a holding), as a survey has counted them. Evictions update `bytes` and
 * `from`.
 */
export interface SurveyedHolding extends SpaceHolding {
  bytes: number;
  /** No blob of the holding has an earlier last use, so a search for its oldest ones can begin here. */
  from: number;
}

/** The result of counting this node's blobs: what could give way at the time of the count. */
export interface Survey {
  /** An eviction adds a holding when it finds that a project's names of some kind are all recent. */
  readonly holdings: SurveyedHolding[];
  readonly usage: SpaceUsage;
  /** What the files of the blobs in the holdings occupy beyond their sizes, because a file takes whole blocks. */
  readonly paddingBytes: number;
  /** The number of bytes that were evicted since the survey. */
  evictedBytes: number;
  /** Whether names were deleted since the survey. Their blobs are in none of the holdings. */
  hasReleasedNames: boolean;
}

/**
 * Counts the blobs of this node by project, kind and age. That reads the whole index, so a large store is counted in
 * the background, and evictions use the previous result meanwhile.
 */
export class Surveyor {
  readonly #dependencies: SurveyDependencies;
  readonly #limits: BlobLimits;
  #last: Survey | null = null;
  #counting: Promise<Survey | null> | null = null;
  #isStopped = false;

  constructor(dependencies: SurveyDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /** Whether the store is so small that every eviction can wait for a new survey. */
  get isQuick(): boolean {
    return this.#dependencies.index.blobs <= this.#limits.quickSurveyBlobs;
  }

  /** Returns a survey without a long wait, or null while the needed blobs are unknown. */
  async available(): Promise<Survey | null> {
    if (this.isQuick) return await this.renewed();
    // The error of the background survey is ignored, because a failure of the index also fails the calling eviction.
    if (this.#last === null || this.#isOutdated(this.#last)) this.renewed().catch(() => undefined);
    // Until the first survey is complete, the least recently used blobs give way, whatever their project.
    return this.#last ?? (await this.#count(this.#limits.quickSurveyBlobs));
  }

  /** Returns a survey that is not outdated, however long that takes, or null while the needed blobs are unknown. */
  async current(): Promise<Survey | null> {
    return this.isQuick || this.#last === null || this.#isOutdated(this.#last) ? await this.renewed() : this.#last;
  }

  /** Starts a new survey, or joins the one in progress. Returns null while the needed blobs are unknown. */
  renewed(): Promise<Survey | null> {
    return (this.#counting ??= this.#renew().finally(() => (this.#counting = null)));
  }

  /** Returns the holding to which a blob belongs now, provided that it is not needed. */
  classify(blob: BlobUse): Omit<SpaceHolding, 'bytes'> {
    const { recent } = this.#dependencies;
    const now = this.#dependencies.now();
    const { project, kind, lastUse, keepUntil } = keepingOf(blob, now);
    const isKept = keepUntil !== null && kind !== 'buildCache';
    const wasUsedWithin = (ms: number): boolean => recent.has(blob.name, ms) || (!isKept && now - lastUse < ms);
    let age: Age = 'usual';
    if (wasUsedWithin(this.#limits.arrivingMs)) age = 'arriving';
    else if (wasUsedWithin(this.#limits.recentMs)) age = 'recent';
    else if (!isKept && kind !== 'buildCache') age = 'expired';
    return { project, kind, age };
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.allSettled([this.#counting]);
  }

  #isOutdated({ usage, evictedBytes }: Survey): boolean {
    const { index, now } = this.#dependencies;
    const { surveyPart, recentMs } = this.#limits;
    const written = index.bytes + evictedBytes - usage.bytes;
    return written >= usage.capacityBytes * surveyPart || now() - usage.countedAt >= recentMs;
  }

  async #renew(): Promise<Survey | null> {
    this.#dependencies.needed.forgetStale();
    const survey = await this.#count(Infinity);
    this.#last = survey ?? this.#last;
    return survey;
  }

  /**
   * Counts the blobs by holding.
   * @param most the count stops early after this many blobs that are not needed, and its result then leaves out named
   *   content, such as caches
   */
  async #count(most: number): Promise<Survey | null> {
    const { index, needed, capacityBytes, now } = this.#dependencies;
    const start = { capacityBytes: capacityBytes(), bytes: index.bytes, countedAt: now() };
    const holdings = new Map<string, SurveyedHolding>();
    let neededBytes = 0;
    let paddingBytes = 0;
    let counted = 0;
    let after: BlobUse | null = null;
    do {
      const page = await index.leastUsed({ limit: this.#limits.surveyBatch, after });
      if (this.#isStopped || !(await needed.mark())) return null;
      for (const blob of page.blobs) {
        if (needed.has(blob.name, blob.size)) {
          neededBytes += blob.size;
          continue;
        }
        const found = this.classify(blob);
        const holding = holdings.getOrInsertComputed(holdingKey(found), () => ({
          ...found,
          bytes: 0,
          from: blob.lastUse,
        }));
        holding.bytes += blob.size;
        if (blob.packed === undefined && !blob.inline)
          paddingBytes += Math.ceil(blob.size / BLOCK_BYTES) * BLOCK_BYTES - blob.size;
        counted += 1;
      }
      after = page.last;
    } while (after !== null && counted < most);
    const ofCluster = after === null ? needed.parts() : [];
    const parts = partsOnThisNode(ofCluster, neededBytes);
    const ofNames = [...parts.flatMap(usualHoldingsOf), ...ofCluster.flatMap(lastHoldingsOf)];
    const usage = { ...start, parts: usageOf([...holdings.values()], parts) };
    return {
      holdings: [...holdings.values(), ...ofNames],
      usage,
      paddingBytes,
      evictedBytes: 0,
      hasReleasedNames: false,
    };
  }
}

export function holdingKey({ project, kind, age }: Omit<SpaceHolding, 'bytes'>): string {
  return `${kind} ${age} ${project}`;
}

/**
 * Estimates this node's part of each need. The Bloom filter of `NeededBlobs` does not say what a blob is needed for, so
 * the needed bytes are divided in the same proportions as the needs of the whole cluster.
 */
function partsOnThisNode(parts: readonly BytesByPurpose[], neededBytes: number): readonly BytesByPurpose[] {
  const total = parts.reduce((sum, { bytes }) => sum + bytes, 0);
  const factor = Math.min(1, neededBytes / Math.max(1, total));
  return parts.map((part) => ({ ...part, bytes: Math.ceil(part.bytes * factor) }));
}

/** Returns the part of a need that gives way like any other content, if there is one. */
function usualHoldingsOf({ project, use, bytes, partAboveShare = 0 }: BytesByPurpose): readonly SurveyedHolding[] {
  if (!isNameKind(use)) return [];
  const part = use === 'replacedImages' ? partAboveShare : 1;
  return [{ project, kind: use, age: 'usual', bytes: Math.ceil(bytes * part), from: 0 }];
}

/**
 * Returns the replaced images that fit into their project's share. They count with their size in the whole cluster,
 * because the estimate for this node is too low if projects share layers, and a write would be refused although it fits.
 */
function lastHoldingsOf({ project, use, bytes, partAboveShare = 0 }: BytesByPurpose): readonly SurveyedHolding[] {
  if (use !== 'replacedImages') return [];
  return [{ project, kind: use, age: 'last', bytes: Math.floor(bytes * (1 - partAboveShare)), from: 0 }];
}

function usageOf(holdings: readonly SpaceHolding[], needed: readonly BytesByPurpose[]): SpaceUsage['parts'] {
  const parts = new Map<string, { readonly project: string; readonly kind: UsageKind; bytes: number }>();
  const add = (project: string, kind: UsageKind, bytes: number): void => {
    parts.getOrInsert(`${kind} ${project}`, { project, kind, bytes: 0 }).bytes += bytes;
  };
  for (const { project, kind, age, bytes } of holdings) add(project, age === 'expired' ? age : kind, bytes);
  for (const { project, use, bytes } of needed) {
    if (isNameKind(use)) add(project, use, bytes);
    else add(project, use === 'names' ? 'lasting' : 'work', bytes);
  }
  return [...parts.values()].filter(({ bytes }) => bytes > 0);
}
