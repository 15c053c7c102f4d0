import { Semaphore } from '../../../src/async/semaphore.ts';
import { PINNABLE_KINDS, isNameKind } from '../../../src/space/kinds.ts';
import {
  type NameSelector,
  type ContentNeed,
  type BytesByPurpose,
  type NeededSize,
  type MeasurementMode,
  MEASUREMENT_MODES,
  type UnknownContent,
  RETENTION_PURPOSES,
} from './needs.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import { LayerUses } from './layer-uses.ts';
import { type AccountTotals, NeededSet, type NeededSetDependencies, type NeededTotals } from './needed-set.ts';

export interface NeededAccountDependencies extends NeededSetDependencies {
  /**
   * Returns the number of bytes that may be kept from eviction. Named content, such as images and caches, is protected
   * even beyond that budget.
   */
  readonly budget: () => number;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

/** A `NeededSet` is rebuilt once it counts this many more dropped needs than current ones, which limits its memory. */
const SURPLUS_DROPPED = 1000;

/**
 * The needs of one top-level project and of all projects below it. There is one `NeededSet` for each project and use.
 * What jobs need beyond the budget is "cut": it is not protected from eviction.
 *
 * A set outlasts its last need for a while, so that the next job of a chain reads only the folders that are new. Like
 * all dropped needs, an idle set makes the totals too high until an exact count.
 */
export class NeededAccount {
  readonly totals: AccountTotals = { bytes: 0, folders: 0, files: 0, layers: new LayerUses() };
  readonly #dependencies: NeededAccountDependencies;
  readonly #limits: BlobLimits;
  readonly #sets = new Map<string, NeededSet>();
  /** The sets without needs, and when they lost their last one. */
  readonly #idleSince = new Map<NeededSet, number>();
  readonly #lock = new Semaphore(1);
  /** Whether content that was cut may fit now, because a need was dropped or the budget has changed. */
  #mayFit = false;
  /**
   * If content exceeds the budget even after an exact count, an inexact read does not count it again before this time.
   */
  #cutUntil = Number.NEGATIVE_INFINITY;

  constructor(dependencies: NeededAccountDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  get isEmpty(): boolean {
    return this.#sets.size === 0;
  }

  add(need: ContentNeed): void {
    const open = (): NeededSet => new NeededSet(this.#dependencies, need, this.totals);
    const set = this.#sets.getOrInsertComputed(keyOfSet(need), open);
    this.#idleSince.delete(set);
    set.add(need);
  }

  /** Drops a need, and returns whether its blobs may have been marked. */
  drop(need: ContentNeed): boolean {
    const set = this.#sets.get(keyOfSet(need));
    if (set === undefined) return false;
    const wasRead = set.drop(need);
    const isStale = wasRead || set.dropped > 0;
    this.#mayFit ||= isStale;
    const isIdle = set.size === 0;
    if (isIdle) this.#idleSince.set(set, this.#dependencies.clock());
    if ((isIdle && !this.#isWorthRemembering(set)) || set.dropped > set.size + SURPLUS_DROPPED) this.#restart(set);
    return isStale;
  }

  restart(): void {
    for (const set of this.#sets.values()) this.#restart(set);
  }

  forgetIdle(): void {
    const idleUntil = this.#dependencies.clock() - this.#limits.neededIdleMs;
    for (const [set, since] of this.#idleSince) if (since <= idleUntil) this.#restart(set);
  }

  retryMissing(): void {
    for (const set of this.#sets.values()) set.retryMissing();
  }

  budgetChanged(): void {
    this.#mayFit = true;
    this.#cutUntil = Number.NEGATIVE_INFINITY;
  }

  /**
   * Reads the trees of new needs, and protects their blobs from eviction.
   * @throws Fault as `readFolder`
   */
  async read(precision: MeasurementMode): Promise<void> {
    const { clock } = this.#dependencies;
    const { uses, isExact }: { uses: readonly ContentNeed['use'][]; isExact: boolean } = MEASUREMENT_MODES[precision];
    await this.#lock.run(async () => {
      if (!isExact) {
        await this.#readNew(uses);
        if (!this.#mayFit || !this.#isCut() || clock() < this.#cutUntil) return;
      }
      const isCut = this.#mayFit && this.#isCut();
      for (const set of this.#sets.values()) {
        if (!isCut && !uses.includes(set.use)) continue;
        if (set.dropped > 0 || (isCut && set.isCut)) this.#restart(set);
        else set.retryMissing();
      }
      if (isCut) this.#mayFit = false;
      await this.#readNew(isCut ? RETENTION_PURPOSES : uses);
      // A set that has become idle meanwhile was counted although nothing needs it, so with an idle set the excess is
      // not certain.
      const isTooLarge = isCut && this.#isCut() && this.#idleSince.size === 0;
      this.#cutUntil = isTooLarge ? clock() + this.#limits.neededRetryMs : Number.NEGATIVE_INFINITY;
    });
  }

  /** Returns the size of the needed content, as far as it has been read. */
  size(precision: MeasurementMode): Omit<NeededSize, 'share'> {
    const { isExact } = MEASUREMENT_MODES[precision];
    const pinnable = this.#sets.values().filter(({ use }) => PINNABLE_KINDS.includes(use));
    const ofInputs = this.#sets.values().filter(({ use }) => use === 'inputs');
    const inputs = new Map(ofInputs.map(({ project, bytes }) => [project, bytes] as const));
    return {
      bytes: this.totals.bytes,
      inputs,
      hasTooManyEntries: this.#hasTooManyEntries(),
      isCrowdedByNames: this.isCrowdedByNames,
      pinnableBytes: pinnable.reduce((sum, set) => sum + (isExact ? this.#ownBytesOf(set) : set.bytes), 0),
    };
  }

  /**
   * Whether a limit on entries is exceeded, and content of the `NAME_KINDS`, such as caches, uses more than half of
   * that limit.
   */
  get isCrowdedByNames(): boolean {
    const isCrowded = (entries: 'folders' | 'files', limit: number): boolean =>
      this.totals[entries] > limit && this.#sumOf(entries, isNameKind) > limit / 2;
    return isCrowded('folders', this.#limits.projectFolders) || isCrowded('files', this.#limits.projectFiles);
  }

  /** The number of folders in content of the `NAME_KINDS`, such as caches. */
  get foldersOfNames(): number {
    return this.#sumOf('folders', isNameKind);
  }

  /** Returns each project and kind whose content of the `NAME_KINDS` has folders. */
  namesOfTrees(): readonly NameSelector[] {
    return [...this.#sets.values()].flatMap(({ project, use, folders }) =>
      isNameKind(use) && folders > 0 ? [{ project, kind: use }] : [],
    );
  }

  /**
   * Returns the size of each set, as far as it has been read.
   * @param share the maximum number of bytes that the projects may keep
   */
  parts(share: number): readonly BytesByPurpose[] {
    const parts = Array.from(this.#sets.values(), (set) => ({
      project: set.project,
      use: set.use,
      bytes: this.#storedBytesOf(set),
    }));
    const images = this.#sets.values().filter(({ use }) => use === 'replacedImages');
    const imageBytes = images.reduce((sum, set) => sum + this.#ownBytesOf(set), 0);
    const excess = Math.max(0, this.totals.bytes + imageBytes - share);
    const partAboveShare = Math.min(1, excess / Math.max(1, imageBytes));
    return parts.map((part) => (part.use === 'replacedImages' ? { ...part, partAboveShare } : part));
  }

  unknownContent(): Omit<UnknownContent, 'project'> {
    const sets = [...this.#sets.values()];
    return {
      hasUnreadFolders: sets.some((set) => set.hasUnreadFolders),
      missingFolders: sets.flatMap((set) => set.missingFolders),
    };
  }

  async #readNew(uses: readonly ContentNeed['use'][]): Promise<void> {
    for (const use of uses) {
      for (const set of this.#sets.values()) {
        while (set.use === use && !set.isRead) {
          if (set.isOfNames) await set.step(Infinity);
          else if (this.#hasTooManyEntries()) set.cut();
          else await set.step(this.#dependencies.budget());
        }
      }
    }
  }

  /**
   * Returns whether an idle set should be kept. It is not kept before `#cutUntil`, because it would use up the budget
   * that the next job needs, and no exact count would correct that.
   */
  #isWorthRemembering(set: NeededSet): boolean {
    return set.dropped > 0 && set.isWhole && this.#dependencies.clock() >= this.#cutUntil;
  }

  /** Makes a set forget what it has read, and removes it if it has no needs. */
  #restart(set: NeededSet): void {
    set.restart();
    if (this.#idleSince.delete(set)) this.#sets.delete(keyOfSet(set));
  }

  /** Returns the size of a set. For replaced images, it leaves out the layers of this account's lasting ones. */
  #ownBytesOf(set: NeededSet): number {
    if (set.use !== 'replacedImages') return set.bytes;
    return set.bytesWithLayers((hash) => (this.totals.layers.of(hash) > 0 ? 0 : 1));
  }

  /**
   * Returns the part of the store that a set accounts for. A layer is divided among the lasting images of all projects
   * that have it, or else among their replaced images. Deleting replaced images thus frees no more than their parts.
   */
  #storedBytesOf(set: NeededSet): number {
    const { names, replacedImages } = this.#dependencies.clusterLayers;
    return set.bytesWithLayers((hash) => {
      if (set.use === 'names') return 1 / names.of(hash);
      return names.of(hash) > 0 ? 0 : 1 / replacedImages.of(hash);
    });
  }

  #sumOf(amount: keyof NeededTotals, isCounted: (use: ContentNeed['use']) => boolean): number {
    return this.#sets.values().reduce((sum, set) => (isCounted(set.use) ? sum + set[amount] : sum), 0);
  }

  #isCut(): boolean {
    return this.#sets.values().some(({ isCut }) => isCut);
  }

  #hasTooManyEntries(): boolean {
    return this.totals.folders > this.#limits.projectFolders || this.totals.files > this.#limits.projectFiles;
  }
}

function keyOfSet({ use, project }: Pick<ContentNeed, 'use' | 'project'>): string {
  return `${use} ${project}`;
}
