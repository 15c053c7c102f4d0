import { Rejection } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { Digest } from '../../../src/content/cas/digest.ts';
import type { CatalogObject, Checkpoint } from '../../../src/space/bucket.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';
import { BlobBatch } from '../bytes/blob-batch.ts';
import { concat } from '../bytes/blob-bytes.ts';
import { BLOB_LIMITS, type BlobLimits } from '../bytes/limits.ts';
import { type BucketObjects, objectsWithoutMember } from './bucket-objects.ts';
import { additionOf, BLOCK_BYTES, type CatalogChange, type ObjectLocation } from './catalog-format.ts';
import { claimPrefix, type PrefixOwner, readOwner } from './prefix-owner.ts';
import { writeChanges, writeIndex, writeLarge, writePack } from './write-objects.ts';

export interface ImportOptions {
  /** The id of the new cluster. */
  readonly clusterId: string;
  /** The first round of the new cluster's collection. */
  readonly round: Timestamp;
  /** The end of the retention of all blobs. */
  readonly keepUntil: Timestamp;
  /** Overrides for tests. */
  readonly limits?: Partial<BlobLimits>;
}

/** What the state of the new cluster must have, so that its members find the blobs. */
export interface ImportedContent {
  readonly origin: string;
  readonly round: Timestamp;
  /** The checkpoint that lists the blobs, or null if there are none. */
  readonly checkpoint: Checkpoint | null;
}

interface SmallBlob {
  readonly digest: Digest;
  readonly bytes: Uint8Array;
}

/** While a restore writes to a prefix, the id of its owner is this text followed by the id of the new cluster. */
const UNFINISHED = 'unfinished-restore-';

/**
 * Fills a prefix for a cluster that does not run yet. Memory holds only the pack and the part of the checkpoint that
 * are being filled, and what the current calls of `put` are sending.
 *
 * An import deletes nothing. If it is interrupted, the next one takes over the prefix with the same origin, so the
 * collector of that cluster finds the objects that were left, and deletes them.
 */
export class BucketImport {
  readonly #target: StorageTarget;
  readonly #unfinished: PrefixOwner;
  readonly #options: ImportOptions;
  readonly #limits: BlobLimits;
  readonly #objects: BucketObjects;
  readonly #pack: BlobBatch<SmallBlob>;
  readonly #parts: CatalogObject[] = [];
  #entries: CatalogChange[] = [];

  /** @throws Rejection `conflict` if the prefix belongs to a cluster; the errors of the target */
  static async begin(target: StorageTarget, options: ImportOptions): Promise<BucketImport> {
    const found = await readOwner(target);
    const origin = found?.clusterId.startsWith(UNFINISHED) === true ? found.origin : options.clusterId;
    const unfinished = { origin, clusterId: UNFINISHED + options.clusterId };
    await claimPrefix(target, unfinished);
    return new BucketImport(target, unfinished, options);
  }

  private constructor(target: StorageTarget, unfinished: PrefixOwner, options: ImportOptions) {
    const limits = { ...BLOB_LIMITS, ...options.limits };
    this.#target = target;
    this.#unfinished = unfinished;
    this.#options = options;
    this.#limits = limits;
    this.#pack = new BlobBatch({ batchBytes: limits.bucketPackBytes, batchBlobs: limits.bucketSegmentChanges });
    this.#objects = objectsWithoutMember(target, unfinished, limits);
  }

  /**
   * Adds a blob to the bucket. Calls may overlap.
   * @param content must fail at its end if it does not match the digest
   * @throws Fault `bucketUnavailable`; the errors of the content
   */
  async put(digest: Digest, content: AsyncIterable<Uint8Array>): Promise<void> {
    const { size } = digest;
    if (size > BLOCK_BYTES) {
      const location = await writeLarge(this.#objects, this.#options.round, { size, content });
      return await this.#addObject([{ digest, location }]);
    }
    const full = this.#pack.add({ digest, bytes: await concat(content) }, size);
    if (full !== null) await this.#writePack(full);
  }

  /** Writes the last pack and the last part of the checkpoint. All calls of `put` must have ended. */
  async finish(): Promise<ImportedContent> {
    await this.#writePack(this.#pack.items);
    if (this.#entries.length > 0) await this.#writePart();
    const parts = this.#parts;
    const last = parts.at(-1);
    // No segment precedes this checkpoint, so the id of its last part takes the place of the segment id that identifies
    // the history.
    const checkpoint = last === undefined ? null : { position: 1, segment: last.id, parts };
    return { origin: this.#unfinished.origin, round: this.#options.round, checkpoint };
  }

  /**
   * Transfers the prefix to the new cluster, so that no other import can take it over.
   * @throws Rejection `conflict` if another import has already taken it over
   */
  async handOver(): Promise<void> {
    const target = this.#target;
    if ((await readOwner(target))?.clusterId !== this.#unfinished.clusterId)
      throw new Rejection('conflict', `another restore has taken over ${target.name}: choose another prefix`);
    await claimPrefix(target, { origin: this.#unfinished.origin, clusterId: this.#options.clusterId });
  }

  async #writePack(blobs: readonly SmallBlob[]): Promise<void> {
    const packed = await writePack(this.#objects, this.#options.round, blobs);
    await this.#addObject(packed.map(({ blob, location }) => ({ digest: blob.digest, location })));
  }

  async #addObject(blobs: readonly { readonly digest: Digest; readonly location: ObjectLocation }[]): Promise<void> {
    const retention = { lastUse: this.#options.keepUntil, account: null };
    const added = blobs.map(({ digest: { size, ...name }, location }) =>
      additionOf({ name, size, ...retention, ...location }),
    );
    await writeIndex(this.#objects, added);
    this.#entries.push(...added);
    if (this.#entries.length >= this.#limits.bucketCheckpointPartBlobs) await this.#writePart();
  }

  async #writePart(): Promise<void> {
    const entries = this.#entries;
    this.#entries = [];
    const { object } = await writeChanges(this.#objects, this.#options.round, entries);
    this.#parts.push(object);
  }
}
