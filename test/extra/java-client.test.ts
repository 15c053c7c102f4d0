import { spawn } from 'node:child_process';
import { cp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { prepareWorkplace, TOUR_OUTPUT, type Workplace } from '../support/generated-clients/tour.ts';
import { needs } from '../support/needs/needs.ts';
import { useCluster } from '../support/nodes/use-cluster.ts';
import { waitUntil } from '../support/wait-until.ts';

const EXAMPLE = join(import.meta.dirname, '../../examples/java-scheduler');
const TOUR = join(import.meta.dirname, '../support/generated-clients/Tour.java');
const BUILD_MS = 900_000;

describe('a Java client that is generated with default options', needs('maven', 'curl'), () => {
  const cluster = useCluster({ size: 1 });
  let workplace: Workplace;
  let withClient: readonly string[];
  let scheduler: string;

  beforeAll(async () => {
    workplace = await prepareWorkplace(cluster());
    const client = join(workplace.folder, 'client');
    await workplace.run(join(EXAMPLE, 'generate-client.sh'), [client]);
    withClient = ['-cp', `${client}/target/*:${client}/target/lib/*`];
    scheduler = join(workplace.folder, 'scheduler');
    await cp(EXAMPLE, scheduler, { recursive: true });
  }, BUILD_MS);

  const schedule = (discovery: string) => [...withClient, 'Scheduler.java', discovery];

  it('runs a job of a team', async () => {
    expect(await workplace.run('java', [...withClient, TOUR, workplace.archive])).toBe(TOUR_OUTPUT);
  });

  it('lets the example of a scheduler repeat a failed task and collect the files', async () => {
    expect(await workplace.run('java', schedule('sh list-tasks.sh'), scheduler)).toContain('0 of 3 tasks have failed');
    const read = (path: string) => readFile(join(scheduler, 'results', path), 'utf8');
    expect(await read('1/try-1/files/lines')).toMatch(/^ *\d+ Scheduler.java\n$/);
    expect(await read('3/try-1/log')).toBe('this is try 1\n');
    expect(await read('3/try-2/log')).toBe('this is try 2\n');
  });

  it('lets that scheduler fail if a task fails in every try', async () => {
    const running = workplace.run('java', schedule('echo true; echo false'), scheduler);
    await expect(running).rejects.toThrow('1 of 2 tasks have failed');
  });

  it('leaves no job running a minute after that scheduler is killed', async () => {
    const tasks = 6;
    const discovery = `yes 'sleep 600' | head -n ${tasks}`;
    const child = spawn('java', schedule(discovery), { cwd: scheduler, env: workplace.env, stdio: 'ignore' });
    onTestFinished(() => void child.kill('SIGKILL'));
    const unfinishedStates = async () => {
      const { items } = await cluster().node(0).api.jobs('project=tools');
      return items.filter(({ finalAt }) => finalAt === null).map(({ state }) => state);
    };
    await waitUntil('the tasks to be submitted, and one to run', async () => {
      const states = await unfinishedStates();
      return states.length === tasks && states.includes('running') ? true : null;
    });

    child.kill('SIGKILL');
    const hasEnded = async () => ((await unfinishedStates()).length === 0 ? true : null);
    await waitUntil('all jobs to end', hasEnded, { timeoutMs: 60_000 });
    const { items } = await cluster().node(0).api.jobs('project=tools&state=cancelled');
    expect(items).toHaveLength(tasks);
  });
});
