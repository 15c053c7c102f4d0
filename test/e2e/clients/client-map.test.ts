import { execFile } from 'node:child_process';
import { cp, mkdtemp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { buildClient } from '../../../scripts/packages/client.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import type { MapOptions } from '../../../src/client/resources/map-jobs.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { packClient } from '../../support/packages/client-package.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../../..');

const cluster = useCluster({ size: 3 });
const ITEMS = Array.from({ length: 40 }, (_, item) => item);

/** @param fetching in place of the platform's own */
async function clientOf(nodes: readonly number[], fetching: typeof fetch = fetch): Promise<QuorateClient> {
  const files = await Promise.all(nodes.map((at) => cluster().node(at).requireFile()));
  const urls = files.map(({ http }) => http);
  return new QuorateClient({ urls, token: await cluster().adminToken(), fetch: fetching });
}

/** On no machine that a test takes away. */
function mapOver(client: QuorateClient, options: MapOptions) {
  const constraints = [`host != ${cluster().node(1).name}`];
  return client.groups.map(
    ITEMS,
    (item) => ({ command: ['sh', '-c', `sleep 0.1; exit ${item % 2}`], resources: { cpu: 0.1 }, constraints }),
    options,
  );
}

async function jobsOf(name: string): Promise<number> {
  const client = await clientOf([0]);
  const { items } = await client.groups.list();
  const groups = items.filter((group) => group.name === name);
  expect(groups).toHaveLength(1);
  return Object.values(groups[0]?.counts ?? {}).reduce((sum, count) => sum + count, 0);
}

const inOrder = ITEMS.map((item) => [item, item % 2]);

describe('the example of a scheduler', () => {
  let folder: string;
  let env: Record<string, string>;

  beforeAll(async () => {
    folder = join(cluster().folder, 'scheduler');
    await cp(join(ROOT, 'examples/scheduler'), folder, { recursive: true });
    await buildClient('quorate-client', packClient().unpacked, await mkdtemp(`${folder}-`), folder);
    const { api } = cluster().node(0);
    env = { QUORATE_URL: api.http.url, QUORATE_TOKEN: await api.teamToken('tools') };
  });

  const quorate = (...args: readonly string[]) => startHere(args, env).ended;

  async function runPipeline(name: string, ...flags: readonly string[]) {
    const artifacts = join(cluster().folder, name);
    const ended = await quorate('pipeline', 'run', '-C', folder, '--no-images', '--artifacts', artifacts, ...flags);
    const read = (path: string) => readFile(join(artifacts, 'tasks/results', path), 'utf8');
    const runners = [...ended.stdout.matchAll(/try \d: \w+ on ([\w-]+): .*(?:TRY|exit)/g)].map(([, runner]) => runner);
    return { ...ended, read, runners };
  }

  it('runs in a pipeline job, repeats a failed task on another machine and collects the files', async () => {
    const { code, stdout, stderr, read, runners } = await runPipeline('passed');
    expect(code, stdout + stderr).toBe(0);
    expect(await read('1/try-1/files/lines')).toMatch(/^ *\d+ scheduler.ts\n$/);
    expect(await read('3/try-1/log')).toBe('this is try 1\n');
    expect(await read('3/try-2/log')).toBe('this is try 2\n');
    expect(new Set(runners).size).toBe(2);

    const id = /pipeline ([0-9a-f-]{36})/.exec(stdout)![1]!;
    const tree = (await quorate('status', id.slice(0, -2), '--tree')).stdout;
    expect(tree).toMatch(/^pipeline .* success .*\n└─ stage test +success .*\n {3}└─ job tasks +success /m);
    expect(tree).toMatch(/└─ group tasks +finished .* 3 succeeded, 1 failed\n/);
    expect(tree).toMatch(/─ job task 3, try 1 +failed .* exit code 1/);
    expect(JSON.parse((await quorate('status', id, '--tree', '--json')).stdout)).toMatchObject({
      kind: 'pipeline',
      id,
    });
  });

  it('fails when a task has failed on all machines', async () => {
    const { code, stdout, runners } = await runPipeline('failed', '--variable', 'TASKS=echo true; echo exit 7');
    expect(code).toBe(1);
    expect(new Set(runners).size).toBe(3);
    expect(stdout).toContain('task 2 has failed: exit 7');
  });

  it('fails when the discovery fails or finds nothing', async () => {
    await run('sh', ['-c', 'npm install --no-save --offline --no-audit ./quorate-client-*.tgz'], { cwd: folder });
    const schedule = (tasks: string) =>
      run(process.execPath, ['scheduler.ts', tasks], { cwd: folder, env: { ...process.env, ...env } });
    await expect(schedule('echo true; exit 3')).rejects.toThrow('the discovery of tasks failed with 3');
    await expect(schedule('true')).rejects.toThrow('no tasks were discovered');
  });
});

describe('cancelling by label', () => {
  const later = { command: ['true'], notBefore: '2090-01-01T00:00:00Z' };

  it('cancels only the jobs of the team that have the label, beyond one page', async () => {
    const { api } = cluster().node(0);
    const teamOf = async (project: string) =>
      new QuorateClient({ urls: [api.http.url], token: await api.teamToken(project) });
    const mine = await teamOf('mine');
    const theirs = await teamOf('theirs');
    const labels = { tool: 'sweeper' };
    const waiting = Array.from({ length: LIMITS.listMax }, () => ({ ...later, labels }));
    await mine.jobs.submitAll(waiting);
    const running = await mine.jobs.submit({ command: ['sleep', '600'], resources: { cpu: 0.1 }, labels });
    const otherTool = await mine.jobs.submit({ ...later, labels: { tool: 'other' } });
    const otherTeam = await theirs.jobs.submit({ ...later, labels });

    expect(await mine.jobs.cancelAll({ labels, project: 'theirs' })).toBe(0);
    expect(await mine.jobs.cancelAll({ labels })).toBe(waiting.length + 1);
    expect((await mine.jobs.wait(running.id)).state).toBe('cancelled');
    const admin = await clientOf([0]);
    const left = await admin.jobs.list({ state: ['waiting', 'expired'], since: running.submittedAt });
    expect(left.items.map(({ id }) => id).toSorted()).toEqual([otherTool.id, otherTeam.id].toSorted());
    for (const { id } of left.items) await admin.jobs.cancel(id);
  });

  it('reaches only the children of a job that asks with its token', async () => {
    const client = await clientOf([0]);
    const labels = { tool: 'nested' };
    const other = await client.jobs.submit({ ...later, labels });
    const script =
      'quorate submit --label tool=nested --not-before "$0" -- true >&2 && quorate cancel --label tool=nested';
    const command = ['sh', '-c', script, later.notBefore];
    const { job, stdout, stderr } = await client.jobs.run({ command, commandLine: true, labels });
    expect(stdout, stderr).toBe('1 job cancelled\n');
    expect(job.attempts[0]?.runnerName).toEqual(expect.any(String));
    expect((await client.jobs.cancel(other.id, { mode: 'queued' })).state).toBe('cancelled');
  });

  it('refuses a label without a value, which JSON would omit', async () => {
    const labels = { tool: 'sweeper', run: undefined } as never;
    await expect((await clientOf([0])).jobs.cancelAll({ labels })).rejects.toThrow('the label run must be a string');
  });
});

describe('a map over items', () => {
  it('resumes when its program crashes and restarts with the same key', async () => {
    let alive = true;
    const dying = await clientOf([0], (...request) => (alive ? fetch(...request) : new Promise(() => undefined)));
    const options = { name: 'twice', idempotencyKey: 'nightly', ahead: 16, maxRunning: 8 };
    const first = mapOver(dying, options);
    for (let taken = 0; taken < 5; taken += 1) await first.next();
    alive = false;

    const results = [];
    for await (const { item, job } of mapOver(await clientOf([2]), options)) results.push([item, job.exitCode]);
    expect(results.toSorted(([a], [b]) => Number(a) - Number(b))).toEqual(inOrder);
    expect(await jobsOf('twice')).toBe(ITEMS.length);
  });

  it('continues after exceptions in its loop, and keeps the results that it has', async () => {
    const client = await clientOf([0]);
    const options = { idempotencyKey: 'buggy', ahead: 16, maxRunning: 8, order: 'items' } as const;
    const readUntil = async (failsAt: number, jobs: string[]) => {
      for await (const { item, job } of mapOver(client, options)) {
        if (item === failsAt) throw new Error('a bug in the loop');
        expect(job.exitCode).toBe(item % 2);
        jobs.push(job.id);
      }
    };
    const first: string[] = [];
    const second: string[] = [];
    const last: string[] = [];
    await expect(readUntil(3, first)).rejects.toThrow('a bug in the loop');
    await expect(readUntil(20, second)).rejects.toThrow('a bug in the loop');
    await readUntil(Infinity, last);
    expect(last).toHaveLength(ITEMS.length);
    expect(last.slice(0, 3)).toEqual(first);
    expect(last.slice(0, 20)).toEqual(second);
  });

  it('loses and repeats nothing when the node that it is connected to is killed', async () => {
    const client = await clientOf([1, 2, 0]);
    const results = [];
    for await (const { item, job } of mapOver(client, { name: 'killed', ahead: 16, order: 'items' })) {
      results.push([item, job.exitCode]);
      if (results.length === 5) await cluster().node(1).killNode();
    }
    expect(results).toEqual(inOrder);
    expect(await jobsOf('killed')).toBe(ITEMS.length);
  });
});
