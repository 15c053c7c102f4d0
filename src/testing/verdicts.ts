import type { CaseReport, Verdict } from './report.ts';
import type { Strategies } from './strategies.ts';
import { type CaseResult, qualifiedName, type Test, type TestResult } from './test.ts';

/** The result of a test, with the index of the batch that ran it. */
export interface RecordedRun extends TestResult {
  readonly batch: number;
}

export interface VerdictRules extends Pick<Strategies, 'passes'> {
  readonly isQuarantined: (
    test: Test,
    testCase: Pick<CaseResult, 'suite' | 'name' | 'execution' | 'pattern' | 'isShared'>,
  ) => boolean;
}

/** Returns whether the quarantine covers the whole test, and not only some of its cases. */
export function isWhollyQuarantined(test: Test, { isQuarantined }: VerdictRules): boolean {
  return isQuarantined(test, { suite: test.suite, name: test.id });
}

/** Returns each case of a test once, with its verdict and its attempts from all runs. */
export function judge(
  test: Test,
  pool: string,
  runs: readonly RecordedRun[],
  rules: VerdictRules,
): readonly CaseReport[] {
  const common = { test: test.id, pool };
  if (runs.length === 0)
    return [{ ...common, suite: test.suite, name: test.name ?? test.id, verdict: 'notRun', attempts: [] }];
  const isExcusable = (one: CaseResult): boolean => one.status === 'failed' && rules.isQuarantined(test, one);
  const byName = runs.map((run) => ({
    run,
    cases: new Map(
      numberRepeated(namedAsBefore(run.cases, runs[0]?.cases ?? [], isExcusable)).map((testCase) => [
        qualifiedName(testCase),
        testCase,
      ]),
    ),
  }));
  // If a crash hides the other cases of a file, only the quarantine of the whole file excuses it.
  const hidesCases = test.name === null && runs.every(({ cases }) => cases.every(({ outside }) => outside));
  const all = new Map(byName.flatMap(({ cases }) => [...cases]));
  const judged = Array.from(all, ([key, testCase]): CaseReport => {
    // Failed cases may have hidden a failure outside of them, which appears only in a later run. So an earlier run with
    // cases that a recheck can omit must not count as a pass. A shared hook may have been hidden by any other test.
    const first = byName.findIndex(({ cases }) => cases.has(key));
    const mayHaveHidden = ({ cases }: RecordedRun): boolean =>
      testCase.isShared ?? cases.some(({ pattern }) => pattern);
    const relevant = byName.filter(({ run }, index) => index >= first || !mayHaveHidden(run));
    const attempts = relevant.flatMap(({ run, cases }) => attemptIn(test, run, cases.get(key), testCase));
    const verdict = verdictOf(attempts, rules.passes);
    const { suite, name, file, selector, outside } = testCase;
    const owner = ownerOf(testCase, test);
    const isExcused =
      verdict === 'failed' && rules.isQuarantined(owner, hidesCases ? { ...testCase, name: test.id } : testCase);
    return {
      ...common,
      suite,
      name,
      ...(file !== undefined && { file }),
      ...(selector !== undefined && { selector }),
      ...(outside && { outside }),
      verdict: isExcused ? 'quarantined' : verdict,
      attempts,
    };
  });
  const isSummary = (report: CaseReport): boolean =>
    byName.some(({ cases }) => cases.get(qualifiedName(report))?.isSummary === true);
  const verdicts = new Set(judged.filter((report) => !isSummary(report)).map(({ verdict }) => verdict));
  return judged.filter((report) => !isSummary(report) || !verdicts.has(report.verdict));
}

/** Returns the test whose quarantine excuses a case. That is usually the test that reports the case. */
function ownerOf({ suite, name, origin, outside }: CaseResult, test: Test): Test {
  if (origin !== undefined) return { id: origin, group: origin, suite, name: null };
  // A failure of a whole suite, such as a package that does not compile, is not that of the test that reports it.
  const isOfSuite = outside && name === test.suite && test.name !== null && test.name !== name;
  return isOfSuite ? { ...test, id: name, name: null } : test;
}

/**
 * Gives renamed cases the names that they had before, because a case whose name differs in each run would count once
 * for each. A case is recognised by its position, but only if its status and its quarantine are the same, so that no
 * other case can excuse its failure.
 */
function namedAsBefore(
  cases: readonly CaseResult[],
  before: readonly CaseResult[],
  isExcusable: (one: CaseResult) => boolean,
): readonly CaseResult[] {
  if (cases === before || cases.length !== before.length) return cases;
  const common = new Set(cases.map(qualifiedName)).intersection(new Set(before.map(qualifiedName)));
  return cases.map((current, index) => {
    const old = before[index] ?? current;
    const isRenamed = [current, old].every((either) => !either.outside && !common.has(qualifiedName(either)));
    return isRenamed &&
      old.suite === current.suite &&
      old.status === current.status &&
      isExcusable(old) === isExcusable(current)
      ? { ...current, name: old.name }
      : current;
  });
}

/**
 * Returns the attempt of a case in one run, or none if the run did not have it. A failure outside of the cases counts
 * as passed in a run that has reached the cases and reports no such failure.
 */
function attemptIn(
  test: Test,
  { batch, cases }: RecordedRun,
  found: CaseResult | undefined,
  { outside, execution, isSummary }: CaseResult,
): CaseReport['attempts'] {
  if (found === undefined) {
    // A crash or a hang belongs to no particular Java execution, so only a build that reached its end can excuse it.
    const comparable = cases.filter((other) =>
      execution === undefined ? isSummary || !other.isPartial : other.execution === execution,
    );
    // A test with a random parameter has another name in each run, and so has not been repeated.
    const hasReached = outside && comparable.some(({ name }) => name.includes(test.name ?? ''));
    return hasReached && !cases.some((other) => other.outside) ? [{ status: 'passed', ms: 0, batch }] : [];
  }
  const { status, ms, message, output, attachments } = found;
  return [
    { status, ms, batch, ...(message && { message }), ...(output && { output }), ...(attachments && { attachments }) },
  ];
}

function verdictOf(attempts: CaseReport['attempts'], passes: Strategies['passes']): Verdict {
  const hasPassed = attempts.some(({ status }) => status === 'passed');
  if (attempts.some(({ status }) => status === 'failed')) return hasPassed && passes === 'any' ? 'flaky' : 'failed';
  return hasPassed ? 'passed' : 'skipped';
}

export function hasFailure({ cases }: TestResult): boolean {
  return cases.some(({ status }) => status === 'failed');
}

/** Numbers repeated names. The second case with a name becomes `name (2)`, so that it is not mistaken for a retry. */
export function numberRepeated<Case extends Pick<CaseResult, 'suite' | 'name'>>(
  cases: readonly Case[],
): readonly Case[] {
  const taken = new Set(cases.map(qualifiedName));
  const counts = new Map<string, number>();
  return cases.map((testCase) => {
    const key = qualifiedName(testCase);
    let count = (counts.get(key) ?? 0) + 1;
    while (count > 1 && taken.has(`${key} (${count})`)) count += 1;
    counts.set(key, count);
    return count === 1 ? testCase : { ...testCase, name: `${testCase.name} (${count})` };
  });
}
