import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import type { TopSnapshot } from '../../../node/cli/commands/top/top-snapshot.ts';
import type { JobView } from '../../../src/api/views/views.ts';
import { runQuorate, type CommandResult } from '../../support/command-line/command-line.ts';
import { cleanEnvironment } from '../../support/nodes/node-process.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { needs } from '../../support/needs/needs.ts';

const EXECUTOR = join(import.meta.dirname, '../../../deploy/gitlab-runner/quorate-executor');

describe('the command line', () => {
  const cluster = useCluster({ size: 1 });

  async function quorate(args: readonly string[], stdin = ''): Promise<CommandResult> {
    const { http } = await cluster().node(0).requireFile();
    const env = { QUORATE_URL: `http://${http}`, QUORATE_TOKEN: await cluster().adminToken() };
    return runQuorate(args, { env, stdin });
  }

  it('passes on the output and the exit code of a job', async () => {
    const result = await quorate(['run', '--', 'sh', '-c', 'echo out; echo err >&2; exit 3']);
    expect(result).toMatchObject({ code: 3, stdout: 'out\n' });
    expect(result.stderr).toContain('err');
  });

  it('submits, waits, lists, and shows the log', async () => {
    const { stdout } = await quorate(['submit', '--json', '--name', 'greeting', '--', 'echo', 'hello']);
    const { id } = JSON.parse(stdout) as JobView;
    expect((await quorate(['wait', id])).code).toBe(0);
    expect((await quorate(['logs', id])).stdout).toBe('hello\n');
    expect((await quorate(['jobs'])).stdout).toContain(id);
    expect((await quorate(['status', id])).stdout).toContain('succeeded');
  });

  it('sends a batch from a file', async () => {
    const file = join(cluster().folder, 'jobs.ndjson');
    await writeFile(file, Array.from({ length: 20 }, () => '{"command":["true"]}\n').join(''));
    expect((await quorate(['batch', file])).code).toBe(0);
  });

  it('creates a join token', async () => {
    expect((await quorate(['token', 'create', '--join'])).stdout).toMatch(/qj1_/);
  });

  it('exits with 1 when the job it waited for failed', async () => {
    const { id } = await cluster()
      .node(0)
      .api.submit({ command: ['false'] });
    expect((await quorate(['wait', id])).code).toBe(1);
  });

  it.each([
    ['2 for wrong usage', ['submit', '--no-such-flag'], 2],
    ['3 when no node is reachable', ['jobs', '--url', 'http://127.0.0.1:1'], 3],
    ['4 for a refusal', ['status', '018f0000-0000-7000-8000-000000000000'], 4],
  ])('exits with %s', async (_what, args, code) => {
    expect((await quorate(args)).code).toBe(code);
  });

  it('shows the whole cluster and its rate of jobs', async () => {
    const file = join(cluster().folder, 'more.ndjson');
    await writeFile(file, '{"command":["true"]}\n{"command":["false"]}\n'.repeat(5));
    const before = await quorate(['top', '--once', '--json']);
    expect((await quorate(['batch', '--wait', file])).code).toBe(1);
    const after = await quorate(['top', '--once', '--json']);
    const [first, last] = [before, after].map(({ stdout }) => JSON.parse(stdout) as TopSnapshot);
    const { ended: already, ...totals } = first!.stats.totals;
    expect(last?.stats.totals).toEqual({
      submitted: totals.submitted + 10,
      started: totals.started + 10,
      ended: { ...already, succeeded: already.succeeded + 5, failed: already.failed + 5 },
    });
    expect(last?.cluster?.members).toHaveLength(1);
    expect(last?.runners).toHaveLength(1);
    expect((await quorate(['top', '--once'])).stdout).toMatch(/leader[^]*RUNNER[^]*QUEUE/);
  });

  async function executorEnvironment(job: string) {
    const { http } = await cluster().node(0).requireFile();
    const { folder } = cluster();
    return {
      ...cleanEnvironment(),
      PATH: `${join(QUORATE, '..')}:${process.env['PATH']}`,
      QUORATE_URL: `http://${http}`,
      QUORATE_TOKEN: await cluster().adminToken(),
      CUSTOM_ENV_CI_JOB_ID: job,
      CUSTOM_ENV_CI_JOB_TIMEOUT: '3600',
      CUSTOM_ENV_CI_SERVER_URL: 'https://gitlab.example',
      BUILD_FAILURE_EXIT_CODE: '11',
      SYSTEM_FAILURE_EXIT_CODE: '12',
      BUILD_EXIT_CODE_FILE: join(folder, 'exit-code'),
    };
  }

  it('runs the steps of a GitLab job, through the custom executor of gitlab-runner', needs('sandboxes'), async () => {
    const { folder } = cluster();
    const env = await executorEnvironment('42');
    const call = async (...args: readonly string[]) =>
      promisify(execFile)(EXECUTOR, args, { env }).catch((error: { readonly code: number }) => error);
    const step = async (script: string) => {
      await writeFile(join(folder, 'step'), script);
      return call('run', join(folder, 'step'), 'step_script');
    };
    const { stdout } = (await call('config')) as { readonly stdout: string };
    const { builds_dir: builds } = JSON.parse(stdout) as { readonly builds_dir: string };
    expect(await step(`mkdir -p ${builds}; cd ${builds}; echo "it's" > file`)).toMatchObject({ stdout: '' });
    expect(await step(`cat ${builds}/file; exit 7`)).toMatchObject({ code: 11, stdout: "it's\n" });
    expect(await readFile(env.BUILD_EXIT_CODE_FILE, 'utf8')).toBe('7\n');
    await call('cleanup');
    const { id } = JSON.parse((await quorate(['jobs', '--label', 'gitlab-job=42', '--json'])).stdout) as JobView;
    await quorate(['wait', id]);
    expect(await step('true')).toMatchObject({ code: 12 });
  });

  it('ends the job of the custom executor when gitlab-runner is gone', needs('sandboxes'), async () => {
    const env = await executorEnvironment('43');
    const step = join(cluster().folder, 'endless-step');
    await writeFile(step, 'echo started; sleep 1000');
    const script = '"$0" config >/dev/null && "$0" run "$1" step_script; exit';
    const runner = spawn('sh', ['-c', script, EXECUTOR, step], { env, stdio: ['ignore', 'pipe', 'ignore'] });
    await once(runner.stdout, 'data');
    const { id } = JSON.parse((await quorate(['jobs', '--label', 'gitlab-job=43', '--json'])).stdout) as JobView;
    await waitUntil('a heartbeat', async () => (await quorate(['logs', id])).stdout || null);
    runner.kill('SIGKILL');
    await once(runner, 'close');
    await quorate(['wait', id]);
    expect(JSON.parse((await quorate(['status', id, '--json'])).stdout)).toMatchObject({
      state: 'cancelled',
      spec: { timeout: '4200s', idleTimeout: '5m' },
    });
  });

  it('cancels a job whose output nobody reads any more', async () => {
    const { http } = await cluster().node(0).requireFile();
    const env = cleanEnvironment({ QUORATE_URL: `http://${http}`, QUORATE_TOKEN: await cluster().adminToken() });
    const script = '"$0" run --name endless -- yes | head -n 2; echo "${PIPESTATUS[0]}"';
    const { stdout } = await promisify(execFile)('bash', ['-c', script, QUORATE], { env });
    expect(stdout).toBe('y\ny\n141\n');
    const listed = await quorate(['jobs', '--name', 'endless', '--json']);
    const { id } = JSON.parse(listed.stdout) as { id: string };
    expect(await cluster().node(0).api.waitFinal(id)).toMatchObject({ state: 'cancelled' });
  });

  it('suggests the next step when a request is refused', async () => {
    const reading = (await quorate(['token', 'create', '--scope', 'jobs:read'])).stdout.trim();
    const group = (await quorate(['group', 'create'])).stdout.trim();
    await quorate(['group', 'close', group]);
    const refusals: readonly (readonly [args: readonly string[], message: RegExp])[] = [
      [['submit', '--token', reading, '--', 'true'], /\(forbidden\)\n {2}next: .*quorate token create --scope/],
      [['jobs', '--token', 'qt_wrong'], /\(unauthenticated\)\n {2}next: .*QUORATE_TOKEN/],
      [['submit', '--group', group, '--', 'true'], /\(groupClosed\)\n {2}next: .*quorate group create/],
      [['wait', '--timeout', '1s', 'nobody'], /\(notFound\)\n {2}next: .*quorate job list/],
    ];
    for (const [args, message] of refusals) {
      const { code, stderr } = await quorate(args);
      expect({ code, stderr }).toEqual({ code: 4, stderr: expect.stringMatching(message) as string });
    }
  });

  it('prints its help without a node', async () => {
    const result = await runQuorate(['--help']);
    expect(result.code).toBe(0);
    expect(result.stdout).toMatch(/\bdev\b[\s\S]*\brun\b[\s\S]*\bup\b/);
  });
});
