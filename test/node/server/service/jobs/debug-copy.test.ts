import { expect, it } from 'vitest';
import { debugCopyOf } from '../../../../../node/server/service/jobs/debug/debug-copy.ts';
import { isDebugCopy } from '../../../../../src/jobs/debug-copy.ts';
import type { FinalJob } from '../../../../../src/jobs/job.ts';
import { planOf } from '../../../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../../../src/jobs/spec.ts';
import { isLevelConstraint } from '../../../../../src/jobs/worker-level.ts';
import { jobId } from '../../../../src/builders.ts';

const MINUTE = 60_000;

function copyOf(some: Partial<JobSpec>, lifetimeMs?: number): JobSpec {
  const spec = { command: ['false'], ...some };
  const original = { id: jobId(1), spec, plan: planOf(spec), past: [{ startedAt: 0, endedAt: 90 * MINUTE }] };
  return debugCopyOf(original as unknown as FinalJob, jobId(2), lifetimeMs);
}

it.each([
  [{ timeout: '2h' }, undefined, 180],
  [{}, undefined, 150],
  [{ timeout: '2h' }, 150 * MINUTE, 149],
])(
  'the copy of a job with %j that ran for 90 minutes, in a pool with the lifetime %s, gets %i',
  (spec, pool, minutes) => {
    expect(Math.floor(planOf(copyOf(spec, pool)).timeoutMs! / MINUTE)).toBe(minutes);
  },
);

it('a copy avoids older workers by its spec, because older members derive nothing from its label', () => {
  const copy = copyOf({});
  expect(planOf(copy).constraints.filter(isLevelConstraint)).toHaveLength(1);
  const labelled = { command: ['true'], labels: copy.labels };
  expect(isDebugCopy(labelled)).toBe(true);
  expect(planOf(labelled).constraints).toEqual([]);
});

it("the copy of a schedule's job has the variables of the schedule", () => {
  const spec = { command: ['false'], env: { MODE: 'full' } };
  const original = { id: jobId(1), spec, plan: planOf(spec), past: [], schedule: { name: 'nightly', due: null } };
  expect(debugCopyOf(original as unknown as FinalJob, jobId(2)).env).toEqual({
    MODE: 'full',
    QUORATE_SCHEDULE: 'nightly',
  });
});

it('a copy has the limits of its original, with room for its own processes', () => {
  expect(copyOf({ limits: { memory: '1GiB', processes: 8 } }).limits).toEqual({ memory: '1GiB', processes: 24 });
});
