import * as fc from 'fast-check';
import { aroundAll, aroundEach, expect } from 'vitest';
import { withLeftoversOnRealTimers } from './leftover-timers.ts';
import { randomRuns, SEED } from './random-runs.ts';

/** Runs before each test file. */

const DEFAULT_RUNS = 100;

fc.configureGlobal({ seed: SEED, numRuns: randomRuns(DEFAULT_RUNS) });

aroundAll((runFile) => withLeftoversOnRealTimers(runFile));
aroundEach((runTest) => withLeftoversOnRealTimers(runTest));

/**
 * `toMatchObject({ message: /pattern/ })` does not apply the pattern. It compares the properties of the expression, of
 * which there are none, so it accepts any message.
 */
function refuseBarePattern(actual: unknown, expected: unknown): undefined {
  if (expected instanceof RegExp && !(actual instanceof RegExp)) {
    throw new TypeError(
      `${String(expected)} is compared as an object; write expect.stringMatching(${String(expected)})`,
    );
  }
  return undefined;
}

expect.addEqualityTesters([refuseBarePattern]);
