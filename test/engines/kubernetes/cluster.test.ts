import { beforeAll, expect, it } from 'vitest';
import type { PoolRequest } from '../../../src/client/resources/machine-clients.ts';
import { runScenario, SCENARIO } from '../../support/pools/scenario.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { runBadNeighbours } from './bad-neighbours.ts';
import { kubectl, MEMBERS, podsIn, Release, WORKERS } from './release.ts';

const INSTALL_MS = 420_000;
const STEP = { timeoutMs: 120_000, everyMs: 500 };

let release: Release;

beforeAll(async () => {
  release = await Release.install();
}, INSTALL_MS);

async function noWorkers(): Promise<void> {
  await waitUntil('no Pods', async () => (await podsIn(WORKERS)).length === 0 || null, STEP);
  await expect.poll(async () => (await (await release.client()).pools.machines('default')).items).toEqual([]);
}

it('runs the first job of the guide', async () => {
  expect(release.output).toMatch(/^default-\w+$/m);
  await noWorkers();
});

it('runs a pipeline in Pods', SCENARIO, async () => {
  await runScenario({
    pool: 'default',
    adminToken: release.token,
    urls: () => release.urls(),
    logs: () => release.logs(),
    killMember: (id) => release.killMember(id),
    reclaim: ({ name }) => kubectl('delete', 'pod', name, ...WORKERS, '--wait=false'),
    inEngine: () => podsIn(WORKERS),
  });
});

it('runs a job in a Pod of the pool of the chart, which has no service account token', async () => {
  const output = await release.quorate('run', '--', 'sh', '-c', 'uname -n; ls /var/run/secrets || echo none');
  expect(output).toMatch(/^default-\w+\nnone$/);
  await noWorkers();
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

it('passes the pipeline of a team while another team exhausts memory and disk', { timeout: 900_000 }, async () => {
  await runBadNeighbours(release);
  await noWorkers();
});

it('starts no Pod on a node of another architecture', async () => {
  const { pools } = await release.client();
  const { settings } = await pools.get('default');
  const machine = { ...settings.machine, labels: { arch: 's390x' } };
  await pools.set('other', { ...settings, machine, min: 1 } as PoolRequest);
  const probe = async () => /Unschedulable.*selector/.exec(JSON.stringify(await pools.machines('other')));
  await waitUntil('the reason', probe, STEP);
  await pools.delete('other');
  await noWorkers();
});

it('logs no token', async () => {
  expect(await release.logs()).not.toMatch(/\bq[a-z]{1,4}_[\w-]{16}/);
});
