import type { BatchEnd } from './report.ts';
import type { TaskMember, Task } from './task.ts';
import type { Attachment, BatchResults, CaseResult, Test, TestResult } from './test.ts';
import { hasFailure } from './verdicts.ts';

/** The note on a failure that occurs only together with the test's neighbours: the other tests of its batch. */
export const NEEDS_NEIGHBOURS = 'it passes alone, but not with the other tests of its batch';

/** How a batch has ended, with the results that its framework reported. */
export interface BatchOutcome extends BatchResults {
  readonly end: BatchEnd;
  /** What the command printed. It is shown for a test that has no result. */
  readonly output?: string;
  /** Files that are also shown for a test that has no result. */
  readonly diagnostics?: readonly Attachment[] | undefined;
  /** Files of the batch that belong to no case. */
  readonly attachments?: readonly Attachment[];
  /**
   * Set if the command failed or hung. It is absent if only the report is missing, or if the batch as a whole took too
   * long, because neither says anything about the tests without a result.
   */
  readonly hasFailed?: true;
}

/**
 * Returns the results of a task's tests. A test that has ended the batch, by a crash or a hang, gets a failed result.
 * @param batch the number of tasks in the batch, and how long it took
 * @returns null if the task has to run again, because some tests lack a result and none has failed
 */
export function resultsOf(
  { members }: Task,
  outcome: BatchOutcome,
  batch: { readonly tasks: number; readonly ms: number },
): ReadonlyMap<TaskMember, TestResult> | null {
  const { end, results, unfinished, hasFailed } = outcome;
  const found = new Map(members.flatMap((member) => mapEntry(member, results.get(member.test.id))));
  const missing = members.filter((member) => !found.has(member));
  if (missing.length === 0) return found;
  if (end === 'lost') return null;
  if (end === 'stopped') return found.size > 0 ? found : null;
  const running = missing.filter(({ test }) => test.id === unfinished?.test);
  // The framework has stopped at a failure, as with `--bail`, so the tests without a result are not blamed.
  if (end === 'exited' && hasFailed && running.length === 0 && found.values().some(hasFailure)) return found;
  const isOnlyUnreported = end === 'exited' && !hasFailed;
  const withoutEvidence = isOnlyUnreported ? missing : missing.slice(0, 1);
  const suspects = running.length > 0 ? running : withoutEvidence;
  // In a batch of several tasks, a test is blamed only if it is known to have been running when the command failed.
  const provenCauses = hasFailed ? running : [];
  const causes = batch.tasks === 1 ? suspects : provenCauses;
  for (const member of causes) found.set(member, blame(member.test, outcome, batch.ms / causes.length));
  return found.values().some(hasFailure) ? found : null;
}

/** Adds a note to each failure of a result that it occurs only together with the other tests of its batch. */
export function withNoteOnNeighbours(result: TestResult): TestResult {
  const note = (testCase: CaseResult): CaseResult => {
    if (testCase.status !== 'failed') return testCase;
    return { ...testCase, message: `${testCase.message ?? 'it failed'} (${NEEDS_NEIGHBOURS})` };
  };
  return { ...result, cases: result.cases.map(note) };
}

function mapEntry(member: TaskMember, result: TestResult | undefined): readonly (readonly [TaskMember, TestResult])[] {
  return result === undefined ? [] : [[member, result]];
}

/** Makes up a failed result for a test that has none, with the time that the reported results do not account for. */
function blame(
  test: Test,
  { end, unfinished, problem, results, output = '', diagnostics }: BatchOutcome,
  batchMs: number,
): TestResult {
  const ms = Math.max(
    results.values().reduce((rest, other) => rest - other.ms, batchMs),
    0,
  );
  const message = problem ?? (end === 'timedOut' ? 'it did not end in time' : 'the command reported no result for it');
  const name = (unfinished?.test === test.id ? unfinished.name : undefined) ?? test.name ?? test.id;
  const files = diagnostics && { attachments: diagnostics };
  return { ms, cases: [{ suite: test.suite, name, status: 'failed', ms, message, output, ...files, outside: true }] };
}
