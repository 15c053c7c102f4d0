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

it.each([
  [1000, 65_000],
  [7000, 67_000],
])('the retention of an attempt assigned at 5000 that ends when a clock shows %i lasts until %i', (now, until) => {
  const spec = { command: ['true'], retention: '60s' };
  expect(keepOutputsUntil({ spec, plan: planOf(spec), current: { assignedAt: 5000 } }, now)).toBe(until);
});
