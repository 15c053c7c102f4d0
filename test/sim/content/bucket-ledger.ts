import { applyChange } from '../../../node/blobs/bucket/apply-change.ts';
import { type CatalogEntry, decodeChanges } from '../../../node/blobs/bucket/catalog-format.ts';
import { parseMarks } from '../../../node/blobs/bucket/journal-marks.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import type { Checkpoint, JournalView, Segment } from '../../../src/space/bucket.ts';
import { Violation } from '../support/violation.ts';
import type { SimBucketService } from './sim-bucket-service.ts';
import { labelOf, type World } from './world.ts';

export const ORIGIN = 'simulation';
export const OWNER = { origin: ORIGIN, clusterId: ORIGIN };

/** The catalog as the committed journal defines it, and the rules for the objects that it refers to. */
export class BucketLedger {
  /** By hash. */
  readonly entries = new Map<string, CatalogEntry>();
  readonly #world: World;
  readonly #service: SimBucketService;
  readonly #journal: () => JournalView;
  readonly #calledDamaged = new Set<string>();

  constructor(world: World, service: SimBucketService, journal: () => JournalView) {
    this.#world = world;
    this.#service = service;
    this.#journal = journal;
  }

  /** Two damaged answers in a row make a member record this, so that clients upload the blob again. */
  wasCalledDamaged({ hash }: BlobName): boolean {
    return this.#calledDamaged.has(hash);
  }

  /** Follows a checkpoint that was not made from the catalog. */
  reload({ position, parts }: Checkpoint): void {
    this.entries.clear();
    for (const part of parts) this.apply({ ...part, position, at: 0 });
  }

  apply(segment: Segment): void {
    const { trace, tally } = this.#world;
    const bytes = this.#service.sent.get(keyOf('catalog', segment.id));
    for (const change of bytes === undefined ? [] : decodeChanges(bytes)) {
      const { hash } = change.name;
      const entry = applyChange(this.entries.get(hash) ?? null, change, segment);
      if (entry === null) this.entries.delete(hash);
      else this.entries.set(hash, entry);
      if (entry?.isDamaged === true) this.#calledDamaged.add(hash);
      trace.note(`segment ${segment.position}: ${change.kind} ${labelOf(change.name)}`);
      tally.add(`catalog changes: ${change.kind}`);
    }
    this.checkObjects(`segment ${segment.position}`);
  }

  /** A missing object is a violation even before a read shows it. */
  checkObjects(event: string): void {
    const { memory, previous } = this.#service;
    if (this.#world.profile.bucket?.lies === true) return;
    const missing = this.#usedBytes()
      .keys()
      .find((key) => !memory.objects.has(key) && previous?.objects.has(key) !== true);
    if (missing === undefined) return;
    const detail = `${missing} is missing after ${event}`;
    this.#world.loop.fail(new Violation('the objects of the catalog exist', detail));
  }

  /** Describes something that the collector has yet to remove. Null if there is nothing. */
  findGarbage(isWanted: (name: BlobName) => boolean): string | null {
    const unwanted = this.entries.values().find(({ name }) => !isWanted(name));
    if (unwanted !== undefined) return `the catalog lists ${labelOf(unwanted.name)}`;
    const usedBytes = this.#usedBytes();
    const replacedBefore = this.#journal().checkpoint?.position ?? 0;
    for (const [key, { length }] of this.#service.memory.objects) {
      const [, folder = '', name = ''] = key.split('/');
      const used = usedBytes.get(key) ?? 0;
      if (folder === 'index' && !usedBytes.has(keyOf('content', name))) return `${key} describes no object in use`;
      if (parseMarks([name]).some(({ position }) => position < replacedBefore)) return `${key} is outdated`;
      if (['content', 'catalog'].includes(folder) && used < length / 2)
        return `${used} of ${length} bytes of ${key} are in use`;
    }
    const undescribed = this.entries
      .values()
      .find(({ object, isDamaged }) => !isDamaged && !this.#service.memory.objects.has(keyOf('index', object)));
    if (undescribed !== undefined) return `the object ${undescribed.object} has no index`;
    const { length } = this.#journal().segments;
    return length < this.#world.profile.limits.bucketJournalSegments ? null : `the journal has ${length} segments`;
  }

  /** By the key of each object that the catalog or the journal refers to. */
  #usedBytes(): ReadonlyMap<string, number> {
    const { segments, checkpoint } = this.#journal();
    const described = [...segments, ...(checkpoint?.parts ?? [])];
    const used = new Map(described.map(({ id, bytes }) => [keyOf('catalog', id), bytes]));
    for (const { object, size } of this.entries.values()) {
      const key = keyOf('content', object);
      used.set(key, (used.get(key) ?? 0) + size);
    }
    return used;
  }
}

export function keyOf(folder: 'content' | 'index' | 'catalog' | 'marks', id: string): string {
  return `${ORIGIN}/${folder}/${id}`;
}
