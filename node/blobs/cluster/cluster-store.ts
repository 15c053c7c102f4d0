import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { type BlobName, isEmptyBlob, isWanted, type WantedBlob } from '../../../src/content/cas/digest.ts';
import { singleChunk } from '../../platform/streams/single-chunk.ts';
import type {
  Acknowledge,
  BatchPutOptions,
  BufferedBlob,
  OpenBlob,
  BlobPutOptions,
  Retention,
  Stored,
} from '../api/blob-store.ts';
import type { Bucket } from '../bucket/bucket.ts';
import { type BlobRange, concat, WHOLE_BLOB } from '../bytes/blob-bytes.ts';
import type { LocalStore } from '../local/local-store.ts';
import { bytesIn } from '../local/pack-files.ts';
import type { Holders } from '../peers/holders.ts';
import type { HoldingsSummary, Peers } from '../peers/peers.ts';
import type { BlobDurability } from './blob-durability.ts';
import { RemoteBlobs, type RemoteBlobsDependencies, type RemoteBlobsOptions } from './remote-blobs.ts';

export interface ClusterStoreDependencies extends RemoteBlobsDependencies {
  readonly local: LocalStore;
  readonly peers: Peers;
  readonly holders: Holders;
  readonly durability: BlobDurability;
  /** Returns the cluster's bucket, or null if it has none. */
  readonly bucket: () => Bucket | null;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

type CopyOptions = Omit<BlobPutOptions, 'size'>;

interface CountedBlob {
  readonly name: WantedBlob;
  isFound: boolean;
  /** The number of copies on members that are not leaving. */
  copies: number;
}

export interface PutCopies extends Stored {
  /** The number of durable copies when the put was acknowledged. */
  readonly copies: number;
}

/**
 * The blobs of the whole cluster as seen from this node: blobs that are put here are replicated, and blobs that are
 * absent here are read from other members. The bucket is asked last, because a blob may move there during a search.
 */
export class ClusterStore {
  readonly #dependencies: ClusterStoreDependencies;
  readonly #options: RemoteBlobsOptions;
  readonly #remote: RemoteBlobs;
  #active = 0;
  #readElsewhere = 0;

  constructor(dependencies: ClusterStoreDependencies, options: RemoteBlobsOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
    this.#remote = new RemoteBlobs(dependencies, options);
  }

  /** The number of client puts and reads in progress. */
  get active(): number {
    return this.#active;
  }

  get figures(): { readonly copied: number; readonly readElsewhere: number } {
    return { copied: this.#dependencies.durability.copied, readElsewhere: this.#readElsewhere };
  }

  /** Copies a blob from other members or the bucket to this node, and returns whether it exists. */
  async fetch(name: BlobName): Promise<boolean> {
    // This node is checked first. The search checks it last, and so could miss a blob that repair moves away meanwhile.
    return (await this.#dependencies.local.stat(name)) !== null || (await this.#fetchHere(name));
  }

  /**
   * Stores a blob on this node, and replicates it.
   * @throws as `LocalStore.put` and `BlobDurability.copy`
   */
  async put(name: BlobName, source: AsyncIterable<Uint8Array>, options: BlobPutOptions): Promise<PutCopies> {
    return await this.replicate(name, () => this.#dependencies.local.put(name, source, options), options);
  }

  /**
   * Stores and replicates several blobs. The small ones share one write, and one request to each member.
   * @throws as `LocalStore.putMany`
   */
  async putMany(blobs: readonly BufferedBlob[], options: BatchPutOptions): Promise<readonly Stored[]> {
    const large = new Map<BufferedBlob, Stored>();
    for (const blob of blobs) {
      const { length: size } = blob.bytes;
      if (size <= this.#options.limits.shortBytes) continue;
      large.set(blob, await this.put(blob.name, singleChunk(blob.bytes), { ...options, size }));
    }
    const smallBlobs = blobs.filter((blob) => !large.has(blob));
    const small = (await this.#putSmall(smallBlobs, options)).values();
    return blobs.flatMap((blob) => large.get(blob) ?? small.next().value ?? []);
  }

  async #putSmall(blobs: readonly BufferedBlob[], options: BatchPutOptions): Promise<readonly Stored[]> {
    const { local, peers, durability } = this.#dependencies;
    if (blobs.length === 0) return [];
    return await this.#write(async () => {
      const stored = await local.putMany(blobs, options);
      const spread = this.#isWorthSpare(blobs, options) ? 'withSpare' : 'configured';
      await durability.copy(blobs, (to, some) => peers.pushCopies(to, some, options), spread);
      return stored;
    });
  }

  /**
   * Returns whether the blobs should get a spare copy. Other members soon read the few small blobs of an action: the
   * worker's member reads its inputs, and the client's member its outputs. With three members, a spare copy puts them
   * on all, which makes these reads local.
   */
  #isWorthSpare(blobs: readonly BufferedBlob[], { acknowledge }: BatchPutOptions): boolean {
    const { copies, limits } = this.#options;
    return acknowledge === 'written' && copies > 1 && bytesIn(blobs) <= limits.spareCopyBytes;
  }

  /**
   * Stores a file of this node as a blob, and replicates it.
   * @throws as `LocalStore.adopt` and `BlobDurability.copy`
   */
  async putFile(name: BlobName, path: string, options: CopyOptions): Promise<PutCopies> {
    return await this.replicate(name, () => this.#dependencies.local.adopt(name, path, options), options);
  }

  /** Runs `store`, which adds a blob to this node, and then replicates that blob. */
  async replicate(name: BlobName, store: () => Promise<Stored>, options: CopyOptions): Promise<PutCopies> {
    const { local, peers, durability, bucket, now } = this.#dependencies;
    return await this.#write(async () => {
      const stored = await store();
      const copying = durability.copy([{ name }], async (to) => {
        if (stored.size > this.#options.limits.shortBytes) await peers.requestPull(to, name, stored.size, options);
        else await peers.pushCopy(to, name, await concat((await local.open(name, WHOLE_BLOB)).stream), options);
      });
      const copies = await copying.catch(async (error: unknown) => {
        // A blob that the bucket already keeps may leave this disk before another member has fetched it, so a failed
        // copy is no error in that case.
        const lastUse = Math.max(now(), options.keepUntil ?? 0);
        const [isCovered] = (await bucket()?.covers([{ name, lastUse }], 'evidence')) ?? [];
        if (isCovered !== true) throw error;
        return 1;
      });
      return { ...stored, copies };
    });
  }

  /**
   * Opens a blob from this node's disk, from another member or from the bucket.
   * @throws Rejection `notFound`, `invalidRequest`; Fault `blobUnavailable` while members that may have it are
   *   unreachable, `peerUnreachable` when one of the reachable members could not be asked, `bucketUnavailable`
   */
  async read(name: BlobName, range: BlobRange): Promise<OpenBlob> {
    if (isEmptyBlob(name)) return { size: 0, stream: nothing() };
    const { size, stream } =
      (await this.#dependencies.local.openIfHere(name, range)) ?? (await this.#readRemote(name, range));
    const hasBucket = this.#dependencies.bucket() !== null;
    return { size, stream: this.#countAsActive(hasBucket ? this.#orFromBucket(name, range, stream) : stream) };
  }

  async #readRemote(name: BlobName, range: BlobRange): Promise<OpenBlob> {
    try {
      const blob = await this.#remote.read(name, range);
      this.#readElsewhere += 1;
      return blob;
    } catch (error) {
      return await this.#openInBucket(name, range, error);
    }
  }

  /**
   * Forwards a stream, and falls back to the bucket if it fails before its first byte. A file is opened only when its
   * first bytes are wanted, and by then it may have left its disk for the bucket.
   */
  async *#orFromBucket(name: BlobName, range: BlobRange, stream: OpenBlob['stream']): OpenBlob['stream'] {
    let hasBegun = false;
    try {
      for await (const chunk of stream) {
        hasBegun = true;
        yield chunk;
      }
    } catch (error) {
      if (hasBegun) throw error;
      yield* (await this.#openInBucket(name, range, error)).stream;
    }
  }

  /**
   * Opens a blob in the bucket.
   * @param error the reason why no disk has supplied the blob. It is thrown unless the bucket has the blob
   */
  async #openInBucket(name: BlobName, range: BlobRange, error: unknown): Promise<OpenBlob> {
    const blob = mayBeInBucket(error) ? await this.#findInBucket(name, range) : null;
    if (blob === null) throw error;
    return blob;
  }

  /**
   * Opens a blob in the bucket, or returns null. A blob that the bucket has lost also yields null, because only the
   * search on the disks shows whether a copy may be left.
   */
  async #findInBucket(name: BlobName, range: BlobRange): Promise<OpenBlob | null> {
    try {
      return (await this.#dependencies.bucket()?.open(name, range)) ?? null;
    } catch (error) {
      if (error instanceof Rejection && error.code === 'notFound') return null;
      throw error;
    }
  }

  /**
   * Returns the size of a blob, or null if it does not exist.
   * @throws Fault as `read`
   */
  async stat(name: BlobName): Promise<{ readonly size: number } | null> {
    if (isEmptyBlob(name)) return { size: 0 };
    const here = await this.#dependencies.local.stat(name);
    if (here !== null) return here;
    // `bucket()` is called again after the search, because this member may learn of a bucket meanwhile.
    const { bucket } = this.#dependencies;
    const known = (await bucket()?.knownSize(name)) ?? null;
    if (known !== null) return { size: known };
    const [remote] = await Promise.allSettled([this.#remote.stat(name)]);
    if (remote.status === 'fulfilled' && remote.value !== null) return remote.value;
    const size = (await bucket()?.size(name)) ?? null;
    if (size === null && remote.status === 'rejected') throw remote.reason;
    return size === null ? null : { size };
  }

  /**
   * Returns the blobs that the caller must upload, although unreachable members may have some of them. The caller
   * relies on the other blobs as on an acknowledged put, so they first get any copies that they lack, and a use is
   * recorded.
   * @throws as `put`
   */
  async missing(names: readonly WantedBlob[], acknowledge: Acknowledge): Promise<readonly WantedBlob[]> {
    const { shortBytes, fetchesAtOnce, smallCopiesAtOnce } = this.#options.limits;
    const lacking = await this.#notInBucket(await this.#lackingCopies(names, acknowledge));
    const {
      absent = [],
      small = [],
      large = [],
    } = Object.groupBy(lacking, ({ name, isFound }) => {
      if (!isFound) return 'absent';
      return name.size !== undefined && name.size <= shortBytes ? 'small' : 'large';
    });
    const copy = async ({ name }: CountedBlob): Promise<void> => {
      const project = await this.#accountOf(name);
      await this.replicate(name, () => this.#bringHere(name), { keepUntil: null, project, acknowledge });
    };
    await forEachAtOnce(small, smallCopiesAtOnce, copy);
    await forEachAtOnce(large, fetchesAtOnce, copy);
    return absent.map(({ name }) => name);
  }

  /**
   * Returns the missing blobs to a caller that can do without them. While the bucket cannot be read, the result
   * includes all blobs that no disk has, so that the caller does not wait for the bucket.
   */
  async unreadable(names: readonly WantedBlob[]): Promise<readonly WantedBlob[]> {
    if (this.#dependencies.bucket()?.isUnreadable !== true) return await this.missing(names, 'written');
    const lacking = await this.#lackingCopies(names, 'written');
    return lacking.filter(({ isFound }) => !isFound).map(({ name }) => name);
  }

  /** Extends the retention of the copies of these blobs. A member that cannot be reached may evict its copies earlier. */
  async retain(names: readonly WantedBlob[], retention: Retention): Promise<void> {
    const { local, holders, peers } = this.#dependencies;
    const elsewhere = Promise.allSettled(holders.reachable().map((peer) => peers.retain(peer, names, retention)));
    await Promise.all([local.retain(names, retention), elsewhere]);
  }

  /**
   * Returns the blobs that have fewer copies than required. One copy proves nothing about the others: its write may
   * have been refused, or the others may have been evicted.
   */
  async #lackingCopies(names: readonly WantedBlob[], acknowledge: Acknowledge): Promise<readonly CountedBlob[]> {
    const { local, holders, peers, durability } = this.#dependencies;
    const sizes = await local.useAll(names, acknowledge);
    const required = holders.requiredCopies();
    const own = holders.selfLeaves ? 0 : 1;
    const isLacking = ({ copies }: CountedBlob): boolean => copies < required;
    const open = names
      .map((name, at): CountedBlob => {
        if (isEmptyBlob(name) && isWanted(name, 0)) return { name, isFound: true, copies: required };
        const isFound = isWanted(name, sizes[at] ?? null);
        return { name, isFound, copies: isFound ? own : 0 };
      })
      .filter(isLacking);
    if (open.length === 0) return [];
    if (!durability.isWritable) await durability.expectWritable();
    const enough = Promise.withResolvers<void>();
    let answers = 0;
    const count = ({ found, leaving }: HoldingsSummary): void => {
      answers += 1;
      for (const blob of open.filter((_, at) => found[at] === 'here')) {
        blob.isFound = true;
        if (!leaving) blob.copies += 1;
      }
      if (!open.some(isLacking)) enough.resolve();
    };
    const asked = open.map(({ name }) => name);
    const { foundMs } = this.#options.limits;
    const asking = holders.reachable().map((peer) => peers.use(peer, asked, foundMs, acknowledge).then(count));
    await Promise.race([enough.promise, Promise.allSettled(asking)]);
    durability.expectCopies(1 + answers, []);
    return open.filter(isLacking);
  }

  /**
   * Leaves out the blobs that the bucket keeps, because they need no copies. A condemned blob counts as found, so that
   * it is copied back to the disks, which saves it.
   */
  async #notInBucket(lacking: readonly CountedBlob[]): Promise<readonly CountedBlob[]> {
    const bucket = this.#dependencies.bucket();
    if (bucket === null || lacking.length === 0) return lacking;
    const presences = await bucket.use(lacking.map(({ name }) => name));
    return lacking.flatMap((blob, at) => {
      if (presences[at] === 'kept') return [];
      return [presences[at] === 'condemned' ? { ...blob, isFound: true } : blob];
    });
  }

  /** Copies a blob to this node, and returns whether it exists. */
  async #fetchHere(name: BlobName): Promise<boolean> {
    const { local } = this.#dependencies;
    const [remote] = await Promise.allSettled([this.#remote.fetch(name)]);
    if (remote.status === 'fulfilled' && remote.value) return true;
    const blob = await this.#findInBucket(name, WHOLE_BLOB);
    if (blob === null && remote.status === 'rejected') throw remote.reason;
    if (blob !== null) await local.put(name, blob.stream, { size: blob.size, keepUntil: null });
    return blob !== null;
  }

  async #accountOf(name: BlobName): Promise<string | undefined> {
    const { index } = this.#dependencies.local;
    const row = await index.row(name);
    return row === null ? undefined : await index.accountOf(name, row);
  }

  async #bringHere(name: BlobName): Promise<Stored> {
    const { local } = this.#dependencies;
    const here = (await local.stat(name)) ?? ((await this.#fetchHere(name)) ? await local.stat(name) : null);
    if (here === null) throw new Fault('peerUnreachable', 'a member no longer has a blob that it has reported');
    return { size: here.size, existed: true };
  }

  async #write<Result>(write: () => Promise<Result>): Promise<Result> {
    const { durability } = this.#dependencies;
    if (!durability.isWritable) await durability.expectWritable();
    this.#active += 1;
    try {
      return await write();
    } finally {
      this.#active -= 1;
    }
  }

  async *#countAsActive<Bytes>(stream: AsyncIterable<Bytes>): AsyncGenerator<Bytes, void> {
    this.#active += 1;
    try {
      yield* stream;
    } finally {
      this.#active -= 1;
    }
  }
}

function mayBeInBucket(error: unknown): boolean {
  if (error instanceof Fault) return error.code !== 'bucketUnavailable';
  return error instanceof Rejection && error.code === 'notFound';
}

async function* nothing(): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {}
