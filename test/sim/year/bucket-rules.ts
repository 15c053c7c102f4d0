import type { EntryChange } from '../../../node/blobs/bucket/bucket-catalog.ts';
import { parseMarks } from '../../../node/blobs/bucket/journal-marks.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { bucketOf, journalOf } from '../../../src/state/index.ts';
import type { ClusterState } from '../../../src/state/tables/state.ts';
import { sum } from '../../bench/support/statistics.ts';
import type { Tally } from '../support/tally.ts';
import { ensure } from '../support/violation.ts';
import { BUCKET_BYTES, DAY, MB } from './company.ts';
import type { StoredBlob } from './memory-store.ts';
import { keyOf, type YearBucket } from './year-bucket.ts';

/** An upload has a day, a round is due twice a day, and an outage lasts up to a day and a half. */
const GARBAGE_MS = 4 * DAY;
/** The blobs that have given way stay for their grace, and the writes of some days wait for the next round. */
const EXCESS_PART = 1 / 4;

/** What must hold for the bucket, besides all that holds without one. */
export class BucketRules {
  readonly #bucket: YearBucket;
  readonly #state: ClusterState;
  readonly #tally: Tally;
  /** The hashes of the condemned blobs that may have given way, because the bucket was over its space. */
  readonly #givenWay = new Set<string>();
  /** Since when nothing has referred to each object, by key. */
  #garbageSince = new Map<string, number>();
  /** When the blobs that are not condemned last fitted into the space. */
  #fittedAt = Date.now();

  constructor(bucket: YearBucket, state: ClusterState, tally: Tally) {
    this.#bucket = bucket;
    this.#state = state;
    this.#tally = tally;
  }

  noteChanges(changes: readonly EntryChange[]): void {
    const condemned = changes.flatMap(({ before, after }) =>
      before?.condemnedAt === null && after !== null && after.condemnedAt !== null ? [after] : [],
    );
    const { bytes } = this.#bucket.catalog.head;
    if (bytes <= BUCKET_BYTES) this.#fittedAt = Date.now();
    const bytesBefore = bytes + sum(condemned.map(({ size }) => size));
    // A blob stays condemned when it moves to another pack.
    for (const { before, after } of changes)
      if (before !== null && before.condemnedAt !== after?.condemnedAt) this.#givenWay.delete(before.name.hash);
    if (bytesBefore > BUCKET_BYTES) for (const { name } of condemned) this.#givenWay.add(name.hash);
  }

  /** To be called when neither the disk nor the bucket has the blob any more, and before `noteChanges`. */
  checkLoss({ name, purpose, promisedUntil }: StoredBlob): void {
    const hasGivenWay = this.#givenWay.has(name.hash);
    const earlyMs = promisedUntil + LIMITS.bucketIdleMs + LIMITS.bucketGraceMs - Date.now();
    const describe = (): string => `a blob of the ${purpose} is gone ${(earlyMs / DAY).toFixed(1)} days early`;
    ensure(hasGivenWay || earlyMs <= 0, 'content stays for its retention', describe);
    this.#tally.add(earlyMs <= 0 ? 'blobs that expired in the bucket' : 'blobs that gave way in the bucket');
  }

  /** To be called once a day. @returns the figures that must level off */
  sample(): readonly (readonly [string, number])[] {
    const { entries, service } = this.#bucket;
    const used = this.#usedKeys();
    for (const key of used) ensure(service.sizes.has(key), 'the objects of the catalog exist', () => key);
    const garbage = service.sizes
      .keys()
      .filter((key) => !used.has(key.replace('/index/', '/content/')) && !this.#isCurrentMark(key));
    this.#garbageSince = new Map(garbage.map((key) => [key, this.#garbageSince.get(key) ?? Date.now()]));
    for (const [key, since] of this.#garbageSince)
      ensure(Date.now() - since <= GARBAGE_MS, 'unused objects are deleted', () => key);
    const excess = (): string => `${this.#bucket.catalog.head.bytes / MB} MB are not condemned`;
    ensure(Date.now() - this.#fittedAt <= GARBAGE_MS, 'the bucket keeps to its space', excess);
    const bytes = sum([...service.sizes.values()]);
    ensure(bytes <= BUCKET_BYTES * (1 + EXCESS_PART), 'the bucket keeps to its space', () => `${bytes / MB} MB`);
    const ofCatalog = service.sizes.entries().filter(([key]) => key.startsWith(keyOf('catalog', '')));
    return [
      ['objects in the bucket', service.sizes.size],
      ['MB in the bucket', bytes / MB],
      ['entries of the catalog', entries.size],
      ['kB of the journal and its checkpoints', sum(Array.from(ofCatalog, ([, size]) => size)) / 1000],
    ];
  }

  #isCurrentMark(key: string): boolean {
    const marks = parseMarks([key.slice(keyOf('marks', '').length)]);
    return marks.some(({ position }) => position >= (bucketOf(this.#state)?.checkpoint?.position ?? 0));
  }

  #usedKeys(): ReadonlySet<string> {
    const record = bucketOf(this.#state);
    const journal = record === null ? null : journalOf(this.#state, record, 0);
    const described = [...(journal?.segments ?? []), ...(journal?.checkpoint?.parts ?? [])];
    return new Set([
      ...described.map(({ id }) => keyOf('catalog', id)),
      ...this.#bucket.entries.values().map(({ object }) => keyOf('content', object)),
    ]);
  }
}
