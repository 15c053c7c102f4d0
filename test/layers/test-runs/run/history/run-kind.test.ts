import { expect, it } from 'vitest';
import { comparedRuns, newRunId } from '../../../../../layers/test-runs/run/history/run-kind.ts';

/** Returns which of these runs are compared with the last. Each is written as its list, and the name of its job if it has one. */
function comparedAmong(written: readonly string[]): readonly (string | undefined)[] {
  const kinds = written.map((text) => {
    const [selection = '', selectionInJob] = text.split(' in ');
    return { selection, selectionInJob, selectionOfAll: 'all' };
  });
  const runs = kinds.slice(0, -1).map((kind, at) => ({ id: newRunId(kind), at, pool: '', selection: kind.selection }));
  return comparedRuns(runs, kinds.at(-1)!).flatMap((pools) => pools.map(({ at }) => written[at]));
}

it.each([
  [['all in one', 'all in two', 'all in one'], ['all in two']],
  [['all in one', 'all', 'all in one'], ['all']],
  [['all in one', 'a in two', 'all in one'], ['all in one']],
  [
    ['ab in one', 'a in two', 'a in one'],
    ['a in two', 'ab in one'],
  ],
  [
    ['a in one', 'all in two', 'all in one'],
    ['all in two', 'a in one'],
  ],
  [['a in one', 'a in renamed'], ['a in one']],
  [['all', 'a in one'], ['all']],
  [['all', 'all in one', 'a in two'], []],
  [['all', 'a'], ['all']],
])('the last run of %j is compared with %j', (runs, expected) => {
  expect(comparedAmong(runs)).toEqual(expected);
});
