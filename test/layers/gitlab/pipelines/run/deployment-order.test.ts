import { expect, it } from 'vitest';
import { releasedGroupAbove } from '../../../../../layers/gitlab/pipelines/run/deployment-order.ts';
import type { StoredRun } from '../../../../../layers/gitlab/pipelines/run/stored-run.ts';
import { KEEPS_RESOURCE_GROUP_LABEL } from '../../../../../src/jobs/kept-resource-group.ts';

const TIME = '2027-01-01T00:00:00.000Z';

it.each([
  ['runs', { state: 'running', finalAt: null }, undefined],
  ['waits for another attempt', { state: 'waiting', finalAt: null }, undefined],
  ['is being cancelled', { state: 'running', finalAt: null, cancelRequestedAt: TIME }, 'live'],
  ['has ended', { state: 'cancelled', finalAt: TIME }, 'live'],
])('a step takes the resource group only if nothing holds it: its trigger job %s', (_, state, expected) => {
  const spec = { resourceGroup: 'live', labels: { [KEEPS_RESOURCE_GROUP_LABEL]: 'true' } };
  const trigger = { ...state, spec, attempts: [{ startedAt: TIME }] };
  const run = { record: { event: 'push' }, submittedJob: () => trigger } as unknown as StoredRun;
  expect(releasedGroupAbove(run, ['deploy', 'apply'])).toBe(expected);
});
