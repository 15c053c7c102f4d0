import { expect, it } from 'vitest';
import { QUORATE } from '../../support/nodes/program.ts';
import { membersHere } from '../../support/pools/members-here.ts';
import { runScenario, SCENARIO } from '../../support/pools/scenario.ts';
import { AGENT, jobsInNomad, nomad } from './agent.ts';

it('runs a pipeline in dispatched jobs of Nomad, and purges them all', SCENARIO, async () => {
  const driver = { kind: 'nomad', namespace: 'ci', taskDriver: 'raw_exec', mhzPerCpu: 100 } as const;
  await runScenario({
    ...(await membersHere({ kind: 'nomad', ...AGENT, program: [QUORATE] }, driver)),
    reclaim: ({ id }) => void nomad(['job', 'stop', '-detach', id!]),
    inEngine: () => jobsInNomad().flatMap(({ ID, ParentID }) => (ParentID === '' ? [] : [ID])),
  });
  expect(jobsInNomad()).toEqual([]);
});
