import type { QuorateClient } from '../../../../src/client/client.ts';
import type { CallOptions } from '../../../../src/client/http/calls.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import {
  findMissing,
  findMissingFromRoots,
  type MissingBlobs,
  sendBlobs,
} from '../../../../node/client/upload-folder.ts';
import type { CheckoutTrees } from './job-trees.ts';

/** Up to this many blobs, one query for all missing blobs is cheaper than walking the trees level by level. */
const FEW_BLOBS = 1000;

/**
 * Uploads what the cluster lacks of the trees for jobs.
 * @param keep protects the trees from eviction, and fails if one is incomplete
 * @returns the result of `keep`
 */
export async function storeSources<Kept>(
  client: QuorateClient,
  trees: CheckoutTrees,
  keep: () => Promise<Kept>,
  call: CallOptions,
): Promise<Kept> {
  const send = async (missing: MissingBlobs): Promise<void> => {
    await trees.write(missing.files.map(({ source }) => source));
    await sendBlobs(client, missing, call);
  };
  if (trees.files.size + trees.directories.size > FEW_BLOBS) {
    const roots = trees.variants.map(({ root }) => root);
    await send(await findMissingFromRoots(client, trees, roots, call));
    try {
      return await keep();
    } catch (error) {
      // The cluster may still have a folder but have evicted its content, so fall back to checking every blob.
      if (!(error instanceof ApiError)) throw error;
    }
  }
  await send(await findMissing(client, trees, call));
  return await keep();
}
