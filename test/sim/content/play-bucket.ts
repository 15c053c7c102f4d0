// What a run with a bucket does and checks in addition.
import { ensure } from '../support/violation.ts';
import type { ContentBucket } from './content-bucket.ts';
import { type ContentClients, contentOf } from './content-clients.ts';
import type { ContentCluster } from './content-cluster.ts';
import type { ContentMember } from './content-member.ts';
import { labelOf } from './world.ts';

const POLL_MS = 1000;
/** A blob that a lagging member uploads again after its deletion has to pass through all steps twice. */
const COLLECTED_MS = 600_000;
/** Long enough for a new blob to be uploaded and to settle. */
const RUSH_MS = 5000;
const RUSH_PAUSE_MS = 100;
const ABSENT = contentOf('no client stores this');
const SHARED_OUTPUTS = 3;

/** Commits the setting as soon as the cluster has a leader, as an operator does. One member may learn of it late. */
export async function giveBucket(cluster: ContentCluster, clients: ContentClients, afterMs: number): Promise<void> {
  const { loop, chance } = cluster.world;
  await loop.sleep(afterMs);
  const late = chance.pick(cluster.members);
  cluster.stalled.add(late);
  while (!cluster.commit({ hasBucket: true })) await loop.sleep(POLL_MS);
  await rushIntoBucket(cluster, clients);
  cluster.stalled.delete(late);
  cluster.spreadNews();
}

/** Adds the sequences to a storm that its random requests and faults would rarely form. */
export function stageScenes(cluster: ContentCluster, clients: ContentClients, stormMs: number): void {
  const { loop, chance } = cluster.world;
  const stage = (scene: () => Promise<void>): void =>
    loop.in(chance.between(0, stormMs - RUSH_MS), null, () => cluster.watch(scene()));
  stage(() => rushIntoBucket(cluster, clients));
  for (let left = SHARED_OUTPUTS; left > 0; left -= 1) stage(() => clients.storeSharedOutput());
}

/**
 * New blobs leave all disks at the first possible moment. Meanwhile clients ask for absent content, so the members have
 * just compared their catalogs with the journal, and still trust them when the last copy goes.
 */
async function rushIntoBucket(cluster: ContentCluster, clients: ContentClients): Promise<void> {
  const { world } = cluster;
  const until = world.loop.now + RUSH_MS;
  const repeat = async (step: () => Promise<void>): Promise<void> => {
    while (world.phase === 'storm' && world.loop.now < until) {
      await step();
      await world.loop.sleep(RUSH_PAUSE_MS);
    }
  };
  const rush = (member: ContentMember): Promise<unknown> =>
    Promise.all([
      clients.put(member),
      repeat(() => member.evict(Infinity)),
      repeat(() => clients.statAbsent(member, ABSENT)),
    ]);
  if (world.phase === 'storm') await Promise.all(cluster.members.map(rush));
}

/** Keeps the disks short of room until the storm ends, so that blobs leave them as early as they may. */
export async function pressDisks(cluster: ContentCluster, { profile }: ContentBucket): Promise<void> {
  const { world } = cluster;
  while (world.phase === 'storm') {
    cluster.watch(world.chance.pick(cluster.members).evict(Infinity));
    await world.loop.sleep(world.chance.exponential(profile.evictionMs));
  }
}

export function expectUploaded({ ledger }: ContentCluster, bucket: ContentBucket): void {
  for (const reference of ledger.acknowledged) {
    const isListed = bucket.ledger.entries.has(reference.name.hash) || bucket.lies?.wasHarmed(reference) === true;
    ensure(isListed, 'acknowledged content reaches the bucket', () => labelOf(reference.name));
  }
}

/** Releases about half of the blobs, and waits until the bucket holds only the others and all members know that. */
export async function expectCollected(cluster: ContentCluster, bucket: ContentBucket): Promise<void> {
  const { world, ledger } = cluster;
  for (const { name } of ledger.acknowledged) if (world.chance.happens(0.5)) ledger.release(name);
  for (let waited = 0; ; waited += POLL_MS) {
    const left = bucket.ledger.findGarbage((name) => ledger.isReferenced(name)) ?? findUnsettled(cluster, bucket);
    if (left === null) return;
    ensure(waited < COLLECTED_MS, 'the bucket levels off', () => left);
    await world.loop.sleep(POLL_MS);
  }
}

function findUnsettled({ members }: ContentCluster, { ledger, service }: ContentBucket): string | null {
  if (service.previous !== null) return 'the move has not ended';
  for (const { id, bucketStatus } of members) {
    if (bucketStatus === null) continue;
    const { failure, blobs } = bucketStatus;
    if (failure !== null) return `${id} reports that ${failure.message}`;
    if (blobs !== ledger.entries.size) return `${id} lists ${blobs} of ${ledger.entries.size} blobs`;
  }
  return null;
}
