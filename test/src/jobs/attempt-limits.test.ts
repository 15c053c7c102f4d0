import { describe, expect, it } from 'vitest';
import { attemptLimits, USUAL_LIMITS } from '../../../src/jobs/attempt-limits.ts';
import { planOf } from '../../../src/jobs/plan.ts';
import { jobSpecSchema, type JobSpec } from '../../../src/jobs/spec.ts';
import { LIMITS } from '../../../src/base/limits.ts';

const GIB = 2 ** 30;

function limitsOf(more: Partial<JobSpec>, memory: 'enforce' | 'reserve' = 'enforce') {
  const spec = { command: ['true'], ...more };
  return attemptLimits({ spec, plan: planOf(spec) }, memory);
}

describe('the limits of an attempt', () => {
  it('are the defaults for a job that requests nothing', () => {
    expect(limitsOf({})).toEqual(USUAL_LIMITS);
    // As in version 0.1.
    expect(USUAL_LIMITS).toMatchObject({ cpuQuotaMilli: null, memoryBytes: null, processes: null });
  });

  it('include the requested memory where it is enforced, and a share of the processors', () => {
    const resources = { cpu: 0.5, memory: '1GiB' };
    expect(limitsOf({ resources })).toEqual({ ...USUAL_LIMITS, cpuShareMilli: 500, memoryBytes: GIB });
    expect(limitsOf({ resources }, 'reserve').memoryBytes).toBeNull();
    expect(limitsOf({ resources: { memory: 1 } }).memoryBytes).toBe(LIMITS.memoryLimitMinBytes);
  });

  it('are those of its spec, in any queue', () => {
    const limits = { memory: '2GiB', cpu: 1.5, processes: 20 };
    const expected = { cpuShareMilli: 1000, cpuQuotaMilli: 1500, memoryBytes: 2 * GIB, processes: 20 };
    expect(limitsOf({ limits, resources: { memory: '1GiB' } })).toEqual(expected);
    expect(limitsOf({ limits }, 'reserve')).toEqual(expected);
  });

  it.each([
    [{ memory: '5MiB' }, /at least 6MiB/],
    [{ memory: 0 }, /at least 6MiB/],
    [{ memory: 'much' }, /is not a size/],
    [{ cpu: 0 }, /0.01/],
    [{ processes: 0 }, /1/],
  ])('are refused if no program could run with them: %j', (limits, message) => {
    expect(jobSpecSchema.safeParse({ command: ['true'], limits }).error?.message).toMatch(message);
  });
});
