import type { BucketLog, BucketSettings, VerifyReport } from '../../../node/blobs/api/bucket.ts';
import { claimPrefix } from '../../../node/blobs/bucket/prefix-owner.ts';
import type { BucketServices } from '../../../node/blobs/replication.ts';
import { Fault } from '../../../src/base/errors.ts';
import { formatName } from '../../../src/content/cas/digest.ts';
import { MemoryLog } from '../../support/bucket/memory-log.ts';
import { MemoryBucket } from '../../support/bucket/memory-target.ts';
import { EPOCH } from '../node-process.ts';
import type { Owner } from '../support/event-loop.ts';
import { Violation } from '../support/violation.ts';
import { BucketLedger, OWNER } from './bucket-ledger.ts';
import { BucketLies } from './bucket-lies.ts';
import type { ContentCluster } from './content-cluster.ts';
import type { ContentMember } from './content-member.ts';
import { SimBucketService } from './sim-bucket-service.ts';
import { neededBy } from './sim-store.ts';
import { type BucketProfile, delayOf } from './world.ts';

/** A member that hears no leader waits this long for one. */
const LEADERLESS_MS = 3000;
/** During a storm, this part of the calls of the log fail although they take effect, some much later. */
const UNANSWERED_PART = 0.03;
const LATE_MS = 40_000;

/** The cluster's bucket, and its journal in the model of consensus. */
export class ContentBucket {
  readonly profile: BucketProfile;
  readonly service: SimBucketService;
  readonly ledger: BucketLedger;
  /** Null if the bucket is honest. */
  readonly lies: BucketLies | null;
  wasRebuilt = false;
  readonly #cluster: ContentCluster;
  /** The buckets that the cluster has had, by their address. */
  readonly #buckets = new Map<string, MemoryBucket>();
  readonly #log: MemoryLog;
  #objects = 0;

  constructor(cluster: ContentCluster, profile: BucketProfile) {
    const { world } = cluster;
    this.profile = profile;
    this.#cluster = cluster;
    this.#log = new MemoryLog(() => EPOCH + Math.floor(world.loop.now), world.profile.limits.bucketUploadMs);
    this.lies = profile.lies ? new BucketLies(cluster, this) : null;
    this.service = new SimBucketService(world, {
      onDeleted: (key) => {
        world.tally.add('objects deleted');
        this.ledger.checkObjects(`the deletion of ${key}`);
        this.lies?.checkDeletion(key);
      },
      onLie: (key) => this.lies?.noteHarm(key),
    });
    this.ledger = new BucketLedger(world, this.service, () => this.#log.view);
    this.#log.onAppended = () => this.#appended();
    this.#log.onReplaced = () => this.#replaced();
    this.#log.onMoved = () => this.#moved();
    this.#claim();
  }

  get settings(): BucketSettings {
    const { spaceBytes } = this.profile;
    const { movedIn } = this.#log.view;
    const [address = '', previous = ''] = [...this.#buckets.keys()].toReversed();
    return {
      ...OWNER,
      address,
      env: {},
      spaceBytes,
      position: this.#log.position,
      ...(movedIn !== undefined && { movedIn }),
      ...(this.service.previous !== null && { previous: { address: previous, env: {} } }),
    };
  }

  /** Begins a move to a new bucket. Returns false if that is not possible now. */
  move(): boolean {
    const { service } = this;
    if (service.previous !== null || this.#cluster.leader === undefined || !this.#cluster.membership.hasBucket)
      return false;
    service.previous = service.memory;
    service.memory = new MemoryBucket();
    this.#claim();
    this.#log.beginMove();
    this.#notifyMembers();
    return true;
  }

  /** Verifies the bucket as an operator does, with a name for each blob that a job needs. */
  async verify(member: ContentMember): Promise<VerifyReport> {
    const { ledger } = this.#cluster;
    this.#log.owned = ledger.acknowledged
      .filter(({ name }) => ledger.isNeededByJob(name))
      .map(({ name }) => ({
        kind: 'image',
        project: 'default',
        name: name.hash,
        part: 'content',
        roots: [{ content: 'blob', digest: formatName(name) }],
        keepUntil: null,
      }));
    const options = { readsAll: this.#cluster.world.chance.happens(0.5), takesOver: true, acceptsLoss: true };
    const report = await member.call(async ({ bucket }) => await bucket?.verify(options, new AbortController().signal));
    if (report === undefined) throw new Violation('the cluster heals', `${member.id} knows no bucket`);
    return report;
  }

  servicesOf(member: ContentMember, process: Owner): BucketServices {
    const { world, ledger } = this.#cluster;
    const table = member.disk.catalog;
    table.intercept = () => new Promise((go) => world.loop.in(delayOf(world, world.profile.diskMs), process, go));
    return {
      log: this.#logOf(member, process),
      table,
      connect: async ({ address }) =>
        this.service.targetOf({ id: member.id, process }, this.#buckets.get(address) ?? new MemoryBucket()),
      readFolder: () => Promise.reject(new Error('the simulation has no trees')),
      randomDigits: () => (this.#objects += 1).toString(16).padStart(20, '0'),
      needed: neededBy((name) => ledger.isNeededByJob(name)),
      quotas: () => new Map(),
      releaseNames: async () => false,
    };
  }

  #claim(): void {
    this.#buckets.set(`s3://memory/${this.#buckets.size}`, this.service.memory);
    this.#cluster.watch(claimPrefix(this.service.memory.target(), OWNER));
  }

  #appended(): void {
    for (const segment of this.#log.view.segments.slice(-1)) this.ledger.apply(segment);
    this.#cluster.ledger.checkCopies(`segment ${this.#log.position}`);
    this.#notifyMembers();
  }

  #replaced(): void {
    const { checkpoint } = this.#log.view;
    this.wasRebuilt = true;
    this.#cluster.world.tally.add('catalogs rebuilt');
    if (checkpoint !== null) this.ledger.reload(checkpoint);
    this.#cluster.ledger.checkCopies('the catalog was rebuilt');
    this.#notifyMembers();
  }

  /** The operator empties the previous bucket at once. */
  #moved(): void {
    if (this.service.previous === null) return;
    this.service.previous.objects.clear();
    this.service.previous = null;
    this.#cluster.world.tally.add('moves');
    this.ledger.checkObjects('the end of the move');
    this.#notifyMembers();
  }

  #notifyMembers(): void {
    for (const machine of this.#cluster.machines) machine.noticeSegment();
  }

  #logOf(member: ContentMember, process: Owner): BucketLog {
    const cluster = this.#cluster;
    const log = this.#log.of(member.id);
    const call = <Result>(effect: () => Promise<Result>): Promise<Result> => this.#call(member, process, effect);
    const tallied = (what: string) => () => {
      cluster.world.trace.note(`${member.id} commits one of the ${what}`);
      cluster.world.tally.add(what);
      this.ledger.checkObjects(what);
    };
    return {
      async read(from) {
        const view = await call(() => log.read(from));
        // A member that has read the state has applied it, and so reports it to its blob thread soon.
        member.noticeApplied();
        return view;
      },
      append: (segment, round) => call(() => log.append(segment, round)),
      checkpoint: (checkpoint, round) => call(() => log.checkpoint(checkpoint, round).then(tallied('checkpoints'))),
      replaceJournal: (segment, checkpoint, round) => call(() => log.replaceJournal(segment, checkpoint, round)),
      endMove: (movedIn) => call(() => log.endMove(movedIn)),
      beginRelease: (round) => call(() => log.beginRelease(round)),
      acceptGaps: () => call(() => log.acceptGaps()),
      setDeletionPause: (isPaused) => call(() => log.setDeletionPause(isPaused)),
      endRelease: (round) => call(() => log.endRelease(round)),
      owners: (kind, after) => call(() => log.owners(kind, after)),
      beginRound: () => call(() => log.beginRound().then(tallied('rounds of collection'))),
      leads: async () => cluster.leader === member && (await call(async () => cluster.leader === member)),
    };
  }

  async #call<Result>(member: ContentMember, process: Owner, effect: () => Promise<Result>): Promise<Result> {
    const cluster = this.#cluster;
    const { world } = cluster;
    const { loop, chance } = world;
    const wait = (ms: number): Promise<void> => new Promise((resolve) => loop.in(ms, process, resolve));
    await wait(delayOf(world, world.profile.networkMs));
    if (!cluster.hearsLeader(member)) await wait(LEADERLESS_MS);
    if (!cluster.hearsLeader(member)) throw new Fault('timedOut', 'the cluster has no leader');
    if (world.phase === 'storm' && chance.happens(UNANSWERED_PART)) {
      // Nobody is left to hear that the state refuses a late proposal.
      loop.in(chance.pick([0, chance.between(0, LATE_MS)]), null, () => void effect().catch(() => {}));
      throw new Fault('timedOut', 'the leader did not answer');
    }
    const result = await effect();
    await wait(delayOf(world, world.profile.networkMs));
    return result;
  }
}
