import { createHash } from 'node:crypto';
import { execFile } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { request } from 'node:http';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { blobsOn } from '../support/nodes/blob-files.ts';
import type { TestCluster } from '../support/nodes/cluster.ts';
import type { NodeProcess } from '../support/nodes/node-process.ts';
import { formatNumber } from './support/figures.ts';
import { withCluster } from './support/measured-cluster.ts';
import type { BenchRun, Table } from './support/table.ts';
import { WatchedFigures } from './support/watched-figures.ts';
import { whileSubmitting } from './support/while-submitting.ts';

const MIB = 1024 * 1024;
const SIZE_MIB = 1024;
const IDLE_MS = 3000;

/**
 * A file put and read through HTTP at three nodes of one machine, each blob on two of them; beside the hash and the disk
 * alone. Meanwhile one client submits at the leader, one job after another.
 */
export const blobs: Table = {
  name: 'blobs',
  heading: 'Blobs',
  columns: ['1 blob', 'MB/s', 'submit p50', 'submit p99', 'longest event-loop delay', 'leader changes'],
  async measure(run) {
    const figures = new WatchedFigures();
    await withCluster(run, { size: 3 }, async (cluster) => {
      for (let round = 1; round <= run.rounds; round += 1) {
        run.progress(`blobs: round ${round}`);
        await measureRound(run, cluster, figures, round);
      }
    });
    return figures.rows((row) => [
      row.cell('rate', ''),
      row.cell('p50', ' ms', 1),
      row.cell('p99', ' ms', 1),
      row.cell('delay', ' ms'),
      row.cell('terms', ''),
    ]);
  },
};

async function measureRound(
  run: BenchRun,
  cluster: TestCluster,
  figures: WatchedFigures,
  round: number,
): Promise<void> {
  const size = run.scaled(SIZE_MIB) * MIB;
  const path = join(cluster.folder, `blob-${round}`);
  const alone = async (what: string, work: () => Promise<unknown>): Promise<void> =>
    figures.record(what, { rate: await perSecond(size, work) });
  await alone('write and sync only', () => writeFile(path, size, round));
  await alone('read only, from memory', () => readThrough(path));
  await alone('`sha256sum` alone', () => promisify(execFile)('sha256sum', [path]));

  const hash = await hashOf(path);
  const token = await cluster.adminToken();
  const leader = await cluster.leader();
  const [taker] = await cluster.followers();
  if (taker === undefined) throw new Error('no follower');
  const beside = (what: string, work: () => Promise<Readonly<Record<string, number>>>): Promise<void> =>
    figures.watch(cluster, what, () => whileSubmitting(leader, work));
  const moved = (what: string, work: () => Promise<void>): Promise<void> =>
    beside(what, async () => ({ rate: await perSecond(size, work) }));
  await beside('nothing', () => sleep(IDLE_MS, {}));
  await moved('put at a follower, two copies', () => put({ node: taker, token }, path, size, hash));
  await moved('get at a node that has it', () => get({ node: taker, token }, hash, size));
  const other = await without(cluster, hash);
  if (other !== null) await moved('get through a node without it', () => get({ node: other, token }, hash, size));
  await rm(path);
}

async function perSecond(bytes: number, work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return bytes / 1e6 / ((performance.now() - began) / 1000);
}

async function writeFile(path: string, bytes: number, seed: number): Promise<void> {
  const file = await open(path, 'w');
  const block = Buffer.alloc(MIB);
  for (let at = 0; at < MIB; at += 32) createHash('sha256').update(`${seed} ${at}`).digest().copy(block, at);
  for (let at = 0; at < bytes; at += MIB) {
    block.writeDoubleLE(at, 0);
    await file.write(block);
  }
  await file.sync();
  await file.close();
}

async function readThrough(path: string): Promise<void> {
  for await (const _ of createReadStream(path, { highWaterMark: MIB }));
}

async function hashOf(path: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path, { highWaterMark: MIB })) hash.update(chunk as Buffer);
  return hash.digest('hex');
}

async function without(cluster: TestCluster, hash: string): Promise<NodeProcess | null> {
  for (const node of cluster.nodes) {
    if (!(await blobsOn(node)).has(hash)) return node;
  }
  return null;
}

interface Site {
  readonly node: NodeProcess;
  readonly token: string;
}

async function put(site: Site, path: string, bytes: number, hash: string): Promise<void> {
  const call = await callTo(site, 'PUT', hash, { 'content-length': String(bytes) });
  const answered = answerOf(call);
  await pipeline(createReadStream(path, { highWaterMark: MIB }), call);
  const { status } = await answered;
  if (status !== 201) throw new Error(`put: ${status}`);
}

async function get(site: Site, hash: string, bytes: number): Promise<void> {
  const call = await callTo(site, 'GET', hash, {});
  const answered = answerOf(call);
  call.end();
  const { status, received } = await answered;
  if (status !== 200 || received !== bytes) throw new Error(`get: ${status}, ${formatNumber(received)} bytes`);
}

async function callTo({ node, token }: Site, method: string, hash: string, headers: Readonly<Record<string, string>>) {
  const { http } = await node.requireFile();
  const authorization = `Bearer ${token}`;
  return request(`http://${http}/v1/blobs/sha256/${hash}`, { method, headers: { authorization, ...headers } });
}

async function answerOf(call: ReturnType<typeof request>): Promise<{ status: number | undefined; received: number }> {
  const { promise, resolve, reject } = Promise.withResolvers<{ status: number | undefined; received: number }>();
  call.once('error', reject);
  call.once('response', (response) => {
    let received = 0;
    response.on('data', (chunk: Buffer) => (received += chunk.length));
    response.once('error', reject);
    response.once('end', () => resolve({ status: response.statusCode, received }));
  });
  return await promise;
}
