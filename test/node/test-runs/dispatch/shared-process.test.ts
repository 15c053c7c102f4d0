import { expect, it } from 'vitest';
import { planSharedProcess } from '../../../../node/test-runs/dispatch/shared-process.ts';
import { simulate } from '../../../../src/testing/simulate.ts';

const tests = ['a', 'b', 'c'].map((id) => ({ id, suite: id, name: id, group: id, ms: 60_000 }));

it('one worker runs all units in one process', () => {
  const { strategies, notices } = planSharedProcess({ strategies: {}, workers: { count: 1 } }, tests);
  const { report } = simulate({ tests, workers: 1, startupMs: 1 }, strategies);
  expect([report.batches.length, notices]).toEqual([1, []]);
});

it('several workers cause a notice, unless the user has asked to divide the tests', () => {
  expect(planSharedProcess({ strategies: {}, workers: {} }, tests).notices).toHaveLength(1);
  expect(planSharedProcess({ strategies: {}, workers: {}, split: 'file' }, tests).notices).toEqual([]);
});
