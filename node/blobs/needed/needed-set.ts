import { LIMITS } from '../../../src/base/limits.ts';
import { type BlobName, type Digest, parseName } from '../../../src/content/cas/digest.ts';
import type { Directory } from '../../../src/content/cas/directory.ts';
import { isNameKind } from '../../../src/space/kinds.ts';
import type { ClusterLayers, LayerUses } from './layer-uses.ts';
import { keyOfNeed, type ContentNeed, JOB_PURPOSES } from './needs.ts';

export interface NeededSetDependencies {
  /**
   * Reads a folder, or returns null if no member has it or it is invalid.
   * @throws Fault when that is unknown
   */
  readonly readFolder: (name: BlobName) => Promise<{ readonly directory: Directory; readonly size: number } | null>;
  /** Returns the size of a blob, or null if it is not known now. */
  readonly sizeOf: (name: BlobName) => Promise<number | null>;
  /** Protects a blob from eviction. If a size is given, the blob is protected only if it has that size. */
  readonly mark: (hash: string, size: number | null) => void;
  /** Records a blob that is needed, but that the budget does not protect from eviction. */
  readonly markOverBudget: (hash: string, size: number) => void;
  readonly clusterLayers: ClusterLayers;
}

export interface NeededTotals {
  bytes: number;
  folders: number;
  files: number;
}

/** The totals of one top-level project. `bytes` leaves out content of the `NAME_KINDS`, such as caches. */
export interface AccountTotals extends NeededTotals {
  /** The layers of lasting images. `bytes` counts each once, however many subprojects have it. */
  readonly layers: LayerUses;
}

/** What is known about the content so far. */
interface Walk extends NeededTotals {
  /** The needs that have not been examined yet. The needs of jobs that end before the next walk are never read. */
  readonly added: Map<string, ContentNeed>;
  /** Folders and single blobs that are being read or come next. */
  readonly unread: Set<Unread>;
  /** The folders and single blobs that no member had. A client may still upload them. */
  readonly missing: Set<Unread>;
  /** The folders, single blobs and large files that are counted, or are in `unread` or `missing`. */
  readonly seen: Set<string>;
  /** The sizes of the single blobs of lasting names and of replaced images, by hash. It is empty for other uses. */
  readonly layers: Map<string, number>;
  /** The number of needs that are counted although they were dropped. */
  dropped: number;
  /** Whether some content is unprotected, because it exceeded the budget or the limit of entries. */
  isCut: boolean;
  /** Whether some folders were abandoned before they were read. */
  hasSkippedFolders: boolean;
}

interface Unread {
  readonly content: ContentNeed['content'];
  readonly name: BlobName;
}

/** The number of folders that are read concurrently. */
const READS_AT_ONCE = 8;
/**
 * Smaller files count once for each different folder that contains them, which saves remembering millions of hashes.
 */
const REMEMBERED_FILE_BYTES = 64 * 1024;

/**
 * The content that one project needs for one use. A walk reads each folder once, adds up the sizes and marks the blobs.
 *
 * A folder declares the sizes of its files, and a file is marked only with the declared size. A folder that understates
 * the size of a file therefore does not protect it, and no marked blob is larger than what was counted for it.
 */
export class NeededSet {
  readonly project: string;
  readonly use: ContentNeed['use'];
  readonly #dependencies: NeededSetDependencies;
  readonly #totals: AccountTotals;
  readonly #needs = new Map<string, ContentNeed>();
  #walk = newWalk([]);

  /** @param totals the totals that all sets of one top-level project share */
  constructor(dependencies: NeededSetDependencies, { project, use }: ContentNeed, totals: AccountTotals) {
    this.project = project;
    this.use = use;
    this.#dependencies = dependencies;
    this.#totals = totals;
  }

  get isOfNames(): boolean {
    return !JOB_PURPOSES.includes(this.use);
  }

  get size(): number {
    return this.#needs.size;
  }

  get bytes(): number {
    return this.#walk.bytes;
  }

  get folders(): number {
    return this.#walk.folders;
  }

  get files(): number {
    return this.#walk.files;
  }

  get dropped(): number {
    return this.#walk.dropped;
  }

  get isCut(): boolean {
    return this.#walk.isCut;
  }

  get isRead(): boolean {
    return this.#walk.added.size === 0 && this.#walk.unread.size === 0;
  }

  /** Whether all content that was begun is counted and marked, so that later needs can rely on it. */
  get isWhole(): boolean {
    const { unread, missing, isCut } = this.#walk;
    return unread.size === 0 && missing.size === 0 && !isCut;
  }

  /** Whether the set may contain blobs that the walk has not seen, apart from those in `missingFolders`. */
  get hasUnreadFolders(): boolean {
    return this.#walk.hasSkippedFolders || !this.isRead;
  }

  /** The folders that no member had, or that are invalid. */
  get missingFolders(): readonly BlobName[] {
    return [...this.#walk.missing].filter(({ content }) => content === 'tree').map(({ name }) => name);
  }

  /**
   * Returns the size of the set if its layers count only in part.
   * @param partOf returns the fraction with which the layer with this hash counts
   */
  bytesWithLayers(partOf: (hash: string) => number): number {
    const { bytes, layers } = this.#walk;
    return Math.round(layers.entries().reduce((sum, [hash, size]) => sum - size * (1 - partOf(hash)), bytes));
  }

  add(need: ContentNeed): void {
    this.#needs.set(keyOfNeed(need), need);
    this.#walk.added.set(keyOfNeed(need), need);
  }

  /** Drops a need, and returns whether its blobs may have been marked. */
  drop(need: ContentNeed): boolean {
    const key = keyOfNeed(need);
    if (!this.#needs.delete(key) || this.#walk.added.delete(key)) return false;
    this.#walk.dropped += 1;
    return true;
  }

  /** Forgets what was read, and with it what is no longer needed. */
  restart(): void {
    const { bytes, folders, files, layers } = this.#walk;
    for (const [hash, size] of layers) this.#countLayer(hash, size, -1);
    this.#count({ bytes: -bytes, folders: -folders, files: -files });
    this.#walk = newWalk(this.#needs);
  }

  retryMissing(): void {
    const { missing, unread } = this.#walk;
    for (const item of missing) unread.add(item);
    missing.clear();
  }

  /** Abandons the content that has not been read yet. */
  cut(): void {
    this.#walk.added.clear();
    this.#walk.unread.clear();
    this.#walk.isCut = true;
    this.#walk.hasSkippedFolders = true;
  }

  /**
   * Reads a few folders. Calls must not overlap.
   * @param budget the total size in bytes above which no further blob is protected
   * @throws Fault as `readFolder`
   */
  async step(budget: number): Promise<void> {
    const { added, unread } = this.#walk;
    // The trees of jobs are read one after another, so that it is the newest ones that exceed the budget.
    const rootsAtOnce = this.isOfNames ? READS_AT_ONCE : 1;
    const roots = unread.size > 0 ? 0 : rootsAtOnce;
    for (const [key, { content, digest }] of added.entries().take(roots)) {
      added.delete(key);
      this.#enqueue({ content, name: parseName(digest) });
    }
    const reads = Array.from(unread.values().take(READS_AT_ONCE), (item) => this.#read(item, budget));
    for (const read of await Promise.allSettled(reads)) if (read.status === 'rejected') throw read.reason;
  }

  /**
   * Reads a folder or a single blob. It stays in `unread` until all its entries are counted or are in `unread`
   * themselves.
   */
  async #read(item: Unread, budget: number): Promise<void> {
    const { readFolder, sizeOf, mark } = this.#dependencies;
    const walk = this.#walk;
    const folder = item.content === 'tree' ? await readFolder(item.name) : null;
    const size = item.content === 'tree' ? (folder?.size ?? null) : await sizeOf(item.name);
    if (walk !== this.#walk) return;
    walk.unread.delete(item);
    if (size === null) {
      walk.missing.add(item);
      // Named content existed when it got its name, and its holders may return, so the missing blob is protected
      // anyway.
      if (this.isOfNames) mark(item.name.hash, null);
    } else {
      if (item.content === 'blob') this.#countLayer(item.name.hash, size, 1);
      this.#keep({ ...item.name, size }, budget);
    }
    for (const { digest } of folder?.directory.files ?? []) {
      if (digest.size < REMEMBERED_FILE_BYTES || this.#isNew(`${digest.size} ${digest.hash}`))
        this.#keep(digest, budget);
    }
    for (const { digest } of folder?.directory.directories ?? []) this.#enqueue({ content: 'tree', name: digest });
  }

  #keep({ hash, size }: Digest, budget: number): void {
    // Declared sizes are capped, because they can be so large that their sum would lose precision.
    this.#count({ bytes: Math.min(size, LIMITS.blobBytes), folders: 0, files: 1 });
    if (this.#totals.bytes <= budget) return this.#dependencies.mark(hash, size);
    this.#dependencies.markOverBudget(hash, size);
    this.#walk.isCut = true;
  }

  #countLayer(hash: string, size: number, by: 1 | -1): void {
    const { use } = this;
    if (use !== 'names' && use !== 'replacedImages') return;
    if (by === 1) this.#walk.layers.set(hash, size);
    this.#dependencies.clusterLayers[use].count(hash, size, by);
    if (use === 'replacedImages') return;
    const { layers } = this.#totals;
    const repeatedBefore = layers.repeatedBytes;
    layers.count(hash, size, by);
    this.#totals.bytes -= layers.repeatedBytes - repeatedBefore;
  }

  #enqueue(item: Unread): void {
    if (!this.#isNew(keyOfUnread(item))) return;
    this.#walk.unread.add(item);
    if (item.content === 'tree') this.#count({ bytes: 0, folders: 1, files: 0 });
  }

  #isNew(key: string): boolean {
    const { seen } = this.#walk;
    return seen.size < seen.add(key).size;
  }

  #count({ bytes, folders, files }: NeededTotals): void {
    this.#walk.bytes += bytes;
    if (!isNameKind(this.use)) this.#totals.bytes += bytes;
    for (const totals of [this.#walk, this.#totals]) {
      totals.folders += folders;
      totals.files += files;
    }
  }
}

function keyOfUnread({ content, name }: Unread): string {
  return `${content} ${name.hash}`;
}

function newWalk(needs: Iterable<readonly [string, ContentNeed]>): Walk {
  const sets = { added: new Map(needs), unread: new Set<Unread>(), missing: new Set<Unread>() };
  return {
    ...sets,
    seen: new Set(),
    layers: new Map(),
    bytes: 0,
    folders: 0,
    files: 0,
    dropped: 0,
    isCut: false,
    hasSkippedFolders: false,
  };
}
