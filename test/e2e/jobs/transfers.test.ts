import { expect, it } from 'vitest';
import type { JobSpec } from '../../../src/api/fields/job-spec.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';
import { expectShownOutput } from '../../support/shown-output.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

const cluster = useSharedCluster({ size: 3 });

async function quorate(...args: readonly string[]) {
  const urls = await cluster().urls();
  return await startHere(args, { QUORATE_URL: urls.join(), QUORATE_TOKEN: await cluster().adminToken() }).ended;
}

const withoutTimes = (log: string): string => log.replaceAll(/ in [\d.]+m?s$/gm, '');

it('names the caches and artifacts of a job in its log, as the guide shows', async () => {
  const build = {
    script: ['mkdir -p deps dist', 'test -e deps/lib || echo text > deps/lib', 'touch dist/a.js dist/b.js'],
    cache: { key: 'deps', paths: ['deps'] },
    artifacts: { paths: ['dist/*.js'] },
  };
  const { path } = await projectFolder({ '.gitlab-ci.yml': JSON.stringify({ build }) });
  const run = async () => {
    const { stdout } = await quorate('pipeline', 'run', '-C', path, '--variable', 'CI_PROJECT_PATH=local/shop');
    return stdout.replaceAll(/^build \| /gm, '');
  };
  expect(await run()).toMatch(/: miss\n.*"[^"]*deps[^"]*": stored \d+B in /s);
  expectShownOutput('docs/guides/pipelines.md', 'Caches and artifacts in the log', await run());
});

it('adds no lines to a log in which a pattern finds the coverage', async () => {
  const build = {
    script: ['printf 81.5 | tee result', 'sh service'],
    artifacts: { paths: ['result'] },
    coverage: '/[\\d.]+/',
  };
  const service = 'echo "quorate: the service db ended with exit code 1 before the job did"';
  const { path } = await projectFolder({ '.gitlab-ci.yml': JSON.stringify({ build }), service });
  const { stdout } = await quorate('pipeline', 'run', '-C', path, '--json');
  expect(JSON.parse(stdout).pipeline.jobs).toMatchObject([{ coverage: 81.5 }]);
});

it('gives followers and later readers the same lines, and only to a job that asks', async () => {
  const client = await cluster().client(...cluster().nodes);
  const run = async (script: string, key: string, some: Partial<JobSpec> = { logTransfers: true }) => {
    const caches = [{ key, path: 'deps', fallback: ['transfers-'] }];
    const { id } = await client.jobs.submit({ command: ['sh', '-c', script], caches, ...some });
    const followed = await quorate('logs', '--follow', id);
    await client.jobs.wait(id);
    expect((await quorate('logs', id)).stdout).toBe(followed.stdout);
    return withoutTimes(followed.stdout).trimEnd().split('\n');
  };
  expect(await run('mkdir deps; echo a > deps/a; printf unfinished', 'transfers-1')).toEqual([
    'quorate: got its files',
    'quorate: cache "transfers-1": miss',
    'unfinished',
    'quorate: cache "transfers-1": stored 2B',
  ]);
  expect((await run('exit 1', 'transfers-2')).slice(1)).toEqual([
    'quorate: cache "transfers-2": miss, restored the fallback "transfers-1", 2B',
    'quorate: cache "transfers-2": not stored after the outcome "failed"',
  ]);
  expect(await run('cat deps/a', 'transfers-1', {})).toEqual(['a']);
});
