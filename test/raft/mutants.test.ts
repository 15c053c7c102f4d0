import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, test } from 'vitest';
import { makeMutant } from '../support/mutant.ts';
import { RAFT_MISTAKES } from './mistakes/all.ts';

/** The script of each rule must be able to fail: it must detect the mistake that the rule forbids. */

/** Runs one script of each folder in a single process, because starting one costs more than running them. */
const PROGRAM = `
  import { readFileSync } from 'node:fs';
  for (const [folder, script] of JSON.parse(process.argv[1])) {
    const { runScript } = await import(folder + '/test/raft/support/script/script.ts');
    const text = readFileSync(folder + '/test/raft/scripts/' + script + '.txt', 'utf8');
    console.log(runScript(text) === text ? 'missed' : 'found');
  }
`;

const STRIP_ONCE = new URL('./support/strip-once.ts', import.meta.url).href;

describe('a mistake is detected', () => {
  let verdicts: readonly string[] = [];

  beforeAll(async () => {
    await using mutants = new AsyncDisposableStack();
    const runs: (readonly [string, string])[] = [];
    for (const mistake of RAFT_MISTAKES) {
      const { script } = mistake;
      const mutant = await makeMutant([mistake], ['raft', 'test/raft/support', `test/raft/scripts/${script}.txt`]);
      runs.push([mutants.use(mutant).folder, script]);
    }
    const args = ['--import', STRIP_ONCE, '--input-type=module', '--eval', PROGRAM, JSON.stringify(runs)];
    verdicts = (await promisify(execFile)(process.execPath, args)).stdout.trim().split('\n');
  }, 120_000);

  test.each(RAFT_MISTAKES.map((mistake, position) => ({ ...mistake, position })))('$what', ({ position, script }) => {
    expect(verdicts[position], `by ${script}`).toBe('found');
  });
});
