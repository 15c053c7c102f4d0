import { realpath } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import type { JobView } from '../../../src/api/views/views.ts';
import { formatCommand } from '../../../src/api/wording/format.ts';
import { errorMessage } from '../../../src/base/errors.ts';
import { shorten } from '../../../src/base/text.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { isClientError } from '../../../src/client/http/client-error.ts';
import type { SchedulerOptions } from '../../../src/testing/scheduler.ts';
import { askGit } from '../../../node/client/git.ts';
import { reserveResultsFolder } from '../../../node/client/results-folder.ts';
import { UsageError } from '../../../node/client/usage-error.ts';
import { CoverageMerger } from './coverage/coverage-merger.ts';
import { detectFramework } from './detect-framework.ts';
import { type DispatchContext, dispatchTests, type RunResults } from './dispatch/dispatch-tests.ts';
import { Remarks } from './dispatch/remarks.ts';
import { ReturnedFiles } from './files/returned-files.ts';
import { androidFramework } from './frameworks/android/android.ts';
import type { Framework } from './frameworks/common/framework.ts';
import { EarlierTry, passedTestsOf } from './history/earlier-try.ts';
import { branchInVariables, identifySuite, type SuiteIdentity } from './history/identify-suite.ts';
import { openHistory, type SuiteHistory } from './history/open-history.ts';
import { kindOf } from './history/run-kind.ts';
import { hintsFor, noticesBeforeRun } from './project/differences.ts';
import { findEnclosingJob, withRefOf } from './project/enclosing-job.ts';
import { type LocatedProject, locateProject, type ProjectLocation } from './project/locate-project.ts';
import { findNamedFiles, findProjectFiles, type ProjectFilesRequest } from './project/project-files.ts';
import { RunSecrets } from './project/run-secrets.ts';
import { maskNames, maskReport } from './record/mask-results.ts';
import { asNote } from './record/results-builder.ts';
import { type RunEnd, RunRecorder } from './record/run-recorder.ts';
import { clearReports, type ReportTargets, writeReports } from './reports/write-reports.ts';
import { failedAttempts, nameSome, plainAttemptText, skipReason } from './results/describe-case.ts';
import { compareWithBaseline } from './results/lost-tests.ts';
import { shortestPossibleMs, type RunReport, type TestRunListener } from './results/run-report.ts';
import { runScript, type ScriptOutcome, type ScriptRequest } from './scripts/run-script.ts';
import { readQuarantine } from './settings/quarantine.ts';
import { hasConsent, needsList, type TestRunSettings } from './settings/settings.ts';
import { openClusterSite } from './workers/cluster-site.ts';
import type { CopyWorkspace } from './workers/copy-workspace.ts';
import { openLocalSite } from './workers/local-site.ts';
import type { SiteRequest } from './workers/site-request.ts';
import { type Site, StepFailed, WorkerLost } from './workers/workspace.ts';

export interface TestRunDependencies {
  /** The cluster that runs the tests, or null if they run on this machine, which then also stores the history. */
  readonly client: QuorateClient | null;
  /** The cluster that records a run whose tests run on this machine. It is used only if `client` is null. */
  readonly recordsWith?: QuorateClient | null;
  /** The user's variables. Local workers inherit them, and they determine the branch and the local history's folder. */
  readonly env: NodeJS.ProcessEnv;
  readonly onEvent: TestRunListener;
}

/** A test run that has not started yet. Disposing it removes a results folder that stayed empty. */
export interface TestRun extends AsyncDisposable, SuiteIdentity {
  readonly dependencies: TestRunDependencies;
  readonly settings: TestRunSettings;
  /** The real path of the project. */
  readonly folder: string;
  readonly location: ProjectLocation;
  readonly framework: Framework;
  readonly quarantine: Pick<SchedulerOptions, 'isQuarantined'>;
  readonly targets: ReportTargets;
  /** The job in which the run was started, if any. */
  readonly job: JobView | null;
  readonly secrets: RunSecrets;
  /** The cluster that records the run, or null if it is not recorded. */
  readonly recordsWith: QuorateClient | null;
}

/**
 * Detects the framework and removes the reports of the previous run. It starts no job.
 * @throws UsageError
 */
export async function openTestRun(dependencies: TestRunDependencies, given: TestRunSettings): Promise<TestRun> {
  const { directory, framework: name = null, list = null, split = null, quarantineFile } = given;
  const folder = await realpath(directory);
  const location = await locateProject(folder, dependencies.env, given);
  const settings = withProgramFolders(given, location);
  const { command, env } = location;
  const { entries = [], ...quarantine } = quarantineFile === undefined ? {} : await readQuarantine(quarantineFile);
  const request = {
    command,
    folder,
    name,
    list,
    split,
    splitsOnlyToFilter: given.splitsOnlyToFilter === true,
    patterns: settings.patterns,
    quarantined: entries,
    needsList: needsList(settings),
    hasConsent: hasConsent(settings.workers) && settings.workers.count !== 1,
    hasPools: (settings.poolBy ?? []).length > 0,
    env: { ...env, ...settings.workers.env },
  };
  const framework = await (settings.android ? androidFramework(settings.android, folder) : detectFramework(request));
  const targets = {
    folder: settings.outputFolder ?? join(directory, '.quorate-test'),
    junit: settings.junitFile ?? null,
    allure: settings.allure ?? false,
    checkout: dependencies.env['CI_PROJECT_DIR'],
  };
  await using cleanup = new AsyncDisposableStack();
  cleanup.use(await reserveResultsFolder(targets.folder));
  await clearReports(targets);
  const around = await surroundingsOf(dependencies);
  const envWithRef = withRefOf(around.job, dependencies.env);
  if (around.job?.spec.inputs?.only !== undefined && dependsOnHistory(given)) expectNamedHistory(given, envWithRef);
  const identity = await identifySuite(folder, envWithRef, given);
  const owned = cleanup.move();
  const run = { ...identity, dependencies, settings, folder, location, framework, quarantine, targets };
  return { ...run, ...around, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

function dependsOnHistory({ maxSkipped, history }: TestRunSettings): boolean {
  return maxSkipped !== undefined && history === 'use';
}

/**
 * Refuses a run that would take the name of its history from git. A list of inputs can leave the repository out, and
 * under another name the run would miss the tests that are gone.
 */
function expectNamedHistory({ suite, branch }: TestRunSettings, env: NodeJS.ProcessEnv): void {
  const missing = [...(suite ? [] : ['--suite']), ...(branch || branchInVariables(env) ? [] : ['--branch'])];
  if (missing.length === 0) return;
  throw new UsageError(
    `in a job that lists its inputs, --max-skipped requires ${missing.join(' and ')}`,
    'to compare with earlier runs, use the names that "quorate tests list" shows for them',
  );
}

/**
 * Puts the folders of the command's programs first in a PATH that the user gives to the workers. That PATH must not
 * lead to another program than the command has named.
 */
function withProgramFolders(settings: TestRunSettings, { programFolders }: LocatedProject): TestRunSettings {
  const { env } = settings.workers;
  if (env?.['PATH'] === undefined) return settings;
  const PATH = [...programFolders, env['PATH']].join(delimiter);
  return { ...settings, workers: { ...settings.workers, env: { ...env, PATH } } };
}

/**
 * Finds the enclosing job and its secrets. If that fails, a local run is not recorded, because without the spec of its
 * job it does not know what to mask.
 */
async function surroundingsOf(
  dependencies: TestRunDependencies,
): Promise<Pick<TestRun, 'job' | 'secrets' | 'recordsWith'>> {
  const { client, env, onEvent } = dependencies;
  const recordsWith = client ?? dependencies.recordsWith ?? null;
  try {
    const job = recordsWith && (await findEnclosingJob(recordsWith, env));
    return { job, secrets: new RunSecrets(env, job), recordsWith };
  } catch (error) {
    if (client !== null || !isClientError(error)) throw error;
    onEvent({ kind: 'notice', text: `the test run is not recorded: ${error.message}` });
    return { job: null, secrets: new RunSecrets(env, null), recordsWith: null };
  }
}

/**
 * Runs the tests, writes the reports and records the results in the history and in the cluster.
 * @param signal stops all workers. If the tests were listed by then, the report has the result `interrupted`
 * @throws StepFailed if preparing or listing fails; WorkerLost if no worker could list the tests; the reason
 *   of the signal if it aborts before that; RunCancelled if the run is cancelled through the API before that
 */
export async function runTests(run: TestRun, signal: AbortSignal): Promise<RunReport & Pick<Executed, 'allowsEmpty'>> {
  const { dependencies, settings, suite, branch, targets, secrets } = run;
  const history =
    settings.history === 'use' ? openHistory(dependencies, { suite, branch, project: settings.project }) : null;
  // The history is read while the files are sent, and a failure is thrown where it is awaited.
  history?.catch(() => undefined);
  const coverage = new CoverageMerger();
  await using cleanup = new AsyncDisposableStack();
  const notices = new Set<string>();
  const onEvent: TestRunListener = (given) => {
    // A notice may quote what a script has passed to its framework.
    const event = given.kind === 'notice' ? { ...given, text: secrets.mask(given.text) } : given;
    if (event.kind === 'notice' && notices.has(event.text)) return;
    if (event.kind === 'notice') notices.add(event.text);
    else if (event.kind === 'groupCreated') recorder?.noteGroup(event.group);
    else if (event.kind === 'batchEnded') recorder?.noteResults();
    dependencies.onEvent(event);
  };
  const recorder = recorderOf(run, onEvent);
  const stop = recorder === null ? signal : AbortSignal.any([signal, recorder.cancelled]);
  try {
    const site = new AsyncDisposableStack();
    const observed = { ...run, dependencies: { ...dependencies, onEvent } };
    const { results, isBaseline, allowsEmpty, earlierTry } = await execute(
      observed,
      { coverage, recorder, history },
      cleanup.use(site),
      stop,
    );
    // The site closes meanwhile. The result does not wait for that, which takes long if a node is frozen.
    cleanup.adopt(site.disposeAsync(), (closed) => closed).catch(() => undefined);
    const report = maskReport({ ...results, ...(notices.size > 0 && { notices: [...notices] }) }, secrets);
    const page = await writeReports(report, targets);
    const measured = await coverage.write(targets.folder);
    for (const event of measured) dependencies.onEvent(event);
    // The coverage needs all tests to run.
    if (measured.length === 0) await earlierTry?.write(passedTestsOf(report));
    const end = { ...endOf(report, allowsEmpty), written: { report, folder: targets.folder } };
    const kind = isBaseline ? kindOf(run) : undefined;
    const loadedHistory = await history;
    await Promise.all([loadedHistory?.record(report, kind), recorder?.finish(end)]);
    dependencies.onEvent({ kind: 'finished', report, page });
    return { ...report, allowsEmpty };
  } catch (error) {
    await recorder?.checkCancelled();
    const failure = {
      result: error instanceof StepFailed ? 'failed' : 'incomplete',
      problem: errorMessage(error),
    } as const;
    await recorder?.finish(stop.aborted ? { result: 'interrupted' } : failure);
    throw recorder?.cancelled.aborted ? new RunCancelled() : error;
  }
}

/** The run was cancelled through the API before its tests were listed. */
export class RunCancelled extends Error {}

function recorderOf(run: TestRun, onEvent: TestRunListener): RunRecorder | null {
  const { recordsWith: client, secrets, job, suite, branch, settings, framework } = run;
  if (client === null) return null;
  const command = asNote(formatCommand(settings.command.map((word) => secrets.mask(word))));
  const names = { suite, branch: shorten(branch), ...(command && { command }), framework: shorten(framework.name) };
  const attempt = Number(run.dependencies.env['QUORATE_ATTEMPT']) || undefined;
  const origin = { ...names, project: settings.project, ...(job && { job: job.id, attempt }) };
  return new RunRecorder({ client, secrets, onEvent }, origin);
}

/** Returns the result to record. It is `passed` only if `quorate test` also succeeds. */
function endOf({ result, cases }: RunReport, allowsEmpty: boolean): RunEnd {
  if (result !== 'passed') return { result };
  if (cases.length === 0 && !allowsEmpty) return { result: 'incomplete', problem: 'there are no tests to run' };
  return { result: cases.some(({ verdict }) => verdict === 'notRun') ? 'incomplete' : result };
}

interface Records {
  readonly coverage: CoverageMerger;
  readonly recorder: RunRecorder | null;
  readonly history: Promise<SuiteHistory> | null;
}

interface Executed {
  readonly results: RunReport;
  /** Whether the next run is compared with this one, to find tests that are then skipped or gone. */
  readonly isBaseline: boolean;
  /** Whether the run passes without tests. */
  readonly allowsEmpty: boolean;
  /** Where the passed tests are recorded for the next try of the job, or null if that must run all. */
  readonly earlierTry: EarlierTry | null;
}

async function execute(
  run: TestRun,
  { coverage, recorder, history }: Records,
  cleanup: AsyncDisposableStack,
  signal: AbortSignal,
): Promise<Executed> {
  const { dependencies, settings, framework, suite, branch } = run;
  const startedAt = new Date().toISOString();
  const began = performance.now();
  const now = (): number => Math.round(performance.now() - began);
  const project = projectRequestOf(run, signal);
  const files = settings.android ? findNamedFiles(project) : await findProjectFiles(project);
  const notify = (texts: readonly string[]): void =>
    texts.forEach((text) => dependencies.onEvent({ kind: 'notice', text }));
  const explain = (error: unknown): never => {
    if (error instanceof StepFailed || error instanceof WorkerLost)
      notify(hintsFor(project, files, error instanceof StepFailed ? error.output : error.message));
    throw error;
  };
  notify([...(settings.notices ?? []), ...(framework.notices ?? []), ...noticesBeforeRun(project, files)]);
  const wanted = siteRequestOf(run, { ...project, files, cleanup });
  const site = await openSite(run, wanted).catch(explain);
  let earlierTry = await earlierTryOf(run, wanted, site);
  const remarks = new Remarks();
  let isEmptyAsConfigured = false;
  let hasFilterMissed = false;
  const returned = new ReturnedFiles({
    root: run.location.root,
    results: run.targets.folder,
    secrets: [...(settings.workers.secrets ?? []), ...run.secrets.names],
  });
  const context: DispatchContext = {
    settings,
    quarantine: run.quarantine,
    secrets: run.secrets,
    history: (await history)?.samplesOf ?? (() => []),
    passedEarlier: await earlierTry?.read(),
    coverage,
    files: returned,
    remarks,
    now,
    onEvent: dependencies.onEvent,
    onScheduled: () => recorder?.noteResults(),
    onFinalCheck: () => (earlierTry = null),
    onAllFiltered() {
      // Only the Marathonfile's filters may leave a run empty, because a mistake in `--filter` must not pass.
      isEmptyAsConfigured = settings.marathonFilters !== undefined && settings.patterns === undefined;
      hasFilterMissed = (settings.patterns?.filter.length ?? 0) > 0;
      if (isEmptyAsConfigured) notify(['no test has run, because the filters of the Marathonfile leave none']);
    },
  };
  const onResults = (results: RunResults): void => recorder?.noteResults(results);
  const request = { framework, cwd: files.cwd, site, cleanup, onResults };
  const { results: scheduled, frameworks } = await dispatch(context, request, signal).catch(explain);
  await recorder?.checkCancelled();
  notify([...(await returned.finish()), ...remarks.notices()]);
  if (scheduled.conclusion() === 'passed') notify(quarantineNotices(scheduled));
  const isBaseline = !signal.aborted && checkLostTests(run, scheduled, await history);
  const report = scheduled.report();
  const failures = report.cases
    .filter(({ verdict }) => verdict === 'failed')
    .map((one) => plainAttemptText(failedAttempts(one)[0]).details);
  const skips = report.cases.filter(({ verdict }) => verdict === 'skipped').map(skipReason);
  notify(hintsFor(project, files, [...failures, ...skips].join('\n')));
  if (settings.android && skips.length > 0 && skips.length === report.cases.length)
    notify(['no test has run, because the runner has skipped or left out all of them; the report has the reasons']);
  const results: RunReport = {
    suite,
    branch,
    command: settings.command,
    framework: [...new Set(frameworks.map(({ name }) => name))].join('+'),
    startedAt,
    totalMs: now(),
    lowerBoundMs: shortestPossibleMs(report),
    result: signal.aborted ? 'interrupted' : scheduled.conclusion(),
    ...report,
    ...(remarks.all().length > 0 && { remarks: remarks.all() }),
  };
  const passesEmptyAlone = !hasFilterMissed && frameworks.every((one) => one.configured?.().allowsEmpty);
  const allowsEmpty = settings.allowEmpty === true || isEmptyAsConfigured || passesEmptyAlone;
  return { results, isBaseline, allowsEmpty, earlierTry };
}

async function dispatch(
  context: DispatchContext,
  request: Omit<ScriptRequest, 'script'>,
  signal: AbortSignal,
): Promise<ScriptOutcome> {
  const { framework, site, onResults } = request;
  if (framework.script !== undefined) return await runScript(context, { ...request, script: framework.script }, signal);
  const results = await dispatchTests({ ...context, onScheduled: onResults }, framework, site, signal);
  return { results, frameworks: [framework] };
}

function quarantineNotices(results: RunResults): readonly string[] {
  const ids = results.unconfirmedQuarantines().map(({ id }) => id);
  if (ids.length === 0) return [];
  return [
    `${nameSome(ids)} cannot run without the quarantined cases, so these could hide an error that is not reported`,
  ];
}

/**
 * Reports the tests that ran last time and not now, and fails the run if it exceeds `--max-skipped`.
 * @returns whether the run can be the baseline of the next. A run that exceeds the limit cannot, because repeating it
 * would then pass
 */
function checkLostTests(run: TestRun, results: RunResults, history: SuiteHistory | null): boolean {
  const report = results.report();
  // The cases of a test that has not run are unknown, so the run cannot be compared.
  if (report.cases.some(({ verdict }) => verdict === 'notRun')) return false;
  // A failed script may have ended before it reached some of its tests, so it cannot be compared either.
  if (run.framework.script !== undefined && results.conclusion() === 'failed') return false;
  // The history has the names with their secrets masked, so the current names are masked for the comparison.
  const cases = report.cases.map((one) => maskNames(one, run.secrets));
  const limit = run.settings.maxSkipped ?? Infinity;
  const { notices, excess } = compareWithBaseline(
    { ...report, cases },
    history?.baselineOf(kindOf(run)) ?? null,
    limit,
  );
  for (const text of notices) run.dependencies.onEvent({ kind: 'notice', text });
  if (excess !== null) results.fail({ pool: report.tests[0]?.pool ?? '' }, excess);
  return excess === null;
}

function projectRequestOf(run: TestRun, signal: AbortSignal): ProjectFilesRequest {
  const { location, folder, framework, settings, dependencies } = run;
  const site = dependencies.client === null ? 'local' : 'cluster';
  const jobSecrets = run.job !== null || dependencies.env['QUORATE_JOB_ID'] ? run.secrets : undefined;
  return {
    ...location,
    folder,
    site,
    framework,
    workers: settings.workers,
    results: run.targets.folder,
    jobSecrets,
    signal,
  };
}

function siteRequestOf(run: TestRun, given: ProjectFilesRequest & Pick<SiteRequest, 'files' | 'cleanup'>): SiteRequest {
  const { suite, framework, job, secrets } = run;
  const { project, poolBy = [], usesSerial } = run.settings;
  const needsOne = framework.isOneTest === true && framework.script === undefined;
  const count = run.settings.workers.count ?? (needsOne && poolBy.length === 0 ? 1 : undefined);
  const workers = { ...run.settings.workers, count };
  const { onEvent } = run.dependencies;
  return {
    ...given,
    suite,
    framework,
    project,
    poolBy,
    usesSerial,
    workers,
    job,
    dependsOnHistory: dependsOnHistory(run.settings),
    secrets,
    onEvent,
  };
}

function openSite({ dependencies: { client }, targets }: TestRun, request: SiteRequest): Promise<Site<CopyWorkspace>> {
  return client === null ? openLocalSite(request, join(targets.folder, '.prepared')) : openClusterSite(client, request);
}

/** Returns null unless the run may leave out what has passed, because nothing but the verdict depends on those tests. */
async function earlierTryOf(run: TestRun, request: SiteRequest, { contents, pools }: Site): Promise<EarlierTry | null> {
  const { client, env } = run.dependencies;
  const { script, updatesFiles, device } = run.framework;
  if (client === null || contents === undefined || !EarlierTry.isInCiJob(env)) return null;
  const isRepeated = run.settings.strategies.repetition !== undefined;
  if (script?.hasOtherSteps || updatesFiles || device || isRepeated || request.poolBy.length + pools.length > 1)
    return null;
  // A project may derive its version from its tags.
  const tags = await askGit(run.folder, ['for-each-ref', 'refs/tags']);
  return new EarlierTry(client, request, [kindOf(run).selection, run.settings.split, contents, tags]);
}
