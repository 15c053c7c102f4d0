import { expect, it } from 'vitest';
import { comparedRuns, newRunId } from '../../../../../layers/test-runs/run/history/run-kind.ts';

/** Returns the positions of the runs with which the last one is compared. Each is written as its list, with `!` for a limit. */
function comparedAmong(written: string): readonly number[] {
  const kinds = written
    .split(' ')
    .map((text) => ({ selection: text.replace('!', ''), selectionOfAll: 'all', hasLimit: text.endsWith('!') }));
  const runs = kinds.slice(0, -1).map((kind, at) => ({ id: newRunId(kind), at, pool: '', selection: kind.selection }));
  return comparedRuns(runs, kinds.at(-1)!).map(({ at }) => at);
}

it.each([
  ['all! all all!', [1]],
  ['all a!', [0]],
  ['a! ab! ab!', [1]],
  ['ab! a all!', [0, 1]],
  ['ab! ab a!', [1]],
  ['a b a all!', [2, 1]],
  ['a b all a!', [2]],
  ['a all b! a', [0]],
  ['all a', []],
])('the last run of %s is compared with the runs %j', (runs, expected) => {
  expect(comparedAmong(runs)).toEqual(expected);
});
