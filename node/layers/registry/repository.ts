import {
  type ContentName,
  IMAGE_SPACE,
  nameKey,
  type NameReference,
  UPLOAD_SPACE,
} from '../../../src/content/content-name.ts';
import { canonicalName, nameOfImage, prefixesOf, type Repository } from '../../../src/content/images/repository.ts';
import type { ClusterState } from '../../../src/state/tables/state.ts';
import { createLru } from '../../platform/lru.ts';

/** What a manifest and its tags say about it, besides its digest and its parts. */
export interface ManifestAttributes {
  readonly mediaType: string;
  /** Only for an index. */
  readonly lists?: 'manifests';
  /** The digest of the manifest to which this one refers, for example as its signature. */
  readonly subject?: string;
  readonly artifactType?: string;
}

/** An entry of the `BlobFinder` uses about 300 bytes. */
const REMEMBERED_BLOBS = 100_000;

/** The name of a blob that no manifest lists yet. */
export function uploadName({ project, path }: Repository, digest: string): NameReference {
  return { space: UPLOAD_SPACE, project, name: `${path}@${digest}` };
}

export function findManifest(state: ClusterState, repository: Repository, reference: string): ContentName | null {
  return state.names.in(IMAGE_SPACE, repository.project).get(nameOfImage(repository, reference).name) ?? null;
}

export function* manifestsOf(state: ClusterState, repository: Repository): Generator<ContentName, void> {
  const prefix = prefixesOf(repository).manifests;
  for (const [name, manifest] of state.names.in(IMAGE_SPACE, repository.project)) {
    if (name.startsWith(prefix)) yield manifest;
  }
}

/** The tags, in any order. */
export function* tagsOf(
  state: ClusterState,
  repository: Repository,
): Generator<{ readonly tag: string; readonly digest: string }, void> {
  const prefix = prefixesOf(repository).tags;
  for (const [name, { digest }] of state.names.in(IMAGE_SPACE, repository.project)) {
    if (name.startsWith(prefix)) yield { tag: name.slice(prefix.length), digest };
  }
}

/** The names of all repositories that have a manifest, with their project. */
export function repositoriesOf({ names }: ClusterState): ReadonlySet<string> {
  const found = new Set<string>();
  for (const { space, project, name } of names.values()) {
    const end = space === IMAGE_SPACE ? name.indexOf('@') : -1;
    if (end !== -1) found.add(canonicalName({ project, path: name.slice(0, end) }));
  }
  return found;
}

/** Those of the blobs that the repository does not have: they were not uploaded, and no manifest of it lists them. */
export function blobsNotIn(
  state: ClusterState,
  repository: Repository,
  digests: Iterable<string>,
): ReadonlySet<string> {
  const uploads = state.names.in(UPLOAD_SPACE, repository.project);
  const wanted = new Set([...digests].filter((digest) => !uploads.has(uploadName(repository, digest).name)));
  for (const manifest of manifestsOf(state, repository)) {
    if (wanted.size === 0) break;
    wanted.delete(manifest.digest);
    for (const part of manifest.parts) wanted.delete(part);
  }
  return wanted;
}

/**
 * Finds out whether a repository has a blob. Searching the manifests of a repository with tens of thousands of images
 * takes 20 ms, and a client that pulls one asks for all of its blobs. So it is remembered which manifest lists a blob,
 * and checked each time.
 */
export class BlobFinder {
  /** Names of manifests by repository and blob. */
  readonly #manifests = createLru<string, string>(REMEMBERED_BLOBS);

  has(state: ClusterState, repository: Repository, digest: string): boolean {
    const key = nameKey(uploadName(repository, digest));
    if (state.names.has(key) || findManifest(state, repository, digest) !== null) return true;
    // Before a client pushes a new layer, it asks for it.
    if (!state.names.isPart(digest)) return false;
    const known = state.names.in(IMAGE_SPACE, repository.project).get(this.#manifests.get(key) ?? '');
    if (known?.parts.includes(digest) === true) return true;
    const found = manifestsOf(state, repository).find(({ parts }) => parts.includes(digest));
    if (found !== undefined) this.remember(repository, found);
    return found !== undefined;
  }

  /** A client that reads this manifest or one of its blobs soon asks for the others. */
  remember(repository: Repository, { name, parts }: ContentName): void {
    for (const part of parts) this.#manifests.set(nameKey(uploadName(repository, part)), name);
  }
}
