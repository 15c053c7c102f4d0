import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Gitea } from '../../support/forges/gitea.ts';
import { needs } from '../../support/needs/needs.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { CHECK, connectNew } from './connected.ts';

const KEY = { key: 'KEY', value: 'key-of-production', private: true, protected: true };

describe('a repository of Gitea', needs('gitea', 'sandboxes'), () => {
  const cluster = useCluster({ size: 1 });
  let gitea: Gitea;
  beforeAll(async () => {
    gitea = await Gitea.start();
    await cluster().untilOffered('sandbox');
  }, 120_000);
  afterAll(() => gitea.close());

  it('runs pushes, force pushes and tags, and nothing for a deleted branch', async () => {
    const show = { script: 'echo "is $CI_COMMIT_REF_NAME $(git rev-parse HEAD) $CI_JOB_URL"' };
    const repo = await connectNew(cluster(), gitea, 'pushes', { check: CHECK, show });
    const branch = 'a/$(id)%20#ü';
    const first = repo.push(branch, { result: 'fail' });
    expect(await repo.verdictOf(first)).toBe('failure');
    expect(await repo.verdictOf(first, 'quorate / show (push)')).toBe('success');
    expect(await repo.logOf(first)).toMatch(
      new RegExp(`is ${RegExp.escape(branch)} ${first} http.*/ui/pipelines/.*job=show`),
    );

    repo.copy.git('reset', '--hard', 'HEAD~');
    const forced = repo.push(branch, { other: '' });
    expect(await repo.verdictOf(forced)).toBe('success');
    repo.copy.git('tag', '--annotate', '--message', 'Release', 'v1');
    repo.copy.git('push', 'origin', 'v1', `:${branch}`);
    expect(await repo.verdictOf(forced, 'quorate / check (tag)')).toBe('success');
    await waitUntil('the deletion', async () =>
      (await repo.quorate(['repo', 'show', repo.name, '--json'])).stdout.match(/was deleted/),
    );
    const { items } = await repo.client.pipelines.list({ repository: repo.name });
    expect(items.filter(({ ref }) => ref !== 'main').map(({ ref }) => ref)).toEqual(['v1', branch, branch]);

    expect((await repo.quorate(['repo', 'run', repo.name, 'x'.repeat(240), '--json'])).stdout).toContain(
      'has no branch xxx',
    );
    const invalid = repo.push('broken', { '.gitlab-ci.yml': 'check: {scripd: x}' });
    expect(await repo.verdictOf(invalid)).toBe('error');
    const failed = (await repo.events()).find(({ commit }) => commit === invalid)!;
    expect(failed.reason).toContain('scripd');
    expect(JSON.parse((await repo.quorate(['repo', 'retry', failed.id, '--json'])).stdout).id).toBe(failed.id);
  });

  it('blocks the merge of a failing change, and gives protected variables only to the protected branch', async () => {
    const deploy = { script: 'echo "key: ${KEY:+given}."', environment: 'production' };
    const repo = await connectNew(cluster(), gitea, 'merges', { check: CHECK, deploy });
    await repo.client.pipelines.changeSettings({ project: 'merges', protectedBy: 'forge', setVariables: [KEY] });
    const rule = { rule_name: 'main', enable_status_check: true, status_check_contexts: ['quorate'] };
    await gitea.ask(`POST /repos/${repo.name}/branch_protections`, rule);
    const failing = repo.push('change', { result: 'fail' });
    await gitea.ask(`POST /repos/${repo.name}/pulls`, { head: 'change', base: 'main', title: '$(reboot) `x`' });
    expect(await repo.verdictOf(failing, 'quorate / check (pull request)')).toBe('failure');
    const merge = () => gitea.call(`POST /repos/${repo.name}/pulls/1/merge`, { Do: 'merge' });
    expect(await merge()).toMatchObject({ status: 405, body: { message: expect.stringMatching(/status checks/i) } });

    const repaired = repo.push('change', { result: 'pass again' });
    await waitUntil('the merge', async () => (await merge()).status === 200 || null, { timeoutMs: 120_000 });
    const { commit } = await gitea.ask(`GET /repos/${repo.name}/branches/main`);
    expect(await repo.verdictOf(commit.id)).toBe('success');
    expect(await repo.logOf(commit.id)).toContain('key: given.');
    const { items: deployments } = await repo.client.call('GET /v1/deployments', { query: { project: 'merges' } });
    expect(deployments).toMatchObject([{ environment: 'production', repository: repo.name }]);
    expect(await gitea.statusesOf(repo.name, repaired)).toMatchObject({ quorate: 'success' });

    const { quorate } = await repo.withRole('submitter');
    const claim = ['--variable', 'CI_COMMIT_REF_PROTECTED=true', '--cpu', '0.1', '--job', 'deploy'];
    expect((await quorate(['pipeline', 'run', '-C', repo.copy.path, ...claim])).stdout).toContain('key: .');
    expect((await quorate(['repo', 'run', repo.name, 'change'])).stdout).toContain('key: .');
    expect((await quorate(['repo', 'run', repo.name, 'main'])).stdout).toContain('key: given.');
    expect((await quorate(['repo', 'run', repo.name, 'main', '--variable', 'BASH_ENV=x'])).stderr).toContain(
      'maintainer',
    );
  });

  it('runs the commit of a fork only after its approval, and without secrets or a network', async () => {
    const repo = await connectNew(cluster(), gitea, 'forks', { check: CHECK }, ['--fork-network', 'none']);
    const setVariables = [{ ...KEY, protected: false }];
    await repo.client.pipelines.changeSettings({ project: 'forks', setVariables });
    await gitea.addUser('guest');
    await gitea.ask(`PUT /repos/${repo.name}/collaborators/guest`, { permission: 'read' });
    await gitea.ask(`POST /repos/${repo.name}/forks`, {}, 'guest');
    await repo.client.secrets.set({ name: 'OTHER' }, 'another secret');
    const script = [
      'test -z "$KEY"',
      'test "$CI_MERGE_REQUEST_PROJECT_ID" -eq "$CI_PROJECT_ID"',
      'test "$CI_MERGE_REQUEST_SOURCE_PROJECT_ID" -ne "$CI_PROJECT_ID"',
      'test -z "$(tail -n +2 /proc/net/route)"',
      '(quorate run --cpu 0 --image registry.invalid/app -- true 2>&1 || true) | grep "may be used here"',
      'if quorate run --cpu 0 --secret OTHER -- true; then exit 1; fi',
    ];
    const config = JSON.stringify({ check: { ...CHECK, script, cache: { paths: ['result'] } } });
    const pushAsGuest = (files: Record<string, string>) =>
      repo.push('main', files, gitea.pushUrl('guest/forks', 'guest'));
    const waiting = (commit: string) =>
      waitUntil(
        'the event',
        async () => (await repo.events()).find((one) => one.commit === commit && one.state === 'needsApproval') ?? null,
      );
    const reviewed = pushAsGuest({ reviewed: '' });
    await gitea.ask(`POST /repos/${repo.name}/pulls`, { head: 'guest:main', base: 'main', title: 'Help' }, 'guest');
    const first = await waiting(reviewed);
    const commit = pushAsGuest({ '.gitlab-ci.yml': config });
    const second = await waiting(commit);
    expect((await repo.quorate(['repo', 'approve', first.id])).stderr).toContain('has moved on');
    expect((await (await repo.withRole('submitter')).quorate(['repo', 'approve', second.id])).code).toBe(4);
    expect((await repo.client.pipelines.list({ commit })).items).toEqual([]);

    expect(JSON.parse((await repo.quorate(['repo', 'approve', second.id, '--json'])).stdout).commit).toBe(commit);
    expect(
      await repo.verdictOf(commit),
      await repo.logOf(commit).catch(async () => JSON.stringify(await repo.events())),
    ).toBe('success');
    expect(await repo.verdictOf(reviewed)).toBe('error');
    expect((await repo.client.pipelines.list({ commit })).items).toMatchObject([{ ref: 'main', fromFork: true }]);
    const caches = await Array.fromAsync(repo.client.names.list({ space: 'cache', project: 'forks' }));
    expect(caches.filter(({ name }) => name.includes('dev/forks'))).toEqual([]);
    const mirror = { key: `.repository-${repo.id} (protected)`, path: 'mirror', mode: 'resident' } as const;
    await expect(repo.client.jobs.submit({ command: ['true'], caches: [mirror] })).rejects.toThrow('only the cluster');
  });

  it('shows a pull request without jobs as untested, and supersedes a running pipeline', async () => {
    const slow = { script: 'grep pass result || sleep 600', interruptible: true, only: ['work'] };
    const repo = await connectNew(cluster(), gitea, 'empty', { slow });
    const untested = repo.push('docs', { README: '' });
    await gitea.ask(`POST /repos/${repo.name}/pulls`, { head: 'docs', base: 'main', title: 'Docs' });
    expect(await repo.verdictOf(untested)).toBe('error');

    const older = repo.push('work', { result: 'wait' });
    await waitUntil('the job', async () => (await gitea.statusesOf(repo.name, older))['quorate / slow (push)'] ?? null);
    expect(await repo.verdictOf(repo.push('work', { result: 'pass' }))).toBe('success');
    expect(await repo.verdictOf(older)).toBe('error');
    expect(await repo.verdictOf(older, 'quorate / slow (push)')).toBe('error');
  });

  it('refuses a token that cannot post statuses, and catches up after one was replaced', async () => {
    const repo = await connectNew(cluster(), gitea, 'tokens', { check: CHECK });
    const refused = await repo.connect(await gitea.createToken('reader', ['read:repository']));
    expect(refused.stdout + refused.stderr).toContain('not post statuses');
    const connect = (url: string) => ['repo', 'connect', `${url}/${repo.name}`];
    const submitter = await repo.withRole('submitter');
    expect((await submitter.quorate(connect(gitea.url), 'token\n')).stderr).toContain('secrets:write');
    const otherHost = gitea.url.replace('127.0.0.1', 'localhost');
    expect((await repo.quorate(connect(otherHost), 'token\n')).stderr).toContain('members may not contact');
    await gitea.ask('DELETE /users/dev/tokens/tokens');
    const commit = repo.push('work', { result: 'pass too' });
    await waitUntil('the problem', async () => (await repo.quorate(['repo', 'list', '--json'])).stdout.match(/401/));
    expect((await repo.connect(await gitea.createToken('renewed'))).code).toBe(0);
    expect(await repo.verdictOf(commit)).toBe('success');
    expect(await gitea.ask(`GET /repos/${repo.name}/hooks`)).toHaveLength(1);
    expect((await repo.quorate(['repo', 'disconnect', repo.name, '--force', '--json'])).code).toBe(0);
    expect(await gitea.ask(`GET /repos/${repo.name}/hooks`)).toEqual([]);
  });
});
