import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { ClusterView, RunnerView } from '../../../src/api/views/views.ts';
import { answerJson, JOB_ID } from '../../support/command-line/fake-api.ts';
import { useCommandLine } from './use-command-line.ts';

const cli = useCommandLine();
const N3 = '12D3KooW'.padEnd(52, '3');

describe('quorate runners, cluster, token, blob', () => {
  const resources = { cpu: 4, memory: 2 ** 33, gpu: 0, disk: 0, custom: {} };
  const runner: RunnerView = {
    id: 'r1',
    incarnation: 'i',
    total: resources,
    free: { ...resources, cpu: 1.5 },
    labels: { os: 'linux' },
    state: 'draining',
    running: [JOB_ID],
    load: null,
  };
  const rest = {
    version: '0.1.0',
    wish: null,
    commitIndex: null,
    appliedIndex: null,
    lag: null,
    lastSeen: null,
  };
  const cluster: ClusterView = {
    clusterId: 'c1',
    node: 'n1',
    leader: 'n2',
    term: 3,
    commitIndex: 9,
    appliedIndex: 8,
    members: [
      { id: 'n1', role: 'voter', addresses: ['/ip4/1'], http: 'http://a', health: 'alive', ...rest, lag: 7 },
      { id: 'n2', role: 'voter', addresses: [], http: null, health: 'unreachable', ...rest, wish: 'leave' },
    ],
    faultTolerance: 0,
    warnings: [{ code: 'quorumAtRisk', detail: 'one more and it stops', member: null }],
    settings: { voters: 5, replaceDeadAfter: '10m' },
  };

  it('lists runners with their free resources, and drains one', async () => {
    cli.api.handler = ({ method }, response) => answerJson(response, method === 'GET' ? { items: [runner] } : runner);
    expect((await cli.quorate(['runners'])).stdout).toMatch(/r1 +draining +1 +1\.5 of 4 +8GiB of 8GiB +os=linux/);
    expect((await cli.quorate(['drain', 'r1'])).stdout).toBe('r1 draining, 1 job running\n');
    expect(cli.api.requests.at(-1)).toMatchObject({ method: 'POST', path: '/v1/runners/r1/drain' });
  });

  it.each([
    [{ running: [] }, '1m', 0, /^$/],
    [{}, '1ms', 1, /still has 1 job after 1ms \(timedOut\)/],
    [{ state: 'ready', running: [] }, '1m', 1, /no longer draining/],
    [{ state: 'lost', running: [] }, '1m', 1, /was lost with its jobs/],
  ])('waits for a draining runner that becomes %j', async (later, timeout, code, message) => {
    cli.api.handler = ({ method }, response) =>
      answerJson(response, method === 'GET' ? { items: [{ ...runner, ...later }] } : runner);
    const result = await cli.quorate(['drain', 'r1', '--wait', '--timeout', timeout]);
    expect(result).toMatchObject({ code, stderr: expect.stringMatching(message) as string });
  });

  it('shows the members and the leader', async () => {
    cli.api.handler = (_request, response) => answerJson(response, cluster);
    const { stdout } = await cli.quorate(['cluster']);
    expect(stdout).toMatch(/leader +n2/);
    expect(stdout).toMatch(/n2 +voter +leader, leaving +unreachable +\? +\? +\? +\?/);
    expect(stdout).toMatch(/n1 +voter +alive +\? +\? +7 /);
    expect(stdout).toContain('2 of 5 desired; dead voters are replaced: after 10m');
    expect(stdout).toContain('warning: one more and it stops (quorumAtRisk)');
    expect(JSON.parse((await cli.quorate(['cluster', 'status', '--json', '--stale'])).stdout)).toEqual(cluster);
    expect(cli.api.requests.map(({ query }) => query.get('consistency'))).toEqual(['linearizable', 'stale']);
  });

  it.each([
    [['add', N3], 'POST', '/v1/cluster/members', { id: N3, role: 'voter' }],
    [['demote', N3], 'POST', '/v1/cluster/members', { id: N3, role: 'learner', force: false }],
    [['demote', N3, '--force'], 'POST', '/v1/cluster/members', { id: N3, role: 'learner', force: true }],
    [['release', N3], 'POST', '/v1/cluster/members', { id: N3, role: 'automatic' }],
    [['remove', N3], 'DELETE', `/v1/cluster/members/${N3}`, null],
    [['set', '--voters', '5'], 'PUT', '/v1/cluster/settings', { voters: 5 }],
    [['set', '--replace-dead-after', '10m'], 'PUT', '/v1/cluster/settings', { replaceDeadAfter: '10m' }],
    [['set', '--upgrade-after', 'never'], 'PUT', '/v1/cluster/settings', { upgradeAfter: 'never' }],
    [['set', '--issuer-url', 'none'], 'PUT', '/v1/cluster/settings', { issuerUrl: null }],
    [['upgrade'], 'POST', '/v1/cluster/upgrade', null],
    [['transfer', N3], 'POST', '/v1/cluster/transfer', { to: N3 }],
  ] as const)('cluster %j asks for it', async (args, method, path, body) => {
    cli.api.handler = (_request, response) => answerJson(response, cluster);
    expect((await cli.quorate(['cluster', ...args])).code).toBe(0);
    expect(cli.api.requests[0]).toMatchObject({ method, path, body: body === null ? '' : JSON.stringify(body) });
  });

  it('names the other nodes when the contacted one is removed', async () => {
    cli.api.handler = ({ path }, response) =>
      answerJson(response, path === '/v1/runners' ? { items: [] } : { ...cluster, node: 'n2' });
    const stderr = expect.stringContaining('Use another: --url http://a');
    expect(await cli.quorate(['cluster', 'remove', 'n2'])).toEqual({ code: 0, stdout: '', stderr });
    expect(JSON.parse((await cli.quorate(['cluster', 'remove', 'n2', '--json'])).stdout)).toMatchObject({ node: 'n2' });
    expect((await cli.quorate(['cluster', 'remove', 'n1'])).stderr).toBe('');
  });

  it('forces a removal only with --force', async () => {
    cli.api.handler = (_request, response) => answerJson(response, cluster);
    await cli.quorate(['cluster', 'remove', N3]);
    await cli.quorate(['cluster', 'remove', N3, '--force']);
    expect(cli.api.requests.map(({ query }) => query.get('force'))).toEqual([null, 'true']);
  });

  it('invites a new machine with the command alone on standard output', async () => {
    const command = 'quorate up --join qj1_x';
    const invitation = { token: 'qj1_x', uses: 1, expiresAt: 'then', command };
    cli.api.handler = (_request, response) => answerJson(response, invitation, 201);
    const invited = await cli.quorate(['cluster', 'add', '--ttl', '2h']);
    expect(invited).toMatchObject({ code: 0, stdout: `${command}\n` });
    expect(invited.stderr).toContain('--p2p ADDRESS:8751');
    expect(JSON.parse(cli.api.requests[0]!.body)).toEqual({ ttl: '2h' });
  });

  it.each([
    ['an even number of voters', ['set', '--voters', '4']],
    ['nothing to set', ['set']],
    ['a --ttl for a member', ['add', N3, '--ttl', '1h']],
  ])('cluster rejects %s', async (_what, args) => {
    expect((await cli.quorate(['cluster', ...args])).code).toBe(2);
    expect(cli.api.requests).toHaveLength(0);
  });

  it.each(['quorumAtRisk', 'memberBehind', 'memberUnreachable', 'notVoter', 'enoughVoters'])(
    'suggests what to do after %s',
    async (code) => {
      const problem = { type: 'about:blank', title: 'Conflict', status: 409, code, detail: 'no' };
      cli.api.handler = (_request, response) => answerJson(response, problem, 409);
      const refused = await cli.quorate(['cluster', 'transfer', N3]);
      expect(refused).toMatchObject({ code: 4, stderr: expect.stringMatching(/next: .*quorate cluster/) });
    },
  );

  it('prints a token alone on standard output', async () => {
    cli.api.handler = ({ path, body }, response) => {
      const join = path.endsWith('/join');
      const { uses } = JSON.parse(body) as { uses?: number };
      answerJson(response, join ? { token: 'qj1_x', uses, expiresAt: 'then' } : { token: 'qt_x' }, 201);
    };
    const joining = await cli.quorate(['token', 'create', '--join', '--uses', '3', '--ttl', '2h']);
    expect(joining).toMatchObject({ code: 0, stdout: 'qj1_x\n' });
    expect(joining.stderr).toContain('quorate up --join');
    const args = ['token', 'create', '--name', 'ci', '--scope', 'jobs:write', '--scope', 'jobs:read', '--ttl', '1d'];
    expect(await cli.quorate(args)).toEqual({ code: 0, stdout: 'qt_x\n', stderr: '' });
    expect(cli.api.requests.map(({ path, body }) => [path, JSON.parse(body) as unknown])).toEqual([
      ['/v1/tokens/join', { uses: 3, ttl: '2h' }],
      ['/v1/tokens', { name: 'ci', scopes: ['jobs:write', 'jobs:read'], ttl: '1d' }],
    ]);
  });

  it.each([
    ['no scope', ['create']],
    ['a scope that there is not', ['create', '--scope', 'everything']],
    ['uses of a token that nobody joins with', ['create', '--scope', 'admin', '--uses', '2']],
    ['a join token with scopes', ['create', '--join', '--scope', 'admin']],
    ['the rights of a client for runners', ['create', '--gitlab-runner', '--scope', 'admin']],
    ['tags for clients', ['create', '--scope', 'admin', '--tag', 'linux']],
    ['two pools for a runner', ['create', '--gitlab-runner', '--pool', 'a', '--pool', 'b']],
    ['no pool for workers', ['create', '--worker']],
    ['the rights of a client for workers', ['create', '--worker', '--pool', 'a', '--role', 'admin']],
  ])('creates no token with %s', async (_what, args) => {
    expect((await cli.quorate(['token', ...args])).code).toBe(2);
    expect(cli.api.requests).toHaveLength(0);
  });

  it('creates the token of a pool, and keeps it out of the standard error of scripts', async () => {
    cli.api.handler = (_request, response) => answerJson(response, { token: 'qt_x' }, 201);
    const flags = ['--worker', '--pool', 'ci', '--project', 'a', '--uses', '2'];
    const { stdout, stderr } = await cli.quorate(['token', 'create', ...flags]);
    expect(stdout).toBe('qt_x\n');
    expect(stderr).toEqual(expect.stringMatching(/quorate worker --url http\S+ --token TOKEN\n/));
    expect(JSON.parse(cli.api.requests[0]?.body ?? '').workers).toEqual({ pool: 'ci', projects: ['a'], uses: 2 });
  });

  it('creates tokens for gitlab-runner, whose tags become labels', async () => {
    cli.api.handler = (_request, response) => answerJson(response, { token: 'glrt-x' }, 201);
    const flags = ['--tag', 'linux', '--tag', 'zone=a=b', '--pool', 'ci', '--max-jobs', '3', '--wait', '1s'];
    const { code, stdout } = await cli.quorate(['token', 'create', '--gitlab-runner', ...flags]);
    expect(code).toBe(0);
    expect(stdout).toBe('glrt-x\n');
    const labels = { linux: 'yes', zone: 'a=b', pool: 'ci' };
    expect(JSON.parse(cli.api.requests[0]?.body ?? '')).toEqual({
      name: 'cli',
      runners: { protocol: 'gitlab', labels, maxJobs: 3, waitMs: 1000 },
    });
  });

  it('creates tokens with roles, in projects or in the whole cluster', async () => {
    cli.api.handler = (_request, response) => answerJson(response, { token: 'qt_x' }, 201);
    const create = async (...args: string[]) => (await cli.quorate(['token', 'create', ...args])).code;
    expect(await create('--role', 'operator')).toBe(0);
    expect(await create('--role', 'reader', '--project', 'a')).toBe(0);
    expect(cli.api.requests.map(({ body }) => JSON.parse(body))).toEqual([
      { name: 'cli', scopes: expect.arrayContaining(['cluster:write', 'jobs:read']) },
      { name: 'cli', grants: [{ projects: ['a'], scopes: ['jobs:read', 'blobs:read'] }] },
    ]);
    const limits = [
      '--queue',
      'ci',
      '--max-priority',
      '9',
      '--isolation',
      'image',
      '--image',
      'a/*',
      '--secret',
      'CI_*',
    ];
    expect(await create('--role', 'submitter', '--project', 'a', ...limits, '--pool', 'x', '--pool', 'y')).toBe(0);
    const { queues, priority, isolation, images, secrets, pools } = JSON.parse(cli.api.requests.at(-1)!.body).grants[0];
    expect(queues).toEqual(['ci']);
    expect(priority).toBe(9);
    expect(isolation).toEqual(['image']);
    expect(images).toEqual(['a/*']);
    expect(secrets).toEqual(['CI_*']);
    expect(pools).toEqual(['x', 'y']);
    expect(await create('--scope', 'admin', '--pool', 'x')).toBe(2);
    expect(await create('--role', 'reader')).toBe(2);
    expect(await create('--role', 'operator', '--project', 'a')).toBe(2);
  });

  it('says whether the token has a scope', async () => {
    cli.api.handler = ({ query }, response) => answerJson(response, { allowed: query.get('project') === 'mine' });
    expect(await cli.quorate(['auth', 'can-i', 'submit', '--project', 'mine'])).toMatchObject({
      code: 0,
      stdout: 'yes\n',
    });
    expect(await cli.quorate(['auth', 'can-i', 'secrets:write'])).toMatchObject({
      code: 1,
      stdout: 'no: this needs the scope secrets:write in the whole cluster\n',
    });
    expect(cli.api.requests.map(({ query }) => query.get('scope'))).toEqual(['jobs:write', 'secrets:write']);
    expect((await cli.quorate(['auth', 'can-i', 'fly'])).code).toBe(2);
  });

  it('lists and revokes tokens', async () => {
    const token = { id: '0123456789abcdef', name: 'ci', scopes: ['jobs:read'], expiresAt: null };
    cli.api.handler = ({ method }, response) =>
      method === 'GET' ? answerJson(response, { items: [token], nextCursor: null }) : response.writeHead(204).end();
    expect((await cli.quorate(['token', 'list'])).stdout).toMatch(/0123456789abcdef +ci +never +jobs:read/);
    expect(await cli.quorate(['token', 'revoke', '0123456789abcdef'])).toMatchObject({
      code: 0,
      stdout: '0123456789abcdef revoked\n',
    });
  });

  it('warns about what a revocation stops, or only lists it', async () => {
    const stops = { schedules: [{ project: 'a', name: 'nightly' }], gitlabConnections: ['gitlab'], runners: [] };
    cli.api.handler = ({ method }, response) =>
      method === 'GET' ? answerJson(response, stops) : response.writeHead(204).end();
    expect((await cli.quorate(['token', 'revoke', '0123456789abcdef', '--dry-run'])).stdout).toBe(
      'the schedule nightly of project a would stop\nthe connection gitlab to GitLab would stop\n',
    );
    expect(cli.api.requests.map(({ method }) => method)).toEqual(['GET']);
    const { stdout, stderr } = await cli.quorate(['token', 'revoke', '0123456789abcdef']);
    expect(stdout).toBe('0123456789abcdef revoked\n');
    expect(stderr).toMatch(/warning: the schedule nightly of project a has stopped.*\n.*connection gitlab/);
  });

  it('checks a token for one project in that project', async () => {
    cli.api.handler = ({ query }, response) =>
      answerJson(response, { allowed: query.get('project') === 'mine', defaultProject: 'mine' });
    expect(await cli.quorate(['auth', 'can-i', 'submit'])).toMatchObject({ code: 0, stdout: 'yes\n' });
    expect((await cli.quorate(['auth', 'can-i', 'cluster:read'])).stdout).toContain('in the whole cluster');
  });

  it('names the token as the cause of a download that was cut off', async () => {
    cli.api.handler = ({ path }, response) => {
      if (path === '/v1/tokens/can-i') {
        response.writeHead(401).end(JSON.stringify({ code: 'tokenExpired', detail: 'the token has expired' }));
      } else {
        response.writeHead(200, { 'content-length': 100 }).write('a part', () => response.destroy());
      }
    };
    const { code, stderr } = await cli.quorate(['blob', 'get', 'a'.repeat(64), '--token', 'qt_x']);
    expect(code === 0).toBe(false);
    expect(stderr).toEqual(expect.stringContaining('the token has expired'));
  });

  it('stores bytes under their hash and reads them back', async () => {
    const hash = createHash('sha256').update('content').digest('hex');
    cli.api.handler = ({ method }, response) => (method === 'PUT' ? answerJson(response, {}) : response.end('content'));
    expect(await cli.quorate(['blob', 'put', '-'], 'content')).toEqual({ code: 0, stdout: `${hash}\n`, stderr: '' });
    expect(cli.api.requests[0]).toMatchObject({ path: `/v1/blobs/sha256/${hash}`, body: 'content' });
    const file = join(cli.folder, 'out');
    expect((await cli.quorate(['blob', 'get', hash, '--output', file])).code).toBe(0);
    expect(await readFile(file, 'utf8')).toBe('content');
    expect((await cli.quorate(['blob', 'get', hash])).stdout).toBe('content');
  });

  it('shows the size of a blob, and reports a missing one', async () => {
    const hash = 'a'.repeat(64);
    cli.api.handler = ({ method }, response) =>
      response.writeHead(method === 'HEAD' ? 200 : 500, { 'content-length': '12' }).end();
    expect(await cli.quorate(['blob', 'stat', hash])).toEqual({ code: 0, stdout: '12\n', stderr: '' });
    expect(JSON.parse((await cli.quorate(['blob', 'stat', hash, '--json'])).stdout)).toEqual({ hash, size: 12 });
    cli.api.handler = (_request, response) => response.writeHead(404).end();
    const none = await cli.quorate(['blob', 'stat', hash]);
    expect(none.code).toBe(4);
    expect(none.stderr.includes('(notFound)')).toBe(true);
    expect((await cli.quorate(['blob', 'stat', 'x'])).code).toBe(2);
  });

  it('leaves no file behind when the bytes do not match the hash', async () => {
    cli.api.handler = (_request, response) => response.end('other');
    const result = await cli.quorate(['blob', 'get', 'a'.repeat(64), '-o', join(cli.folder, 'out')]);
    expect(result.code).toBe(4);
    expect(result.stderr).toContain('(hashMismatch)');
    expect(await readdir(cli.folder)).toEqual([]);
  });
});
