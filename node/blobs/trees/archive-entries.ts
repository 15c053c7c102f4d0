import { Rejection } from '../../../src/base/errors.ts';
import type { Digest } from '../../../src/content/cas/digest.ts';
import { checkTarget, invalidTreeError } from '../../../src/content/cas/directory.ts';
import {
  buildTree,
  type BuiltTree,
  checkPath,
  expectWithinTreeLimit,
  type TreeEntry,
} from '../../../src/content/cas/tree.ts';
import type { SharedLimit } from '../../platform/shared-limit.ts';
import type { TarEntry } from './read-tar.ts';

/** An entry counts towards the shared limit once for every this many characters of its path and target. */
const CHARACTERS_PER_ENTRY = 512;
/** The number of characters of a name that a message shows. */
const QUOTED_CHARACTERS = 300;
const ROOT = '';

/** Collects the entries of one archive. As when tar extracts it, a later file or link replaces an earlier one. */
export class ArchiveEntries implements Disposable {
  readonly #limit: SharedLimit;
  readonly #project: string;
  /** The entries by path, including every folder above an entry. */
  readonly #entries = new Map<string, TreeEntry>();
  #taken = 0;

  constructor(limit: SharedLimit, project: string) {
    this.#limit = limit;
    this.#project = project;
  }

  /**
   * Checks an entry before its content is read, and adds the folders above it.
   * @returns its path in the tree
   * @throws Rejection `invalidTree` or `tooLarge`, which name the entry; `tooManyRequests`
   */
  admit(entry: TarEntry): string {
    const path = normalize(entry.name);
    try {
      if (entry.name.startsWith('/')) throw invalidTreeError('its path is absolute');
      if (path.split('/').includes('..')) throw invalidTreeError('its path contains "..", and so may leave the tree');
      if (path !== ROOT) checkPath(path);
      if (entry.kind === 'symlink') checkTarget(path, entry.target);
      const known = path === ROOT ? 'directory' : this.#entries.get(path)?.kind;
      if (known !== undefined && (known === 'directory') !== (entry.kind === 'directory')) {
        throw invalidTreeError('it is both a folder and a file or link');
      }
      this.#addFoldersAbove(path);
    } catch (error) {
      if (!(error instanceof Rejection) || error.code === 'tooManyRequests') throw error;
      throw new Rejection(error.code, `the entry ${quote(entry.name)} is refused: ${error.message}`, error.details);
    }
    return path;
  }

  /**
   * Adds an entry, or replaces the one with the same path.
   * @throws Rejection `tooLarge`, `tooManyRequests`
   */
  set(entry: TreeEntry): void {
    if (entry.path === ROOT) return;
    const characters = entry.path.length + (entry.kind === 'symlink' ? entry.target.length : 0);
    for (let counted = 0; counted < characters; counted += CHARACTERS_PER_ENTRY) {
      this.#limit.acquire(this.#project);
      this.#taken += 1;
    }
    this.#entries.set(entry.path, entry);
    expectWithinTreeLimit('treeEntries', this.#entries.size);
  }

  /**
   * Adds a hard link as a copy of its target, because a tree has no hard links.
   * @throws as `set`; Rejection `invalidTree`
   */
  link(path: string, target: string): void {
    const original = target.startsWith('/') ? undefined : this.#entries.get(normalize(target));
    if (original === undefined || original.kind === 'directory') {
      throw invalidTreeError(`the entry ${quote(path)} is a hard link to ${quote(target)}, which is no earlier file`);
    }
    this.set({ ...original, path });
  }

  build(digestOf: (bytes: Uint8Array) => Digest): BuiltTree {
    return buildTree(this.#entries.values(), digestOf);
  }

  [Symbol.dispose](): void {
    if (this.#taken > 0) this.#limit.release(this.#project, this.#taken);
  }

  #addFoldersAbove(path: string): void {
    const parent = path.slice(0, Math.max(0, path.lastIndexOf('/')));
    const kind = parent === ROOT ? 'directory' : this.#entries.get(parent)?.kind;
    if (kind === 'directory') return;
    if (kind !== undefined) throw invalidTreeError(`${quote(parent)} is a file or link, not a folder`);
    this.#addFoldersAbove(parent);
    this.set({ kind: 'directory', path: parent });
  }
}

/** Removes `./`, and repeated or final slashes. */
function normalize(name: string): string {
  return name
    .split('/')
    .filter((part) => part !== '' && part !== '.')
    .join('/');
}

function quote(name: string): string {
  return JSON.stringify(name.slice(0, QUOTED_CHARACTERS));
}
