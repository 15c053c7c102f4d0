import type { Digest, DigestFunction } from '../../../../../src/content/cas/digest.ts';
import { digester } from '../../../../blobs/bytes/blob-hash.ts';

export async function digestOfBytes(bytes: Uint8Array, digestFunction: DigestFunction): Promise<Digest> {
  return (await digester(digestFunction))(bytes);
}
