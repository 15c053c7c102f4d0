import type { BlobName } from '../../../src/content/cas/digest.ts';
import { isNameKind, type NameKind, type SpaceUsage } from '../../../src/space/kinds.ts';
import { chooseLosses, type SpaceLoss } from '../../../src/space/rule.ts';
import { type Need, type BlobVerdict, verdictOn } from '../../../src/space/verdict.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { Shortage } from '../bytes/space.ts';
import type { NeededBlobs } from '../needed/needed-blobs.ts';
import type { BlobUse, UsedBlob } from './blob-index.ts';
import type { BlobRow } from './index-format.ts';
import { holdingKey, type Survey, type SurveyDependencies, type SurveyedHolding, Surveyor } from './survey.ts';

/**
 * Deletes a project's least recently used named content of one kind, such as its caches.
 * @param part the fraction of their bytes to release, above 0 and up to 1
 * @param unusedMs names that were used within this time are spared; default: none are
 * @returns whether any name was deleted. The needed blobs are updated before the call resolves
 */
export type ReleaseNames = (project: string, kind: NameKind, part: number, unusedMs?: number) => Promise<boolean>;

/** What only the store knows about a copy, at the moment of its removal. */
export interface CopyState extends Pick<BlobRow, 'size' | 'lastUse'> {
  readonly isPinned: boolean;
  readonly wasUsedDuringEviction: boolean;
}

/** Completes a remover's facts with the state of the copy, and returns the result of `verdictOn`. */
export type JudgeCopy = (copy: CopyState) => BlobVerdict;

export interface EvictionDependencies extends SurveyDependencies {
  readonly needed: SurveyDependencies['needed'] & Pick<NeededBlobs, 'crowding'>;
  readonly quotas: () => NeededBlobs['quotas'];
  /** Returns for each blob whether its other copies are where they should be, so that this copy may be evicted. */
  readonly mayEvict: (names: readonly BlobName[]) => Promise<readonly boolean[]>;
  /** Removes a blob, as `LocalStore.remove` does. */
  readonly remove: (name: BlobName, judge: JudgeCopy) => Promise<boolean>;
  readonly releaseNames: ReleaseNames;
}

/** The fraction of named content, such as caches, that is deleted in one step when it has too many files or folders. */
const CROWDING_PART = 1 / 2;

/** Frees space. `chooseLosses` decides which holdings give way, and `verdictOn` whether each of their blobs may. */
export class Eviction {
  readonly #dependencies: EvictionDependencies;
  readonly #limits: BlobLimits;
  readonly #surveyor: Surveyor;
  /** After an attempt that freed nothing, no other is made before this time. */
  #pausedUntil = 0;
  #evicted = 0;

  constructor(dependencies: EvictionDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
    this.#surveyor = new Surveyor(dependencies, limits);
  }

  /** The number of blobs that were evicted since the start. */
  get evicted(): number {
    return this.#evicted;
  }

  /**
   * Returns what the blobs are used for, or null while the needed blobs are unknown. For a large store this can take
   * minutes.
   */
  async usage(): Promise<SpaceUsage | null> {
    return (await this.#surveyor.current())?.usage ?? null;
  }

  async stop(): Promise<void> {
    await this.#surveyor.stop();
  }

  /** Returns whether some content may give way, but too little to end a shortage. */
  async fallsShortOf({ least, isOnDisk }: Shortage): Promise<boolean> {
    if (this.#dependencies.now() < this.#pausedUntil) return false;
    await this.releaseCrowding();
    const offeredBy = ({ holdings, paddingBytes }: Survey): number =>
      sumOfBytes(holdings) + (isOnDisk ? paddingBytes : 0);
    const earlier = await this.#surveyor.available();
    if (earlier === null || offeredBy(earlier) >= least) return false;
    // An earlier survey may lack what can give way by now.
    const survey = this.#surveyor.isQuick ? earlier : await this.#surveyor.renewed();
    const offered = survey === null ? 0 : offeredBy(survey);
    return offered > 0 && offered < least;
  }

  /**
   * Evicts blobs to end a shortage. Calls must not overlap.
   * @returns the number of bytes freed, which is less than requested if the remaining blobs must stay
   */
  async free({ bytes, least }: Shortage): Promise<number> {
    const { capacityBytes, quotas, now } = this.#dependencies;
    if (now() < this.#pausedUntil) return 0;
    await this.releaseCrowding();
    let freed = 0;
    let survey = await this.#surveyor.available();
    // An earlier survey may lack what can give way by now, so only a new one can show that a put must be refused,
    // or that replaced images are next.
    let isNew = this.#surveyor.isQuick;
    while (survey !== null && freed < bytes) {
      const chosen = chooseLosses(holdingsToOffer(survey), {
        bytes: bytes - freed,
        least: least - freed,
        capacityBytes: capacityBytes(),
        lastingBytes: sumOfBytes(survey.usage.parts.filter(({ kind }) => kind === 'lasting')),
        quotas: quotas(),
      });
      const losses = isNew ? chosen : chosen.filter(({ holding }) => holding.age !== 'last');
      freed += await this.#applyLosses(survey, losses, bytes - freed);
      isNew &&= !survey.hasReleasedNames;
      const isExhausted = losses.length === 0;
      if (isExhausted && (isNew || freed >= least)) break;
      if (isExhausted || (!isNew && this.#surveyor.isQuick)) {
        survey = await this.#surveyor.renewed();
        isNew = true;
      }
    }
    if (freed === 0) this.#pausedUntil = now() + this.#limits.evictionPauseMs;
    return freed;
  }

  /**
   * Deletes named content, such as caches, while it has more files or folders than a node tracks. Such an excess leaves
   * the inputs of jobs unprotected, or prevents all evictions.
   */
  async releaseCrowding(): Promise<void> {
    const { needed, releaseNames } = this.#dependencies;
    await needed.mark();
    let isReleased = true;
    while (isReleased && needed.crowding().length > 0) {
      // The counts may include content that is already deleted, so they are computed again.
      needed.forgetStale();
      await needed.mark();
      isReleased = false;
      for (const { project, kind } of needed.crowding()) {
        if (await releaseNames(project, kind, CROWDING_PART)) isReleased = true;
      }
    }
  }

  /**
   * Carries out the losses in order, and returns the number of bytes freed. Stops once the wanted bytes are free, or
   * once names were deleted, because only a new survey finds their blobs.
   */
  async #applyLosses(survey: Survey, losses: readonly SpaceLoss<SurveyedHolding>[], wanted: number): Promise<number> {
    let bytes = 0;
    for (const loss of losses) {
      if (bytes >= wanted) break;
      const { kind } = loss.holding;
      if (isNameKind(kind)) {
        if (!(await this.#release(survey, loss, kind))) continue;
        survey.hasReleasedNames = true;
        break;
      }
      const freed = await this.#evict(loss);
      survey.evictedBytes += freed;
      bytes += freed;
    }
    return bytes;
  }

  async #release(survey: Survey, { holding, bytes }: SpaceLoss<SurveyedHolding>, kind: NameKind): Promise<boolean> {
    const ofKind = survey.holdings.filter((other) => other.project === holding.project && other.kind === kind);
    const total = sumOfBytes(ofKind);
    const part = Math.max(bytes / total, this.#limits.releasedPart);
    // Deleting names frees nothing before the next survey. The holdings therefore count as empty, or they would be
    // chosen again until all their names are gone.
    for (const emptied of ofKind) emptied.bytes = 0;
    const { releaseNames } = this.#dependencies;
    const hasImages = survey.holdings.some((other) => other.age === 'last' && other.bytes > 0);
    if (!hasImages || holding.age !== 'usual' || kind === 'replacedImages')
      return await releaseNames(holding.project, kind, part);
    // Replaced images outlast only old content, but a survey does not know the age of names.
    if (await releaseNames(holding.project, kind, part, this.#limits.recentMs)) return true;
    survey.holdings.push({ ...holding, age: 'recent', bytes: total });
    return false;
  }

  /**
   * Evicts the oldest blobs of a holding, and returns the number of bytes freed. A holding with too few blobs that may
   * be evicted counts as empty afterwards.
   */
  async #evict({ holding, bytes }: SpaceLoss<SurveyedHolding>): Promise<number> {
    const { index, needed } = this.#dependencies;
    const key = holdingKey(holding);
    const where = (use: BlobUse): boolean => holdingKey(this.#surveyor.classify(use)) === key;
    let freed = 0;
    let after: BlobUse | null = null;
    do {
      const page = await index.leastUsed({ limit: this.#limits.evictionBatch, after, from: holding.from, where });
      if (!(await needed.mark())) break;
      const left = page.blobs.filter(({ name, size }) => !needed.has(name, size));
      while (left.length > 0 && freed < bytes) {
        freed += await this.#evictFrom(takeEnough(left, bytes - freed), holding, bytes - freed);
      }
      after = page.last;
    } while (after !== null && freed < bytes);
    holding.bytes = freed < bytes ? 0 : Math.max(0, holding.bytes - freed);
    return freed;
  }

  async #evictFrom(blobs: readonly UsedBlob[], holding: SurveyedHolding, bytes: number): Promise<number> {
    const { needed, mayEvict, remove, now } = this.#dependencies;
    const placed = await mayEvict(blobs.map(({ name }) => name));
    let freed = 0;
    for (const [at, { name, size, lastUse }] of blobs.entries()) {
      if (freed >= bytes) break;
      // A job that needs the blob may have arrived in the meantime.
      let need: Need = 'unknown';
      if (await needed.mark()) need = needed.has(name, size) ? 'needed' : 'none';
      const facts = { remover: 'eviction', need, areOtherCopiesPlaced: placed[at] === true } as const;
      const judge = (wasJustUsed: boolean): BlobVerdict => verdictOn({ ...facts, wasJustUsed }, now(), this.#limits);
      if (judge(false).stays || !(await remove(name, (copy) => judge(copy.wasUsedDuringEviction)))) continue;
      holding.from = lastUse;
      freed += size;
      this.#evicted += 1;
    }
    return freed;
  }
}

/**
 * Returns the holdings that may give way now. The blobs of deleted names must be evicted before recent blobs, even if
 * that means waiting for the survey that finds them.
 */
function holdingsToOffer({ holdings, hasReleasedNames }: Survey): readonly SurveyedHolding[] {
  return hasReleasedNames ? holdings.filter(({ age }) => age === 'expired' || age === 'usual') : holdings;
}

function sumOfBytes(parts: readonly { readonly bytes: number }[]): number {
  return parts.reduce((sum, { bytes }) => sum + bytes, 0);
}

/**
 * Removes and returns enough blobs from the front of the list for twice the required bytes, because some of them may
 * have to stay.
 */
function takeEnough(blobs: UsedBlob[], bytes: number): readonly UsedBlob[] {
  let sum = 0;
  const last = blobs.findIndex(({ size }) => (sum += size) >= bytes * 2);
  return blobs.splice(0, last === -1 ? blobs.length : last + 1);
}
