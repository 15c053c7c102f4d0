import type { StoredPack } from './pack-catalog.ts';
import type { PackedObject } from './pack-index.ts';

/**
 * The maximum number of stored packs that a repository reuses. Git searches all packs for an object, and repacks a
 * repository by itself when it has more than 50.
 */
export const REUSED_PACKS = 24;

export interface PackCandidate {
  readonly stored: StoredPack;
  readonly objects: readonly PackedObject[];
  /** Whether all its objects are known to be in the history of the pipeline's commit. */
  readonly isInHistory: boolean;
}

export interface PackChoice {
  readonly reused: readonly PackCandidate[];
  /** The packs that could be used, but are no longer worth it. */
  readonly obsolete: readonly PackCandidate[];
  /** The wanted objects that no reused pack has. */
  readonly remaining: ReadonlySet<string>;
}

/**
 * Chooses the stored packs for a repository with the wanted objects.
 *
 * A reused pack may contain unwanted objects from older commits of the same history. Each new commit pushes some
 * objects out of a shallow clone, so otherwise no pack would outlast a few commits. Any other unwanted object rules its
 * pack out: it may come from another branch, or from a commit that was amended to remove a secret.
 */
export function chooseStoredPacks(candidates: readonly PackCandidate[], wanted: ReadonlySet<string>): PackChoice {
  const allowed = candidates
    .filter(({ isInHistory, objects }) => isInHistory || objects.every(({ id }) => wanted.has(id)))
    .toSorted((a, b) => sizeOf(b) - sizeOf(a));
  const useful = withoutWasteful(allowed, wanted);
  const reused = useful.length > REUSED_PACKS ? withoutSmallest(useful) : useful;

  const remaining = new Set(wanted);
  for (const { objects } of reused) for (const { id } of objects) remaining.delete(id);
  return { reused, obsolete: allowed.filter((candidate) => !reused.includes(candidate)), remaining };
}

/** Keeps the packs of which at least half is needed, so that a repository has at most twice the size of a new clone. */
function withoutWasteful(
  largestFirst: readonly PackCandidate[],
  wanted: ReadonlySet<string>,
): readonly PackCandidate[] {
  const needed = new Set(wanted);
  const useful: PackCandidate[] = [];
  for (const candidate of largestFirst) {
    const { objects } = candidate;
    if (2 * bytesOf(objects.filter(({ id }) => needed.has(id))) < bytesOf(objects)) continue;
    useful.push(candidate);
    for (const { id } of objects) needed.delete(id);
  }
  return useful;
}

/**
 * Drops the smallest packs, whose objects are then packed again together. Once the number is within the limit, a
 * further pack is dropped only if merging at least doubles its size, so that each object is uploaded a logarithmic
 * number of times.
 */
function withoutSmallest(largestFirst: readonly PackCandidate[]): readonly PackCandidate[] {
  let mergedBytes = 0;
  let kept = largestFirst.length;
  for (const candidate of largestFirst.toReversed()) {
    if (kept < REUSED_PACKS && sizeOf(candidate) > mergedBytes) break;
    mergedBytes += sizeOf(candidate);
    kept -= 1;
  }
  return largestFirst.slice(0, kept);
}

function sizeOf({ stored }: PackCandidate): number {
  return stored.pack.size;
}

function bytesOf(objects: readonly PackedObject[]): number {
  return objects.reduce((sum, { bytes }) => sum + bytes, 0);
}
