import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectBucket } from '../../../node/blobs/bucket/connect-bucket.ts';
import { BUCKET, type S3Server, startS3Server } from '../../support/backups/s3-server.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import type { TestCluster } from '../../support/nodes/cluster.ts';
import { removeFolder } from '../../support/temp-folder.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { runJob, upload } from '../summary/workloads/files.ts';
import { FOREGROUND, SIZES_IN_FOLDER, usedSecondsOf } from '../summary/workloads/new-workers.ts';
import { formatNumber } from '../support/figures.ts';
import { withCluster } from '../support/measured-cluster.ts';
import { sum } from '../support/statistics.ts';
import type { BenchRun, Table } from '../support/table.ts';
import { repeat } from '../support/timing.ts';

interface Site {
  readonly plain: TestCluster;
  readonly withBucket: TestCluster;
  readonly server: S3Server;
}

interface Content {
  /** `--size NAME=N` sets the number of workers that are measured. */
  readonly name: string;
  readonly title: string;
  readonly folders: number;
  /** The sizes of the files in each folder, in bytes. */
  readonly sizes: readonly number[];
}

const CONTENTS: readonly Content[] = [
  { name: 'large', title: '10 files of 20 MB', folders: 10, sizes: [20_000_000] },
  { name: 'mixed', title: '5,150 files, with half of the bytes in files of 2 MB', folders: 50, sizes: SIZES_IN_FOLDER },
];

const WORKERS = 20;
/**
 * Twenty workers would wait minutes for the processors of one machine, and the members would spend that time renewing
 * their leases.
 */
const AT_ONCE = 3;
const WARM_UP = 2;
const CLUSTER = { size: 3, flags: ['--no-runner'], site: { place: () => FOREGROUND } };
const ADDRESS = `s3://${BUCKET}/content`;
const UPLOAD_PATIENCE_MS = 300_000;
/** The time for the last objects to reach the catalog, and for the members to make their copies. */
const SETTLE_MS = 5000;

/**
 * What new workers cost the members with and without a bucket. Two clusters take turns, and the processor time that the
 * idle one uses meanwhile is subtracted. SeaweedFS must be installed.
 */
export const loading: Table = {
  name: 'loading',
  heading: 'Twenty new workers that load 200 MB each',
  columns: ['content', 'processor time of the members', 'with a bucket', 'ratio', 'workers a minute', 'with a bucket'],
  async measure(run) {
    await using server = await startS3Server();
    return await withCluster(run, CLUSTER, (plain) =>
      withCluster(run, CLUSTER, (withBucket) => compare(run, { plain, withBucket, server })),
    );
  },
};

async function compare(run: BenchRun, { plain, withBucket, server }: Site): Promise<readonly (readonly string[])[]> {
  await setStorage(withBucket, server);
  const rows: (readonly string[])[] = [];
  let bytes = 0;
  for (const content of CONTENTS) {
    const tree = makeTree(join(plain.folder, content.name), content);
    const inputs = await upload(withBucket, withBucket.node(1), tree);
    await upload(plain, plain.node(1), tree);
    await untilStored(server, (bytes += content.folders * sum(content.sizes)));
    await sleep(SETTLE_MS);
    const work = { spec: { command: ['test', '-s', '0/0'], inputs }, workers: run.size(content.name, WORKERS) };
    const direct = await secondsForAll({ cluster: withBucket, idle: plain }, work);
    const relayed = await secondsForAll({ cluster: plain, idle: withBucket }, work);
    const times = [relayed, direct].map((seconds) => `${formatNumber(seconds, 1)} s`);
    const rates = [relayed, direct].map((seconds) => formatNumber((60 * WORKERS * CLUSTER.size) / seconds));
    rows.push([content.title, ...times, `${formatNumber(direct / relayed, 2)} ×`, ...rates]);
    run.progress(`loading, ${content.name}: ${times.join(', with a bucket ')}`);
  }
  return rows;
}

/** The processor time of all members. If fewer workers than `WORKERS` are measured, it is extrapolated. */
async function secondsForAll(
  { cluster, idle }: { readonly cluster: TestCluster; readonly idle: TestCluster },
  { spec, workers }: { readonly spec: object; readonly workers: number },
): Promise<number> {
  const load = async (): Promise<void> => {
    const worker = await cluster.launchWorker();
    await runJob(cluster, worker.name, spec);
    worker.destroy();
    await removeFolder(worker.dataDir);
  };
  const usedSeconds = async (): Promise<number> => (await usedSecondsOf(cluster)) - (await usedSecondsOf(idle));
  await repeat({ count: WARM_UP, clients: AT_ONCE }, load);
  const before = await usedSeconds();
  await repeat({ count: workers, clients: AT_ONCE }, load);
  return (((await usedSeconds()) - before) * WORKERS) / workers;
}

function makeTree(tree: string, { folders, sizes }: Content): string {
  for (let folder = 0; folder < folders; folder += 1) {
    mkdirSync(join(tree, String(folder)), { recursive: true });
    for (const [file, size] of sizes.entries()) writeFileSync(join(tree, `${folder}/${file}`), randomBytes(size));
  }
  return tree;
}

async function setStorage(cluster: TestCluster, server: S3Server): Promise<void> {
  const env = { ...server.env, QUORATE_URL: cluster.node(0).api.http.url, QUORATE_TOKEN: await cluster.adminToken() };
  const { code, stderr } = await runQuorate(['storage', 'set', ADDRESS], { env, timeoutMs: UPLOAD_PATIENCE_MS });
  if (code !== 0) throw new Error(`the bucket was not set: ${stderr}`);
}

async function untilStored({ env }: S3Server, bytes: number): Promise<void> {
  const target = await connectBucket({ address: ADDRESS, env });
  const isStored = async (): Promise<true | null> => {
    const objects = await Array.fromAsync(target.list(''));
    return sum(objects.map(({ size }) => size)) >= bytes ? true : null;
  };
  await waitUntil('the content to reach the bucket', isStored, { timeoutMs: UPLOAD_PATIENCE_MS });
}
