import { expect, it } from 'vitest';
import { startHere } from '../../support/command-line/command-here.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

const cluster = useSharedCluster({ size: 1 });

async function pushedProject(project: string, config: object) {
  const client = await cluster().client(...cluster().nodes);
  const env = { QUORATE_URL: client.url, QUORATE_TOKEN: await cluster().adminToken() };
  const copy = await projectFolder({ '.gitlab-ci.yml': JSON.stringify(config) });
  const push = () => copy.git('update-ref', 'refs/remotes/origin/main', copy.commit());
  push();
  const quorate = (args: readonly string[], typed?: string) =>
    startHere(['pipeline', ...args, '-C', copy.path], env, typed).ended;
  const run = (flags: readonly string[] = [], typed?: string) =>
    quorate(['run', '--project', project, '--cpu', '0.1', ...flags], typed);
  return { client, copy, push, quorate, run };
}

it('asks before local changes get protected variables, but only in a terminal', async () => {
  const { client, copy, run } = await pushedProject('asking', { deploy: { script: 'echo "key: ${KEY:+given}."' } });
  const setVariables = [{ key: 'KEY', value: 'key-of-production', private: true, protected: true }];
  await client.pipelines.changeSettings({ project: 'asking', setVariables });
  const pushed = await run([], 'n\n');
  expect(pushed.stdout).toContain('key: given.');
  expect(pushed.stdout + pushed.stderr).not.toContain('local changes');

  copy.write({ page: 'half-finished' });
  const declined = await run([], 'n\n');
  expect(declined.stderr).toContain('This run has uncommitted files. Give it the protected variables KEY?');
  expect(declined.stdout).toContain('key: .');
  expect((await run([], 'y\n')).stdout).toContain('key: given.');
  copy.commit();
  const scripted = await run();
  expect(scripted.stderr).toContain('this run has local changes: unpushed commits');
  expect(scripted.stdout).toContain('key: given.');
  const { items } = await client.pipelines.list({ project: 'asking' });
  expect(items.map(({ localChanges }) => localChanges)).toEqual([true, true, true, undefined]);
  copy.git('update-ref', 'refs/remotes/upstream/main', 'origin/main');
  copy.git('update-ref', '-d', 'refs/remotes/origin/main');
  expect((await run()).stderr).toContain('this run has local changes: unpushed commits');
  copy.git('update-ref', '-d', 'refs/remotes/upstream/main');
  copy.git('remote', 'add', 'origin', copy.path);
  copy.git('update-ref', 'refs/remotes/origin/feature', 'HEAD');
  expect((await run()).stderr).toContain('this run has local changes: commits that may not be pushed');
});

it('stores a protected variable that is too short to be masked', async () => {
  const { client, run } = await pushedProject('short', { deploy: { script: 'echo "user: $NAME$EMPTY."' } });
  const setVariables = [
    { key: 'NAME', value: 'deploy', protected: true },
    { key: 'EMPTY', value: '', protected: true },
  ];
  await client.pipelines.changeSettings({ project: 'short', setVariables });
  expect((await run()).stdout).toContain('user: deploy.');
});

it('warns before an outdated deployment, never repeats it, and records it', async () => {
  const deploy = { script: 'true', when: 'manual', environment: 'production', retry: 'never' };
  const { client, push, quorate, run } = await pushedProject('outdated', { build: { script: 'true' }, deploy });
  const idOfRun = async () => JSON.parse((await run(['--json'])).stdout).pipeline.id as string;
  const older = await idOfRun();
  push();
  expect((await quorate(['play', 'deploy', await idOfRun()])).stderr).not.toContain('is outdated');
  expect((await quorate(['play', 'deploy', older])).stderr).toContain('is outdated: main has moved on');
  const { items } = await client.call('GET /v1/deployments', { query: { project: 'outdated' } });
  expect(items).toMatchObject([{ environment: 'production', pipeline: older, localChanges: false }]);
  expect((await client.jobs.get(items[0]!.job)).spec.retry).toBe('never');
});

it('warns before the gate of an outdated deployment', async () => {
  const gate = { script: 'true', when: 'manual', allow_failure: false };
  const deploy = { stage: 'deploy', script: 'true', environment: 'production' };
  const { push, quorate, run } = await pushedProject('gated', {
    build: { stage: 'build', script: 'true' },
    gate,
    deploy,
  });
  const older = JSON.parse((await run(['--json'])).stdout).pipeline.id as string;
  push();
  await run();
  expect((await quorate(['play', 'gate', older])).stderr).toContain('is outdated');
});

it('fails on request if no job runs', async () => {
  const { run } = await pushedProject('empty', { deploy: { script: 'true', when: 'manual' } });
  expect((await run()).code).toBe(0);
  expect((await run(['--fail-if-empty'])).code).toBe(1);
  expect((await run(['--fail-if-empty', '--merge-request', 'main'])).code).toBe(1);
  expect((await run(['--fail-if-empty', '--play', 'deploy'])).code).toBe(0);
});

it('marks a pipeline that a job with local changes starts', async () => {
  const outer = { script: 'quorate pipeline run --file inner.yml --cpu 0.1' };
  const { client, copy, run } = await pushedProject('nested', { outer });
  copy.write({ 'inner.yml': 'inner: { script: "true" }' });
  copy.commit();
  expect((await run()).code).toBe(0);
  const { items } = await client.pipelines.list({ project: 'nested' });
  expect(items.map(({ localChanges }) => localChanges)).toEqual([true, true]);
});

it('marks the jobs of a child that includes a local folder of the user who plays it', async () => {
  const script = 'echo "include: { project: team/templates, file: deploy.yml }" > child.yml';
  const generate = { stage: 'build', script, artifacts: { paths: ['child.yml'] } };
  const trigger = { include: { artifact: 'child.yml', job: 'generate' }, strategy: 'depend' };
  const { client, quorate, run } = await pushedProject('included', { generate, child: { when: 'manual', trigger } });
  const templates = await projectFolder({ 'deploy.yml': 'deploy: { script: "true" }' });
  const { id } = JSON.parse((await run(['--json'])).stdout).pipeline;
  const played = await quorate(['play', 'child', id, '--include-project', `team/templates=${templates.path}`]);
  expect(played.code, played.stdout + played.stderr).toBe(0);
  const { items } = await client.jobs.list({ group: id, label: ['ref.changed=true'] });
  expect(items.map(({ spec }) => spec.name)).toEqual(['child > deploy']);
});
