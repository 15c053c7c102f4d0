import { expect } from 'vitest';
import type { ClusterView } from '../../../src/api/views/views.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import type { TestCluster } from '../../support/nodes/cluster.ts';
import { expectStatus, type NodeApi } from '../../support/nodes/node-api.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { waitUntil } from '../../support/wait-until.ts';

export type Three<Item> = [Item, Item, Item];

/** Running jobs outlast the upgrade, on a slow machine too. All nodes need the same lease, also after a restart. */
export const LEASE = ['--runner-lease', '2m'];
export const COMPARE_OFTEN = ['--compare-state', '1s'];

export async function replaceProgram(
  cluster: TestCluster,
  node: NodeProcess,
  program: string,
  flags: readonly string[],
): Promise<void> {
  await node.stop();
  node.program = program;
  await node.start('up', [...LEASE, ...flags, '--label', `host=${node.name}`]);
  await cluster.settled();
}

/** While only the first node has the new version, what needs its level is refused, and the message names the others. */
export async function expectLevelBlocked(
  cluster: TestCluster,
  level: number,
  newLevel: number,
  requests: readonly (() => ReturnType<NodeApi['http']['post']>)[],
): Promise<void> {
  const { api } = cluster.node(0);
  const tooOld = await Promise.all(cluster.nodes.slice(1).map(idOf));
  expect(await readCluster(api)).toMatchObject({ level, upgrade: { level: newLevel, tooOld, at: null } });
  for (const request of [() => api.http.post('/v1/cluster/upgrade', {}), ...requests]) {
    const response = await request();
    expect(response.json()).toMatchObject({ status: 409, code: 'needsUpgrade' });
    for (const id of tooOld) expect(response.text).toContain(id);
  }
}

export async function raiseLevel(cluster: TestCluster, level: number): Promise<void> {
  const env = await accessTo(cluster, cluster.node(2));
  await waitUntil('the upgrade', async () => (await runQuorate(['cluster', 'upgrade'], { env })).code === 0 || null);
  for (const { api } of cluster.nodes) {
    await waitUntil('every node to have the level', async () => (await readCluster(api)).level === level || null);
  }
}

/** Members whose states differ would stop. Records that different versions wrote must not count as different. */
export async function expectEqualStates(cluster: TestCluster): Promise<void> {
  const results = await waitUntil('the leader to compare the states of all', async () => {
    const { text } = await (await cluster.leader()).api.http.get('/metrics');
    const found = [...text.matchAll(/^quorate_state_comparisons_total\{result="(\w+)"\} [1-9]/gm)];
    const results = found.map(([, result]) => result);
    return results.includes('equal') ? results : null;
  });
  expect(['equal', 'incomplete']).toEqual(expect.arrayContaining(results));
}

export async function accessTo(cluster: TestCluster, node: NodeProcess) {
  return { QUORATE_URL: `http://${(await node.requireFile()).http}`, QUORATE_TOKEN: await cluster.adminToken() };
}

export async function readCluster(api: NodeApi): Promise<ClusterView> {
  return expectStatus(await api.http.get('/v1/cluster'), 200).json<ClusterView>();
}

export async function idOf(node: NodeProcess): Promise<string> {
  return (await node.requireFile()).nodeId;
}
