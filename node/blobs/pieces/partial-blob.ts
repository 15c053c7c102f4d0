import { Fault } from '../../../src/base/errors.ts';
import type { ByteRange } from '../bytes/blob-bytes.ts';
import type { Disk, OpenFile } from '../bytes/disk.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { Reservation } from '../bytes/space.ts';
import { SyncedFile } from '../bytes/synced-file.ts';

export interface PartialBlobOptions {
  readonly size: number;
  /** Space for the whole blob. */
  readonly reservation: Reservation;
  readonly limits: BlobLimits;
}

/**
 * The file of a blob whose pieces arrive in any order. Its bytes can be read meanwhile, by readers of this node in their
 * order and by other members piece by piece. They are not verified. Throws Fault `diskFull`, `diskFailed`.
 */
export class PartialBlob {
  readonly size: number;
  readonly pieceBytes: number;
  /** For each piece, 1 if all its bytes are here and 0 otherwise. */
  readonly have: Uint8Array;
  readonly #disk: Disk;
  readonly #path: string;
  readonly #file: SyncedFile;
  readonly #reservation: Reservation;
  readonly #limits: BlobLimits;
  #missing: number;
  #failure: { readonly error: unknown } | null = null;
  #changed = Promise.withResolvers<void>();

  /** @param path must not exist */
  static async create(disk: Disk, path: string, options: PartialBlobOptions): Promise<PartialBlob> {
    return new PartialBlob({ disk, path, file: await disk.create(path) }, options);
  }

  private constructor(
    { disk, path, file }: { readonly disk: Disk; readonly path: string; readonly file: OpenFile },
    { size, reservation, limits }: PartialBlobOptions,
  ) {
    this.#disk = disk;
    this.#path = path;
    this.#file = new SyncedFile(file, limits.syncEveryBytes);
    this.#reservation = reservation;
    this.#limits = limits;
    this.size = size;
    this.pieceBytes = pieceBytesOf(size, limits);
    this.have = new Uint8Array(Math.ceil(size / this.pieceBytes));
    this.#missing = this.have.length;
  }

  get isComplete(): boolean {
    return this.#missing === 0;
  }

  /** The bytes of a piece; the last one may be shorter. */
  rangeOf(piece: number): ByteRange {
    const start = piece * this.pieceBytes;
    return { start, end: Math.min(start + this.pieceBytes, this.size) };
  }

  async write(bytes: Uint8Array, at: number): Promise<void> {
    await this.#reservation.growTo(this.size);
    await this.#file.write(bytes, at);
  }

  /** All bytes of the piece were written. */
  add(piece: number): void {
    if (this.have[piece] !== 0) return;
    this.have[piece] = 1;
    this.#missing -= 1;
    // Not with each write, because a piece that fails is written again.
    const { start, end } = this.rangeOf(piece);
    this.#reservation.wrote(end - start);
    this.#wake();
  }

  /** Ends the readers that wait for a piece. */
  fail(error: unknown): void {
    this.#failure ??= { error };
    this.#wake();
  }

  /** Afterwards all bytes are durable, but not the directory entry. */
  async close(): Promise<void> {
    try {
      await this.#file.sync();
    } finally {
      await this.#file.close();
    }
  }

  /** Whether all these bytes are here. */
  has({ start, end }: ByteRange): boolean {
    if (start < 0 || end <= start || end > this.size) return false;
    return this.have.subarray(this.#pieceAt(start), this.#pieceAt(end - 1) + 1).every((has) => has === 1);
  }

  /** For `read`; the caller closes it. Null when the file was removed, because the blob is in the store or given up. */
  async open(): Promise<OpenFile | null> {
    return await this.#disk.open(this.#path);
  }

  /** The bytes in their order, as soon as they are here. @throws the error that the fetch failed with */
  async *read(file: OpenFile, { start, end }: ByteRange): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
    for (let at = start; at < end;) {
      const piece = this.#pieceAt(at);
      while (this.have[piece] === 0) {
        if (this.#failure !== null) throw this.#failure.error;
        await this.#changed.promise;
      }
      const until = Math.min(end, this.rangeOf(piece).end);
      const bytes = await file.read(Math.min(this.#limits.chunkBytes, until - at), at);
      if (bytes.length === 0) throw new Fault('corrupt', 'the file of a partially fetched blob was truncated');
      at += bytes.length;
      yield bytes;
    }
  }

  #pieceAt(position: number): number {
    return Math.floor(position / this.pieceBytes);
  }

  #wake(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }
}

/** All members must use the same pieces. */
export function pieceBytesOf(size: number, { pieceBytes, pieces }: BlobLimits): number {
  return Math.max(pieceBytes, Math.ceil(size / pieces));
}
