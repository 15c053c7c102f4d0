import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { accessTo, LEASE } from '../../e2e/releases/upgrade-steps.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { unpackRelease } from '../../support/nodes/other-versions.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { waitUntil } from '../../support/wait-until.ts';

const VERSION_0_4 = 'ed4d149f';

const folder = await makeTempFolder('old-worker');
afterAll(() => folder.remove());
const program = await unpackRelease(VERSION_0_4, folder.path);
const cluster = useCluster({ size: 1, program, flags: LEASE });

it('a worker of 0.4.0 delays level 5, and then gets only the jobs whose fields it knows', async () => {
  const node = cluster().node(0);
  const onWorker = { constraints: ['pool == test'], resources: { cpu: 0.01 } };
  const old = await cluster().launchWorker({ program });
  await cluster().runnerOf(old);
  const go = join(cluster().folder, 'go');
  const held = await node.api.submit({
    ...onWorker,
    command: ['sh', '-c', `until [ -e '${go}' ]; do sleep 0.5; done`],
  });
  await waitUntil('the job to run', async () => (await node.api.job(held.id)).state === 'running' || null);

  // The worker has registered with the old member, and only reconnects to the new one.
  await node.stop();
  node.program = QUORATE;
  await node.start('up', LEASE);
  await node.ready();
  await waitUntil('the cluster to wait for the worker', async () => {
    const { upgrade, nodeWarnings = [] } = await node.api.cluster();
    return (upgrade?.at === null && nodeWarnings.some(({ code }) => code === 'workersOutdated')) || null;
  });
  const env = await accessTo(cluster(), node);
  await waitUntil('the upgrade', async () => (await runQuorate(['cluster', 'upgrade'], { env })).code === 0 || null);

  const newer = await node.api.submit({ ...onWorker, command: ['true'], buildsFolder: true });
  const plain = await node.api.submit({ ...onWorker, command: ['true'], outputsRetention: '1h' });
  await writeFile(go, '');
  for (const { id } of [held, plain])
    expect(await node.api.waitFinal(id)).toMatchObject({ state: 'succeeded', attempts: [{}] });
  const { stdout } = await runQuorate(['explain', newer.id], { env });
  expect(stdout).toContain('1 runner too old for the job');
  expect(stdout).toContain('upgrade the workers');

  const { id: runner } = await cluster().runnerOf(await cluster().launchWorker());
  expect(await node.api.waitFinal(newer.id)).toMatchObject({ state: 'succeeded', attempts: [{ runner }] });
}, 180_000);
