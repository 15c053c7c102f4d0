import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { connectBucket } from '../../../node/blobs/bucket/connect-bucket.ts';
import type { StorageView } from '../../../src/api/views/storage-view.ts';
import { STORAGE_ADDRESS, useBucketCluster } from '../../support/bucket/bucket-cluster.ts';
import { needs } from '../../support/needs/needs.ts';
import { waitUntil } from '../../support/wait-until.ts';

describe('the setting of a bucket', needs('s3'), () => {
  const site = useBucketCluster({ size: 1 });
  const output = async (...args: string[]): Promise<string> => (await site().quorate(args)).stdout;
  const storage = async (): Promise<StorageView> => JSON.parse(await output('storage', 'show', '--json'));

  it('is refused with a wrong key', async () => {
    const env = { ...site().s3Env, AWS_SECRET_ACCESS_KEY: 'wrong' };
    const { code, stderr } = await site().quorate(['storage', 'set', STORAGE_ADDRESS], env);
    expect(code).toBe(4);
    expect(stderr).toContain('SignatureDoesNotMatch');
    expect(await storage()).not.toHaveProperty('bucket');
  });

  it('moves existing content, and shows it', async () => {
    await output('blob', 'put', import.meta.filename);
    await site().setStorage(['--space', '1Gi']);
    await waitUntil('the upload', async () => (await storage()).bucket?.usage?.projects[0] ?? null);
    expect(await output('storage', 'show')).toMatch(/^bucket +s3:\/\/backups\/content\nspace +1GiB\n/);
    expect(await output('doctor', 'cluster')).toContain(`the content is kept in ${STORAGE_ADDRESS}`);
  });

  it('tries all operations without a warning, and deletes the object of that trial', async () => {
    const { proxy } = site();
    const from = proxy.requests.length;
    expect(await site().quorate(['storage', 'set', STORAGE_ADDRESS], site().s3Env)).toMatchObject({
      code: 0,
      stderr: '',
    });
    const trial = proxy.requests.slice(from).filter(({ path }) => path.includes('/trial/'));
    const operations = trial.map(({ method, query }) => [method, ...query.keys()].join(' '));
    expect(operations).toEqual(expect.arrayContaining(['PUT partNumber uploadId', 'POST uploadId', 'DELETE uploadId']));
    expect(operations.at(-1)).toBe('DELETE');
  });

  it('is verified, and names a job whose outputs are lost', async () => {
    const { cluster, s3Env } = site();
    const { api } = cluster.node(0);
    const { id } = await api.submit({ command: ['sh', '-c', 'seq 300000 > out'], outputs: ['out'] });
    await api.waitFinal(id);
    const since = new Date().toISOString();
    await waitUntil(
      'the upload',
      async () => ((await storage()).members[0]?.bucket?.uploadedUntil ?? '') > since || null,
    );
    expect(await site().quorate(['storage', 'verify', '--read'])).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^lost +0 blobs$/m),
    });

    const bucket = await connectBucket({ address: STORAGE_ADDRESS, env: s3Env });
    for (const { key, size } of await Array.fromAsync(bucket.list(''))) if (size > 1024 ** 2) await bucket.delete(key);
    await cluster.node(0).stop();
    await rm(join(cluster.node(0).dataDir, 'blobs'), { recursive: true });
    await cluster.restart(cluster.node(0));
    const { code, stdout } = await site().quorate(['storage', 'verify']);
    expect(stdout).toMatch(new RegExp(`^job +default +${id} +outputs$`, 'm'));
    expect(code).toBe(1);
  });

  it('refuses a space that lacks its unit', async () => {
    const { stderr } = await site().quorate(['storage', 'set', STORAGE_ADDRESS, '--space', '5'], site().s3Env);
    expect(stderr).toContain('must be at least 1GiB');
    expect((await storage()).bucket?.details?.spaceBytes).toBe(1024 ** 3);
  });

  it('refuses another prefix', async () => {
    const { stderr } = await site().quorate(['storage', 'set', `${STORAGE_ADDRESS}-2`], site().s3Env);
    expect(stderr).toContain('cannot be replaced');
  });

  it('outlasts a rotation of the cluster key and a restart, and a failure causes a warning', async () => {
    const { cluster, proxy } = site();
    const isWarning = async (): Promise<boolean> => (await output('cluster', 'status')).includes('(bucketFailing)');
    expect(await site().quorate(['cluster', 'rotate-key'])).toMatchObject({ code: 0 });
    await proxy.become('stopped');
    await cluster.node(0).stop();
    await cluster.restart(cluster.node(0));
    await waitUntil('the warning', async () => (await isWarning()) || null);
    expect(await output('storage', 'show')).toMatch(/^warning: at .*: the bucket has failed/m);
    await proxy.become('working');
    await waitUntil('the end of the warning', async () => !(await isWarning()) || null);
    expect((await storage()).members).toMatchObject([{ bucket: { failure: null } }]);
  });
});
