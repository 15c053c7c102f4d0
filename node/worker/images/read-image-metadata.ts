import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { concat } from '../../blobs/bytes/blob-bytes.ts';
import type { BlobStore } from '../../blobs/api/blob-store.ts';

/**
 * Reads a manifest or a config of an image. Clients name it by its digest, which may be that of a blob of any size.
 * @throws as `BlobStore.open`; Rejection `invalidRequest` if it is larger than a manifest may be
 */
export async function readImageMetadata(blobs: Pick<BlobStore, 'open'>, name: BlobName): Promise<Uint8Array> {
  const { manifestBytes } = LIMITS;
  const { size, stream } = await blobs.open(name, { start: 0, end: manifestBytes });
  // A stream that is not read keeps its first bytes in memory.
  const bytes = await concat(stream);
  if (size <= manifestBytes) return bytes;
  const text = `${formatName(name)} is not an image manifest or config: it has more than ${manifestBytes} bytes`;
  throw new Rejection('invalidRequest', text);
}
