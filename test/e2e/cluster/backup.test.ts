import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import type { CreatedToken } from '../../../src/api/views/views.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { expectStatus } from '../../support/nodes/node-api.ts';
import { NodeProcess } from '../../support/nodes/node-process.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

const ANY_PORT = ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0'];
/** On a slow machine, a lease that expires would add an attempt. */
const LEASE = ['--runner-lease', '10m'];

describe('a backup of a running cluster', () => {
  const cluster = useCluster({ size: 2, flags: LEASE });
  const restored: NodeProcess[] = [];

  afterEach(() => restored.forEach((node) => node.destroy()));

  it('restores as a new cluster of one with all jobs; running attempts are lost and retried by their policy', async () => {
    const first = cluster().node(0);
    const other = cluster().node(1);
    const done = await first.api.submit({ command: ['sh', '-c', 'seq 2000; echo output > file'], outputs: ['file'] });
    const rootDigest = (await first.api.waitFinal(done.id)).attempts[0]?.outputs?.rootDigest ?? '';
    const cache = { space: 'cache', project: 'default', name: 'key', digest: rootDigest, content: 'tree' };
    expect((await first.api.http.post('/v1/names', cache)).status).toBeLessThan(300);
    const withInputs = await first.api.submit({
      command: ['sleep', '600'],
      resources: { cpu: 0 },
      inputs: { rootDigest },
    });
    const again = await first.api.submit({ command: ['sleep', '600'], name: 'again' });
    const once = await first.api.submit({ command: ['sleep', '600'], name: 'once', retry: 'never' });
    await waitUntil('both to run', async () => {
      const jobs = await Promise.all([again, once].map(({ id }) => first.api.job(id)));
      return jobs.every(({ state }) => state === 'running') ? true : null;
    });
    const nightly = { name: 'nightly', cron: '0 2 * * *', timeZone: 'Asia/Tokyo', spec: { command: ['true'] } };
    expectStatus(await other.api.http.post('/v1/schedules', nightly), 201);
    const file = join(cluster().folder, 'quorate.backup');
    const made = await quorate(other, ['backup', file, '--json']);
    expect(made.code, made.stderr).toBe(0);
    expect(JSON.parse(made.stdout)).toMatchObject({ file, records: expect.any(Number) });
    expect((await stat(file)).mode & 0o777).toBe(0o600);
    const late = await first.api.submit({ command: ['true'], name: 'after the backup' });
    expect(await quorate(other, ['backup', file])).toMatchObject({
      code: 4,
      stderr: expect.stringMatching(/conflict/),
    });

    const node = new NodeProcess({ name: 'restored', folder: join(cluster().folder, 'restored') });
    restored.push(node);
    const restore = await runQuorate(['restore', file, '--data', node.dataDir, '--json']);
    expect(restore.code, restore.stderr).toBe(0);
    const { clusterId, nodeId } = JSON.parse(restore.stdout) as { clusterId: string; nodeId: string };
    node.token = await cluster().adminToken();
    await node.start('up', [...ANY_PORT, ...LEASE]);

    const view = await node.api.cluster();
    expect(view).toMatchObject({ clusterId, members: [{ id: nodeId, role: 'voter' }] });
    expect(clusterId).not.toBe((await first.api.cluster()).clusterId);
    const jobs = new Map((await node.api.jobs('limit=50')).items.map((job) => [job.id, job]));
    expect(jobs.get(done.id)?.state).toBe('succeeded');
    expect(jobs.get(again.id)?.attempts[0]).toMatchObject({ attempt: 1, state: 'lost' });
    expect(jobs.get(once.id)).toMatchObject({ state: 'lost' });
    expect(jobs.has(late.id)).toBe(false);
    expect(jobs.get(withInputs.id)).toMatchObject({
      state: 'expired',
      reason: expect.stringMatching(/inputs.*backup/),
    });
    const read = async (path: string, status: number) => expectStatus(await node.api.http.get(path), status).json();
    expect(await read('/v1/names?space=cache&project=default', 200)).toMatchObject({ items: [] });
    expect(await read('/v1/projects/default', 200)).toMatchObject({ stored: { files: 0, logs: 0 } });
    const notInBackup = { detail: expect.stringMatching(/not in the restored backup/) };
    expect(await read(`/v1/jobs/${done.id}/outputs`, 410)).toMatchObject(notInBackup);
    expect((await node.api.http.get(`/v1/jobs/${done.id}/logs`)).json()).toMatchObject(notInBackup);
    const schedule = expectStatus(await node.api.http.get('/v1/schedules/nightly'), 200).json();
    expect(schedule).toMatchObject({ ...nightly, state: 'active', next: expect.arrayContaining([expect.any(String)]) });
    await waitUntil('the job that ran to run here', async () => {
      const job = await node.api.job(again.id);
      return job.state === 'running' && job.attempts[1]?.runner === nodeId ? true : null;
    });
    expect((await node.api.runners()).map(({ id }) => id)).toEqual([nodeId]);
    expect((await first.api.job(again.id)).attempts).toHaveLength(1);
  });

  it('is refused when one byte is changed, and leaves no folder behind', async () => {
    const file = join(cluster().folder, 'other.backup');
    expect((await quorate(cluster().node(0), ['backup', file])).code).toBe(0);
    const bytes = await readFile(file);
    for (const at of [0, 20, Math.floor(bytes.length / 2), bytes.length - 1]) {
      const changed = Buffer.from(bytes);
      changed[at] = (changed[at] ?? 0) ^ 1;
      await writeFile(file, changed);
      const restore = await runQuorate(['restore', file, '--data', join(cluster().folder, 'never')]);
      expect(restore).toMatchObject({ code: 1, stderr: expect.stringMatching(/\(corrupt\)/) });
    }
    expect((await readdir(cluster().folder)).filter((name) => name.startsWith('never'))).toEqual([]);
  });

  it('needs the scope admin', async () => {
    const answer = await cluster()
      .node(0)
      .api.http.post('/v1/tokens', {
        name: 'operator',
        scopes: ['cluster:write', 'jobs:read', 'tokens:write'],
      });
    const { token } = expectStatus(answer, 201).json<CreatedToken>();
    const api = await cluster().node(0).withToken(token);
    expectStatus(await api.http.get('/v1/cluster/backup'), 403);
  });

  async function quorate(node: NodeProcess, args: readonly string[]) {
    const { http } = await node.requireFile();
    return runQuorate(args, {
      env: { QUORATE_URL: `http://${http}`, QUORATE_TOKEN: await cluster().adminToken() },
    });
  }
});
