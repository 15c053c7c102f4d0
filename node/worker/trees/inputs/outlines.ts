import { hash } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { assert } from '../../../../src/base/errors.ts';
import { type BlobName, type Digest, formatName } from '../../../../src/content/cas/digest.ts';
import {
  decodeDirectory,
  type FileNode,
  invalidTreeError,
  type SymlinkNode,
} from '../../../../src/content/cas/directory.ts';
import { expectWithinTreeLimit, TreeFolders, type TreeSize } from '../../../../src/content/cas/tree.ts';
import type { TreePart } from '../../../blobs/index.ts';
import { DECODED_FOLDERS, type FolderSource, readLevels } from './materialise.ts';

/**
 * What a folder contains, in memory. Two trees can be compared by their outlines after the cluster has evicted one of
 * them, and trees share the outlines of their equal folders.
 */
export interface Outline extends TreeSize {
  /** Folders with the same id have the same contents. */
  readonly id: string;
  /** The blobs that list the folder's entries. A folder into which several inputs are placed has one for each input. */
  readonly listings: readonly Listing[];
  /** The files and symbolic links that the listings have and the folder lacks. */
  readonly absent?: ReadonlySet<string>;
  readonly folders: ReadonlyMap<string, Outline>;
  /** The number of files and symbolic links directly in the folder. */
  readonly leaves: number;
  /** The greatest number of levels of folders below the folder. */
  readonly depth: number;
  /** The length of the longest path below the folder, in bytes. */
  readonly pathBytes: number;
}

/** The blob of a folder. It stays encoded, because decoded entries take several times the memory. */
interface Listing {
  readonly name: BlobName;
  readonly bytes: Uint8Array;
}

export type Leaf = FileNode | SymlinkNode;

export interface PlacedOutline {
  readonly outline: Outline;
  /** The names of the folders that lead to the outline. */
  readonly at: readonly string[];
}

export const EMPTY_OUTLINE = createOutline('', [], [], new Map());

const KNOWN_BYTES = 32 * 1024 * 1024;
/** The memory that an outline takes besides its listing. */
const OVERHEAD_BYTES = 512;

/** Reads the outlines of trees. It remembers recent ones, so that it reads only the folders that are new. */
export class Outlines {
  readonly #known = new LRUCache<string, Outline>({
    maxSize: KNOWN_BYTES,
    sizeCalculation: (outline) => OVERHEAD_BYTES + listedBytes(outline),
  });

  /**
   * Returns the outline of each tree with its position.
   * @throws Rejection `invalidTree`, `tooLarge`; the errors of the source
   */
  async read(parts: readonly TreePart[], source: FolderSource, signal: AbortSignal): Promise<readonly PlacedOutline[]> {
    // The cache may drop an outline while this runs, after the folders below it were skipped.
    const found = new Map<string, Outline>();
    const find = (folder: BlobName): Outline | undefined => {
      const outline = found.get(folder.hash) ?? this.#known.get(folder.hash);
      if (outline !== undefined) found.set(folder.hash, outline);
      return outline;
    };
    const decoded = new TreeFolders((name) => source.read(name), DECODED_FOLDERS);
    const outlineOf = async (name: BlobName, depth: number): Promise<Outline> => {
      const known = find(name);
      if (known !== undefined) return known;
      expectWithinTreeLimit('treeDepth', depth);
      const { files, symlinks, directories } = await decoded.get(name);
      const folders = new Map<string, Outline>();
      for (const folder of directories) {
        const inner = await outlineOf(folder.digest, depth + 1);
        expectDeclaredSize(folder.digest, inner);
        folders.set(folder.name, inner);
      }
      const listing = { name, bytes: await source.read(name) };
      const outline = createOutline(name.hash, [listing], [...files, ...symlinks], folders);
      expectWithinLimits(outline);
      found.set(name.hash, outline);
      this.#known.set(name.hash, outline);
      return outline;
    };

    const unknown = parts.filter(({ root }) => find(root) === undefined);
    await readLevels(unknown, { decoded, source, skips: (folder) => find(folder) !== undefined }, signal);
    const placed: PlacedOutline[] = [];
    for (const { root, at } of parts) {
      const names = at.split('/').filter((name) => name !== '' && name !== '.');
      placed.push({ outline: await outlineOf(root, 0), at: names });
    }
    return placed;
  }
}

/**
 * Returns the outline of the folder that contains all these trees.
 * @throws Rejection `invalidTree` if two of them have the same path
 */
export function combineOutlines(parts: readonly PlacedOutline[], path = ''): Outline {
  const [first] = parts;
  if (parts.length === 1 && first?.at.length === 0) return first.outline;

  const listings: Listing[] = [];
  const below = new Map<string, PlacedOutline[]>();
  for (const { outline, at } of parts) {
    const [name, ...rest] = at;
    if (name !== undefined) {
      below.getOrInsert(name, []).push({ outline, at: rest });
      continue;
    }
    listings.push(...outline.listings);
    for (const [inner, folder] of outline.folders) below.getOrInsert(inner, []).push({ outline: folder, at: [] });
  }

  const leaves = listings.flatMap(decodeLeaves);
  const taken = new Set(below.keys());
  for (const { name } of leaves) {
    if (taken.has(name)) throw invalidTreeError(`${path}${name} exists twice among the inputs`);
    taken.add(name);
  }

  const folders = new Map(below.entries().map(([name, inner]) => [name, combineOutlines(inner, `${path}${name}/`)]));
  const contents = [listings.map(({ name }) => name.hash), [...folders].map(([name, { id }]) => [name, id])];
  // The prefix distinguishes the id from the hash of any stored folder.
  return createOutline(`combined:${hash('sha256', JSON.stringify(contents))}`, listings, leaves, folders);
}

/** Returns the files and symbolic links directly in a folder, by their names. */
export function leavesOf({ listings, leaves, absent }: Outline): ReadonlyMap<string, Leaf> {
  const listed = leaves === 0 ? [] : listings.flatMap(decodeLeaves);
  return new Map(listed.filter(({ name }) => absent?.has(name) !== true).map((leaf) => [leaf.name, leaf]));
}

/**
 * Returns the outline of what is left of a complete folder.
 * @param absent the files and symbolic links that it has lost
 * @param folders what is left of its subfolders
 */
export function remainderOf(
  complete: Outline,
  absent: ReadonlySet<string>,
  folders: ReadonlyMap<string, Outline>,
): Outline {
  const contents = [complete.id, [...absent], [...folders].map(([name, { id }]) => [name, id])];
  const leaves = [...leavesOf({ ...complete, absent }).values()];
  const id = `remainder:${hash('sha256', JSON.stringify(contents))}`;
  return { ...createOutline(id, complete.listings, leaves, folders), absent };
}

function decodeLeaves({ name, bytes }: Listing): readonly Leaf[] {
  const { files, symlinks } = decodeDirectory(bytes, name.function);
  return [...files, ...symlinks];
}

function createOutline(
  id: string,
  listings: readonly Listing[],
  leaves: readonly Leaf[],
  folders: ReadonlyMap<string, Outline>,
): Outline {
  let entries = leaves.length + folders.size;
  let bytes = 0;
  let depth = 0;
  let pathBytes = 0;
  for (const leaf of leaves) {
    if ('digest' in leaf) bytes += leaf.digest.size;
    pathBytes = Math.max(pathBytes, Buffer.byteLength(leaf.name));
  }
  for (const [name, folder] of folders) {
    entries += folder.entries;
    bytes += folder.bytes;
    depth = Math.max(depth, folder.depth + 1);
    pathBytes = Math.max(pathBytes, Buffer.byteLength(name) + (folder.entries === 0 ? 0 : 1 + folder.pathBytes));
  }
  return { id, listings, folders, leaves: leaves.length, entries, bytes, depth, pathBytes };
}

function expectWithinLimits({ entries, depth, pathBytes }: Outline): void {
  expectWithinTreeLimit('treeEntries', entries);
  expectWithinTreeLimit('treeDepth', depth);
  expectWithinTreeLimit('treePathBytes', pathBytes);
}

function expectDeclaredSize(declared: Digest, outline: Outline): void {
  assert(outline.listings.length === 1, 'a stored folder has one listing');
  const size = listedBytes(outline);
  if (size === declared.size) return;
  throw invalidTreeError(
    `the folder ${formatName(declared)} has ${size} bytes, not ${declared.size} as its parent declares`,
  );
}

function listedBytes({ listings }: Outline): number {
  return listings.reduce((sum, { bytes }) => sum + bytes.length, 0);
}
