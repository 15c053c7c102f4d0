import { type DescMessage, fromBinary, type MessageShape } from '@bufbuild/protobuf';
import { errorMessage, Rejection } from '../../../../../src/base/errors.ts';
import type { BlobName, Digest, DigestFunction } from '../../../../../src/content/cas/digest.ts';
import type { ByteRange } from '../../../../blobs/bytes/blob-bytes.ts';
import { digester } from '../../../../blobs/bytes/blob-hash.ts';

/** The blob store as the gRPC services use it. They run in the blob thread, so no bytes are copied between threads. */
export interface CasStore {
  /**
   * The missing blobs, in order. Those that exist are kept for a while, because the client will not upload them again.
   */
  missing(digests: readonly Digest[]): Promise<readonly Digest[]>;
  /**
   * @param project whose share of the space it uses until it is complete, for a source that a client controls
   * @throws Rejection `hashMismatch`, `tooLarge`, `storageFull`; Fault `diskFull`; the errors of the source
   */
  put(digest: Digest, source: AsyncIterable<Uint8Array>, project?: string): Promise<void>;
  /** @throws Rejection `notFound`, also when the size differs; `invalidRequest` for a range beyond the end */
  read(digest: Digest, range?: ByteRange): Promise<AsyncIterable<Uint8Array>>;
  /** The whole blob, for small ones. @throws as `read`; Rejection `tooLarge` */
  readWhole(digest: Digest): Promise<Uint8Array>;
  /** The bytes of a folder of a tree; recently read ones are cached. @throws as `readWhole` */
  readFolder(name: BlobName): Promise<Uint8Array>;
}

/** The name without the size, as the store uses it. */
export function nameOf({ function: digestFunction, hash }: Digest): BlobName {
  return { function: digestFunction, hash };
}

export async function digestOfBytes(bytes: Uint8Array, digestFunction: DigestFunction): Promise<Digest> {
  return (await digester(digestFunction))(bytes);
}

/** Decodes a message that a client has stored as a blob. @throws Rejection `invalidRequest` when it is invalid */
export function parseMessage<Schema extends DescMessage>(schema: Schema, bytes: Uint8Array): MessageShape<Schema> {
  try {
    return fromBinary(schema, bytes);
  } catch (error) {
    throw new Rejection('invalidRequest', `the blob is not a valid ${schema.name}: ${errorMessage(error)}`);
  }
}
