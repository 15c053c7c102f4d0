import type { BatchOutcome } from './batch-outcome.ts';
import type { TaskMember } from './task.ts';
import { type CaseResult, qualifiedName, type Test, type TestResult } from './test.ts';
import { hasFailure, isWhollyQuarantined, judge, numberRepeated, type VerdictRules } from './verdicts.ts';

/** Updates `evidence` of a unit's tests from the outcome of a batch. Call it before their results are recorded. */
export function noteEvidence(
  members: readonly TaskMember[],
  resultOf: (member: TaskMember) => TestResult | undefined,
  { end, hasFailed, mayHideError }: BatchOutcome,
): void {
  const hasOmitted = members.some(({ omitted }) => omitted.length > 0);
  for (const member of members) {
    const result = resultOf(member);
    if (result === undefined || member.evidence === 'omittedTooMuch') continue;
    const doubt = result.mayHideError ?? ((hasFailed ?? end !== 'exited') && mayHideError);
    if (hasOmitted && !hasFailure(result) && lacksCases(result, member.runs)) member.evidence = 'omittedTooMuch';
    else if (!doubt || (doubt === 'inUnit' && !hasFailure(result))) member.evidence = 'complete';
  }
}

/**
 * Returns the tests that share a process with quarantined cases, and were not seen to pass without them. The exit code
 * that the quarantined cases explain could then have a second cause.
 */
export function unconfirmedMembers(members: readonly TaskMember[], rules: VerdictRules): readonly TaskMember[] {
  const hasQuarantined = ({ test, runs }: TaskMember): boolean =>
    runs.some(hasFailure) && judge(test, '', runs, rules).some(({ verdict }) => verdict === 'quarantined');
  const quarantinedUnits = new Set(members.filter(hasQuarantined).map(unitOf));
  // Leaving out a quarantined case also leaves out its namesakes in the other tests of its unit.
  const hasLostCases = (member: TaskMember): boolean =>
    member.evidence === 'omittedTooMuch' &&
    quarantinedUnits.has(unitOf(member)) &&
    !isWhollyQuarantined(member.test, rules);
  return members.filter((member) => hasLostCases(member) || isQuarantineUnconfirmed(member, rules));
}

/**
 * Returns whether a test has quarantined cases, and its other cases were not seen to pass in a process without a
 * failure.
 */
function isQuarantineUnconfirmed({ test, runs, evidence }: TaskMember, rules: VerdictRules): boolean {
  if (evidence === 'complete' || !runs.some(hasFailure) || isWhollyQuarantined(test, rules)) return false;
  const cases = judge(test, '', runs, rules);
  return (test.name === null || cases.length > 1) && cases.some(({ verdict }) => verdict === 'quarantined');
}

/**
 * Returns the tests whose cases look flaky, although no attempt has passed. That happens if two cases cannot both pass,
 * as when they race for a port. Tests count together if they have the same unit and group. A shared hook makes all
 * tests of its unit count together.
 */
export function failingInTurns(members: readonly TaskMember[], rules: VerdictRules): readonly Test[] {
  const retried = members.filter(
    ({ test, runs }) => runs.length > 1 && runs.some(hasFailure) && !isWhollyQuarantined(test, rules),
  );
  const hasSharedHook = ({ runs }: TaskMember): boolean =>
    runs.some(({ cases }) => cases.some(({ isShared }) => isShared));
  const joined = new Set(retried.filter(hasSharedHook).map(unitOf));
  const related = Map.groupBy(retried, (member) =>
    joined.has(unitOf(member)) ? unitOf(member) : `${unitOf(member)}\n${member.test.group}`,
  );
  return [...related.values()].flatMap((some) => {
    const failures = some.map((member) => ({ test: member.test, ...flakyFailuresOf(member, rules) }));
    const failedBatches = new Set(failures.flatMap(({ failed }) => failed));
    const hasPassed = failures.some(({ passed }) => passed.some((batch) => !failedBatches.has(batch)));
    return hasPassed ? [] : failures.flatMap(({ test, failed }) => (failed.length > 0 ? test : []));
  });
}

/**
 * Returns the batches in which a flaky case of a test has passed, and those in which one without a quarantine has
 * failed or was skipped.
 */
function flakyFailuresOf(
  { test, runs }: TaskMember,
  rules: VerdictRules,
): Readonly<Record<'passed' | 'failed', number[]>> {
  const flaky = judge(test, '', runs, rules).filter(({ verdict }) => verdict === 'flaky');
  const names = new Set(flaky.map(qualifiedName));
  const counts = (one: CaseResult): boolean =>
    one.status !== 'passed' && names.has(qualifiedName(one)) && !rules.isQuarantined(test, one);
  return {
    passed: flaky.flatMap(({ attempts }) =>
      attempts.flatMap(({ status, batch }) => (status === 'passed' ? batch : [])),
    ),
    failed: runs.filter(({ cases }) => numberRepeated(cases).some(counts)).map(({ batch }) => batch),
  };
}

/**
 * Returns whether a result has fewer passed cases than an earlier result, ignoring cases that have failed before. The
 * cases are counted and not compared, because names may differ in each run. A case named like its suite is ignored,
 * because Node reports an empty file in that way.
 */
function lacksCases(result: TestResult, earlier: readonly TestResult[]): boolean {
  const namesIn = ({ cases }: TestResult, status: 'passed' | 'failed'): readonly string[] =>
    numberRepeated(cases).flatMap((testCase) =>
      testCase.status === status && testCase.name !== testCase.suite ? testCase.name : [],
    );
  const failed = new Set(earlier.flatMap((run) => namesIn(run, 'failed')));
  const count = (run: TestResult): number => namesIn(run, 'passed').filter((name) => !failed.has(name)).length;
  return earlier.some((run) => count(run) > count(result));
}

function unitOf({ test }: TaskMember): string {
  return test.unit ?? test.id;
}
