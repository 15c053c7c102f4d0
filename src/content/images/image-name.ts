import { canonicalName, type ImageRepository, repositoryOf } from './repository.ts';

const DEFAULT_TAG = 'latest';

/**
 * The host name that stands for the cluster's registry, whose address differs between machines. The domain is reserved
 * (RFC 2606). Members below level 4 refuse this spelling, so they never put it into the log, where newer members would
 * interpret it differently.
 */
export const REGISTRY_PLACEHOLDER = 'QUORATE_REGISTRY.invalid';

/** Whether the name can only mean an image of this cluster. `team/app` may also be one of Docker Hub. */
export function isClusterOnly(image: string): boolean {
  return image.startsWith(`${REGISTRY_PLACEHOLDER}/`);
}

export interface ImageReference {
  readonly repository: ImageRepository;
  /** A tag, or a digest as `sha256:…`. */
  readonly reference: string;
}

/**
 * Returns the image of the cluster's registry that a job may mean by this name. Returns null for a name with the
 * address of another registry, and for a name without a slash, such as `debian:12`. Names without a slash are Docker
 * Hub's well-known images, and a push to this cluster must not be able to replace them.
 */
export function clusterImage(image: string): ImageReference | null {
  const { name, reference } = splitImage(image);
  const [first = '', ...rest] = name.split('/');
  if (isClusterOnly(name)) return { repository: repositoryOf(rest.join('/')), reference };
  if (rest.length === 0 || isRegistry(first) || first === 'localhost') return null;
  return { repository: repositoryOf(name), reference };
}

/** A repository of another registry. */
export interface MirroredRepository {
  /** The registry as it appears at the start of an image's name, such as `docker.io` or `registry.example:5000`. */
  readonly registry: string;
  /** The name of the repository in that registry, such as `library/debian`. */
  readonly path: string;
}

export interface MirroredReference {
  readonly repository: MirroredRepository;
  /** A tag, or a digest as `sha256:…`. */
  readonly reference: string;
}

/** Whether the first part of a name is the address of another registry. */
export function isRegistry(part: string): boolean {
  return /[.:]/.test(part);
}

/** Returns a repository of another registry in its canonical form: `docker.io/debian` is `docker.io/library/debian`. */
export function repositoryAt(registry: string, path: string): MirroredRepository {
  return { registry, path: registry === 'docker.io' && !path.includes('/') ? `library/${path}` : path };
}

/** Parses the name of an image that begins with its registry. */
export function mirroredImage(image: string): MirroredReference {
  const { name, reference } = splitImage(image);
  const at = name.indexOf('/');
  return { repository: repositoryAt(name.slice(0, at), name.slice(at + 1)), reference };
}

/** Returns the name without a tag, and with its registry unless it may be an image of this cluster. */
export function qualifiedImageName(image: string): string {
  const { name } = splitImage(image);
  if (isClusterOnly(name)) return canonicalName(repositoryOf(name.slice(REGISTRY_PLACEHOLDER.length + 1)));
  if (!name.includes('/')) return `docker.io/library/${name}`;
  if (!name.startsWith('docker.io/')) return name;
  const { registry, path } = mirroredImage(image).repository;
  return `${registry}/${path}`;
}

function splitImage(image: string): { readonly name: string; readonly reference: string } {
  const [path = '', digest] = image.split('@', 2);
  const [, name = '', tag = DEFAULT_TAG] = /^(.*?)(?::([^:/]+))?$/.exec(path) ?? [];
  return { name, reference: digest ?? tag };
}
