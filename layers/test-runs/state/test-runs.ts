import type { JobId } from '../../../src/base/ids.ts';
import { nameKey } from '../../../src/content/content-name.ts';
import type { ChangeSet } from '../../../src/state/index.ts';
import { taintWithAncestors } from '../../../src/state/layer.ts';
import { asLost, nameOfResults, type TestRunRecord } from '../rules/test-run.ts';
import { TestRunTables } from './tables.ts';

/** Stores a run, and keeps the list of its job's open runs up to date. */
export function putTestRun(changes: ChangeSet, run: TestRunRecord): void {
  changes.put(changes.state.of(TestRunTables).testRuns, run.id, run);
  noteAtJob(changes, run);
}

/** Stores a run that may have ended. Without a verdict, its job is not reused, because its script may go on regardless. */
export function putAdvancedRun(changes: ChangeSet, run: TestRunRecord): void {
  putTestRun(changes, run);
  const job = run.job === null ? undefined : changes.state.jobs.get(run.job.id);
  const lacksVerdict = run.state !== 'running' && run.state !== 'passed' && run.state !== 'failed';
  if (lacksVerdict && job?.plan.project === run.project) taintWithAncestors(changes, job);
}

/** Removes a run and releases its results. */
export function removeTestRun(changes: ChangeSet, run: TestRunRecord): void {
  const { state } = changes;
  changes.put(state.of(TestRunTables).testRuns, run.id, null);
  if (run.results !== null) changes.put(state.names, nameKey(nameOfResults(run)), null);
  noteAtJob(changes, { ...run, isOpen: false });
}

/** Handles a run that has reached its `dueTimeOf`: a running one is marked as lost, and any other is removed. */
export function expireTestRun(changes: ChangeSet, id: string): void {
  const run = changes.state.of(TestRunTables).testRuns.get(id);
  if (run?.state === 'running') putAdvancedRun(changes, asLost(run, 'its program stopped reporting', changes.now.at));
  else if (run !== undefined) removeTestRun(changes, run);
}

/** Closes the open test runs of a job whose attempt has ended. Those that were still running become lost. */
export function closeTestRunsOf(changes: ChangeSet, job: JobId): void {
  const { testRuns, openTestRuns } = changes.state.of(TestRunTables);
  for (const id of openTestRuns.get(job)?.ids ?? []) {
    const run = testRuns.get(id);
    if (run === undefined) continue;
    putTestRun(changes, { ...asLost(run, 'its job ended before it had a result', changes.now.at), isOpen: false });
  }
}

function noteAtJob(changes: ChangeSet, { id, job, isOpen }: TestRunRecord): void {
  if (job === null) return;
  const { openTestRuns } = changes.state.of(TestRunTables);
  const known = openTestRuns.get(job.id)?.ids ?? [];
  if (known.includes(id) === isOpen) return;
  const ids = isOpen ? [...known, id] : known.filter((other) => other !== id);
  changes.put(openTestRuns, job.id, ids.length === 0 ? null : { ids });
}
