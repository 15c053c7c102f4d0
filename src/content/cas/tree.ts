import { LRUCache } from 'lru-cache';
import { Rejection } from '../../base/errors.ts';
import { LIMITS, type LimitName } from '../../base/limits.ts';
import { type BlobName, type Digest, formatName } from './digest.ts';
import {
  checkName,
  checkTarget,
  decodeDirectory,
  type Directory,
  type DirectoryNode,
  encodeDirectory,
  type FileNode,
  invalidTreeError,
  type SymlinkNode,
} from './directory.ts';

/** A file, folder or symbolic link in a tree. `path` is relative to the root and separated by `/`. */
export type TreeEntry = { readonly path: string } & (
  | { readonly kind: 'file'; readonly digest: Digest; readonly executable: boolean; readonly mode: number | null }
  | { readonly kind: 'directory' }
  | { readonly kind: 'symlink'; readonly target: string }
);

export interface BuiltTree {
  readonly root: Digest;
  /** The encoded folders by their hash. Equal folders are stored once. */
  readonly directories: ReadonlyMap<string, { readonly digest: Digest; readonly bytes: Uint8Array<ArrayBuffer> }>;
}

interface Folder {
  readonly files: FileNode[];
  readonly symlinks: SymlinkNode[];
  readonly folders: Map<string, Folder>;
  /** The names of all entries of the folder, of any kind. */
  readonly taken: Set<string>;
}

const utf8 = new TextEncoder();

/**
 * Builds the Merkle tree of the entries, which may come in any order. Missing parent folders are created.
 * @param digestOf computes the digest of an encoded folder
 * @throws Rejection `invalidTree` for invalid paths, `tooLarge` for trees that are too large or too deep
 */
export function buildTree(entries: Iterable<TreeEntry>, digestOf: (bytes: Uint8Array) => Digest): BuiltTree {
  const root = emptyFolder();
  // Most entries share their folder with others, so cache the folders by their path, which ends with a slash.
  const parents = new Map<string, Folder>();
  let count = 0;
  for (const entry of entries) {
    count += 1;
    expectWithinTreeLimit('treeEntries', count);
    checkPathLength(entry.path);
    const nameStart = entry.path.lastIndexOf('/') + 1;
    const parentPath = entry.path.slice(0, nameStart);
    let parent = parents.get(parentPath);
    if (parent === undefined) {
      parent = namesIn(entry.path).slice(0, -1).reduce(folderIn, root);
      parents.set(parentPath, parent);
    }
    addEntry(parent, entry.path.slice(nameStart), entry);
  }
  const directories = new Map<string, { readonly digest: Digest; readonly bytes: Uint8Array<ArrayBuffer> }>();
  const seal = ({ files, symlinks, folders }: Folder): Digest => {
    const nodes: DirectoryNode[] = [];
    for (const [name, folder] of folders) nodes.push({ name, digest: seal(folder) });
    const bytes = encodeDirectory({ files, directories: nodes, symlinks });
    const digest = digestOf(bytes);
    directories.set(digest.hash, { digest, bytes });
    return digest;
  };
  return { root: seal(root), directories };
}

/** Reads and decodes folders of trees, with a cache of the folders that were used last. */
export class TreeFolders {
  readonly #read: (name: BlobName) => Promise<Uint8Array>;
  readonly #known: LRUCache<string, { readonly directory: Directory; readonly size: number }>;

  /** @param read returns the bytes of a folder after checking their hash. Its errors are passed on to the caller */
  constructor(read: (name: BlobName) => Promise<Uint8Array>, maxFolders = CACHED_FOLDERS) {
    this.#read = read;
    this.#known = new LRUCache({
      maxSize: CACHED_BYTES,
      // Charging each folder a minimum size limits their number. The library's option `max` would preallocate all
      // entries.
      sizeCalculation: ({ size }) => Math.max(size, Math.floor(CACHED_BYTES / maxFolders)),
    });
  }

  /** @throws Rejection `invalidTree` if the bytes are not a folder, or differ in size from the digest */
  async get(folder: BlobName | Digest): Promise<Directory> {
    const found = this.#known.get(folder.hash) ?? (await this.#decode(folder));
    if ('size' in folder && folder.size !== found.size) {
      throw invalidTreeError(
        `the folder ${formatName(folder)} has ${found.size} bytes, not ${folder.size} as its parent declares`,
      );
    }
    this.#known.set(folder.hash, found);
    return found.directory;
  }

  /**
   * Returns the folder to which these names lead from the root, or null if there is none.
   * @throws as `get`
   */
  async find(root: BlobName, names: readonly string[]): Promise<BlobName | null> {
    let folder = root;
    for (const name of names) {
      const next = (await this.get(folder)).directories.find((one) => one.name === name);
      if (next === undefined) return null;
      folder = next.digest;
    }
    return folder;
  }

  async #decode(folder: BlobName) {
    const bytes = await this.#read(folder);
    return { directory: decodeDirectory(bytes, folder.function), size: bytes.length };
  }
}

/** The usual maximum number of decoded folders in the cache. */
const CACHED_FOLDERS = 1_000;
/** The maximum total size of these folders in encoded form. Decoded ones use several times as much memory. */
const CACHED_BYTES = 48 * 1024 * 1024;

export interface TreeSize {
  readonly entries: number;
  /** The total size of the files. Equal files count several times. */
  readonly bytes: number;
}

/**
 * Measures a tree, and visits each distinct folder only once. A full walk could take too long, because a few small
 * folders that are referenced many times can form a huge tree.
 * @throws as `walkTree`
 */
export async function measureTree(root: BlobName, folders: TreeFolders): Promise<TreeSize> {
  const sizes = new Map<string, TreeSize>();
  const measure = async (folder: BlobName, depth: number): Promise<TreeSize> => {
    const known = sizes.get(folder.hash);
    if (known !== undefined) return known;
    expectWithinTreeLimit('treeDepth', depth);
    const { files, symlinks, directories } = await folders.get(folder);
    let entries = files.length + symlinks.length + directories.length;
    let bytes = files.reduce((sum, { digest }) => sum + digest.size, 0);
    expectWithinTreeLimit('treeEntries', entries);
    for (const { digest } of directories) {
      const inside = await measure(digest, depth + 1);
      entries += inside.entries;
      bytes += inside.bytes;
      expectWithinTreeLimit('treeEntries', entries);
    }
    const size = { entries, bytes };
    sizes.set(folder.hash, size);
    return size;
  };
  return await measure(root, 0);
}

/**
 * Yields all entries of a tree, each folder before its contents.
 * @param skip the number of entries to omit at the start, without visiting each of them
 * @throws Rejection `invalidTree` if the bytes are not a folder, `tooLarge` for a tree that exceeds the limits
 */
export async function* walkTree(
  root: BlobName,
  folders: Pick<TreeFolders, 'get'>,
  skip = 0,
): AsyncGenerator<TreeEntry, void> {
  const left: { readonly path: string; readonly depth: number; readonly digest: BlobName }[] = [
    { path: '', depth: 0, digest: root },
  ];
  let count = 0;
  let toSkip = skip;
  for (let next = left.pop(); next !== undefined; next = left.pop()) {
    const { path: parent, depth, digest } = next;
    const directory = await folders.get(digest);
    const pathOf = (name: string): string => joinPath(parent, name);
    const { files, symlinks, directories } = directory;
    count += files.length + symlinks.length + directories.length;
    expectWithinTreeLimit('treeEntries', count);
    if (directories.length > 0) expectWithinTreeLimit('treeDepth', depth + 1);
    /** Returns how many entries of a list to skip, and subtracts that number from `toSkip`. */
    const firstOf = ({ length }: { readonly length: number }): number => {
      const first = Math.min(toSkip, length);
      toSkip -= first;
      return first;
    };
    for (const file of files.slice(firstOf(files))) {
      yield {
        kind: 'file',
        path: pathOf(file.name),
        digest: file.digest,
        executable: file.executable,
        mode: file.mode,
      };
    }
    for (const { name, target } of symlinks.slice(firstOf(symlinks)))
      yield { kind: 'symlink', path: pathOf(name), target };
    for (const folder of directories.slice(firstOf(directories)))
      yield { kind: 'directory', path: pathOf(folder.name) };
    for (const folder of directories.toReversed()) {
      left.push({ path: pathOf(folder.name), depth: depth + 1, digest: folder.digest });
    }
  }
}

function joinPath(parent: string, name: string): string {
  const path = parent === '' ? name : `${parent}/${name}`;
  checkPathLength(path);
  return path;
}

function checkPathLength(path: string): void {
  if (path.length > LIMITS.treePathBytes / 4) expectWithinTreeLimit('treePathBytes', utf8.encode(path).length);
}

/** @throws Rejection `invalidTree` or `tooLarge` if no entry of a tree can have this path */
export function checkPath(path: string): void {
  for (const name of namesIn(path)) checkName(name);
}

function namesIn(path: string): string[] {
  checkPathLength(path);
  const names = path.split('/');
  expectWithinTreeLimit('treeDepth', names.length);
  return names;
}

function addEntry(folder: Folder, name: string, entry: TreeEntry): void {
  if (entry.kind === 'directory') {
    folderIn(folder, name);
    return;
  }
  checkName(name);
  if (folder.taken.has(name)) throw invalidTreeError(`${entry.path} occurs twice`);
  folder.taken.add(name);
  if (entry.kind === 'symlink') {
    checkTarget(entry.path, entry.target);
    folder.symlinks.push({ name, target: entry.target });
  } else {
    folder.files.push({ name, digest: entry.digest, executable: entry.executable, mode: entry.mode });
  }
}

function folderIn(parent: Folder, name: string): Folder {
  const known = parent.folders.get(name);
  if (known !== undefined) return known;
  checkName(name);
  if (parent.taken.has(name)) throw invalidTreeError(`${name} is both a folder and a file or symbolic link`);
  const made = emptyFolder();
  parent.folders.set(name, made);
  parent.taken.add(name);
  return made;
}

function emptyFolder(): Folder {
  return { files: [], symlinks: [], folders: new Map(), taken: new Set() };
}

/**
 * Checks a measure of a tree against its limit.
 * @throws Rejection `tooLarge`
 */
export function expectWithinTreeLimit(name: Extract<LimitName, `tree${string}`>, value: number): void {
  const limit = LIMITS[name];
  if (value <= limit) return;
  throw new Rejection('tooLarge', `the tree exceeds the limit ${name} of ${limit}`, {
    limit: { name, value: limit },
  });
}
