/** How many lines, branches or statements there are, and how many of them ran. */
export interface Tally {
  readonly covered: number;
  readonly total: number;
}

/** How often the parts of one source file ran. */
export class FileCoverage {
  /** The hit count of each line, by its number. */
  readonly lines = new Map<number, number>();
  /** The hit count of each function, by `LINE,NAME`. */
  readonly functions = new Map<string, number>();
  /** The hit count of each branch, by `LINE,BLOCK,BRANCH`. */
  readonly namedBranches = new Map<string, number>();
  /**
   * The tally of each line's branches, by its number, from formats that do not identify the branches that were taken.
   */
  readonly #branchCounts = new Map<number, Tally>();
  /** False once data was merged whose branches cannot be matched with the earlier ones. */
  hasExactBranches = true;

  /**
   * Keeps the higher count for a line. Counts cannot be added, because two batches may have taken the same branches.
   */
  addBranchCount(line: number, count: Tally): void {
    if (count.total > 0 && count.covered >= (this.#branchCounts.get(line)?.covered ?? 0))
      this.#branchCounts.set(line, count);
  }

  merge(other: FileCoverage): void {
    if (this.lines.size > 0 && !this.#matchesBranchesOf(other)) this.hasExactBranches = false;
    for (const [line, hits] of other.lines) addHits(this.lines, line, hits);
    for (const [key, hits] of other.functions) addHits(this.functions, key, hits);
    for (const [key, hits] of other.namedBranches) addHits(this.namedBranches, key, hits);
    for (const [line, count] of other.#branchCounts) this.addBranchCount(line, count);
  }

  /**
   * Returns whether the branches can be merged exactly. They cannot if the reports list different branches, or if both
   * have only a partial count for the same line.
   */
  #matchesBranchesOf(other: FileCoverage): boolean {
    const isPartial = (count?: Tally): boolean =>
      count !== undefined && count.covered > 0 && count.covered < count.total;
    return (
      this.namedBranches.size === other.namedBranches.size &&
      other.namedBranches.keys().every((key) => this.namedBranches.has(key)) &&
      !other.#branchCounts
        .entries()
        .some(([line, count]) => isPartial(count) && isPartial(this.#branchCounts.get(line)))
    );
  }

  /**
   * Returns the hit count of each branch, by `LINE,BLOCK,BRANCH`. Branches that were only counted get numbers, the
   * covered ones first.
   */
  branches(): ReadonlyMap<string, number> {
    if (this.namedBranches.size > 0) return this.namedBranches;
    const numbered = new Map<string, number>();
    for (const [line, { covered, total }] of this.#branchCounts)
      for (let branch = 0; branch < total; branch += 1) numbered.set(`${line},0,${branch}`, branch < covered ? 1 : 0);
    return numbered;
  }
}

/** The coverage of each source file, by its path. */
export type LineCoverage = Map<string, FileCoverage>;

/** Returns the coverage of a source file, and adds an empty one if there is none yet. */
export function fileIn(coverage: LineCoverage, path: string): FileCoverage {
  return coverage.getOrInsertComputed(path, () => new FileCoverage());
}

export function addHits<Key>(counts: Map<Key, number>, key: Key, hits: number): void {
  counts.set(key, (counts.get(key) ?? 0) + hits);
}

/** Counts the entries of these maps of hit counts, and those that were hit. */
export function tally(counts: readonly ReadonlyMap<unknown, number>[]): Tally {
  const hits = counts.flatMap((count) => [...count.values()]);
  return { covered: hits.filter((count) => count > 0).length, total: hits.length };
}

/** Returns the entries sorted by key, so that the output does not depend on which batch ended first. */
export function sortedByKey<Key extends string | number, Value>(map: ReadonlyMap<Key, Value>): [Key, Value][] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1));
}

/**
 * Parses a count. The negative counts that gcov and V8 sometimes report become 0.
 * @throws Error if the text is not a whole number
 */
export function parseCount(text = ''): number {
  if (text === '' || !Number.isInteger(Number(text))) throw new Error('a count is missing or is not a number');
  return Math.max(0, Number(text));
}
