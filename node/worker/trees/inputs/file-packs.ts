import { closeSync, fstatSync, futimesSync, openSync, readSync, rmSync, writevSync } from 'node:fs';
import type { Digest } from '../../../../src/content/cas/digest.ts';
import type { BufferedBlob } from '../../../blobs/index.ts';
import { areIntact } from '../../../blobs/bytes/index.ts';
import {
  bytesIn,
  decodePackTable,
  encodePackTable,
  endOfTable,
  PACK_HEAD_BYTES,
  type PackEntry,
} from '../../../blobs/local/pack-files.ts';

interface Pack {
  readonly name: string;
  /** The modification time of the pack when it was indexed. A different time means that the pack was changed. */
  readonly mtimeMs: number;
  readonly hashes: readonly string[];
}

interface Entry {
  readonly pack: Pack;
  readonly offset: number;
  readonly size: number;
  isVerified: boolean;
}

/**
 * The small blobs of a `FileCache` that jobs get only as copies. A batch of them is one file, to which no job gets a
 * link. With a file for each blob, writing a `node_modules` for the first time takes 40 % more processor time.
 */
export class FilePacks {
  readonly #pathOf: (name: string) => string;
  readonly #packs = new Map<string, Pack>();
  /** The entries by hash. If several packs have the same blob, the last one counts. */
  readonly #entries = new Map<string, Entry>();

  constructor(pathOf: (name: string) => string) {
    this.#pathOf = pathOf;
  }

  /**
   * Writes a pack and returns its size, or null if the disk had no room for all of it.
   * @throws a system error
   */
  write(name: string, blobs: readonly BufferedBlob[]): number | null {
    const { start, entries } = encodePackTable(blobs);
    const chunks = [start, ...blobs.map(({ bytes }) => bytes).filter(({ length }) => length > 0)];
    const size = start.length + bytesIn(blobs);
    const file = openSync(this.#pathOf(name), 'wx', 0o400);
    try {
      if (writevSync(file, chunks) < size) return null;
      // The modification time is set to 0, because the clock of a file system is coarse, and an immediate change could
      // leave the current time as it is.
      futimesSync(file, 0, 0);
      this.#index(name, file, entries, 'written');
      return size;
    } finally {
      closeSync(file);
      if (!this.#packs.has(name)) rmSync(this.#pathOf(name), { force: true });
    }
  }

  /** Lists the blobs in a pack of an earlier process. */
  load(name: string, size: number): void {
    this.#tryReading(name, (file) => {
      const end = endOfTable(readAt(file, Buffer.alloc(PACK_HEAD_BYTES), 0));
      if (end !== null && end <= size)
        this.#index(name, file, decodePackTable(readAt(file, Buffer.alloc(end), 0)), 'found');
    });
  }

  /**
   * Returns those blobs of a `BlobBatch` that are in a pack and intact, by hash.
   * @param recordUse is called for each pack that is read
   */
  async read(digests: readonly Digest[], recordUse: (name: string) => void): Promise<Map<string, Uint8Array>> {
    const wanted = digests.flatMap((name) => {
      const entry = this.#entries.get(name.hash);
      return entry?.size === name.size ? { name, entry } : [];
    });
    const buffer = Buffer.allocUnsafe(wanted.reduce((sum, { name }) => sum + name.size, 0));
    const found = new Map<string, Uint8Array>();
    const unverified: (BufferedBlob & { readonly entry: Entry })[] = [];
    let filled = 0;
    for (const [pack, blobs] of Map.groupBy(wanted, ({ entry }) => entry.pack)) {
      this.#tryReading(pack.name, (file) => {
        if (fstatSync(file).mtimeMs !== pack.mtimeMs) return;
        for (const { name, entry } of blobs) {
          const bytes = readAt(file, buffer.subarray(filled, (filled += entry.size)), entry.offset);
          if (entry.isVerified) found.set(name.hash, bytes);
          else unverified.push({ name, bytes, entry });
        }
        recordUse(pack.name);
      });
    }
    const intact = await areIntact(unverified);
    for (const { name, bytes, entry } of unverified.filter((_, at) => intact[at])) {
      entry.isVerified = true;
      found.set(name.hash, bytes);
    }
    return found;
  }

  has({ hash }: Digest): boolean {
    return this.#entries.has(hash);
  }

  forget(name: string): void {
    const pack = this.#packs.get(name);
    if (pack === undefined) return;
    this.#packs.delete(name);
    for (const hash of pack.hashes) if (this.#entries.get(hash)?.pack === pack) this.#entries.delete(hash);
  }

  #index(name: string, file: number, entries: readonly PackEntry[], origin: 'written' | 'found'): void {
    const pack: Pack = { name, mtimeMs: fstatSync(file).mtimeMs, hashes: entries.map((entry) => entry.name.hash) };
    this.#packs.set(name, pack);
    for (const { name: blob, at: offset, size } of entries) {
      this.#entries.set(blob.hash, { pack, offset, size, isVerified: origin === 'written' });
    }
  }

  #tryReading(name: string, read: (file: number) => void): void {
    let file: number | null = null;
    try {
      read((file = openSync(this.#pathOf(name), 'r')));
    } catch {
      // The blobs of a damaged or missing pack are fetched again, and it is evicted like any unused file.
    } finally {
      if (file !== null) closeSync(file);
    }
  }
}

function readAt(file: number, into: Buffer, offset: number): Buffer {
  if (readSync(file, into, 0, into.length, offset) < into.length) throw new RangeError('the pack is incomplete');
  return into;
}
