import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { LIMITS } from '../../../src/base/limits.ts';
import { Gitea } from '../../support/forges/gitea.ts';
import { freePort } from '../../support/free-address.ts';
import { needs } from '../../support/needs/needs.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { CHECK, connectNew, createTeam } from './connected.ts';

/** A job can be deleted only once its statuses are final, which takes five minutes under a new leader. */
function untilDeleted(repo: Awaited<ReturnType<typeof connectNew>>, id: string) {
  const isDeleted = async () => (await repo.quorate(['job', 'delete', id])).code === 0 || null;
  return waitUntil('the deletion of a job', isDeleted, { timeoutMs: 420_000, everyMs: 5000 });
}

describe(
  'a commit at Gitea that could look better than it is',
  { ...needs('gitea', 'sandboxes'), timeout: 240_000 },
  () => {
    const cluster = useCluster({ size: 1 });
    let gitea: Gitea;
    beforeAll(async () => {
      gitea = await Gitea.start();
      await cluster().untilOffered('sandbox');
    }, 120_000);
    afterAll(() => gitea.close());

    it('is an error if its pipeline would leave out a file or a release, but not for a long message', async () => {
      const publish = { script: 'true', release: { tag_name: 'v1', description: 'First' }, only: ['release'] };
      const repo = await connectNew(cluster(), gitea, 'partial', { check: CHECK, publish });
      repo.copy.write({ message: 'x'.repeat(200_000) });
      repo.copy.git('commit', '--allow-empty', '--file', 'message');
      const long = repo.copy.git('rev-parse', 'HEAD');
      repo.copy.git('push', 'origin', 'HEAD:refs/heads/long');
      const released = repo.push('release', {});
      writeFileSync(Buffer.from(`${repo.copy.path}/gr\u00f6sse`, 'latin1'), '');
      const misnamed = repo.push('latin', {});

      expect(await repo.verdictOf(long)).toBe('success');
      for (const [commit, cause] of [
        [released, 'no release is created'],
        [misnamed, 'not UTF-8'],
      ] as const) {
        expect(await repo.verdictOf(commit)).toBe('error');
        expect((await repo.events()).find((event) => event.commit === commit)?.reason).toContain(cause);
      }
    });

    it('gets its status after its repository was renamed and connected again', async () => {
      const repo = await connectNew(cluster(), gitea, 'named', { check: CHECK });
      const name = repo.name.replace('named', 'renamed');
      await gitea.ask(`PATCH /repos/${repo.name}`, { name: 'renamed' });
      const commit = repo.push('change', { result: 'fail' });
      const token = await gitea.createToken('renamer');
      const connected = await repo.quorate(['repo', 'connect', `${gitea.url}/${name}`, '--json'], `${token}\n`);
      expect(connected.code, connected.stderr).toBe(0);
      expect(JSON.parse(connected.stdout).repository).toMatchObject({
        id: repo.id,
        name,
        settings: { job: { resources: { cpu: 0.1 } } },
      });
      const status = async () => (await gitea.statusesOf(name, commit))['quorate'] === 'failure' || null;
      await waitUntil('the failure', status, { timeoutMs: 120_000 });
    });

    it('deploys in the resource group of its renamed repository', async () => {
      const deploy = { script: 'true', environment: 'production', resource_group: 'live' };
      const repo = await connectNew(cluster(), gitea, 'before', { deploy });
      const commit = repo.push('release', { more: '' });
      expect(await repo.verdictOf(commit)).toBe('success');
      await gitea.ask(`PATCH /repos/${repo.name}`, { name: 'after' });
      const token = await gitea.createToken('after');
      const connected = await repo.quorate(['repo', 'connect', `${gitea.url}/dev/after`, '--json'], `${token}\n`);
      expect(connected.code, connected.stderr).toBe(0);
      const deployments = await repo.client.call('GET /v1/deployments', { query: { project: 'before' } });
      expect(deployments.items).toMatchObject([{ repository: 'dev/after' }]);
      const { id } = (await repo.client.pipelines.list({ commit })).items[0]!;
      const retried = await repo.quorate(['pipeline', 'retry', 'deploy', id]);
      expect(retried.code, retried.stderr).toBe(0);
      const [last] = (await repo.client.jobs.list({ group: id })).items;
      expect(last!.spec.resourceGroup).toBe('dev/after/live');
    });

    it('runs its pull request from before the connection once another branch gets it', async () => {
      const review = { script: 'false', only: ['merge_requests'] };
      const repo = await connectNew(cluster(), gitea, 'earlier', { build: { script: 'true' }, review });
      await repo.quorate(['repo', 'disconnect', repo.name, '--force', '--json']);
      const commit = repo.push('change', { other: '' });
      await waitUntil('the pull request', () =>
        gitea.ask(`POST /repos/${repo.name}/pulls`, { head: 'change', base: 'main', title: 'Change' }),
      );
      expect((await repo.connect(await gitea.createToken('again'))).code).toBe(0);
      repo.copy.git('push', 'origin', 'HEAD:refs/heads/copy');
      await waitUntil(
        'the failure',
        async () => (await gitea.statusesOf(repo.name, commit))['quorate'] === 'failure' || null,
        { timeoutMs: 120_000 },
      );
    });

    it('waits for approval if the protected branch of its pull request has had no pipeline', async () => {
      const lint = { script: 'true', only: ['merge_requests'] };
      const repo = await connectNew(cluster(), gitea, 'promoted', { check: { script: 'grep pass result' }, lint });
      await repo.quorate(['repo', 'disconnect', repo.name, '--force', '--json']);
      const commit = repo.push('develop', { result: 'fail' });
      // Gitea handles a push later, and would deliver it to the webhook of the new connection.
      await waitUntil('the handling of the push', async () =>
        JSON.stringify(await gitea.ask(`GET /repos/${repo.name}/activities/feeds`)).match(commit),
      );
      await gitea.ask(`POST /repos/${repo.name}/branch_protections`, { rule_name: 'develop' });
      const { id } = JSON.parse((await repo.connect(await gitea.createToken('promoter'))).stdout).repository;
      await waitUntil('the pull request', () =>
        gitea.ask(`POST /repos/${repo.name}/pulls`, { head: 'develop', base: 'main', title: 'Promote' }),
      );
      expect(await repo.verdictOf(commit, 'quorate / lint (pull request)')).toBe('success');
      const untilWaiting = () =>
        waitUntil('the event of the branch', async () => {
          const { items } = await repo.client.call('GET /v1/repositories/:id/events', { params: { id } });
          return items.find(({ state }) => state === 'needsApproval') ?? null;
        });
      const first = await untilWaiting();
      expect((await repo.client.pipelines.list({ commit })).items).toHaveLength(1);

      await gitea.ask(`PATCH /repos/${repo.name}/pulls/1`, { state: 'closed' });
      await waitUntil(
        'the end of the wait',
        async () => (await gitea.statusesOf(repo.name, commit))['quorate'] === 'error' || null,
        { timeoutMs: 120_000 },
      );
      expect((await repo.quorate(['repo', 'retry', first.id, '--json'])).code).not.toBe(0);

      await gitea.ask(`PATCH /repos/${repo.name}/pulls/1`, { state: 'open' });
      const waiting = await untilWaiting();
      expect((await repo.quorate(['repo', 'approve', waiting.id, '--json'])).code).toBe(0);
      expect(await repo.verdictOf(commit)).toBe('failure');
    });

    it('runs a job that only the changes of an earlier, untested push would leave out', async () => {
      const jobs = { lint: CHECK, test: { script: 'false', except: { changes: ['docs'] } } };
      const repo = await connectNew(cluster(), gitea, 'merged-pushes', { check: CHECK });
      await repo.verdictOf(repo.push('work', { other: '' }));
      expect(await repo.verdictOf(repo.push('work', { '.gitlab-ci.yml': 'invalid', docs: '' }))).toBe('error');
      expect(await repo.verdictOf(repo.push('work', { '.gitlab-ci.yml': JSON.stringify(jobs) }))).toBe('failure');
    });

    it('includes a connected repository whose path has another case', async () => {
      const repo = await connectNew(cluster(), gitea, 'Mixed-Case', { check: CHECK });
      const include = { project: repo.name.toUpperCase(), ref: 'templates', file: 'jobs.yml' };
      repo.push('templates', { 'jobs.yml': JSON.stringify({ check: CHECK }) });
      const commit = repo.push('work', { '.gitlab-ci.yml': JSON.stringify({ include }) });
      expect(await repo.verdictOf(commit)).toBe('success');
    });

    it('is an error if a tag has the name of the branch that it includes', async () => {
      const repo = await connectNew(cluster(), gitea, 'shadowed', { check: CHECK });
      const include = { project: repo.name, ref: 'templates', file: 'jobs.yml' };
      repo.push('templates', { 'jobs.yml': JSON.stringify({ check: CHECK }) });
      expect(await repo.verdictOf(repo.push('work', { '.gitlab-ci.yml': JSON.stringify({ include }) }))).toBe(
        'success',
      );
      repo.copy.git('push', 'origin', 'HEAD:refs/tags/templates');
      const commit = repo.push('work', {});
      expect(await repo.verdictOf(commit)).toBe('error');
      expect((await repo.events()).find((event) => event.commit === commit)?.reason).toContain('can mean refs/tags/');
    });

    it('is compared with a tag although a branch has its name', async () => {
      const config = (base: string) => ({
        lint: { script: 'true' },
        check: { script: 'grep pass result', rules: [{ changes: { paths: ['result'], compare_to: base } }] },
      });
      const repo = await connectNew(cluster(), gitea, 'compared', { lint: { script: 'true' } });
      repo.copy.git('push', 'origin', 'HEAD:refs/tags/v1');
      repo.push('v1', { result: 'fail' });
      repo.push('refs/tags/v1', {});
      const verdictWith = (base: string) =>
        repo.verdictOf(repo.push('main', { '.gitlab-ci.yml': JSON.stringify(config(base)) }));
      expect(await verdictWith('refs/tags/v1')).toBe('failure');
      expect(await verdictWith('refs/heads/v1')).toBe('success');
      expect(await verdictWith('v1')).toBe('error');
    });

    it('runs its pull request although another one is too large to be read', async () => {
      const repo = await connectNew(cluster(), gitea, 'verbose', {
        review: { script: 'false', only: ['merge_requests'] },
      });
      for (const head of ['small', 'large']) {
        const commit = repo.push(head, { head });
        await waitUntil('the request', () =>
          gitea.ask(`POST /repos/${repo.name}/pulls`, { head, base: 'main', title: head }),
        );
        await repo.verdictOf(commit, 'quorate / review (pull request)');
      }
      const [hook] = await gitea.ask(`GET /repos/${repo.name}/hooks`);
      await gitea.ask(`DELETE /repos/${repo.name}/hooks/${hook.id}`);
      await gitea.ask(`PATCH /repos/${repo.name}/pulls/2`, { body: '<'.repeat(3_000_000) });
      const commit = repo.push('small', { head: 'again' });
      expect((await repo.connect(await gitea.createToken('patient'))).code).toBe(0);
      expect(await repo.verdictOf(commit)).toBe('failure');
      await waitUntil(
        'all events',
        async () => (await repo.events()).every(({ state }) => state !== 'received') || null,
      );
    });

    it('releases no imported or rewritten tag, although each has a delivery', async () => {
      const repo = await connectNew(cluster(), gitea, 'imported', { check: CHECK });
      const tags = Array.from({ length: LIMITS.forgeNewTags + 1 }, (_, at) => `HEAD:refs/tags/v${at}`);
      const query = { limit: 200 };
      for (const round of [1, 2]) {
        repo.copy.write({ round: String(round) });
        repo.copy.commit();
        repo.copy.git('push', '--atomic', '--force', 'origin', ...tags);
        const events = await waitUntil(
          'the comparison of all refs',
          async () => {
            const { items } = await repo.client.call('GET /v1/repositories/:id/events', {
              params: { id: repo.id },
              query,
            });
            const compared = items.filter(({ cause, reason }) => cause === 'poll' && reason?.includes('forgeNewTags'));
            return compared.length === round && items.every(({ state }) => state !== 'received') ? items : null;
          },
          { timeoutMs: 120_000 },
        );
        const ofTags = events.filter(({ ref }) => ref?.startsWith('refs/tags/'));
        expect(new Set(ofTags.map(({ state }) => state))).toEqual(new Set(['ignored']));
      }
    });

    it('waits for approval if its protected branch appears or goes back without a delivery, but not if it goes on', async () => {
      const repo = await connectNew(cluster(), gitea, 'rewound', { check: CHECK });
      const older = repo.copy.git('rev-parse', 'HEAD');
      for (const branch of ['main', 'stable', 'rewritten', 'deleted']) {
        await repo.verdictOf(repo.push(branch, { branch }));
        const protection = { rule_name: branch, enable_push: true, enable_force_push: true };
        await gitea.ask(`POST /repos/${repo.name}/branch_protections`, protection);
      }
      const deleted = repo.copy.git('rev-parse', 'HEAD');
      await gitea.ask(`DELETE /repos/${repo.name}/branch_protections/deleted`);
      repo.copy.git('push', 'origin', ':deleted');
      await waitUntil(
        'the deletion',
        async () => (await repo.events()).find(({ reason }) => reason?.endsWith('was deleted')) ?? null,
      );
      const [hook] = await gitea.ask(`GET /repos/${repo.name}/hooks`);
      await gitea.ask(`DELETE /repos/${repo.name}/hooks/${hook.id}`);
      await gitea.ask(`POST /repos/${repo.name}/branch_protections`, { rule_name: 'deleted', enable_push: true });
      const unrelated = repo.copy.git(
        '-c',
        'user.name=a',
        '-c',
        'user.email=a@example.org',
        'commit-tree',
        '-m',
        'Start again',
        'HEAD^{tree}',
      );
      const moved = { main: older, rewritten: unrelated, deleted };
      repo.copy.git(
        'push',
        '--force',
        'origin',
        ...Object.entries(moved).map(([name, to]) => `${to}:refs/heads/${name}`),
      );
      expect((await repo.quorate(['repo', 'run', repo.name, 'main'])).stderr).toContain('waits for approval');
      repo.push('mine', { mine: '' });
      await waitUntil('the new name', async () => {
        await gitea.ask(`PATCH /repos/${repo.name}/branches/mine`, { name: 'Stable' });
        return true;
      });
      expect(await repo.verdictOf(repo.push('stable', { version: '2' }))).toBe('success');
      const waiting = (await repo.events()).filter(({ state }) => state === 'needsApproval');
      expect(new Set(waiting.map(({ ref }) => ref))).toEqual(
        new Set([...Object.keys(moved), 'Stable'].map((name) => `refs/heads/${name}`)),
      );
      const manual = await repo.quorate(['repo', 'run', repo.name, 'Stable']);
      expect(manual.code).not.toBe(0);
      expect(manual.stderr).toContain('waits for approval');
    });

    it('is prepared again if its branch loses its protection meanwhile', { meta: { hasStuckJobs: true } }, async () => {
      const repo = await connectNew(cluster(), gitea, 'belated', { check: CHECK }, ['--constraint', 'os == linuxx']);
      await gitea.ask(`POST /repos/${repo.name}/branch_protections`, { rule_name: 'main', enable_push: true });
      const commit = repo.push('main', { other: '' });
      const jobOfEvent = async () => (await repo.events()).find((event) => event.commit === commit)?.job ?? null;
      const first = await waitUntil('the preparation', jobOfEvent);
      await gitea.ask(`DELETE /repos/${repo.name}/branch_protections/main`);
      expect((await repo.client.jobs.wait(first)).state).toBe('cancelled');
      const second = await waitUntil('the next one', async () =>
        (await jobOfEvent()) === first ? null : jobOfEvent(),
      );
      const { spec } = await repo.client.jobs.get(second);
      await repo.client.jobs.cancel(second);
      expect(JSON.parse(spec.stdin!)).toMatchObject({ trust: 'unprotected' });
    });

    it('fails in each job that would get pointers instead of the files of LFS', async () => {
      const repo = await connectNew(cluster(), gitea, 'pointers', {
        variables: { GIT_LFS_SKIP_SMUDGE: '1' },
        asks: { script: 'grep oid data.bin' },
        bare: { script: 'true', variables: { GIT_LFS_SKIP_SMUDGE: '0', GIT_STRATEGY: 'none' } },
        child: { trigger: { include: 'child.yml', strategy: 'depend', forward: { yaml_variables: false } } },
      });
      // If git-lfs is installed, its hook would upload the content.
      repo.copy.git('config', 'core.hooksPath', '/dev/null');
      const commit = repo.push('main', {
        '.gitattributes': '*.bin filter=lfs',
        'data.bin': `version https://git-lfs.github.com/spec/v1\noid sha256:${'0'.repeat(64)}\nsize 5\n`,
        'child.yml': JSON.stringify({ reads: { script: 'test -s data.bin' } }),
      });
      const verdicts = ['asks', 'bare', 'child'].map((job) => repo.verdictOf(commit, `quorate / ${job} (push)`));
      expect(await Promise.all(verdicts)).toEqual(['success', 'success', 'failure']);
      expect(await repo.logOf(commit)).toContain('files of Git LFS are not fetched');
    });

    it('is not connected with a token that cannot see pull requests, unless the repository has none', async () => {
      await gitea.addUser('bot');
      await gitea.ask('POST /orgs', { username: 'blind' });
      await gitea.ask('POST /orgs/blind/repos', { name: 'app', private: true, auto_init: true });
      const rights = { permission: 'write', units_map: { 'repo.code': 'write' }, includes_all_repositories: true };
      const team = await gitea.ask('POST /orgs/blind/teams', { name: 'code', ...rights });
      await gitea.ask(`PUT /teams/${team.id}/members/bot`);
      const { sha1 } = await gitea.ask('POST /users/bot/tokens', { name: 'ci', scopes: ['write:repository'] }, 'bot');
      const { quorate } = await createTeam(cluster(), 'blind', gitea.url);
      const connect = () => quorate(['repo', 'connect', `${gitea.url}/blind/app`, '--json'], `${sha1}\n`);
      expect((await connect()).stderr).toContain('may not read pull requests');
      await gitea.ask('PATCH /repos/blind/app', { has_pull_requests: false });
      expect((await connect()).code).toBe(0);
    });

    it('runs a pull request that was opened while the repository was disconnected', async () => {
      const review = { script: 'false', only: ['merge_requests'] };
      const repo = await connectNew(cluster(), gitea, 'paused', { check: CHECK, review });
      const commit = repo.push('work', { other: '' });
      expect(await repo.verdictOf(commit)).toBe('success');
      await repo.quorate(['repo', 'disconnect', repo.name, '--force', '--json']);
      await gitea.ask(`POST /repos/${repo.name}/pulls`, { head: 'work', base: 'main', title: 'Work' });
      expect((await repo.connect(await gitea.createToken('resumed'))).code).toBe(0);
      expect(await repo.verdictOf(commit, 'quorate / review (pull request)')).toBe('failure');
    });

    it('fails for a generated child that needs what was not fetched', async () => {
      const child = { late: { script: 'true', rules: [{ changes: { paths: ['*'], compare_to: 'main' } }] } };
      const repo = await connectNew(cluster(), gitea, 'unplanned', {
        make: { stage: 'build', script: 'cp template.yml child.yml', artifacts: { paths: ['child.yml'] } },
        child: { trigger: { include: [{ artifact: 'child.yml', job: 'make' }], strategy: 'depend' } },
      });
      expect(await repo.verdictOf(repo.push('work', { 'template.yml': JSON.stringify(child) }))).toBe('failure');
    });

    it('fails for a release in a generated child', async () => {
      const child = JSON.stringify({ publish: { script: 'true', release: { tag_name: 'v1', description: 'First' } } });
      const generate = { stage: 'build', script: `echo '${child}' >child.yml`, artifacts: { paths: ['child.yml'] } };
      const start = { trigger: { include: [{ artifact: 'child.yml', job: 'generate' }], strategy: 'depend' } };
      const repo = await connectNew(cluster(), gitea, 'generated', { generate, start });
      expect(await repo.verdictOf(repo.push('work', {}))).toBe('failure');
    });

    it("gets no variables from a submitter's schedule or job that a maintainer starts", async () => {
      const repo = await connectNew(cluster(), gitea, 'authors', { check: CHECK });
      const command = ['quorate', 'repo', 'run', repo.name, 'main', '--variable', 'MODE=full'];
      const flags = ['--cpu', '0', '--access', 'project', '--command-line', '--', ...command];
      const submitter = await repo.withRole('submitter');
      const idOf = async (result: Promise<{ stdout: string }>) => (await result).stdout.trim();
      const stateOf = async (id: string) => (await repo.client.jobs.wait(id)).state;

      await repo.quorate(['schedule', 'create', 'own', '--cron', '0 2 1 1 *', ...flags]);
      expect(await stateOf(await idOf(repo.quorate(['schedule', 'trigger', 'own'])))).toBe('succeeded');
      expect(await stateOf(await idOf(repo.quorate(['submit', ...flags])))).toBe('succeeded');

      await submitter.quorate(['schedule', 'create', 'foreign', '--cron', '0 2 1 1 *', ...flags]);
      expect(await stateOf(await idOf(repo.quorate(['schedule', 'trigger', 'foreign'])))).toBe('failed');
      const job = await idOf(submitter.quorate(['submit', ...flags]));
      expect(await stateOf(job)).toBe('failed');
      expect((await repo.quorate(['job', 'retry', job])).code).toBe(0);
      expect(await stateOf(job)).toBe('failed');

      const fired = await idOf(submitter.quorate(['schedule', 'trigger', 'foreign']));
      expect(await stateOf(fired)).toBe('failed');
      await repo.quorate(['schedule', 'delete', 'foreign']);
      await repo.quorate(['schedule', 'create', 'foreign', '--cron', '0 2 1 1 *', '--', 'true']);
      expect((await repo.quorate(['job', 'retry', fired])).code).toBe(0);
      expect(await stateOf(fired)).toBe('failed');

      await repo.quorate(['pipeline', 'settings', '--protected-by', 'forge']);
      const open = await idOf(repo.quorate(['submit', '--cpu', '0', '--access', 'project', '--', 'sleep', '600']));
      expect((await submitter.quorate(['exec', open, '--', 'true'])).stderr).toContain('may act for a maintainer');
      await repo.client.jobs.cancel(open);
      const own = await idOf(submitter.quorate(['submit', '--cpu', '0', '--access', 'project', '--', 'sleep', '600']));
      await waitUntil('its start', async () => (await repo.client.jobs.get(own)).state === 'running' || null);
      expect((await submitter.quorate(['exec', own, '--', 'true'])).code).toBe(0);
      await repo.client.jobs.cancel(own);
    });

    it('is prepared once a setting that no machine meets is corrected', async () => {
      const check = { script: 'true', except: { changes: ['result'] } };
      const repo = await connectNew(cluster(), gitea, 'mistyped', { check }, ['--constraint', 'os == linuxx']);
      const commit = repo.push('main', { other: '' });
      await waitUntil('its job', async () => (await repo.events()).find(({ state }) => state === 'preparing') ?? null);
      const args = ['repo', 'connect', `${gitea.url}/${repo.name}`, '--constraint', 'os == linux', '--json'];
      await repo.quorate(args, `${await gitea.createToken('corrected')}\n`);
      expect(await repo.verdictOf(commit)).toBe('success');
    });

    it('passes after a retry that skips a job which has failed', async () => {
      const script = 'test -e kept/tried || { mkdir -p kept; touch kept/tried; false; }';
      const flaky = { script, cache: { paths: ['kept'], when: 'always' } };
      const report = { stage: 'deploy', when: 'on_failure', script: 'false' };
      const repo = await connectNew(cluster(), gitea, 'retried', { flaky, report });
      const commit = repo.push('main', { other: '' });
      expect(await repo.verdictOf(commit, 'quorate / report (push)')).toBe('failure');
      const { id } = (await repo.client.pipelines.list({ commit })).items[0]!;
      expect((await repo.quorate(['pipeline', 'retry', id])).code).toBe(0);
      const hasPassed = async () => (await gitea.statusesOf(repo.name, commit))['quorate'] === 'success' || null;
      await waitUntil('the success', hasPassed, { timeoutMs: 120_000 });
    });

    it('is not deployed over a newer one whose job was deleted', { timeout: 600_000 }, async () => {
      const gate = { script: 'true', rules: [{ exists: ['held'], when: 'manual' }] };
      const deploy = { stage: 'deploy', environment: 'live', script: 'true' };
      const repo = await connectNew(cluster(), gitea, 'deleted', { gate, deploy });
      const older = repo.push('main', { held: '' });
      const isBlocked = async () =>
        (await repo.client.pipelines.list({ commit: older, status: 'manual' })).items[0] ?? null;
      const { id } = await waitUntil('the older pipeline', isBlocked, { timeoutMs: 120_000 });
      repo.copy.git('rm', 'held');
      expect(await repo.verdictOf(repo.push('main', {}))).toBe('success');
      const { items } = await repo.client.call('GET /v1/deployments', {});
      await untilDeleted(repo, items[0]!.job);
      const played = await repo.quorate(['pipeline', 'play', 'gate', id]);
      expect(played.stdout + played.stderr).toContain('has begun or waits to deploy to live');
    });

    it('is not deployed over a newer one after its forge has moved', async () => {
      const gate = { script: 'true', resource_group: 'gate', rules: [{ exists: ['held'] }] };
      const deploy = { stage: 'deploy', environment: 'live', script: 'true' };
      const repo = await connectNew(cluster(), gitea, 'moving', { gate, deploy });
      const blocking = repo.push('other', {
        '.gitlab-ci.yml': JSON.stringify({ blocker: { script: 'sleep 600', resource_group: 'gate' } }),
      });
      const blocker = await repo.submittedJob(blocking, 'blocker');
      const older = repo.push('main', { '.gitlab-ci.yml': JSON.stringify({ gate, deploy }), held: '' });
      const { group } = (await repo.submittedJob(older, 'gate')).spec;
      expect((await repo.quorate(['repo', 'disconnect', repo.name, '--force'])).code).toBe(0);
      const admin = await cluster().client(...cluster().nodes);
      await admin.pipelines.changeSettings({ project: 'moving', allowHosts: ['localhost'] });
      const moved = `${gitea.url.replace('127.0.0.1', 'localhost')}/${repo.name}`;
      const token = await gitea.createToken('moved');
      const connected = await repo.quorate(['repo', 'connect', moved, '--cpu', '0.1', '--json'], `${token}\n`);
      expect(connected.code, connected.stderr).toBe(0);
      repo.copy.git('rm', 'held');
      expect(await repo.verdictOf(repo.push('main', {}))).toBe('success');
      await repo.client.jobs.cancel(blocker.id);
      const hasEnded = async () => (await repo.client.pipelines.get(group!)).status !== 'running' || null;
      await waitUntil('the end of the older pipeline', hasEnded, { timeoutMs: 120_000 });
      expect(await repo.logOf(older)).toContain('has begun or waits to deploy to live');
    });

    it('keeps its jobs until its pipeline has ended', async () => {
      const deploy = { stage: 'deploy', script: 'true', when: 'manual', allow_failure: false };
      const repo = await connectNew(cluster(), gitea, 'kept', { check: CHECK, deploy });
      const commit = repo.push('change', { other: '' });
      const { id } = await repo.submittedJob(commit, 'check');
      await repo.client.jobs.wait(id);
      expect((await repo.quorate(['job', 'delete', id])).stderr).toContain('which need the job');
    });

    it('lets its jobs be deleted if it is cancelled after a first deletion', { timeout: 600_000 }, async () => {
      const jobs = { check: CHECK, other: CHECK, optional: { script: 'true', when: 'manual' } };
      const repo = await connectNew(cluster(), gitea, 'deleted-twice', jobs);
      const commit = repo.push('change', { other: '' });
      const first = await repo.submittedJob(commit, 'check');
      const second = await repo.submittedJob(commit, 'other');
      await untilDeleted(repo, first.id);
      await repo.client.pipelines.cancel(first.spec.group!);
      await untilDeleted(repo, second.id);
    });

    it('is not played or retried after a new connection, which could not change its status', async () => {
      const jobs = { check: CHECK, flaky: { script: 'false' }, optional: { script: 'true', when: 'manual' } };
      const repo = await connectNew(cluster(), gitea, 'reconnected', jobs);
      const commit = repo.push('change', { other: '' });
      expect(await repo.verdictOf(commit)).toBe('failure');
      const { id, spec } = await repo.submittedJob(commit, 'flaky');
      await repo.quorate(['repo', 'disconnect', repo.name, '--force']);
      await repo.connect(await gitea.createToken('reconnected-again'));
      for (const command of [
        ['pipeline', 'retry', 'check', spec.group!],
        ['pipeline', 'play', 'optional', spec.group!],
        ['job', 'retry', id],
      ])
        expect((await repo.quorate(command)).stderr).toContain('from before its repository was disconnected');
    });

    it('gets its pipeline from a new connection if the token has ended during its preparation', async () => {
      const admin = await cluster().client(...cluster().nodes);
      await admin.queues.set('held', { paused: true });
      const repo = await connectNew(cluster(), gitea, 'interrupted', { check: CHECK }, ['--queue', 'held']);
      const commit = repo.push('change', { other: '' });
      await waitUntil('its job', async () => (await repo.client.jobs.list({ queue: 'held' })).items[0] ?? null);
      const tokens = await admin.tokens.list();
      await admin.tokens.revoke(tokens.find(({ name }) => name === 'interrupted-maintainer')!.id);
      await admin.queues.set('held', { paused: false });
      const hasStatus = (state: string) => async () =>
        (await gitea.statusesOf(repo.name, commit))['quorate'] === state || null;
      await waitUntil('the error', hasStatus('error'), { timeoutMs: 120_000 });
      const { quorate } = await repo.withRole('maintainer');
      await quorate(
        ['repo', 'connect', `${gitea.url}/${repo.name}`, '--json'],
        `${await gitea.createToken('resumer')}\n`,
      );
      await waitUntil('the success', hasStatus('success'), { timeoutMs: 120_000 });
    });

    it('plans a child with the present variables, and the private ones of its trigger job', async () => {
      const variables = { TO: '$HOST', URL: 'db://$DB', BUCKET: '$BUCKET/docs' };
      const trigger = { include: 'child.yml', strategy: 'depend' };
      const repo = await connectNew(cluster(), gitea, 'forwards', {
        kid: { when: 'manual', allow_failure: false, environment: 'live', variables, trigger },
        unnamed: { when: 'manual', environment: '$DB', script: 'true' },
      });
      const set = (...setVariables: { key: string; value: string; private?: true; scope?: string }[]) =>
        repo.client.pipelines.changeSettings({ project: 'forwards', setVariables });
      await set(
        { key: 'HOST', value: 'old' },
        { key: 'BUCKET', value: 'the-bucket', private: true },
        { key: 'DB', value: 'for-staging', private: true },
        { key: 'DB', value: 'for-production', private: true, scope: 'live' },
      );
      const expecting = (db: string) => `test "$TO $URL $BUCKET $DB" = "new db://for-production the-bucket/docs ${db}"`;
      const child = {
        other: { script: expecting('for-staging') },
        same: { environment: 'live', script: expecting('for-production') },
      };
      const commit = repo.push('main', { 'child.yml': JSON.stringify(child) });
      const isBlocked = async () => (await repo.client.pipelines.list({ commit, status: 'manual' })).items[0] ?? null;
      const { id } = await waitUntil('the pipeline', isBlocked, { timeoutMs: 120_000 });
      await set({ key: 'HOST', value: 'new' });
      const played = await repo.quorate(['pipeline', 'play', 'kid', id]);
      expect(played.code, played.stdout + played.stderr).toBe(0);
      expect((await repo.quorate(['pipeline', 'play', 'unnamed', id])).stdout).toContain('DB is private, so it cannot');
    });

    it('keeps the children of its jobs out of the pool for forks', async () => {
      const parent = { script: 'quorate run --cpu 0.1 --name child -- true' };
      const flags = ['--constraint', 'pool != forks', '--constraint', 'os == linux'];
      const repo = await connectNew(cluster(), gitea, 'pooled', { parent }, flags);
      expect(await repo.verdictOf(repo.push('main', { more: '' }))).toBe('success');
      const [child] = (await repo.client.jobs.list({ name: 'child' })).items;
      expect(child!.spec.constraints).toEqual(['pool != forks']);
    });

    it('gets its submodule although another branch has named a folder inside of that', async () => {
      const check = { script: 'grep pass lib/result', variables: { GIT_SUBMODULE_STRATEGY: 'normal' } };
      const repo = await connectNew(cluster(), gitea, 'nesting', { check });
      const { git } = repo.copy;
      const blob = git('rev-parse', 'HEAD:result');
      git('submodule', 'add', '--branch', 'main', gitea.pushUrl(repo.name), 'lib');
      const named = (name: string) => ({ '.gitmodules': `[submodule "${name}"]\npath = lib\nurl = ../nesting.git\n` });
      expect(await repo.verdictOf(repo.push('main', named('lib')))).toBe('success');
      await repo.verdictOf(repo.push('other', named(`lib/objects/${blob.slice(0, 2)}`)));
      expect(await repo.verdictOf(repo.push('main', named('lib')))).toBe('success');
    });

    it('runs no commit of another repository that has taken its name', async () => {
      const repo = await connectNew(cluster(), gitea, 'taken', { check: CHECK });
      await gitea.ask(`PATCH /repos/${repo.name}`, { name: 'moved' });
      await gitea.ask('POST /user/repos', { name: 'taken', default_branch: 'main' });
      repo.push('main', { other: '' });
      await repo.client.call('POST /v1/repositories/:id/events', {
        params: { id: repo.id },
        body: { id: crypto.randomUUID(), ref: 'refs/heads/main' },
      });
      await waitUntil('the problem', async () => {
        const { stdout } = await repo.quorate(['repo', 'list']);
        return stdout.includes('another repository has taken its name') || null;
      });
      expect((await repo.client.pipelines.list({})).items).toEqual([]);
      expect((await repo.connect(await gitea.createToken('rotated'))).stderr).toContain('has taken the name');
    });

    it('is compared with the commit that its branch had at the connection, also in a child', async () => {
      const job = { script: 'grep pass result', except: { changes: ['*.md'] } };
      const ruled = { script: 'grep pass result', rules: [{ changes: ['*.md'], when: 'never' }, { when: 'always' }] };
      const kid = { trigger: { include: 'child.yml', strategy: 'depend' } };
      const repo = await connectNew(cluster(), gitea, 'excepted', { job, ruled, kid });
      const child = JSON.stringify({ lint: { script: 'true' }, ruled });
      const commit = repo.push('main', { result: 'fail', 'child.yml': child });
      expect(await repo.verdictOf(commit)).toBe('failure');
      for (const name of ['job', 'ruled', 'kid'])
        expect(await repo.verdictOf(commit, `quorate / ${name} (push)`)).toBe('failure');
    });

    it('is not deployed by a push that does not select its failed test', async () => {
      const test = { script: 'grep pass result', except: { changes: ['*.md'] } };
      const deploy = { stage: 'deploy', script: 'true', rules: [{ changes: ['result'] }] };
      const repo = await connectNew(cluster(), gitea, 'guarded', { lint: { script: 'true' }, test, deploy });
      expect(await repo.verdictOf(repo.push('main', { result: 'fail' }))).toBe('failure');
      const commit = repo.push('main', { 'README.md': '' });
      await repo.verdictOf(commit);
      const { id } = (await repo.client.pipelines.list({ commit })).items[0]!;
      expect((await repo.client.pipelines.jobs(id)).items.map(({ name }) => name)).toEqual(['lint']);
    });

    it('waits for a machine with the tags of its job', { meta: { hasStuckJobs: true } }, async () => {
      const repo = await connectNew(cluster(), gitea, 'tagged', { deploy: { script: 'true', tags: ['production'] } });
      const commit = repo.push('main', { other: '' });
      const job = await waitUntil('the job', async () => {
        const { id } = (await repo.client.pipelines.list({ commit })).items[0]!;
        return (await repo.client.pipelines.jobs(id)).items[0]!.job;
      });
      const { state, spec } = await repo.client.jobs.get(job);
      await repo.client.jobs.cancel(job);
      expect(state).toBe('queued');
      expect(spec.constraints).toContain('production == yes');
    });

    it('fails if a job cannot start, although its script may exit with 1', async () => {
      const scan = { script: 'true', variables: { QUORATE_INPUTS: 'result', QUORATE_REUSE_FRESH: 'maybe' } };
      const repo = await connectNew(cluster(), gitea, 'unstarted', {
        scan: { ...scan, allow_failure: { exit_codes: 1 } },
      });
      expect(await repo.verdictOf(repo.push('main', { other: '' }))).toBe('failure');
    });

    it('fails only in the job whose image could be that of another project', async () => {
      const repo = await connectNew(cluster(), gitea, 'foreign', {
        check: CHECK,
        other: { ...CHECK, image: 'other/app' },
      });
      expect(await repo.verdictOf(repo.push('change', { more: '' }))).toBe('failure');
    });

    it.each([
      ['released', { resource_group: 'live' }],
      ['ungrouped', {}],
    ])('cancels the delayed step of an older deployment whose trigger job is %s', async (project, group) => {
      const trigger = { include: 'child.yml', strategy: 'depend' };
      const repo = await connectNew(cluster(), gitea, project, {
        deploy: { trigger, environment: 'production', ...group },
      });
      const promote = { script: 'true', needs: ['apply'], when: 'delayed', start_in: '1 hour' };
      const child = { plan: { script: 'true' }, apply: { script: 'true', when: 'manual' }, promote };
      const commit = repo.push('release', { 'child.yml': JSON.stringify(child) });
      expect(await repo.verdictOf(commit)).toBe('success');
      const [pipeline] = (await repo.client.pipelines.list({ commit })).items;
      expect((await repo.quorate(['pipeline', 'play', 'deploy > apply', pipeline!.id, '--detach'])).code).toBe(0);
      const step = await repo.submittedJob(commit, 'deploy > promote');
      const newer = repo.push('release', { 'child.yml': JSON.stringify({ plan: child.plan }) });
      expect(await repo.verdictOf(newer)).toBe('success');
      expect(await repo.client.jobs.get(step.id)).toMatchObject({ state: 'cancelled', attempts: [] });
    });

    it.each([
      ['shares-no-group', 'cancelled', {}, {}],
      ['holds-another-group', 'cancelled', { resource_group: 'web' }, {}],
      ['holds-the-group', 'waiting', { resource_group: 'live' }, { environment: 'production' }],
      ['only-verifies', 'waiting', { environment: { name: 'production', action: 'verify' } }, {}],
    ])('finds an older delayed step whose trigger job %s, and leaves it %s', async (project, state, web, step) => {
      const triggerOf = (include: string) => ({ trigger: { include, strategy: 'depend' }, environment: 'production' });
      const delayed = { script: 'true', when: 'delayed', start_in: '1 hour' };
      const repo = await connectNew(cluster(), gitea, project, { check: CHECK });
      const older = repo.push('release', {
        '.gitlab-ci.yml': JSON.stringify({
          api: { ...triggerOf('api.yml'), resource_group: 'api' },
          web: { ...triggerOf('web.yml'), ...web },
        }),
        'api.yml': JSON.stringify({ watch: { ...delayed, environment: { name: 'production', action: 'verify' } } }),
        // A pipeline in which no job has run would be superseded as a whole.
        'web.yml': JSON.stringify({ plan: { script: 'true' }, promote: { ...delayed, needs: ['plan'], ...step } }),
      });
      await repo.submittedJob(older, 'api > watch');
      const promote = await repo.submittedJob(older, 'web > promote');

      const deploy = { script: 'true', environment: 'production', resource_group: 'live' };
      // The pipeline checks its deployment before it submits a job that had to wait for another one.
      const config = { deploy, first: { script: 'true' }, second: { script: 'true', needs: ['first'] } };
      await repo.submittedJob(repo.push('release', { '.gitlab-ci.yml': JSON.stringify(config) }), 'second');
      expect(await repo.client.jobs.get(promote.id)).toMatchObject({ state, attempts: [] });
    });

    it('fails the step of an older child that is due while a newer deployment is delayed', async () => {
      const repo = await connectNew(cluster(), gitea, 'unseen', { check: CHECK });
      const pushConfig = (branch: string, config: object, files = {}) =>
        repo.push(branch, { '.gitlab-ci.yml': JSON.stringify(config), ...files });
      const blocking = pushConfig('other', { blocker: { script: 'sleep 600', resource_group: 'gate' } });
      const blocker = await repo.submittedJob(blocking, 'blocker');
      const child = {
        build: { stage: 'build', script: 'true' },
        plan: { script: 'true', resource_group: 'gate', environment: { name: 'production', action: 'prepare' } },
        apply: { stage: 'deploy', script: 'true' },
      };
      const deploy = { trigger: { include: 'child.yml', strategy: 'depend' }, environment: 'production' };
      const older = pushConfig('release', { deploy }, { 'child.yml': JSON.stringify(child) });
      await repo.submittedJob(older, 'deploy > plan');
      const delayed = { script: 'true', environment: 'production', when: 'delayed', start_in: '1 hour' };
      await repo.submittedJob(pushConfig('release', { delayed }), 'delayed');
      await repo.client.jobs.cancel(blocker.id);
      expect(await repo.verdictOf(older)).toBe('failure');
      expect(await repo.logOf(older)).toContain('has begun or waits to deploy to production');
    });

    it('cancels an older deployment that waits for another resource group than the newer one', async () => {
      const repo = await connectNew(cluster(), gitea, 'regrouped', { check: CHECK });
      const pushConfig = (branch: string, config: object) =>
        repo.push(branch, { '.gitlab-ci.yml': JSON.stringify(config) });
      const blocking = pushConfig('other', { blocker: { script: 'sleep 600', resource_group: 'gate' } });
      const blocker = await repo.submittedJob(blocking, 'blocker');
      const deploy = { stage: 'deploy', script: 'true', environment: 'production' };
      const older = pushConfig('release', { check: CHECK, deploy: { ...deploy, resource_group: 'gate' } });
      const waiting = await repo.submittedJob(older, 'deploy');
      expect(await repo.verdictOf(pushConfig('release', { deploy }))).toBe('success');
      await repo.client.jobs.cancel(blocker.id);
      expect(await repo.client.jobs.wait(waiting.id)).toMatchObject({ state: 'cancelled', attempts: [] });
    });

    it('lets two older trigger jobs with their own groups finish while the newer ones wait', async () => {
      const repo = await connectNew(cluster(), gitea, 'regions', { check: CHECK });
      const blocking = repo.push('other', {
        '.gitlab-ci.yml': JSON.stringify({ blocker: { script: 'sleep 600', resource_group: 'gate' } }),
      });
      const blocker = await repo.submittedJob(blocking, 'blocker');
      const region = { trigger: { include: 'child.yml', strategy: 'depend' }, environment: 'production' };
      const older = repo.push('release', {
        '.gitlab-ci.yml': JSON.stringify({
          eu: { ...region, resource_group: 'eu' },
          us: { ...region, resource_group: 'us' },
        }),
        'child.yml': JSON.stringify({
          build: { stage: 'build', script: 'true' },
          plan: { script: 'true', resource_group: 'gate' },
          apply: { stage: 'deploy', script: 'true' },
        }),
      });
      for (const name of ['eu > plan', 'us > plan']) await repo.submittedJob(older, name);
      const newer = repo.push('release', { more: '' });
      for (const name of ['eu', 'us']) await repo.submittedJob(newer, name);
      await repo.client.jobs.cancel(blocker.id);
      await repo.verdictOf(older);
      const plans = await Promise.all(['eu > plan', 'us > plan'].map((name) => repo.submittedJob(older, name)));
      expect(plans.map(({ state }) => state)).toEqual(['succeeded', 'succeeded']);
      // The newer deployment of the faster region may begin before the last step of the other one.
      const applies = await Promise.all(['eu > apply', 'us > apply'].map((name) => repo.submittedJob(older, name)));
      expect(applies.map(({ state }) => state)).toContain('succeeded');
    });

    it.each([
      ['detached', 'deploy > slow'],
      ['abandoned', 'deploy'],
    ])('cancels an older delayed step that has lost its resource group: %s', async (project, ended) => {
      const repo = await connectNew(cluster(), gitea, project, { check: CHECK });
      const live = { environment: 'production', resource_group: 'live' };
      const older = repo.push('release', {
        '.gitlab-ci.yml': JSON.stringify({
          deploy: { trigger: { include: 'child.yml', strategy: 'depend' }, ...live },
        }),
        'child.yml': JSON.stringify({
          slow: { script: 'sleep 600' },
          inner: { trigger: { include: 'grandchild.yml' } },
        }),
        'grandchild.yml': JSON.stringify({
          plan: { script: 'true' },
          promote: { script: 'true', needs: ['plan'], when: 'delayed', start_in: '1 hour' },
        }),
      });
      const promote = await repo.submittedJob(older, 'deploy > inner > promote');
      // The pipeline checks its deployment before it submits a job that had to wait for another one.
      const barrier = { first: { script: 'true' }, second: { script: 'true', needs: ['first'] } };
      const newer = repo.push('release', {
        '.gitlab-ci.yml': JSON.stringify({ deploy: { script: 'sleep 600', ...live }, ...barrier }),
      });
      await repo.submittedJob(newer, 'second');
      const deploying = await repo.submittedJob(newer, 'deploy');
      await repo.client.jobs.cancel((await repo.submittedJob(older, ended)).id);
      expect(await repo.client.jobs.wait(promote.id)).toMatchObject({ state: 'cancelled', attempts: [] });
      expect(await repo.client.jobs.get(deploying.id)).toMatchObject({ state: 'running' });
      await repo.client.jobs.cancel(deploying.id);
      if (ended === 'deploy') await repo.client.groups.cancel(promote.spec.group!);
    });

    it('goes back by the name of a trigger job whose child has had a retry', async () => {
      const repo = await connectNew(cluster(), gitea, 'repeated-step', { check: CHECK });
      const deploy = { trigger: { include: 'child.yml', strategy: 'depend' }, environment: 'production' };
      const older = repo.push('release', {
        '.gitlab-ci.yml': JSON.stringify({ deploy }),
        'child.yml': JSON.stringify({ apply: { script: 'true' } }),
      });
      const { group } = (await repo.submittedJob(older, 'deploy > apply')).spec;
      expect(await repo.verdictOf(older)).toBe('success');
      expect((await repo.quorate(['pipeline', 'retry', 'deploy > apply', group!])).code).toBe(0);
      expect(await repo.verdictOf(repo.push('release', { more: '' }))).toBe('success');
      const rollback = await repo.quorate(['pipeline', 'retry', 'deploy', group!]);
      expect(rollback.code, rollback.stdout).toBe(0);
    });

    it('cancels a waiting rollback if the step of a newer commit is played after it', async () => {
      const repo = await connectNew(cluster(), gitea, 'undecided', { check: CHECK });
      const blocking = repo.push('other', {
        '.gitlab-ci.yml': JSON.stringify({ blocker: { script: 'sleep 600', resource_group: 'gate' } }),
      });
      const blocker = await repo.submittedJob(blocking, 'blocker');
      const deploy = { trigger: { include: 'child.yml', strategy: 'depend' }, environment: 'production' };
      const pushWith = async (apply: object) => {
        const commit = repo.push('release', {
          '.gitlab-ci.yml': JSON.stringify({ deploy }),
          'child.yml': JSON.stringify({ check: CHECK, apply: { script: 'true', when: 'manual', ...apply } }),
        });
        expect(await repo.verdictOf(commit)).toBe('success');
        return { commit, pipeline: (await repo.submittedJob(commit, 'deploy')).spec.group! };
      };
      const older = await pushWith({ resource_group: 'gate' });
      const newer = await pushWith({});
      expect((await repo.quorate(['pipeline', 'play', 'deploy > apply', older.pipeline, '--detach'])).code).toBe(0);
      const rollback = await repo.submittedJob(older.commit, 'deploy > apply');
      expect((await repo.quorate(['pipeline', 'play', 'deploy > apply', newer.pipeline])).code).toBe(0);
      await repo.client.jobs.cancel(blocker.id);
      expect(await repo.client.jobs.wait(rollback.id)).toMatchObject({ state: 'cancelled', attempts: [] });
    });

    it('fails the next step of a rollback if the step of a newer commit was played after it', async () => {
      const repo = await connectNew(cluster(), gitea, 'reconsidered', { check: CHECK });
      const deploy = { trigger: { include: 'child.yml', strategy: 'depend' }, environment: 'production' };
      const pushChild = async (child: object) => {
        const files = { '.gitlab-ci.yml': JSON.stringify({ deploy }), 'child.yml': JSON.stringify(child) };
        const commit = repo.push('release', files);
        expect(await repo.verdictOf(commit)).toBe('success');
        return { commit, pipeline: (await repo.submittedJob(commit, 'deploy')).spec.group! };
      };
      // The job `hold` has its own environment, so no deployment cancels it while it waits.
      const hold = { script: 'true', resource_group: 'gate', environment: 'elsewhere' };
      const older = await pushChild({ hold, apply: { stage: 'deploy', script: 'true' } });
      const newer = await pushChild({ check: CHECK, apply: { script: 'true', when: 'manual' } });
      const blocking = repo.push('other', {
        '.gitlab-ci.yml': JSON.stringify({ blocker: { script: 'sleep 600', resource_group: 'gate' } }),
      });
      const blocker = await repo.submittedJob(blocking, 'blocker');
      expect((await repo.quorate(['pipeline', 'retry', 'deploy', older.pipeline, '--detach'])).code).toBe(0);
      expect((await repo.quorate(['pipeline', 'play', 'deploy > apply', newer.pipeline])).code).toBe(0);
      await repo.client.jobs.cancel(blocker.id);
      const hasEnded = async () => (await repo.client.pipelines.get(older.pipeline)).status !== 'running' || null;
      await waitUntil('the end of the rollback', hasEnded, { timeoutMs: 120_000 });
      expect(await repo.logOf(older.commit)).toContain('has begun or waits to deploy to production');
    });

    it('gives the released group to the jobs below a further trigger job without a strategy', async () => {
      const deploy = { trigger: { include: 'child.yml', strategy: 'depend' }, resource_group: 'live' };
      const repo = await connectNew(cluster(), gitea, 'unawaited', { check: CHECK });
      const commit = repo.push('release', {
        '.gitlab-ci.yml': JSON.stringify({ deploy }),
        'child.yml': JSON.stringify({ inner: { trigger: { include: 'grandchild.yml' } } }),
        'grandchild.yml': JSON.stringify({ apply: { script: 'true' } }),
      });
      expect((await repo.submittedJob(commit, 'deploy > inner > apply')).spec.resourceGroup).toMatch(/live$/);
    });

    it.each(['superseded', 'failed'])('is deployed after the child of a %s pipeline has stopped', async (project) => {
      const trigger = { include: 'child.yml', strategy: 'depend' };
      const deploy = { trigger, resource_group: 'live' };
      const repo = await connectNew(cluster(), gitea, project, { check: CHECK });
      const step = { script: 'echo started; sleep 600', after_script: 'sleep 5', interruptible: project !== 'failed' };
      const older = repo.push('release', {
        '.gitlab-ci.yml': JSON.stringify({
          workflow: { auto_cancel: { on_job_failure: 'all' } },
          deploy,
          lint: { script: 'false', when: 'manual', allow_failure: false },
        }),
        'child.yml': JSON.stringify({ step }),
      });
      const first = await repo.submittedJob(older, 'deploy > step');
      await waitUntil('its script', async () => /^started/m.test(await repo.logOf(older)), { timeoutMs: 120_000 });
      const newer = repo.push('release', {
        '.gitlab-ci.yml': JSON.stringify({ deploy }),
        'child.yml': JSON.stringify({ step: { script: 'true' } }),
      });
      const holder = await repo.submittedJob(newer, 'deploy');
      if (project === 'failed') await repo.quorate(['pipeline', 'play', 'lint', first.spec.group!, '--detach']);
      expect(await repo.verdictOf(newer)).toBe('success');
      const { state, finalAt } = await repo.client.jobs.wait(first.id);
      const { attempts } = await repo.client.jobs.get(holder.id);
      expect(state).toBe('cancelled');
      expect(Date.parse(attempts[0]!.startedAt!)).toBeGreaterThanOrEqual(Date.parse(finalAt!));
    });

    it.each(['conservative', 'interruptible'])(
      'spares a child that forbids it, below a parent that is %s',
      async (mode) => {
        const repo = await connectNew(cluster(), gitea, mode, { check: CHECK });
        const older = repo.push('release', {
          '.gitlab-ci.yml': JSON.stringify({
            workflow: { auto_cancel: { on_new_commit: mode } },
            nested: { trigger: { include: 'child.yml', strategy: 'depend' } },
          }),
          'child.yml': JSON.stringify({
            workflow: { auto_cancel: { on_new_commit: 'none' } },
            step: { script: 'sleep 600', interruptible: true },
          }),
        });
        const step = await repo.submittedJob(older, 'nested > step');
        const newer = repo.push('release', { '.gitlab-ci.yml': JSON.stringify({ check: CHECK }) });
        expect(await repo.verdictOf(newer)).toBe('success');
        expect(await repo.client.jobs.get(step.id)).not.toHaveProperty('cancelRequestedAt');
        expect((await repo.client.jobs.get(step.id)).finalAt).toBeNull();
        await repo.client.pipelines.cancel(step.spec.group!);
      },
    );

    it('has the identity of a protected ref only on such a ref', async () => {
      const script = 'echo "$TOKEN" | cut -d . -f 2 | tr _- /+ | base64 -d || true';
      const repo = await connectNew(cluster(), gitea, 'identified', {
        show: { script, id_tokens: { TOKEN: { aud: 'vault' } } },
      });
      const admin = await cluster().client(...cluster().nodes);
      await admin.call('PUT /v1/cluster/settings', { body: { issuerUrl: 'https://jobs.example' } });
      await gitea.ask(`POST /repos/${repo.name}/branch_protections`, { rule_name: 'main', enable_push: true });
      for (const branch of ['main', 'work']) {
        const commit = repo.push(branch, { branch });
        await repo.verdictOf(commit);
        expect(await repo.logOf(commit)).toContain(`"ref_protected":"${branch === 'main'}"`);
      }
    });

    it('knows its own pull request, and the name of its repository as the forge spells it', async () => {
      const rules = [{ if: '$CI_OPEN_MERGE_REQUESTS == "dev/spelled!1" && $CI_MERGE_REQUEST_IID' }];
      const repo = await connectNew(cluster(), gitea, 'spelled', { lint: CHECK, review: { script: 'false', rules } });
      await repo.quorate(['repo', 'disconnect', repo.name, '--force', '--json']);
      const args = ['repo', 'connect', `${gitea.url}/Dev/Spelled`, '--cpu', '0.1', '--json'];
      await repo.quorate(args, `${await gitea.createToken('typed')}\n`);
      const commit = repo.push('change', { other: '' });
      await waitUntil('the pull request', () =>
        gitea.ask(`POST /repos/${repo.name}/pulls`, { head: 'change', base: 'main', title: 'Change' }),
      );
      const hasFailed = async () => (await gitea.statusesOf(repo.name, commit))['quorate'] === 'failure' || null;
      await waitUntil('the failure', hasFailed, { timeoutMs: 120_000 });
    });

    it('has the jobs of its own push, although later ones have come before its pipeline', async () => {
      const test = { script: 'false', except: { changes: ['docs'] } };
      const child = { trigger: { include: 'child.yml', strategy: 'depend' } };
      const workflow = { auto_cancel: { on_new_commit: 'none' } };
      const repo = await connectNew(cluster(), gitea, 'quick', { workflow, child }, ['--constraint', 'os == linuxx']);
      const commits = [
        repo.push('main', { 'child.yml': JSON.stringify({ workflow, lint: CHECK, test }), docs: '1' }),
        repo.push('main', { source: '1' }),
        repo.push('main', { docs: '2' }),
      ];
      await waitUntil(
        'the last event',
        async () =>
          (await repo.events()).find(({ commit, state }) => commit === commits[2] && state === 'preparing') ?? null,
      );
      const args = ['repo', 'connect', `${gitea.url}/${repo.name}`, '--constraint', 'os == linux', '--json'];
      await repo.quorate(args, `${await gitea.createToken('quicker')}\n`);
      expect(await Array.fromAsync(commits, (commit) => repo.verdictOf(commit))).toEqual([
        'success',
        'failure',
        'success',
      ]);
    });

    it('is new if its branch returns right after its deletion', async () => {
      const test = { script: 'false', rules: [{ changes: ['result'] }] };
      const repo = await connectNew(cluster(), gitea, 'recreated', { lint: CHECK, test });
      await repo.verdictOf(repo.push('work', { first: '' }));
      const commit = repo.push('work', { second: '' });
      expect(await repo.verdictOf(commit)).toBe('success');
      repo.copy.git('push', 'origin', ':work');
      repo.copy.git('push', 'origin', 'HEAD:refs/heads/work');
      expect(await repo.verdictOf(commit, 'quorate / test (push)')).toBe('failure');
    });

    it('gives a job that is played later the present variables of its project', async () => {
      const deploy = { script: 'test "$HOST $OLD $SECRET $GIT_TOKEN" = "new   added"', rules: [{ when: 'manual' }] };
      const repo = await connectNew(cluster(), gitea, 'changed', { deploy });
      const change = (changes: object) => repo.client.pipelines.changeSettings({ project: 'changed', ...changes });
      await change({
        setVariables: [
          { key: 'HOST', value: 'old' },
          { key: 'OLD', value: 'a-private-value', private: true },
        ],
      });
      const commit = repo.push('main', { other: '' });
      const isBlocked = async () => (await repo.client.pipelines.list({ commit, status: 'manual' })).items[0] ?? null;
      const { id } = await waitUntil('the pipeline', isBlocked, { timeoutMs: 120_000 });
      await repo.quorate(['pipeline', 'settings', '--unset-variable', 'OLD']);
      await change({
        setVariables: [
          { key: 'HOST', value: 'new' },
          { key: 'GIT_TOKEN', value: 'added' },
          { key: 'SECRET', value: 'a-private-value', private: true, protected: true },
        ],
      });
      const played = await repo.quorate(['pipeline', 'play', 'deploy', id]);
      expect(played.code, played.stdout).toBe(0);
    });

    it('gets no protected variable in a retry after its branch has lost its protection', async () => {
      const repo = await connectNew(cluster(), gitea, 'demoted', {
        check: { script: 'test -z "$KEY"' },
        later: { script: 'true', when: 'delayed', start_in: '1 hour' },
      });
      const setVariables = [{ key: 'KEY', value: 'a-private-value', private: true, protected: true }];
      await repo.client.pipelines.changeSettings({ project: 'demoted', setVariables });
      await gitea.ask(`POST /repos/${repo.name}/branch_protections`, { rule_name: 'main', enable_push: true });
      const commit = repo.push('main', { other: '' });
      expect(await repo.verdictOf(commit, 'quorate / check (push)')).toBe('failure');
      const { id } = (await repo.client.pipelines.list({ commit })).items[0]!;
      const { job } = (await repo.client.pipelines.jobs(id)).items[0]!;
      await gitea.ask(`DELETE /repos/${repo.name}/branch_protections/main`);
      expect(await repo.verdictOf(commit, 'quorate / later (push)')).toBe('error');
      expect((await repo.quorate(['job', 'retry', job!])).stderr).toContain('only for the protected refs');
      expect((await repo.quorate(['pipeline', 'retry', id])).stdout).toContain('only for the protected refs');
      await repo.client.pipelines.changeSettings({ project: 'demoted', removeVariables: [{ key: 'KEY' }] });
      expect((await repo.quorate(['pipeline', 'retry', id])).stdout).toContain('has lost its protection');
    });

    it('is compared with the commit that its force push has removed', async () => {
      const test = { script: 'grep pass result', except: { changes: ['*.md'] } };
      const repo = await connectNew(cluster(), gitea, 'forced', { lint: { script: 'true' }, test });
      await repo.quorate(['repo', 'disconnect', repo.name, '--force', '--json']);
      repo.push('change', { other: '' });
      await repo.connect(await gitea.createToken('forcer'));
      repo.copy.git('reset', '--hard', 'HEAD^');
      expect(await repo.verdictOf(repo.push('change', { result: 'fail' }))).toBe('failure');
    });

    it('keeps a failed job if its branch returns to it with other changes', async () => {
      const check = { script: 'grep pass result', rules: [{ changes: ['result'] }] };
      const repo = await connectNew(cluster(), gitea, 'returned', { check, lint: { script: 'true' } });
      const commit = repo.push('main', { result: 'fail' });
      expect(await repo.verdictOf(commit)).toBe('failure');
      await repo.verdictOf(repo.push('main', { other: '' }));
      repo.copy.git('push', '--force', 'origin', `${commit}:refs/heads/main`);
      const isFailedAgain = async () => {
        const { statuses } = await gitea.ask(`GET /repos/${repo.name}/commits/${commit}/status`);
        return JSON.stringify(statuses).includes('Failed earlier: check (push)') || null;
      };
      await waitUntil('the second result', isFailedAgain, { timeoutMs: 120_000 });
      expect(await repo.verdictOf(commit)).toBe('failure');
    });

    it('has only one connection, however its forge is named', async () => {
      const repo = await connectNew(cluster(), gitea, 'twice', { check: CHECK });
      const otherName = gitea.url.replace('127.0.0.1', 'localhost');
      const { quorate } = await createTeam(cluster(), 'second', otherName);
      const token = `${await gitea.createToken('second')}\n`;
      expect((await quorate(['repo', 'connect', `${otherName}/${repo.name}`, '--json'], token)).stderr).toContain(
        'already connected',
      );
    });

    it('is reported as failed beside a manual job, and a tag with the name of its branch is no recovery', async () => {
      const gate = { script: 'true', rules: [{ if: '$CI_COMMIT_BRANCH == "v1"', when: 'manual' }] };
      const check = { script: 'grep pass result || test "$CI_COMMIT_TAG"' };
      const repo = await connectNew(cluster(), gitea, 'blocked', { check, gate });
      const received: string[] = [];
      const chat = createServer((request, response) => {
        void text(request).then((body) => (received.push(body), response.end()));
      });
      const port = await freePort();
      chat.listen(port, '127.0.0.1');
      onTestFinished(() => void chat.close());
      await repo.quorate(['pipeline', 'settings', '--notify', '--json'], `http://127.0.0.1:${port}/\n`);

      const commit = repo.push('v1', { result: 'fail' });
      expect(await repo.verdictOf(commit)).toBe('failure');
      repo.copy.git('push', 'origin', 'HEAD:refs/tags/v1');
      expect(await repo.verdictOf(commit, 'quorate / check (tag)')).toBe('success');
      repo.push('last', {});
      await waitUntil('the last notification', () => received.find((body) => body.includes(' last ')) ?? null, {
        timeoutMs: 120_000,
      });
      expect(received.map((body) => /Failed|Recovered/.exec(body)?.[0])).toEqual(['Failed', 'Failed']);
    });
  },
);
