import type { RunOptions, RunReport } from '../simulation.ts';
import { Chance } from '../support/chance.ts';
import { EventLoop } from '../support/event-loop.ts';
import { Tally } from '../support/tally.ts';
import { Trace } from '../support/trace.ts';
import { asViolation, ensure } from '../support/violation.ts';
import { useVirtualTimers } from '../support/virtual-timers.ts';
import { ContentClients } from './content-clients.ts';
import { ContentCluster } from './content-cluster.ts';
import { ContentFaults } from './content-faults.ts';
import { expectCollected, expectUploaded, giveBucket, pressDisks, stageScenes } from './play-bucket.ts';
import { profileOf, type World } from './world.ts';

const STORMS = 2;
const STORM_MS = 30_000;
const BURSTS = 5;
const BURST_EVENTS = 14;
const BURST_MS = [100, 1000, 3000, 15_000];
/** After a storm, requests and removals must end within the first time, and then repairs within the second. */
const PATIENCE_MS = 180_000;
const REPAIR_MS = 60_000;
const POLL_MS = 1000;
/** By then, the others have noticed that a member is down. */
const NOTICED_MS = 40_000;

/** One run of the blob stores of a cluster; its seed decides everything. */
export async function simulateContent({ seed, print }: RunOptions): Promise<RunReport> {
  const chance = new Chance(seed);
  const loop = new EventLoop(() => {});
  const trace = new Trace(() => loop.now, print ?? null);
  const faults = new Tally();
  const tally = new Tally();
  const world: World = { loop, chance, trace, faults, tally, profile: profileOf(seed, chance), phase: 'calm' };
  trace.write(JSON.stringify({ ...world.profile, limits: undefined }));
  using _ = useVirtualTimers(loop);
  const cluster = new ContentCluster(world);
  const clients = new ContentClients(cluster);
  cluster.watch(play(cluster, clients).then(() => loop.in(0, null, () => loop.stop())));
  const violation = await loop.run().then(() => null, asViolation);
  const { operations, acknowledged } = clients;
  const counts = { events: loop.count, entries: cluster.membership.index, operations, acknowledged, faults, tally };
  return { seed, violation, hash: trace.hash, virtualMs: loop.now, ...counts };
}

async function play(cluster: ContentCluster, clients: ContentClients): Promise<void> {
  const { world, ledger, bucket } = cluster;
  const { loop, chance } = world;
  const faults = new ContentFaults(cluster, clients);
  faults.heal();
  if (bucket !== null) {
    const { givenAfterMs } = bucket.profile;
    if (givenAfterMs !== null) cluster.watch(giveBucket(cluster, clients, givenAfterMs));
    cluster.onRemoved = (name) => cluster.watch(clients.readIfOnlyInBucket(name));
  }
  for (let storm = 0; storm < STORMS; storm += 1) {
    world.phase = 'storm';
    scatter(
      world,
      () => cluster.watch(clients.request()),
      () => faults.causeOne(),
    );
    if (bucket !== null) {
      cluster.watch(pressDisks(cluster, bucket));
      stageScenes(cluster, clients, STORM_MS);
    }
    await loop.sleep(STORM_MS);
    world.phase = 'calm';
    faults.heal();
    await bucket?.lies?.reclaim();
    for (let waited = 0; clients.pending + faults.removals.size > 0; waited += POLL_MS) {
      ensure(waited < PATIENCE_MS, 'the cluster heals', () => 'a request or a removal does not end');
      await loop.sleep(POLL_MS);
    }
    await loop.sleep(REPAIR_MS);
    ledger.expectRepaired();
  }
  if (bucket !== null) {
    await bucket.lies?.expectLossesReported();
    await expectCollected(cluster, bucket);
    expectUploaded(cluster, bucket);
    await Promise.all(cluster.members.map((member) => member.evict(Infinity)));
  }
  await useCluster(cluster, clients);
  if (cluster.voters.length < 3) return;
  chance.pick(cluster.members).crash();
  await Promise.all(cluster.members.filter(({ isUp }) => isUp).map((member) => clients.put(member)));
  if (world.profile.copies === 1) return;
  await loop.sleep(NOTICED_MS);
  await useCluster(cluster, clients);
}

/** Requests and faults come in bursts, because most mistakes need several of them at nearly the same time. */
function scatter({ loop, chance, profile }: World, request: () => void, fault: () => void): void {
  for (let burst = 0; burst < BURSTS; burst += 1) {
    const lengthMs = chance.pick(BURST_MS);
    const start = chance.between(0, STORM_MS - lengthMs);
    for (let left = BURST_EVENTS; left > 0; left -= 1) {
      loop.in(start + chance.between(0, lengthMs), null, chance.happens(profile.faultPart) ? fault : request);
    }
  }
}

async function useCluster({ members, ledger, world }: ContentCluster, clients: ContentClients): Promise<void> {
  const up = members.filter(({ isUp }) => isUp);
  await Promise.all(up.flatMap((member) => [clients.put(member), clients.statAbsent(member)]));
  await Promise.all(ledger.acknowledged.map((reference) => clients.read(world.chance.pick(up), reference)));
}
