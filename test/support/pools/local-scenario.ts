import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { PoolRequest } from '../../../src/client/resources/machine-clients.ts';
import { LONG_LEASE, STEADY_LEADER } from '../nodes/cluster.ts';
import { isAlive, processesOf } from '../processes.ts';
import { membersHere } from './members-here.ts';
import { runScenario } from './scenario.ts';

/** The scenario in a pool whose machines are worker processes of the members. None of them may be left. */
export async function runLocalScenario(machine: Partial<PoolRequest['machine']>): Promise<void> {
  const members = await membersHere({ kind: 'local' }, { kind: 'local' }, machine, [...STEADY_LEADER, ...LONG_LEASE]);
  const folders = members.cluster.nodes.map(({ dataDir }) => join(dataDir, 'pools', members.pool, 'machines'));
  const find = (pattern: string): string[] => globSync(folders.map((folder) => join(folder, pattern)));
  await runScenario({
    ...members,
    reclaim({ name }) {
      const [record = ''] = find(`${name}/process.json`);
      process.kill((JSON.parse(readFileSync(record, 'utf8')) as { pid: number }).pid, 'SIGTERM');
    },
    inEngine: () => find('*'),
  });
  expect(folders.flatMap(processesOf).filter(isAlive)).toEqual([]);
}
