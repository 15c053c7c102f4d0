import { CACHE_SPACE, type ContentName } from '../../content/content-name.ts';
import { type Due, DueTimes } from './due-times.ts';

interface ProjectCaches {
  bytes: number;
  /** When each was last used. */
  readonly uses: DueTimes;
}

/** The caches of each project in the order of their last use, so that a new one is stored without a search through all. */
export class CachesByUse {
  readonly #names: ReadonlyMap<string, ContentName>;
  readonly #projects = new Map<string, ProjectCaches>();

  /** @param names of any kind, by their keys */
  constructor(names: ReadonlyMap<string, ContentName>) {
    this.#names = names;
  }

  /** Other names are ignored. */
  add(key: string, { space, project, bytes, usedAt }: ContentName): void {
    if (space !== CACHE_SPACE) return;
    const known = this.#projects.get(project) ?? { bytes: 0, uses: new DueTimes() };
    this.#projects.set(project, known);
    known.bytes += bytes;
    known.uses.set({ kind: 'contentName', key, at: usedAt });
  }

  remove(key: string, { space, project, bytes }: ContentName): void {
    const known = space === CACHE_SPACE ? this.#projects.get(project) : undefined;
    if (known === undefined) return;
    known.bytes -= bytes;
    known.uses.delete('contentName', key);
    if (known.uses.size === 0) this.#projects.delete(project);
  }

  clear(): void {
    this.#projects.clear();
  }

  /**
   * The keys of the caches that a project has to lose so that the others have at most `bytesMax`: those that were not used
   * for longest, except for `kept`.
   */
  surplus(project: string, bytesMax: number, kept: ReadonlySet<string>): readonly string[] {
    const known = this.#projects.get(project);
    if (known === undefined) return [];
    const { uses } = known;
    let { bytes } = known;
    const seen: Due[] = [];
    for (let due = uses.first(); due !== null && bytes > bytesMax; due = uses.first()) {
      uses.delete(due.kind, due.key);
      seen.push(due);
      if (!kept.has(due.key)) bytes -= this.#names.get(due.key)?.bytes ?? 0;
    }
    for (const due of seen) uses.set(due);
    return seen.map(({ key }) => key).filter((key) => !kept.has(key));
  }
}
