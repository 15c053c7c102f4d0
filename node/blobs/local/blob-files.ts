import { randomBytes } from 'node:crypto';
import { dirname, join } from 'node:path';
import { Fault } from '../../../src/base/errors.ts';
import { type BlobName, DIGEST_FUNCTIONS, type DigestFunction, isHash } from '../../../src/content/cas/digest.ts';
import { type BlobRange, type IncomingFile, readFile, receive } from '../bytes/blob-bytes.ts';
import type { Disk } from '../bytes/disk.ts';
import type { BlobLimits } from '../bytes/limits.ts';

/** The paths in the folder of the blob store. */
export interface BlobLayout {
  readonly folder: string;
  readonly index: string;
  /** The member's copy of the catalog of the bucket, if the cluster has one. */
  readonly catalog: string;
  /** The folder for files that are still being written. It is emptied at each start. */
  readonly incoming: string;
  /** The folder in which damaged files are kept for an operator to inspect. */
  readonly damaged: string;
  readonly packs: string;
  /** Every folder that holds blobs, in the order in which the folder check visits them. */
  readonly shards: readonly Shard[];
  pathOf(name: BlobName): string;
  shardOf(name: BlobName): string;
  newIncoming(): string;
}

/** One of the folders over which the files of blobs are spread. */
export interface Shard {
  readonly function: DigestFunction;
  /** The first digits of every hash in this folder. */
  readonly digits: string;
  readonly path: string;
}

const SHARD_DIGITS = 2;

/**
 * Returns the paths of a store. Blobs are stored under the name of their digest function, in 256 folders by the first
 * two digits of their hash.
 */
export function blobLayout(folder: string): BlobLayout {
  const incoming = join(folder, 'incoming');
  const shardOf = (name: BlobName): string => join(folder, name.function, name.hash.slice(0, SHARD_DIGITS));
  const functions = Object.keys(DIGEST_FUNCTIONS) as DigestFunction[];
  return {
    folder,
    index: join(folder, 'index'),
    catalog: join(folder, 'catalog'),
    incoming,
    damaged: join(folder, 'damaged'),
    packs: join(folder, 'packs'),
    shards: functions.flatMap((name) =>
      allShards().map((digits) => ({ function: name, digits, path: join(folder, name, digits) })),
    ),
    pathOf: (name) => join(shardOf(name), name.hash),
    shardOf,
    newIncoming: () => join(incoming, randomBytes(16).toString('hex')),
  };
}

function allShards(): string[] {
  return Array.from({ length: 16 ** SHARD_DIGITS }, (_, at) => at.toString(16).padStart(SHARD_DIGITS, '0'));
}

/** Returns the name of the blob in a file, or null if the file is not a blob of that shard. */
export function nameOfFile(shard: Shard, file: string): BlobName | null {
  const fits = isHash(shard.function, file) && file.startsWith(shard.digits);
  return fits ? { function: shard.function, hash: file } : null;
}

export interface BlobFilesDependencies {
  readonly layout: BlobLayout;
  readonly disk: Disk;
}

/**
 * The files of blobs. A file gets its final name once it is complete, and never changes after that. The methods throw
 * Fault `diskFull`, `diskFailed`.
 */
export class BlobFiles {
  readonly #layout: BlobLayout;
  readonly #disk: Disk;
  readonly #limits: BlobLimits;
  /** The folders that are known to exist durably. */
  readonly #shards = new Set<string>();

  constructor({ layout, disk }: BlobFilesDependencies, limits: BlobLimits) {
    this.#layout = layout;
    this.#disk = disk;
    this.#limits = limits;
  }

  /** Returns the size of a blob's file, or null if there is none. */
  async size(name: BlobName): Promise<number | null> {
    return await this.#disk.size(this.#layout.pathOf(name));
  }

  /**
   * Streams a range of a blob without verifying it. The file is opened when the first bytes are requested.
   * @throws as `readFile`
   */
  read(name: BlobName, range: BlobRange): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
    return readFile({ disk: this.#disk, path: this.#layout.pathOf(name) }, range, this.#limits);
  }

  /** Calls `work` with a temporary path on the same file system. A file that is still there afterwards is removed. */
  async withTemporary<Result>(work: (path: string) => Promise<Result>): Promise<Result> {
    const path = this.#layout.newIncoming();
    try {
      return await work(path);
    } finally {
      // A failure here must not replace the result of `work`. The folder `incoming` is emptied at the next start.
      await this.#disk.remove(path).catch(() => {});
    }
  }

  /**
   * Writes a verified blob to a temporary file. The bytes are synced, but the directory entry is not.
   * @returns the size in bytes
   * @throws as `receive`
   */
  async receive(
    name: BlobName,
    source: AsyncIterable<Uint8Array>,
    target: Omit<IncomingFile, 'disk'>,
  ): Promise<number> {
    return await receive({ ...target, disk: this.#disk }, name, source, this.#limits);
  }

  /**
   * Moves a file to the place of a blob. The blob is durable afterwards, provided that its bytes were already synced.
   */
  async moveIn(name: BlobName, path: string): Promise<void> {
    await this.#makeShard(name);
    await this.#disk.rename(path, this.#layout.pathOf(name));
    await this.#disk.syncFolder(this.#layout.shardOf(name));
  }

  /** Writes a small blob, which is not durable until `sync` is called. */
  async writeSmall(name: BlobName, bytes: Uint8Array): Promise<void> {
    await this.#makeShard(name);
    this.#disk.writeSmall(this.#layout.pathOf(name), bytes, this.#layout.newIncoming());
  }

  async writeDurably(name: BlobName, bytes: Uint8Array): Promise<void> {
    await this.withTemporary(async (path) => {
      const file = await this.#disk.create(path);
      try {
        await file.write(bytes);
        await file.sync();
      } finally {
        await file.close();
      }
      await this.moveIn(name, path);
    });
  }

  /**
   * Reads a small blob synchronously, without verifying it. The result is shorter if the file ends early or is gone.
   */
  readSmall(name: BlobName, size: number): Uint8Array<ArrayBuffer> {
    return this.#disk.readSmall(this.#layout.pathOf(name), [{ start: 0, end: size }])?.[0] ?? new Uint8Array();
  }

  async sync(name: BlobName): Promise<void> {
    await this.syncFile(this.#layout.pathOf(name));
    await this.#disk.syncFolder(this.#layout.shardOf(name));
  }

  /** Syncs an existing file, because the process that wrote it may not have done so. */
  async syncFile(path: string): Promise<void> {
    const file = await this.#disk.open(path);
    if (file === null) throw new Fault('diskFailed', `${path} was removed before it could be synced`);
    try {
      await file.sync();
    } finally {
      await file.close();
    }
  }

  async remove(name: BlobName): Promise<void> {
    await this.#disk.remove(this.#layout.pathOf(name));
  }

  /** Moves a damaged file to the folder `damaged`, where an operator can inspect it. */
  async setAside(name: BlobName): Promise<void> {
    const { damaged } = this.#layout;
    const kept = await this.#disk.list(damaged);
    const path = this.#layout.pathOf(name);
    if (kept.length >= this.#limits.damagedFiles) await this.#disk.remove(path);
    // A damaged file that cannot be moved is removed, because it must not keep the name of the blob.
    else await this.#disk.rename(path, join(damaged, name.hash)).catch(() => this.#disk.remove(path));
    await this.#disk.syncFolder(dirname(path));
  }

  async #makeShard(name: BlobName): Promise<void> {
    const shard = this.#layout.shardOf(name);
    if (this.#shards.has(shard)) return;
    await this.#disk.makeFolder(shard);
    // The parent directory may be new too.
    for (const folder of [dirname(shard), this.#layout.folder]) await this.#disk.syncFolder(folder);
    this.#shards.add(shard);
  }
}
