import { expect, it } from 'vitest';
import { keepOutputsUntil } from '../../../src/jobs/outputs-retention.ts';
import { planOf } from '../../../src/jobs/plan.ts';

it.each([
  [{ retention: '60s' }, 61_000],
  [{ retention: '60s', outputsRetention: '10s' }, 11_000],
  [{ retention: '60s', outputsRetention: '1d' }, 61_000],
])('the outputs of a job with %j are kept until %i', (fields, until) => {
  const spec = { command: ['true'], ...fields };
  expect(keepOutputsUntil({ spec, plan: planOf(spec) }, 1000)).toBe(until);
});
