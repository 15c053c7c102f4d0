import { lstatSync, realpathSync } from 'node:fs';
import { posix } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { below, ifExists, type Inspector } from './inspector.ts';
import type { ScannedEntry } from './scan-folder.ts';

/** No path in the folder is this one. */
export const OUTSIDE = '..';

/** Linux follows no more symbolic links in one path. */
const LINKS_MAX = 40;
/** Yield to the event loop after this many entries. */
const ENTRIES_PER_TURN = 256;

/** The work folder of a job that has ended, or its folder of outputs. Paths are relative to it; the folder itself is ''. */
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

  /** The job may have replaced or removed the folder. */
  get exists(): boolean {
    return ifExists(() => lstatSync(this.#root).isDirectory()) ?? false;
  }

  /** Null when there is no such entry or its path leads through a symbolic link. */
  entryAt(path: string): ScannedEntry | null {
    for (let end = path.indexOf('/'); end !== -1; end = path.indexOf('/', end + 1)) {
      const folder = path.slice(0, end);
      if (!this.#folders.has(folder) && this.#describe(folder)?.kind !== 'directory') return null;
      this.#folders.add(folder);
    }
    return this.#describe(path);
  }

  /**
   * The entry at a path, followed by its contents, each folder before its own.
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
   * Where a path leads that goes through symbolic links. The system cannot follow them, because the job may have seen the
   * folder at another path, and with other entries.
   * @returns null when nothing is there; `OUTSIDE` if it leads out of the folder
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
      const entry = this.entryAt(below(reached, name));
      if (entry?.kind === 'symlink') {
        const target = [entry.target, ...rest].join('/');
        if (target.startsWith('/')) return this.#follow(this.#onMachine(target), links);
        return this.targetOf(below(reached, target), links + 1);
      }
      if (entry === null || (entry.kind !== 'directory' && rest.length > 0)) return null;
      reached = entry.path;
    }
    return reached;
  }

  /** As `targetOf`, for an absolute path. */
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

/** The rest of a path that begins with a folder; null if it does not. */
export function relativeTo(folder: string, path: string): string | null {
  return path === folder || path.startsWith(`${folder}/`) ? path.slice(folder.length + 1) : null;
}
