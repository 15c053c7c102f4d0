import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { putBlob } from '../../../node/client/stored-content.ts';
import type { PipelineView } from '../../../layers/gitlab/api/pipeline-view.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { LONG_LEASE } from '../../support/nodes/cluster.ts';

const cluster = useCluster({ size: 3, flags: ['--cpu', '2', ...LONG_LEASE] });
let env: Record<string, string>;
let client: QuorateClient;

beforeAll(async () => {
  const files = await Promise.all(cluster().nodes.map((node) => node.requireFile()));
  env = { QUORATE_URL: files.map(({ http }) => http).join(','), QUORATE_TOKEN: await cluster().adminToken() };
  client = await cluster().client(...cluster().nodes);
});

const waitFor = (file: string) => `until [ -e $HERE/${file} ]; do sleep 0.05; done`;

async function detach(config: string, flags: readonly string[] = [], files: Record<string, string> = {}) {
  const folder = await projectFolder({ '.gitlab-ci.yml': config, ...files });
  const args = ['run', '--detach', '-C', folder.path, '--cpu', '0.1', '--variable', `HERE=${folder.path}`, ...flags];
  const { stdout, stderr } = await startHere(['pipeline', ...args], env).ended;
  const [id] = /[0-9a-f-]{36}/.exec(stdout) ?? expect.fail(stderr);
  const until = (what: string, holds: (view: PipelineView) => boolean) =>
    waitUntil(what, async () => [await client.pipelines.get(id)].find(holds) ?? null);
  const jobs = async () => (await client.pipelines.jobs(id)).items;
  return {
    ...folder,
    id,
    jobs,
    until,
    ended: () => until('the pipeline to end', ({ status }) => status !== 'running'),
    problem: async () => (await until('a problem', ({ problem }) => problem !== null)).problem,
    statuses: async () => Object.fromEntries((await jobs()).map(({ name, status }) => [name, status])),
    started: (name: string) =>
      waitUntil(`${name} to start`, async () => (await jobs()).find((job) => job.name === name)?.startedAt ?? null),
  };
}

describe('a pipeline without a client', () => {
  it('runs its later stages after jobs that failed or could not start were retried', async () => {
    const { id, write, ended, statuses } = await detach(
      `
      flaky: {stage: build, script: test -e $HERE/works}
      t: {stage: build, trigger: {include: child.yml, strategy: depend}}
      ship: {stage: deploy, script: echo}`,
      ['--secret', 'LATE'],
      { 'child.yml': 'inner: {script: echo}' },
    );
    expect(await ended()).toMatchObject({ status: 'failed', counts: { failed: 3, skipped: 1 } });
    await client.secrets.set({ name: 'LATE' }, 'a long enough value');
    expect((await client.pipelines.retry(id)).jobs).toEqual([{ name: 'flaky' }, { name: 't > inner' }]);
    await ended();
    expect(await statuses()).toEqual({ flaky: 'failed', t: 'success', 't > inner': 'success', ship: 'skipped' });
    write({ works: '' });
    const twice = await Promise.allSettled([1, 2].map(() => client.pipelines.retry(id)));
    expect(twice.map(({ status }) => status).toSorted()).toEqual(['fulfilled', 'rejected']);
    expect(await ended()).toMatchObject({ status: 'success', counts: { success: 4 } });
    const first = await client.pipelines.jobs(id, { limit: 3 });
    const rest = await client.pipelines.jobs(id, { limit: 3, cursor: first.nextCursor! });
    expect(rest).toMatchObject({ items: [{ name: 'ship', exitCode: 0 }], nextCursor: null });
    const { token } = await client.tokens.create({ name: 'without-blobs', scopes: ['jobs:read'] });
    const reader = new QuorateClient({ urls: env['QUORATE_URL']!.split(','), token });
    await expect(reader.pipelines.jobs(id)).rejects.toThrow('blobs:read');
    const inner = first.items.find(({ name }) => name === 't > inner')!.job!;
    const definition = await client.pipelines.jobDefinition(id, inner);
    expect(definition.script).toEqual(['echo']);
    expect(definition.variables).toContainEqual({ key: 'LATE', value: null, source: 'project' });
    await expect(reader.pipelines.jobDefinition(id, inner)).rejects.toThrow('blobs:read');
  });

  it('stops when its token is revoked, and continues when it is resumed, or cancelled and retried', async () => {
    const scopes = ['jobs:read', 'jobs:write', 'blobs:read', 'blobs:write'] as const;
    const token = await client.tokens.create({ name: 'leaving', scopes: [...scopes] });
    const config = `a: {script: '${waitFor('go')}'}\nb: {stage: deploy, script: echo}`;
    const { id, write, started, problem, ended, statuses } = await detach(config, ['--token', token.token]);
    await started('a');
    await client.tokens.revoke(token.id);
    expect(await problem()).toBe(
      `its owner token:leaving was revoked; continue it with: quorate pipeline resume ${id}`,
    );
    expect(await client.pipelines.resume(id)).toMatchObject({ problem: null, status: 'running' });
    await client.pipelines.cancel(id);
    await client.groups.wait(id);
    write({ go: '' });
    await client.pipelines.retry(id);
    expect((await ended()).status).toBe('success');
    expect(await statuses()).toEqual({ a: 'success', b: 'success' });
  });

  it('shows true counts and its result without an owner, but starts nothing', async () => {
    const { id: tokenId, token } = await client.tokens.create({ name: 'left', scopes: ['admin'] });
    const first = `a: {script: '${waitFor('go')}'}`;
    const whole = await detach(first, ['--token', token]);
    const half = await detach(`${first}\nb: {stage: deploy, script: echo}`, ['--token', token]);
    for (const { started } of [whole, half]) await started('a');
    await client.tokens.revoke(tokenId);
    for (const { problem, write } of [whole, half]) await problem().then(() => write({ go: '' }));
    expect(await whole.ended()).toMatchObject({ status: 'success', problem: null, counts: { success: 1 } });
    const stuck = await half.until('new counts', ({ counts }) => counts.success === 1);
    expect(stuck).toMatchObject({
      status: 'running',
      counts: { ready: 1 },
      problem: expect.stringContaining('revoked'),
    });
    await client.pipelines.cancel(half.id);
  });

  it('counts the jobs that a cancellation has skipped', async () => {
    const { id, started, until } = await detach(`a: {script: '${waitFor('never')}'}\nb: {stage: deploy, script: echo}`);
    await started('a');
    await client.pipelines.cancel(id);
    const counted = await until('exact counts', ({ counts }) => counts.skipped === 1);
    expect(counted).toMatchObject({ status: 'canceled', counts: { canceled: 1 } });
  });

  it('is linked to the job that has detached it, which does not wait for it', async () => {
    const outer = await detach(
      `a: {script: ['echo $QUORATE_TOKEN > $HERE/t', 'mv $HERE/t $HERE/token', '${waitFor('go')}']}`,
    );
    const file = join(outer.path, 'token');
    const token = await waitUntil('the token', async () => (existsSync(file) ? readFileSync(file, 'utf8') : null));
    const inner = await detach('b: {script: echo}', ['--token', token.trim()]);
    expect(await inner.ended()).toMatchObject({ status: 'success', job: (await outer.jobs())[0]!.job });
    expect(await client.jobs.get((await inner.jobs())[0]!.job!)).not.toHaveProperty('awaitedBy');
    outer.write({ go: '' });
  });

  it('masks private variables in the test runs of its reports, or leaves the cases out', async () => {
    const write = `echo "<testsuite><testcase name='t'><failure>is $KEY $OTHER</failure></testcase></testsuite>" > j.xml`;
    const variables = await projectFolder({ 'v.yml': 'KEY: {value: a-masked-value, masked: true}' });
    await client.secrets.set({ name: 'OTHER' }, 'the-first-value');
    const config = `a: {script: [sh report.sh, 'touch $HERE/ran', '${waitFor('go')}'], artifacts: {reports: {junit: j.xml}}}`;
    const flags = ['--variables-file', join(variables.path, 'v.yml'), '--secret', 'OTHER'];
    const runOf = async (meanwhile: () => Promise<unknown>) => {
      const pipeline = await detach(config, flags, { 'report.sh': write });
      await waitUntil('the report', async () => existsSync(join(pipeline.path, 'ran')) || null);
      await meanwhile();
      pipeline.write({ go: '' });
      await pipeline.ended();
      return (await client.testRuns.list({ pipeline: pipeline.id })).items[0]!;
    };
    const { id } = await runOf(async () => undefined);
    expect((await client.testRuns.cases(id)).items).toMatchObject([{ attempts: [{ output: 'is *** ***' }] }]);
    const unmaskable = await runOf(() => client.secrets.set({ name: 'OTHER' }, 'the-second-value'));
    expect(unmaskable).toMatchObject({
      state: 'failed',
      bytes: 0,
      problem: expect.stringContaining('cannot be masked'),
    });
  });

  it('waits while its project has no room for jobs', async () => {
    await client.projects.set('small', { limits: { queued: 0 } });
    const { problem, ended } = await detach('a: {script: echo}', ['--project', 'small']);
    expect(await problem()).toMatch(/^it waits until its project has room: .*small/);
    await client.projects.set('small', { limits: { queued: null } });
    expect(await ended()).toMatchObject({ status: 'success', problem: null });
  });

  it('keeps a trigger job due if its generated child needs the machine of the user', async () => {
    const { id, problem, statuses } = await detach(
      `
      make: {stage: build, script: cp template.yml made.yml, artifacts: {paths: [made.yml]}}
      t: {trigger: {include: [{artifact: made.yml, job: make}]}}`,
      [],
      { 'template.yml': 'include: {project: group/lib, file: ci.yml}' },
    );
    expect(await problem()).toMatch(/^t: the child pipeline needs the project group\/lib.*pipeline resume/);
    expect(await statuses()).toEqual({ make: 'success', t: 'ready' });
    await client.pipelines.cancel(id);
  });

  it('has a problem if its record is damaged', async () => {
    const { id } = await client.pipelines.create({ record: await putBlob(client, Buffer.from('{"version":1}')) });
    const problem = await waitUntil('a problem', async () => (await client.pipelines.get(id)).problem);
    expect(problem).toMatch(/^the record of the pipeline cannot be evaluated/);
    await expect(client.pipelines.jobs(id)).rejects.toMatchObject({ status: 400 });
    await client.pipelines.cancel(id);
  });

  it('can be cancelled although its record is gone, as after a restore', async () => {
    const { id } = await client.groups.create({ labels: { pipeline: `sha256:${'a'.repeat(64)}` } });
    await client.pipelines.resume(id);
    const problem = await waitUntil('a problem', async () => (await client.pipelines.get(id)).problem);
    expect(problem).toMatch(/^the cluster no longer has the plan of the pipeline.*start a new one$/);
    const cancelled = await startHere(['pipeline', 'cancel', id], env).ended;
    expect(cancelled).toMatchObject({ code: 0, stdout: `pipeline ${id}: canceled\n` });
  });

  it('runs each job once and records its reports although the leader is killed', async () => {
    const note = 'echo $CI_JOB_NAME >> $HERE/ran';
    const { id, path, write, started, ended, jobs } = await detach(
      `
      build: {stage: build, script: ['${note}', '${waitFor('go')}'], artifacts: {reports: {junit: j.xml}}}
      test: {parallel: 3, script: '${note}'}
      ship: {stage: deploy, script: '${note}', artifacts: {reports: {junit: j.xml}}}`,
      [],
      { 'j.xml': '<testsuite name="s"><testcase name="works"/></testsuite>' },
    );
    await started('build');
    const leader = await cluster().leader();
    await leader.killNode();
    write({ go: '' });
    await cluster().restart(leader);
    expect(await ended()).toMatchObject({ status: 'success', problem: null, counts: { success: 5 } });
    const ran = readFileSync(join(path, 'ran'), 'utf8').trim().split('\n');
    expect(ran.toSorted()).toEqual(['build', 'ship', 'test 1/3', 'test 2/3', 'test 3/3']);
    expect((await client.groups.get(id)).counts).toMatchObject({ succeeded: 5 });
    for (const { job } of (await jobs()).filter(({ stage }) => stage !== 'test'))
      expect((await client.testRuns.list({ job: job! })).items).toMatchObject([{ counts: { passed: 1 } }]);
  });
});
