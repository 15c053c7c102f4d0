import type { BucketLog, BucketSettings } from '../../../node/blobs/api/bucket.ts';
import { claimPrefix } from '../../../node/blobs/bucket/prefix-owner.ts';
import type { BucketServices } from '../../../node/blobs/replication.ts';
import { Fault } from '../../../src/base/errors.ts';
import { MemoryLog } from '../../support/bucket/memory-log.ts';
import { EPOCH } from '../node-process.ts';
import type { Owner } from '../support/event-loop.ts';
import { BucketLedger, ORIGIN } from './bucket-ledger.ts';
import type { ContentCluster } from './content-cluster.ts';
import type { ContentMember } from './content-member.ts';
import { SimBucketService } from './sim-bucket-service.ts';
import { neededBy } from './sim-store.ts';
import { type BucketProfile, delayOf } from './world.ts';

const OWNER = { origin: ORIGIN, clusterId: ORIGIN };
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
  readonly #cluster: ContentCluster;
  readonly #log: MemoryLog;
  #objects = 0;

  constructor(cluster: ContentCluster, profile: BucketProfile) {
    const { world } = cluster;
    this.profile = profile;
    this.#cluster = cluster;
    this.#log = new MemoryLog(() => EPOCH + Math.floor(world.loop.now), world.profile.limits.bucketUploadMs);
    this.service = new SimBucketService(world, (key) => {
      world.tally.add('objects deleted');
      this.ledger.checkObjects(`the deletion of ${key}`);
    });
    this.ledger = new BucketLedger(world, this.service.memory.objects, () => this.#log.view);
    this.#log.onAppended = () => this.#appended();
    cluster.watch(claimPrefix(this.service.memory.target(), OWNER));
  }

  get settings(): BucketSettings {
    const { spaceBytes } = this.profile;
    return { address: 's3://memory/prefix', env: {}, ...OWNER, spaceBytes, position: this.#log.position };
  }

  servicesOf(member: ContentMember, process: Owner): BucketServices {
    const { world, ledger } = this.#cluster;
    const table = member.disk.catalog;
    table.intercept = () => new Promise((go) => world.loop.in(delayOf(world, world.profile.diskMs), process, go));
    return {
      log: this.#logOf(member, process),
      table,
      connect: async () => this.service.targetOf({ id: member.id, process }),
      randomDigits: () => (this.#objects += 1).toString(16).padStart(20, '0'),
      needed: neededBy((name) => ledger.isNeededByJob(name)),
      quotas: () => new Map(),
      releaseNames: async () => false,
    };
  }

  #appended(): void {
    const { ledger, machines } = this.#cluster;
    for (const segment of this.#log.view.segments.slice(-1)) this.ledger.apply(segment);
    ledger.checkCopies(`segment ${this.#log.position}`);
    for (const machine of machines) machine.noticeSegment();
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
      read: (from) => call(() => log.read(from)),
      append: (segment, round) => call(() => log.append(segment, round)),
      checkpoint: (checkpoint, round) => call(() => log.checkpoint(checkpoint, round).then(tallied('checkpoints'))),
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
