import { formatCount } from '../../../../src/api/wording/format.ts';
import type { CaseReport, Report } from '../../../../src/testing/report.ts';
import { caseTitle, nameSome } from './describe-case.ts';

/** Identifies a case across runs. */
export type CaseName = Pick<CaseReport, 'suite' | 'name' | 'pool' | 'outside'>;

/** How the cases of a run differ from those that ran last time. The lists hold their titles. */
export interface LostTests {
  readonly skipped: readonly string[];
  readonly gone: readonly string[];
  /** The number of cases that ran now, and did not last time. */
  readonly added: number;
}

/**
 * Compares a run with the previous one.
 * @param ranBefore the cases that the previous run has not skipped
 */
export function findLostTests(ranBefore: readonly CaseName[], { cases, tests }: Report): LostTests {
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
export function describeLostTests({ skipped, gone }: LostTests, lastBranch: 'own' | 'other'): readonly string[] {
  const when = lastBranch === 'own' ? 'last time' : 'on another branch';
  const describe = (titles: readonly string[], state: string): readonly string[] => {
    if (titles.length === 0) return [];
    const verb = titles.length === 1 ? 'is' : 'are';
    return [`${formatCount(titles.length, 'test')} that ran ${when} ${verb} now ${state}: ${nameSome(titles)}`];
  };
  return [...describe(skipped, 'skipped'), ...describe(gone, 'gone')];
}

/**
 * Applies `--max-skipped`. Each added case makes up for one that is gone, so that renaming a test fails no run.
 * @returns why the run fails, or null
 */
export function checkSkipLimit(cases: readonly CaseReport[], { gone, added }: LostTests, limit: number): string | null {
  const skipped = cases.filter(({ verdict }) => verdict === 'skipped').length;
  const fewer = Math.max(gone.length - added, 0);
  if (skipped + fewer <= limit) return null;
  const facts = [`${formatCount(skipped, 'test')} skipped`];
  if (fewer > 0) facts.push(`${fewer} gone without replacement`);
  const next = fewer > 0 ? '; if tests were removed on purpose, run once with a higher limit' : '';
  return `${facts.join(' and ')}, but --max-skipped allows ${limit}${next}`;
}
