import type { Logger } from 'pino';
import { type BlobName, formatName, parseName } from '../../../src/content/cas/digest.ts';
import { decodeDirectory, type Directory } from '../../../src/content/cas/directory.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { BloomFilter } from './bloom-filter.ts';
import type { BlobLimits } from '../bytes/limits.ts';

/** Names as `sha256:…`. */
export interface Needed {
  /** Folders that are needed with all below them. */
  readonly trees: readonly string[];
  readonly blobs: readonly string[];
}

/** `all` replaces the whole set. */
export type NeededChange =
  | { readonly kind: 'all'; readonly needed: Needed }
  | { readonly kind: 'some'; readonly added: Needed; readonly dropped: Needed };

export interface NeededBlobsDependencies {
  /** The bytes of a folder from any member. @throws Rejection when no member has it; Fault when that is unknown */
  readonly read: (name: BlobName) => Promise<Uint8Array>;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

/** Folders that are read concurrently. */
const READS_AT_ONCE = 8;

/**
 * The blobs that unfinished jobs and names for content need. The trees are read only when something is to be evicted, each folder once.
 * Too many blobs may be marked as needed, but never too few.
 */
export class NeededBlobs {
  readonly #dependencies: NeededBlobsDependencies;
  readonly #limits: BlobLimits;
  /** Null until the first `all` change arrives. */
  #needed: { readonly trees: Set<string>; readonly blobs: Set<string> } | null = null;
  /** Trees and blobs that were reported since the last `mark`. Those of jobs that end before the next one are never read. */
  readonly #added = { trees: new Set<string>(), blobs: new Set<string>() };
  /** Folders that still have to be read, by hash. */
  readonly #unread = new Map<string, BlobName>();
  /** Folders that were read or are in `#unread`. */
  readonly #seen = new Set<string>();
  /** Folders that no member has; a client may still upload them. */
  readonly #missing = new Map<string, BlobName>();
  #retriedAt = Number.NEGATIVE_INFINITY;
  #marks: BloomFilter | null = null;
  #isStale = false;

  constructor(dependencies: NeededBlobsDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  change(change: NeededChange): void {
    if (change.kind === 'all') {
      const { trees, blobs } = change.needed;
      this.#needed = { trees: new Set(trees), blobs: new Set(blobs) };
      this.#isStale = true;
      this.#addAll();
      return;
    }
    for (const kind of ['trees', 'blobs'] as const) {
      const needed = this.#needed?.[kind];
      for (const name of change.dropped[kind]) {
        if (needed?.delete(name) === true && !this.#added[kind].delete(name)) this.#isStale = true;
      }
      for (const name of change.added[kind]) {
        needed?.add(name);
        this.#added[kind].add(name);
      }
    }
  }

  /**
   * Marks what was added since the last call.
   * @returns false while the needed blobs are unknown, when nothing may be evicted
   */
  async mark(): Promise<boolean> {
    if (this.#needed === null) return false;
    this.#retryMissing();
    this.#markAdded();
    while (this.#unread.size > 0) {
      if (this.#seen.size > this.#limits.neededFolders && !this.forgetStale()) {
        this.#dependencies.logger.warn('no blob is evicted: unfinished jobs need too many folders');
        return false;
      }
      const some = [...this.#unread.values().take(READS_AT_ONCE)];
      try {
        await Promise.all(some.map((folder) => this.#markFolder(folder)));
      } catch (error) {
        if (!(error instanceof Fault)) throw error;
        this.#dependencies.logger.info(
          { err: error },
          'no blob is evicted: a folder that jobs need cannot be read now',
        );
        return false;
      }
      this.#markAdded();
    }
    return true;
  }

  /** Whether the blob is marked as needed. */
  has({ hash }: BlobName): boolean {
    return this.#marks?.has(hash) === true;
  }

  /** Clears marks of trees that are no longer needed and starts over. @returns false when there are none */
  forgetStale(): boolean {
    if (!this.#isStale || this.#needed === null) return false;
    this.#isStale = false;
    this.#unread.clear();
    this.#seen.clear();
    this.#missing.clear();
    this.#marks?.clear();
    this.#addAll();
    this.#markAdded();
    return true;
  }

  #addAll(): void {
    for (const kind of ['trees', 'blobs'] as const) {
      this.#added[kind].clear();
      for (const name of this.#needed?.[kind] ?? []) this.#added[kind].add(name);
    }
  }

  /** Folders are marked when they are read. */
  #markAdded(): void {
    for (const tree of this.#added.trees) this.#enqueue(parseName(tree));
    for (const blob of this.#added.blobs) this.#makeMarks().add(parseName(blob).hash);
    this.#added.trees.clear();
    this.#added.blobs.clear();
  }

  #makeMarks(): BloomFilter {
    return (this.#marks ??= new BloomFilter(this.#limits.neededMarksBytes));
  }

  #enqueue(folder: BlobName): void {
    if (this.#seen.has(folder.hash)) return;
    this.#seen.add(folder.hash);
    this.#unread.set(folder.hash, folder);
  }

  #retryMissing(): void {
    const now = this.#dependencies.clock();
    if (this.#missing.size === 0 || now - this.#retriedAt < this.#limits.neededRetryMs) return;
    this.#retriedAt = now;
    for (const [hash, folder] of this.#missing) this.#unread.set(hash, folder);
    this.#missing.clear();
  }

  /** The folder stays in `#unread` until everything in it is marked or in `#unread` itself. */
  async #markFolder(folder: BlobName): Promise<void> {
    const marks = this.#makeMarks();
    marks.add(folder.hash);
    const directory = await this.#readFolder(folder);
    if (directory === null) this.#missing.set(folder.hash, folder);
    for (const { digest } of directory?.files ?? []) marks.add(digest.hash);
    for (const { digest } of directory?.directories ?? []) this.#enqueue(digest);
    this.#unread.delete(folder.hash);
  }

  /** Null when no member has it or it is not a valid folder; the job that needs it will fail. */
  async #readFolder(folder: BlobName): Promise<Directory | null> {
    try {
      return decodeDirectory(await this.#dependencies.read(folder), folder.function);
    } catch (error) {
      if (!(error instanceof Rejection)) throw error;
      this.#dependencies.logger.debug(
        { blob: formatName(folder), err: error },
        'a job needs a folder that no member has or that is invalid',
      );
      return null;
    }
  }
}
