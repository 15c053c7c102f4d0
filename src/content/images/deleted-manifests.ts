import type { ContentName } from '../names/content-name.ts';
import { isIndex, type RepositoryLinks } from './manifest-links.ts';
import { prefixesOf } from './repository.ts';

export type ManifestDeletion =
  | { readonly kind: 'possible'; readonly names: readonly ContentName[] }
  | { readonly kind: 'unknown' }
  /** The index would be incomplete. */
  | { readonly kind: 'listed'; readonly index: string };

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
