import { mkdirSync, unlinkSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { TreeEntry } from '../../../../src/content/cas/tree.ts';
import { FILES_PER_TURN } from './file-cache.ts';
import { type FolderRecord, isComplete, restamp } from './folder-record.ts';
import { diskBytesOf, type KeptFolder, type KeptFolders } from './kept-folders.ts';
import type { FolderSource } from './materialise.ts';
import { EMPTY_OUTLINE, type Leaf, leavesOf, type Outline } from './outlines.ts';

export interface FolderUpdateDependencies {
  readonly kept: Pick<KeptFolders, 'findEqual' | 'findByOrigin' | 'has' | 'moveOut' | 'add' | 'evict'>;
  readonly source: Pick<FolderSource, 'read'>;
}

export interface FolderUpdateOptions {
  /** The path of the folder, which does not exist yet. */
  readonly root: string;
  /** The way in which the files are made: see `KeptFolderContents.style`. */
  readonly style: string;
  readonly signal: AbortSignal;
}

/** The folder from which a wanted one is made. */
type Base = KeptFolder | 'present' | 'empty';

/** Only this many of the kept folders with the same origin are compared with a wanted one. */
const CANDIDATES_MAX = 8;
/** A folder that was checked within this time is not checked again, which halves the work of a busy machine. */
const UNCHECKED_MS = 1_000;

/**
 * Assembles the folders of a tree from kept ones, and finds the files that are still missing. It visits only the
 * folders that differ, so its work follows the size of the change.
 */
export class FolderUpdate {
  /** The files and symbolic links that the caller has to create, with their whole paths. */
  readonly missing: TreeEntry[] = [];
  /** The paths of the folders that were created. */
  readonly created: string[] = [];
  readonly #dependencies: FolderUpdateDependencies;
  readonly #options: FolderUpdateOptions;
  readonly #leaves = new Map<Outline, ReadonlyMap<string, Leaf>>();
  /**
   * The results of `#gainOf` by the ids of both folders, because each level of a tree compares the levels below it
   * again.
   */
  readonly #gains = new Map<string, number>();
  #steps = 0;

  constructor(dependencies: FolderUpdateDependencies, options: FolderUpdateOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /**
   * Creates the wanted folder, except for the entries in `missing`.
   * @returns its record, in which the folders that have changed have no stamps
   * @throws the errors of the source; a system error. The contents of the folder are unknown after a failure
   */
  async assemble(wanted: Outline): Promise<FolderRecord> {
    return await this.#provide('', undefined, wanted);
  }

  /**
   * Turns the folder at `origin` into the wanted one.
   * @param origin the path below the root, with a slash before each name
   * @param present what is at that path now
   */
  async #provide(origin: string, present: FolderRecord | undefined, wanted: Outline): Promise<FolderRecord> {
    if (present?.outline.id === wanted.id) return present;
    await this.#pause();
    const base = await this.#placeBase(origin, present, wanted);
    return base.outline.id === wanted.id ? base : await this.#change(origin, base, wanted);
  }

  /** Moves or creates the folder that is cheapest to turn into the wanted one, and returns its record. */
  async #placeBase(origin: string, present: FolderRecord | undefined, wanted: Outline): Promise<FolderRecord> {
    const { kept } = this.#dependencies;
    const path = this.#options.root + origin;
    let base = await this.#chooseBase(origin, present?.outline, wanted);
    // Another job may take the chosen folder during any wait.
    while (typeof base === 'object' && !((await this.#isUsable(base)) && kept.has(base)))
      base = await this.#chooseBase(origin, present?.outline, wanted);
    if (base === 'present' && present !== undefined) return present;
    if (present !== undefined) this.#setAside(origin, present);
    if (typeof base === 'object') {
      kept.moveOut(base, path);
      restamp(base.record, path);
      return base.record;
    }
    mkdirSync(path);
    this.created.push(path);
    return { outline: EMPTY_OUTLINE, folders: new Map(), stamps: null };
  }

  /** Returns false, and removes the folder, if it has lost entries while it was idle. */
  async #isUsable(folder: KeptFolder): Promise<boolean> {
    if (Date.now() - folder.keptAt < UNCHECKED_MS || (await isComplete(folder.path, folder.record))) return true;
    const { kept } = this.#dependencies;
    if (kept.has(folder)) kept.evict(folder);
    return false;
  }

  async #chooseBase(origin: string, present: Outline | undefined, wanted: Outline): Promise<Base> {
    const { kept } = this.#dependencies;
    const { style } = this.#options;
    const equal = kept.findEqual(style, wanted);
    if (equal !== undefined) return equal;

    let best: Base = 'empty';
    let bestGain = -1;
    const earlier = kept.findByOrigin(style, origin).slice(-CANDIDATES_MAX).toReversed();
    for (const candidate of ['present' as const, ...earlier]) {
      const outline = candidate === 'present' ? present : candidate.record.outline;
      const gain = outline === undefined ? -1 : await this.#gainOf(outline, wanted);
      if (gain <= bestGain) continue;
      best = candidate;
      bestGain = gain;
    }
    return best;
  }

  /**
   * Returns the size of what a folder has in common with the wanted one, less that of the files that would be deleted.
   * A negative result means that the folder is worth more to the jobs that use it as it is, such as those with another
   * toolchain. Subfolders that the wanted folder lacks do not count, because they are kept for other jobs.
   */
  async #gainOf(base: Outline, wanted: Outline): Promise<number> {
    const pair = `${base.id} ${wanted.id}`;
    const known = base.id === wanted.id ? diskBytesOf(wanted) : this.#gains.get(pair);
    if (known !== undefined) return known;
    await this.#pause();
    let gain = 0;
    for (const [name, leaf] of this.#leavesOf(base)) {
      const bytes = diskBytesOf({ entries: 1, bytes: 'digest' in leaf ? leaf.digest.size : 0 });
      gain += isSameLeaf(leaf, this.#leavesOf(wanted).get(name)) ? bytes : -bytes;
    }
    for (const [name, folder] of base.folders) {
      const successor = wanted.folders.get(name);
      if (successor !== undefined) gain += Math.max(0, await this.#gainOf(folder, successor));
    }
    this.#gains.set(pair, gain);
    return gain;
  }

  /**
   * Changes the base folder into the wanted one. Entries are removed before others are added, because a name may pass
   * from a file or link to a folder.
   */
  async #change(origin: string, base: FolderRecord, wanted: Outline): Promise<FolderRecord> {
    const path = this.#options.root + origin;
    // A worker can fetch a blob only after it has read, for this job, the folder that lists it, so the listings are
    // read although they are known.
    for (const { name } of wanted.listings) await this.#dependencies.source.read(name);
    const before = this.#leavesOf(base.outline);
    const after = this.#leavesOf(wanted);

    for (const [name, leaf] of before) {
      if (isSameLeaf(leaf, after.get(name))) continue;
      await this.#pause();
      unlinkSync(`${path}/${name}`);
    }
    for (const [name, folder] of base.folders) {
      if (wanted.folders.has(name)) continue;
      await this.#pause();
      this.#setAside(`${origin}/${name}`, folder);
    }

    for (const [name, leaf] of after) {
      if (!isSameLeaf(leaf, before.get(name))) this.missing.push(entryOf(leaf, `${path}/${name}`));
    }
    const folders = new Map<string, FolderRecord>();
    for (const [name, folder] of wanted.folders)
      folders.set(name, await this.#provide(`${origin}/${name}`, base.folders.get(name), folder));
    return { outline: wanted, folders, stamps: null };
  }

  #setAside(origin: string, record: FolderRecord): void {
    const { root, style } = this.#options;
    this.#dependencies.kept.add(root + origin, { record, style, origin });
  }

  #leavesOf(outline: Outline): ReadonlyMap<string, Leaf> {
    return this.#leaves.getOrInsertComputed(outline, leavesOf);
  }

  async #pause(): Promise<void> {
    this.#steps += 1;
    if (this.#steps % FILES_PER_TURN === 0) await nextTurn();
    this.#options.signal.throwIfAborted();
  }
}

function isSameLeaf(one: Leaf, other: Leaf | undefined): boolean {
  if (other === undefined) return false;
  if ('target' in one) return 'target' in other && one.target === other.target;
  if ('target' in other) return false;
  const isSameBlob = one.digest.hash === other.digest.hash && one.digest.size === other.digest.size;
  return isSameBlob && one.executable === other.executable && one.mode === other.mode;
}

function entryOf(leaf: Leaf, path: string): TreeEntry {
  if ('target' in leaf) return { kind: 'symlink', path, target: leaf.target };
  return { kind: 'file', path, digest: leaf.digest, executable: leaf.executable, mode: leaf.mode };
}
