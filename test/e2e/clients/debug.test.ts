import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ROLES } from '../../../src/access/grants.ts';
import type { JobSpec } from '../../../src/api/fields/job-spec.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { startAtTerminal } from '../../support/command-line/terminal-session.ts';
import { importImage } from '../../support/images/import-image.ts';
import { needs } from '../../support/needs/needs.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

const cluster = useCluster({ size: 1 });
let client: QuorateClient;
let env: Record<string, string>;

async function envOf(name: string, project: string, role: keyof typeof ROLES) {
  const { token } = await client.tokens.create({ name, grants: [{ projects: [project], scopes: [...ROLES[role]] }] });
  return { QUORATE_URL: client.url, QUORATE_TOKEN: token };
}

beforeAll(async () => {
  client = await cluster().client(...cluster().nodes);
  await cluster().untilOffered('sandbox');
  env = await envOf('shop', 'shop', 'submitter');
});

const debug = (id: string, stdin: string, ...flags: string[]) => runQuorate(['debug', id, ...flags], { env, stdin });
const copiesOf = async (id: string) => (await client.jobs.list({ labels: { 'quorate.debug.of': id } })).items;

async function finished(spec: JobSpec, by = env): Promise<string> {
  const { stdout } = await runQuorate(['submit', '--file', '-'], {
    env: by,
    stdin: JSON.stringify({ project: 'shop', ...spec }),
  });
  return (await client.jobs.wait(stdout.trim())).id;
}

async function pipeline(config: object) {
  const { path } = await projectFolder({ '.gitlab-ci.yml': JSON.stringify(config) });
  const { stdout } = await runQuorate(['pipeline', 'run', '-C', path, '--cpu', '0.1', '--json'], { env });
  const report = JSON.parse(stdout).pipeline;
  const jobs = Object.fromEntries(report.jobs.map((job: { name: string; id: string }) => [job.name, job.id]));
  return { id: (await client.jobs.get(report.jobs[0].id)).spec.group!, jobs: jobs as Record<string, string> };
}

describe('the copy of a job', needs('sandboxes'), () => {
  const failing = {
    command: ['sh', '-c', 'cat >left; echo "$1"; [ -t 1 ]; exit $((6 + $?))', 'sh', "it's"],
    stdin: 'given\n',
  };

  it('opens a shell among what the command has left, and ends as the command did', async () => {
    const id = await finished({ ...failing, env: { NAME: 'value' }, outputs: ['left'] });
    const { code, stdout, stderr } = await debug(id, 'cat left; echo $NAME');
    expect(stderr).toMatch(/^quorate: job \S+ is a copy of \S+\n$/);
    expect(stdout).toMatch(/^it's\nquorate: the command has ended with exit code 7\. .*\ngiven\nvalue\n$/);
    expect(code).toBe(7);
    expect(await copiesOf(id)).toMatchObject([
      { state: 'failed', exitCode: 7, spec: expect.not.objectContaining({ outputs: ['left'] }) },
    ]);
    const { items } = await client.audit.list({ action: 'debugJob' });
    expect(items).toMatchObject([{ objects: expect.arrayContaining([id]) }]);
  });

  it('runs nothing with --before, also without the usual variables', async () => {
    const id = await finished({ ...failing, baseEnv: 'none' });
    const { code, stdout } = await debug(id, 'ls; echo "[$QUORATE_JOB_ID]"', '--before');
    expect(stdout).toMatch(/this shell is before the command.*\n\[\]\n$/);
    expect(code).toBe(0);
  });

  it('keeps the shell out of its log, and stores no outputs', async () => {
    const id = await finished({ command: ['sh', '-c', 'echo 1 >$QUORATE_OUTPUTS/file; exit 1'] });
    expect((await debug(id, 'echo typed')).stdout).toContain('typed');
    const [copy] = await copiesOf(id);
    expect(await cluster().node(0).api.logs(copy!.id)).toBe('');
    expect((await client.jobs.get(id)).attempts[0]!.outputs).toBeTruthy();
    expect(copy!.attempts[0]!.outputs).toBeFalsy();
  });

  it.each<[string, Record<string, string>]>([
    ['echo "$TMPDIR"', { TMPDIR: '/absent' }],
    ['echo "${PATH%%:/quorate*}"', { PATH: '/opt/tools' }],
    ['echo gone; rm -rf "$TMPDIR"/* "$TMPDIR"/.quorate*', {}],
    ['echo ended; trap "exit 3" TERM; kill 0', {}],
    ['printenv discovery.type pipe', { 'discovery.type': 'single', pipe: 'own' }],
  ])('prints the same, and opens the shell, after %s', async (script, variables) => {
    const id = await finished({ command: ['/bin/bash', '-c', `${script}; exit 3`], env: variables });
    const original = await cluster().node(0).api.logs(id);
    const { code, stdout } = await debug(id, 'echo inside');
    expect(stdout.replace(/^quorate: .*\n/m, '')).toBe(`${original}inside\n`);
    expect(code).toBe(3);
  });

  it('does not run on a machine with --no-exec', async () => {
    const worker = await cluster().launchWorker({ flags: ['--no-exec', '--label', 'locked=yes'] });
    await cluster().runnerOf(worker);
    const id = await finished(
      { command: ['false'], constraints: ['locked == yes'], isolation: 'process', infeasible: 'refuse' },
      { ...env, QUORATE_TOKEN: await cluster().adminToken() },
    );
    const { stderr } = await runQuorate(['debug', id], {
      env: { ...env, QUORATE_TOKEN: await cluster().adminToken() },
    });
    expect(stderr).toContain('(infeasible)');
    expect(await copiesOf(id)).toEqual([]);
    await worker.stop();
  });

  it('is refused once a job that has made its inputs has run again', async () => {
    const producer = await finished({
      command: ['sh', '-c', 'echo $QUORATE_ATTEMPT >made; exit 1'],
      outputs: ['made'],
    });
    const dependsOn = [{ job: producer, on: 'finished' }] as const;
    const id = await finished({ command: ['cat', 'made'], dependsOn, inputs: { outputsOf: [{ job: producer }] } });
    expect((await debug(id, '')).stdout).toMatch(/^1\n/);
    await client.jobs.retry(producer);
    expect((await debug(id, '')).stderr).toContain('has run again');
  });

  it('is refused if that job has run again while the original was running', async () => {
    const producer = await finished({ command: ['sh', '-c', ': >made; exit 1'], outputs: ['made'] });
    const dependsOn = [{ job: producer, on: 'finished' }] as const;
    const inputs = { outputsOf: [{ job: producer }] };
    const stdin = JSON.stringify({
      project: 'shop',
      command: ['sleep', '600'],
      resources: { cpu: 0 },
      dependsOn,
      inputs,
    });
    const id = (await runQuorate(['submit', '--file', '-'], { env, stdin })).stdout.trim();
    await waitUntil('its start', async () => (await client.jobs.get(id)).state === 'running' || null);
    await client.jobs.retry(producer);
    await client.jobs.wait(producer);
    await client.jobs.cancel(id);
    await client.jobs.wait(id);
    expect((await debug(id, '', '--before')).stderr).toContain('has run again');
  });

  it('gives only a shell for an interactive job, whose command is not stored', async () => {
    await runQuorate(['run', '-i', '--project', 'shop', '--label', 'kind=interactive', '--', 'false'], {
      env,
      stdin: '',
    });
    const [job] = (await client.jobs.list({ labels: { kind: 'interactive' } })).items;
    const { id } = await client.jobs.wait(job!.id);
    expect((await debug(id, '')).stderr).toContain('add --before');
    expect((await debug(id, 'echo in""side', '--before')).stdout).toContain('inside');
  });

  it('is not any job that has its label', async () => {
    const labels = { 'quorate.debug.of': 'x' };
    const id = await finished({ command: ['touch', 'made'], outputs: ['made'], labels, reuse: {} });
    expect((await client.jobs.get(id)).attempts[0]!.outputs).toBeTruthy();
  });

  it('has no identity, submits no jobs, and writes no cache', async () => {
    const caches = [{ key: 'kept', path: 'kept', on: 'finished' }] as const;
    const id = await finished({
      command: ['sh', '-c', 'mkdir -p kept; echo x >>kept/x'],
      caches,
      commandLine: true,
      access: 'project',
    });
    const { stdout } = await debug(
      id,
      'quorate identity-token --audience a 2>&1; quorate submit -- true 2>&1; wc -l <kept/x',
    );
    expect(stdout).toMatch(/for debugging has no identity[^]*for debugging cannot submit jobs[^]*\n2\n$/);
    expect((await debug(id, 'wc -l <kept/x', '--before')).stdout).toMatch(/\n1\n$/);
  });

  it('is refused to those who could not enter the original', async () => {
    const id = await finished(failing);
    const ofAdmin = await finished(failing, { ...env, QUORATE_TOKEN: await cluster().adminToken() });
    const refusal = async (job: string, by: typeof env) => (await runQuorate(['debug', job], { env: by })).stderr;
    expect(await refusal(id, await envOf('reader', 'shop', 'reader'))).toContain('(forbidden)');
    expect(await refusal(id, await envOf('other', 'other', 'maintainer'))).toContain('(notFound)');
    expect(await refusal(ofAdmin, env)).toContain('more permissions');
    const asking = await finished({ command: ['quorate', 'debug', id], commandLine: true, access: 'project' });
    expect(await cluster().node(0).api.logs(asking)).toContain('(forbidden)');
    expect([...(await copiesOf(id)), ...(await copiesOf(ofAdmin))]).toEqual([]);
  });

  it('ends when its client is killed, although the command has left a daemon', async () => {
    const id = await finished({ command: ['sh', '-c', 'setsid sleep 600 & exit 1'] });
    const terminal = await startAtTerminal(`exec ${QUORATE} debug ${id}`, env);
    await terminal.shows(/Leave this shell/);
    process.kill(terminal.pid, 'SIGKILL');
    const [copy] = await copiesOf(id);
    expect(await client.jobs.wait(copy!.id)).toMatchObject({ state: 'failed' });
  });

  it('gets to its shell by Ctrl-C if the command hangs', async () => {
    const id = await finished({ command: ['sh', '-c', 'echo begun; sleep 600'], timeout: '1s' });
    const terminal = await startAtTerminal(`exec ${QUORATE} debug ${id}`, env);
    await terminal.shows(/begun/);
    terminal.type('\u0003');
    await terminal.shows(/exit code 130/);
    terminal.type('echo $((6 * 7))nd; exit\n');
    await terminal.shows(/42nd/);
    expect(await terminal.exit).toMatchObject({ exitCode: 130 });
  });
});

describe("the copy of a pipeline's job", needs('sandboxes'), () => {
  it('has the artifacts, and the folder and the variables of the failed step', async () => {
    const script = ['cd out', 'export STEP=second', 'false'];
    const { id, jobs } = await pipeline({
      build: { stage: 'build', script: 'mkdir out; echo built >out/file', artifacts: { paths: ['out'] } },
      check: { script, after_script: 'echo cleaning up' },
      trapped: { script: ['trap : EXIT', ...script] },
      reading: { script: ['exec 7<out/file 8>lock', ...script] },
    });
    const before = await client.pipelines.get(id);
    const { code, stdout } = await debug(jobs['check']!, 'cat file; echo $STEP $CI_JOB_NAME');
    expect(stdout).toMatch(/\nbuilt\nsecond check\n$/);
    expect(code).toBe(1);
    expect((await debug(jobs['trapped']!, 'cat out/file; echo $CI_JOB_NAME')).stdout).toMatch(/\nbuilt\ntrapped\n$/);
    expect((await debug(jobs['reading']!, 'echo $CI_JOB_NAME')).stdout).toMatch(/\nreading\n$/);
    expect(await client.pipelines.get(id)).toEqual(before);

    await client.jobs.delete(jobs['build']!);
    expect((await debug(jobs['check']!, '')).stderr).toContain('the inputs of the job are gone');
  });

  it('has no identity tokens, and outlasts a resizing of its terminal and the timeout of its script', async () => {
    const id_tokens = { CLOUD: { aud: 'cloud' } };
    const variables = { RUNNER_SCRIPT_TIMEOUT: '1s' };
    const { jobs } = await pipeline({
      job: { id_tokens, variables, script: ['kill -s WINCH $$', 'sleep 2', 'echo "[$CLOUD]"'] },
    });
    const { code, stdout } = await debug(jobs['job']!, '');
    expect(stdout).toMatch(/^\[\]\nquorate: the command has ended with exit code 0/m);
    expect(code).toBe(0);
  });

  it('repeats a deployment only on request', async () => {
    const { jobs } = await pipeline({
      ship: { script: 'echo deploy""ing', after_script: 'echo notify""ing', environment: 'live' },
    });
    const id = jobs['ship']!;
    expect(await debug(id, '')).toMatchObject({ code: 2, stderr: expect.stringContaining('deploys to live') });
    const terminal = await startAtTerminal(`exec ${QUORATE} debug ${id}`, env);
    await terminal.shows(/Continue\? \[y\/N\]/);
    terminal.type('\n');
    expect(await terminal.exit).toMatchObject({ exitCode: 1 });
    expect(await copiesOf(id)).toEqual([]);
    const before = await debug(id, 'echo $CI_ENVIRONMENT_NAME', '--before');
    expect(before.stdout).toMatch(/^quorate: this shell is before.*\nlive\n$/);
    expect((await debug(id, '', '--deploy')).stdout).toContain('deploying');
  });

  it('asks before it repeats a job of a child pipeline whose trigger job deploys', async () => {
    const release = { environment: 'live', trigger: { include: 'child.yml', strategy: 'depend' } };
    const child = JSON.stringify({ apply: { script: 'true' } });
    const { path } = await projectFolder({ '.gitlab-ci.yml': JSON.stringify({ release }), 'child.yml': child });
    const { stdout } = await runQuorate(['pipeline', 'run', '-C', path, '--cpu', '0.1', '--json'], { env });
    const { items } = await client.jobs.list({ group: JSON.parse(stdout).pipeline.id });
    const { id } = items.find(({ spec }) => spec.name === 'release > apply')!;
    expect(await debug(id, '')).toMatchObject({ code: 2, stderr: expect.stringContaining('deploys to live') });
  });

  it('asks before it repeats the child of a job that deploys', async () => {
    const common = { project: 'shop', resources: { cpu: 0.1 } };
    const above = await client.jobs.submit({ ...common, command: ['sleep', '600'], labels: { environment: 'live' } });
    onTestFinished(async () => {
      await client.jobs.cancel(above.id);
    });
    const { id } = await client.jobs.submit({ ...common, command: ['true'], parent: above.id });
    await client.jobs.wait(id);
    expect(await debug(id, '')).toMatchObject({ code: 2, stderr: expect.stringContaining('deploys to live') });
  });

  it('asks before it repeats a job of a pipeline that a deployment has started and left', async () => {
    const inner = JSON.stringify({ migrate: { script: 'true' } });
    const script = [
      `mkdir inner && cd inner && echo '${inner}' >.gitlab-ci.yml`,
      'quorate pipeline run --cpu 0.1 --detach',
    ];
    await pipeline({ ship: { script, environment: 'live' } });
    const { id } = await waitUntil(
      'the inner job',
      async () =>
        (await client.jobs.list({ project: 'shop' })).items.find(({ spec }) => spec.name === 'migrate') ?? null,
    );
    await client.jobs.wait(id);
    expect(await debug(id, '')).toMatchObject({ code: 2, stderr: expect.stringContaining('deploys to live') });
  });

  it('finds in its service what the failure has left', needs('containers', 'busybox'), async () => {
    const root = join(cluster().folder, 'image');
    mkdirSync(join(root, 'bin'), { recursive: true });
    mkdirSync(join(root, 'tmp'), { mode: 0o1777 });
    copyFileSync(execFileSync('sh', ['-c', 'command -v busybox']).toString().trim(), join(root, 'bin/busybox'));
    const applets = execFileSync('busybox', ['--list']).toString().trim().split('\n');
    for (const name of applets) if (name !== 'busybox') symlinkSync('busybox', join(root, 'bin', name));
    writeFileSync(join(root, 'bin/rows'), '#!/bin/sh\nhead -n 1 >>/rows\ncat /rows\n', { mode: 0o755 });
    writeFileSync(join(root, 'bin/entry'), '#!/bin/sh\nexec env -i PATH=/bin ENTERED=yes "$@"\n', { mode: 0o755 });
    const image = 'localhost/tools';
    await cluster().untilOffered('image');
    importImage(cluster().runnerDataOf(cluster().node(0)), {
      name: image,
      root,
      changes: ['EXPOSE 7000', 'ENTRYPOINT ["entry"]'],
    });
    const services = [{ name: image, alias: 'db', command: ['nc', '-ll', '-p', '7000', '-e', 'rows'] }];
    const { jobs } = await pipeline({
      check: { image, services, script: ['echo first | nc db 7000 >answer', 'exit 4'] },
    });

    const terminal = await startAtTerminal(`exec ${QUORATE} debug ${jobs['check']}`, env);
    await terminal.shows(/exit code 4/);
    terminal.type('echo $(cat answer) $(echo second | nc db 7000) $ENTERED; exit\n');
    await terminal.shows(/first first second yes/);
    expect(await terminal.exit).toMatchObject({ exitCode: 4 });
  });
});
