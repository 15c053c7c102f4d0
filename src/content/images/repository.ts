import { IMAGE_SPACE, type NameReference } from '../content-name.ts';

/**
 * A repository of the cluster's registry. Its names in the replicated state are `PATH:TAG` and `PATH@DIGEST` for its tags
 * and manifests. Neither a path nor a tag contains `:` or `@`.
 */
export interface Repository {
  /** As clients write it. */
  readonly name: string;
  /** Its first part; `default` for a name of one part. */
  readonly project: string;
  readonly path: string;
}

const DEFAULT_PROJECT = 'default';

/** `app` is the same repository as `default/app`. */
export function repositoryOf(name: string): Repository {
  const end = name.indexOf('/');
  if (end === -1) return { name, project: DEFAULT_PROJECT, path: name };
  return { name, project: name.slice(0, end), path: name.slice(end + 1) };
}

/** Whether a reference to an image is a digest, as `sha256:…`, and not a tag. */
export function isDigest(reference: string): boolean {
  return reference.includes(':');
}

/** The beginnings of the names of all tags and of all manifests. */
export function prefixesOf({ path }: Pick<Repository, 'path'>): { readonly tags: string; readonly manifests: string } {
  return { tags: `${path}:`, manifests: `${path}@` };
}

/** The name of an image in the replicated state. @param reference a tag or a digest */
export function nameOfImage({ project, path }: Pick<Repository, 'project' | 'path'>, reference: string): NameReference {
  const { tags, manifests } = prefixesOf({ path });
  return { space: IMAGE_SPACE, project, name: `${isDigest(reference) ? manifests : tags}${reference}` };
}
