import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { Rejection, unreachable } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type Digest, formatName } from '../../../src/content/cas/digest.ts';
import { invalidTreeError } from '../../../src/content/cas/directory.ts';
import { SharedLimit } from '../../platform/shared-limit.ts';
import { ByteReader } from '../../platform/streams/byte-reader.ts';
import type { BufferedBlob } from '../api/blob-store.ts';
import { BlobBatch, inBatches } from '../bytes/blob-batch.ts';
import { digester } from '../bytes/blob-hash.ts';
import { BLOB_LIMITS } from '../bytes/limits.ts';
import { ArchiveEntries } from './archive-entries.ts';
import { readTar, type TarEntry } from './read-tar.ts';
import { fileModeInTree } from './scan-folder.ts';

/** Both methods resolve once the bytes are durable, and charge them to the project. */
export interface ArchiveBlobs {
  putMany(blobs: readonly BufferedBlob[], project: string): Promise<unknown>;
  putLarge(content: AsyncIterable<Uint8Array>, project: string): Promise<Digest>;
}

/** The number of batches of one archive that are stored concurrently, and therefore buffered in memory. */
const BATCHES_AT_ONCE = 2;
const GZIP_MAGIC = Buffer.of(0x1f, 0x8b);

/** Stores tar archives as trees while they arrive. Nothing is unpacked into a file system. */
export class ArchiveTrees {
  readonly #blobs: ArchiveBlobs;
  readonly #bufferedEntries = new SharedLimit('archiveEntries');

  constructor(blobs: ArchiveBlobs) {
    this.#blobs = blobs;
  }

  /** Stores an archive, and returns the name of its root folder: see `BlobStore.putArchive`. */
  async put(source: AsyncIterable<Uint8Array>, project: string): Promise<string> {
    const digestOf = await digester('sha256');
    const putAll = (batches: Iterable<BufferedBlob[]> | AsyncIterable<BufferedBlob[]>): Promise<void> =>
      forEachAtOnce(batches, BATCHES_AT_ONCE, (batch) => this.#blobs.putMany(batch, project));
    using entries = new ArchiveEntries(this.#bufferedEntries, project);
    await putAll(this.#unpack(readTar(withinLimit(decompressed(source))), entries, project));
    const { root, directories } = entries.build(digestOf);
    const folders = directories.values().map(({ digest, bytes }) => ({ name: digest, bytes }));
    await putAll(inBatches(folders, ({ bytes }) => bytes.length));
    return formatName(root);
  }

  /** Fills in the entries, stores the large files, and yields the small ones in batches. */
  async *#unpack(
    archive: AsyncIterable<TarEntry>,
    entries: ArchiveEntries,
    project: string,
  ): AsyncGenerator<BufferedBlob[], void> {
    const digestOf = await digester('sha256');
    const batch = new BlobBatch<BufferedBlob>();
    for await (const entry of archive) {
      const path = entries.admit(entry);
      switch (entry.kind) {
        case 'file': {
          // A small file is copied, because a view would keep a whole chunk of the archive in memory.
          const bytes =
            entry.size > BLOB_LIMITS.shortBytes ? null : Buffer.concat(await Array.fromAsync(entry.content));
          const digest = bytes === null ? await this.#blobs.putLarge(entry.content, project) : digestOf(bytes);
          entries.set({ kind: 'file', path, digest, ...fileModeInTree(entry.mode) });
          const full = bytes === null ? null : batch.add({ name: digest, bytes }, bytes.length);
          if (full !== null) yield full;
          break;
        }
        case 'directory':
          entries.set({ kind: 'directory', path });
          break;
        case 'symlink':
          entries.set({ kind: 'symlink', path, target: entry.target });
          break;
        case 'hardLink':
          entries.link(path, entry.target);
          break;
        case 'other':
          throw invalidTreeError(
            `the entry ${JSON.stringify(entry.name)} is ${entry.what}, which a tree cannot contain`,
          );
        default:
          unreachable(entry);
      }
    }
    if (batch.items.length > 0) yield batch.items;
  }
}

/** Decompresses an archive if its first bytes show that it is compressed. Clients rarely name the right media type. */
async function* decompressed(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const reader = new ByteReader(source);
  const start = await reader.readExactly(GZIP_MAGIC.length);
  if (start === null) return;
  const whole = (async function* () {
    try {
      yield start;
      yield* reader.rest();
    } finally {
      await reader.close();
    }
  })();
  yield* start.equals(GZIP_MAGIC) ? gunzipped(whole) : whole;
}

async function* gunzipped(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const gunzip = createGunzip({ chunkSize: BLOB_LIMITS.chunkBytes });
  // A failure of the pipeline destroys the stream, so the reader below gets the error.
  pipeline(source, gunzip).catch(() => {});
  try {
    yield* gunzip as AsyncIterable<Uint8Array>;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw code?.startsWith('Z_') === true
      ? invalidTreeError(`the gzip data is truncated or damaged: ${message}`)
      : error;
  }
}

async function* withinLimit(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const limit = { name: 'archiveBytes', value: LIMITS.archiveBytes };
  let bytes = 0;
  for await (const chunk of source) {
    bytes += chunk.length;
    if (bytes > limit.value) {
      throw new Rejection('tooLarge', `an archive may have at most ${limit.value} bytes, uncompressed`, { limit });
    }
    yield chunk;
  }
}
