import { createHmac } from 'node:crypto';
import { createServer, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Gitea } from '../../support/forges/gitea.ts';
import { freePort } from '../../support/free-address.ts';
import { needs } from '../../support/needs/needs.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { CHECK, connectNew } from './connected.ts';

describe('a repository of Gitea', needs('gitea', 'sandboxes'), () => {
  const cluster = useCluster({ size: 1 });
  let gitea: Gitea;
  beforeAll(async () => {
    gitea = await Gitea.start();
    await cluster().untilOffered('sandbox');
  }, 120_000);
  afterAll(() => gitea.close());

  it('counts the revert of a failed push as a change, and names the previous push', async () => {
    const deploy = { script: 'echo "deploys after $CI_COMMIT_BEFORE_SHA"', rules: [{ changes: ['result'] }] };
    const repo = await connectNew(cluster(), gitea, 'reverts', { check: CHECK, deploy });
    expect(await repo.verdictOf(repo.push('release', { result: 'pass' }))).toBe('success');
    const bad = repo.push('release', { result: 'fail' });
    expect(await repo.verdictOf(bad)).toBe('failure');
    const reverted = repo.push('release', { result: 'pass' });
    expect(await repo.verdictOf(reverted)).toBe('success');
    expect(await repo.logOf(reverted)).toContain(`deploys after ${bad}`);
  });

  it('does not deploy an older commit after a newer one, unless a user retries that', async () => {
    const gate = { script: 'true', rules: [{ exists: ['slow'], when: 'manual' }], allow_failure: false };
    const deploy = { stage: 'deploy', script: 'echo deployed', environment: 'production' };
    const repo = await connectNew(cluster(), gitea, 'order', { gate, deploy });
    const older = repo.push('release', { slow: '' });
    const { id } = await waitUntil(
      'the gate',
      async () =>
        (await repo.client.pipelines.list({ commit: older })).items.find(({ status }) => status === 'manual') ?? null,
    );
    repo.copy.git('rm', 'slow');
    expect(await repo.verdictOf(repo.push('release', { quick: '' }))).toBe('success');
    const played = await repo.quorate(['pipeline', 'play', 'gate', id]);
    expect(played.stdout).toContain('has begun or waits to deploy to production');
    expect((await repo.quorate(['pipeline', 'retry', id])).stdout).toContain('retry the job by its name');
    const retried = await repo.quorate(['pipeline', 'retry', 'deploy', id]);
    expect(retried.stderr).toContain('the commit of this deployment is outdated');
    expect(retried.stdout).toContain('| deployed');
  });

  it('runs the jobs of a push whose delivery is lost before its pull request counts as tested', async () => {
    const title = { script: 'true', rules: [{ if: '$CI_PIPELINE_SOURCE == "merge_request_event"' }] };
    const repo = await connectNew(cluster(), gitea, 'unheard', { check: { script: 'grep pass result' }, title });
    const [hook] = await gitea.ask(`GET /repos/${repo.name}/hooks`);
    await gitea.ask(`PATCH /repos/${repo.name}/hooks/${hook.id}`, { events: ['pull_request'] });
    const commit = repo.push('change', { result: 'fail' });
    await waitUntil('the pull request', () =>
      gitea.ask(`POST /repos/${repo.name}/pulls`, { head: 'change', base: 'main', title: 'Change' }),
    );
    expect(await repo.verdictOf(commit)).toBe('failure');
  });

  it('ends a job that runs a branch as its pipeline ends', async () => {
    const repo = await connectNew(cluster(), gitea, 'nightly', { check: CHECK });
    const stateFor = async (result: string) => {
      await repo.verdictOf(repo.push('work', { result }));
      const command = ['quorate', 'repo', 'run', repo.name, 'work'];
      const { id } = await repo.client.jobs.submit({
        command,
        access: 'project',
        commandLine: true,
        resources: { cpu: 0 },
      });
      return (await repo.client.jobs.wait(id)).exitCode;
    };
    expect(await stateFor('fail')).toBe(1);
    expect(await stateFor('pass')).toBe(0);
  });

  it(
    'starts no pipeline for a run that is interrupted while it is prepared',
    { meta: { hasStuckJobs: true } },
    async () => {
      const repo = await connectNew(cluster(), gitea, 'regrets', { check: CHECK }, ['--constraint', 'absent == yes']);
      const run = repo.start(['repo', 'run', repo.name, 'main']);
      await waitUntil('the preparation', async () => (await repo.events()).find(({ job }) => job !== null) ?? null);
      run.interrupt();
      expect(await run.ended).toMatchObject({ code: 130, stderr: expect.stringContaining('the run was interrupted') });
      expect(await repo.events()).toContainEqual(
        expect.objectContaining({ cause: 'web', state: 'ignored', pipeline: null }),
      );
    },
  );

  it('includes projects of a forge whose address has a path, and that fails once', async () => {
    let fetches = -Infinity;
    const proxy = createServer((asked, answer) => {
      const { method, headers, url = '' } = asked;
      // The first fetch is that of the commit.
      if (url.includes('/info/refs') && (fetches += 1) === 2) return void answer.writeHead(502).end();
      if (!url.startsWith('/forge/')) return void answer.writeHead(404).end();
      const passed = request(gitea.url + url.slice('/forge'.length), { method, headers }, (answered) =>
        answered.pipe(answer.writeHead(answered.statusCode!, answered.headers)),
      );
      asked.pipe(passed).on('error', () => answer.destroy());
    });
    const forge = `http://127.0.0.1:${await freePort()}/forge`;
    proxy.listen(Number(new URL(forge).port), '127.0.0.1');
    onTestFinished(() => proxy.close().closeAllConnections());
    const repo = await connectNew(cluster(), gitea, 'below', { check: CHECK }, [], forge);
    const show = { script: 'echo "at $CI_SERVER_URL $CI_PROJECT_URL."' };
    await repo.verdictOf(repo.push('templates', { 'jobs.yml': JSON.stringify({ show }) }));
    fetches = 0;
    const include = { project: repo.name, ref: 'templates', file: 'jobs.yml' };
    const commit = repo.push('work', { '.gitlab-ci.yml': JSON.stringify({ include }) });
    expect(await repo.verdictOf(commit)).toBe('success');
    expect(await repo.logOf(commit)).toContain(`at ${forge} ${forge}/${repo.name}.`);
  });

  it('continues with the token that connects it again', async () => {
    const waiting = { script: 'true', when: 'manual', allow_failure: false };
    const repo = await connectNew(cluster(), gitea, 'owners', { waiting });
    const admin = await cluster().client(...cluster().nodes);
    const early = repo.push('early', { other: '' });
    await waitUntil('the pipeline', async () => (await admin.pipelines.list({ commit: early })).items[0] ?? null);
    const tokens = await admin.tokens.list();
    await admin.tokens.revoke(tokens.find(({ name }) => name === 'owners-maintainer')!.id);
    const late = repo.push('late', { '.gitlab-ci.yml': JSON.stringify({ check: CHECK }) });
    await waitUntil('the error', async () => (await gitea.statusesOf(repo.name, late))['quorate'] === 'error' || null);

    const { quorate, client } = await repo.withRole('maintainer');
    expect((await quorate(['repo', 'list', '--json'])).stdout).toContain('connect it again');
    await quorate(['repo', 'connect', `${gitea.url}/${repo.name}`, '--json'], `${await gitea.createToken('again')}\n`);
    await waitUntil(
      'the status',
      async () => (await gitea.statusesOf(repo.name, late))['quorate'] === 'success' || null,
    );
    const [repository] = (await client.call('GET /v1/repositories', {})).items;
    expect(repository).toMatchObject({ problem: null });
    expect((await client.pipelines.list({ commit: early })).items).toMatchObject([{ owner: repository!.owner }]);
  });

  it('prepares a push again while the server of an include of its child fails', async () => {
    let requests = 0;
    const server = createServer((_, response) => {
      requests += 1;
      response.writeHead(requests === 1 ? 503 : 200).end('inner: { script: "true" }');
    });
    const port = await freePort();
    server.listen(port, '127.0.0.1');
    onTestFinished(() => void server.close());
    const trigger = { include: { remote: `http://127.0.0.1:${port}/child.yml` }, strategy: 'depend' };
    const repo = await connectNew(cluster(), gitea, 'outage', { child: { trigger } });
    // A sandbox cannot reach the server.
    const admin = await cluster().client(...cluster().nodes);
    const connection = { project: 'outage', url: `${gitea.url}/${repo.name}`, clusterUrl: admin.url };
    const settings = { job: { isolation: 'process' } } as const;
    await admin.call('POST /v1/repositories', {
      body: { ...connection, token: await gitea.createToken('plain'), settings },
    });
    await admin.pipelines.changeSettings({ project: 'outage', allowIncludes: [`127.0.0.1:${port}`] });
    const commit = repo.push('work', { changed: '' });
    expect(await repo.verdictOf(commit), await repo.logOf(commit)).toBe('success');
    expect(requests).toBe(2);
  });

  it('fetches a private submodule, and reports a failure and its recovery', async () => {
    const variables = { GIT_SUBMODULE_STRATEGY: 'normal' };
    const repo = await connectNew(cluster(), gitea, 'parts', {
      check: { script: 'grep pass lib/result', variables, only: ['work'] },
    });
    await gitea.ask('POST /user/repos', { name: 'lib', private: true });
    const library = repo.push('main', {}, gitea.pushUrl('dev/lib'));
    const received: { body: string; headers: Record<string, string> }[] = [];
    const chat = createServer((request, response) => {
      void text(request).then((body) => {
        received.push({ body, headers: request.headers as Record<string, string> });
        return response.writeHead(received.length === 1 ? 503 : 200).end();
      });
    });
    const port = await freePort();
    chat.listen(port, '127.0.0.1');
    onTestFinished(() => void chat.close());
    const set = await repo.quorate(['pipeline', 'settings', '--notify', '--json'], `http://127.0.0.1:${port}/hidden\n`);
    expect(set.stdout).not.toContain('hidden');

    repo.copy.git('submodule', 'add', '--branch', 'main', gitea.pushUrl('dev/lib'), 'lib');
    const files = { '.gitmodules': '[submodule "lib"]\npath = lib\nurl = ../lib.git\n' };
    const unfetched = repo.push('work', files);
    expect(await repo.verdictOf(unfetched)).toBe('failure');
    expect(await repo.logOf(unfetched)).toContain('if it is private, connect its repository too');
    await repo.quorate(['repo', 'connect', `${gitea.url}/dev/lib`, '--json'], `${await gitea.createToken('lib')}\n`);
    expect(await repo.verdictOf(repo.push('work', { library }))).toBe('success');

    await waitUntil('the notifications', () => received.length === 3 || null);
    expect(received.map(({ headers }) => headers['quorate-event'])).toEqual(['failed', 'failed', 'recovered']);
    const { body, headers } = received[2]!;
    const key = Buffer.from(JSON.parse(set.stdout).signingKey.slice('whsec_'.length), 'base64');
    const signed = `${headers['webhook-id']}.${headers['webhook-timestamp']}.${body}`;
    expect(headers['webhook-signature']).toBe(`v1,${createHmac('sha256', key).update(signed).digest('base64')}`);

    const mistyped = { '.gitmodules': files['.gitmodules'].replace('../lib', '../dev/lib') };
    expect(await repo.verdictOf(repo.push('work', mistyped))).toBe('failure');
  });
});
