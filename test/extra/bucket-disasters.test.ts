import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { connectBucket } from '../../node/blobs/bucket/connect-bucket.ts';
import { forEachAtOnce } from '../../src/async/for-each-at-once.ts';
import { QuorateClient } from '../../src/client/client.ts';
import { BUCKET, type S3Server, startMinio, startS3Server } from '../support/backups/s3-server.ts';
import { startHere } from '../support/command-line/command-here.ts';
import { digestOf } from '../support/digest-of.ts';
import { needs } from '../support/needs/needs.ts';
import { TestCluster } from '../support/nodes/cluster.ts';
import { NodeProcess } from '../support/nodes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';

const KIB = 1024;
/** Together they are 1 GiB, half in objects of their own and half in packs. */
const SIZES = [...Array<number>(128).fill(4096 * KIB), ...Array<number>(1024).fill(512 * KIB)];
const FLAGS = ['--blob-space', '128MiB', '--election', '3s', '--runner-lease', '40s', '--runner-lost-after', '45s'];
const ANY_PORT = ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0'];
const FIRST = `s3://${BUCKET}/first`;
const SECOND = `s3://${BUCKET}/second`;
const PATIENT = { timeoutMs: 600_000, everyMs: 1000 };

describe.each([
  { service: 'SeaweedFS', need: 's3', start: () => startS3Server({ volumeMib: 512 }) },
  { service: 'MinIO', need: 'minio', start: startMinio },
] as const)('three members with $service', ({ need, start }) => {
  it(
    'keep all content through a move, the loss of the journal and that of all disks',
    { ...needs(need), timeout: 1_800_000 },
    async () => {
      await using first: S3Server = await start();
      await using second: S3Server = await start();
      const cluster = await TestCluster.start({ size: 3, flags: FLAGS });
      onTestFinished(() => cluster.close());
      const QUORATE_TOKEN = await cluster.adminToken();
      const quorate = async (at: NodeProcess | null, args: readonly string[], env = {}): Promise<string> => {
        const address = at === null ? {} : { QUORATE_URL: (await at.requireFile()).http, QUORATE_TOKEN };
        const { code, stdout, stderr } = await startHere(args, { ...address, ...env }).ended;
        expect(code, stdout + stderr).toBe(0);
        return stdout;
      };
      const hashes: string[] = [];
      let client = await cluster.client(...cluster.nodes);
      await quorate(cluster.node(0), ['storage', 'set', FIRST], first.env);
      await forEachAtOnce(SIZES, 2, async (size) => hashes.push(await storeNamed(client, size)));

      await quorate(cluster.node(1), ['storage', 'set', SECOND, '--move'], second.env);
      const isMoving = async (): Promise<boolean> => (await client.cluster.get()).bucket?.movingFrom !== undefined;
      const movedFrom = performance.now();
      let rounds = 0;
      for (; await isMoving(); rounds += 1) {
        const { api } = cluster.node(rounds % 3);
        const job = await api.submit({ command: ['sh', '-c', 'head -c 100000 /dev/urandom > out'], outputs: ['out'] });
        hashes.push(await storeNamed(client, SIZES.at(rounds % 2 === 0 ? 0 : -1) ?? 0));
        await expectIntact(client, hashes.slice(rounds, rounds + 1));
        expect(await api.waitFinal(job.id)).toMatchObject({ state: 'succeeded' });
      }
      console.log(
        `the move took ${Math.round((performance.now() - movedFrom) / 1000)} s, beside ${rounds} jobs and uploads`,
      );
      await first[Symbol.asyncDispose]();
      await expectIntact(client, hashes);

      await Promise.all(cluster.nodes.map((node) => node.killMachine()));
      const bucket = await connectBucket({ address: SECOND, env: second.env });
      for (const { key } of await Array.fromAsync(bucket.list('')))
        if (key.includes('/catalog/')) await bucket.delete(key);
      for (const { dataDir } of cluster.nodes) await rm(join(dataDir, 'blobs', 'catalog'), { recursive: true });
      await Promise.all(cluster.nodes.map((node) => cluster.restart(node)));
      client = await cluster.client(...cluster.nodes);
      await untilUploaded(client);
      await expectIntact(client, hashes);
      await quorate(cluster.node(2), ['storage', 'verify']);

      const backup = join(cluster.folder, 'state.backup');
      await quorate(cluster.node(0), ['backup', backup]);
      hashes.push(await storeNamed(client, KIB));
      await untilUploaded(client);
      await Promise.all(cluster.nodes.map((node) => node.killMachine()));
      for (const { dataDir } of cluster.nodes) await rm(dataDir, { recursive: true });
      const restored = new NodeProcess({ name: 'restored', folder: join(cluster.folder, 'restored') });
      onTestFinished(() => restored.destroy());
      restored.token = QUORATE_TOKEN;
      await quorate(null, ['restore', backup, '--data', restored.dataDir, '--adopt-bucket'], second.env);
      await restored.start('up', [...ANY_PORT, ...FLAGS]);
      await expectIntact(
        new QuorateClient({ urls: [(await restored.requireFile()).http], token: QUORATE_TOKEN }),
        hashes,
      );
      expect(await quorate(restored, ['storage', 'verify', '--read'])).toMatch(/^lost +0 blobs$/m);
    },
  );
});

/** Stores a new blob as lasting content, and returns its hash. */
async function storeNamed(client: QuorateClient, size: number): Promise<string> {
  const bytes = randomBytes(size);
  const { hash } = digestOf(bytes);
  await client.blobs.put(hash, () => bytes);
  await client.names.set({ space: 'release', name: hash, digest: `sha256:${hash}`, content: 'blob' });
  return hash;
}

async function expectIntact(client: QuorateClient, hashes: readonly string[]): Promise<void> {
  await forEachAtOnce(hashes, 4, async (hash) => {
    expect(digestOf(Buffer.concat(await Array.fromAsync(await client.blobs.get(hash)))).hash).toBe(hash);
  });
}

async function untilUploaded(client: QuorateClient): Promise<void> {
  const since = new Date().toISOString();
  const isUploaded = async (): Promise<true | null> =>
    (await client.storage.get()).members.every(({ bucket }) => (bucket?.uploadedUntil ?? '') > since) || null;
  await waitUntil('the uploads', isUploaded, PATIENT);
}
