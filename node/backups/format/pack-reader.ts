import { LRUCache } from 'lru-cache';
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import type { Fault } from '../../../src/base/errors.ts';
import { type BlobName, type Digest, formatName } from '../../../src/content/cas/digest.ts';
import { areIntact, blobHash, concat } from '../../blobs/bytes/index.ts';
import { ByteReader } from '../../platform/streams/byte-reader.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';
import type { BackupCatalog } from './catalog.ts';
import { PACKS } from './layout.ts';
import { damagedObjectFault, openObject } from './repository.ts';

/** The size of the packs that contain only folders. Such packs are read whole and kept in memory. */
export const FOLDER_PACK_BYTES = 1024 * 1024;
const CACHE_BYTES = 128 * 1024 * 1024;
const PACKS_AT_ONCE = 4;

/** Reads single blobs of a target. */
export class PackReader {
  readonly #target: StorageTarget;
  readonly #catalog: BackupCatalog;
  readonly #cache = new LRUCache<string, Uint8Array>({
    maxSize: CACHE_BYTES,
    sizeCalculation: ({ length }) => length + 1,
  });

  constructor(target: StorageTarget, catalog: BackupCatalog) {
    this.#target = target;
    this.#catalog = catalog;
  }

  /**
   * Returns the verified bytes of a blob, or null if it is in no pack. The caller must check its size first.
   * @throws Fault `corrupt`
   */
  async read(name: BlobName): Promise<Uint8Array | null> {
    const found = this.#catalog.find(name);
    if (found === null) return null;
    const { pack, offset, size, packBytes } = found;
    const key = `${PACKS}${pack}`;
    const read = async (from: number, length: number): Promise<Uint8Array> =>
      await concat(await openObject(this.#target, key, { offset: from, length }));
    const whole = packBytes > FOLDER_PACK_BYTES ? null : (this.#cache.get(pack) ?? (await read(0, packBytes)));
    if (whole !== null) this.#cache.set(pack, whole);
    const bytes = whole?.slice(offset, offset + size) ?? (await read(offset, size));
    if ((await areIntact([{ name, bytes }]))[0] !== true) throw altered(this.#target, pack, name);
    return bytes;
  }
}

export interface Pack {
  readonly id: string;
  readonly blobs: readonly Digest[];
}

export interface BackupPackBlob {
  readonly digest: Digest;
  /** The position of the blob in the index of its pack. */
  readonly position: number;
  /** The bytes of the blob. They are verified only when the stream ends, and must be read before the next blob. */
  readonly bytes: AsyncIterable<Uint8Array>;
}

/** Runs `work` for each pack, for `PACKS_AT_ONCE` of them at a time. */
export async function forEachPack<Item extends { readonly id: string }>(
  packs: readonly Item[],
  work: (pack: Item) => Promise<unknown>,
): Promise<void> {
  await forEachAtOnce(packs, PACKS_AT_ONCE, work);
}

/**
 * Yields the blobs of a pack, reading it from its beginning to its end.
 * @throws Fault `corrupt`
 */
export async function* readPack(target: StorageTarget, { id, blobs }: Pack): AsyncGenerator<BackupPackBlob, void> {
  const key = `${PACKS}${id}`;
  const reader = new ByteReader(await openObject(target, key));
  const failure = (digest: Digest, how: Damage): Fault =>
    how === 'truncated' ? damagedObjectFault(target, key, 'is truncated') : altered(target, id, digest);
  try {
    for (const [position, digest] of blobs.entries())
      yield { digest, position, bytes: readBlob(reader, digest, (how) => failure(digest, how)) };
    if ((await reader.read()) !== null) throw damagedObjectFault(target, key, 'has trailing bytes');
  } finally {
    await reader.close();
  }
}

type Damage = 'truncated' | 'altered';

/**
 * Yields the next `digest.size` bytes of the reader, and throws the result of `failure` unless they match the digest.
 */
export async function* readBlob(
  reader: ByteReader,
  digest: Digest,
  failure: (how: Damage) => Error,
): AsyncGenerator<Uint8Array, void> {
  const sum = await blobHash(digest.function);
  for (let left = digest.size; left > 0;) {
    const bytes = await reader.read(left);
    if (bytes === null) throw failure('truncated');
    sum.update(bytes);
    left -= bytes.length;
    yield bytes;
  }
  if (sum.digest() !== digest.hash) throw failure('altered');
}

function altered(target: StorageTarget, pack: string, name: BlobName): Fault {
  return damagedObjectFault(target, `${PACKS}${pack}`, `is altered: the blob ${formatName(name)} has a wrong checksum`);
}
