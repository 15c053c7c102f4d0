import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { ON_WORKERS, TestCluster } from '../../support/nodes/cluster.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { waitUntil } from '../../support/wait-until.ts';

it('gives a waiting job no result from before its machine was upgraded and restarted', needs('sandboxes'), async () => {
  const tools = await makeTempFolder('tools');
  onTestFinished(() => tools.remove());
  const program = join(tools.path, 'bin/program');
  mkdirSync(join(tools.path, 'bin'));
  chmodSync(tools.path, 0o755);
  writeFileSync(program, 'old');
  const cluster = await TestCluster.start({ size: 1, flags: ['--sandbox-path', tools.path] });
  onTestFinished(() => cluster.close());
  await cluster.untilOffered('sandbox');
  const node = cluster.node(0);
  const spec = { command: ['cat', program], reuse: {} };
  const client = await cluster.client(node);
  expect((await client.jobs.run(spec)).stdout).toBe('old');
  // The job becomes due while the node is down.
  const notBefore = Date.now() + 3000;
  const { id } = await client.jobs.submit({ ...spec, notBefore: new Date(notBefore).toISOString() });
  await node.stop();
  const upgradedAt = Date.now();
  writeFileSync(program, 'upgraded');
  await waitUntil('the time of the job', () => Date.now() > notBefore || null);
  await cluster.restart(node);
  const { finalAt } = await (await cluster.client(node)).jobs.wait(id);
  // On a slow machine, the job may have ended before the stop.
  expect(await node.api.logs(id)).toBe(Date.parse(finalAt!) < upgradedAt ? 'old' : 'upgraded');
});

it.skipIf(ON_WORKERS)(
  'runs a job with the PATH of its system, although the runner process is older',
  needs('sandboxes'),
  async () => {
    const cluster = await TestCluster.start({ size: 1 });
    onTestFinished(() => cluster.close());
    await cluster.untilOffered('sandbox');
    const node = cluster.node(0);
    await node.killNode();
    const path = `/usr/local/newer:${process.env['PATH']}`;
    vi.stubEnv('PATH', path);
    onTestFinished(() => void vi.unstubAllEnvs());
    await cluster.restart(node);
    const client = await cluster.client(node);
    expect((await client.jobs.run({ command: ['printenv', 'PATH'], reuse: {} })).stdout).toBe(`${path}\n`);
  },
);
