import { expect, it } from 'vitest';
import { startGithub, TOKEN } from '../../support/forges/github.ts';
import { needs } from '../../support/needs/needs.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { CHECK, createTeam } from './connected.ts';

const cluster = useCluster({ size: 1 });

it('runs the pushes and pull requests of GitHub, each once', needs('githubDescription', 'sandboxes'), async () => {
  const github = await startGithub();
  await cluster().untilOffered('sandbox');
  const { quorate, client } = await createTeam(cluster(), 'shop', github.url);
  const copy = await projectFolder({ '.gitlab-ci.yml': JSON.stringify({ check: CHECK }), result: 'pass' });
  copy.commit();
  copy.git('push', github.folder, 'main');
  const connect = (token: string) =>
    quorate(['repo', 'connect', github.url, '--forge', 'github', '--cpu', '0.1', '--json'], `${token}\n`);
  expect((await connect('another')).stderr).toContain('401');
  expect(JSON.parse((await connect(TOKEN)).stdout)).toMatchObject({ isDefaultBranchProtected: true });

  copy.write({ result: 'fail' });
  const commit = copy.commit();
  copy.git('push', github.folder, 'main:work');
  const push = { ref: 'refs/heads/work', before: '0'.repeat(40), after: commit };
  expect(await github.deliver('push', push, 'another secret')).toBe(403);
  for (const [event, fields] of [
    ['ping', {}],
    ['push', push],
    ['push', push],
    ['pull_request', github.openPullRequest('work')],
  ] as const)
    expect(await github.deliver(event, fields)).toBeLessThan(300);

  const expected = {
    quorate: 'failure',
    'quorate / check (push)': 'failure',
    'quorate / check (pull request)': 'failure',
  };
  await waitUntil('the statuses', () => (expect(github.statusesOf(commit)).toEqual(expected), true), {
    timeoutMs: 100_000,
  });
  // The two events are prepared at the same time, so their pipelines have no order.
  const { items } = await client.pipelines.list({ commit });
  expect(items.map(({ source }) => String(source)).toSorted()).toEqual(['merge_request_event', 'push']);
  expect(github.violations).toEqual([]);
});

it(
  'runs a push right after connecting, although its delivery is lost',
  needs('githubDescription', 'sandboxes'),
  async () => {
    const github = await startGithub();
    await cluster().untilOffered('sandbox');
    const { quorate } = await createTeam(cluster(), 'early', github.url);
    const copy = await projectFolder({ '.gitlab-ci.yml': JSON.stringify({ check: CHECK }), result: 'pass' });
    const old = copy.commit();
    copy.git('push', github.folder, 'main');
    copy.write({ other: '' });
    const commit = copy.commit();
    const connect = () =>
      quorate(['repo', 'connect', github.url, '--forge', 'github', '--cpu', '0.1', '--json'], `${TOKEN}\n`);

    expect((await connect()).code).toBe(0);
    // The mock runs in this process, so it answers no request until the push has ended.
    copy.git('push', github.folder, 'main');
    // Connecting again compares the refs at once.
    expect((await connect()).code).toBe(0);

    await waitUntil('the status', () => github.statusesOf(commit)['quorate'] === 'success' || null, {
      timeoutMs: 100_000,
    });
    expect(github.statusesOf(old)).toEqual({});
    expect(github.violations).toEqual([]);
  },
);

it(
  'keeps the settings that a new connection omits, and withdraws the empty ones',
  needs('githubDescription'),
  async () => {
    const github = await startGithub();
    const { quorate } = await createTeam(cluster(), 'settings', github.url);
    const copy = await projectFolder({ result: 'pass' });
    copy.commit();
    copy.git('push', github.folder, 'main');
    const settingsAfter = async (...flags: string[]) => {
      const { stdout } = await quorate(
        ['repo', 'connect', github.url, '--forge', 'github', '--json', ...flags],
        `${TOKEN}\n`,
      );
      const { protectedTags, forkPool, job } = JSON.parse(stdout).repository.settings;
      return [protectedTags, forkPool, job.constraints];
    };
    await settingsAfter('--protected-tag', 'v*', '--fork-pool', 'forks', '--constraint', 'pool != forks');
    expect(await settingsAfter()).toEqual([['v*'], 'forks', ['pool != forks']]);
    expect(await settingsAfter('--protected-tag', '', '--fork-pool', '', '--constraint', '')).toEqual([
      [],
      undefined,
      [],
    ]);
    await quorate(['repo', 'disconnect', github.url, '--force']);
  },
);
