import { type ContentName, IMAGE_SPACE } from '../content-name.ts';
import { prefixesOf } from './repository.ts';

/** The attribute of manifests that list other manifests. */
export const INDEX_ATTRIBUTE = { lists: 'manifests' } as const;

const NONE: ReadonlySet<string> = new Set();

/** The names of a repository that refer to its manifests, by the digest of the manifest. */
interface RepositoryLinks {
  readonly tags: NamesByDigest;
  /** The manifests that list it. */
  readonly indexes: NamesByDigest;
  /** The manifests with it as their subject, such as signatures. */
  readonly referrers: NamesByDigest;
}

interface Link {
  readonly from: keyof RepositoryLinks;
  readonly digest: string;
}

export type ManifestDeletion =
  | { readonly kind: 'possible'; readonly names: readonly ContentName[] }
  | { readonly kind: 'unknown' }
  /** The index would be incomplete. */
  | { readonly kind: 'listed'; readonly index: string };

export function isIndex({ attributes }: ContentName): boolean {
  return attributes['lists'] === INDEX_ATTRIBUTE.lists;
}

/**
 * Finds what refers to a manifest without a search through all images, since a repository may have tens of thousands.
 * It is derived from the names for content, and in no certain order.
 */
export class ManifestLinks {
  /** Only those in which anything refers to a manifest. */
  readonly #repositories = new Map<string, RepositoryLinks>();

  of(project: string, path: string): RepositoryLinks {
    return this.#repositories.get(repositoryKey(project, path)) ?? noLinks();
  }

  add(name: ContentName): void {
    const found = findLinks(name);
    if (found === null || found.links.length === 0) return;
    const known = this.#repositories.get(found.repository) ?? noLinks();
    this.#repositories.set(found.repository, known);
    for (const { from, digest } of found.links) known[from].add(digest, name.name);
  }

  remove(name: ContentName): void {
    const found = findLinks(name);
    const known = found === null ? undefined : this.#repositories.get(found.repository);
    if (found === null || known === undefined) return;
    for (const { from, digest } of found.links) known[from].remove(digest, name.name);
    if (known.tags.isEmpty && known.indexes.isEmpty && known.referrers.isEmpty) {
      this.#repositories.delete(found.repository);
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

function noLinks(): RepositoryLinks {
  return { tags: new NamesByDigest(), indexes: new NamesByDigest(), referrers: new NamesByDigest() };
}

/** Null: it is not the name of an image. */
function findLinks(name: ContentName): { readonly repository: string; readonly links: readonly Link[] } | null {
  if (name.space !== IMAGE_SPACE) return null;
  // `PATH:TAG` or `PATH@DIGEST`, see `Repository`.
  const end = name.name.search(/[:@]/);
  if (end === -1) return null;
  const repository = repositoryKey(name.project, name.name.slice(0, end));
  if (name.name[end] === ':') return { repository, links: [{ from: 'tags', digest: name.digest }] };
  const subject = name.attributes['subject'];
  const listed = isIndex(name) ? name.parts.map((digest) => ({ from: 'indexes', digest }) as const) : [];
  return { repository, links: subject === undefined ? listed : [...listed, { from: 'referrers', digest: subject }] };
}

/** A project contains no blank. */
function repositoryKey(project: string, path: string): string {
  return `${project} ${path}`;
}

/**
 * The names that a repository loses with a manifest: it and its tags, and what has no other use: manifests that only it
 * lists, such as those for each platform, and those that refer to it, such as signatures. It looks only at these, because
 * many manifests may be deleted at once.
 * @param names of the images of a project
 * @param path of the repository in the project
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

/** Members that have loaded the state hold it in another order than those that have applied the log. */
function inOrder(names: Iterable<string>): readonly string[] {
  return [...names].toSorted();
}
