import { type ContentName, IMAGE_SPACE, nameKey } from '../../../src/content/content-name.ts';
import type { Repository } from '../../../src/content/images/repository.ts';
import type { ClusterState } from '../../../src/state/tables/state.ts';
import type { BlobStore } from '../../blobs/api/blob-store.ts';
import { createLru } from '../../platform/lru.ts';
import type { MirroredImages } from '../../server/blobs/mirrored-images.ts';
import type { RouteInput } from '../../server/http/requests/route.ts';
import type { Core } from '../../server/service/core.ts';
import { findManifest, manifestsOf, uploadName } from './repository.ts';

/** What the registry needs of the node. */
export interface RegistryDependencies {
  readonly core: Pick<Core, 'state'>;
  readonly mirror: Pick<MirroredImages, 'has' | 'manifest' | 'provide' | 'beginFetch' | 'openArrival'>;
  readonly blobs: Pick<BlobStore, 'put' | 'open' | 'stat' | 'missing' | 'uploads'>;
}

export interface RegistryContext extends RegistryDependencies {
  readonly finder: BlobFinder;
}

/** A parameter that is given several times is a list. */
export type RegistryQuery = Readonly<Record<string, string | readonly string[]>>;

export type RegistryRequest = Pick<
  RouteInput<unknown, RegistryQuery, undefined>,
  'query' | 'headers' | 'identity' | 'raw'
>;

/** All values of a parameter. */
export function valuesOf(query: RegistryQuery, name: string): readonly string[] {
  const value = query[name] ?? [];
  return typeof value === 'string' ? [value] : value;
}

/** The first value of a parameter; null when there is none. */
export function valueOf(query: RegistryQuery, name: string): string | null {
  return valuesOf(query, name)[0] ?? null;
}

/** An entry uses about 300 bytes. */
const MAX_ENTRIES = 100_000;

/**
 * Finds out whether a repository has a blob. Searching the manifests of a repository with tens of thousands of images
 * takes 20 ms, and a client that pulls one asks for all of its blobs. So it is remembered which manifest lists a blob,
 * and checked each time.
 */
export class BlobFinder {
  /** Names of manifests by repository and blob. */
  readonly #manifests = createLru<string, string>(MAX_ENTRIES);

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
