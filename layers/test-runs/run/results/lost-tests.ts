import { formatCount } from '../../../../src/api/wording/format.ts';
import type { CaseReport, Report } from '../../../../src/testing/report.ts';
import { caseTitle, nameSome } from './describe-case.ts';

/** Identifies a case across runs. */
export type CaseName = Pick<CaseReport, 'suite' | 'name' | 'pool' | 'outside'>;

/** The cases that the runs with which a run is compared have not skipped. */
export interface Baseline {
  /** The cases of the run that had the same list of inputs as this one, or no list either. Null without such a run. */
  readonly ofSameList: readonly CaseName[] | null;
  readonly ofOtherLists: readonly CaseName[];
  readonly branch: 'own' | 'other';
}

interface Comparison {
  readonly notices: readonly string[];
  /** Why the run exceeds `--max-skipped`, or null if it does not. */
  readonly excess: string | null;
}

/** How the cases of a run differ from those that ran last time. The lists hold their titles. */
interface LostTests {
  readonly skipped: readonly string[];
  readonly gone: readonly string[];
}

const OTHER_LIST =
  'an earlier run had other files, because of a list of inputs; if jobs are meant to have other tests, give each its own --suite';

/** Names the tests that ran in earlier runs and not in this one, and applies `--max-skipped`. */
export function compareWithBaseline(report: Report, baseline: Baseline | null, limit: number): Comparison {
  if (baseline === null) return { notices: [], excess: checkSkipLimit(report.cases, 0, limit) };
  const { ofSameList, ofOtherLists, branch } = baseline;
  const own = ofSameList ?? [];
  const others = [...new Map(ofOtherLists.map((one) => [caseTitle(one), one])).values()];
  const ownTitles = new Set(own.map(caseTitle));
  const all = [...own, ...others.filter((one) => !ownTitles.has(caseTitle(one)))];
  const notices = describeLostTests(findLostTests(all, report), branch);
  // Tests that only another branch has do not count as gone, because they may be newer than the current branch.
  if (branch === 'other') return { notices, excess: checkSkipLimit(report.cases, 0, limit) };
  // An added case makes up for one that is gone, so that renaming a test fails no run. Only a run with the same list
  // shows that a case is new, and was not merely outside of a list.
  const fewerThanOwn = findLostTests(own, report).gone.length - countAdded(own, report);
  const newForOthers = ofSameList === null ? 0 : countAdded(all, report);
  const fewerThanOthers = findLostTests(others, report).gone.length - newForOthers;
  const excess = checkSkipLimit(report.cases, Math.max(fewerThanOwn, fewerThanOthers, 0), limit);
  const mayBeIntended = excess !== null && fewerThanOthers > Math.max(fewerThanOwn, 0);
  return { notices: mayBeIntended ? [...notices, OTHER_LIST] : notices, excess };
}

/** Returns the number of cases that have run now, and are not among the earlier ones. */
function countAdded(ranBefore: readonly CaseName[], { cases }: Report): number {
  const known = new Set(ranBefore.map(caseTitle));
  const hasRun = ({ test, verdict, outside }: CaseReport): boolean =>
    test !== null && verdict !== 'skipped' && !outside;
  return cases.filter((one) => hasRun(one) && !known.has(caseTitle(one))).length;
}

/**
 * Compares a run with earlier ones.
 * @param ranBefore the cases that those have not skipped
 */
function findLostTests(ranBefore: readonly CaseName[], { cases, tests }: Report): LostTests {
  // A failed import or hook is reported as a case, which disappears when it is repaired. So such a case does not
  // count as gone while its suite or file remains.
  const remaining = new Set([
    ...tests.flatMap(({ test }) => [test.id, test.suite, test.group]),
    ...cases.map(({ suite }) => suite),
  ]);
  const isRepaired = ({ outside, suite, name }: CaseName): boolean =>
    outside === true && (remaining.has(suite) || remaining.has(name));
  const ofTests = cases.filter(({ test }) => test !== null);
  const verdicts = new Map(ofTests.map((one) => [caseTitle(one), one.verdict]));
  const known = new Set(ranBefore.map(caseTitle));
  return {
    skipped: [...known].filter((title) => verdicts.get(title) === 'skipped'),
    gone: ranBefore.filter((one) => !verdicts.has(caseTitle(one)) && !isRepaired(one)).map(caseTitle),
  };
}

/** Returns one notice for the tests that are now skipped and one for those that are gone, if there are any. */
function describeLostTests({ skipped, gone }: LostTests, lastBranch: Baseline['branch']): readonly string[] {
  const when = lastBranch === 'own' ? 'last time' : 'on another branch';
  const describe = (titles: readonly string[], state: string): readonly string[] => {
    if (titles.length === 0) return [];
    const verb = titles.length === 1 ? 'is' : 'are';
    return [`${formatCount(titles.length, 'test')} that ran ${when} ${verb} now ${state}: ${nameSome(titles)}`];
  };
  return [...describe(skipped, 'skipped'), ...describe(gone, 'gone')];
}

/**
 * Returns why a run exceeds `--max-skipped`, or null.
 * @param fewer the number of tests that are gone without replacement
 */
function checkSkipLimit(cases: readonly CaseReport[], fewer: number, limit: number): string | null {
  const skipped = cases.filter(({ verdict }) => verdict === 'skipped').length;
  if (skipped + fewer <= limit) return null;
  const facts = [`${formatCount(skipped, 'test')} skipped`];
  if (fewer > 0) facts.push(`${fewer} gone without replacement`);
  const next = fewer > 0 ? '; if tests were removed on purpose, run once with a higher limit' : '';
  return `${facts.join(' and ')}, but --max-skipped allows ${limit}${next}`;
}
