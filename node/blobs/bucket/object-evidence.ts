import { LRUCache } from 'lru-cache';
import type { Logger } from 'pino';
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { Evidence } from '../../../src/space/verdict.ts';
import { nullIfBucketFails } from '../../platform/object-storage/await-bucket.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import { isRefusal, ThrottledRead } from './bucket-failures.ts';
import type { BucketObjects } from './bucket-objects.ts';
import { type CatalogedBlob, endOf } from './catalog-format.ts';
import type { Observations } from './observations.ts';
import { hasBytes, hasEnd, hasRightEnd, intactAmong } from './read-objects.ts';
import { type OwnedObjects, unlessBroken } from './single-failures.ts';

export interface EvidenceDependencies {
  readonly objects: Pick<BucketObjects, 'get' | 'listMarks' | 'isPrefixLost' | 'hasOwnerFailed'> & OwnedObjects;
  readonly observations: Pick<Observations, 'recordCheck'>;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

/** What this member has seen of an object. */
interface Sighting {
  /** The object had at least this many bytes. */
  readonly end: number;
  /** The end of the blob that was verified last, and when that read began. */
  readonly verified: { readonly end: number; readonly at: number } | null;
}

interface Probe {
  readonly test: (blob: CatalogedBlob) => Promise<boolean>;
  /** Whether the test verifies bytes, instead of only counting them. */
  readonly verifies: boolean;
  /** Called with the blobs of an object that has failed the test. */
  readonly onMissing: (blobs: readonly CatalogedBlob[]) => Promise<void>;
}

/**
 * What this member has seen in the bucket with its own requests. The catalog says where a blob should be, but only this
 * evidence lets a copy leave the disk. It is kept in memory, and holds for one endpoint.
 */
export class ObjectEvidence {
  readonly #dependencies: EvidenceDependencies;
  readonly #limits: BlobLimits;
  #sightings: LRUCache<string, Sighting>;
  /** The bucket has not answered, and is not asked again before this time. */
  #silentUntil = Number.NEGATIVE_INFINITY;
  #isSuspecting = false;
  #listing: Promise<void> | null = null;
  /** Whether the latest list has failed, and no object was seen since. */
  #hasListFailed = false;

  constructor(dependencies: EvidenceDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
    this.#sightings = this.#noSightings();
  }

  /** Discards all evidence, because the endpoint has changed or the bucket has lost something. */
  forget(): void {
    // Reads that have begun keep the old cache, so their results are discarded too.
    this.#sightings = this.#noSightings();
    this.#silentUntil = Number.NEGATIVE_INFINITY;
  }

  /**
   * Returns the evidence for each blob, after verifying the end of each object that was not verified within `maxAgeMs`.
   * A blob whose object is lost is reported as damaged. This method throws no Fault.
   */
  async confirm(blobs: readonly CatalogedBlob[], maxAgeMs: number): Promise<readonly Evidence[]> {
    const { objects, clock } = this.#dependencies;
    const since = clock() - maxAgeMs;
    const isFresh = (blob: CatalogedBlob): boolean => {
      const verified = this.#sightingOf(blob)?.verified ?? null;
      return verified !== null && verified.at >= since && verified.end >= endOf(blob);
    };
    const stale = blobs.filter((blob) => !isFresh(blob));
    if (stale.length > 0 && clock() >= this.#silentUntil) await this.#verify(stale);
    const isSilent = clock() < this.#silentUntil;
    return blobs.map((blob) => {
      if (objects.isPrefixLost) return 'none';
      if (isFresh(blob)) return 'seen';
      return isSilent && this.#sightingOf(blob) !== null ? 'seenBeforeOutage' : 'none';
    });
  }

  /**
   * Reads the last byte of each object that this member has not seen yet. That finds a lost upload while the disks still
   * have its blobs, and lets the member make room during an outage.
   * @returns the blobs that the current bucket lacks
   * @throws Fault `bucketUnavailable` if the bucket does not answer
   */
  async look(blobs: readonly CatalogedBlob[]): Promise<readonly CatalogedBlob[]> {
    const { objects } = this.#dependencies;
    const { isMoving } = objects;
    const unseen = blobs.filter((blob) => this.#sightingOf(blob) === null);
    const lacking: CatalogedBlob[] = [];
    const broken = new Set<string>();
    const test = async (blob: CatalogedBlob): Promise<boolean> => {
      if (broken.has(blob.object)) return false;
      const isThere = await unlessBroken(objects, () => hasEnd(objects, blob, 'current')).catch(nullIfThrottled);
      if (isThere === null) broken.add(blob.object);
      return isThere ?? false;
    };
    const onMissing = async (some: readonly CatalogedBlob[]): Promise<void> => {
      for (const blob of some) lacking.push(blob);
      // Uploads must not depend on the previous bucket of a move, and an object that only it has is not lost. A broken
      // one is left to the eviction: if all reads failed, each upload would otherwise cause another.
      if (!isMoving && !some.some(({ object }) => broken.has(object))) await this.#reportLoss(some);
    };
    await this.#probe(unseen, { test, verifies: false, onMissing });
    return lacking;
  }

  /** Checks in the background whether a failed read of a blob is the fault of its object. One check runs at a time. */
  suspect(blob: CatalogedBlob): void {
    const { objects, logger } = this.#dependencies;
    if (this.#isSuspecting || objects.hasOwnerFailed) return;
    this.#isSuspecting = true;
    unlessBroken(objects, () => intactAmong(objects, [blob]))
      .then((intact) => (intact === null ? this.#reportLoss([blob]) : undefined))
      .catch((err: unknown) => logger.debug({ err }, 'an object in the bucket could not be checked'))
      .finally(() => (this.#isSuspecting = false));
  }

  async #verify(blobs: readonly CatalogedBlob[]): Promise<void> {
    const { bucketProbeMs, retryMs } = this.#limits;
    const { objects } = this.#dependencies;
    let answers = 0;
    const test = async (blob: CatalogedBlob): Promise<boolean> => {
      const isRight = (await unlessBroken(objects, () => hasRightEnd(objects, blob))) ?? false;
      answers += 1;
      return isRight;
    };
    const probing = this.#probe(blobs, { test, verifies: true, onMissing: (lost) => this.#reportLoss(lost) });
    const hasFailed = await withTimeout(probing, bucketProbeMs).then(
      (result) => {
        if (result !== TIMED_OUT || answers > 0) return false;
        // Slow reads continue, and so does this read of the owner object. The next eviction uses their results.
        objects.expectOwner().catch(() => {});
        return objects.hasOwnerFailed;
      },
      (error: unknown) => {
        if (error instanceof Fault) return answers === 0;
        throw error;
      },
    );
    if (hasFailed && (await this.#failsOthers(blobs))) this.#silentUntil = this.#dependencies.clock() + retryMs;
  }

  /**
   * Returns whether a list has failed, and so does a read of the object that was seen last apart from those of these
   * blobs. The owner object alone does not show an outage, because the service may have lost it together with them.
   */
  async #failsOthers(blobs: readonly CatalogedBlob[]): Promise<boolean> {
    const { objects } = this.#dependencies;
    const { bucketProbeMs, bucketAnswerMs } = this.#limits;
    const failing = new Set(blobs.map(({ object }) => object));
    const other = this.#sightings.keys().find((object) => !failing.has(object));
    // A refused list shows that the service is up. A slow list continues, and the next eviction uses its result.
    this.#listing ??= withTimeout(objects.listMarks(), bucketAnswerMs)
      .catch((error: unknown) => (isRefusal(error) ? [] : null))
      .then((names) => {
        this.#hasListFailed = names === null || names === TIMED_OUT;
        this.#listing = null;
      });
    const reading =
      other !== undefined && withTimeout(hasBytes(objects, other).catch(nullIfBucketFails), bucketProbeMs);
    const [isReadable] = await Promise.all([reading, withTimeout(this.#listing, bucketProbeMs)]);
    return this.#hasListFailed && isReadable !== true;
  }

  /** Probes each object at the last of its blobs. An object whose read is refused yields no evidence. */
  async #probe(blobs: readonly CatalogedBlob[], { test, verifies, onMissing }: Probe): Promise<void> {
    const { clock } = this.#dependencies;
    const byObject = Map.groupBy(blobs, ({ object }) => object).values();
    await forEachAtOnce(byObject, this.#limits.bucketProbesAtOnce, async (inside) => {
      const last = inside.reduce((one, other) => (endOf(other) > endOf(one) ? other : one));
      const sightings = this.#sightings;
      const read = { end: endOf(last), at: clock() };
      try {
        // A single wrong answer may be the fault of the connection.
        if ((await test(last)) || (await test(last))) {
          this.#hasListFailed = false;
          const { end = 0, verified = null } = sightings.get(last.object) ?? {};
          sightings.set(last.object, { end: Math.max(end, read.end), verified: verifies ? read : verified });
        } else await onMissing(inside);
      } catch (error) {
        if (!isRefusal(error)) throw error;
        sightings.delete(last.object);
      }
    });
  }

  /** Reports the blobs as damaged, so that the copies on the disks are uploaded again. */
  async #reportLoss(blobs: readonly CatalogedBlob[]): Promise<void> {
    const { objects, observations, logger } = this.#dependencies;
    this.forget();
    await objects.expectOwner();
    logger.error({ object: blobs[0]?.object }, 'an object in the bucket is missing or damaged');
    for (const blob of blobs) observations.recordCheck(blob, true);
  }

  #sightingOf(blob: CatalogedBlob): Sighting | null {
    const sighting = this.#sightings.get(blob.object);
    return sighting !== undefined && sighting.end >= endOf(blob) ? sighting : null;
  }

  #noSightings(): LRUCache<string, Sighting> {
    return new LRUCache({ maxSize: this.#limits.bucketEvidenceObjects, sizeCalculation: () => 1 });
  }
}

function nullIfThrottled(error: unknown): null {
  if (error instanceof ThrottledRead) return null;
  throw error;
}
