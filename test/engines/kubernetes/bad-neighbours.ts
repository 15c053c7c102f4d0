import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished } from 'vitest';
import { ROLES } from '../../../src/access/grants.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { PoolRequest } from '../../../src/client/resources/machine-clients.ts';
import { startPipeline } from '../../support/pools/scenario.ts';
import { waitUntil } from '../../support/wait-until.ts';
import type { Release } from './release.ts';

const STEP = { timeoutMs: 420_000, everyMs: 1000 };
/** The address of the Kubernetes node that `with-cluster` starts. */
const ADDRESS = '198.18.0.1';

/** With the worker's reserve, a Pod has less than 1 GiB of memory and of disk. */
const MACHINE = { cpu: 3, memory: '512MiB', disk: '256MiB' };
const fill = (file: string) => `for i in $(seq 24); do dd if=/dev/zero bs=1M count=50 >>${file}; sleep 0.2; done`;
const ALLOCATE = `node -e 'globalThis.kept = Buffer.alloc(1200 * 2 ** 20, 1); setTimeout(() => {}, 300_000)'`;
/** Each takes at most 1.2 GiB, so it cannot harm the host even if no limit works. */
const BAD_JOBS = [
  { name: 'memory', script: ALLOCATE, reason: /outOfMemory|OOMKilled/ },
  { name: 'work-folder', script: fill('big'), reason: /disk .* full|Evicted: .*ephemeral/ },
  { name: 'tmp', script: fill('/tmp/big'), reason: /disk .* full|Evicted: .*ephemeral/ },
  // The worker does not watch this volume, so only the kubelet can end the job.
  { name: 'volume', script: fill('/scratch/big'), reason: /Evicted: .*ephemeral/ },
];

/** The jobs of a pipeline run until all bad jobs of another team have failed. The pool is edited meanwhile. */
export async function runBadNeighbours(release: Release): Promise<void> {
  const admin = await release.client();
  onTestFinished(() => printAttempts(admin));
  await setPool(admin, 'first');
  const gate = await startGate();
  const pipeline = await startPipeline(await release.urls(), await teamToken(admin, 'good'), {
    '.gitlab-ci.yml': JSON.stringify({
      build: {
        stage: 'build',
        script: `until wget -q ${gate.url} -O built; do sleep 1; done`,
        artifacts: { paths: ['built'] },
      },
      test: { script: ['grep open built', 'test "$EDITION" = second'] },
    }),
  });
  await waitUntil('the pipeline to run', () => gate.isAsked || null, STEP);

  const { jobs } = await release.client(await teamToken(admin, 'bad'));
  const submitted = await Promise.all(
    BAD_JOBS.map(({ name, script }) =>
      jobs.submit({ name, command: ['sh', '-c', `${script} && sleep 300`], resources: { cpu: 0.5 } }),
    ),
  );
  const readBad = () => Promise.all(submitted.map(({ id }) => jobs.get(id)));
  await waitUntil(
    'the bad jobs to run',
    async () => (await readBad()).every((job) => job.attempts[0]?.startedAt) || null,
    STEP,
  );
  await setPool(admin, 'second');
  await Promise.all(submitted.map(({ id }) => jobs.wait(id, { signal: AbortSignal.timeout(STEP.timeoutMs) })));

  gate.isOpen = true;
  await admin.groups.wait(pipeline);
  expect(await admin.pipelines.get(pipeline)).toMatchObject({ status: 'success' });
  const bad = await readBad();
  expect(bad.map(({ state, reason }) => [state, reason])).toEqual(
    BAD_JOBS.map(({ reason }) => [expect.stringMatching(/failed|lost/), expect.stringMatching(reason)]),
  );
  const good = await attemptsIn(admin, 'good');
  expect(good.map(({ runner }) => runner)).toContain(bad[0]?.attempts[0]?.runner);
  // One for each job, and two that were lost beside the bad jobs before they ran apart.
  expect(good.length).toBeLessThanOrEqual(4);
}

async function setPool(admin: QuorateClient, edition: string): Promise<void> {
  const { settings } = await admin.pools.get('default');
  const worker = {
    name: 'worker',
    resources: { requests: { cpu: '50m' } },
    env: [{ name: 'EDITION', value: edition }],
    volumeMounts: [{ name: 'scratch', mountPath: '/scratch' }],
  };
  const template = { spec: { containers: [worker], volumes: [{ name: 'scratch', emptyDir: {} }] } };
  const driver = { ...settings.driver, template };
  await admin.pools.set('default', { ...settings, driver, machine: MACHINE, max: 3 } as PoolRequest);
}

async function teamToken(admin: QuorateClient, name: string): Promise<string> {
  const grant = { projects: [name], scopes: [...ROLES.submitter], isolation: ['process' as const] };
  return (await admin.tokens.create({ name, grants: [grant] })).token;
}

async function startGate() {
  const gate = { url: '', isAsked: false, isOpen: false };
  const server = createServer((_, response) => {
    gate.isAsked = true;
    response.writeHead(gate.isOpen ? 200 : 503).end('open');
  });
  await once(server.listen(0, ADDRESS), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  gate.url = `http://${ADDRESS}:${(server.address() as AddressInfo).port}`;
  return gate;
}

async function attemptsIn({ jobs }: QuorateClient, project: string) {
  const all = await Promise.all((await jobs.list({ project })).items.map(({ id }) => jobs.get(id)));
  return all.flatMap(({ spec, attempts }) => attempts.map((attempt) => ({ name: spec.name, ...attempt })));
}

async function printAttempts(admin: QuorateClient): Promise<void> {
  for (const project of ['good', 'bad']) {
    for (const { name, startedAt, runner, state, reason } of await attemptsIn(admin, project))
      process.stderr.write(`${startedAt} ${project}/${name} on ${runner}: ${state} ${reason ?? ''}\n`);
  }
}
