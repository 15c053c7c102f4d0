import type { NodeId } from '../../../src/base/ids.ts';
import type { BlobName, Digest } from '../../../src/content/cas/digest.ts';
import { EPOCH } from '../node-process.ts';
import { Violation } from '../support/violation.ts';
import type { ContentCluster } from './content-cluster.ts';
import { labelOf } from './world.ts';

export interface Content {
  readonly name: Digest;
  readonly bytes: Uint8Array;
}

/** A reference begins with the first upload, so nothing may be evicted between an acknowledgement and its job. */
export interface Reference extends Content {
  /** The index of the membership that the acknowledging member knew; null until one has acknowledged. */
  acknowledgedIn: number | null;
  /** The latest `keepUntil` that was acknowledged after all members had learned of the bucket, or 0. */
  keptUntil: number;
  /** When the job is submitted, by the loop's clock, or null if the job has ended and only the retention is left. */
  neededFrom: number | null;
}

/** A client submits its job within this part of the time for which a condemned blob stays in the bucket. */
const SUBMISSION_PART = 3 / 4;

/** What the cluster owes its clients. It is computed from the log and the disks, without the code under test. */
export class ContentLedger {
  /** The members that an operator has asked to hand over. */
  readonly askedToLeave = new Set<NodeId>();
  readonly #cluster: ContentCluster;
  readonly #references = new Map<string, Reference>();
  /** The index of the membership when the cluster last had time for its repairs, and the disks lost since. */
  #repairedIn = 0;
  #lostDisks = 0;

  constructor(cluster: ContentCluster) {
    this.#cluster = cluster;
  }

  get referenced(): readonly Reference[] {
    return [...this.#references.values()];
  }

  get acknowledged(): readonly Reference[] {
    return this.referenced.filter(({ acknowledgedIn }) => acknowledgedIn !== null);
  }

  refer(content: Content): Reference {
    const { loop, chance, profile } = this.#cluster.world;
    const fresh = { ...content, acknowledgedIn: null, keptUntil: 0, neededFrom: null };
    const reference = this.#references.getOrInsert(content.name.hash, fresh);
    const latestMs = profile.limits.bucketGraceMs * SUBMISSION_PART;
    reference.neededFrom ??= loop.now + (profile.bucket === null ? 0 : chance.between(0, latestMs));
    return reference;
  }

  /** A bucket with enough space owes the blob until its retention has ended. A disk does not. */
  release({ hash }: BlobName): void {
    const { world } = this.#cluster;
    const reference = this.#references.get(hash);
    if (reference === undefined) return;
    reference.neededFrom = null;
    const leftMs = reference.keptUntil - EPOCH - world.loop.now;
    const isKept = leftMs > 0 && world.profile.bucket?.spaceBytes === Infinity;
    if (isKept) world.loop.in(leftMs + 1, null, () => reference.neededFrom === null && this.#expire(reference));
    else this.#references.delete(hash);
  }

  isReferenced({ hash }: BlobName): boolean {
    return this.#references.has(hash);
  }

  /** What the collector of the bucket knows. Its grace must cover the time until the job is submitted. */
  isNeededByJob({ hash }: BlobName): boolean {
    return (this.#references.get(hash)?.neededFrom ?? Infinity) <= this.#cluster.world.loop.now;
  }

  /** Counts the loss of a disk if the cluster is configured to survive it. */
  admitLoss(): boolean {
    if (this.#lostDisks + 1 >= this.#requiredSince(this.#repairedIn)) return false;
    this.#lostDisks += 1;
    return true;
  }

  /** From now on, each blob must survive as many losses as the current membership allows. */
  expectRepaired(): void {
    this.#repairedIn = this.#cluster.membership.index;
    this.#lostDisks = 0;
    this.askedToLeave.clear();
    this.checkCopies('the cluster has had time for repairs');
  }

  /** A missing copy is a violation even before the loss of the other disks shows it. */
  checkCopies(event: string): void {
    const { members, world, bucket } = this.#cluster;
    for (const reference of this.acknowledged) {
      const { name, acknowledgedIn } = reference;
      if (bucket?.ledger.entries.has(name.hash) === true) continue;
      const copies = members.filter(({ disk }) => disk.blobs.has(name.hash)).length;
      if (copies >= world.profile.copies) continue;
      const owed = Math.max(1, this.#requiredSince(Math.max(acknowledgedIn ?? 0, this.#repairedIn)) - this.#lostDisks);
      if (copies >= owed || bucket?.lies?.wasHarmed(reference) === true) continue;
      const detail = `${labelOf(name)} has ${copies} of ${owed} after ${event}`;
      world.loop.fail(new Violation('acknowledged content keeps its copies', detail));
    }
  }

  #expire(reference: Reference): void {
    if (this.#references.get(reference.name.hash) === reference) this.release(reference.name);
  }

  #requiredSince(index: number): number {
    const { log, world } = this.#cluster;
    const majorities = log.slice(index).map(({ members, learners }) => {
      const staying = members.filter((id) => !learners.includes(id) && !this.askedToLeave.has(id));
      return Math.floor(staying.length / 2) + 1;
    });
    return Math.min(world.profile.copies, ...majorities);
  }
}
