import { expect, it } from 'vitest';
import { programFolder } from '../../node/pools/common/program-context.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { runBatchScenario } from '../batch-scenario.ts';
import { AGENT, jobsInNomad, nomad } from './agent.ts';

it('runs jobs in dispatched jobs of Nomad, and purges them all', async () => {
  await runBatchScenario(await programFolder(), {
    engine: { kind: 'nomad', ...AGENT, program: [QUORATE] },
    driver: { kind: 'nomad', namespace: 'ci', taskDriver: 'raw_exec', mhzPerCpu: 100 },
    jobs: () => jobsInNomad().flatMap(({ ID, ParentID, Status }) => (ParentID === '' || Status === 'dead' ? [] : [ID])),
    cancel: (id) => void nomad(['job', 'stop', '-detach', id]),
  });
  expect(jobsInNomad()).toEqual([]);
});
