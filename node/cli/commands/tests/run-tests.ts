import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { isClientError } from '../../../../src/client/http/client-error.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { Scheduler, type SchedulerOptions } from '../../../../src/testing/scheduler.ts';
import type { Test } from '../../../../src/testing/test.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { formatCount } from '../../../client/format.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import type { QuietOption } from '../../flags/options.ts';
import { errorFormat, printReport } from '../../terminal/report-error.ts';
import { reserveResultsFolder } from '../../../client/results-folder.ts';
import { chooseCluster, type PlaceOptions } from './choose-cluster.ts';
import { Dispatcher } from '../../../test-runs/dispatch/dispatcher.ts';
import { detectFramework } from '../../../test-runs/frameworks/detect-framework.ts';
import type { Framework } from '../../../test-runs/frameworks/common/framework.ts';
import { identifySuite } from '../../../test-runs/history/identify-suite.ts';
import { openHistory, type SuiteHistory } from '../../../test-runs/history/open-history.ts';
import { lowerBoundOf } from '../../../test-runs/lower-bound.ts';
import { readQuarantine } from '../../../test-runs/settings/quarantine.ts';
import { readSettings, type SettingOptions } from './read-settings.ts';
import { CoverageMerger } from '../../../test-runs/coverage/coverage-merger.ts';
import { clearReports, jsonOf, type ReportTargets, writeReports } from '../../../test-runs/reports/write-reports.ts';
import type { RunReport } from '../../../test-runs/results/run-report.ts';
import type { Settings } from '../../../test-runs/settings/settings.ts';
import { Steps } from '../../../test-runs/dispatch/steps.ts';
import { TerminalReport } from './terminal-report.ts';
import { openClusterSite } from '../../../test-runs/workers/cluster-site.ts';
import { openLocalSite } from '../../../test-runs/workers/local-site.ts';
import type { WorkerOptions } from '../../../test-runs/workers/site-request.ts';
import { StepFailed, WorkerLost } from '../../../test-runs/workers/workspace.ts';

export interface TestOptions extends PlaceOptions, QuietOption, SettingOptions, WorkerOptions {
  readonly directory?: string;
  readonly framework?: string;
  readonly list?: string;
  readonly split?: 'file' | 'test';
  readonly allowEmpty?: true;
  readonly setup?: string;
  readonly junit?: string;
  readonly allure?: true;
  readonly quarantine?: string;
  readonly branch?: string;
  readonly history?: false;
}

/** A run whose flags and files were read. */
interface Run extends Pick<RunReport, 'suite' | 'branch' | 'command'> {
  readonly context: CommandContext;
  readonly options: TestOptions;
  readonly folder: string;
  readonly settings: Settings;
  readonly framework: Framework;
  readonly client: QuorateClient | null;
  readonly history: SuiteHistory | null;
  readonly quarantine: Pick<SchedulerOptions, 'isQuarantined'>;
  readonly targets: ReportTargets;
  readonly coverage: CoverageMerger;
}

export async function runTests(
  context: CommandContext,
  [command]: readonly [command: readonly string[]],
  options: TestOptions,
): Promise<number> {
  await using cleanup = new AsyncDisposableStack();
  const run = await openRun(context, command, options, cleanup);
  using terminal = new TerminalReport(context, options);
  const fail = (what: string, code: string, exitCode: number, next: string | null = null): Promise<number> =>
    printReport(context.stderr, { what, code, exitCode, next }, errorFormat(options));
  const work = async (signal: AbortSignal): Promise<number> => {
    try {
      // The reports are written before the site is closed, which takes long if a node is frozen.
      await using siteCleanup = new AsyncDisposableStack();
      const report = await execute(run, terminal, signal, siteCleanup);
      await publish(run, terminal, report);
      if (report.cases.length > 0 || options.allowEmpty) return exitCodeOf(report, run.settings);
      return await fail('there are no tests to run', 'noTests', EXIT.none, 'if that is expected, add --allow-empty');
    } catch (error) {
      if (error instanceof WorkerLost) return fail(error.message, 'noWorkers', EXIT.unreachable);
      if (!(error instanceof StepFailed)) throw error;
      terminal.output(error.output);
      return fail(options.json ? `${error.message}\n${error.output}` : error.message, 'stepFailed', EXIT.failed);
    }
  };
  return await untilInterrupted(context, work, async (exitCode) => exitCode);
}

async function openRun(
  context: CommandContext,
  command: readonly string[],
  options: TestOptions,
  cleanup: AsyncDisposableStack,
): Promise<Run> {
  const { directory = '.', framework: name = null, list = null, project } = options;
  const folder = await realpath(directory);
  const settings = await readSettings(context, options);
  const quarantine =
    options.quarantine === undefined ? {} : { isQuarantined: await readQuarantine(options.quarantine) };
  const [framework, identity, client] = await Promise.all([
    detectFramework({ command, folder, name, list, split: options.split ?? settings.split ?? null }),
    identifySuite(folder, context.env, { suite: settings.suite, branch: options.branch }),
    chooseCluster(context, options),
  ]);
  const targets = {
    folder: settings.outputFolder ?? join(directory, '.quorate-test'),
    junit: options.junit ?? null,
    allure: options.allure ?? false,
  };
  cleanup.use(await reserveResultsFolder(targets.folder));
  await clearReports(targets);
  const history = options.history === false ? null : await openHistory(context, client, { ...identity, project });
  return {
    ...identity,
    context,
    options,
    command,
    folder,
    settings,
    framework,
    client,
    history,
    quarantine,
    targets,
    coverage: new CoverageMerger(),
  };
}

async function execute(
  run: Run,
  terminal: TerminalReport,
  signal: AbortSignal,
  cleanup: AsyncDisposableStack,
): Promise<RunReport> {
  const { context, client, options, settings, framework, suite, branch, command } = run;
  const [startedAt, began] = [new Date().toISOString(), performance.now()];
  const now = (): number => Math.round(performance.now() - began);
  const notice = (text: string): void => terminal.notice(text);
  const request = { ...run, poolBy: settings.poolBy ?? [], cleanup, signal, notice };
  const site = await (client === null
    ? openLocalSite(context, request, join(run.targets.folder, '.prepared'))
    : openClusterSite(context, client, request));
  const schedule = (listed: readonly Test[]): Scheduler => {
    const scheduler = schedulerOf(run, listed, site.pools);
    notice(
      `${framework.name}: ${formatCount(scheduler.open(), 'test')} to run on ${client === null ? 'this machine' : 'the cluster'}`,
    );
    terminal.begin(scheduler.open());
    return scheduler;
  };
  const steps = new Steps(framework, run.coverage, { ...settings, setup: options.setup, device: options.device });
  const scheduler = await new Dispatcher({
    site,
    steps,
    schedule,
    now,
    notice,
    onBatch: terminal.batch.bind(terminal),
  }).run(signal);
  const report = scheduler.report();
  const result = signal.aborted ? 'interrupted' : scheduler.conclusion();
  return {
    suite,
    branch,
    command,
    framework: framework.name,
    startedAt,
    totalMs: now(),
    lowerBoundMs: lowerBoundOf(report),
    result,
    ...report,
  };
}

function schedulerOf(
  { settings, framework, history, quarantine }: Run,
  listed: readonly Test[],
  pools: readonly string[],
): Scheduler {
  const { startupMs, batchTests = Infinity } = framework;
  const tests = settings.filter?.(listed) ?? listed;
  return new Scheduler({
    ...settings.strategies,
    ...quarantine,
    tests,
    pools,
    startupMs,
    batchTests,
    history: (test) => history?.samplesOf(test) ?? [],
  });
}

/** Coverage and history do not decide the result of a build. */
async function publish(
  { context, options, targets, coverage, history }: Run,
  terminal: TerminalReport,
  report: RunReport,
): Promise<void> {
  const page = await writeReports(report, targets);
  for (const note of await coverage.write(targets.folder)) terminal.notice(note);
  await history?.record(report).catch((error: unknown) => {
    if (!isClientError(error) && !(error instanceof Error && 'code' in error)) throw error;
    terminal.notice(`the history was not stored: ${error.message}`);
  });
  if (options.json) await context.stdout.json(jsonOf(report));
  if (report.cases.length > 0) terminal.summary(report, page);
}

function exitCodeOf({ result, cases }: RunReport, { ignoreFailures }: Settings): number {
  if (result === 'failed' && !ignoreFailures) return EXIT.failed;
  return result === 'incomplete' || cases.some(({ verdict }) => verdict === 'notRun') ? EXIT.unreachable : EXIT.done;
}
