import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { type BlobName, DIGEST_FUNCTIONS } from '../../../src/content/cas/digest.ts';
import type { BufferedBlob } from '../api/blob-store.ts';
import type { BlobRange } from '../bytes/blob-bytes.ts';
import type { Disk } from '../bytes/disk.ts';
import type { BlobFilesDependencies } from './blob-files.ts';
import { PACK_ID_BYTES, readName, writeName } from './index-format.ts';

/**
 * The file of a pack (docs/internals/formats.md#packs): the magic, the length of the table, the table, and the
 * bytes of the blobs in its order. An entry of the table is a size and a name. Numbers are big-endian u32.
 */
const MAGIC = 'QPK1';
const NUMBER_BYTES = 4;
export const PACK_HEAD_BYTES = MAGIC.length + NUMBER_BYTES;

export interface PackEntry {
  readonly name: BlobName;
  /** The offset of the blob's bytes in the file. */
  readonly at: number;
  readonly size: number;
}

export function bytesIn(blobs: readonly BufferedBlob[]): number {
  return blobs.reduce((sum, { bytes }) => sum + bytes.length, 0);
}

/** Encodes the start of a pack's file, which the bytes of the blobs follow, and returns it with the entries. */
export function encodePackTable(blobs: readonly BufferedBlob[]): {
  readonly start: Buffer;
  readonly entries: PackEntry[];
} {
  const tableBytes = blobs.reduce((sum, { name }) => sum + entryBytes(name), 0);
  const start = Buffer.allocUnsafe(PACK_HEAD_BYTES + tableBytes);
  let entry = start.writeUInt32BE(tableBytes, start.write(MAGIC));
  let at = PACK_HEAD_BYTES + tableBytes;
  const entries = blobs.map(({ name, bytes }) => {
    entry = writeName(start, start.writeUInt32BE(bytes.length, entry), name);
    at += bytes.length;
    return { name, at: at - bytes.length, size: bytes.length };
  });
  return { start, entries };
}

/** Returns the offset at which the table ends, or null if `head` is not the start of a pack. */
export function endOfTable(head: Uint8Array): number | null {
  const bytes = Buffer.from(head.buffer, head.byteOffset, head.byteLength);
  if (bytes.length < PACK_HEAD_BYTES || bytes.toString('latin1', 0, MAGIC.length) !== MAGIC) return null;
  return PACK_HEAD_BYTES + bytes.readUInt32BE(MAGIC.length);
}

/**
 * Decodes the entries up to the first one that cannot be read. Only the hash of its bytes shows whether an entry is
 * right.
 * @param start the start of the file, at least to the end of its table
 */
export function decodePackTable(start: Uint8Array): readonly PackEntry[] {
  let at = endOfTable(start) ?? 0;
  const table = Buffer.from(start.buffer, start.byteOffset, Math.min(at, start.byteLength));
  const entries: PackEntry[] = [];
  for (let entry = PACK_HEAD_BYTES; entry + NUMBER_BYTES < table.length;) {
    const name = readName(table.subarray(entry + NUMBER_BYTES));
    if (name === null) break;
    const size = table.readUInt32BE(entry);
    entries.push({ name, at, size });
    at += size;
    entry += entryBytes(name);
  }
  return entries;
}

function entryBytes(name: BlobName): number {
  return NUMBER_BYTES + 1 + DIGEST_FUNCTIONS[name.function].hashBytes;
}

/** Blobs that are at most this far apart are read in one call. */
const GAP_BYTES = 4096;
const FILE_NAME = new RegExp(`^[0-9a-f]{${PACK_ID_BYTES * 2}}$`);

/** Returns a random id, so that a row which outlives its pack never leads into another one. */
export function newPackId(): number {
  return randomInt(2 ** (PACK_ID_BYTES * 8) - 1);
}

/** The files of packs. A file never changes once rows refer to it. The methods throw Fault `diskFull`, `diskFailed`. */
export class PackFiles {
  readonly #disk: Disk;
  readonly #store: string;
  readonly #folder: string;
  #hasFolder = false;

  constructor({ layout, disk }: BlobFilesDependencies) {
    this.#disk = disk;
    this.#store = layout.folder;
    this.#folder = layout.packs;
  }

  async list(): Promise<readonly number[]> {
    const files = await this.#disk.list(this.#folder);
    return files.flatMap(({ name }) => (FILE_NAME.test(name) ? [Number.parseInt(name, 16)] : []));
  }

  /** Writes a pack durably. After a failure, the file is removed. */
  async write(pack: number, parts: readonly Uint8Array[]): Promise<void> {
    await this.#makeFolder();
    const file = await this.#disk.create(this.#pathOf(pack));
    try {
      await file.writeAll(parts);
      await file.sync();
      await this.#disk.syncFolder(this.#folder);
    } catch (error) {
      // The caller needs the error of the write. A file that stays has no record, so the next folder check examines it.
      await this.remove(pack).catch(() => {});
      throw error;
    } finally {
      await file.close();
    }
  }

  /** Makes a pack durable, because the process that wrote it may have ended before doing so. */
  async sync(pack: number): Promise<void> {
    const file = await this.#disk.open(this.#pathOf(pack));
    try {
      await file?.sync();
    } finally {
      await file?.close();
    }
    await this.#disk.syncFolder(this.#folder);
  }

  /** Returns the readable entries of the table, without those that extend beyond the end of the file. */
  async entries(pack: number): Promise<readonly PackEntry[]> {
    const fileBytes = (await this.#disk.size(this.#pathOf(pack))) ?? 0;
    const start = (size: number): Uint8Array => this.read(pack, [{ at: 0, size }])[0] ?? new Uint8Array();
    const end = Math.min(endOfTable(start(PACK_HEAD_BYTES)) ?? 0, fileBytes);
    return decodePackTable(start(end)).filter(({ at, size }) => at + size <= fileBytes);
  }

  /**
   * Reads parts of a pack synchronously, without verifying them. A result is shorter than requested if the file ends
   * early or is gone.
   * @returns views of shared buffers, in the order of the parts
   */
  read(pack: number, parts: readonly Pick<PackEntry, 'at' | 'size'>[]): Uint8Array<ArrayBuffer>[] {
    try {
      return this.#readTogether(pack, parts);
    } catch (error) {
      if (parts.length === 1) throw error;
      // The parts are read again one by one, because the error may come from a bad sector between them, in a blob that
      // was already dropped.
      return parts.flatMap((part) => this.#readTogether(pack, [part]));
    }
  }

  #readTogether(pack: number, parts: readonly Pick<PackEntry, 'at' | 'size'>[]): Uint8Array<ArrayBuffer>[] {
    const runs: { start: number; end: number }[] = [];
    const runOf = new Map<object, number>();
    for (const part of parts.toSorted((a, b) => a.at - b.at)) {
      const last = runs.at(-1);
      if (last !== undefined && part.at <= last.end + GAP_BYTES) last.end = Math.max(last.end, part.at + part.size);
      else runs.push({ start: part.at, end: part.at + part.size });
      runOf.set(part, runs.length - 1);
    }
    const read = this.#disk.readSmall(this.#pathOf(pack), runs satisfies BlobRange[]);
    return parts.map((part) => {
      const run = runOf.get(part) ?? 0;
      const from = part.at - (runs[run]?.start ?? 0);
      return read?.[run]?.subarray(from, from + part.size) ?? new Uint8Array();
    });
  }

  async remove(pack: number): Promise<void> {
    await this.#disk.remove(this.#pathOf(pack));
  }

  #pathOf(pack: number): string {
    return join(this.#folder, pack.toString(16).padStart(PACK_ID_BYTES * 2, '0'));
  }

  async #makeFolder(): Promise<void> {
    if (this.#hasFolder) return;
    await this.#disk.makeFolder(this.#folder);
    await this.#disk.syncFolder(this.#store);
    this.#hasFolder = true;
  }
}
