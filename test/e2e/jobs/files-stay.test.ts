import { createHash, randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Problem, ProjectView } from '../../../src/api/views/views.ts';
import { formatName } from '../../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../../src/content/cas/directory.ts';
import { IMAGE_TYPE } from '../../../src/content/images/manifest.ts';
import { digestOf } from '../../support/digest-of.ts';
import { NodeApi } from '../../support/nodes/node-api.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';

const MIB = 1024 * 1024;
const cluster = useCluster({ size: 1, flags: ['--blob-space', '8MiB'] });

async function put(bytes: Uint8Array<ArrayBuffer>, token?: string): Promise<number> {
  const { http } = await cluster().node(0).requireFile();
  const hash = createHash('sha256').update(bytes).digest('hex');
  const headers = { authorization: `Bearer ${token ?? (await cluster().adminToken())}` };
  return (await fetch(`http://${http}/v1/blobs/sha256/${hash}`, { method: 'PUT', headers, body: bytes })).status;
}

async function fill(blobs: number): Promise<void> {
  for (let at = 0; at < blobs; at += 1) expect(await put(new Uint8Array(randomBytes(MIB)))).toBe(201);
}

it('inputs of jobs are never evicted; outputs are evicted last and then reported as gone', async () => {
  const { api } = cluster().node(0);
  const leave = { command: ['sh', '-c', 'head -c 1048576 /dev/urandom > out'], outputs: ['out'] };
  const awaited = await api.submit(leave);
  const forgotten = await api.submit(leave);
  for (const { id } of [awaited, forgotten]) expect((await api.waitFinal(id)).state).toBe('succeeded');

  const input = new Uint8Array(randomBytes(MIB));
  const file = { name: 'in', digest: digestOf(input), executable: false, mode: null };
  const folder = encodeDirectory({ files: [file], directories: [], symlinks: [] });
  for (const bytes of [input, folder]) expect(await put(bytes)).toBe(201);
  const open = join(cluster().folder, 'open');
  const gate = await api.submit({ command: ['sh', '-c', `until [ -e ${open} ]; do sleep 0.1; done`] });
  const job = await api.submit({
    command: ['sh', '-c', 'cat in out | wc -c; sha256sum < in'],
    dependsOn: [{ job: gate.id }, { job: awaited.id }],
    inputs: { rootDigest: formatName(digestOf(folder)), outputsOf: [{ job: awaited.id }] },
  });

  await fill(16);
  const left = await api.http.get(`/v1/jobs/${forgotten.id}/outputs/out`, { headers: { range: 'bytes=0-1' } });
  expect(left.status).toBe(206);
  // What later jobs left is wanted for longer.
  const leaveMore = async (): Promise<void> => {
    for (let at = 0; at < 8; at += 1) await api.waitFinal((await api.submit(leave)).id);
  };
  await leaveMore();
  const gone = await api.http.get(`/v1/jobs/${forgotten.id}/outputs/out`);
  expect(gone.status).toBe(410);
  expect(gone.json<Problem>().code).toBe('gone');

  await writeFile(open, '');
  expect(await api.waitFinal(job.id)).toMatchObject({ state: 'succeeded' });
  expect(await api.logs(job.id)).toBe(`${2 * MIB}\n${file.digest.hash}  -\n`);

  // Now nobody needs them any more.
  await leaveMore();
  expect((await api.http.get(`/v1/jobs/${awaited.id}/outputs/out`)).status).toBe(410);
});

it('a team is charged for its inputs, and evicts no outputs of another team', async () => {
  const { api } = cluster().node(0);
  const { http } = await cluster().node(0).requireFile();
  const token = await api.teamToken('a');
  const team = new NodeApi(`http://${http}`, token);
  onTestFinished(() => team.close());
  const leave = { command: ['sh', '-c', 'head -c 1048576 /dev/urandom > out'], outputs: ['out'], isolation: 'process' };
  const other = await api.waitFinal((await api.submit({ ...leave, project: 'b', retention: '1h' })).id);
  for (let at = 0; at < 8; at += 1) await api.waitFinal((await team.submit({ ...leave, project: 'a' })).id);

  const submitWith = async (bytes: number) => {
    const input = new Uint8Array(randomBytes(bytes));
    const file = { name: 'in', digest: digestOf(input), executable: false, mode: null };
    const folder = encodeDirectory({ files: [file], directories: [], symlinks: [] });
    for (const blob of [input, folder]) expect(await put(blob, token)).toBe(201);
    const inputs = { rootDigest: formatName(digestOf(folder)) };
    const answer = await team.http.post('/v1/jobs', {
      command: ['true'],
      project: 'a',
      constraints: ['gpu == yes'],
      inputs,
    });
    return answer.status === 201 ? bytes + folder.length : answer.json<Problem>().limit;
  };
  const inputs = await submitWith(2 * MIB);
  expect((await team.http.get('/v1/projects/a')).json<ProjectView>().stored).toMatchObject({ inputs });
  await api.http.send('PUT', '/v1/projects/a', { body: JSON.stringify({ limits: { storage: '11MiB' } }) });
  expect(await submitWith(MIB)).toEqual({ name: 'storage', value: 11 * MIB });
  expect((await api.http.get(`/v1/jobs/${other.id}/outputs/out`)).status).toBe(200);
});

it('a team pushes three times the whole store to one tag, and its replaced images give way', async () => {
  const { http } = await cluster().node(0).requireFile();
  const authorization = `Bearer ${await cluster().node(0).api.teamToken('shop')}`;
  const ask = async (method: string, path: string, body: Buffer<ArrayBuffer> | null = null): Promise<number> => {
    const headers = { authorization, 'content-type': IMAGE_TYPE };
    const answer = await fetch(`http://${http}/v2/shop/app/${path}`, { method, headers, body });
    await answer.arrayBuffer();
    return answer.status;
  };
  const push = async (tag: string) => {
    const bytes = randomBytes(MIB / 2);
    const layer = formatName(digestOf(bytes));
    expect(await ask('POST', `blobs/uploads/?digest=${layer}`, bytes)).toBe(201);
    const manifest = Buffer.from(JSON.stringify({ schemaVersion: 2, layers: [{ digest: layer, size: bytes.length }] }));
    expect(await ask('PUT', `manifests/${tag}`, manifest)).toBe(201);
    return { layer, manifest: formatName(digestOf(manifest)) };
  };
  const release = await push('1.0');
  const oldest = await push('main');
  for (let pushes = 0; pushes < 48; pushes += 1) await push('main');
  expect(await ask('GET', `manifests/${oldest.manifest}`)).toBe(404);
  expect(await ask('GET', `blobs/${release.layer}`)).toBe(200);
});
