import { assert, Fault, Rejection } from '../../../src/base/errors.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import { blobHash, digester } from './blob-hash.ts';
import { type Disk, SyncedFile } from './disk.ts';
import type { BlobLimits } from './limits.ts';
import type { SpaceReservation } from './space.ts';
import { WriteBehind } from './write-behind.ts';

export interface BlobRange {
  readonly start: number;
  /** The offset after the last byte. */
  readonly end: number;
}

/** The range that selects a whole blob, because ranges are clamped to the size of their blob. */
export const WHOLE_BLOB: BlobRange = { start: 0, end: Number.MAX_SAFE_INTEGER };

/**
 * Reads the whole source, passes each chunk to `onChunk` with the size so far, and checks the hash.
 * @returns the size in bytes
 * @throws Rejection `hashMismatch`, `tooLarge`
 */
export async function verifySource(
  name: BlobName,
  source: AsyncIterable<Uint8Array>,
  limits: BlobLimits,
  onChunk: (bytes: Uint8Array, size: number) => Promise<void>,
): Promise<number> {
  const hash = await blobHash(name.function);
  let size = 0;
  for await (const chunk of source) {
    size += chunk.length;
    if (size > limits.blobBytes) throw tooLarge(limits);
    hash.update(chunk);
    await onChunk(chunk, size);
  }
  if (hash.digest() === name.hash) return size;
  throw wrongHash(name);
}

/** Returns all bytes of a source that is known to be short. A single chunk is returned without a copy. */
export async function concat<Bytes extends Uint8Array>(
  source: AsyncIterable<Bytes>,
): Promise<Bytes | Uint8Array<ArrayBuffer>> {
  const chunks = await Array.fromAsync(source);
  const [first] = chunks;
  return chunks.length === 1 && first !== undefined ? first : new Uint8Array(Buffer.concat(chunks));
}

/**
 * Reads a small blob into memory and verifies it.
 * @param size the announced size in bytes
 * @throws Rejection `hashMismatch`
 */
export async function readSmallBlob<Bytes extends Uint8Array>(
  name: BlobName,
  source: AsyncIterable<Bytes>,
  size: number,
): Promise<Bytes | Uint8Array<ArrayBuffer>> {
  const bytes = await concat(limitedTo(source, size));
  const digestOf = await digester(name.function);
  if (digestOf(bytes).hash === name.hash) return bytes;
  throw wrongHash(name);
}

/**
 * Forwards a source, and fails if it has more bytes than announced.
 * @param size the announced size in bytes
 * @throws Rejection `hashMismatch`
 */
export async function* limitedTo<Bytes extends Uint8Array>(
  source: AsyncIterable<Bytes>,
  size: number,
): AsyncGenerator<Bytes, void> {
  let length = 0;
  for await (const chunk of source) {
    length += chunk.length;
    if (length > size) throw new Rejection('hashMismatch', 'the source sent more bytes than announced');
    yield chunk;
  }
}

export function wrongHash(name: BlobName): Rejection {
  return new Rejection('hashMismatch', `the bytes do not match the hash of the blob ${formatName(name)}`);
}

export function tooLarge({ blobBytes }: BlobLimits): Rejection {
  const limit = { name: 'blobBytes', value: blobBytes };
  return new Rejection('tooLarge', `a blob may have at most ${limit.value} bytes`, { limit });
}

export interface IncomingFile {
  readonly disk: Disk;
  readonly path: string;
  readonly reservation: SpaceReservation;
  /** Called with the size of the file after each write. */
  readonly onWritten?: (size: number) => void;
}

/**
 * Writes the source into a new file and syncs it. The directory entry is not durable yet.
 * @throws as `verifySource`; Fault `diskFull`, `diskFailed`
 */
export async function receive(
  { disk, path, reservation, onWritten }: IncomingFile,
  name: BlobName,
  source: AsyncIterable<Uint8Array>,
  limits: BlobLimits,
): Promise<number> {
  const file = new SyncedFile(await disk.create(path), limits.syncEveryBytes);
  let written = 0;
  const writes = new WriteBehind(async (bytes) => {
    await file.write(bytes);
    reservation.wrote(bytes.length);
    written += bytes.length;
    onWritten?.(written);
  }, limits.writeBytes);
  try {
    const size = await verifySource(name, source, limits, async (bytes, until) => {
      await reservation.growTo(until);
      await writes.add(bytes);
    });
    await writes.flush();
    assert(written === size, 'all bytes that were hashed are written');
    await file.sync();
    return size;
  } finally {
    await writes.stop();
    await file.close();
  }
}

/**
 * Returns the part of a range that lies within a blob of this size.
 * @throws Rejection `invalidRequest` when the range is malformed or starts at or after the end of the blob
 */
export function clampRange({ start, end }: BlobRange, size: number): BlobRange {
  const isValid = Number.isSafeInteger(start) && Number.isSafeInteger(end) && start >= 0 && end >= start;
  if (!isValid || (start > 0 && start >= size)) {
    throw new Rejection('invalidRequest', `the range is not within the ${size} bytes of the blob`);
  }
  return { start, end: Math.min(end, size) };
}

/**
 * Streams a range of a file. The file is opened when the first bytes are requested, so a stream that is never read
 * holds no file descriptor. It is closed when the stream ends or is abandoned.
 * @throws Fault `corrupt` when the file is missing or shorter than expected, `diskFailed`
 */
export async function* readFile(
  { disk, path }: { readonly disk: Disk; readonly path: string },
  { start, end }: BlobRange,
  limits: BlobLimits,
): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
  const file = await disk.open(path);
  if (file === null) throw new Fault('corrupt', 'a blob was removed before it was read');
  try {
    for (let at = start; at < end;) {
      const bytes = await file.read(Math.min(limits.chunkBytes, end - at), at);
      if (bytes.length === 0) throw new Fault('corrupt', 'a blob is shorter than when it was written');
      at += bytes.length;
      yield bytes;
    }
  } finally {
    await file.close();
  }
}

/**
 * Passes the bytes through and ends normally only if their hash matches.
 * @param onWrong called before `corrupt` is thrown
 */
export async function* verified<Bytes extends Uint8Array>(
  stream: AsyncIterable<Bytes>,
  name: BlobName,
  onWrong: () => Promise<void>,
): AsyncGenerator<Bytes, void> {
  const hash = await blobHash(name.function);
  for await (const chunk of stream) {
    hash.update(chunk);
    yield chunk;
  }
  if (hash.digest() === name.hash) return;
  await onWrong();
  throw new Fault('corrupt', `the bytes of the blob ${formatName(name)} do not match its hash`);
}
