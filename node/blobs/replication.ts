import type { Logger } from 'pino';
import { sleep } from '../../src/async/sleep.ts';
import type { NodeId } from '../../src/base/ids.ts';
import type { BlobName } from '../../src/content/cas/digest.ts';
import { PeerAnswers } from './answer-peer.ts';
import type { MirroredRegistry } from './api/registry-mirror.ts';
import type { BucketSettings } from './api/bucket.ts';
import type { BucketDependencies } from './bucket/bucket-dependencies.ts';
import { Bucket } from './bucket/bucket.ts';
import type { BlobLimits } from './bytes/limits.ts';
import { ClusterStore } from './cluster/cluster-store.ts';
import { CopyCount, BlobDurability } from './cluster/blob-durability.ts';
import { BlobRepair } from './cluster/blob-repair.ts';
import type { LocalStore } from './local/local-store.ts';
import { Mirror } from './mirror/mirror.ts';
import { PartUploads } from './part-uploads.ts';
import type { HolderReport } from './peers/bulk-messages.ts';
import { type BlobMembers, Holders } from './peers/holders.ts';
import { type BulkOpener, Peers } from './peers/peers.ts';
import type { ResultTable } from './results/result-table.ts';
import { LocalUploads } from './local-uploads.ts';

export interface ReplicationDependencies {
  readonly self: NodeId;
  readonly local: LocalStore;
  readonly network: BulkOpener;
  readonly results: () => Promise<ResultTable>;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

export interface ReplicationOptions {
  readonly copies: number;
  readonly mirrors: readonly MirroredRegistry[];
  readonly limits: BlobLimits;
}

/** What a bucket needs besides the parts of `Replication`. */
export type BucketServices = Omit<
  BucketDependencies,
  keyof ReplicationDependencies | 'peers' | 'holders' | 'active' | 'exists'
>;

/** The note in the index with the time until which this node counts as leaving, in milliseconds since the epoch. */
const LEAVES_UNTIL = 'leavesUntil';

/** Connects the parts that decide where blobs are, and keeps their view of the members current. */
export class Replication {
  readonly peers: Peers;
  readonly holders: Holders;
  readonly durability: BlobDurability;
  readonly cluster: ClusterStore;
  readonly mirror: Mirror;
  readonly uploads: LocalUploads;
  readonly partUploads: PartUploads;
  readonly answers: PeerAnswers;
  readonly repair: BlobRepair;
  readonly #dependencies: ReplicationDependencies;
  readonly #limits: BlobLimits;
  readonly #count = new CopyCount();
  readonly #followed = new Set<NodeId>();
  #bucket: Bucket | null = null;
  #isStopped = false;

  constructor(dependencies: ReplicationDependencies, options: ReplicationOptions) {
    const { self, local, network, clock } = dependencies;
    const { copies, limits } = options;
    this.#dependencies = dependencies;
    this.#limits = limits;
    if (local.index.blobs > 0) this.#count.lower(1);
    const peers = new Peers(network, limits.stallMs);
    const holders = new Holders(clock, { self, store: local.index.storeId, copies, goneAfterMs: limits.goneAfterMs });
    const onLeaving = (id: NodeId): void => this.#setReport(id, { leaving: true, leastCopies: 1 });
    const bucket = (): Bucket | null => this.#bucket;
    const shared = { ...dependencies, peers, holders, count: this.#count, sleep, onLeaving, bucket };
    const durability = new BlobDurability({ ...shared, onMisplaced: (name) => this.repair.note(name) }, options);
    const cluster = new ClusterStore({ ...shared, durability }, options);
    this.peers = peers;
    this.holders = holders;
    this.durability = durability;
    this.cluster = cluster;
    this.mirror = new Mirror({ ...shared, cluster }, { registries: options.mirrors, limits });
    this.uploads = new LocalUploads({ local, cluster }, limits);
    this.partUploads = new PartUploads({ ...shared, durability, uploads: this.uploads }, limits);
    this.answers = new PeerAnswers({ ...shared, mirror: this.mirror, partUploads: this.partUploads }, limits);
    this.repair = new BlobRepair(
      { ...shared, active: () => cluster.active, fetch: (name) => cluster.fetch(name) },
      options,
    );
  }

  /** The cluster's bucket, or null if it has none. */
  get bucket(): Bucket | null {
    return this.#bucket;
  }

  /**
   * Creates the bucket on the first call, and updates its settings.
   * @param services is called only when the bucket is created
   */
  setBucket(settings: BucketSettings, services: () => BucketServices): void {
    if (this.#isStopped) return;
    if (this.#bucket === null) {
      const { peers, holders, cluster } = this;
      const active = (): number => cluster.active;
      const exists = async (name: BlobName): Promise<boolean> => (await cluster.stat(name)) !== null;
      this.#bucket = new Bucket(
        { ...this.#dependencies, peers, holders, active, exists, ...services() },
        settings,
        this.#limits,
      );
      this.#bucket.start();
    }
    this.#bucket.update(settings);
  }

  /**
   * Resumes leaving after a restart, because a node that has handed over may still be removed. Await this before the
   * first request.
   */
  async resumeLeaving(): Promise<void> {
    const { local, now } = this.#dependencies;
    const until = Number(await local.index.note(LEAVES_UNTIL));
    if (until > now()) this.#leaveFor(Math.min(until - now(), this.#limits.leavingMs));
  }

  setMembers(members: BlobMembers): void {
    // The last member cannot be removed, so a node that is alone, for example after a recovery, stops leaving.
    if (members.members.length === 0) this.holders.leaveFor(0);
    if (this.holders.update(members) === 'copiesLost') this.#count.lower(1);
    this.#membersChanged();
  }

  /**
   * Stops accepting copies, and hands over for a limited time. Returns the number of blobs that are not where they
   * should be.
   */
  async handOver(): Promise<number> {
    const { local, clock, now } = this.#dependencies;
    const { leavingMs, handOverMs } = this.#limits;
    this.#leaveFor(leavingMs);
    this.#membersChanged();
    await local.index.setNote(LEAVES_UNTIL, String(now() + leavingMs), { sync: true });
    return await this.repair.handOver(clock() + handOverMs);
  }

  stop(): void {
    this.#isStopped = true;
    this.repair.stop();
  }

  /**
   * Makes this node count as leaving for a time. If it stays after all, the others can then promise more copies again.
   */
  #leaveFor(ms: number): void {
    this.holders.leaveFor(ms);
    setTimeout(() => this.#membersChanged(), ms + this.#limits.reportEveryMs).unref();
  }

  #setReport(id: NodeId, report: HolderReport): void {
    const before = this.holders.fingerprint();
    this.holders.setReport(id, report);
    if (this.holders.fingerprint() !== before) this.#membersChanged();
  }

  #membersChanged(): void {
    this.repair.membersChanged();
    for (const id of this.holders.unsettled()) if (!this.#followed.has(id)) void this.#follow(id);
  }

  /** Polls a member for its report until the member is not leaving and its blobs have the required copies. */
  async #follow(id: NodeId): Promise<void> {
    const isWanted = (): boolean => !this.#isStopped && this.holders.unsettled().includes(id);
    this.#followed.add(id);
    while (isWanted()) {
      const view = this.holders.view();
      // A member that fails to answer is asked again after the pause.
      const report = await this.peers.report(id, view, []).catch(() => null);
      if (!this.holders.hasView(view)) continue;
      if (report !== null) this.#setReport(id, report);
      if (isWanted()) await sleep(this.#limits.reportEveryMs, { ref: false });
    }
    this.#followed.delete(id);
  }
}
