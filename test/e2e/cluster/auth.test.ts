import { hash } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { leakToken } from '../../support/nodes/leak-token.ts';
import { expectStatus, type NodeApi } from '../../support/nodes/node-api.ts';
import { NodeProcess } from '../../support/nodes/node-process.ts';
import { makeTempFolder, type TempFolder } from '../../support/temp-folder.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { needs } from '../../support/needs/needs.ts';

const GUARDED = [
  ['GET', '/v1/jobs'],
  ['POST', '/v1/jobs'],
  ['POST', '/v1/jobs/batch'],
  ['GET', '/v1/jobs/018f0000-0000-7000-8000-000000000000'],
  ['GET', '/v1/jobs/018f0000-0000-7000-8000-000000000000/logs'],
  ['POST', '/v1/jobs/018f0000-0000-7000-8000-000000000000/cancel'],
  ['GET', '/v1/runners'],
  ['GET', '/v1/cluster'],
  ['GET', '/v1/tokens'],
  ['POST', '/v1/tokens'],
  ['GET', '/metrics'],
] as const;

const JSON_TYPE = { 'content-type': 'application/json' };

/** Uploads an input, runs a child with it and with a secret, and reads what the child has produced. */
const DISTRIBUTE = `
echo "$QUORATE_ACCESS"
mkdir in; echo input > in/file; cd in
id=$(quorate submit --cpu 0 --input . --secret KEY --output copy -- sh -c 'test -n "$KEY" && cp file copy')
quorate wait "$id" >&2
quorate get "$id" copy`;

describe('a node started with up', () => {
  const cluster = useCluster({ size: 1 });

  it.each(GUARDED)('refuses %s %s without a token', async (method, path) => {
    const anonymous = await cluster().node(0).withToken(null);
    const answer = await anonymous.http.send(method, path, { body: '{}' });
    expect(answer.status, answer.text).toBe(401);
    expect(answer.json<{ code: string }>().code).toBe('unauthenticated');
    anonymous.close();
  });

  it('refuses a token that it never issued', async () => {
    const admin = await cluster().adminToken();
    const forged = `${admin.slice(0, -1)}${admin.endsWith('a') ? 'b' : 'a'}`;
    const stranger = await cluster().node(0).withToken(forged);
    expect((await stranger.http.get('/v1/jobs')).status).toBe(401);
    stranger.close();
  });

  it('answers health checks without a token', async () => {
    const anonymous = await cluster().node(0).withToken(null);
    expect((await anonymous.http.get('/healthz')).status).toBe(200);
    expect((await anonymous.http.get('/readyz')).status).toBe(200);
    anonymous.close();
  });

  it('refuses a forged Host and a foreign Origin', async () => {
    const { http } = cluster().node(0).api;
    const spec = { command: ['true'] };
    expect((await http.post('/v1/jobs', spec, { headers: { host: 'evil.example' } })).status).toBe(403);
    expect((await http.post('/v1/jobs', spec, { headers: { origin: 'http://evil.example' } })).status).toBe(403);
  });

  it('issues a new admin token to anyone who can read its data folder', async () => {
    const { dataDir } = cluster().node(0);
    const recovered = await runQuorate(['token', 'recover', '--data', dataDir, '--json']);
    expect(recovered.code, recovered.stderr).toBe(0);
    const { token } = JSON.parse(recovered.stdout) as { readonly token: string };
    const admin = await cluster().node(0).withToken(token);
    expect((await admin.http.get('/v1/tokens')).text).toContain('"recovered"');
    admin.close();
  });

  it('keeps its tokens in files that only the owner can read', async () => {
    for (const name of ['admin.token', 'join.token']) {
      expect((await stat(join(cluster().node(0).dataDir, name))).mode & 0o777).toBe(0o600);
    }
  });

  async function connect(token: string): Promise<NodeApi> {
    const api = await cluster().node(0).withToken(token);
    onTestFinished(() => api.close());
    return api;
  }

  async function teamOf(project: string): Promise<NodeApi> {
    return await connect(await cluster().node(0).api.teamToken(project));
  }

  async function leak(submitter: NodeApi, spec: object) {
    const { id, token } = await leakToken(submitter, spec);
    return { id, token, api: await connect(token) };
  }

  it('lets a job of a team hand files to a child, if it has asked for access', needs('sandboxes'), async () => {
    const team = await teamOf('team-a');
    await team.http.post('/v1/secrets', { name: 'KEY', value: 'a long value' });
    const spec = { command: ['sh', '-ec', DISTRIBUTE], commandLine: true, isolation: 'sandbox', resources: { cpu: 0 } };
    const plain = await team.submit(spec);
    const asking = await team.submit({ ...spec, access: 'project' });
    expect((await team.waitFinal(asking.id)).state, await team.logs(asking.id, 'stream=stderr')).toBe('succeeded');
    expect(await team.logs(asking.id, 'stream=stdout')).toBe('project\ninput\n');
    expect((await team.waitFinal(plain.id)).state).toBe('failed');
    expect(await team.logs(plain.id, 'stream=stderr')).toContain('"access": "project"');
  });

  it('charges what a job stores and requests to its project, and to no other', async () => {
    const { api: admin } = cluster().node(0);
    const setLimits = (limits: object) =>
      admin.http.send('PUT', '/v1/projects/team-d', { body: JSON.stringify({ limits }), headers: JSON_TYPE });
    expectStatus(await setLimits({ storage: 2500 }), 200);
    const job = await leak(admin, { project: 'team-d', access: 'project' });
    const store = async ({ http }: NodeApi, name: string) => {
      const body = name.repeat(1000);
      const hex = hash('sha256', body);
      await http.send('PUT', `/v1/blobs/sha256/${hex}`, { body });
      return await http.post('/v1/names', { space: 'files', name, digest: `sha256:${hex}`, content: 'blob' });
    };
    for (const name of ['a', 'b']) expectStatus(await store(job.api, name), 201);
    expect((await store(job.api, 'c')).text).toMatch(/storageFull.*team-d/);
    const upload = (project: string) => job.api.http.send('POST', `/v2/${project}/app/blobs/uploads/`, {});
    expect((await upload('team-d')).status).toBe(202);
    expect((await upload('team-e')).status).toBe(403);

    expectStatus(await setLimits({ requests: 1 }), 200);
    const answers = await Promise.all(Array.from({ length: 50 }, () => job.api.http.get('/v1/secrets')));
    expect(answers.map(({ status }) => status)).toContain(429);
    expectStatus(await store(await teamOf('team-e'), 'c'), 201);
    await admin.cancel(job.id);
  });

  it('limits the leaked token of a job to its descendants, its project and its attempt', async () => {
    const { api: admin } = cluster().node(0);
    const team = await teamOf('team-b');
    const strangers = await teamOf('team-c');
    const job = await leak(admin, { project: 'team-b', access: 'project' });
    const neighbour = await leak(team, { env: { HIDDEN: 'x' } });
    const stranger = await leak(strangers, {});
    const child = await leak(job.api, {});
    const grandchild = await leak(child.api, {});
    const adopted = await leak(admin, { project: 'team-b', parent: job.id });
    const statuses = (...paths: string[]) =>
      Promise.all(paths.map(async (path) => (await job.api.http.get(path)).status));
    const partsOf = (id: string) => [`/v1/jobs/${id}`, `/v1/jobs/${id}/logs`, `/v1/jobs?parent=${id}`];

    expect(await statuses(...partsOf(grandchild.id), '/v1/secrets', '/v1/groups')).toEqual(Array(5).fill(200));
    const closed = ['/v1/tokens', '/v1/schedules', '/v1/runners', '/v1/stats', '/v1/queues', '/v1/audit'];
    expect(await statuses(...partsOf(neighbour.id), ...partsOf(stranger.id), ...closed)).toEqual(Array(12).fill(403));
    expect((await job.api.jobs('')).items.map(({ id }) => id).toSorted()).toEqual([child.id, adopted.id].toSorted());

    // As a job without access, it can follow its own children in another project, and sees nothing else there.
    const elsewhere = await job.api.submit({ command: ['true'], project: 'team-c', resources: { cpu: 0 } });
    expect((await job.api.waitFinal(elsewhere.id)).state).toBe('succeeded');
    expect(await statuses(...partsOf(elsewhere.id))).toEqual([200, 200, 200]);
    expect((await job.api.jobs(`parent=${job.id}`)).items.map(({ id }) => id)).toContain(elsewhere.id);
    expectStatus(await strangers.http.post('/v1/groups', { name: 'of strangers' }), 201);
    expect((await job.api.http.get('/v1/groups')).text).not.toContain('of strangers');
    const asking = await job.api.http.post('/v1/jobs', { command: ['true'], project: 'team-c', access: 'project' });
    expect(asking.status).toBe(403);

    const { http } = await cluster().node(0).requireFile();
    const env = { QUORATE_URL: `http://${http}`, QUORATE_TOKEN: job.token };
    const execs = await Promise.all(
      [grandchild, neighbour, adopted].map(({ id }) => runQuorate(['exec', id, '--', 'echo', 'inside'], { env })),
    );
    expect(
      execs.map(({ stdout }) => stdout),
      execs[0]?.stderr,
    ).toEqual(['inside\n', '', '']);

    for (const { id } of [job, neighbour, stranger]) await admin.cancel(id);
    await admin.waitFinal(job.id);
    expect(await statuses('/v1/secrets')).toEqual([401]);
  });
});

describe('quorate dev', () => {
  let temp: TempFolder | null = null;
  let node: NodeProcess | null = null;

  afterEach(async () => {
    node?.destroy();
    await temp?.remove();
  });

  it('refuses to listen without authentication on a non-loopback address', async () => {
    temp = await makeTempFolder('open');
    node = new NodeProcess({ name: 'open', folder: join(temp.path, 'open') });
    await node.launch('dev', ['--http', '0.0.0.0:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0']);
    const { code } = await node.ended();
    expect(code).not.toBe(0);
    expect(node.logTail()).toMatch(/\(forbidden\)/);
  });
});
