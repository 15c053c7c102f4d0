import { expect, it } from 'vitest';
import { comparedRuns, newRunId } from '../../../../../layers/test-runs/run/history/run-kind.ts';
import type { HistoryRun } from '../../../../../layers/test-runs/run/history/segment.ts';

/**
 * Returns the positions of the runs with which the last one is compared. Each is written as its list, with `!` for a
 * limit, and with `&` before it if it runs beside the one before.
 */
function comparedAmong(written: string): readonly number[] {
  const texts = written.split(' ');
  const kindOf = (text: string) => ({
    selection: text.replace(/[!&]/g, ''),
    selectionOfAll: 'all',
    hasLimit: text.endsWith('!'),
  });
  const runs: HistoryRun[] = [];
  for (const [at, text] of texts.slice(0, -1).entries()) {
    const id = newRunId(kindOf(text), text.startsWith('&') ? runs.slice(0, -1) : runs, at);
    runs.push({ id, at, pool: '', selection: kindOf(text).selection });
  }
  return comparedRuns(runs, kindOf(texts.at(-1)!)).map(({ at }) => at);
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
  ['all! &a! all!', [0, 1]],
  ['all! ab! &a! a!', [1, 2]],
])('the last run of %s is compared with the runs %j', (runs, expected) => {
  expect(comparedAmong(runs)).toEqual(expected);
});

it('a run does not replace itself after one from a machine whose clock is ahead', () => {
  const kind = { selection: 'a', selectionOfAll: 'all', hasLimit: true };
  const ahead = { id: newRunId(kind, [], 9), at: 9, pool: '', selection: 'a' };
  const next = { ...ahead, id: newRunId(kind, [ahead], 5), at: 5 };
  expect(comparedRuns([ahead, next], kind)).not.toEqual([]);
});

it.each(['ab', 'all'])('a slow run of %s is not replaced by runs that began and ended beside it', (selection) => {
  const kind = { selection: 'a', selectionOfAll: 'all', hasLimit: true };
  const slow = { id: newRunId({ ...kind, selection }, [], 50), at: 0, pool: '', selection };
  const first = { id: newRunId(kind, [], 20), at: 10, pool: '', selection: 'a' };
  const second = { ...first, id: newRunId(kind, [first], 40), at: 30 };
  expect(comparedRuns([slow, first, second], kind)).toEqual([slow, second]);
});

it('a run of an earlier version counts until one has passed the limit against it', () => {
  const kind = { selection: 'a', selectionOfAll: 'all', hasLimit: true };
  const old = { id: 'a-random-id', at: 0, pool: '', selection: 'all' };
  const next = { id: newRunId(kind, [old], 20), at: 10, pool: '', selection: 'a' };
  expect(comparedRuns([old], kind)).toEqual([old]);
  expect(comparedRuns([old, next], kind)).toEqual([next]);
});
