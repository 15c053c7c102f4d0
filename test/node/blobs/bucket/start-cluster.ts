import { join } from 'node:path';
import { pino } from 'pino';
import { expect, onTestFinished } from 'vitest';
import type { BufferedBlob, BlobPutOptions } from '../../../../node/blobs/api/blob-store.ts';
import type { BucketSettings, BucketStatus, VerifyOptions, VerifyReport } from '../../../../node/blobs/api/bucket.ts';
import { BlobHost } from '../../../../node/blobs/blob-host.ts';
import { claimPrefix } from '../../../../node/blobs/bucket/prefix-owner.ts';
import type { BlobRange } from '../../../../node/blobs/bytes/blob-bytes.ts';
import { BLOB_LIMITS, type BlobLimits } from '../../../../node/blobs/bytes/limits.ts';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import type { Digest } from '../../../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../../../src/content/cas/directory.ts';
import { MemoryLog } from '../../../support/bucket/memory-log.ts';
import { MemoryBucket } from '../../../support/bucket/memory-target.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { removeFolder } from '../../../support/temp-folder.ts';
import { memoryFolder } from '../../server/storage/temp-folder.ts';
import { MemoryNetwork } from '../cluster/memory-network.ts';
import { bytesOf, nameOf, sample } from '../support.ts';

export const KIB = 1024;
export const MIB = 1024 * KIB;
export const DAY_MS = 24 * 60 * 60_000;

export interface TestBlob extends BufferedBlob {
  readonly name: Digest;
  readonly bytes: Buffer;
}

export interface ClusterOptions {
  readonly members?: readonly string[];
  readonly capacityBytes?: number;
  readonly limits?: Partial<BlobLimits>;
}

const FIRST_ADDRESS = 's3://memory/prefix';

const QUICK: Partial<BlobLimits> = {
  bucketTickMs: 2,
  bucketDelayMs: 5,
  bucketSettleMs: 10,
  bucketCollectEveryMs: 5,
  bucketTakeOverMs: DAY_MS,
  bucketRoomMs: 60_000,
  bucketEvidenceMs: 0,
  // A busy machine must not make the bucket look silent.
  bucketProbeMs: 60_000,
  bucketRelianceMs: DAY_MS,
  bucketRelianceWaitMs: 60_000,
  bucketGapMs: 0,
  evictionPauseMs: 5,
  retryMs: 5,
  reviewDelayMs: 10,
};

/** Every block of a large blob differs from the others, so that a wrong offset gives wrong bytes. */
export function blobOf(number: number, size: number): TestBlob {
  const bytes = sample(number, size);
  for (let at = KIB; at + 4 <= size; at += KIB) bytes.writeUInt32BE(at, at);
  return { name: { ...nameOf(bytes), size }, bytes };
}

export function blobsOf(count: number, size: number, first = 0): TestBlob[] {
  return Array.from({ length: count }, (_, at) => blobOf(first + at, size));
}

export function folderOf(files: readonly TestBlob[]): TestBlob {
  const entries = files.map(({ name }, at) => ({ name: `file${at}`, digest: name, executable: false, mode: null }));
  const bytes = Buffer.from(encodeDirectory({ files: entries, directories: [], symlinks: [] }));
  return { name: digestOf(bytes), bytes };
}

export async function put(
  host: BlobHost,
  { name, bytes }: TestBlob,
  options: Partial<BlobPutOptions> = {},
): Promise<void> {
  await host.store.put(name, singleChunk(bytes), { size: bytes.length, ...options });
}

export async function read(host: BlobHost, { name }: TestBlob, range?: BlobRange): Promise<Buffer> {
  return await bytesOf((await host.store.open(name, range)).stream);
}

export async function expectReadable(host: BlobHost, blobs: readonly TestBlob[]): Promise<void> {
  for (const blob of blobs) expect((await read(host, blob)).equals(blob.bytes)).toBe(true);
}

export async function statusOf(host: BlobHost): Promise<BucketStatus> {
  return (await host.bucket.bucketStatus()) ?? expect.unreachable('the member has a bucket');
}

/** Real blob stores with real disks, whose network, bucket and replicated state are in memory. */
export class BucketCluster {
  bucket = new MemoryBucket();
  readonly #buckets = new Map([[FIRST_ADDRESS, this.bucket]]);
  readonly network = new MemoryNetwork();
  #clockErrorMs = 0;
  readonly log = new MemoryLog(() => Date.now() - this.#clockErrorMs);
  readonly #hosts = new Map<string, BlobHost>();
  readonly #folder: string;
  readonly #options: Required<ClusterOptions>;
  #settings: Omit<BucketSettings, 'position'> | null = null;
  #aheadMs = 0;

  /** Starts members that have a bucket. */
  static async start(options: ClusterOptions = {}): Promise<BucketCluster> {
    const cluster = await BucketCluster.startWithoutBucket(options);
    await cluster.setBucket();
    return cluster;
  }

  static async startWithoutBucket(options: ClusterOptions = {}): Promise<BucketCluster> {
    const { members = ['a'], capacityBytes = 64 * MIB, limits = {} } = options;
    const cluster = new BucketCluster(await memoryFolder(), { members, capacityBytes, limits });
    await Promise.all(members.map((id) => cluster.start(id)));
    return cluster;
  }

  private constructor(folder: string, options: Required<ClusterOptions>) {
    this.#folder = folder;
    this.#options = options;
    const { now } = Date;
    Date.now = () => now() + this.#aheadMs;
    this.log.onAppended = () => void this.#report();
    this.log.onReplaced = () => void this.#report();
    this.log.onMoved = () => {
      if (this.#settings === null) return;
      const { previous: _, ...settings } = this.#settings;
      this.#settings = settings;
      void this.#report();
    };
    onTestFinished(async () => {
      Date.now = now;
      await Promise.all([...this.#hosts.keys()].map((id) => this.stop(id)));
    });
  }

  get a(): BlobHost {
    return this.host('a');
  }

  /** The keys of the packs and large blobs. */
  get objects(): readonly string[] {
    return this.bucket.keys('/content/');
  }

  host(id: string): BlobHost {
    return this.#hosts.get(id) ?? expect.unreachable(`${id} runs`);
  }

  catalogFolder(id: string): string {
    return join(this.#folder, id, 'catalog');
  }

  async setBucket(changes: Partial<BucketSettings> = {}): Promise<void> {
    const first = { address: FIRST_ADDRESS, env: {}, origin: 'one', clusterId: 'one', spaceBytes: 2 ** 40 };
    if (this.#settings === null) await claimPrefix(this.bucket.target(), first);
    this.#settings = { ...(this.#settings ?? first), ...changes };
    await this.#report();
  }

  get isMoving(): boolean {
    return this.#settings?.previous !== undefined;
  }

  /** Begins a move, and returns the previous bucket. */
  async moveTo(next = new MemoryBucket()): Promise<MemoryBucket> {
    const previous = this.bucket;
    const address = `s3://memory/${this.#buckets.size}`;
    this.#buckets.set(address, (this.bucket = next));
    await claimPrefix(next.target(), { origin: 'one', clusterId: 'one' });
    this.log.beginMove();
    const from = { address: this.#settings?.address ?? FIRST_ADDRESS, env: {} };
    await this.setBucket({ address, previous: from, movedIn: this.log.view.round });
    return previous;
  }

  /** Lets the first member lead until the condition holds. */
  async leadUntil(condition: () => boolean | Promise<boolean>): Promise<void> {
    this.log.leader = 'a';
    await expect.poll(condition).toBe(true);
    this.log.leader = null;
  }

  async verify(options: Partial<VerifyOptions> = {}): Promise<VerifyReport> {
    return await this.a.bucket.verifyBucket(
      { readsAll: false, takesOver: false, acceptsLoss: false, ...options },
      new AbortController().signal,
    );
  }

  async start(id: string): Promise<BlobHost> {
    const { members, capacityBytes, limits } = this.#options;
    const self = id as NodeId;
    const folder = join(this.#folder, id);
    const keys = { privateKey: new Uint8Array(), clusterKey: new Uint8Array(), clusterId: 'test' };
    const host = await BlobHost.open(
      {
        folder,
        capacityBytes,
        copies: 2,
        network: { self, ...keys, listen: { host: '127.0.0.1', port: 0 }, advertise: [] },
        limits: { ...QUICK, ...limits },
      },
      pino({ level: 'silent' }),
      async (_settings, _logger, handlers) => this.network.join(self, handlers),
    );
    host.bucket.useBucketLog(this.log.of(id));
    host.space.needed.change({ kind: 'all', needed: [] });
    const others = members.filter((other) => other !== id) as NodeId[];
    await host.membership.setMembers({
      members: others.map((other) => ({ id: other, addresses: [other], store: null, connected: true, leaving: false })),
      selfLeaves: false,
    });
    await host.membership.setLevel(5);
    this.#hosts.set(id, host);
    await this.#report();
    return host;
  }

  async stop(id: string): Promise<void> {
    const host = this.host(id);
    this.#hosts.delete(id);
    await host.close();
  }

  async replaceDisk(id: string): Promise<void> {
    await this.stop(id);
    await removeFolder(join(this.#folder, id));
    await this.start(id);
  }

  /** Replaces all members by new ones with empty disks, so that only the bucket has blobs. */
  async loseDisks(): Promise<void> {
    const { members } = this.#options;
    await Promise.all(members.map((id) => this.stop(id)));
    await Promise.all(members.map((id) => removeFolder(join(this.#folder, id))));
    await Promise.all(members.map((id) => this.start(id)));
  }

  /** Waits until all members have uploaded what their disks have now, and know of each other's uploads. */
  async uploaded(): Promise<void> {
    // The second pass begins after the last upload of any member.
    for (let pass = 0; pass < 2; pass += 1) {
      const since = Date.now();
      for (const host of this.#hosts.values())
        await expect.poll(async () => (await statusOf(host)).uploadedUntil ?? 0).toBeGreaterThan(since);
    }
  }

  /** Stores blobs at the first member, and waits for their upload. Small ones share a pack. */
  async store(blobs: readonly TestBlob[], keepUntil: number | null = null): Promise<void> {
    await this.a.store.putMany(blobs, { keepUntil });
    await this.uploaded();
  }

  /** Moves the wall clock of all members. */
  pass(ms: number): void {
    this.#aheadMs += ms;
  }

  /** Lets some time pass, and the first member lead for one round of collection. */
  async collect(afterMs: number = BLOB_LIMITS.bucketRoundMs): Promise<void> {
    await this.runRound(afterMs);
    await this.uploaded();
  }

  /** Sets the clocks of the members ahead of the time of the log. */
  setClocksAhead(ms: number): void {
    this.#aheadMs += ms - this.#clockErrorMs;
    this.#clockErrorMs = ms;
  }

  async runRound(afterMs: number): Promise<void> {
    const { requests } = this.bucket;
    const before = requests.removeUnfinished;
    this.pass(afterMs);
    this.log.leader = 'a';
    // A round ends with this request.
    await expect.poll(() => requests.removeUnfinished).toBeGreaterThan(before);
    this.log.leader = null;
  }

  async #report(): Promise<void> {
    if (this.#settings === null) return;
    const settings = { ...this.#settings, position: this.log.position };
    await Promise.all(
      this.#hosts
        .values()
        .map((host) =>
          host.bucket.setBucket(settings, async ({ address }) => (this.#buckets.get(address) ?? this.bucket).target()),
        ),
    );
  }
}
