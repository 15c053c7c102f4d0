import { setImmediate as nextTurn } from 'node:timers/promises';
import type { HeldBlob } from '../../../../blobs/api/blob-store.ts';
import { BLOB_LIMITS } from '../../../../blobs/bytes/limits.ts';

interface Batch {
  readonly blobs: HeldBlob[];
  readonly stored: Promise<unknown>;
  bytes: number;
}

/**
 * Stores the small blobs that arrive in one turn of the event loop together, whichever calls they come from. Batches do
 * not wait for each other, so a member that is slow to accept one does not delay the next.
 * @returns a function that accepts a verified blob and throws the error of its batch
 */
export function smallPuts(
  putMany: (blobs: readonly HeldBlob[]) => Promise<unknown>,
): (blob: HeldBlob) => Promise<void> {
  const { batchBlobs, batchBytes } = BLOB_LIMITS;
  let open: Batch | null = null;
  function begin(): Batch {
    const blobs: HeldBlob[] = [];
    const stored = nextTurn().then(() => {
      if (open?.blobs === blobs) open = null;
      return putMany(blobs);
    });
    return { blobs, stored, bytes: 0 };
  }
  return async (blob) => {
    const { length } = blob.bytes;
    if (open === null || open.blobs.length === batchBlobs || open.bytes + length > batchBytes) open = begin();
    open.blobs.push(blob);
    open.bytes += length;
    await open.stored;
  };
}
