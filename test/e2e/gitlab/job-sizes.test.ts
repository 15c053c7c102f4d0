import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { startHere } from '../../support/command-line/command-here.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { needs } from '../../support/needs/needs.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

const MIB = 2 ** 20;
/** `tail` keeps the whole line in memory. */
const NEEDS_600_MIB = 'head -c 600M /dev/zero | tail >/dev/null';

const cluster = useSharedCluster({ size: 1 });

async function connect() {
  const client = await cluster().client(...cluster().nodes);
  const env = { QUORATE_URL: client.url, QUORATE_TOKEN: await cluster().adminToken() };
  return { client, quorate: (...args: string[]) => startHere(args, env).ended };
}

it('retries a job with twice the memory, up to its maximum', needs('memoryLimits'), async () => {
  const { client, quorate } = await connect();
  const flags = ['--project', 'growing', '--cpu', '0.1', '--memory', '256MiB'];
  const run = (most: string) => quorate('run', ...flags, '--retry-memory', most, '--', 'sh', '-c', NEEDS_600_MIB);
  expect(await run('2GiB')).toMatchObject({ code: 0 });
  const [job] = (await client.jobs.list({ project: 'growing' })).items;
  expect(job!.attempts.map(({ state }) => state)).toEqual(['failed', 'failed', 'succeeded']);
  expect((await quorate('job', 'show', job!.id)).stdout).toMatch(/^3 .* 6\d\d(\.\d)?MiB of 1GiB/m);
  expect((await run('500MiB')).stderr).toContain('its limit is 500 MiB; it gets no more memory: its maximum is 500MiB');

  const { usage } = await client.projects.get('growing');
  expect(usage!.reduce((sum, month) => sum + month.peakMemoryByteSeconds, 0)).toBeGreaterThan(0);
  expect((await quorate('project', 'show', 'growing')).stdout).toMatch(/used [\d.]+ of [\d.]+ requested CPU hours/);
});

it('takes a killed subprocess for a lack of memory if the job can get more', needs('memoryLimits'), async () => {
  const { client } = await connect();
  const spec = { command: ['sh', '-c', `(${NEEDS_600_MIB}) | cat`], resources: { cpu: 0.1, memory: '512MiB' } };
  const attemptsOf = async (some: object) =>
    (await client.jobs.wait((await client.jobs.submit({ ...spec, ...some })).id)).attempts;
  expect(await attemptsOf({})).toMatchObject([{ state: 'succeeded', reason: expect.stringMatching(/^outOfMemory/) }]);
  expect(await attemptsOf({ retry: { maxMemory: '1GiB' } })).toMatchObject([
    { state: 'failed' },
    { state: 'succeeded', reason: null },
  ]);
});

it('warns if the output of a retry follows that of the killed attempt', needs('memoryLimits'), async () => {
  const { quorate } = await connect();
  const sizes = ['--cpu', '0.1', '--memory', '512MiB', '--retry-memory', '1GiB'];
  const { stdout, stderr } = await quorate('run', ...sizes, '--', 'sh', '-c', `echo row; ${NEEDS_600_MIB}`);
  expect(stdout).toBe('row\nrow\n');
  expect(stderr).toContain('the output of attempt 2 follows');
});

it('stores no cache of an attempt whose subprocess was killed', needs('memoryLimits'), async () => {
  const { client } = await connect();
  const script = 'mkdir -p c; test -e c/n || head -c 100M /dev/zero | tail | wc -c >c/n; cat c/n';
  const sizes = { resources: { cpu: 0.1, memory: '80MiB' }, retry: { maxMemory: '320MiB' } };
  const { stdout } = await client.jobs.run({
    command: ['sh', '-c', script],
    caches: [{ key: 'cut', path: 'c', on: 'finished' }],
    ...sizes,
  });
  expect(stdout).toBe(`${100 * MIB}\n`);
});

it('caches no preparation of a test run whose subprocess was killed', needs('memoryLimits'), async () => {
  const { client } = await connect();
  const npm = '#!/bin/sh\nhead -c 100M /dev/zero | tail | wc -c >n';
  const { path } = await projectFolder({ 'package.json': '{}', 'package-lock.json': '{}', 'bin/npm': npm });
  chmodSync(join(path, 'bin/npm'), 0o755);
  const env = { QUORATE_URL: client.url, QUORATE_TOKEN: await cluster().adminToken() };
  const prepare = ['--prepare', 'npm ci', '--env', 'PATH=bin:/usr/bin:/bin'];
  const tests = ['--retries', '0', '--list', `echo ${100 * MIB}`, '--', 'grep', '{test}', 'n'];
  const codeWith = async (memory: string) =>
    (await runQuorate(['test', '-C', path, '--memory', memory, ...prepare, ...tests], { env })).code;
  expect(await codeWith('64MiB')).toBe(1);
  expect(await codeWith('256MiB')).toBe(0);
});

it('gives the jobs of a pipeline their own sizes once the project asks for that', needs('memoryLimits'), async () => {
  const { client, quorate } = await connect();
  const variables = { KUBERNETES_CPU_REQUEST: '200m', KUBERNETES_MEMORY_LIMIT: '64Mi' };
  const config = { small: { variables, script: NEEDS_600_MIB }, plain: { script: 'true' } };
  const copy = await projectFolder({ '.gitlab-ci.yml': JSON.stringify(config) });
  const run = () => quorate('pipeline', 'run', '-C', copy.path, '--project', 'sized/web', '--cpu', '0.1');
  const ignored = await run();
  expect(ignored).toMatchObject({ code: 0, stdout: expect.stringContaining('KUBERNETES_MEMORY_LIMIT is ignored') });

  await quorate('project', 'set', 'sized', '--declared-sizes', 'use');
  const limited = await run();
  expect(limited).toMatchObject({ code: 1, stdout: expect.not.stringContaining('is ignored') });
  const { items } = await client.jobs.list({ project: 'sized/web' });
  const latest = (name: string) => items.find(({ spec }) => spec.name === name)!;
  expect(latest('plain').spec.resources).toEqual({ cpu: 0.1 });
  expect(latest('small')).toMatchObject({
    reason: expect.stringContaining('outOfMemory'),
    spec: { resources: { cpu: 0.2, memory: 64 * MIB }, limits: { memory: 64 * MIB } },
  });

  await quorate('project', 'set', 'sized', '--max-memory', '32MiB');
  expect((await run()).stdout).toContain('the project sized may use at most');
});

it('does not drop the tags of a job because its declared size fits only on other machines', async () => {
  const { quorate } = await connect();
  const worker = await cluster().launchWorker({ flags: ['--label', 'staging=yes', '--memory', '128MiB'] });
  await cluster().runnerOf(worker);
  await quorate('project', 'set', 'tagged', '--declared-sizes', 'use');
  const large = { tags: ['staging'], variables: { KUBERNETES_MEMORY_REQUEST: '256Mi' }, script: 'true' };
  const copy = await projectFolder({ '.gitlab-ci.yml': JSON.stringify({ large }) });
  const result = await quorate('pipeline', 'run', '-C', copy.path, '--project', 'tagged', '--cpu', '0.1');
  await worker.stop();
  expect(result).toMatchObject({ code: 1, stdout: expect.stringContaining('with the tags staging') });
});
