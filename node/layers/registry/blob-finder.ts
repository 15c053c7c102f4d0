import type { Repository } from '../../../src/content/images/repository.ts';
import { type ContentName, IMAGE_SPACE, nameKey } from '../../../src/content/names/content-name.ts';
import type { ClusterState } from '../../../src/state/tables/state.ts';
import { createLru } from '../../platform/lru.ts';
import { findManifest, manifestsOf, uploadName } from './repository.ts';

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
