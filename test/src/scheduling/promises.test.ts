import * as fc from 'fast-check';
import { describe, it } from 'vitest';
import { randomRuns } from '../../support/random-runs.ts';
import { PROMISES, RUNS } from './promises.ts';

/** A failure reports its seed and path: `fc.assert(holds, { seed, path })` repeats it. */
describe('the scheduler guarantees that', () => {
  it.each(Object.values(PROMISES))('$name', { timeout: 120_000 }, async ({ holds }) => {
    await fc.assert(holds, { numRuns: randomRuns(RUNS) });
  });
});
