import { canonicalName, type Repository, repositoryOf } from './repository.ts';

const DEFAULT_TAG = 'latest';

/**
 * Stands for the cluster's registry, whose address differs between machines. The domain is reserved (RFC 2606). Members
 * below level 4 refuse this spelling, so they never put it into the log, where newer ones would judge it differently.
 */
export const REGISTRY_PLACEHOLDER = 'QUORATE_REGISTRY.invalid';

/** Whether the name can only mean an image of this cluster. `team/app` may also be one of Docker Hub. */
export function isClusterOnly(image: string): boolean {
  return image.startsWith(`${REGISTRY_PLACEHOLDER}/`);
}

export interface ImageReference {
  readonly repository: Repository;
  /** A tag, or a digest as `sha256:…`. */
  readonly reference: string;
}

/**
 * The image of the cluster's registry that a job may mean; null for names with the address of another registry, and for
 * those with one part, such as `debian:12`: they are images of Docker Hub that everybody knows, and must not be replaced
 * by anyone who may push to this cluster.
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
  /** As names of images begin: `docker.io`, `registry.example:5000`. */
  readonly registry: string;
  /** Its name there, such as `library/debian`. */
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

/** `docker.io/debian` is the same repository as `docker.io/library/debian`. */
export function repositoryAt(registry: string, path: string): MirroredRepository {
  return { registry, path: registry === 'docker.io' && !path.includes('/') ? `library/${path}` : path };
}

/** @param image with its registry */
export function mirroredImage(image: string): MirroredReference {
  const { name, reference } = splitImage(image);
  const at = name.indexOf('/');
  return { repository: repositoryAt(name.slice(0, at), name.slice(at + 1)), reference };
}

/** The name without a tag, and with its registry unless it may be an image of this cluster. */
export function fullName(image: string): string {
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
