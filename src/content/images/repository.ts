import { identifier } from '../../base/fields.ts';
import { IMAGE_SPACE, type NameReference } from '../content-name.ts';

/**
 * A repository of the cluster's registry. Its names in the replicated state are `PATH:TAG` and `PATH@DIGEST` for its
 * tags and manifests. Neither a path nor a tag contains `:` or `@`.
 */
export interface ImageRepository {
  /** The name as clients write it. */
  readonly name: string;
  /** The project that the first part of the name stands for, or `default` for a name of one part. */
  readonly project: string;
  readonly path: string;
}

const DEFAULT_PROJECT = 'default';
/** A valid first component of an image name. Dots are excluded, because clients would read the component as a host. */
const PLAIN_PART = /^[a-z0-9]+(?:(?:__?|-+)[a-z0-9]+)*$/;
const ESCAPED_START = 'project_2f';

/** Parses the name of a repository. `app` is the same repository as `default/app`. */
export function repositoryOf(name: string): ImageRepository {
  const end = name.indexOf('/');
  if (end === -1) return { name, project: DEFAULT_PROJECT, path: name };
  return { name, project: projectOfPart(name.slice(0, end)), path: name.slice(end + 1) };
}

export function canonicalName({ project, path }: Pick<ImageRepository, 'project' | 'path'>): string {
  return `${projectPart(project)}/${path}`;
}

/**
 * Returns the first part of the names of a project's images, escaped where necessary: `project_2fa.2fb` for `a/b`. The
 * escaped form is unambiguous: unlike a plain part it has a dot, and unlike a registry's address it has an underscore.
 */
export function projectPart(project: string): string {
  if (PLAIN_PART.test(project)) return project;
  return ESCAPED_START + project.replaceAll(/[^a-z0-9]/g, (other) => `.${other.charCodeAt(0).toString(16)}`);
}

function projectOfPart(part: string): string {
  if (!part.startsWith(ESCAPED_START)) return part;
  const escaped = part.slice(ESCAPED_START.length);
  const project = escaped.replaceAll(/\.([0-9a-f]{2})/g, (_, code: string) => String.fromCharCode(parseInt(code, 16)));
  return identifier.safeParse(project).success && projectPart(project) === part ? project : part;
}

/** Whether a reference to an image is a digest, as `sha256:…`, and not a tag. */
export function isDigest(reference: string): boolean {
  return reference.includes(':');
}

/** Returns the prefixes of the names of a repository's tags and of its manifests. */
export function prefixesOf({ path }: Pick<ImageRepository, 'path'>): {
  readonly tags: string;
  readonly manifests: string;
} {
  return { tags: `${path}:`, manifests: `${path}@` };
}

/** Returns the repository's path from the name that a tag or a manifest has in the replicated state. */
export function pathOfImage(name: string): string {
  return name.slice(0, name.search(/[:@]/));
}

/** Whether a name in the replicated state is that of a manifest, and not of a tag. */
export function isManifestName(name: string): boolean {
  return name.includes('@');
}

/**
 * Returns the name of an image in the replicated state.
 * @param reference a tag or a digest
 */
export function nameOfImage(
  { project, path }: Pick<ImageRepository, 'project' | 'path'>,
  reference: string,
): NameReference {
  const { tags, manifests } = prefixesOf({ path });
  return { space: IMAGE_SPACE, project, name: `${isDigest(reference) ? manifests : tags}${reference}` };
}
