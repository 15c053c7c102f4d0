import {
  type ChecksOf,
  eachOf,
  isAnyGroupId,
  isAnyJobId,
  isCount,
  isId,
  isKeyPart,
  isName,
  isPositive,
  listOf,
  oneOf,
  optional,
  orNull,
  shape,
  textUpTo,
} from '../../../src/base/checks.ts';
import type { GroupId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type Refusal, refuse } from '../../../src/base/refusal.ts';
import { nameKey } from '../../../src/content/content-name.ts';
import {
  defineLogCommand,
  DONE,
  type JobCaller,
  ONLY_OWN_CHILDREN_REFUSAL,
  ownerOfGroup,
  permitOwnGroup,
  permitWithAccess,
  refuseNamesOverLimits,
} from '../../../src/state/layer.ts';
import {
  nameOfResults,
  NO_PROGRESS,
  type StoredResults,
  TEST_RUN_RESULTS,
  type TestRunOrigin,
  type TestRunProgress,
  type TestRunRecord,
  type TestRunResult,
  VERDICTS,
} from '../rules/test-run.ts';
import {
  type ChangeSet,
  type ClusterState,
  type CommandResult,
  isLive,
  type KeptByCommand,
  limitOf,
  type NewName,
} from '../../../src/state/index.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import { compareTestRuns, TestRunTables } from './tables.ts';
import { putAdvancedRun, removeTestRun } from './test-runs.ts';

/** An update of a test run. A `group` or `results` of null keeps the previous one. */
export interface TestRunProgressUpdate extends TestRunProgress {
  /** The result that ends the run, or null if the run continues. */
  readonly result: TestRunResult | null;
}

const isText = textUpTo(LIMITS.testRunTextLength);
const isOrigin = shape({
  project: isKeyPart,
  key: isName,
  suite: isName,
  branch: orNull(isName),
  command: orNull(isText),
  framework: orNull(isName),
  job: orNull(shape({ id: isAnyJobId, attempt: isCount })),
  pipeline: orNull(isAnyGroupId),
  durationMs: optional(isCount),
} satisfies ChecksOf<TestRunOrigin>);
const isResults = shape({
  digest: isName,
  bytes: isCount,
  reports: listOf(LIMITS.testRunReports, isName),
} satisfies ChecksOf<StoredResults>);
const isProgress = shape({
  result: oneOf(null, ...TEST_RUN_RESULTS),
  group: orNull(isAnyGroupId),
  counts: shape(eachOf(VERDICTS, isCount)),
  openTests: orNull(isCount),
  results: orNull(isResults),
  problem: orNull(isText),
} satisfies ChecksOf<TestRunProgressUpdate>);

const RULE = { feature: 'testRuns', scope: 'jobs:write', system: 'mayNot' } as const;

export const createTestRun = defineLogCommand({
  kind: 'createTestRun',
  fields: { id: isKeyPart, origin: isOrigin, progress: orNull(isProgress) },
  ...RULE,
  projectsOf: (_, { origin }) => [origin.project],
  permitJob: (state, caller, command) =>
    permitTestWorkers(state, caller, command) ??
    ((command.origin.job?.id ?? caller.job.id) === caller.job.id
      ? null
      : refuse('forbidden', 'job: a job can record a test run only in its own name', 'job')),
  audit: ({ id }) => ({ action: 'createTestRun', kind: 'testRun', objects: [id], effect: 'createOnly' }),
  keeps: ({ id, origin, progress }) => keptResults({ id, project: origin.project }, progress),
  addsHistory: () => true,
  apply(changes, { id, origin, progress }, by): CommandResult {
    const { state, now } = changes;
    const known = testRunWithKey(state, origin);
    if (known !== undefined) return refuseOtherOrigin(known, origin) ?? { ok: true, existed: true };
    if (state.of(TestRunTables).testRuns.has(id)) return refuse('conflict', 'the id is already in use');
    const { project, key, suite, branch, command, framework, job, pipeline, durationMs } = origin;
    const run: TestRunRecord = {
      id,
      project,
      key,
      suite,
      branch,
      command,
      framework,
      pipeline,
      ...(durationMs !== undefined && { durationMs }),
      ...stayWithPipeline(state, origin),
      ...NO_PROGRESS,
      job: job && { id: job.id, attempt: job.attempt },
      owner: by.id,
      state: 'running',
      isOpen: true,
      sequence: 0,
      cancelledBy: null,
      createdAt: now.at,
      changedAt: now.at,
      finishedAt: null,
    };
    const first = progress ?? { ...NO_PROGRESS, result: null };
    const refusal = refuseProgress(state, run, first) ?? (first.result === null ? refuseEndedJob(state, run) : null);
    if (refusal !== null) return refusal;
    makeRoom(changes);
    return recordProgress(changes, run, first);
  },
  repeat: (state, { id, origin }) => {
    const known = testRunWithKey(state, origin);
    return known === undefined ? null : (refuseOtherOrigin(known, origin) ?? { ok: true, existed: known.id !== id });
  },
});

export const updateTestRun = defineLogCommand({
  kind: 'updateTestRun',
  fields: { id: isId, sequence: isPositive, progress: isProgress },
  ...RULE,
  projectsOf: projectsOfRun,
  permitJob: permitTestWorkers,
  keeps: ({ id, progress }, state) => keptResults(state.of(TestRunTables).testRuns.get(id), progress),
  apply(changes, { id, sequence, progress }, caller): CommandResult {
    const run = changes.state.of(TestRunTables).testRuns.get(id);
    if (run === undefined) return unknownRun(id);
    if (sequence <= run.sequence) return DONE;
    if (run.owner !== caller.id) return refuse('forbidden', 'this test run is recorded by another principal');
    if (!run.isOpen) return refuse('alreadyFinal', `the test run has already ended as ${run.state}`);
    return refuseProgress(changes.state, run, progress) ?? recordProgress(changes, { ...run, sequence }, progress);
  },
});

export const cancelTestRun = defineLogCommand({
  kind: 'cancelTestRun',
  fields: { id: isId },
  ...RULE,
  projectsOf: projectsOfRun,
  permitJob: (state, caller, { id }) =>
    permitWithAccess(state, caller) ??
    (state.of(TestRunTables).testRuns.get(id)?.owner === caller.id ? null : ONLY_OWN_CHILDREN_REFUSAL),
  audit: ({ id }) => ({ action: 'cancelTestRun', kind: 'testRun', objects: [id] }),
  apply(changes, { id }, { id: by }) {
    const run = changes.state.of(TestRunTables).testRuns.get(id);
    if (run === undefined) return unknownRun(id);
    if (run.cancelledBy !== null) return DONE;
    if (!run.isOpen) return refuse('alreadyFinal', `the test run has already ended as ${run.state}`);
    const { at } = changes.now;
    putAdvancedRun(changes, {
      ...run,
      state: 'interrupted',
      problem: null,
      cancelledBy: by,
      changedAt: at,
      finishedAt: at,
    });
    cancelTestWorkers(changes, run.group, by);
    return DONE;
  },
});

/**
 * Checks that a job may record a run with this group. Cancelling a run cancels its group, so a job can name only a
 * group that it may cancel.
 */
function permitTestWorkers(
  state: ClusterState,
  caller: JobCaller,
  { progress }: { readonly progress: TestRunProgressUpdate | null },
): Refusal | null {
  const group = progress?.group ?? null;
  return permitWithAccess(state, caller) ?? (group === null ? null : permitOwnGroup(state, caller, group));
}

export function testRunWithKey(
  state: ClusterState,
  { project, key }: Pick<TestRunOrigin, 'project' | 'key'>,
): TestRunRecord | undefined {
  return state
    .of(TestRunTables)
    .testRuns.by.key.of(key)
    .from()
    .find((run) => run.project === project);
}

/** Returns the content name under which a command keeps the results of a run, or null if it has no results. */
function keptResults(
  run: Pick<TestRunRecord, 'id' | 'project'> | undefined,
  progress: TestRunProgressUpdate | null,
): KeptByCommand | null {
  const name = run === undefined ? null : nameResults(run, progress?.results ?? null);
  return name === null ? null : { kind: 'names', set: [name], deleted: [] };
}

/**
 * Returns how long a run of a pipeline must stay. The page of a pipeline shows the test reports of its jobs, so they
 * must not expire first.
 */
function stayWithPipeline(state: ClusterState, { pipeline: id }: TestRunOrigin): Pick<TestRunRecord, 'keptUntil'> {
  const pipeline = id === null ? undefined : ownerOfGroup(state, id);
  if (pipeline === undefined || !clusterHas(state, 'testRunsStayWithPipeline')) return {};
  return { keptUntil: pipeline.expiresAt };
}

function refuseOtherOrigin(known: TestRunOrigin, given: TestRunOrigin): Refusal | null {
  const names = ['suite', 'branch', 'command', 'framework'] as const;
  if (names.every((name) => known[name] === given[name]) && known.job?.id === given.job?.id) return null;
  return refuse('conflict', 'key: another test run of the project has this key', 'key');
}

/** Refuses an open run whose attempt is not running, because an open run must end with the attempt that started it. */
function refuseEndedJob({ jobs }: ClusterState, { job: started }: TestRunRecord): Refusal | null {
  if (started === null) return null;
  const job = jobs.get(started.id);
  if (job !== undefined && isLive(job) && job.current.attempt === started.attempt) return null;
  return refuse('alreadyFinal', 'job: this attempt is not running, so its test run needs a result', 'job');
}

function refuseProgress(
  state: ClusterState,
  run: TestRunRecord,
  { group, results }: TestRunProgressUpdate,
): Refusal | null {
  if (group !== null && group !== run.group && state.groups.get(group)?.project !== run.project) {
    return refuse('unknownGroup', `the project of the test run has no group with the id ${group}`, 'group');
  }
  const name = nameResults(run, results);
  return name === null ? null : refuseNamesOverLimits(state, [name], []);
}

function recordProgress(changes: ChangeSet, run: TestRunRecord, progress: TestRunProgressUpdate): CommandResult {
  const { state, now } = changes;
  const { result, counts, openTests, results, problem } = progress;
  const name = nameResults(run, results);
  if (name !== null) {
    const times = { createdAt: run.createdAt, changedAt: now.at, usedAt: now.at };
    changes.put(state.names, nameKey(name), { ...name, owner: run.owner, ...times });
  }
  const group = progress.group ?? run.group;
  const end =
    run.cancelledBy === null && ({ state: result ?? 'running', finishedAt: result === null ? null : now.at } as const);
  const latest = { group, counts, openTests, results: results ?? run.results, problem };
  putAdvancedRun(changes, { ...run, ...latest, ...end, isOpen: result === null, changedAt: now.at });
  if (run.cancelledBy !== null && group !== run.group) cancelTestWorkers(changes, group, run.cancelledBy);
  return DONE;
}

function nameResults(run: Pick<TestRunRecord, 'id' | 'project'>, results: StoredResults | null): NewName | null {
  if (results === null) return null;
  const { digest, bytes } = results;
  return { ...nameOfResults(run), digest, content: 'tree', parts: [], bytes, attributes: {}, ttlMs: null };
}

function cancelTestWorkers(changes: ChangeSet, id: GroupId | null, by: string): void {
  const group = id === null ? undefined : changes.state.groups.get(id);
  if (group !== undefined && group.state !== 'finished') changes.cancelGroup(group, by);
}

/**
 * Removes one run if the table is full: the least recently changed run of the project that has the most. A running run
 * is chosen only if that project has no other.
 */
function makeRoom(changes: ChangeSet): void {
  const { holdings } = changes.state;
  const { testRuns } = changes.state.of(TestRunTables);
  if (testRuns.size < limitOf(changes.state, 'recordedTestRuns')) return;
  const surplus = holdings.recordedTestRuns.surplus(testRuns.size - 1);
  const [first] = surplus
    .holders()
    .flatMap((holder) => testRuns.by.leaving.of(holder).from().next().value ?? [])
    .sort(compareTestRuns);
  if (first !== undefined) removeTestRun(changes, first);
}

function projectsOfRun(state: ClusterState, { id }: { readonly id: string }): readonly string[] {
  const run = state.of(TestRunTables).testRuns.get(id);
  return run === undefined ? [] : [run.project];
}

function unknownRun(id: string): Refusal {
  return refuse('notFound', `no test run has the id ${id}`);
}
