import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { BlobName, Digest } from '../../../src/content/cas/digest.ts';
import type { BackupManifest } from './manifest.ts';
import { compactName, PACK_BLOBS } from './pack-index.ts';

export interface PackLocation {
  readonly pack: string;
  readonly offset: number;
  readonly size: number;
  readonly packBytes: number;
}

interface Pack {
  readonly id: string;
  /** Where each blob begins, and where the last one ends. */
  readonly offsets: Float64Array;
  /** One bit for each blob, which is set if the backup uses the blob. */
  readonly used: Buffer;
}

/** Where the blobs of a target are, and which of them one backup uses. */
export class BackupCatalog {
  readonly #packs: Pack[] = [];
  /**
   * The position of each blob by its `compactName`, as the number of its pack × `PACK_BLOBS` + its position in that
   * pack. One number takes less memory than an object.
   */
  readonly #positions = new Map<string, number>();
  readonly #content = { blobs: 0, bytes: 0 };

  /** The number and total size of the used blobs. */
  get content(): BackupManifest['content'] {
    return { ...this.#content };
  }

  /**
   * Adds a pack with its blobs.
   * @param only a bitmap like `used` in a manifest; blobs whose bit is not set are left out
   * @throws Rejection `tooLarge`
   */
  add(id: string, blobs: readonly Digest[], only?: Uint8Array): void {
    const offsets = new Float64Array(blobs.length + 1);
    for (const [at, blob] of blobs.entries()) {
      offsets[at + 1] = (offsets[at] ?? 0) + blob.size;
      if (only === undefined || hasBit(only, at))
        this.#positions.set(compactName(blob), this.#packs.length * PACK_BLOBS + at);
    }
    this.#packs.push({ id, offsets, used: Buffer.alloc(Math.ceil(blobs.length / 8)) });
    expectBlobCountWithinLimit(this.#positions.size);
  }

  find(name: BlobName): PackLocation | null {
    const found = this.#locate(name);
    if (found === null) return null;
    const { id, offsets } = found.pack;
    return { pack: id, offset: offsets[found.at] ?? 0, size: sizeOf(found), packBytes: offsets.at(-1) ?? 0 };
  }

  /** Marks a blob as used by the backup. Returns false if the blob is in no pack. */
  use(name: BlobName): boolean {
    const found = this.#locate(name);
    if (found === null) return false;
    const { pack, at } = found;
    if (hasBit(pack.used, at)) return true;
    pack.used[at >> 3] = (pack.used[at >> 3] ?? 0) | (1 << (at & 7));
    this.#content.blobs += 1;
    this.#content.bytes += sizeOf(found);
    return true;
  }

  usedPacks(): BackupManifest['packs'] {
    const packs = this.#packs.filter(({ used }) => used.some((byte) => byte !== 0));
    return packs.map(({ id, used }) => ({ id, used: used.toString('base64') }));
  }

  #locate(name: BlobName): { readonly pack: Pack; readonly at: number } | null {
    const position = this.#positions.get(compactName(name));
    const pack = position === undefined ? undefined : this.#packs[Math.floor(position / PACK_BLOBS)];
    return position === undefined || pack === undefined ? null : { pack, at: position % PACK_BLOBS };
  }
}

export function hasBit(bits: Uint8Array, at: number): boolean {
  return (((bits[at >> 3] ?? 0) >> (at & 7)) & 1) === 1;
}

/**
 * Checks a number of blobs against the limit `backupBlobs`.
 * @throws Rejection `tooLarge`
 */
export function expectBlobCountWithinLimit(count: number): void {
  if (count <= LIMITS.backupBlobs) return;
  const limit = { name: 'backupBlobs', value: LIMITS.backupBlobs };
  const next = 'keep fewer backups there, or use a new target';
  throw new Rejection('tooLarge', `the backups of a target may have at most ${limit.value} blobs: ${next}`, { limit });
}

function sizeOf({ pack: { offsets }, at }: { readonly pack: Pack; readonly at: number }): number {
  return (offsets[at + 1] ?? 0) - (offsets[at] ?? 0);
}
