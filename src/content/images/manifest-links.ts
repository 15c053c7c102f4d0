import { type ContentName, IMAGE_SPACE } from '../content-name.ts';
import { isManifestName, pathOfImage, prefixesOf } from './repository.ts';

/** The attribute of manifests that list other manifests. */
export const INDEX_ATTRIBUTE = { lists: 'manifests' } as const;

const NONE: ReadonlySet<string> = new Set();

/** The manifests of one repository, and lookup tables from the digest of a manifest to the names that refer to it. */
export interface RepositoryLinks {
  readonly project: string;
  readonly path: string;
  /** The names of its manifests. */
  readonly manifests: Set<string>;
  /** For each blob or manifest, the number of the repository's manifests that list it. */
  readonly parts: Map<string, number>;
  readonly tags: NamesByDigest;
  /** For each manifest, the image indexes (manifest lists) that list it. */
  readonly indexes: NamesByDigest;
  /** The `indexes` that are not replaced. */
  readonly lastingIndexes: NamesByDigest;
  /** For each manifest, the manifests that have it as their subject, such as signatures. */
  readonly referrers: NamesByDigest;
}

interface Link {
  readonly from: 'tags' | 'indexes' | 'lastingIndexes' | 'referrers';
  readonly digest: string;
}

export type ManifestDeletion =
  | { readonly kind: 'possible'; readonly names: readonly ContentName[] }
  | { readonly kind: 'unknown' }
  /** The manifest cannot be deleted, because an index lists it and would become incomplete. */
  | { readonly kind: 'listed'; readonly index: string };

export function isIndex({ attributes }: Pick<ContentName, 'attributes'>): boolean {
  return attributes['lists'] === INDEX_ATTRIBUTE.lists;
}

/**
 * An index that finds the contents of a repository and the references to a manifest without a search through all
 * images, of which there may be tens of thousands. It is derived from the names for content, and its order is
 * unspecified.
 */
export class ManifestLinks {
  /** The repositories that have at least one name. */
  readonly #repositories = new Map<string, RepositoryLinks>();

  get isEmpty(): boolean {
    return this.#repositories.size === 0;
  }

  has(project: string, path: string): boolean {
    return this.#repositories.has(repositoryKey(project, path));
  }

  of(project: string, path: string): RepositoryLinks {
    return this.#repositories.get(repositoryKey(project, path)) ?? noLinks(project, path);
  }

  repositories(): IteratorObject<RepositoryLinks> {
    return this.#repositories.values();
  }

  /** Adds a name to the index, unless it is not the name of an image. */
  add(name: ContentName): void {
    if (!isImage(name)) return;
    const known = this.of(name.project, pathOfImage(name.name));
    this.#repositories.set(repositoryKey(known.project, known.path), known);
    for (const { from, digest } of findLinks(name)) known[from].add(digest, name.name);
    if (!isManifestName(name.name)) return;
    known.manifests.add(name.name);
    count(known.parts, name.parts, 1);
  }

  remove(name: ContentName): void {
    if (!isImage(name)) return;
    const known = this.of(name.project, pathOfImage(name.name));
    for (const { from, digest } of findLinks(name)) known[from].remove(digest, name.name);
    if (known.manifests.delete(name.name)) count(known.parts, name.parts, -1);
    if (known.manifests.size === 0 && known.tags.isEmpty) {
      this.#repositories.delete(repositoryKey(known.project, known.path));
    }
  }

  clear(): void {
    this.#repositories.clear();
  }
}

class NamesByDigest {
  readonly #names = new Map<string, Set<string>>();

  get isEmpty(): boolean {
    return this.#names.size === 0;
  }

  of(digest: string): ReadonlySet<string> {
    return this.#names.get(digest) ?? NONE;
  }

  *all(): Generator<string, void> {
    for (const names of this.#names.values()) yield* names;
  }

  add(digest: string, name: string): void {
    const known = this.#names.get(digest);
    if (known === undefined) this.#names.set(digest, new Set([name]));
    else known.add(name);
  }

  remove(digest: string, name: string): void {
    const known = this.#names.get(digest);
    known?.delete(name);
    if (known?.size === 0) this.#names.delete(digest);
  }
}

function noLinks(project: string, path: string): RepositoryLinks {
  return {
    project,
    path,
    manifests: new Set(),
    parts: new Map(),
    tags: new NamesByDigest(),
    indexes: new NamesByDigest(),
    lastingIndexes: new NamesByDigest(),
    referrers: new NamesByDigest(),
  };
}

/** Whether it is `PATH:TAG` or `PATH@DIGEST`, see `ImageRepository`. */
function isImage({ space, name }: ContentName): boolean {
  return space === IMAGE_SPACE && /[:@]/.test(name);
}

function findLinks(name: ContentName): readonly Link[] {
  if (!isManifestName(name.name)) return [{ from: 'tags', digest: name.digest }];
  const links: Link[] = [];
  for (const digest of isIndex(name) ? name.parts : []) {
    links.push({ from: 'indexes', digest });
    if (name.replaced !== true) links.push({ from: 'lastingIndexes', digest });
  }
  const subject = name.attributes['subject'];
  if (subject !== undefined) links.push({ from: 'referrers', digest: subject });
  return links;
}

function count(counts: Map<string, number>, digests: readonly string[], by: 1 | -1): void {
  for (const digest of digests) {
    const uses = (counts.get(digest) ?? 0) + by;
    if (uses > 0) counts.set(digest, uses);
    else counts.delete(digest);
  }
}

/** Returns the key of a repository. Keys are unique, because a project contains no blank. */
function repositoryKey(project: string, path: string): string {
  return `${project} ${path}`;
}

/**
 * Returns the names that a repository loses when a manifest is deleted. These are the manifest and its tags, the
 * manifests that it lists (one for each platform), and the manifests that refer to it (such as signatures). A listed or
 * referring manifest stays if it has a tag, or if a remaining index lists it. No other names are visited, because many
 * manifests may be deleted at once.
 * @param names the names of the images of a project
 * @param path the path of the repository in the project
 */
export function manifestDeletion(
  names: Pick<ReadonlyMap<string, ContentName>, 'get'>,
  { tags, indexes, referrers }: RepositoryLinks,
  path: string,
  digest: string,
): ManifestDeletion {
  const { manifests } = prefixesOf({ path });
  const first = names.get(`${manifests}${digest}`);
  if (first === undefined) return { kind: 'unknown' };
  const [index] = inOrder(indexes.of(digest));
  if (index !== undefined) return { kind: 'listed', index: index.slice(manifests.length) };
  /** How many of the deleted indexes list a manifest. */
  const unlisted = new Map<string, number>();
  const deleted = new Set([first.name]);
  for (const one of deleted) {
    const manifest = names.get(one);
    if (manifest === undefined) continue;
    const listed = isIndex(manifest) ? [...new Set(manifest.parts)] : [];
    for (const part of listed) unlisted.set(part, (unlisted.get(part) ?? 0) + 1);
    for (const other of [...listed.map((part) => `${manifests}${part}`), ...referrers.of(manifest.digest)]) {
      const own = other.slice(manifests.length);
      if (tags.of(own).size === 0 && indexes.of(own).size === (unlisted.get(own) ?? 0)) deleted.add(other);
    }
  }
  const lost = inOrder([...tags.of(digest), ...deleted]);
  return { kind: 'possible', names: lost.map((name) => names.get(name)).filter((name) => name !== undefined) };
}

/**
 * Sorts names, so that all members get the same result. The order of a set depends on whether the member has loaded the
 * state or built it by applying the log.
 */
function inOrder(names: Iterable<string>): readonly string[] {
  return [...names].toSorted();
}
