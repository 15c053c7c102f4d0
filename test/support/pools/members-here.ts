import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFailed, onTestFinished } from 'vitest';
import type { PoolRequest } from '../../../src/client/resources/machine-clients.ts';
import { TestCluster } from '../nodes/cluster.ts';
import { projectFolder } from '../workloads/project-folder.ts';
import type { Stage } from './scenario.ts';

type Members = Omit<Stage, 'reclaim' | 'inEngine'> & { readonly cluster: TestCluster };

/** The part of a stage whose members are processes of this machine, until the test ends. */
export async function membersHere(
  engine: object,
  driver: PoolRequest['driver'],
  machine: Partial<PoolRequest['machine']> = {},
  moreFlags: readonly string[] = [],
): Promise<Members> {
  const { path } = await projectFolder({ 'config.json': JSON.stringify({ engines: { [driver.kind]: engine } }) });
  const flags = ['--no-runner', '--config', join(path, 'config.json'), ...moreFlags];
  const cluster = await TestCluster.start({ size: 3, flags });
  let tails = '';
  onTestFailed(() => void process.stderr.write(tails));
  onTestFinished(() => {
    tails = cluster.logTails();
    return cluster.close();
  });
  const urls = await cluster.urls();
  const { pools } = await cluster.client(...cluster.nodes);
  const settings = { driver, machine: { cpu: 1, memory: '1GiB', ...machine }, url: [...urls], max: 2, idleTime: '1s' };
  await pools.check('ci', settings);
  await pools.set('ci', settings);
  return {
    cluster,
    pool: 'ci',
    adminToken: await cluster.adminToken(),
    urls: () => Promise.resolve(urls.filter((_, index) => cluster.node(index).running)),
    logs: () => Promise.resolve(cluster.nodes.map(({ logPath }) => readFileSync(logPath, 'utf8')).join('\n')),
    async killMember(id) {
      const files = await Promise.all(cluster.nodes.map((node) => node.requireFile()));
      const node = cluster.node(files.findIndex(({ nodeId }) => nodeId === id));
      await node.killNode();
      return () => node.start('up', flags);
    },
  };
}
