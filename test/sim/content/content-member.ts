import { pino } from 'pino';
import type { BucketSettings, BucketStatus } from '../../../node/blobs/api/bucket.ts';
import type { LocalStore } from '../../../node/blobs/local/local-store.ts';
import type { BlobMember } from '../../../node/blobs/peers/holders.ts';
import { Replication } from '../../../node/blobs/replication.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { MemoryTable } from '../../support/bucket/memory-table.ts';
import { NodeProcess } from '../node-process.ts';
import type { ContentCluster, Membership } from './content-cluster.ts';
import { type BlobDisk, SimStore } from './sim-store.ts';
import { delayOf } from './world.ts';

const logger = pino({ level: 'silent' });
/** With a bucket, the members compare their wall clocks with the time of the cluster, and may be this far off. */
const CLOCK_ERROR_MS = 1000;

interface Running {
  readonly process: NodeProcess;
  readonly store: SimStore;
  readonly replication: Replication;
  /** What the control network has reported about the others. */
  readonly links: Map<NodeId, Pick<BlobMember, 'connected' | 'store'>>;
  readonly crash: PromiseWithResolvers<never>;
  /** The buckets that the member has learned of. */
  access?: string;
}

function accessOf({ address, previous }: BucketSettings): string {
  return `${address} ${previous?.address}`;
}

function emptyDisk(id: string): BlobDisk {
  return { id, blobs: new Map(), notes: new Map(), catalog: new MemoryTable(), isFull: false };
}

/** A machine that runs the real `Replication`, and reports the members to it as `MemberFeed` does. */
export class ContentMember {
  readonly id: NodeId;
  disk: BlobDisk;
  /** The last membership that it has learned of. */
  view: Membership;
  readonly #cluster: ContentCluster;
  #running: Running | null = null;

  constructor(cluster: ContentCluster, id: NodeId) {
    this.#cluster = cluster;
    this.id = id;
    this.view = cluster.membership;
    this.disk = emptyDisk(id);
  }

  get isUp(): boolean {
    return this.#running !== null;
  }

  /** Null while the member is down or knows no bucket. */
  get bucketStatus(): BucketStatus | null {
    return this.#running?.replication.bucket?.status() ?? null;
  }

  start(): void {
    if (this.isUp) return;
    const { world, network, ledger } = this.#cluster;
    const { loop, chance, profile } = world;
    world.trace.note(`${this.id} starts`);
    const ahead = profile.bucket === null ? 0 : chance.between(-CLOCK_ERROR_MS, CLOCK_ERROR_MS);
    const process = new NodeProcess(loop, { rate: 1, ahead, bootedAt: loop.now }, chance);
    const store = new SimStore({
      world,
      process,
      disk: this.disk,
      isNeeded: (name) => ledger.isReferenced(name),
      mayEvict: (names) => replication.repair.mayEvict(names),
      cache: () => replication.bucket?.cache ?? null,
      onRemoved: (name) => {
        ledger.checkCopies(`${this.id} has removed its copy`);
        this.#cluster.bucket?.lies?.checkRemoval(name);
        this.#cluster.onRemoved(name);
      },
    });
    const opener = network.attach({
      id: this.id,
      process,
      admits: (peer) => this.view.members.includes(peer),
      handlers: {
        open: (from, body) => replication.answers.answer(from, body),
        request: (_from, body) => replication.answers.answerShort(body),
      },
    });
    const replication: Replication = new Replication(
      {
        self: this.id,
        // The rest is for mirrors and files, which no client of the simulation asks for.
        local: store as unknown as LocalStore,
        network: opener,
        results: () => Promise.reject(new Error('the action cache is not simulated')),
        logger,
        clock: () => process.now(),
        now: () => process.date(),
      },
      { copies: profile.copies, mirrors: [], limits: profile.limits },
    );
    replication.peers.allowBatches();
    this.#running = { process, store, replication, links: new Map(), crash: Promise.withResolvers() };
    this.#running.crash.promise.catch(() => {});
    this.#report();
    this.#cluster.watch(replication.resumeLeaving().then(() => replication.repair.run()));
    this.#cluster.spreadNews();
  }

  crash(): void {
    if (this.#running === null) return;
    const { process, replication, crash } = this.#running;
    this.#cluster.world.trace.note(`${this.id} stops`);
    this.#running = null;
    process.die();
    replication.stop();
    // This ends the timers of the bucket. It may never resolve, because a dead process gets no answers.
    void replication.bucket?.close();
    crash.reject(new Fault('stopping', 'the member has crashed'));
    this.#cluster.spreadNews();
  }

  loseDisk(): void {
    this.crash();
    this.disk = emptyDisk(`${this.disk.id}'`);
  }

  /** @throws Fault `stopping` if the member is down or crashes meanwhile */
  async call<Result>(work: (replication: Replication, store: SimStore) => Promise<Result>): Promise<Result> {
    if (this.#running === null) throw new Fault('stopping', 'the member is down');
    const { replication, store, crash } = this.#running;
    return await Promise.race([crash.promise, work(replication, store)]);
  }

  /** Frees up to this many bytes of the disk, if that is possible. */
  async evict(bytes: number): Promise<void> {
    await this.call((_, store) => store.evict(bytes)).catch((error: unknown) => {
      if (!(error instanceof Fault)) throw error;
    });
  }

  learn(membership: Membership): void {
    if (membership.index <= this.view.index) return;
    this.view = membership;
    this.#report();
    this.#cluster.spreadNews();
  }

  /** Notices each change of the log and of its connections after a delay of its own. */
  noticeChanges(): void {
    if (this.#running === null) return;
    const { process, links } = this.#running;
    const cluster = this.#cluster;
    const { world, membership } = cluster;
    const later = (act: () => void): void => world.loop.in(delayOf(world, world.profile.lagMs), process, act);
    if (this.view !== membership) later(() => cluster.hearsLeader(this) && this.learn(membership));
    for (const peer of cluster.machines.filter((other) => other !== this)) {
      const change = () => {
        const { connected: was = false, store: known = null } = links.get(peer.id) ?? {};
        const areKnown = this.view.members.includes(peer.id) && peer.view.members.includes(this.id);
        const connected = areKnown && cluster.areLinked(this, peer);
        const store = connected ? peer.disk.id : known;
        return connected === was && store === known ? null : { connected, store };
      };
      if (change() === null) continue;
      later(() => {
        const link = change();
        if (link === null) return;
        links.set(peer.id, link);
        this.#report();
      });
    }
  }

  /** The journal of the bucket has grown. A member that hears no leader does not notice. */
  noticeSegment(): void {
    if (this.#running === null) return;
    const cluster = this.#cluster;
    const { world } = cluster;
    const notice = (): unknown => cluster.hearsLeader(this) && this.#reportBucket();
    world.loop.in(delayOf(world, world.profile.lagMs), this.#running.process, notice);
  }

  /** The member has applied all that the log has about the bucket. Its blob thread learns of that a little later. */
  noticeApplied(): void {
    const { world, bucket } = this.#cluster;
    if (this.#running === null || bucket === null || this.#running.access === accessOf(bucket.settings)) return;
    world.loop.in(delayOf(world, world.profile.lagMs), this.#running.process, () => this.#reportBucket());
  }

  #reportBucket(): void {
    const { bucket } = this.#cluster;
    if (this.#running === null || bucket === null || !this.view.hasBucket) return;
    const { replication, process } = this.#running;
    this.#running.access = accessOf(bucket.settings);
    replication.setBucket(bucket.settings, () => bucket.servicesOf(this, process));
  }

  #report(): void {
    if (this.#running === null) return;
    this.#reportBucket();
    const { replication, links } = this.#running;
    const { index, leaving, learners } = this.view;
    const members = this.view.members
      .filter((id) => id !== this.id)
      .map((id): BlobMember => {
        const { connected = false, store = null } = links.get(id) ?? {};
        return { id, addresses: store === null ? null : [id], store, connected, leaving: leaving.includes(id) };
      });
    const reached = members.filter(({ connected }) => connected).map(({ store }) => store);
    this.#cluster.world.trace.note(`${this.id} knows membership ${index} and reaches [${reached.join()}]`);
    replication.setMembers({ members, learners, selfLeaves: leaving.includes(this.id) });
  }
}
