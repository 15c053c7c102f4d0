import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { ROLES } from '../../../src/access/grants.ts';
import type { TestRunView } from '../../../layers/test-runs/api/test-run-view.ts';
import type { RunReport } from '../../../layers/test-runs/run/results/run-report.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { GitlabServer } from '../../support/gitlab-server.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { LONG_LEASE } from '../../support/nodes/cluster.ts';
import { needs } from '../../support/needs/needs.ts';

const cluster = useCluster({ size: 3, flags: ['--cpu', '1', ...LONG_LEASE] });
const PATIENCE = { timeoutMs: 120_000, everyMs: 200 };
/** Each test waits for a file in the work folder of its worker. The last one fails. */
const SCRIPT = [
  'mkdir t',
  `for n in 1 2 3 4; do echo "touch ../busy; until rm ../go 2>/dev/null; do sleep 0.05; done; echo ran $n; [ $n != 4 ]" > t/$n; done`,
  `quorate test --workers 2 --retries 0 --list 'ls t' -- sh 't/{test}'`,
];

let url = '';
let token = '';
let team: QuorateClient;

beforeAll(async () => {
  const admin = await cluster().client(...cluster().nodes);
  const grants = [{ projects: ['shop'], scopes: [...ROLES.maintainer] }];
  ({ token } = await admin.tokens.create({ name: 'shop', grants }));
  url = (await Promise.all(cluster().nodes.map((node) => node.requireFile()))).map(({ http }) => http).join(',');
  team = new QuorateClient({ urls: url.split(','), token });
});

async function succeedsIn(job: string, script: string): Promise<boolean> {
  try {
    const { output } = await team.jobs.exec(job, { command: ['sh', '-c', `${script} && echo yes`] });
    return (await Array.fromAsync(output)).some(({ stream }) => stream === 'stdout');
  } catch {
    return false;
  }
}

/** Lets two machines finish a test each, kills the leader, and lets the rest run. */
async function killLeaderDuringRun(): Promise<TestRunView> {
  const { id, group } = await waitUntil(
    'the test run',
    async () => (await team.testRuns.list()).items.find((run) => run.state === 'running' && run.group) ?? null,
    PATIENCE,
  );
  const inWorkers = async (script: string) => {
    const workers = (await team.jobs.list({ group: group! })).items.filter(({ state }) => state === 'running');
    return (await Promise.all(workers.map((worker) => succeedsIn(worker.id, script)))).filter(Boolean).length;
  };
  await waitUntil('two busy workers', async () => (await inWorkers('test -e busy')) === 2 || null, PATIENCE);
  expect(await inWorkers('touch go')).toBe(2);
  await waitUntil('two results', async () => (await team.testRuns.cases(id)).items.length === 2 || null, PATIENCE);
  const leader = await cluster().leader();
  await leader.killNode();
  await waitUntil(
    'another leader',
    () =>
      cluster()
        .leader()
        .catch(() => null),
    PATIENCE,
  );
  await cluster().restart(leader);
  const hasEnded = async () => {
    await inWorkers('touch go');
    return [await team.testRuns.get(id)].find(({ state }) => state !== 'running') ?? null;
  };
  const run = await waitUntil('the end of the run', hasEnded, PATIENCE);
  expect(run).toMatchObject({ project: 'shop', state: 'failed', counts: { passed: 3, failed: 1 } });
  const { items: cases } = await team.testRuns.cases(id);
  expect(new Set(cases.map(({ attempts }) => attempts[0]?.machine)).size).toBeGreaterThan(1);
  expect(cases.find(({ verdict }) => verdict === 'failed')?.attempts[0]?.output).toContain('ran 4');
  expect((await team.jobs.get(run.job!)).spec.isolation).toBe('sandbox');
  return run;
}

describe('the script of a team is divided in sandboxes', needs('sandboxes'), () => {
  const WAITING = `const fs = require('node:fs');
require('node:test')('waits', async () => {
  fs.appendFileSync('out.log', 'line\\n');
  fs.writeFileSync('../busy', '');
  while (!fs.existsSync('../go')) await require('node:timers/promises').setTimeout(50);
});`;

  /** Returns when a test is running on each of the three machines, so that the cluster is full. */
  async function startScript(script: string) {
    const tests = Object.fromEntries(['a', 'b', 'c'].map((name) => [`${name}.test.js`, WAITING]));
    const { path } = await projectFolder({ ...tests, script });
    const flags = ['-C', path, '--no-history', '--workers', '3', '--batch-size', '1', '--retries', '0'];
    const command = startHere(['test', ...flags, '--', 'sh', 'script'], { QUORATE_URL: url, QUORATE_TOKEN: token });
    const workersWhere = async (check: string) => {
      const { items } = await team.jobs.list({ state: 'running' });
      const workers = items.filter(({ spec }) => spec.env?.['QUORATE_TEST_WORKER'] !== undefined);
      const results = await Promise.all(workers.map(({ id }) => succeedsIn(id, check)));
      return workers.filter((_, at) => results[at]);
    };
    const workers = await waitUntil(
      'three busy workers',
      async () => [await workersWhere('test -e busy')].find(({ length }) => length === 3) ?? null,
      PATIENCE,
    );
    let hasEnded = false;
    const ended = command.ended.finally(() => (hasEnded = true));
    return {
      jobOf: (worker: number) => workers.find(({ spec }) => spec.env?.['QUORATE_TEST_WORKER'] === String(worker))!.id,
      async finish() {
        await waitUntil('the end of the run', () => workersWhere('touch go').then(() => hasEnded || null), PATIENCE);
        const report = JSON.parse(readFileSync(join(path, '.quorate-test/results.json'), 'utf8')) as RunReport;
        return { ...(await ended), report };
      },
    };
  }

  it('and runs its tests again undivided if a step may read a file that several workers have written', async () => {
    const run = await startScript('node --test && [ $(wc -l <out.log) = 3 ]');
    const { code, stderr } = await run.finish();
    expect(stderr).toContain('runs again undivided, because a later step may read out.log');
    expect(code).toBe(0);
  });

  it('and loses no test with an assistant and the first worker, whose machines other jobs take', async () => {
    const run = await startScript('node --test && echo after the tests');
    const other = () => team.jobs.submit({ project: 'shop', command: ['sleep', '600'] });
    const others = [await other(), await other()];
    await team.jobs.cancel(run.jobOf(3));
    await team.jobs.cancel(run.jobOf(1));
    const { code, stdout, stderr, report } = await run.finish();
    await Promise.all(others.map(({ id }) => team.jobs.cancel(id)));
    expect(code, stderr).toBe(0);
    expect(stdout).toContain('after the tests');
    expect(report.cases.map(({ suite, verdict }) => `${suite} ${verdict}`)).toEqual([
      'a.test.js passed',
      'b.test.js passed',
      'c.test.js passed',
    ]);
  });
});

describe('the CI job of a team distributes its tests while the leader dies', needs('sandboxes'), () => {
  it('in a detached pipeline', async () => {
    const config = { test: { script: SCRIPT }, after: { stage: 'deploy', when: 'on_failure', script: 'echo' } };
    const { path } = await projectFolder({ '.gitlab-ci.yml': JSON.stringify(config) });
    const env = { QUORATE_URL: url, QUORATE_TOKEN: token };
    const { stdout, stderr } = await startHere(['pipeline', 'run', '--detach', '-C', path], env).ended;
    const [id] = /[0-9a-f-]{36}/.exec(stdout) ?? expect.fail(stderr);
    expect((await killLeaderDuringRun()).pipeline).toBe(id);
    await team.groups.wait(id);
    expect(await team.pipelines.get(id)).toMatchObject({ status: 'failed', counts: { failed: 1, success: 1 } });
  });

  it('from a GitLab server', async () => {
    const gitlab = await GitlabServer.start();
    const env = { QUORATE_URL: url, QUORATE_TOKEN: await cluster().adminToken() };
    const flags = ['--url', gitlab.url, '--token', 'glrt-token', '--project', 'shop', '--access', 'project'];
    expect(await startHere(['gitlab', 'connect', ...flags], env).ended).toMatchObject({ code: 0 });
    const job = gitlab.add(SCRIPT, { variables: [{ key: 'GIT_STRATEGY', value: 'none', public: true }] });
    await killLeaderDuringRun();
    expect(await waitUntil('the report', () => job.end, PATIENCE)).toMatchObject({ state: 'failed', exit_code: 1 });
    expect(job.log.toString()).toContain('1 failed');
  });
});
