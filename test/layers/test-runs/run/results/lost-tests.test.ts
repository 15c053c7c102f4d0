import { expect, it } from 'vitest';
import { compareWithBaseline } from '../../../../../layers/test-runs/run/results/lost-tests.ts';
import type { Report } from '../../../../../src/testing/report.ts';

/** Each letter is a case. */
const casesOf = (letters: string) =>
  letters.split('').map((name) => ({ suite: 'suite', name, pool: '', test: name, verdict: 'passed' }));

it.each([
  { same: 'ab', others: '', now: 'ac', fails: false, what: 'a test is renamed' },
  { same: 'ab', others: 'b', now: 'ac', fails: false, what: 'a test that two lists have is renamed' },
  { same: 'ab', others: 'c', now: 'ac', fails: false, what: 'another list has already seen a rename' },
  { same: null, others: 'ab', now: 'abc', fails: false, what: 'a new list has more tests' },
  { same: null, others: 'ab', now: 'ac', fails: true, what: 'a new list has other tests' },
  { same: 'a', others: 'abc', now: 'ab', fails: true, what: 'a test that only another list has seen is deleted' },
  { same: 'ab', others: 'a', now: 'a', fails: true, what: 'a test outside of another list is deleted' },
])('--max-skipped 0 fails: $fails, if $what', ({ same, others, now, fails }) => {
  const report = { cases: casesOf(now), tests: [] } as unknown as Report;
  const baseline = {
    ofSameList: same === null ? null : casesOf(same),
    ofOtherLists: casesOf(others),
    branch: 'own',
  } as const;
  expect(compareWithBaseline(report, baseline, 0).excess !== null).toBe(fails);
});
