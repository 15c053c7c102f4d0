import { randomUUID } from 'node:crypto';
import { LIMITS } from '../../../../src/base/limits.ts';
import { BranchHistory } from './branch-history.ts';
import { type SegmentStore, shortHash, type StoredSegment } from './segment-store.ts';
import { decodeSegment, encodeSegment, type HistorySegment } from './segment.ts';

/** When a branch has this many segments, they are merged into one. */
const MERGED_SEGMENTS = 8;
/**
 * The age at which the segments of a branch are merged again. Each segment expires by itself, and merging renews the
 * old ones of a branch that is in use.
 */
const RENEWED_AFTER_MS = 24 * 60 * 60 * 1000;
/** How often a read is tried, because another run may merge segments between their listing and their reading. */
const READ_ATTEMPTS = 3;

/** The segments of each branch by the hash of its name, with the most recently written first. */
type Branches = ReadonlyMap<string, readonly StoredSegment[]>;

/**
 * The history of one branch, which any number of runs read and extend at the same time, without locks:
 * docs/internals/formats.md#test-history.
 */
export class StoredHistory {
  readonly #store: SegmentStore;
  readonly #branch: string;
  readonly #defaults: readonly string[];
  /** The segments that were read or written, by their names. A damaged segment is null. */
  readonly #loaded = new Map<string, HistorySegment | null>();

  constructor(store: SegmentStore, options: { readonly branch: string; readonly defaults: readonly string[] }) {
    this.#store = store;
    this.#branch = shortHash(options.branch);
    this.#defaults = options.defaults.map(shortHash);
  }

  read(): Promise<BranchHistory> {
    return this.#read(() => this.#branch);
  }

  /**
   * Reads the history of the fallback branch: the default branch, or else the most recently written one. The result is
   * empty if the fallback is the current branch.
   */
  readFallback(): Promise<BranchHistory> {
    return this.#read((branches) => {
      const [first] = this.#byImportance(branches);
      return first === this.#branch ? undefined : first;
    });
  }

  async append(segment: HistorySegment): Promise<void> {
    if (segment.runs.length === 0) return;
    this.#loaded.set(await this.#write(segment), segment);
    const branches = await this.#list();
    await this.#compact(branches.get(this.#branch) ?? []);
    const surplus = this.#byImportance(branches).slice(LIMITS.testHistoryBranches);
    await this.#remove(surplus.flatMap((branch) => branches.get(branch) ?? []));
  }

  async #read(choose: (branches: Branches) => string | undefined): Promise<BranchHistory> {
    for (let attempt = 1; ; attempt += 1) {
      const branches = await this.#list();
      const branch = choose(branches);
      const listed = branch === undefined ? [] : (branches.get(branch) ?? []);
      const found = await this.#load(listed);
      if (found.length === listed.length || attempt === READ_ATTEMPTS) return this.#union(found);
    }
  }

  /**
   * Merges the segments if needed. It removes only those that it has read, and only after their replacement is stored
   * under a new name.
   */
  async #compact(listed: readonly StoredSegment[]): Promise<void> {
    const found = await this.#load(listed);
    if (!needsCompaction(found)) return;
    await this.#write(this.#union(found).toSegment());
    await this.#remove(found);
  }

  async #list(): Promise<Branches> {
    const segments = (await this.#store.list()).toSorted((a, b) => b.writtenAt - a.writtenAt);
    return Map.groupBy(segments, ({ name }) => name.replace(/-.*/, ''));
  }

  #byImportance(branches: Branches): readonly string[] {
    return [...new Set([...this.#defaults.filter((branch) => branches.has(branch)), ...branches.keys()])];
  }

  /** Reads the segments that are not loaded yet, and returns all listed ones that are neither missing nor too large. */
  async #load(listed: readonly StoredSegment[]): Promise<readonly StoredSegment[]> {
    await Promise.all(
      listed.map(async (stored) => {
        if (this.#loaded.has(stored.name) || stored.bytes > LIMITS.testHistoryBytes) return;
        const bytes = await stored.read();
        if (bytes !== null) this.#loaded.set(stored.name, decodeSegment(bytes));
      }),
    );
    return listed.filter(({ name }) => this.#loaded.has(name));
  }

  /** Joins loaded segments into a history. With the oldest segment first, the samples are usually in order already. */
  #union(found: readonly StoredSegment[]): BranchHistory {
    return new BranchHistory(found.flatMap(({ name }) => this.#loaded.get(name) ?? []).toReversed());
  }

  async #write(segment: HistorySegment): Promise<string> {
    const name = `${this.#branch}-${randomUUID()}`;
    await this.#store.write(name, encodeSegment(segment));
    return name;
  }

  async #remove(segments: readonly StoredSegment[]): Promise<void> {
    await Promise.all(segments.map(({ name }) => this.#store.remove(name)));
  }
}

function needsCompaction(segments: readonly StoredSegment[]): boolean {
  return (
    segments.length >= MERGED_SEGMENTS ||
    segments.reduce((sum, { bytes }) => sum + bytes, 0) > LIMITS.testHistoryBytes ||
    segments.some(({ writtenAt }) => writtenAt < Date.now() - RENEWED_AFTER_MS)
  );
}
