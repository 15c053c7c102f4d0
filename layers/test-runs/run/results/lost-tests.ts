import { formatCount } from '../../../../src/api/wording/format.ts';
import type { CaseReport, Report } from '../../../../src/testing/report.ts';
import { caseTitle, nameSome } from './describe-case.ts';

/** Identifies a case across runs. */
export type CaseName = Pick<CaseReport, 'suite' | 'name' | 'pool' | 'outside'>;

/** An earlier run with which a run is compared. */
export interface LastRun {
  /** The cases that it has not skipped. */
  readonly cases: readonly CaseName[];
  /** Whether its list of inputs differs, which includes that only one of the two runs has a list. */
  readonly hasOtherList: boolean;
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
  /** The number of cases that ran now, and did not last time. */
  readonly added: number;
}

const OTHER_LIST =
  'the last run had other files, because of a list of inputs, so new tests make up for none that are gone';

/** Names the tests that ran in earlier runs and not in this one, and applies `--max-skipped` to each comparison. */
export function compareWithLastRuns(report: Report, lastRuns: readonly LastRun[], limit: number): Comparison {
  const notices: string[] = [];
  let mostMissing = 0;
  for (const { cases, hasOtherList, branch } of lastRuns) {
    const lost = findLostTests(cases, report);
    notices.push(...describeLostTests(lost, branch));
    // Tests that only another branch has do not count as gone, because they may be newer than the current branch.
    if (branch === 'other' || lost.gone.length === 0) continue;
    if (hasOtherList && lost.gone.length > limit) notices.push(OTHER_LIST);
    // An added case makes up for one that is gone, so that renaming a test fails no run. After a change of the list, it
    // may merely have been outside of the earlier one.
    mostMissing = Math.max(mostMissing, lost.gone.length - (hasOtherList ? 0 : lost.added));
  }
  return { notices, excess: checkSkipLimit(report.cases, mostMissing, limit) };
}

/**
 * Compares a run with the previous one.
 * @param ranBefore the cases that the previous run has not skipped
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
  const isNew = (one: CaseReport): boolean => one.verdict !== 'skipped' && !one.outside && !known.has(caseTitle(one));
  return {
    skipped: [...known].filter((title) => verdicts.get(title) === 'skipped'),
    gone: ranBefore.filter((one) => !verdicts.has(caseTitle(one)) && !isRepaired(one)).map(caseTitle),
    added: ofTests.filter(isNew).length,
  };
}

/** Returns one notice for the tests that are now skipped and one for those that are gone, if there are any. */
function describeLostTests({ skipped, gone }: LostTests, lastBranch: LastRun['branch']): readonly string[] {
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
