import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { whyNoContainers } from '../../node/runner/isolation/host-image.ts';
import { membersHere } from '../../support/pools/members-here.ts';
import { runScenario, SCENARIO } from '../../support/pools/scenario.ts';
import { isAlive, processesOf } from '../../support/processes.ts';

it('runs a pipeline in worker processes of the members, and leaves none', SCENARIO, async () => {
  const machine = whyNoContainers() === null ? { isolation: ['process', 'sandbox'] as const } : {};
  const members = await membersHere({ kind: 'local' }, { kind: 'local' }, machine);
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
});
