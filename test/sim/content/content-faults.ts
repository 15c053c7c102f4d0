import { Fault } from '../../../src/base/errors.ts';
import type { ContentClients } from './content-clients.ts';
import type { ContentCluster } from './content-cluster.ts';
import type { ContentMember } from './content-member.ts';
import { LIES, MISHAPS, type SimBucketService, type Trouble } from './sim-bucket-service.ts';
import { delayOf, MEMBERS_MAX } from './world.ts';

const RETRY_MS = 1000;
const DOWN_MS = [100, 1000, 5000, 30_000];
/** A removed member runs for at most this long. */
const REMOVED_MS = 5000;
/** The part of the hand-overs after which the member restarts, and after which the operator gives up. */
const MISHAP_PART = 0.15;
const COLLECTED_BYTES = 200;

/** The function returns false if the fault is not possible now. */
type NamedFault = readonly [name: string, cause: (member: ContentMember) => unknown];

/** Causes the faults that a seed has selected, and changes the membership as an operator does. */
export class ContentFaults {
  /** The members whose removal is in progress. */
  readonly removals = new Set<ContentMember>();
  readonly #cluster: ContentCluster;
  readonly #clients: ContentClients;
  readonly #selected: readonly NamedFault[];

  constructor(cluster: ContentCluster, clients: ContentClients) {
    const { chance } = cluster.world;
    const all = Object.entries<(member: ContentMember) => unknown>({
      crash: (member) => this.#crash(member),
      isolation: (member) => this.#cut((from, to) => from === member || to === member),
      'one-way isolation': (member) =>
        this.#cut(chance.happens(0.5) ? (from) => from === member : (_, to) => to === member),
      partition: () => {
        const side = new Set(cluster.machines.filter(() => chance.happens(0.5)));
        this.#cut((from, to) => side.has(from) !== side.has(to));
      },
      'one-way cuts': () => this.#cut(() => chance.happens(0.2)),
      'lost blobs': (member) => this.#loseBlobs(member),
      'lost machine': (member) => this.#loseMachine(member),
      'full disk': ({ disk }) => (disk.isFull = true),
      collection: (member) => cluster.watch(member.evict(COLLECTED_BYTES)),
      join: () => this.#join(),
      removal: (member) => this.#mayLeave(member) && cluster.watch(this.#remove(member)),
    });
    this.#cluster = cluster;
    this.#clients = clients;
    this.#selected = [...chance.shuffled(all).slice(0, chance.whole(2, all.length)), ...this.#selectForBucket()];
  }

  causeOne(): void {
    const { world, members } = this.#cluster;
    const [name, cause] = world.chance.pick(this.#selected);
    const member = world.chance.pick(members);
    if (cause(member) === false) return;
    world.trace.note(`fault: ${name}, ${member.id}`);
    world.faults.add(name);
  }

  heal(): void {
    this.#cluster.stalled.clear();
    this.#reconnect();
    if (this.#cluster.bucket !== null) this.#cluster.bucket.service.trouble = null;
    for (const member of this.#cluster.members) {
      member.disk.isFull = false;
      member.start();
    }
  }

  #stall(member: ContentMember): void {
    const cluster = this.#cluster;
    cluster.stalled.add(member);
    this.#afterOutage(() => {
      cluster.stalled.delete(member);
      cluster.spreadNews();
    });
  }

  #selectForBucket(): readonly NamedFault[] {
    const { bucket, world } = this.#cluster;
    if (bucket === null) return [];
    const some = <Item>(all: readonly Item[], least: number): readonly Item[] =>
      world.chance.shuffled(all).slice(0, world.chance.whole(least, all.length));
    const { lies } = bucket;
    // Most runs with lies have no outage, because an outage excuses old evidence.
    const mishaps =
      lies === null ? some(MISHAPS, 2) : [...some(LIES, 1), ...(world.chance.happens(0.3) ? some(MISHAPS, 1) : [])];
    return [
      ...(lies === null ? [['move', () => bucket.move()] as const] : some(Object.entries(lies.faults), 2)),
      ['stalled log', (member) => this.#stall(member)],
      ...mishaps.map((mishap): NamedFault => [
        `bucket: ${mishap}`,
        (one) => this.#disturb(bucket.service, mishap, one),
      ]),
    ];
  }

  #disturb(service: SimBucketService, mishap: Trouble['mishap'], { id }: ContentMember): void {
    const { chance } = this.#cluster.world;
    const trouble = { mishap, part: chance.pick([0.3, 1]), member: chance.pick([null, null, id]) };
    service.trouble = trouble;
    this.#afterOutage(() => {
      if (service.trouble === trouble) service.trouble = null;
    });
  }

  #crash(member: ContentMember): void {
    member.crash();
    this.#afterOutage(() => this.#cluster.members.includes(member) && member.start());
  }

  #cut(isCut: (from: ContentMember, to: ContentMember) => boolean): void {
    const { machines, network } = this.#cluster;
    for (const from of machines)
      for (const to of machines) if (from !== to && isCut(from, to)) network.cut(from.id, to.id);
    this.#cluster.spreadNews();
    this.#afterOutage(() => this.#reconnect());
  }

  #reconnect(): void {
    this.#cluster.world.trace.note('all links work');
    this.#cluster.network.heal();
    this.#cluster.spreadNews();
  }

  #afterOutage(end: () => void): void {
    const { world } = this.#cluster;
    world.loop.in(
      world.chance.pick(DOWN_MS) * world.chance.between(1, 2),
      null,
      () => world.phase === 'storm' && end(),
    );
  }

  /** The member returns with its log and an empty folder for blobs. */
  #loseBlobs(member: ContentMember): boolean {
    const { ledger } = this.#cluster;
    if (!ledger.admitLoss()) return false;
    member.loseDisk();
    ledger.checkCopies(`the loss of the disk of ${member.id}`);
    this.#crash(member);
    return true;
  }

  /** Removes and crashes a member without a hand-over. Returns false if that is not allowed now. */
  #loseMachine(member: ContentMember): boolean {
    const cluster = this.#cluster;
    if (!this.#mayLeave(member) || !cluster.hearsLeader(member) || !cluster.ledger.admitLoss()) return false;
    this.#commitRemoval(member);
    member.crash();
    return true;
  }

  #join(): boolean {
    const cluster = this.#cluster;
    if (cluster.members.length >= MEMBERS_MAX || !cluster.join()) return false;
    this.#afterOutage(() => {
      const { learners } = cluster.membership;
      const ready = cluster.members.find((member) => learners.includes(member.id) && cluster.hearsLeader(member));
      if (ready !== undefined) cluster.commit({ learners: learners.filter((id) => id !== ready.id) });
    });
    return true;
  }

  #mayLeave(member: ContentMember): boolean {
    const stays = (voter: ContentMember): boolean => voter !== member && !this.removals.has(voter);
    return !this.removals.has(member) && this.#cluster.voters.some(stays);
  }

  /** The steps of `MemberService.remove`, repeated until they succeed or the operator gives up. */
  async #remove(member: ContentMember): Promise<void> {
    const cluster = this.#cluster;
    const { world, ledger } = cluster;
    this.removals.add(member);
    ledger.askedToLeave.add(member.id);
    while ((await this.#handOver(member)) === 'again') await world.loop.sleep(RETRY_MS);
    if (!cluster.membership.leaving.includes(member.id)) {
      world.faults.add('abandoned removal');
      await world.loop.sleep(world.profile.limits.leavingMs);
      return void this.removals.delete(member);
    }
    do await world.loop.sleep(world.chance.exponential(RETRY_MS));
    while (!this.#commitRemoval(member));
    await world.loop.sleep(world.chance.between(0, REMOVED_MS));
    member.crash();
    this.removals.delete(member);
  }

  /** Writes to the log that the member leaves, if it has nothing left. */
  async #handOver(member: ContentMember): Promise<'again' | 'ended'> {
    const cluster = this.#cluster;
    const { world } = cluster;
    if (!cluster.hearsLeader(member)) return 'again';
    world.trace.note(`${member.id} hands over`);
    const left = await member.call((replication) => replication.handOver()).catch(nullIfFault);
    world.trace.note(`${member.id} has ${left} blobs left`);
    await world.loop.sleep(delayOf(world, world.profile.networkMs));
    if (world.phase === 'storm' && world.chance.happens(MISHAP_PART)) {
      member.crash();
      member.start();
      world.faults.add('restart after a hand-over');
    }
    if (world.phase === 'storm' && left === 0) cluster.watch(this.#clients.put(member));
    if (world.phase === 'storm' && world.chance.happens(MISHAP_PART)) return 'ended';
    return left === 0 && cluster.commit({ leaving: [...cluster.membership.leaving, member.id] }) ? 'ended' : 'again';
  }

  #commitRemoval({ id }: ContentMember): boolean {
    const cluster = this.#cluster;
    if (!cluster.commit({ members: cluster.membership.members.filter((other) => other !== id) })) return false;
    cluster.ledger.checkCopies(`the removal of ${id}`);
    return true;
  }
}

function nullIfFault(error: unknown): null {
  if (error instanceof Fault) return null;
  throw error;
}
