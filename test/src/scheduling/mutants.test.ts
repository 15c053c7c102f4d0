import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, test } from 'vitest';
import { makeMutant } from '../../support/mutant.ts';
import { MISTAKES } from './mistakes.ts';

/** The guarantees must be able to fail: each mistake is made in a copy of the sources, and a guarantee detects it. */

const PARTS = [
  'src',
  'layers',
  'test/support/state-layers.ts',
  'test/sim/support/chance.ts',
  'test/sim/support/violation.ts',
  'test/sim/scheduling',
  'test/raft/support/seeded.ts',
  'test/src/builders.ts',
  'test/src/scheduling',
];

/** Checks one guarantee of each copy in a single process, because starting one costs more. The seeds are fixed. */
const PROGRAM = `
  import { join } from 'node:path';
  const { assert } = await import(process.argv[1]);
  for (const [folder, breaks] of JSON.parse(process.argv[2])) {
    const { PROMISES, RUNS } = await import(join(folder, 'test/src/scheduling/promises.ts'));
    try {
      await assert(PROMISES[breaks].holds, { seed: 1, numRuns: RUNS, endOnFailure: true });
      console.log('missed');
    } catch (error) {
      if (!error.message.startsWith('Property failed after')) throw error;
      console.log('found');
    }
  }
`;

const STRIP_ONCE = new URL('../../raft/support/strip-once.ts', import.meta.url).href;

describe('a mistake breaks a guarantee', () => {
  let verdicts: readonly string[] = [];

  beforeAll(async () => {
    await using mutants = new AsyncDisposableStack();
    const runs: (readonly [string, string])[] = [];
    for (const mistake of MISTAKES) {
      runs.push([mutants.use(await makeMutant([mistake], PARTS)).folder, mistake.breaks]);
    }
    const program = ['--import', STRIP_ONCE, '--input-type=module', '--eval', PROGRAM];
    const args = [...program, import.meta.resolve('fast-check'), JSON.stringify(runs)];
    verdicts = (await promisify(execFile)(process.execPath, args, { timeout: 240_000 })).stdout.trim().split('\n');
  }, 300_000);

  test.each(MISTAKES.map((mistake, position) => ({ ...mistake, position })))('$what', ({ position, breaks }) => {
    expect(verdicts[position], `by ${breaks}`).toBe('found');
  });
});
