import { type BlobName, formatName, isEmptyBlob, isWanted, type WantedBlob } from '../../../src/content/cas/digest.ts';
import { holderRanking, rankHolders } from '../../../src/content/cas/placement.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { type ByteRange, concat } from '../bytes/blob-bytes.ts';
import type { Holders } from '../peers/holders.ts';
import type {
  Acknowledge,
  BatchOptions,
  HeldBlob,
  LocalStore,
  OpenBlob,
  PutOptions,
  Stored,
} from '../local/local-store.ts';
import type { Peers } from '../peers/peers.ts';
import { RemoteBlobs, type RemoteBlobsDependencies, type RemoteBlobsOptions } from './remote-blobs.ts';
import { singleChunk } from '../../platform/streams/single-chunk.ts';
import { Semaphore } from '../../../src/async/semaphore.ts';

export interface ClusterStoreDependencies extends RemoteBlobsDependencies {
  readonly self: NodeId;
  readonly local: LocalStore;
  readonly peers: Peers;
  readonly holders: Holders;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  /** Called for each blob whose copies are not where they should be. */
  readonly onMisplaced: (name: BlobName) => void;
}

type CopyOptions = Omit<PutOptions, 'size'>;

export interface PutCopies extends Stored {
  /** Durable copies when the put was acknowledged. */
  readonly copies: number;
}

/**
 * The blobs of the whole cluster as seen from this node: blobs that are put here are replicated, and blobs that are
 * absent here are read from other members.
 */
export class ClusterStore {
  readonly #parts: ClusterStoreDependencies;
  readonly #options: RemoteBlobsOptions;
  readonly #remote: RemoteBlobs;
  readonly #fetches: Semaphore;
  #active = 0;
  #copied = 0;
  #readElsewhere = 0;

  constructor(dependencies: ClusterStoreDependencies, options: RemoteBlobsOptions) {
    this.#parts = dependencies;
    this.#options = options;
    this.#remote = new RemoteBlobs(dependencies, options);
    this.#fetches = new Semaphore(options.limits.fetchesAtOnce);
  }

  /** The number of client puts and reads in progress. */
  get active(): number {
    return this.#active;
  }

  get figures(): { readonly copied: number; readonly readElsewhere: number } {
    return { copied: this.#copied, readElsewhere: this.#readElsewhere };
  }

  /** Copies a blob from other members to this node. @returns whether it was found */
  async fetch(name: BlobName): Promise<boolean> {
    return await this.#remote.fetch(name);
  }

  /**
   * Acknowledged once the desired number of copies is durable, or one on each reachable member if there are fewer. The
   * missing copies are made as soon as another member is reachable.
   * @throws as `LocalStore.put`
   */
  async put(name: BlobName, source: AsyncIterable<Uint8Array>, options: PutOptions): Promise<PutCopies> {
    return await this.#whileActive(async () => {
      const stored = await this.#parts.local.put(name, source, options);
      return await this.#withCopies(name, stored, options);
    });
  }

  /** Like `put` for each blob. Small ones share a write, and a request to each member. @throws as `LocalStore.putMany` */
  async putMany(blobs: readonly HeldBlob[], options: BatchOptions): Promise<readonly Stored[]> {
    const large = new Map<HeldBlob, Stored>();
    for (const blob of blobs) {
      const { length: size } = blob.bytes;
      if (size <= this.#options.limits.shortBytes) continue;
      large.set(blob, await this.put(blob.name, singleChunk(blob.bytes), { ...options, size }));
    }
    const small = (
      await this.#putSmall(
        blobs.filter((blob) => !large.has(blob)),
        options,
      )
    ).values();
    return blobs.flatMap((blob) => large.get(blob) ?? small.next().value ?? []);
  }

  async #putSmall(blobs: readonly HeldBlob[], options: BatchOptions): Promise<readonly Stored[]> {
    return await this.#whileActive(async () => {
      const stored = await this.#parts.local.putMany(blobs, options);
      await this.#copyMany(blobs, options);
      return stored;
    });
  }

  /** @throws as `LocalStore.adopt` */
  async putFile(name: BlobName, path: string, options: Omit<PutOptions, 'size'>): Promise<PutCopies> {
    return await this.#whileActive(async () => {
      const stored = await this.#parts.local.adopt(name, path, options);
      return await this.#withCopies(name, stored, options);
    });
  }

  /** Like `put`, for a blob that `store` adds to this node. */
  async replicate(name: BlobName, store: () => Promise<Stored>, options: CopyOptions): Promise<PutCopies> {
    return await this.#whileActive(async () => await this.#withCopies(name, await store(), options));
  }

  /**
   * @throws Rejection `notFound`, `invalidRequest`; Fault `blobUnavailable` while members that may have it are
   *   unreachable, `peerUnreachable` when one of the reachable members could not be asked
   */
  async read(name: BlobName, range: ByteRange): Promise<OpenBlob> {
    if (isEmptyBlob(name)) return { size: 0, stream: nothing() };
    const { local } = this.#parts;
    const here = await local.openIfHere(name, range);
    if (here !== null) return { size: here.size, stream: this.#counting(here.stream) };
    const { size, stream } = await this.#remote.read(name, range);
    this.#readElsewhere += 1;
    return { size, stream: this.#counting(stream) };
  }

  /** @throws Fault as `read` */
  async stat(name: BlobName): Promise<{ readonly size: number } | null> {
    if (isEmptyBlob(name)) return { size: 0 };
    const here = await this.#parts.local.stat(name);
    if (here !== null) return here;
    return await this.#remote.stat(name);
  }

  /** The blobs that no reachable member has. */
  async missing(names: readonly WantedBlob[], acknowledge: Acknowledge): Promise<readonly WantedBlob[]> {
    const { local, holders, peers } = this.#parts;
    // The caller will not upload the blobs that are present, and then submits a job that needs them, so this counts as
    // a use.
    const sizes = await local.useAll(names, acknowledge);
    const absent = names.filter((name, at) => !isWanted(name, isEmptyBlob(name) ? 0 : (sizes[at] ?? null)));
    if (absent.length === 0) return absent;
    const { foundMs } = this.#options.limits;
    const answers = await Promise.all(
      holders.reachable().map((peer) => peers.use(peer, absent, foundMs, acknowledge).catch(() => [])),
    );
    return absent.filter((_, at) => answers.every((found) => found[at] !== 'here'));
  }

  /**
   * Copies the blobs that are not on this node to it, where they stay for at least a minute.
   * @throws as `read`; Fault `diskFull`, `diskFailed`, `corrupt`
   */
  async fetchAll(names: readonly BlobName[]): Promise<void> {
    const { local } = this.#parts;
    const keep = async (name: BlobName): Promise<boolean> =>
      (await local.openIfHere(name, NOTHING)) !== null && (await local.pin(name, this.#options.limits.foundMs));
    const fetching = names.map((name) =>
      this.#fetches.run(async () => {
        if (isEmptyBlob(name) || (await keep(name))) return;
        if (!(await this.#remote.fetch(name))) this.#remote.throwMissing(name);
        await keep(name);
      }),
    );
    await Promise.all(fetching);
  }

  async #withCopies(name: BlobName, stored: Stored, options: CopyOptions): Promise<PutCopies> {
    const copies = 1 + (await this.#makeCopies(name, stored.size, options));
    return { ...stored, copies };
  }

  /** @returns the number of other members that have a copy now; fewer than desired when no more are reachable */
  async #makeCopies(name: BlobName, size: number, options: CopyOptions): Promise<number> {
    const { self, holders, clock, onMisplaced } = this.#parts;
    const all = holders.all(clock());
    const wanted = this.#wantedElsewhere(all);
    if (wanted === 0) return 0;
    const others = all.filter((id) => id !== self);
    // Repair reviews all blobs when the first other member joins.
    if (others.length === 0) return 0;
    const reachable = new Set(holders.reachable());
    const candidates = rankHolders(name, others).filter((id) => reachable.has(id));
    let made = 0;
    while (made < wanted && candidates.length > 0) {
      const tried = candidates.splice(0, wanted - made);
      const results = await Promise.all(tried.map((at) => this.#copyTo(at, name, size, options)));
      made += results.filter((result) => result).length;
    }
    // This node may hold the blob now without being one of its permanent holders.
    const owners = rankHolders(name, all).slice(0, this.#options.copies);
    if (made < wanted || !owners.includes(self)) onMisplaced(name);
    return made;
  }

  /** Like `#makeCopies`. A member that fails is not asked again for this batch. */
  async #copyMany(blobs: readonly HeldBlob[], options: BatchOptions): Promise<void> {
    const { self, holders, peers, logger, clock, onMisplaced } = this.#parts;
    const { copies } = this.#options;
    const all = holders.all(clock());
    const elsewhere = this.#wantedElsewhere(all);
    if (elsewhere === 0 || all.every((id) => id === self)) return;
    const usable = new Set(holders.reachable());
    const rank = holderRanking(all);
    const plans = blobs.map((blob) => {
      const ranked = rank(blob.name);
      const isOwner = ranked.slice(0, copies).includes(self);
      return { blob, isOwner, left: ranked.filter((id) => id !== self), wanted: elsewhere };
    });
    for (;;) {
      const batches = new Map<NodeId, typeof plans>();
      for (const plan of plans) {
        plan.left = plan.left.filter((id) => usable.has(id));
        for (const at of plan.left.splice(0, plan.wanted)) batches.getOrInsertComputed(at, () => []).push(plan);
      }
      if (batches.size === 0) break;
      const sending = [...batches].map(async ([at, batch]) => {
        try {
          await peers.giveMany(
            at,
            batch.map(({ blob }) => blob),
            options,
          );
          for (const plan of batch) plan.wanted -= 1;
          this.#copied += batch.length;
        } catch (error) {
          usable.delete(at);
          logger.warn({ blobs: batch.length, at, err: error }, 'a member did not accept copies of blobs');
        }
      });
      await Promise.all(sending);
    }
    for (const { blob, isOwner, wanted } of plans) if (wanted > 0 || !isOwner) onMisplaced(blob.name);
  }

  /** A node that leaves may already have handed its blobs over, so it wants at least one copy elsewhere. */
  #wantedElsewhere(holders: readonly NodeId[]): number {
    return Math.max(this.#options.copies - 1, holders.includes(this.#parts.self) ? 0 : 1);
  }

  async #copyTo(at: NodeId, name: BlobName, size: number, options: CopyOptions): Promise<boolean> {
    const { local, peers, logger } = this.#parts;
    try {
      if (size > this.#options.limits.shortBytes) await peers.take(at, name, size, options);
      else await peers.give(at, name, await concat((await local.open(name, WHOLE)).stream), options);
      this.#copied += 1;
      return true;
    } catch (error) {
      logger.warn({ blob: formatName(name), at, err: error }, 'a member did not accept a copy of a blob');
      return false;
    }
  }

  async #whileActive<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#active += 1;
    try {
      return await work();
    } finally {
      this.#active -= 1;
    }
  }

  async *#counting<Bytes>(stream: AsyncIterable<Bytes>): AsyncGenerator<Bytes, void> {
    this.#active += 1;
    try {
      yield* stream;
    } finally {
      this.#active -= 1;
    }
  }
}

async function* nothing(): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {}

const WHOLE: ByteRange = { start: 0, end: Number.MAX_SAFE_INTEGER };
const NOTHING: ByteRange = { start: 0, end: 0 };
