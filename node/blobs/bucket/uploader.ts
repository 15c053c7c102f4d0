import type { Logger } from 'pino';
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import { isBucketFault } from '../../platform/object-storage/await-bucket.ts';
import { inBatches } from '../bytes/blob-batch.ts';
import { concat, verified } from '../bytes/blob-bytes.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { BlobIndex, BlobUse, UsedBlob } from '../local/blob-index.ts';
import type { LocalStore } from '../local/local-store.ts';
import { keepingOf } from '../local/stored-keeping.ts';
import type { BucketObjects } from './bucket-objects.ts';
import {
  additionOf,
  BLOCK_BYTES,
  type CatalogChange,
  type CatalogedBlob,
  type ObjectLocation,
} from './catalog-format.ts';
import { isCovered, isNewUse } from './coverage.ts';
import type { Journal } from './journal.ts';
import type { ObjectEvidence } from './object-evidence.ts';
import type { Observations } from './observations.ts';
import type { RefusedUploads } from './refused-uploads.ts';
import { writeChanges, writeIndex, writeLarge, writePack } from './write-objects.ts';

export interface UploaderDependencies {
  readonly local: Pick<LocalStore, 'readManyUnused' | 'readUnchecked' | 'setAside' | 'endRetention'> & {
    readonly index: Pick<BlobIndex, 'leastUsed'>;
  };
  readonly objects: BucketObjects;
  readonly journal: Journal;
  readonly observations: Observations;
  readonly evidence: Pick<ObjectEvidence, 'look'>;
  readonly refused: RefusedUploads;
  /** Whether this member ranks first for a blob among the members that accept copies. */
  readonly ranksFirst: (name: BlobName) => boolean;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

export interface SweepOptions {
  /**
   * The blobs to examine. `changed` selects only those that were stored or used since the last sweep, and those that it
   * left to other members.
   */
  readonly blobs: 'all' | 'changed';
  /** This member uploads a blob itself once it has waited this long for another member to do so. */
  readonly takeOverMs: number;
  /** The approximate total size of the blobs that are committed together. */
  readonly batchBytes: number;
  /** Called after each full batch, because a sweep can take hours. */
  readonly onProgress: () => void;
  /** Lets client requests go first. It is awaited before each pack and each chunk of a large blob. */
  readonly giveWay: () => Promise<void>;
}

interface DueBlob extends UsedBlob {
  /** The blob's object in the previous bucket of a move, if that bucket fails. */
  readonly replaces?: string;
}

/** What one sweep has gathered and not committed yet. */
interface Batch {
  readonly uploads: DueBlob[];
  readonly uses: CatalogChange[];
  bytes: number;
}

/** A row may enter the index up to this long after the time that it records as its last use. */
const LATE_ROW_MS = 5000;

/**
 * Uploads the blobs of this member's disk to the bucket. The index of the disk is the only list of what is left to do:
 * a blob is due if the catalog does not cover it, so a crash at any moment loses nothing.
 */
export class Uploader {
  readonly #dependencies: UploaderDependencies;
  readonly #limits: BlobLimits;
  /**
   * The next sweep examines only blobs whose `lastUse` is at least this time. No blob with an earlier `lastUse` is due.
   */
  #from = 0;
  /**
   * Maps each blob that another member should upload to the end of the first sweep that skipped it, by the monotonic
   * clock.
   */
  #leftSince = new Map<string, number>();

  constructor(dependencies: UploaderDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /**
   * Uploads the blobs that are due. Calls must not overlap.
   * @returns true if no blob was left to another member, or refused
   */
  async sweep({ blobs, takeOverMs, batchBytes, onProgress, giveWay }: SweepOptions): Promise<boolean> {
    const { local, objects, refused, ranksFirst, clock, now } = this.#dependencies;
    objects.watchPrevious();
    const takeOverBefore = clock() - takeOverMs;
    const left = new Set<string>();
    let nextFrom = now() - LATE_ROW_MS;
    // After the clock was set back, new blobs have an earlier last use than those of the last sweep, so the sweep
    // starts from the beginning.
    if (blobs === 'all' || nextFrom < this.#from) this.#from = 0;
    let batch = emptyBatch();
    let refusals = 0;
    const retryLater = ({ lastUse }: UsedBlob): void => {
      nextFrom = Math.min(nextFrom, lastUse);
      refusals += 1;
    };
    const commit = async (): Promise<void> => {
      for (const blob of await this.#commit(batch, giveWay)) retryLater(blob);
      batch = emptyBatch();
    };
    const commitFull = async (): Promise<void> => {
      await commit();
      onProgress();
    };
    let after: BlobUse | null = null;
    do {
      const page = await local.index.leastUsed({ limit: this.#limits.surveyBatch, after, from: this.#from });
      for (const blob of await this.#findDue(page.blobs, batch)) {
        const key = formatName(blob.name);
        if (refused.mustWait(blob.name)) {
          retryLater(blob);
        } else if (
          ranksFirst(blob.name) ||
          refused.countOf(blob.name) > 0 ||
          (this.#leftSince.get(key) ?? Infinity) <= takeOverBefore
        ) {
          batch.uploads.push(blob);
          batch.bytes += blob.size;
        } else {
          nextFrom = Math.min(nextFrom, blob.lastUse);
          if (left.size < this.#limits.bucketLeftBlobs) left.add(key);
        }
        if (batch.bytes >= batchBytes) await commitFull();
      }
      if (batch.uploads.length + batch.uses.length >= this.#limits.bucketSegmentChanges) await commitFull();
      after = page.last;
    } while (after !== null);
    await commit();
    if (refusals === 0) refused.clear();
    this.#from = Math.max(0, nextFrom);
    this.#leftSince = new Map(left.values().map((key) => [key, this.#leftSince.get(key) ?? clock()]));
    return left.size + refusals === 0;
  }

  /** Returns the blobs that the bucket lacks, and adds the new uses of the other blobs to the batch. */
  async #findDue(blobs: readonly UsedBlob[], batch: Batch): Promise<readonly DueBlob[]> {
    const { local, objects, journal, evidence, now } = this.#dependencies;
    if (blobs.length === 0) return [];
    const entries = await journal.findCurrent(blobs.map(({ name }) => name));
    const due: DueBlob[] = [];
    const retained: UsedBlob[] = [];
    for (const [at, blob] of blobs.entries()) {
      const { name, lastUse, account } = blob;
      const entry = entries[at] ?? null;
      if (entry === null || entry.isDamaged) due.push(blob);
      else if (!isCovered(blob, entry, now(), this.#limits) || isNewUse(blob, entry, this.#limits))
        batch.uses.push({ kind: 'use', name, lastUse, account });
      else if (keepingOf(blob, now()).keepUntil !== null) retained.push(blob);
    }
    // The bucket keeps these outputs and logs now, so their retention on the disk ends. Otherwise blobs that are in use
    // would be evicted before them.
    await local.endRetention(retained);
    const listed = entries.filter((entry) => entry !== null).filter(({ isDamaged }) => !isDamaged);
    const unmoved = new Set(await evidence.look(listed));
    // The leader copies these from the previous bucket, as long as that works.
    if (!objects.hasPreviousFailed) return due;
    for (const [at, blob] of blobs.entries()) {
      const entry = entries[at] ?? null;
      if (entry !== null && unmoved.has(entry)) due.push({ ...blob, replaces: entry.object });
    }
    return due;
  }

  /** Uploads and commits a batch, and returns the blobs that the bucket has refused. */
  async #commit({ uploads, uses }: Batch, giveWay: SweepOptions['giveWay']): Promise<readonly UsedBlob[]> {
    const { objects, journal, observations, evidence, refused, logger } = this.#dependencies;
    const changes = [...uses, ...observations.drain()];
    if (changes.length + uploads.length === 0) return [];
    const { round } = await journal.catchUp();
    const added: CatalogedBlob[] = [];
    const failed: UsedBlob[] = [];
    await forEachAtOnce(this.#groupByObject(uploads), this.#limits.bucketUploadsAtOnce, async (blobs) => {
      try {
        added.push(...(await this.#writeObject(blobs, round, giveWay)));
      } catch (err) {
        if (!isBucketFault(err)) throw err;
        // If the bucket does not accept a tiny object either, the error ends the sweep.
        await writeChanges(objects, round, []);
        if (refused.failure === null) logger.warn({ err }, 'an object could not be uploaded, and will be retried');
        refused.add(
          blobs.map(({ name }) => name),
          err,
        );
        failed.push(...blobs);
      }
    });
    await journal.append([...changes, ...changesFor(added, uploads)], round);
    await evidence.look(added);
    return failed;
  }

  /** Divides blobs into objects. Each refusal halves the size of a blob's pack, in case that was too large. */
  #groupByObject(blobs: readonly UsedBlob[]): readonly (readonly UsedBlob[])[] {
    const { bucketPackBytes, bucketSegmentChanges: batchBlobs } = this.#limits;
    const { small = [], large = [] } = Object.groupBy(blobs, ({ size }) => (size > BLOCK_BYTES ? 'large' : 'small'));
    const byRefusals = Map.groupBy(small, ({ name }) => this.#dependencies.refused.countOf(name));
    const packs = [...byRefusals].flatMap(([count, alike]) => [
      ...inBatches(alike, ({ size }) => size, { batchBytes: bucketPackBytes / 2 ** count, batchBlobs }),
    ]);
    return [...packs, ...large.map((blob) => [blob])];
  }

  /** Writes one large blob or a pack, and its index. The result leaves out the blobs that could not be read. */
  async #writeObject(
    blobs: readonly UsedBlob[],
    round: Timestamp,
    giveWay: SweepOptions['giveWay'],
  ): Promise<readonly CatalogedBlob[]> {
    const { objects } = this.#dependencies;
    const large = blobs.find(({ size }) => size > BLOCK_BYTES);
    let written: readonly CatalogedBlob[];
    if (large === undefined) {
      await giveWay();
      const packed = await writePack(objects, round, await this.#readSmall(blobs));
      written = packed.map(({ blob, location }) => additionOf({ ...blob, ...location }));
    } else {
      const location = await this.#uploadLarge(large, round, giveWay);
      written = location === null ? [] : [additionOf({ ...large, ...location })];
    }
    await writeIndex(objects, written);
    return written;
  }

  /** Reads small blobs from the disk, and leaves out those that are gone or damaged. */
  async #readSmall(blobs: readonly UsedBlob[]): Promise<readonly (UsedBlob & { readonly bytes: Uint8Array })[]> {
    const short = await this.#dependencies.local.readManyUnused(blobs.map(({ name }) => name));
    const read: (UsedBlob & { readonly bytes: Uint8Array })[] = [];
    for (const [at, blob] of blobs.entries()) {
      const bytes = blob.size > this.#limits.shortBytes ? await this.#withContent(blob, concat) : (short[at] ?? null);
      if (bytes?.length === blob.size) read.push({ ...blob, bytes });
    }
    return read;
  }

  async #uploadLarge(
    blob: UsedBlob,
    round: Timestamp,
    giveWay: SweepOptions['giveWay'],
  ): Promise<ObjectLocation | null> {
    const { objects } = this.#dependencies;
    async function* paced(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
      for await (const chunk of content) {
        await giveWay();
        yield chunk;
      }
    }
    return await this.#withContent(blob, (content) =>
      writeLarge(objects, round, { size: blob.size, content: paced(content) }),
    );
  }

  /**
   * Passes the verified content of a blob to `use`. Returns null if the blob is gone or damaged, in which case another
   * member uploads its copy.
   */
  async #withContent<Result>(
    { name }: UsedBlob,
    use: (content: AsyncIterable<Uint8Array>) => Promise<Result>,
  ): Promise<Result | null> {
    const { local, logger } = this.#dependencies;
    const content = await local.readUnchecked(name);
    try {
      return content === null ? null : await use(verified(content, name, () => local.setAside(name)));
    } catch (err) {
      if (!(err instanceof Fault) || (err.code !== 'corrupt' && err.code !== 'diskFailed')) throw err;
      logger.warn({ err, blob: formatName(name) }, 'a blob could not be read for the bucket');
      return null;
    }
  }
}

/** Returns the changes that list the blobs which were uploaded. */
function changesFor(uploaded: readonly CatalogedBlob[], due: readonly DueBlob[]): readonly CatalogChange[] {
  const replaced = new Map(due.map(({ name, replaces }) => [formatName(name), replaces]));
  return uploaded.map((blob) => {
    const { name, object, offset, checksums } = blob;
    const from = replaced.get(formatName(name));
    return from === undefined ? additionOf(blob) : { kind: 'move', name, from, to: { object, offset, checksums } };
  });
}

function emptyBatch(): Batch {
  return { uploads: [], uses: [], bytes: 0 };
}
