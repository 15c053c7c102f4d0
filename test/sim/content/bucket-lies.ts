import { additionOf, encodeIndex } from '../../../node/blobs/bucket/catalog-format.ts';
import { markName } from '../../../node/blobs/bucket/journal-marks.ts';
import { claimPrefix } from '../../../node/blobs/bucket/prefix-owner.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import { MemoryTable } from '../../support/bucket/memory-table.ts';
import { EPOCH } from '../node-process.ts';
import { ensure, Violation } from '../support/violation.ts';
import { keyOf, ORIGIN, OWNER } from './bucket-ledger.ts';
import type { ContentBucket } from './content-bucket.ts';
import { contentOf } from './content-clients.ts';
import type { ContentCluster } from './content-cluster.ts';
import type { Content } from './content-ledger.ts';
import { labelOf } from './world.ts';

/** Evidence may be this old when a copy is removed: its lifetime, the read that gave it, and the earlier removals. */
const EVIDENCE_MS = 6000;
/** For this long after a request has gone unanswered, a member may rely on what it saw before. */
const OUTAGE_MS = 12_000;
const RECLAIMED_MS = 10_000;
/** The second writer is this far ahead, so that the cluster's own checkpoint cannot hide it. */
const SEGMENTS_AHEAD = 1000;

/** Makes the bucket lose what it has stored, and knows which blobs that has harmed. */
export class BucketLies {
  readonly #cluster: ContentCluster;
  readonly #bucket: ContentBucket;
  /** The keys of the objects that the bucket has ever lost or cut. */
  readonly #harmed = new Set<string>();
  /** By hash: when the bucket was last known to have the blob, by the clock of the loop. */
  readonly #wholeAt = new Map<string, number>();
  /** The keys of a second writer's objects, until an operator takes the bucket over. */
  readonly #foreign = new Set<string>();
  #olderCopy: ReadonlyMap<string, Uint8Array> | null = null;

  constructor(cluster: ContentCluster, bucket: ContentBucket) {
    this.#cluster = cluster;
    this.#bucket = bucket;
  }

  get hasSecondWriter(): boolean {
    return this.#foreign.size > 0;
  }

  /** By name. A function returns false if its fault is not possible now. */
  get faults(): Readonly<Record<string, () => unknown>> {
    return {
      'bucket: lost object': () => this.#harmOne((key) => this.#objects.delete(key)),
      'bucket: truncated object': () =>
        this.#harmOne((key, bytes) =>
          this.#objects.set(key, bytes.slice(0, this.#cluster.world.chance.below(bytes.length))),
        ),
      'bucket: lost content': () => this.#loseContent(),
      'bucket: emptied': () => this.#empty(),
      'bucket: older copy': () => this.#restoreOlderCopy(),
      'bucket: second writer': () => this.#addSecondWriter(),
      'bucket: lost journal and catalogs': () => this.#loseJournal(),
    };
  }

  noteHarm(key: string): void {
    this.#harmed.add(key);
  }

  /** Whether an object with this blob, or the index of one, has been harmed. Only such a blob may ever be absent. */
  wasHarmed({ bytes }: Content): boolean {
    const { sent } = this.#bucket.service;
    return this.#harmed.values().some((key) => holds(sent.get(key.replace('/index/', '/content/')), bytes));
  }

  /** Whether any disk or any object has the bytes of the blob. */
  exists({ name, bytes }: Content): boolean {
    return this.#cluster.members.some(({ disk }) => disk.blobs.has(name.hash)) || this.#isInBucket(bytes);
  }

  /** To be called when a member has removed its copy. */
  checkRemoval({ hash }: BlobName): void {
    const { ledger, world } = this.#cluster;
    const reference = ledger.acknowledged.find(({ name }) => name.hash === hash);
    if (reference === undefined || this.exists(reference)) return;
    const wholeAt = this.#wholeAt.get(hash);
    const { now } = world.loop;
    if (wholeAt !== undefined && (now - wholeAt <= EVIDENCE_MS || now - this.#bucket.service.troubledAt <= OUTAGE_MS))
      return;
    world.loop.fail(new Violation('no last copy is removed without evidence', labelOf(reference.name)));
  }

  /** To be called when a member has deleted an object. */
  checkDeletion(key: string): void {
    if (this.#foreign.has(key)) this.#cluster.world.loop.fail(new Violation("a second writer's objects stay", key));
  }

  /** As the operator does after the bucket was emptied. */
  async reclaim(): Promise<void> {
    await claimPrefix(this.#bucket.service.memory.target(), OWNER);
  }

  /** Checks the warnings of a cluster that has had time to notice everything, and then verifies the bucket. */
  async expectLossesReported(): Promise<void> {
    const { leader, ledger } = this.#cluster;
    if (leader === undefined) throw new Violation('the cluster heals', 'there is no leader');
    const { deletionPauses: pauses = [], failure = null } = leader.bucketStatus ?? {};
    ensure(failure === null, 'the cluster heals', () => `${leader.id} reports that ${failure?.message}`);
    ensure(!this.hasSecondWriter || pauses.includes('secondWriter'), 'a second writer is reported', () =>
      pauses.join(),
    );
    const lost = ledger.acknowledged.filter(
      (reference) => ledger.isNeededByJob(reference.name) && !this.exists(reference),
    );
    for (const { name } of lost) {
      const isReported = this.#bucket.ledger.entries.get(name.hash)?.isDamaged ?? this.#bucket.wasRebuilt;
      ensure(isReported, 'every loss is reported', () => `no warning covers ${labelOf(name)}`);
    }
    this.#foreign.clear();
    const { affected } = await this.#bucket.verify(leader);
    for (const { name } of lost) {
      const isNamed = affected.some((owner) => owner.name === name.hash);
      ensure(isNamed, 'every loss is reported', () => `the verification does not name ${labelOf(name)}`);
    }
    this.#cluster.world.tally.add('losses reported', lost.length);
  }

  get #objects(): Map<string, Uint8Array> {
    return this.#bucket.service.memory.objects;
  }

  #isInBucket(bytes: Uint8Array): boolean {
    return this.#objects.entries().some(([key, object]) => key.includes('/content/') && holds(object, bytes));
  }

  /** Applies a change to the bucket, and notes what it has harmed. */
  #harm(change: () => void): void {
    const { ledger, world } = this.#cluster;
    for (const { name, bytes } of ledger.referenced)
      if (this.#isInBucket(bytes)) this.#wholeAt.set(name.hash, world.loop.now);
    const before = new Map(this.#objects);
    change();
    for (const [key, bytes] of before) if (this.#objects.get(key) !== bytes) this.noteHarm(key);
    // Nobody can know of a second writer whose marks are gone.
    if (this.#foreign.values().some((key) => !this.#objects.has(key))) this.#foreign.clear();
  }

  #harmOne(change: (key: string, bytes: Uint8Array) => void): boolean {
    const stored = [...this.#objects].filter(([key]) => key.startsWith(`${ORIGIN}/`) && !key.includes('/marks/'));
    if (stored.length === 0) return false;
    this.#harm(() => change(...this.#cluster.world.chance.pick(stored)));
    return true;
  }

  /** The journal stays, so only a look at the objects shows the loss. The disks need room once old evidence is void. */
  #loseContent(): void {
    const cluster = this.#cluster;
    this.#harm(() => {
      for (const key of this.#objects.keys()) if (key.includes('/content/')) this.#objects.delete(key);
    });
    cluster.world.loop.in(EVIDENCE_MS + 1, null, () => {
      if (cluster.world.phase === 'storm') for (const member of cluster.members) cluster.watch(member.evict(Infinity));
    });
  }

  #empty(): void {
    const { loop, chance } = this.#cluster.world;
    this.#harm(() => this.#objects.clear());
    loop.in(chance.between(0, RECLAIMED_MS), null, () => this.#cluster.watch(this.reclaim()));
  }

  /** The first call only makes the copy. */
  #restoreOlderCopy(): boolean {
    const copy = this.#olderCopy;
    this.#olderCopy ??= new Map(this.#objects);
    if (copy === null) return false;
    this.#harm(() => {
      this.#objects.clear();
      for (const [key, bytes] of copy) this.#objects.set(key, bytes);
    });
    return true;
  }

  #loseJournal(): void {
    const { members, world } = this.#cluster;
    this.#harm(() => {
      for (const key of this.#objects.keys())
        if (key.includes('/catalog/') && world.chance.happens(0.5)) this.#objects.delete(key);
    });
    for (const member of members) {
      member.crash();
      member.disk = { ...member.disk, catalog: new MemoryTable() };
    }
    for (const member of members) member.start();
  }

  /** Stores a blob as a copy of the cluster would that is ahead of it. */
  #addSecondWriter(): void {
    const { world } = this.#cluster;
    const lastUse = EPOCH + Math.floor(world.loop.now);
    const object =
      lastUse.toString(16).padStart(12, '0') +
      world.chance
        .below(2 ** 30)
        .toString(16)
        .padStart(20, 'f');
    const { name, bytes } = contentOf(`the object ${object} of a second writer`);
    const blob = additionOf({ name, size: name.size, lastUse, account: null, object, offset: 0, checksums: null });
    const mark = markName({ position: this.#bucket.settings.position + SEGMENTS_AHEAD, segment: object });
    const written = [
      [keyOf('content', object), bytes],
      [keyOf('index', object), encodeIndex([blob])],
      [keyOf('marks', mark), new Uint8Array()],
    ] as const;
    for (const [key, content] of written) {
      this.#objects.set(key, content);
      this.#foreign.add(key);
    }
  }
}

function holds(object: Uint8Array | undefined, bytes: Uint8Array): boolean {
  return (
    object !== undefined && Buffer.from(object.buffer, object.byteOffset, object.length).includes(Buffer.from(bytes))
  );
}
