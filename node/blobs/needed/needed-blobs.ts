import type { Logger } from 'pino';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { toRejection } from '../../../src/base/refusal.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import { decodeDirectory } from '../../../src/content/cas/directory.ts';
import { topLevelOf } from '../../../src/projects/project-settings.ts';
import type { LimitFill, KeptContent } from '../../../src/state/index.ts';
import { createLru } from '../../platform/lru.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import { ArrivingTrees } from './arriving-trees.ts';
import { newClusterLayers } from './layer-uses.ts';
import { NeededAccount } from './needed-account.ts';
import type { NeededSetDependencies } from './needed-set.ts';
import {
  mayUseAllBlobSpace,
  type NameSelector,
  type ContentNeed,
  type NeededChange,
  type BytesByPurpose,
  type NeededSize,
  type MeasurementMode,
  refuseOverSpace,
  type StorageLimits,
  type UnknownContent,
} from './needs.ts';

export interface NeededBlobsDependencies {
  /**
   * Reads a folder from any member.
   * @throws Rejection when no member has it; Fault when that is unknown
   */
  readonly read: (name: BlobName) => Promise<Uint8Array>;
  /**
   * Returns the size of a blob, or null if no member has it.
   * @throws Fault when that is unknown
   */
  readonly stat: (name: BlobName) => Promise<{ readonly size: number } | null>;
  /** Returns the total size of the distinct blobs that the whole cluster can store. */
  readonly space: () => number;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

/** The number of sizes of single blobs that are cached, because other members may have to be asked for them. */
const KNOWN_SIZES = 100_000;

const NOTHING_NEEDED: Omit<NeededSize, 'share'> = {
  bytes: 0,
  inputs: new Map(),
  hasTooManyEntries: false,
  isCrowdedByNames: false,
  pinnableBytes: 0,
};

/**
 * The blobs that projects keep from eviction, and their size. A blob is protected by marking it, which adds it to a
 * Bloom filter. Trees are read only when something is to be evicted or measured. Unneeded blobs may be marked too, but
 * a project that is within its limits has all its needed blobs marked.
 */
export class NeededBlobs {
  readonly arriving = new ArrivingTrees();
  readonly #dependencies: NeededBlobsDependencies;
  readonly #limits: BlobLimits;
  /** The account of each top-level project. */
  readonly #accounts = new Map<string, NeededAccount>();
  /** Accounts that may have something to mark. */
  readonly #changed = new Set<NeededAccount>();
  readonly #sizes = createLru<string, number>(KNOWN_SIZES);
  #layers = newClusterLayers();
  #storage: StorageLimits = { quotas: new Map(), exempt: 'none' };
  /** False until the first `all` change arrives. */
  #isKnown = false;
  #reviewedAt = Number.NEGATIVE_INFINITY;
  #marks: BloomFilter | null = null;
  /** The blobs that jobs need beyond the share or the quota of their project. */
  #overBudgetMarks: BloomFilter | null = null;
  #isStale = false;
  /** Whether the Bloom filters were cleared, and not all needed blobs have been marked again. */
  #isIncomplete = false;
  /** Serialises calls of `mark`, because a second caller must wait for the accounts that the first is still reading. */
  readonly #marking = new Semaphore(1);

  constructor(dependencies: NeededBlobsDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  get quotas(): StorageLimits['quotas'] {
    return this.#storage.quotas;
  }

  /** The size of what all projects keep, as far as it has been read. A layer that they share counts once. */
  get keptBytes(): number {
    const sum = this.#accounts
      .values()
      .reduce((all, { totals }) => all + totals.bytes + totals.layers.repeatedBytes, 0);
    return sum - this.#layers.names.repeatedBytes;
  }

  change(change: NeededChange): void {
    switch (change.kind) {
      case 'all':
        this.#accounts.clear();
        this.#changed.clear();
        // The old accounts may still be reading, and keep the old counts.
        this.#layers = newClusterLayers();
        this.#isKnown = true;
        this.#isStale = true;
        for (const need of change.needed) this.#add(need);
        return;
      case 'some':
        for (const need of change.added) this.#add(need);
        for (const need of change.dropped) this.#drop(need);
        return;
      case 'limits':
        this.#storage = change.limits;
        return this.budgetsChanged();
      default:
        return change satisfies never;
    }
  }

  /** Re-evaluates all budgets. It must be called when the space of the cluster has changed. */
  budgetsChanged(): void {
    for (const account of this.#accounts.values()) {
      account.budgetChanged();
      this.#changed.add(account);
    }
  }

  /**
   * Measures the needs of the project's top-level project. While a folder cannot be read, the result lacks what has not
   * been read yet.
   */
  async measure(project: string, precision: MeasurementMode): Promise<NeededSize> {
    const name = topLevelOf(project);
    this.#review();
    const account = this.#accounts.get(name);
    // The account counts as changed, so that an eviction waits for this read. Folders that were missing and have
    // arrived since are marked only by this read.
    if (account !== undefined) this.#changed.add(account);
    await account?.read(precision).catch((err: unknown) => {
      if (!(err instanceof Fault)) throw err;
      this.#dependencies.logger.info({ err, project }, 'a folder that a project needs cannot be measured now');
    });
    const size = account?.size(precision) ?? NOTHING_NEEDED;
    return { ...size, share: this.#shareOf(name) };
  }

  /** Measures the needs of all projects, or returns null while the needed blobs are unknown. */
  async measureAll(precision: MeasurementMode): Promise<Omit<KeptContent, 'store'> | null> {
    if (!this.#isKnown) return null;
    const shares = new Map<string, LimitFill>();
    const inputs = new Map<string, number>();
    // The keys are copied, so that accounts which are closed and opened again meanwhile do not prolong the loop.
    for (const name of Array.from(this.#accounts.keys())) {
      const size = await this.measure(name, precision);
      shares.set(name, { used: size.bytes, max: size.share });
      for (const [project, bytes] of size.inputs) inputs.set(project, bytes);
    }
    return { shares, inputs };
  }

  /**
   * Checks that a top-level project's unfinished uploads fit into its share. They count because they cannot be evicted
   * either.
   * @param part the fraction of this node's space that the uploads would occupy
   * @throws Rejection `storageFull`
   */
  async expectShare(project: string, part: number): Promise<void> {
    if (this.#shareOf(project) === Infinity) return;
    const uploading = Math.ceil(part * this.#dependencies.space());
    const fits = ({ bytes, share }: NeededSize): boolean => bytes + uploading <= share;
    if (fits(await this.measure(project, 'all'))) return;
    const size = await this.measure(project, 'exact');
    if (!fits(size)) throw toRejection(refuseOverSpace(project, size, uploading));
  }

  /**
   * Marks the blobs of the needs that were added since the last call, which protects them from eviction.
   * @returns false while the needed blobs are unknown, when nothing may be evicted
   */
  async mark(): Promise<boolean> {
    return this.#isKnown && (await this.#marking.run(() => this.#markChanged()));
  }

  /** Returns the sizes of what is marked. They include dropped needs until `forgetStale` is called. */
  parts(): readonly BytesByPurpose[] {
    return [...this.#accounts].flatMap(([name, account]) => account.parts(this.#shareOf(name)));
  }

  /**
   * Returns the projects and kinds whose named content, such as caches, must give way because that project, or all
   * projects together, have more files or folders than a node tracks. As in `parts`, the counts include dropped needs.
   */
  crowding(): readonly NameSelector[] {
    const { neededFolders } = this.#limits;
    const foldersMax = this.#countFolders() > neededFolders ? neededFolders / 2 / this.#accounts.size : Infinity;
    return [...this.#accounts.values()]
      .filter((account) => account.isCrowdedByNames || account.foldersOfNames > foldersMax)
      .flatMap((account) => account.namesOfTrees());
  }

  async #markChanged(): Promise<boolean> {
    const { logger } = this.#dependencies;
    this.#review();
    // The loop also visits the accounts that change while it waits.
    for (const account of this.#changed) {
      if (this.#countFolders() > this.#limits.neededFolders && !this.forgetStale()) {
        logger.warn('no blob is evicted: unfinished jobs need too many folders');
        return false;
      }
      this.#changed.delete(account);
      try {
        await account.read('all');
      } catch (err) {
        this.#changed.add(account);
        if (!(err instanceof Fault)) throw err;
        logger.info({ err }, 'no blob is evicted: a folder that jobs need cannot be read now');
        return false;
      }
    }
    this.#isIncomplete = false;
    return true;
  }

  /**
   * Returns whether the blob is marked as needed, or belongs to an arriving tree. From `forgetStale` until the end of
   * the next `mark`, every blob counts as needed.
   */
  has({ hash }: BlobName, size: number): boolean {
    if (this.#isIncomplete || this.arriving.has(hash)) return true;
    return this.#marks !== null && (this.#marks.has(hash, size) || this.#marks.has(hash, null));
  }

  /** Returns whether the blob is needed, even if it may be evicted because its project is over its share or quota. */
  isReferenced(name: BlobName, size: number): boolean {
    return this.has(name, size) || this.#overBudgetMarks?.has(name.hash, size) === true;
  }

  /** Returns the projects that may need blobs for which `isReferenced` is false. */
  unknownContent(): readonly UnknownContent[] {
    return Array.from(this.#accounts, ([project, account]) => ({ project, ...account.unknownContent() })).filter(
      ({ hasUnreadFolders, missingFolders }) => hasUnreadFolders || missingFolders.length > 0,
    );
  }

  /**
   * Clears the Bloom filters if they include trees that are no longer needed, so that `mark` starts over. Returns
   * whether they were cleared.
   */
  forgetStale(): boolean {
    if (!this.#isStale) return false;
    this.#isStale = false;
    this.#isIncomplete = true;
    this.#marks?.clear();
    this.#overBudgetMarks?.clear();
    for (const account of this.#accounts.values()) {
      account.restart();
      this.#changed.add(account);
    }
    return true;
  }

  #add(need: ContentNeed): void {
    const account = this.#accounts.getOrInsertComputed(topLevelOf(need.project), (name) => this.#open(name));
    account.add(need);
    this.#changed.add(account);
  }

  #drop(need: ContentNeed): void {
    const name = topLevelOf(need.project);
    const account = this.#accounts.get(name);
    if (account === undefined) return;
    if (account.drop(need)) this.#isStale = true;
    this.#noteChange(name, account);
  }

  #noteChange(name: string, account: NeededAccount): void {
    if (account.isEmpty) {
      this.#accounts.delete(name);
      this.#changed.delete(account);
    } else this.#changed.add(account);
  }

  #open(project: string): NeededAccount {
    const createMarks = (): BloomFilter => new BloomFilter(this.#limits.neededMarksBytes);
    return new NeededAccount(
      {
        readFolder: (name) => this.#readFolder(name),
        sizeOf: (name) => this.#sizeOf(name),
        mark: (hash, size) => (this.#marks ??= createMarks()).add(hash, size),
        markOverBudget: (hash, size) => (this.#overBudgetMarks ??= createMarks()).add(hash, size),
        clusterLayers: this.#layers,
        budget: () => Math.min(this.#shareOf(project), this.quotas.get(project) ?? Infinity),
        clock: this.#dependencies.clock,
      },
      this.#limits,
    );
  }

  #shareOf(project: string): number {
    if (mayUseAllBlobSpace(project, this.#storage.exempt)) return Infinity;
    return Math.floor(this.#dependencies.space() * this.#limits.projectPart);
  }

  #countFolders(): number {
    return this.#accounts.values().reduce((sum, { totals }) => sum + totals.folders, 0);
  }

  /** Does the periodic work: missing folders are looked up again, and idle sets are removed. */
  #review(): void {
    const now = this.#dependencies.clock();
    if (now - this.#reviewedAt < this.#limits.neededRetryMs) return;
    this.#reviewedAt = now;
    for (const [name, account] of this.#accounts) {
      account.forgetIdle();
      account.retryMissing();
      this.#noteChange(name, account);
    }
  }

  /** Reads a folder, or returns null if no member has it or it is not valid. The job that needs it will then fail. */
  async #readFolder(folder: BlobName): ReturnType<NeededSetDependencies['readFolder']> {
    try {
      const bytes = await this.#dependencies.read(folder);
      return { directory: decodeDirectory(bytes, folder.function), size: bytes.length };
    } catch (error) {
      if (!(error instanceof Rejection)) throw error;
      this.#dependencies.logger.debug(
        { blob: formatName(folder), err: error },
        'a job needs a folder that no member has or that is invalid',
      );
      return null;
    }
  }

  async #sizeOf(name: BlobName): Promise<number | null> {
    try {
      const size = this.#sizes.get(name.hash) ?? (await this.#dependencies.stat(name))?.size;
      if (size !== undefined) this.#sizes.set(name.hash, size);
      return size ?? null;
    } catch (error) {
      if (error instanceof Fault) return null;
      throw error;
    }
  }
}

const WORDS = 4;
const DIGITS = 8;

/**
 * An approximate set of hashes, each with or without a size, in little memory. It has no false negatives; false
 * positives become more likely as it fills up. The hashes are uniformly distributed, so their own digits select the
 * bits.
 */
class BloomFilter {
  readonly #bits: Uint8Array;

  /**
   * @param bytes a power of two. With 8 MiB, the false-positive rate is 1 in 100,000 at one million hashes and 1 in 25
   *   at ten million
   */
  constructor(bytes: number) {
    this.#bits = new Uint8Array(bytes);
  }

  /**
   * Adds a hash to the set.
   * @param hash at least 32 hexadecimal digits
   */
  add(hash: string, size: number | null = null): void {
    for (let word = 0; word < WORDS; word += 1) {
      const bit = this.#bitOf(hash, size, word);
      this.#bits[bit >>> 3] = (this.#bits[bit >>> 3] ?? 0) | (1 << (bit & 7));
    }
  }

  has(hash: string, size: number | null = null): boolean {
    for (let word = 0; word < WORDS; word += 1) {
      const bit = this.#bitOf(hash, size, word);
      if (((this.#bits[bit >>> 3] ?? 0) & (1 << (bit & 7))) === 0) return false;
    }
    return true;
  }

  clear(): void {
    this.#bits.fill(0);
  }

  #bitOf(hash: string, size: number | null, word: number): number {
    const bits = this.#bits.length * 8;
    // Each word has its own modulus, so that no two sizes of blobs select the same bits.
    const shift = size === null ? 0 : (size + 1) % (bits - word);
    return (Number.parseInt(hash.slice(word * DIGITS, (word + 1) * DIGITS), 16) + shift) % bits;
  }
}
