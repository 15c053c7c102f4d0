import { createHash, hash } from 'node:crypto';
import { Rejection } from '../../src/base/errors.ts';
import { type BlobName, formatName, isEmptyBlob } from '../../src/content/cas/digest.ts';
import type { CallOptions } from '../../src/client/http/calls.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import { concat } from '../blobs/bytes/blob-bytes.ts';

/** Blobs of the cluster that fit into memory. */

/** @returns the name of the blob, as `sha256:…` */
export async function putBlob({ blobs }: QuorateClient, bytes: Uint8Array<ArrayBuffer>): Promise<string> {
  const name = { function: 'sha256', hash: hash('sha256', bytes) } as const;
  await blobs.put(name.hash, () => bytes);
  return formatName(name);
}

/** The bytes are checked against their hash. */
export async function readBlob({ blobs }: QuorateClient, name: BlobName, call: CallOptions = {}): Promise<Uint8Array> {
  return isEmptyBlob(name) ? new Uint8Array() : concat(checked(await blobs.get(name.hash, call), name.hash));
}

/** Passes the chunks through. @throws Rejection `hashMismatch` at the end if their SHA-256 is not the expected one */
export async function* checked(chunks: AsyncIterable<Uint8Array>, expected: string): AsyncGenerator<Uint8Array, void> {
  const hasher = createHash('sha256');
  for await (const chunk of chunks) {
    hasher.update(chunk);
    yield chunk;
  }
  if (hasher.digest('hex') !== expected)
    throw new Rejection('hashMismatch', 'the received bytes do not match the hash');
}
