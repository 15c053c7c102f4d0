import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { createClusterKey } from '../../node/platform/libp2p/cluster-key.ts';
import { blobName, type BlobName } from '../../src/content/cas/digest.ts';
import { wantedHolders } from '../../src/content/cas/placement.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { blocksOf, DistributeMember, type DistributePlan } from './distribute-member.ts';
import { Figures } from './support/figures.ts';
import type { BenchRun, Table } from './support/table.ts';

const MIB = 1024 * 1024;
const SIZE_MIB = 32;
const RECEIVERS = 10;
/** In bytes per second; low enough that two processors keep up with all nodes. Larger blobs are sent faster. */
const UPLINK = 2 * MIB;
const SECONDS_PER_COPY_MAX = SIZE_MIB / 2;

const ROWS = [
  { what: 'to one node', fetch: 'fromOneNode', receivers: 1 },
  { what: 'to ten nodes, all from one node', fetch: 'fromOneNode', receivers: RECEIVERS },
  { what: 'to ten nodes, in pieces', fetch: 'inPieces', receivers: RECEIVERS },
] as const;

/** One blob that several nodes read at once. Each node sends at a limited rate, since loopback has no limit. */
export const distribute: Table = {
  name: 'distribute',
  heading: 'Distribution of a large blob',
  columns: [`${SIZE_MIB} MiB`, 'until all have it', 'copies sent by the busiest node'],
  async measure(run) {
    const bytes = run.scaled(SIZE_MIB) * MIB;
    const name = await nameOf(bytes);
    const figures = new Figures();
    for (let round = 1; round <= run.rounds; round += 1) {
      for (const row of ROWS) {
        run.progress(`distribute, round ${round}: ${row.what}`);
        const { seconds, busiest } = await measureOnce(run, { name, bytes }, row);
        figures.record(`${row.what} seconds`, seconds);
        figures.record(`${row.what} copies`, busiest / bytes);
      }
    }
    return ROWS.map(({ what }) => [
      what,
      figures.cell(`${what} seconds`, ' s', 1),
      figures.cell(`${what} copies`, '', 2),
    ]);
  },
};

async function measureOnce(
  run: BenchRun,
  { name, bytes }: { readonly name: BlobName; readonly bytes: number },
  { fetch, receivers }: { readonly fetch: DistributePlan['fetch']; readonly receivers: number },
): Promise<{ readonly seconds: number; readonly busiest: number }> {
  const folder = await makeTempFolder('distribute');
  run.removeAtTheEnd(folder);
  const clusterKey = Buffer.from(createClusterKey()).toString('base64');
  const bytesPerSecond = Math.max(UPLINK, bytes / SECONDS_PER_COPY_MAX);
  const members: DistributeMember[] = [];
  const end = (): void => members.forEach((member) => member.kill());
  process.once('exit', end);
  try {
    for (let count = 0; count <= receivers; count += 1) {
      const plan = { clusterKey, folder: join(folder.path, `${count}`), fetch, bytesPerSecond };
      members.push(await DistributeMember.start(plan));
    }
    const addresses = members.map(({ id, addresses: at }) => ({ id, addresses: at }));
    for (const member of members) await member.order({ kind: 'join', members: addresses });
    const [holder] = wantedHolders(
      name,
      members.map(({ id }) => id),
      1,
    );
    await members.find(({ id }) => id === holder)?.order({ kind: 'put', name, bytes });
    const began = performance.now();
    await Promise.all(members.filter(({ id }) => id !== holder).map((member) => member.order({ kind: 'read', name })));
    const seconds = (performance.now() - began) / 1000;
    const sent = await Promise.all(members.map((member) => member.order({ kind: 'sent' })));
    return { seconds, busiest: Math.max(...sent) };
  } finally {
    end();
    process.off('exit', end);
  }
}

async function nameOf(bytes: number): Promise<BlobName> {
  const hash = createHash('sha256');
  for await (const block of blocksOf(bytes)) hash.update(block);
  return blobName('sha256', hash.digest('hex'));
}
