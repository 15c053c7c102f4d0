import { NO_PROJECT } from '../../../src/base/shares.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { Shortage } from '../bytes/space.ts';
import type { NeededBlobs } from '../needed/needed-blobs.ts';
import type { BlobIndex, UsedBlob } from './blob-index.ts';
import { KeptShares, type Victims } from './kept-shares.ts';

export interface EvictionDependencies {
  readonly index: Pick<BlobIndex, 'leastUsed' | 'bytes'>;
  readonly needed: Pick<NeededBlobs, 'mark' | 'has' | 'forgetStale'>;
  readonly quotas: () => NeededBlobs['quotas'];
  /** For each blob, whether its other copies are where they should be, so that this one may be evicted. */
  readonly mayEvict: (names: readonly BlobName[]) => Promise<readonly boolean[]>;
  /** False when the blob is needed after all or already gone. */
  readonly remove: (name: BlobName) => Promise<boolean>;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

/** `fresh` blobs may be the inputs of a job that is about to be submitted; `kept` ones should stay until some time. */
type Kind = 'idle' | 'fresh' | 'kept';

const ANYONE: Victims = { has: () => true, lose: () => {} };

/**
 * Frees space: least recently used blobs first, then those that should be kept until some time, as `KeptShares` divides
 * the loss among projects. The newest uploads outlast those, up to `freshPart` of the store, or a store full of outputs
 * would lose each input before its job arrives. Never evicts blobs that are needed, nor blobs that lack a copy on another
 * member which is far from full.
 */
export class Eviction {
  readonly #dependencies: EvictionDependencies;
  readonly #limits: BlobLimits;
  /** The last attempt that freed nothing. One for another project may still evict that project's own blobs. */
  #paused: { readonly until: number; readonly projects: Set<string | null> } = { until: 0, projects: new Set() };
  #evicted = 0;

  constructor(dependencies: EvictionDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /** Blobs evicted since the start. */
  get evicted(): number {
    return this.#evicted;
  }

  /** @returns the number of bytes freed; less than requested when the remaining blobs must stay */
  async free(shortage: Shortage): Promise<number> {
    const { needed, now } = this.#dependencies;
    const { bytes, project } = shortage;
    if (now() < this.#paused.until && this.#paused.projects.has(project)) return 0;
    let freed = await this.#evictUnkept(bytes);
    // Before evicting a blob that should be kept, clear the marks of blobs that are no longer needed and start over.
    if (freed < bytes && needed.forgetStale()) freed += await this.#evictUnkept(bytes - freed);
    if (freed < bytes) freed = await this.#evictKept(shortage, freed);
    if (freed > 0) return freed;
    if (now() >= this.#paused.until)
      this.#paused = { until: now() + this.#limits.evictionPauseMs, projects: new Set() };
    this.#paused.projects.add(project);
    return 0;
  }

  /** Spares the newest fresh blobs. @returns the bytes freed */
  async #evictUnkept(bytes: number): Promise<number> {
    const spared = this.#dependencies.index.bytes * this.#limits.freshPart;
    let freed = await this.#evict('idle', ANYONE, bytes);
    // All fresh blobs are counted only if some of the oldest ones have to stay.
    for (const most of [spared + bytes - freed, Infinity]) {
      const surplus = freed < bytes ? (await this.#freshBytes(most)) - spared : 0;
      if (surplus <= 0) break;
      freed += await this.#evict('fresh', ANYONE, bytes - freed, surplus);
    }
    return freed;
  }

  /** The size of the fresh blobs that nothing needs yet, or `most` if that is less. */
  async #freshBytes(most: number): Promise<number> {
    let bytes = 0;
    for await (const batch of this.#batches('fresh')) {
      for (const { name, size } of batch) if (!this.#dependencies.needed.has(name, size)) bytes += size;
      if (bytes >= most) return most;
    }
    return bytes;
  }

  /** @returns the bytes freed, with those that were freed `before` */
  async #evictKept({ bytes, least, room, project }: Shortage, before: number): Promise<number> {
    const { index, needed, quotas } = this.#dependencies;
    const shares = new KeptShares();
    for await (const batch of this.#batches('kept')) {
      for (const blob of batch) if (!needed.has(blob.name, blob.size)) shares.add(projectOf(blob), blob.size);
    }
    let freed = before;
    const evict = async (victims: Victims | null, upTo: number): Promise<void> => {
      if (victims === null || freed >= upTo) return;
      const lose = (loser: string, size: number): void => {
        victims.lose(loser, size);
        shares.add(loser, -size);
      };
      freed += await this.#evict('kept', { ...victims, lose }, upTo - freed);
    };
    await evict(shares.overQuota(quotas()), bytes);
    // Spared blobs count as room, or they would shrink the part that is protected for outputs.
    const spared = await this.#freshBytes(index.bytes * this.#limits.freshPart);
    await evict(shares.largest(bytes - freed, room + freed + spared), bytes);
    if (spared > 0 && freed < least) freed += await this.#evict('fresh', ANYONE, least - freed);
    if (project !== null) await evict(shares.own(project), least);
    return freed;
  }

  /** @param within only the oldest blobs of this total size are considered @returns the bytes freed */
  async #evict(kind: Kind, victims: Victims, bytes: number, within = Infinity): Promise<number> {
    const { needed } = this.#dependencies;
    let freed = 0;
    let considered = 0;
    for await (const batch of this.#batches(kind)) {
      const left: UsedBlob[] = [];
      for (const blob of batch) {
        if (considered >= within || needed.has(blob.name, blob.size) || !victims.has(projectOf(blob))) continue;
        considered += blob.size;
        left.push(blob);
      }
      while (left.length > 0 && freed < bytes) {
        freed += await this.#evictFrom(takeEnough(left, bytes - freed), victims, bytes - freed);
      }
      if (freed >= bytes || considered >= within) break;
    }
    return freed;
  }

  /** In the order of eviction. They end early if the needed blobs are unknown. */
  async *#batches(kind: Kind): AsyncGenerator<readonly UsedBlob[], void> {
    const { index, needed, now } = this.#dependencies;
    const idleUntil = Math.max(0, now() - this.#limits.freshMs);
    const times = { idle: { to: idleUntil }, fresh: { from: idleUntil + 1, to: now() }, kept: { from: now() + 1 } }[
      kind
    ];
    let after: UsedBlob | null = null;
    while (await needed.mark()) {
      const batch: readonly UsedBlob[] = await index.leastUsed(this.#limits.evictionBatch, after, times);
      after = batch.at(-1) ?? null;
      if (after === null) return;
      // An upload that has arrived since the start is in the range of the kept blobs.
      yield kind === 'kept' ? batch.filter(({ lastUse }) => lastUse > now()) : batch;
    }
  }

  async #evictFrom(blobs: readonly UsedBlob[], victims: Victims, bytes: number): Promise<number> {
    const { needed, mayEvict, remove } = this.#dependencies;
    const allowed = await mayEvict(blobs.map(({ name }) => name));
    let freed = 0;
    for (const [at, blob] of blobs.entries()) {
      const { name, size } = blob;
      if (freed >= bytes) break;
      if (allowed[at] !== true || !victims.has(projectOf(blob))) continue;
      // A job that needs the blob may have arrived in the meantime.
      if (!(await needed.mark()) || needed.has(name, size) || !(await remove(name))) continue;
      victims.lose(projectOf(blob), size);
      freed += size;
      this.#evicted += 1;
    }
    return freed;
  }
}

function projectOf({ project }: UsedBlob): string {
  return project ?? NO_PROJECT;
}

/** Removes up to twice the required bytes from the list, because some of the blobs may have to stay. */
function takeEnough(blobs: UsedBlob[], bytes: number): readonly UsedBlob[] {
  let sum = 0;
  const last = blobs.findIndex(({ size }) => (sum += size) >= bytes * 2);
  return blobs.splice(0, last === -1 ? blobs.length : last + 1);
}

/** Blobs that are not removed as surplus copies until some time, because other nodes rely on them. */
export class Pins {
  readonly #now: () => number;
  /** Name to the time in milliseconds until which the blob stays, oldest pin first. */
  readonly #until = new Map<string, number>();

  /** @param now milliseconds since the epoch */
  constructor(now: () => number) {
    this.#now = now;
  }

  get size(): number {
    return this.#until.size;
  }

  add(name: BlobName, forMs: number): void {
    const now = this.#now();
    const key = formatName(name);
    const until = Math.max(now + forMs, this.#until.get(key) ?? 0);
    this.#until.delete(key);
    this.#until.set(key, until);
    for (const [oldest, end] of this.#until) {
      if (end > now) return;
      this.#until.delete(oldest);
    }
  }

  has(name: BlobName): boolean {
    return (this.#until.get(formatName(name)) ?? 0) > this.#now();
  }
}
