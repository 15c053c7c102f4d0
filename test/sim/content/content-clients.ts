import { hash } from 'node:crypto';
import { BLOCK_BYTES } from '../../../node/blobs/bucket/catalog-format.ts';
import { concat } from '../../../node/blobs/bytes/blob-bytes.ts';
import type { ClusterStore } from '../../../node/blobs/cluster/cluster-store.ts';
import { singleChunk } from '../../../node/platform/streams/single-chunk.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import { EPOCH } from '../node-process.ts';
import { ensure, Violation } from '../support/violation.ts';
import type { ContentCluster } from './content-cluster.ts';
import type { Content, Reference } from './content-ledger.ts';
import type { ContentMember } from './content-member.ts';
import { labelOf } from './world.ts';

const WHOLE = { start: 0, end: Number.MAX_SAFE_INTEGER };
/** Like the outputs of a job, some blobs are kept until long after the run. */
const KEPT_UNTIL = EPOCH + 24 * 3_600_000;
/** With a bucket, they expire during the run. */
const KEPT_MS = 90_000;
/** With a bucket, this part of the blobs is too large for a pack. */
const LARGE_PART = 0.01;
/** Half of the repeated requests are for one of this many latest blobs, whose copies may still be on their way. */
const RECENT = 3;

/** Requests of clients. One may fail with a fault, but only during a storm. */
export class ContentClients {
  operations = 0;
  acknowledged = 0;
  pending = 0;
  readonly #cluster: ContentCluster;
  readonly #contents: Content[] = [];

  constructor(cluster: ContentCluster) {
    this.#cluster = cluster;
  }

  /** A random request to any machine that runs, even one that is cut off or was removed. */
  async request(): Promise<void> {
    const { world, machines, ledger } = this.#cluster;
    const { chance } = world;
    const up = machines.filter(({ isUp }) => isUp);
    if (up.length === 0) return;
    const at = chance.pick(up);
    const { acknowledged } = ledger;
    const requests = [
      () => this.put(at),
      () => this.put(at, this.#earlier(this.#contents)),
      () => this.#putMany(at, [this.#earlier(this.#contents), this.#create()]),
      () => this.#missing(at, [this.#earlier(this.#contents)]),
      () => this.#missing(at, [this.#earlier(this.#contents), this.#earlier(this.#contents)]),
      () => this.read(at, this.#earlier(acknowledged)),
      () => this.read(at, this.#earlier(acknowledged)),
      async () => ledger.release(chance.pick(this.#contents).name),
    ];
    await (acknowledged.length === 0 ? this.put(at) : chance.pick(requests)());
  }

  async put(at: ContentMember, content = this.#create(), keepUntil = this.#keepUntil()): Promise<void> {
    await this.#write(at, 'put', [content], keepUntil, async (store) => {
      await store.put(content.name, singleChunk(content.bytes), { size: content.name.size, keepUntil });
      return [];
    });
  }

  async read(at: ContentMember, reference: Reference): Promise<void> {
    const { ledger, world, bucket } = this.#cluster;
    const { name, bytes } = reference;
    const what = (): string => `${kind} of ${labelOf(name)} at ${at.id}`;
    const isInStorm = world.phase === 'storm';
    const kind = world.chance.pick(['read', 'read', 'stat', 'fetch']);
    const isFound = await this.#call(at, kind, [reference], async (store) => {
      try {
        if (kind === 'stat') return (await store.stat(name))?.size === name.size;
        if (kind === 'fetch' && !(await store.fetch(name))) return false;
        const served = await concat((await store.read(name, WHOLE)).stream);
        if (Buffer.compare(served, bytes) !== 0) world.loop.fail(new Violation('no wrong bytes are served', what()));
        return true;
      } catch (error) {
        if (error instanceof Rejection && error.code === 'notFound') return false;
        throw error;
      }
    });
    // Reads still try an object that counts as damaged, so they succeed once the answers are intact again.
    const isExcused = bucket?.ledger.wasCalledDamaged(name) === true && (kind === 'stat' || isInStorm);
    const isHarmed = bucket?.lies?.wasHarmed(reference) === true;
    const isWrong = isFound === false && !isExcused && !isHarmed && ledger.acknowledged.includes(reference);
    ensure(!isWrong, 'acknowledged content is never absent', what);
  }

  /** When the last copy of a blob has just left the disks, some members may not know yet that the bucket has it. */
  async readIfOnlyInBucket({ hash }: BlobName): Promise<void> {
    const { world, machines, ledger } = this.#cluster;
    const reference = ledger.acknowledged.find(({ name }) => name.hash === hash);
    if (world.phase !== 'storm' || reference === undefined || machines.some(({ disk }) => disk.blobs.has(hash))) return;
    const readers = machines.filter(({ isUp }) => isUp && world.chance.happens(0.5));
    await Promise.all(readers.map((reader) => this.read(reader, reference)));
  }

  /** Jobs at all members store the same output and end. Only one of them asks for a retention. */
  async storeSharedOutput(): Promise<void> {
    const { world, members, ledger } = this.#cluster;
    const content = this.#create();
    await Promise.all(members.map((member) => this.put(member, content, null)));
    if (world.phase === 'storm') await this.put(world.chance.pick(members), content, this.#endOfRetention());
    ledger.release(content.name);
  }

  /** Clients of a registry upload only what it calls absent. */
  async statAbsent(at: ContentMember, content = this.#create()): Promise<void> {
    await this.#call(at, 'stat of absent content', [content], (store) => store.stat(content.name));
  }

  async #putMany(at: ContentMember, contents: readonly Content[]): Promise<void> {
    // Only `written` batches get spare copies. The simulated disk loses nothing that is unsynced.
    const options = { keepUntil: this.#keepUntil(), acknowledge: 'written' } as const;
    await this.#write(at, 'putMany', contents, options.keepUntil, (store) =>
      store.putMany(contents, options).then(() => []),
    );
  }

  async #missing(at: ContentMember, contents: readonly Content[]): Promise<void> {
    const names = contents.map(({ name }) => name);
    await this.#write(at, 'missing', contents, null, (store) => store.missing(names, 'durable'));
  }

  /** @param write returns the names that it does not acknowledge */
  async #write(
    at: ContentMember,
    kind: string,
    contents: readonly Content[],
    keepUntil: number | null,
    write: (store: ClusterStore) => Promise<readonly object[]>,
  ): Promise<void> {
    const { ledger, members } = this.#cluster;
    const { index } = at.view;
    const promisedUntil = [at, ...members].every(({ view }) => view.hasBucket) ? (keepUntil ?? 0) : 0;
    const references = contents.map((content) => ledger.refer(content));
    const absent = await this.#call(at, kind, contents, write);
    if (absent === null) return;
    for (const reference of references.filter(({ name }) => !absent.includes(name))) {
      reference.acknowledgedIn ??= index;
      reference.keptUntil = Math.max(reference.keptUntil, promisedUntil);
    }
    ledger.checkCopies(`${kind} at ${at.id}`);
  }

  /** Null after a fault. */
  async #call<Result>(
    at: ContentMember,
    kind: string,
    contents: readonly Content[],
    work: (store: ClusterStore) => Promise<Result>,
  ): Promise<Result | null> {
    const { trace, tally, phase } = this.#cluster.world;
    const what = `${kind} ${contents.map(({ name }) => labelOf(name)).join()} at ${at.id}`;
    trace.note(what);
    this.operations += 1;
    this.pending += 1;
    try {
      const result = await at.call(({ cluster }) => work(cluster));
      trace.note(`${what} is answered`);
      this.acknowledged += 1;
      return result;
    } catch (error) {
      ensure(error instanceof Fault, 'a valid request is not rejected', () => `${what}: ${String(error)}`);
      ensure(phase === 'storm', 'a working cluster serves requests', () => `${what}: ${String(error)}`);
      trace.note(`${what} fails: ${String(error)}`);
      tally.add(`${kind} unavailable`);
      return null;
    } finally {
      this.pending -= 1;
    }
  }

  #create(): Content {
    const { chance, profile } = this.#cluster.world;
    const isLarge = profile.bucket !== null && chance.happens(LARGE_PART);
    const size = isLarge ? BLOCK_BYTES + 1 : profile.limits.shortBytes + chance.pick([0, 0, 1]);
    const content = contentOf(`${this.#contents.length} ${chance.below(2 ** 30)}`.padEnd(size));
    this.#contents.push(content);
    return content;
  }

  #earlier<Item>(items: readonly Item[]): Item {
    const { chance } = this.#cluster.world;
    return chance.pick(chance.happens(0.5) ? items.slice(-RECENT) : items);
  }

  #keepUntil(): number | null {
    return this.#cluster.world.chance.pick([null, this.#endOfRetention()]);
  }

  #endOfRetention(): number {
    const { loop, profile } = this.#cluster.world;
    return profile.bucket === null ? KEPT_UNTIL : EPOCH + Math.floor(loop.now) + KEPT_MS;
  }
}

export function contentOf(text: string): Content {
  const bytes = new TextEncoder().encode(text);
  return { name: { function: 'sha256', hash: hash('sha256', bytes), size: bytes.length }, bytes };
}
