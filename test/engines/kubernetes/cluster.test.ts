import { beforeAll, expect, it } from 'vitest';
import { waitUntil } from '../../support/wait-until.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { kubectl, MEMBERS, podsIn, Release, WORKERS } from './release.ts';

const INSTALL_MS = 420_000;
const SCENARIO_MS = 420_000;
const STEP = { timeoutMs: 120_000, everyMs: 500 };

/** Each test waits for a file in its Pod. A flaky one fails in its first run in each Pod. */
const WAIT = 'touch /tmp/busy; until [ -e /tmp/go ]; do sleep 0.2; done';
const PROJECT = {
  '.gitlab-ci.yml': JSON.stringify({
    test: { script: "quorate test --workers 2 --retries 4 --list 'ls t' -- sh 't/{test}'" },
  }),
  't/good-1': WAIT,
  't/good-2': WAIT,
  't/good-3': WAIT,
  't/flaky-1': `${WAIT}; ! mkdir /tmp/flaky-1`,
  't/flaky-2': `${WAIT}; ! mkdir /tmp/flaky-2`,
  't/broken': `${WAIT}; false`,
};

let release: Release;

beforeAll(async () => {
  release = await Release.install();
}, INSTALL_MS);

function report(what: string, ms: number): void {
  process.stderr.write(`${(ms / 1000).toFixed(2).padStart(6)} s  ${what}\n`);
}

/** The Pods of workers in which the command succeeds. */
async function workersThatRun(...command: readonly string[]): Promise<string[]> {
  const pods = await podsIn(WORKERS);
  const results = await Promise.allSettled(pods.map((pod) => kubectl('exec', pod, ...WORKERS, '--', ...command)));
  return pods.filter((_, index) => results[index]?.status === 'fulfilled');
}

async function noWorkers(): Promise<void> {
  await waitUntil('no Pods', async () => (await podsIn(WORKERS)).length === 0 || null, STEP);
}

it('runs a job in a Pod of the pool of the chart, which has no service account token', async () => {
  const output = await release.quorate('run', '--', 'sh', '-c', 'uname -n; ls /var/run/secrets || echo none');
  expect(output).toMatch(/^default-\w+\nnone$/);
  const client = await release.client();
  const job = await client.jobs.get((await client.jobs.list()).items[0]!.id);
  const logs = await Promise.all((await podsIn(MEMBERS)).map((member) => kubectl('logs', member, ...MEMBERS)));
  const [, accepted = ''] = /"time":"([^"]+)".*the engine has accepted a machine/.exec(logs.join('\n')) ?? [];
  const queued = Date.parse(job.submittedAt);
  report('from a queued job until Kubernetes has accepted its Pod', Date.parse(accepted) - queued);
  report('from a queued job to its start', Date.parse(job.attempts[0]!.startedAt!) - queued);
  await noWorkers();
});

it('tests in a pipeline while the leader is killed and a Pod is reclaimed', { timeout: SCENARIO_MS }, async () => {
  const began = performance.now();
  const reached = (step: string): void => report(step, performance.now() - began);
  const client = await release.client();
  const { path } = await projectFolder(PROJECT);
  const [id = ''] = /[0-9a-f-]{36}/.exec(await release.quorate('pipeline', 'run', '--detach', '-C', path)) ?? [];
  const twoBusy = async () => {
    const busy = await workersThatRun('test', '-e', '/tmp/busy');
    return busy.length === 2 ? busy : null;
  };
  const [reclaimed = ''] = await waitUntil('tests in two Pods', twoBusy, STEP);
  reached('the pool has grown to three Pods, and tests run in two');

  await release.killLeader();
  await kubectl('delete', 'pod', reclaimed, ...WORKERS);
  reached('the leader is killed, and a busy Pod is deleted');
  await waitUntil('tests in another Pod', twoBusy, STEP);
  reached('the Pod is replaced');

  const ended = async () => {
    await workersThatRun('touch', '/tmp/go');
    const { status } = await client.pipelines.get(id);
    return status === 'failed' || status === 'success' ? status : null;
  };
  expect(await waitUntil('the end of the pipeline', ended, STEP)).toBe('failed');
  const [job] = (await client.jobs.list({ group: id })).items;
  const log = await release.quorate('logs', job!.id);
  for (const count of ['3 passed', '2 flaky', '1 failed']) expect(log).toContain(count);
  reached('the verdict is right: 3 passed, 2 flaky, 1 failed');

  await noWorkers();
  const isEmpty = async () => !/^default-/m.test(await release.quorate('pool', 'show', 'default'));
  await waitUntil('no machines', async () => (await isEmpty()) || null, STEP);
  await waitUntil('no runners', async () => !(await release.quorate('runners')).includes('default-') || null, STEP);
  reached('no Pod, machine or runner is left');
});

it('gives the members only the rights that they need', async () => {
  const account = ['--as', 'system:serviceaccount:quorate:quorate'];
  const refused = /\bForbidden\b/;
  await expect(kubectl(...account, ...MEMBERS, 'get', 'pods')).rejects.toThrow(refused);
  await expect(kubectl(...account, ...MEMBERS, 'get', 'secrets')).rejects.toThrow(refused);
  await expect(kubectl(...account, ...WORKERS, 'get', 'secrets')).rejects.toThrow(refused);
});

it('says that a quota is exhausted, and recovers', async () => {
  await kubectl(...WORKERS, 'create', 'quota', 'none', '--hard', 'pods=0');
  const id = await release.quorate('submit', '--', 'true');
  await waitUntil('the reason', async () => /exceeded quota/.exec(await release.quorate('explain', id)), STEP);
  await kubectl(...WORKERS, 'delete', 'quota', 'none');
  await release.quorate('wait', id);
  await noWorkers();
});

it('logs no token', async () => {
  for (const member of await podsIn(MEMBERS)) {
    expect(await kubectl('logs', member, ...MEMBERS)).not.toMatch(/\bq[a-z]{1,4}_[\w-]{16}/);
  }
});
