import { expect } from 'vitest';
import { ROLES } from '../../../src/access/grants.ts';
import type { MachineView } from '../../../src/api/views/pool-view.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { startHere } from '../command-line/command-here.ts';
import { GiveUp, waitUntil } from '../wait-until.ts';
import { projectFolder } from '../workloads/project-folder.ts';

/** Only ends a run that hangs. */
export const SCENARIO = { timeout: 420_000 } as const;
const STEP = { timeoutMs: 120_000, everyMs: 200 };

/** Each test waits for a file in the work folder of its worker. A flaky one fails in its first run on each worker. */
const GATE = 'touch ../busy; until [ -e ../go ]; do sleep 0.1; done';
const PROJECT = {
  '.gitlab-ci.yml': JSON.stringify({
    test: { script: "quorate test --workers 2 --retries 3 --list 'ls t' -- sh 't/{test}'" },
  }),
  't/good-1': GATE,
  't/good-2': GATE,
  't/good-3': GATE,
  't/flaky-1': `${GATE}; ! mkdir ../flaky-1`,
  't/flaky-2': `${GATE}; ! mkdir ../flaky-2`,
  't/broken': `${GATE}; false`,
};

/** Three members without runners, and an empty pool of at most two machines with one processor each. */
export interface Stage {
  readonly pool: string;
  readonly adminToken: string;
  /** Returns the URLs of the running members. */
  urls(): Promise<readonly string[]>;
  /** Returns the logs of all members. */
  logs(): Promise<string>;
  /** Sends KILL to a member, which stays down until the returned function is called. */
  killMember(id: string): Promise<() => Promise<void>>;
  /** Takes the machine away as the engine or its administrator would. */
  reclaim(machine: MachineView): Promise<unknown> | void;
  /** Everything that the engine has of the pool. */
  inEngine(): Promise<readonly string[]> | readonly string[];
}

/**
 * A pipeline runs flaky tests in a pool that grows from nothing, loses the member that leads and manages it, loses a
 * busy machine, and shrinks to nothing. If the pool has sandboxes, the pipeline belongs to a team.
 */
export async function runScenario(stage: Stage): Promise<void> {
  try {
    await play(stage);
  } catch (error) {
    await printJobs(stage).catch(() => {});
    throw error;
  }
}

async function play(stage: Stage): Promise<void> {
  const began = performance.now();
  const reached = (step: string): void => report(performance.now() - began, step);
  const connect = async () => new QuorateClient({ urls: await stage.urls(), token: stage.adminToken });
  let admin = await connect();
  const machines = async () => (await admin.pools.machines(stage.pool)).items;
  const runners = () => admin.runners.list();
  expect([...(await machines()), ...(await runners()), ...(await stage.inEngine())]).toEqual([]);

  const isTeam = (await admin.pools.get(stage.pool)).settings.machine.isolation?.includes('sandbox') === true;
  const grants = [{ projects: ['shop'], scopes: [...ROLES.maintainer] }];
  const token = isTeam ? (await admin.tokens.create({ name: 'shop', grants })).token : stage.adminToken;
  const pipeline = await startPipeline(await stage.urls(), token);
  await twoBusyMachines(admin, stage.pool, pipeline);
  // The pipeline's job lends its processor to one of the workers.
  const [kept, reclaimed] = (await machines()).toSorted((a, b) => b.jobs - a.jobs);
  expect(kept?.jobs).toBe(2);
  expect(reclaimed?.jobs).toBe(1);
  expect(await stage.inEngine()).toHaveLength(2);
  reached('the pool has grown to two machines, and tests run on both');

  const logs = await stage.logs();
  const manager = await letManagerLead(admin, stage.pool);
  const restart = await stage.killMember(manager);
  admin = await connect();
  const successor = async () => [(await admin.pools.get(stage.pool)).manager].find((id) => id !== manager) ?? null;
  await waitUntil('another manager', successor, STEP);
  reached('the leader is killed, and another member manages the pool');

  await stage.reclaim(reclaimed!);
  const busy = await twoBusyMachines(admin, stage.pool, pipeline, reclaimed!.name);
  expect(busy.map(({ name }) => name)).toContain(kept!.name);
  reached('a busy machine is reclaimed, and tests run on its replacement');

  const hasEnded = async () => {
    await workersThatRun(admin, pipeline, 'touch go');
    return [await testRunOf(admin, pipeline)].find((run) => run && run.state !== 'running') ?? null;
  };
  const run = await waitUntil('the end of the tests', hasEnded, STEP);
  expect(run).toMatchObject({ state: 'failed', problem: null, counts: { passed: 3, flaky: 2, failed: 1, notRun: 0 } });
  await admin.groups.wait(pipeline);
  expect(await admin.pipelines.get(pipeline)).toMatchObject({ status: 'failed', counts: { failed: 1 } });
  const job = await admin.jobs.get(run.job!);
  expect(job.attempts).toHaveLength(1);
  if (isTeam) expect(job.spec).toMatchObject({ project: 'shop', isolation: 'sandbox' });
  reached('the verdict is right: 3 passed, 2 flaky, 1 failed');

  await waitUntilEmpty('the pool', async () => [...(await machines()), ...(await runners())]);
  await restart();
  await waitUntilEmpty('the engine', () => stage.inEngine());
  reached('no machine or runner is left, and nothing in the engine');

  const acceptances = [...logs.matchAll(/"time":"([^"]+)".*the engine has accepted a machine/g)];
  const queued = Date.parse(job.submittedAt);
  const accepted = acceptances.map(([, time = '']) => Date.parse(time)).filter((time) => time >= queued);
  expect(accepted).not.toEqual([]);
  report(Math.min(...accepted) - queued, 'from the queued job until the engine has accepted the request');
  report(Date.parse(job.attempts[0]!.startedAt!) - queued, 'from the queued job to its start');
}

async function printJobs(stage: Stage): Promise<void> {
  const urls = await stage.urls();
  const token = stage.adminToken;
  const env = { QUORATE_URL: urls.join(), QUORATE_TOKEN: token };
  for (const { id } of (await new QuorateClient({ urls, token }).jobs.list()).items) {
    for (const command of ['status', 'logs']) {
      const { stdout, stderr } = await startHere([command, id], env).ended;
      process.stderr.write(stdout + stderr);
    }
  }
}

function report(ms: number, what: string): void {
  process.stderr.write(`${(ms / 1000).toFixed(2).padStart(6)} s  ${what}\n`);
}

/** So that one kill takes away both. */
function letManagerLead(admin: QuorateClient, pool: string): Promise<string> {
  const leadingManager = async () => {
    const { manager } = await admin.pools.get(pool);
    if (manager === null || manager === (await admin.cluster.get()).leader) return manager;
    await admin.cluster.transferLeadership(manager);
    return null;
  };
  return waitUntil('the manager to lead', leadingManager, STEP);
}

export async function startPipeline(
  urls: readonly string[],
  token: string,
  files: Readonly<Record<string, string>> = PROJECT,
): Promise<string> {
  const { path } = await projectFolder(files);
  const env = { QUORATE_URL: urls.join(), QUORATE_TOKEN: token };
  const { stdout, stderr } = await startHere(['pipeline', 'run', '--detach', '-C', path], env).ended;
  return (/[0-9a-f-]{36}/.exec(stdout) ?? expect.fail(stderr))[0];
}

async function testRunOf(admin: QuorateClient, pipeline: string) {
  return (await admin.testRuns.list()).items.find((run) => run.pipeline === pipeline);
}

/** @returns the runners of those workers of the test run in which the script succeeds */
async function workersThatRun(admin: QuorateClient, pipeline: string, script: string): Promise<readonly string[]> {
  const group = (await testRunOf(admin, pipeline))?.group;
  const workers = group ? (await admin.jobs.list({ group })).items.filter(({ state }) => state === 'running') : [];
  const results = await Promise.allSettled(
    workers.map(async ({ id }) => {
      const { runner } = (await admin.jobs.get(id)).attempts.at(-1)!;
      const { output } = await admin.jobs.exec(id, { command: ['sh', '-c', `${script} && echo yes`] });
      return (await Array.fromAsync(output)).some(({ stream }) => stream === 'stdout') ? [runner] : [];
    }),
  );
  return results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
}

function twoBusyMachines(admin: QuorateClient, pool: string, pipeline: string, except?: string) {
  const probe = async () => {
    const { status } = await admin.pipelines.get(pipeline);
    if (status === 'failed' || status === 'success') throw new GiveUp(`the pipeline has ended early: ${status}`);
    const runners = await workersThatRun(admin, pipeline, 'test -e busy');
    const { items } = await admin.pools.machines(pool);
    const busy = items.filter(({ name, worker }) => name !== except && runners.includes(worker ?? ''));
    return busy.length === 2 ? busy : expect.fail(JSON.stringify(items));
  };
  return waitUntil('tests on two machines', probe, STEP);
}

async function waitUntilEmpty(what: string, list: () => Promise<readonly unknown[]> | readonly unknown[]) {
  const probe = async () => {
    const left = await list();
    return left.length === 0 || expect.fail(JSON.stringify(left));
  };
  await waitUntil(`${what} to be empty`, probe, STEP);
}
