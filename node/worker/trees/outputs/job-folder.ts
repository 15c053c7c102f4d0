import { lstatSync, realpathSync } from 'node:fs';
import { posix } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { childPath, ifExists, type Inspector } from './inspector.ts';
import type { ScannedEntry } from '../../../blobs/trees/index.ts';

/** The target of a path that leads out of the folder. No path in the folder has this value. */
export const OUTSIDE = '..';

/** The maximum number of symbolic links that Linux follows in one path. */
const LINKS_MAX = 40;
/** The number of entries after which a walk yields to the event loop. */
const ENTRIES_PER_TURN = 256;

/**
 * The work folder of a job that has ended, or its folder of outputs. Paths are relative to it; the folder itself is ''.
 */
export class JobFolder {
  readonly #root: string;
  readonly #inspector: Inspector;
  readonly #onMachine: (path: string) => string;
  /** The paths that were found to be folders. The outputs of an action have most of theirs in common. */
  readonly #folders = new Set<string>(['']);

  /** @param onMachine translates an absolute path of the job into the one that this process has for the same file */
  constructor(root: string, inspector: Inspector, onMachine: (path: string) => string) {
    this.#root = root;
    this.#inspector = inspector;
    this.#onMachine = onMachine;
  }

  /** Whether the folder still exists. The job may have replaced or removed it. */
  get exists(): boolean {
    return ifExists(() => lstatSync(this.#root).isDirectory()) ?? false;
  }

  /** Returns the entry at a path, or null if there is none or the path leads through a symbolic link. */
  entryAt(path: string): ScannedEntry | null {
    for (let end = path.indexOf('/'); end !== -1; end = path.indexOf('/', end + 1)) {
      const folder = path.slice(0, end);
      if (!this.#folders.has(folder) && this.#describe(folder)?.kind !== 'directory') return null;
      this.#folders.add(folder);
    }
    return this.#describe(path);
  }

  /**
   * Yields the entry at a path and everything below it, each folder before its contents.
   * @param descends is asked after a folder was yielded whether its contents are wanted
   */
  async *entriesFrom(
    path: string,
    descends: (folder: string) => boolean = () => true,
  ): AsyncGenerator<ScannedEntry, void> {
    const first = path === '' ? this.#list('') : [this.entryAt(path)];
    const left = first.filter((entry) => entry !== null).reverse();
    let looked = 0;
    for (let entry = left.pop(); entry !== undefined; entry = left.pop()) {
      yield entry;
      if ((looked += 1) % ENTRIES_PER_TURN === 0) await nextTurn();
      if (entry.kind !== 'directory' || !descends(entry.path)) continue;
      for (const inner of this.#list(entry.path).toReversed()) left.push(inner);
    }
  }

  /**
   * Resolves a path that goes through symbolic links. The system cannot follow them, because the job may have seen the
   * folder at another path, and with other entries.
   * @returns null if nothing is at the path, or `OUTSIDE` if it leads out of the folder
   */
  targetOf(path: string, links = 0): string | null {
    if (links > LINKS_MAX) return null;
    const names = path.split('/').filter((name) => name !== '' && name !== '.');
    let reached = '';
    for (const [at, name] of names.entries()) {
      const rest = names.slice(at + 1);
      if (name === '..' && reached === '') return this.#follow(posix.join(this.#root, name, ...rest), links);
      if (name === '..') {
        reached = reached.slice(0, Math.max(0, reached.lastIndexOf('/')));
        continue;
      }
      const entry = this.entryAt(childPath(reached, name));
      if (entry?.kind === 'symlink') {
        const target = [entry.target, ...rest].join('/');
        if (target.startsWith('/')) return this.#follow(this.#onMachine(target), links);
        return this.targetOf(childPath(reached, target), links + 1);
      }
      if (entry === null || (entry.kind !== 'directory' && rest.length > 0)) return null;
      reached = entry.path;
    }
    return reached;
  }

  /** Resolves an absolute path as `targetOf` resolves a relative one. */
  #follow(path: string, links: number): string | null {
    const real = realpathSync(this.#root);
    const inside = relativeTo(this.#root, path) ?? relativeTo(real, path);
    if (inside !== null) return this.targetOf(inside, links + 1);
    const target = ifExists(() => realpathSync(path));
    return target === null ? null : (relativeTo(real, target) ?? OUTSIDE);
  }

  #describe(path: string): ScannedEntry | null {
    return ifExists(() => this.#inspector.describe(`${this.#root}/${path}`, path));
  }

  #list(path: string): readonly ScannedEntry[] {
    return this.#inspector.list(path === '' ? this.#root : `${this.#root}/${path}`, path);
  }
}

/** Returns the rest of a path that begins with this folder, or null if it does not begin so. */
export function relativeTo(folder: string, path: string): string | null {
  return path === folder || path.startsWith(`${folder}/`) ? path.slice(folder.length + 1) : null;
}
