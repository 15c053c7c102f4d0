import { formatCount } from '../../../../src/api/wording/format.ts';
import { fewBatches, shortBatches } from '../../../../src/testing/batching.ts';
import { Scheduler, type SchedulerOptions } from '../../../../src/testing/scheduler.ts';
import { type History, qualifiedName, type Test } from '../../../../src/testing/test.ts';
import type { Configured, Framework } from '../frameworks/common/framework.ts';
import { type PassedTests, reusing } from '../history/earlier-try.ts';
import type { RunSecrets } from '../project/run-secrets.ts';
import type { TestRunListener } from '../results/run-report.ts';
import type { TestRunSettings } from '../settings/settings.ts';
import type { Site } from '../workers/workspace.ts';
import { Dispatcher } from './dispatcher.ts';
import { Steps, type StepsOptions } from './steps.ts';

/** What the tests of a run share, whichever framework runs them. */
export interface DispatchContext extends Pick<StepsOptions, 'files' | 'remarks' | 'coverage'> {
  readonly secrets: RunSecrets;
  readonly settings: TestRunSettings;
  readonly quarantine: Pick<SchedulerOptions, 'isQuarantined'>;
  readonly history: History;
  /** The tests that have passed in an earlier try of the CI job, and need not run. */
  readonly passedEarlier?: PassedTests | undefined;
  /** Returns the milliseconds since the start of the run. */
  readonly now: () => number;
  readonly onEvent: TestRunListener;
  /** Called if a final check needs something from each test, so that none of them can be left out next time. */
  readonly onFinalCheck?: () => void;
  /** Called if the suite has tests, but the filters leave none. */
  readonly onAllFiltered?: () => void;
  /** Called when the tests are listed. The results grow from then on. */
  readonly onScheduled: (scheduler: Scheduler) => void;
}

/** The results of a run, which may consist of several frameworks. */
export type RunResults = Pick<
  Scheduler,
  'report' | 'decided' | 'open' | 'conclusion' | 'fail' | 'unconfirmedQuarantines'
>;

/** Returns the `Steps` that run this framework with the settings of the run. */
export function createSteps(context: DispatchContext, framework: Framework): Steps {
  const { settings } = context;
  const { setup, device } = settings.workers;
  return new Steps(framework, { ...context, ...settings, setup, device });
}

/**
 * Lists the tests of one framework, and runs them on the workers of a site.
 * @throws the same errors as `Dispatcher.run`
 */
export async function dispatchTests(
  context: DispatchContext,
  given: Framework,
  site: Site,
  signal: AbortSignal,
): Promise<Scheduler> {
  const { now, onEvent, passedEarlier } = context;
  const onReused = (tests: number): void => {
    const text = `reusing the results of ${formatCount(tests, 'test')} that passed in an earlier try of this job`;
    onEvent({ kind: 'notice', text });
  };
  // A script always runs, because it decides what the results of its frameworks mean.
  const framework = passedEarlier?.size && !given.script ? reusing(given, passedEarlier, onReused) : given;
  const steps = createSteps(context, framework);
  const schedule = (listed: readonly Test[]): Scheduler => {
    const started = createScheduler(context, framework, { listed, site, maxFailures: steps.maxFailures });
    context.onScheduled(started);
    return started;
  };
  const scheduler = await new Dispatcher({ site, steps, schedule, now, onEvent }).run(signal);
  if (steps.checksAllBatches()) context.onFinalCheck?.();
  if (scheduler.hasStopped() && scheduler.open() > 0) {
    const text = `the run has stopped, because the command asks for that after ${formatCount(steps.maxFailures, 'failure')}`;
    onEvent({ kind: 'notice', text });
  }
  return scheduler;
}

/**
 * Notifies the user that filters and the quarantine do not apply to the single cases of a command that is not split.
 * @param what names the command in the notices
 */
export function warnOfUnsplitCommand({ settings, onEvent }: DispatchContext, what: string): void {
  if (settings.quarantineFile !== undefined) {
    const text = `the quarantine does not apply to single cases of ${what}; skip those, or quarantine the whole command`;
    onEvent({ kind: 'notice', text });
  }
  if (settings.filter !== undefined)
    onEvent({
      kind: 'notice',
      text: `filters do not apply to ${what}; select tests with the arguments of the command`,
    });
}

interface Listed {
  readonly listed: readonly Test[];
  readonly site: Site;
  readonly maxFailures: number;
}

function createScheduler(context: DispatchContext, framework: Framework, given: Listed): Scheduler {
  const { settings, quarantine, history, onEvent } = context;
  const { listed, site, maxFailures } = given;
  const { name, startupMs, batchTests = Infinity, claimsUnits = false } = framework;
  const configured = framework.configured?.() ?? {};
  const sharesProcess = framework.sharesProcess === true || configured.sharesProcess === true;
  // A single worker runs all tests in one process, as the framework does.
  const isOneBatch = sharesProcess && settings.workers.count === 1 && settings.split === undefined;
  for (const text of configured.notices ?? []) onEvent({ kind: 'notice', text });
  // A command that runs as a single test may contain the selected tests, so the filters do not remove it.
  const isWhole = (framework.isOneTest ?? configured.isOneTest) === true;
  if (isWhole && framework.script === undefined) warnOfUnsplitCommand(context, 'it');
  const tests = isWhole ? listed : applyFilters(settings, listed, configured);
  if (listed.length > 0 && tests.length === 0) context.onAllFiltered?.();
  const scheduler = new Scheduler({
    ...(configured.hasCostlyStart && { batching: fewBatches() }),
    ...(maxFailures < Infinity && { batching: shortBatches() }),
    ...(isOneBatch && { batching: (queue) => queue }),
    ...settings.strategies,
    ...(configured.forbidsRetries && { retries: 0 }),
    ...quarantine,
    tests,
    pools: site.pools,
    startupMs: configured.startupMs ?? startupMs,
    batchTests,
    sharesProcess,
    claimsUnits,
    excusesBatches: false,
    runsUnreached: framework.endsAtCrash !== true,
    // The scripts of other workers may wait for the first one, or never reach these tests.
    awaitsStartingWorkers: site.mainSlot === undefined,
    hasFinalCheck: framework.conclude !== undefined,
    history,
    maxFailures,
    onUncompleted(cases, { machine }) {
      for (const one of cases)
        onEvent({
          kind: 'notice',
          text: `${qualifiedName(one)} had no result on ${machine}, and runs again: ${one.message}`,
        });
    },
  });
  onEvent({
    kind: 'listed',
    framework: configured.isOneTest ? 'command' : name,
    tests,
    pools: site.pools,
    workers: site.slots.length,
  });
  return scheduler;
}

function applyFilters(settings: TestRunSettings, listed: readonly Test[], configured: Configured): readonly Test[] {
  const { filter, isExcluded } = settings;
  if (filter === undefined) return listed;
  const undecided = new Set(configured.filteredLater);
  const candidates = listed.filter((test) => undecided.has(test.id) && !isExcluded?.(test));
  return [...new Set([...filter(listed), ...candidates])];
}
