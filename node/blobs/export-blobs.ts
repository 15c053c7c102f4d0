import { forEachAtOnce } from '../../src/async/for-each-at-once.ts';
import { Fault, Rejection } from '../../src/base/errors.ts';
import type { BlobName, Digest, WantedBlob } from '../../src/content/cas/digest.ts';
import type { ByteReader } from '../platform/streams/byte-reader.ts';
import type { Blob } from './api/blob-store.ts';
import { inBatches } from './bytes/blob-batch.ts';
import { BLOB_LIMITS } from './bytes/limits.ts';

/**
 * The kinds of records in which blobs are sent to a backup. Each record has a header: the position of its kind in this
 * list (u8) and a length (u64 BE). That many bytes follow: those of the blob, none, or the reason why it is
 * unavailable.
 */
const KINDS = ['blob', 'missing', 'unavailable'] as const;
const HEADER_BYTES = 9;

type Kind = (typeof KINDS)[number];

/** Encodes the header that precedes each record in a stream of blobs for a backup. */
export function exportHeader(kind: Kind, length: number): Uint8Array {
  const header = Buffer.alloc(HEADER_BYTES, KINDS.indexOf(kind));
  header.writeBigUInt64BE(BigInt(length), 1);
  return header;
}

/** Reads the next header, or returns null if the stream ends or the header is not valid. */
export async function readExportHeader(reader: ByteReader): Promise<{ kind: Kind; length: number } | null> {
  const header = await reader.readExactly(HEADER_BYTES);
  const kind = header === null ? undefined : KINDS[header.readUInt8(0)];
  return header === null || kind === undefined ? null : { kind, length: Number(header.readBigUInt64BE(1)) };
}

export interface ExportedStore {
  /** Returns the size of a blob: see `BlobStore.stat`. */
  readonly stat: (name: BlobName) => Promise<{ readonly size: number } | null>;
  /** Reads a batch of small blobs. The result is null for each blob that was not found at once. */
  readonly readSmall: (digests: readonly Digest[]) => Promise<readonly (Uint8Array | null)[]>;
  /** Opens a blob as `BlobStore.open` does, without remembering that a blob was missing. */
  readonly open: (name: BlobName) => Promise<Blob>;
  /** @throws Fault `blobUnavailable` if a blob that was not found may be on an unreachable member */
  readonly expectAllAsked: () => void;
}

const STATS_AT_ONCE = 16;

/** Streams the blobs in their order, each preceded by its header. Small ones are read in batches. */
export async function* exportBlobs(
  store: ExportedStore,
  wanted: readonly WantedBlob[],
): AsyncGenerator<Uint8Array, void> {
  const digests = wanted.map((name) => ({ ...name, size: name.size ?? Infinity }));
  await forEachAtOnce(
    digests.filter(({ size }) => size === Infinity),
    STATS_AT_ONCE,
    async (digest) => {
      // A failure is reported when the blob is opened.
      digest.size = (await store.stat(digest).catch(() => null))?.size ?? Infinity;
    },
  );
  for (const batch of inBatches(digests, (digest) => (isSmall(digest) ? digest.size : 0))) {
    const small = (await store.readSmall(batch.filter(isSmall))).values();
    for (const digest of batch) {
      const bytes = isSmall(digest) ? (small.next().value ?? null) : null;
      if (bytes === null) yield* exportOne(store, { function: digest.function, hash: digest.hash });
      else yield* [exportHeader('blob', bytes.length), bytes];
    }
  }
}

async function* exportOne(store: ExportedStore, name: BlobName): AsyncGenerator<Uint8Array, void> {
  let blob: Blob | null;
  try {
    // A repair may move the blob to a member that was asked already, so a miss is retried once.
    blob = (await openIfFound(store, name)) ?? (await openIfFound(store, name));
  } catch (error) {
    if (!(error instanceof Fault)) throw error;
    const reason = Buffer.from(error.message);
    return yield* [exportHeader('unavailable', reason.length), reason];
  }
  yield exportHeader(blob === null ? 'missing' : 'blob', blob?.size ?? 0);
  if (blob !== null) yield* blob.stream;
}

async function openIfFound(store: ExportedStore, name: BlobName): Promise<Blob | null> {
  return await store.open(name).catch((error: unknown) => {
    if (!(error instanceof Rejection) || error.code !== 'notFound') throw error;
    store.expectAllAsked();
    return null;
  });
}

function isSmall({ size }: Digest): boolean {
  return size <= BLOB_LIMITS.shortBytes;
}
