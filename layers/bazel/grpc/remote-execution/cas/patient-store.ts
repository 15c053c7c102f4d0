import { awaitBucket } from '../../../../../node/platform/object-storage/await-bucket.ts';
import type { CasStore } from './cas-store.ts';

/**
 * Wraps the store for one call, so that reads wait while the cluster's bucket fails. Failing instead could break a
 * build: Bazel retries only for a few seconds, and may have no copy of a blob that the cluster has reported as present.
 */
export function patientStore(store: CasStore, signal: AbortSignal): CasStore {
  const wait = { signal };
  return {
    missing: (digests) => awaitBucket(() => store.missing(digests), wait),
    read: (digest, range) => awaitBucket(() => store.read(digest, range), wait),
    readWhole: (digest) => awaitBucket(() => store.readWhole(digest), wait),
    readFolder: (name) => awaitBucket(() => store.readFolder(name), wait),
    // Writes are not repeated, because a source can be read only once.
    put: (digest, source, project) => store.put(digest, source, project),
    upload: (digest, source, project) => store.upload(digest, source, project),
  };
}
