import { assert } from '../../base/errors.ts';
import { CACHE_SPACE, type ContentName, expiryOfName } from '../../content/content-name.ts';
import { ManifestLinks } from '../../content/images/manifest-links.ts';
import { NamedBytes } from '../../projects/named-bytes.ts';
import { kindOfName } from '../../space/kinds.ts';
import { type Due, DueTimes } from './due-times.ts';
import { Table } from './table.ts';

const NONE: ReadonlyMap<string, ContentName> = new Map();

/**
 * The names for content. They are also indexed by space and project, and the names of images by the manifests to which
 * they refer.
 */
export class NameTable extends Table<'contentName', string, ContentName> {
  readonly images = new ManifestLinks();
  readonly caches = new CachesByUse(this);
  readonly bytes = new NamedBytes();
  /** How much the names of lasting content use of the limits on names, and of the storage limits of their projects. */
  readonly lasting = { contentNames: 0, allContentParts: 0, bytes: new NamedBytes() };
  /** The names that have parts but no `sizes`, by their keys. */
  readonly unsized = new Map<string, ContentName>();
  readonly #groups = new Map<string, Map<string, ContentName>>();

  constructor() {
    super('contentName', {
      isHistory: true,
      event: (key, name) => ({ kind: 'contentName', key, name }),
      expiresAt: expiryOfName,
      counts: [
        { limit: 'contentNames', projectOf: ({ project }) => project },
        { limit: 'allContentParts', projectOf: ({ project }) => project, amountOf: ({ parts }) => parts.length },
      ],
    });
  }

  /** Returns the records of one space and project by name, in any order. */
  in(space: string, project: string): ReadonlyMap<string, ContentName> {
    return this.#groups.get(`${space} ${project}`) ?? NONE;
  }

  override set(key: string, value: ContentName): this {
    const before = this.get(key);
    if (before !== undefined) this.#unlink(key, before);
    this.images.add(value);
    this.caches.add(key, value);
    this.bytes.add(value);
    this.#countLasting(value, 1);
    if (value.parts.length > 0 && value.sizes === undefined) this.unsized.set(key, value);
    const group = `${value.space} ${value.project}`;
    const known = this.#groups.get(group);
    if (known === undefined) this.#groups.set(group, new Map([[value.name, value]]));
    else known.set(value.name, value);
    return super.set(key, value);
  }

  override delete(key: string): boolean {
    const value = this.get(key);
    if (value === undefined) return false;
    this.#unlink(key, value);
    const group = `${value.space} ${value.project}`;
    const known = this.#groups.get(group);
    known?.delete(value.name);
    if (known?.size === 0) this.#groups.delete(group);
    return super.delete(key);
  }

  override clear(): void {
    this.#groups.clear();
    this.images.clear();
    this.caches.clear();
    this.bytes.clear();
    this.unsized.clear();
    this.lasting.contentNames = 0;
    this.lasting.allContentParts = 0;
    this.lasting.bytes.clear();
    super.clear();
  }

  #unlink(key: string, name: ContentName): void {
    this.images.remove(name);
    this.caches.remove(key, name);
    this.bytes.remove(name);
    this.unsized.delete(key);
    this.#countLasting(name, -1);
  }

  #countLasting(name: ContentName, by: 1 | -1): void {
    if (kindOfName(name) !== null) return;
    this.lasting.contentNames += by;
    assert(this.lasting.contentNames >= 0, 'a lasting name that is removed was counted');
    this.lasting.allContentParts += by * name.parts.length;
    if (by === 1) this.lasting.bytes.add(name);
    else this.lasting.bytes.remove(name);
  }
}

interface ProjectCaches {
  bytes: number;
  /** The time at which each cache was last used. */
  readonly uses: DueTimes;
}

/**
 * The caches of each project in the order of their last use, so that a new one is stored without a search through all.
 */
class CachesByUse {
  readonly #names: ReadonlyMap<string, ContentName>;
  readonly #projects = new Map<string, ProjectCaches>();

  /** @param names the names of all spaces, by their keys */
  constructor(names: ReadonlyMap<string, ContentName>) {
    this.#names = names;
  }

  /** Adds a name if it is that of a cache. */
  add(key: string, { space, project, bytes, usedAt }: ContentName): void {
    if (space !== CACHE_SPACE) return;
    const known = this.#projects.get(project) ?? { bytes: 0, uses: new DueTimes() };
    this.#projects.set(project, known);
    known.bytes += bytes;
    known.uses.set({ kind: 'contentName', key, at: usedAt });
  }

  remove(key: string, { space, project, bytes }: ContentName): void {
    if (space !== CACHE_SPACE) return;
    const known = this.#projects.get(project);
    assert(known !== undefined, 'a cache that is removed was counted for its project');
    known.bytes -= bytes;
    known.uses.delete('contentName', key);
    if (known.uses.size === 0) this.#projects.delete(project);
  }

  clear(): void {
    this.#projects.clear();
  }

  /**
   * Returns the keys of the caches that a project has to lose so that the rest have at most `bytesMax`. These are the
   * least recently used ones, except for `kept`.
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
