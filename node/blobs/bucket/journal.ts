import { hash } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import type { Logger } from 'pino';
import { Batcher } from '../../../src/async/batcher.ts';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import type { CatalogObject, Checkpoint, JournalView, Segment } from '../../../src/space/bucket.ts';
import type { BucketLog } from '../api/bucket.ts';
import { concat } from '../bytes/blob-bytes.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { BucketObjects } from './bucket-objects.ts';
import { type CatalogChange, type CatalogEntry, decodeChanges } from './catalog-format.ts';
import type { BucketCatalog, CatalogHead, CatalogPage, EntryChange } from './bucket-catalog.ts';
import { lastMarkOf, markName } from './journal-marks.ts';
import { unlessBroken } from './single-failures.ts';
import { writeChanges } from './write-objects.ts';

// Overview: the bucket's catalog and its journal.
//
// The catalog says which blobs the bucket has, and in which objects. Every member has a complete copy
// (`bucket-catalog.ts`), so a look-up needs no request to the bucket. The catalog changes only through the segments of
// a journal. The segments are objects in the bucket, and the replicated state has only their order and their hashes.
// docs/internals/eviction.md explains when a blob leaves a disk or the bucket, and docs/internals/formats.md#the-bucket
// has the formats.
//
// 1. `uploader.ts` finds the blobs on this member's disk that the catalog lacks, and writes them to new objects.
// 2. `Journal.append` writes a segment with the changes, and commits it with `appendBucketSegment`
//    (`src/state/commands/bucket.ts`), which gives it the next position. Uses and removals are recorded likewise.
// 3. Every member fetches the new segments, from another member or else from the bucket, verifies their hashes, and
//    applies them in order (`apply-change.ts`).
// 4. In each round of collection, the leader condemns blobs and drops those whose grace period is over
//    (`bucket-retention.ts`). It also deletes the objects that nothing refers to (`housekeeping.ts`).
// 5. The leader replaces a long journal by a checkpoint. A member whose catalog is damaged, or older than the
//    checkpoint, empties its catalog and loads the checkpoint and the later segments.
//
// Invariants:
// - An object is written before the segment that refers to it, and a segment is written before it is committed. Objects
//   with blobs or segments never change, and their ids are never used again.
// - Members that have applied the same segments list the same blobs at the same locations.
// - A change may come from an outdated catalog. So a condemnation, drop or move names the values that its author saw,
//   and has no effect if they have changed. If two members upload the same blob, the first intact entry stays.
// - The state refuses a segment whose round is more than `bucketUploadMs` before the current one. So an unused object
//   of such a round stays unused, and even a former leader may delete it.
// - A member never reports a blob as absent because another member has just removed its copy in favour of the bucket.
//   The comment on `Journal` explains the timing that ensures this.
//
// If a member dies before its segment is committed, its blobs are still on the disk and missing from the catalog, so
// they are uploaded again. The leader later deletes the unused objects. A segment is applied to the catalog atomically
// with its position, so a member continues from there after a restart, and repeats an interrupted load of a checkpoint.
// If the leader dies during a round, the changes that it has not committed are decided again in a later round.

export interface JournalDependencies {
  readonly log: Pick<BucketLog, 'read' | 'append'>;
  readonly objects: BucketObjects;
  readonly catalog: BucketCatalog;
  /** Asks each reachable member for a segment. The answers are not verified. */
  readonly askMembers: (id: string) => readonly Promise<Uint8Array | null>[];
  /** Called after each segment. */
  readonly onApplied: (changes: readonly EntryChange[]) => Promise<void>;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

/** An object of the journal is missing or damaged, so this member cannot complete its catalog. */
export class JournalGap extends Fault {
  readonly object: string;

  constructor(object: string) {
    super('bucketUnavailable', `the object catalog/${object} in the bucket is missing or damaged`);
    this.object = object;
  }
}

type Entries = readonly (CatalogEntry | null)[];

/**
 * The number of attempts at a look-up. A look-up that meets a damaged catalog is repeated once the catalog is reloaded.
 */
const LOOK_UP_TRIES = 3;
/** How long the other members may take to send a segment, before the bucket is asked. */
const MEMBERS_MS = 1000;
/** Segments are fetched concurrently, because a new member loads thousands of them. */
const SEGMENTS_AT_ONCE = 16;

/**
 * Keeps this member's catalog in step with the journal in the replicated state, and appends to that journal.
 *
 * A member must not report a blob as absent that another member has just removed from its disk. A member therefore
 * removes a blob only `bucketSettleMs` after it has applied the blob's entry, and a catalog counts as current for only
 * half of that time after it was compared with the state.
 */
export class Journal {
  readonly #dependencies: JournalDependencies;
  readonly #limits: BlobLimits;
  /**
   * Batches the comparisons with the state. A caller never joins a comparison that has begun, because it may miss what
   * the caller has committed.
   */
  readonly #catchingUp = new Batcher<null, JournalView>(() => this.#follow());
  /**
   * The latest segments. Other members fetch them from here, which saves requests and works while the bucket is down.
   */
  readonly #recent: LRUCache<string, Uint8Array>;
  /** The positions that are not settled yet, oldest first, with the time at which the catalog reached them. */
  readonly #unsettled: { readonly position: number; readonly at: number }[] = [];
  #settled = 0;
  /** The latest comparison with the state: when it began, and how often the catalog had been cleared by its end. */
  #compared = { at: Number.NEGATIVE_INFINITY, clearings: 0 };
  #round: Timestamp = 0;

  constructor(dependencies: JournalDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
    this.#recent = new LRUCache({ maxSize: limits.bucketSegmentCacheBytes, sizeCalculation: ({ length }) => length });
  }

  /** The round as of the latest comparison with the state. */
  get round(): Timestamp {
    return this.#round;
  }

  /** The highest settled position. No member can report a blob as absent if its entry has at most this position. */
  get settledPosition(): number {
    const until = this.#dependencies.clock() - this.#limits.bucketSettleMs;
    for (let first = this.#unsettled[0]; first !== undefined && first.at <= until; first = this.#unsettled[0]) {
      this.#settled = first.position;
      this.#unsettled.shift();
    }
    return this.#settled;
  }

  recentSegment(id: string): Uint8Array | null {
    return this.#recent.get(id) ?? null;
  }

  /** Applies everything that was committed before the call, however long that takes. */
  catchUp(): Promise<JournalView> {
    return this.#catchingUp.add(null);
  }

  /** Resolves once no call of `catchUp` is left. */
  async idle(): Promise<void> {
    await this.#catchingUp.settled();
  }

  /**
   * Looks up blobs in the catalog as it is, which needs no leader. Only a damaged catalog makes the call wait.
   * @throws as `findCurrent`
   */
  async findKnown(names: readonly BlobName[]): Promise<Entries> {
    return (await this.#findUnlessDamaged(names)) ?? (await this.findCurrent(names));
  }

  /**
   * Looks up blobs in a catalog that is recent enough to list every blob that had left any disk before the call.
   * @throws Fault `bucketUnavailable` if the catalog cannot be brought up to date soon; the Faults of `BucketLog.read`
   */
  async findCurrent(names: readonly BlobName[]): Promise<Entries> {
    const { catalog, clock } = this.#dependencies;
    const { at, clearings } = this.#compared;
    const isCurrent = clock() - at <= this.#limits.bucketSettleMs / 2 && clearings === catalog.clearings;
    return (isCurrent ? await this.#findUnlessDamaged(names) : null) ?? (await this.findLatest(names));
  }

  /**
   * Looks up blobs after applying every change that was committed before the call.
   * @throws as `findCurrent`
   */
  async findLatest(names: readonly BlobName[]): Promise<Entries> {
    const { catalog } = this.#dependencies;
    for (let tries = 0; tries < LOOK_UP_TRIES; tries += 1) {
      const view = await withTimeout(this.catchUp(), this.#limits.bucketAnswerMs).catch((error: unknown) => {
        // A Rejection becomes a Fault, because callers would mistake it for an answer about their blob.
        if (!(error instanceof Rejection)) throw error;
        throw new Fault('bucketUnavailable', `the journal of the bucket cannot be read: ${error.message}`);
      });
      if (view === TIMED_OUT) break;
      const entries = this.#compared.clearings === catalog.clearings ? await this.#findUnlessDamaged(names) : null;
      if (entries !== null) return entries;
    }
    throw new Fault('bucketUnavailable', 'this member has not loaded the catalog of the bucket yet');
  }

  /**
   * Commits changes, and applies them to this member's catalog.
   * @param round the round in which the objects that the changes refer to were written
   */
  async append(changes: readonly CatalogChange[], round: Timestamp): Promise<void> {
    const { objects, log } = this.#dependencies;
    const { bucketSegmentChanges } = this.#limits;
    if (changes.length === 0) return;
    for (let from = 0; from < changes.length; from += bucketSegmentChanges) {
      const { object, bytes } = await writeChanges(objects, round, changes.slice(from, from + bucketSegmentChanges));
      this.#recent.set(object.id, bytes);
      await log.append(object, round);
    }
    await this.catchUp();
    const { position, segment } = this.#dependencies.catalog.head;
    if (segment !== null) await objects.putMark(markName({ position, segment }));
  }

  /**
   * Scans a catalog that has all segments of the view. The scan fails if the catalog is being loaded again, because
   * objects would then look unused.
   */
  async *scanAfter(view: JournalView): AsyncGenerator<CatalogPage, void> {
    const position = lastMarkOf(view)?.position ?? 0;
    await this.catchUp();
    for await (const page of this.#dependencies.catalog.scan()) {
      if (page.head.position < position) throw new Fault('bucketUnavailable', 'the catalog is being loaded again');
      yield page;
    }
  }

  /** Looks up blobs, or returns null if the catalog is damaged or was emptied during the look-up. */
  async #findUnlessDamaged(names: readonly BlobName[]): Promise<Entries | null> {
    const { catalog } = this.#dependencies;
    const { clearings } = catalog;
    const isUsable = (): boolean => !catalog.isDamaged && catalog.clearings === clearings;
    try {
      const entries = await catalog.find(names);
      return isUsable() ? entries : null;
    } catch (error) {
      if (isUsable()) throw error;
      return null;
    }
  }

  async #follow(): Promise<JournalView> {
    try {
      return await this.#compare();
    } catch (error) {
      if (!this.#dependencies.catalog.isDamaged) throw error;
      return await this.#compare();
    }
  }

  async #compare(): Promise<JournalView> {
    const { catalog, log, clock } = this.#dependencies;
    const head = await this.#readHead();
    const at = clock();
    let view = await log.read(head.position);
    if (!continues(view, head)) {
      view = await log.read(0);
      await this.#restart(view.checkpoint);
    }
    const later = view.segments.filter(({ position }) => position > catalog.head.position);
    for (let from = 0; from < later.length; from += SEGMENTS_AT_ONCE)
      await this.#apply(later.slice(from, from + SEGMENTS_AT_ONCE));
    this.#notePosition();
    this.#round = view.round;
    this.#compared = { at, clearings: catalog.clearings };
    return view;
  }

  async #readHead(): Promise<CatalogHead> {
    const { catalog, logger } = this.#dependencies;
    if (!catalog.isDamaged) return await catalog.readHead();
    logger.warn("this member's copy of the catalog of the bucket is damaged, and is loaded again");
    await this.#restart(null);
    return catalog.head;
  }

  /** Empties the catalog, and loads the checkpoint if there is one. */
  async #restart(checkpoint: Checkpoint | null): Promise<void> {
    const { catalog } = this.#dependencies;
    const { bucketSegmentChanges } = this.#limits;
    // The first part is downloaded before the catalog is cleared, because an outdated catalog is better than none while
    // the bucket is down.
    const [first] = checkpoint?.parts ?? [];
    const firstBytes = first === undefined ? null : await this.#download(first);
    this.#unsettled.length = 0;
    this.#settled = 0;
    await catalog.clear();
    if (checkpoint === null) return;
    for (const part of checkpoint.parts) {
      const changes = decodeChanges((part === first ? firstBytes : null) ?? (await this.#download(part)));
      for (let from = 0; from < changes.length; from += bucketSegmentChanges)
        await catalog.load(checkpoint.position, changes.slice(from, from + bucketSegmentChanges));
    }
    await catalog.finishLoading(checkpoint.position, checkpoint.segment);
  }

  async #apply(segments: readonly Segment[]): Promise<void> {
    const { catalog, onApplied } = this.#dependencies;
    const fetching = segments.map(async (segment) => ({ segment, bytes: await this.#fetch(segment) }));
    for (const fetched of await Promise.allSettled(fetching)) {
      if (fetched.status === 'rejected') throw fetched.reason;
      const changes = await catalog.apply(fetched.value.segment, decodeChanges(fetched.value.bytes));
      this.#notePosition();
      await onApplied(changes);
    }
  }

  async #fetch(segment: Segment): Promise<Uint8Array> {
    const bytes =
      this.recentSegment(segment.id) ?? (await this.#askMembers(segment)) ?? (await this.#download(segment));
    this.#recent.set(segment.id, bytes);
    return bytes;
  }

  #notePosition(): void {
    const { catalog, clock } = this.#dependencies;
    const { position } = catalog.head;
    const settled = this.settledPosition;
    if (position > (this.#unsettled.at(-1)?.position ?? settled)) this.#unsettled.push({ position, at: clock() });
  }

  async #askMembers(segment: Segment): Promise<Uint8Array | null> {
    const answers = this.#dependencies.askMembers(segment.id).map(async (answer) => {
      const bytes = await answer;
      if (bytes === null || !matches(bytes, segment))
        throw new Fault('peerUnreachable', 'the member lacks the segment');
      return new Uint8Array(bytes);
    });
    // The bucket has every segment, so it does not matter why no member has sent this one.
    const bytes = await withTimeout(Promise.any(answers), MEMBERS_MS).catch(() => null);
    return bytes === TIMED_OUT ? null : bytes;
  }

  async #download(object: CatalogObject): Promise<Uint8Array> {
    const { objects } = this.#dependencies;
    const bytes = await unlessBroken(objects, async () => {
      const stream = await objects.get('catalog', object.id, { offset: 0, length: object.bytes });
      return stream === null ? null : await concat(stream);
    });
    if (bytes !== null && matches(bytes, object)) return bytes;
    throw new JournalGap(object.id);
  }
}

/**
 * Returns whether the journal continues from the head of a catalog. It does not if a later checkpoint has replaced that
 * position, or if the catalog belongs to another history.
 */
function continues({ checkpoint, segments }: JournalView, { position, segment, entries }: CatalogHead): boolean {
  if (position === 0) return checkpoint === null && entries === 0;
  if (position === checkpoint?.position) return segment === checkpoint.segment;
  return segments[0]?.position === position && segments[0].id === segment;
}

function matches(bytes: Uint8Array, { sha256 }: CatalogObject): boolean {
  return hash('sha256', bytes) === sha256;
}
