import { expect, it } from 'vitest';
import { BranchHistory, caseKey } from '../../../../../layers/test-runs/run/history/branch-history.ts';
import { buildSegment } from '../../../../../layers/test-runs/run/history/segment.ts';

/** Returns which of these runs is compared with the last. Each is written as its list, and the name of its job if it has one. */
function baselineAmong(written: readonly string[]): string | undefined {
  const kinds = written.map((text) => {
    const [selection = '', selectionInJob] = text.split(' in ');
    return { selection, ...(selectionInJob && { selectionInJob }) };
  });
  const segments = kinds.slice(0, -1).map((kind, at) => {
    const sample = { run: { id: `${at}`, at, pool: '', ...kind }, at, ms: 1, passed: true };
    return buildSegment([[caseKey({ suite: 'run', name: written[at]! }), [sample]]]);
  });
  return new BranchHistory(segments).baselineOf({ ...kinds.at(-1)!, selectionOfAll: 'all' })?.cases[0]?.name;
}

it.each([
  [['all in one', 'all in two', 'all in one'], 'all in two'],
  [['all in one', 'all', 'all in one'], 'all'],
  [['all in one', 'a in two', 'all in one'], 'all in one'],
  [['ab in one', 'a in two', 'a in one'], 'ab in one'],
  [['a in one', 'all in two', 'all in one'], 'a in one'],
  [['a in one', 'a in renamed'], 'a in one'],
  [['all', 'a in one'], 'all'],
  [['all', 'all in one', 'a in two'], undefined],
  [['all', 'a'], undefined],
])('the last run of %j is compared with %s', (runs, expected) => {
  expect(baselineAmong(runs)).toBe(expected);
});
