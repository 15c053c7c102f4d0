import { createHash, hash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { Rejection } from '../../src/base/errors.ts';
import { LIMITS } from '../../src/base/limits.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import type { CallOptions } from '../../src/client/http/calls.ts';
import { UnreachableError } from '../../src/client/http/client-error.ts';
import { type BlobName, formatName, isEmptyBlob } from '../../src/content/cas/digest.ts';
import { concat } from '../blobs/bytes/index.ts';

/**
 * How many consecutive tries may receive no bytes before a download fails. Four tries outlast three failed nodes, which
 * is the most that a cluster of seven voters survives.
 */
const DOWNLOAD_TRIES = 4;

/** Uploads a blob, and returns its name as `sha256:…`. */
export async function putBlob({ blobs }: QuorateClient, bytes: Uint8Array<ArrayBuffer>): Promise<string> {
  const name = { function: 'sha256', hash: hash('sha256', bytes) } as const;
  await blobs.put(name.hash, bytes.length > LIMITS.batchedBlobBytes ? new Blob([bytes]) : () => bytes, { onSent() {} });
  return formatName(name);
}

/** Downloads a blob into memory, and checks its bytes against the hash. */
export async function readBlob({ blobs }: QuorateClient, name: BlobName, call: CallOptions = {}): Promise<Uint8Array> {
  return isEmptyBlob(name)
    ? new Uint8Array()
    : concat(downloadBlob(name.hash, (offset) => blobs.get(name.hash, { ...call, offset })));
}

/**
 * Downloads a blob, and continues at the same byte if a connection breaks. A node also breaks the connection when it
 * finds damaged bytes, so the joined parts are verified here.
 * @param open requests the blob from an offset
 * @throws Rejection `hashMismatch` at the end if the SHA-256 is not the expected one
 */
export async function* downloadBlob(
  expected: string,
  open: (offset: number) => Promise<AsyncIterable<Uint8Array>>,
): AsyncGenerator<Uint8Array, void> {
  const hasher = createHash('sha256');
  let received = 0;
  for (let tries = 1; ; tries += 1) {
    const chunks = await open(received);
    try {
      for await (const chunk of chunks) {
        received += chunk.length;
        tries = 0;
        hasher.update(chunk);
        yield chunk;
      }
      break;
    } catch (error) {
      if (!(error instanceof UnreachableError) || tries >= DOWNLOAD_TRIES) throw error;
    }
  }
  if (hasher.digest('hex') !== expected)
    throw new Rejection('hashMismatch', 'the received bytes do not match the hash');
}

/** Returns the SHA-256 of a file of any size, in hexadecimal. */
export async function hashFile(path: string): Promise<string> {
  const hasher = createHash('sha256');
  for await (const chunk of createReadStream(path, { highWaterMark: 1024 * 1024 })) hasher.update(chunk as Buffer);
  return hasher.digest('hex');
}
