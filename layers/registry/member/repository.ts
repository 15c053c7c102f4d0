import { type ContentName, IMAGE_SPACE, type NameReference, UPLOAD_SPACE } from '../../../src/content/content-name.ts';
import {
  canonicalName,
  nameOfImage,
  prefixesOf,
  type ImageRepository,
} from '../../../src/content/images/repository.ts';
import type { ClusterState } from '../../../src/state/index.ts';

/** The attributes that are stored in the `ContentName` of a manifest and in that of each of its tags. */
export interface ManifestAttributes {
  readonly mediaType: string;
  /** Set only for an index. */
  readonly lists?: 'manifests';
  /** The digest of the manifest to which this one refers, for example as its signature. */
  readonly subject?: string;
  readonly artifactType?: string;
}

/** Returns the name that keeps an uploaded blob until a manifest lists it. */
export function uploadName({ project, path }: ImageRepository, digest: string): NameReference {
  return { space: UPLOAD_SPACE, project, name: `${path}@${digest}` };
}

export function findManifest(state: ClusterState, repository: ImageRepository, reference: string): ContentName | null {
  return state.names.in(IMAGE_SPACE, repository.project).get(nameOfImage(repository, reference).name) ?? null;
}

/** Returns the tags of a repository, in any order. */
export function tagsOf({ names }: ClusterState, repository: ImageRepository): IteratorObject<string> {
  const prefix = prefixesOf(repository).tags;
  const { tags } = names.images.of(repository.project, repository.path);
  return tags.all().map((name) => name.slice(prefix.length));
}

/** Returns the manifests that have this digest as their subject, in any order. */
export function referrersOf(
  { names }: ClusterState,
  { project, path }: ImageRepository,
  digest: string,
): ContentName[] {
  const referrers = names.images.of(project, path).referrers.of(digest);
  return [...referrers].flatMap((name) => names.in(IMAGE_SPACE, project).get(name) ?? []);
}

/** Returns the names of all repositories that have a manifest, each with its project. */
export function repositoriesOf({ names }: ClusterState): ReadonlySet<string> {
  const repositories = names.images.repositories().filter(({ manifests }) => manifests.size > 0);
  return new Set(repositories.map(canonicalName));
}

/** Returns whether the blob was uploaded to the repository, is one of its manifests, or is listed by one. */
export function hasBlob(state: ClusterState, repository: ImageRepository, digest: string): boolean {
  const { project, path } = repository;
  return (
    state.names.images.of(project, path).parts.has(digest) ||
    state.names.in(UPLOAD_SPACE, project).has(uploadName(repository, digest).name) ||
    findManifest(state, repository, digest) !== null
  );
}

/**
 * Returns a manifest that lists the blob or is the blob, or null. Finding one that lists it scans the whole repository.
 */
export function findManifestUsing(
  state: ClusterState,
  repository: ImageRepository,
  digest: string,
): ContentName | null {
  const { manifests, parts } = state.names.images.of(repository.project, repository.path);
  if (!parts.has(digest)) return findManifest(state, repository, digest);
  const names = state.names.in(IMAGE_SPACE, repository.project);
  const all = manifests.values().map((name) => names.get(name));
  return all.find((manifest) => manifest?.parts.includes(digest)) ?? null;
}
