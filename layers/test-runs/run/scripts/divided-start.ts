import { randomUUID } from 'node:crypto';
import { posix } from 'node:path';
import type { CaseReport } from '../../../../src/testing/report.ts';
import type { Scheduler } from '../../../../src/testing/scheduler.ts';
import type { Test } from '../../../../src/testing/test.ts';
import { type DispatchContext, dispatchTests } from '../dispatch/dispatch-tests.ts';
import { isToolCachePath } from '../files/returned-files.ts';
import { asOneUnit } from '../frameworks/common/as-one-unit.ts';
import type { Framework } from '../frameworks/common/framework.ts';
import { ListingFailed, NotDivided } from '../frameworks/common/not-divided.ts';
import { IN_BATCH_OUTPUT } from '../frameworks/javascript/playwright.ts';
import { PROJECT } from '../project/project-files.ts';
import type { TestRunListener } from '../results/run-report.ts';
import { copyCommands, isInScope } from '../workers/listing.ts';
import {
  type FinishedStep,
  type Site,
  StepFailed,
  withMethods,
  WorkerLost,
  type Workspace,
} from '../workers/workspace.ts';
import type { Entering, InterceptedScript } from './intercepted-script.ts';
import { type Label, filtersFor, labelled, withBothLabels } from './labels.ts';
import { mayRunBesideOthers, type FrameworkStart } from './start.ts';

const HIGHEST_EXIT_CODE = 255;

/** The files from which pytest learns which tests to repeat. Without them, it runs all. */
const LAST_FAILED = /\.pytest_cache\/v\/cache\/(?:lastfailed|stepwise)$/;

/** What each run of pytest writes by itself. Tests can use the other files of its cache. */
const PYTHON_CACHES = /(?:^|\/)(?:__pycache__(?:\/|$)|\.pytest_cache(?:\/[^/]+|\/v\/cache(?:\/.*)?)?$)/;

/** The raw data of coverage tools. Unlike other files for which `isToolCachePath` holds, later steps read it. */
const RAW_COVERAGE = /(?:^|\/)(?:\.coverage|\.nyc_output\/)|\.(?:gcda|profraw)$/;

/** The folders that no report shows, but into which tests may write what a later step publishes. */
const GENERATED_DOCUMENTS =
  /(?:^|\/)(?:build\/docs|target\/(?:generated-(?!(?:test-)?sources\/)[\w-]+|(?:\w+\/)?apidocs))\//;

/**
 * The error for a start without tests. The framework then runs by itself, because it must say whether having no tests
 * is a failure.
 */
export class NoTests extends NotDivided {
  constructor() {
    super('it has no tests');
  }
}

export interface DividedStartOptions {
  /** The start as the first worker has reported it. */
  readonly start: FrameworkStart;
  readonly framework: Framework;
  /**
   * Where the tests run. `inPlace` means in one batch on the first worker, so that the script finds what they leave.
   */
  readonly placement: 'divided' | 'inPlace';
  /** See `FrameworkRequest.runsAll`. */
  readonly runsAll: boolean;
  /** Whether the script ends with this start. */
  readonly isLast: boolean;
  /** Set if the tests have a verdict already, and run again only for the sake of what they leave. */
  readonly isRepeated?: true;
  readonly label: Label;
  /** The folder of the start, relative to that of the script. */
  readonly folder: string;
}

/** A file that the steps of a start have changed. */
interface Change {
  /** The script whose worker has the complete file, or null if no worker has. */
  readonly owner: InterceptedScript | null;
  /** Whether the file is a report of all batches, and not what a test has left. */
  readonly isReport: boolean;
}

/** The tests of one start of a framework. They run like those of a command that names the framework directly. */
export class DividedStart implements Entering {
  readonly start: FrameworkStart;
  readonly framework: Framework;
  readonly label: Label;
  readonly isInPlace: boolean;
  readonly runsAll: boolean;
  readonly isLast: boolean;
  /** The folder of the project in which changed files are attributed to these tests. */
  readonly scope: string;
  /** The script in whose place the latest step has run. */
  lastScript: InterceptedScript | null = null;
  /** The scheduler of the tests, which is null until they are listed. */
  scheduler: Scheduler | null = null;
  /** How many workers can have a share of the tests. */
  units = 1;
  hasFailure = false;
  /** Whether no worker except the first may run these tests. */
  needsFirstWorker: boolean;
  /** The start as each worker that has run these tests has reported it. */
  readonly reported: FrameworkStart[] = [];
  /** A path that has changed during the tests, and that their next run has found in that state. */
  unrestored: string | undefined;
  readonly haveTestsRun = (): boolean => this.#haveTestsRun;
  readonly onUnrestored = (paths: readonly string[]): void => {
    const readsFailures = this.framework.installed?.includes('.pytest_cache') === true;
    const matters = (path: string): boolean => (LAST_FAILED.test(path) ? readsFailures : !PYTHON_CACHES.test(path));
    this.unrestored ??= paths.find(matters);
  };
  readonly #options: DividedStartOptions;
  #haveTestsRun = false;
  #lacksTests = false;
  #highestExitCode = 1;
  /** Whether the latest batch in place has left out tests or cases, as a recheck does, and whether it has failed. */
  #lastBatch = { isPartial: false, hasFailed: false };
  /** The files that the tests have changed, by their paths in the project. */
  readonly #changes = new Map<string, Change>();
  /** The workspaces of the scripts, which stay open so that their changes can be undone. */
  readonly #entered = new Map<InterceptedScript, Workspace>();

  constructor(options: DividedStartOptions) {
    this.#options = options;
    this.start = options.start;
    this.framework = options.framework;
    this.isInPlace = options.placement === 'inPlace';
    this.runsAll = options.runsAll;
    this.isLast = options.isLast;
    this.label = options.label;
    this.scope = scopeOf(options.start);
    this.needsFirstWorker = this.isInPlace;
  }

  /** Returns the same tests, to be run again in their place. */
  inPlace(start: FrameworkStart): DividedStart {
    return new DividedStart({ ...this.#options, start, placement: 'inPlace', isRepeated: true });
  }

  /**
   * Lists and runs the tests.
   * @param context its `onScheduled` is called when `scheduler` and `units` are known
   * @throws NotDivided if the framework must run its tests itself
   * @throws the reason of the signal, if that aborts
   */
  async run(context: DispatchContext, site: Site, signal: AbortSignal): Promise<Scheduler> {
    const { settings, quarantine, coverage } = context;
    const { label, folder } = this.#options;
    const onEvent: TestRunListener = (event) => {
      if (event.kind === 'listed') this.units = new Set(event.tests.map(({ id, unit }) => unit ?? id)).size;
      if (event.kind === 'batchEnded') this.#haveTestsRun = true;
      if (event.kind === 'batchEnded' && event.failures.length > 0) this.hasFailure = true;
      context.onEvent(event);
    };
    const filters = filtersFor(settings, label);
    const filter = filters.filter ?? settings.filter;
    const own: DispatchContext = {
      ...context,
      // `setup` and `device` are removed, because the workers were set up before the script began.
      settings: {
        ...settings,
        ...filters,
        ...(filter && this.framework.listsSteps && { filter: orAll(filter) }),
        workers: { ...settings.workers, setup: undefined, device: undefined },
      },
      quarantine: quarantine.isQuarantined ? { isQuarantined: withBothLabels(quarantine.isQuarantined, label) } : {},
      coverage: { add: (ran) => coverage.add(ran, folder), replace: (ran) => coverage.replace(ran, folder) },
      onEvent,
      onScheduled: (scheduler) => {
        this.scheduler = scheduler;
        context.onScheduled(scheduler);
      },
    };
    for (const text of this.framework.notices ?? []) context.onEvent({ kind: 'notice', text });
    const chosen = expectingTests(this.framework, settings.allowEmpty === true);
    const framework = labelled(this.isInPlace ? this.#watchingParts(asOneUnit(chosen)) : chosen, label, folder);
    const endsAtCrash = this.runsAll || (this.#options.isRepeated === true && !quarantine.isQuarantined);
    try {
      const scheduler = await dispatchTests(own, { ...framework, endsAtCrash }, site, signal);
      if (!this.#lacksTests || settings.allowEmpty === true) return scheduler;
      this.scheduler = null;
      throw new NoTests();
    } catch (error) {
      // The framework explains such a failure best when it runs by itself.
      if (error instanceof StepFailed || error instanceof WorkerLost)
        throw new ListingFailed('it did not list its tests');
      throw error;
    }
  }

  /**
   * Fails the tests if one may have passed its retry only because of what a failed batch has left on its worker.
   * @returns the reason, or null if their results stand
   */
  rejectDoubtfulRetry(): string | null {
    if (this.scheduler === null || this.unrestored === undefined) return null;
    const { cases, batches } = this.scheduler.report();
    const followsFailure = (batch: number): boolean =>
      batches.slice(0, batch).some(({ worker, failed }) => failed > 0 && worker === batches[batch]?.worker);
    const isDoubtful = ({ verdict, attempts }: CaseReport): boolean =>
      verdict === 'flaky' && attempts.every(({ status, batch }) => status !== 'passed' || followsFailure(batch));
    const flaky = cases.find(isDoubtful);
    if (flaky === undefined) return null;
    const reason = describeDoubt(flaky.name, this.unrestored);
    this.scheduler.fail(flaky, reason);
    return reason;
  }

  /** Returns the exit code of tests that have failed. Frameworks give higher codes to worse ends, such as a crash. */
  exitCodeOfFailure(): number {
    if (!this.framework.exitsWithFailureCount) return this.#highestExitCode;
    const failures = this.scheduler?.report().cases.filter(({ verdict }) => verdict === 'failed').length ?? 0;
    return Math.max(this.#highestExitCode, Math.min(failures, HIGHEST_EXIT_CODE));
  }

  /**
   * Returns whether later steps would find other results than those that count. Two flaky tests may each have passed in
   * another batch, so that no batch has passed.
   */
  endsUnlikeVerdict(): boolean {
    const { isPartial, hasFailed } = this.#lastBatch;
    const isExcused = this.scheduler?.report().cases.some(({ verdict }) => verdict === 'quarantined');
    return isPartial || (hasFailed && this.scheduler?.conclusion() === 'passed' && !isExcused);
  }

  /** Keeps `#lastBatch` up to date. A repetition gets no recheck, so that its last batch has all tests. */
  #watchingParts(framework: Framework): Framework {
    let all = 0;
    return {
      ...framework,
      readResults: async (tests, result) => {
        all = Math.max(all, tests.length);
        const isPartial = tests.length < all || tests.some(({ omits = [] }) => omits.length > 0);
        this.#lastBatch = { isPartial, hasFailed: result.exitCode !== 0 };
        const read = await framework.readResults(tests, result);
        if (!this.#options.isRepeated) return read;
        const results = read.results.entries().map(([id, one]) => [id, { ...one, mayHideError: false }] as const);
        return { ...read, results: new Map(results), mayHideError: false };
      },
    };
  }

  /** Wraps the workspace of a script, so that the files that its steps change are recorded. */
  follow(workspace: Workspace, script: InterceptedScript): Workspace {
    this.#entered.set(script, workspace);
    return withMethods(workspace, {
      run: async (step, folder, control) => {
        const place = this.isLast ? 'last' : 'followed';
        const inPlace = (): string => {
          const own = step.writesReports ? keeping(this.#filesOfTests(), step.script) : step.script;
          return `export QUORATE_TEST_IN_PLACE=${place}\n${own}`;
        };
        const ran = await workspace.run(this.isInPlace ? { ...step, script: inPlace() } : step, folder, control);
        const { written = [], deleted = [] } = ran.files ?? {};
        this.lastScript = script;
        this.#highestExitCode = Math.max(this.#highestExitCode, ran.exitCode ?? 0);
        for (const path of [...written, ...deleted, ...sharedFilesOf(ran)]) {
          const isFirst = !this.#changes.has(path);
          this.#changes.set(path, { owner: isFirst ? script : null, isReport: isFirst && step.writesReports === true });
        }
        this.#lacksTests = (await this.framework.lacksTests?.(ran)) === true;
        return this.#lacksTests ? { ...ran, exitCode: 0 } : ran;
      },
      reset: async (signal) => {
        await workspace.reset(signal);
        for (const [path, change] of this.#changes)
          if (change.owner === script) this.#changes.set(path, { ...change, owner: null });
      },
      [Symbol.asyncDispose]: async () => undefined,
    });
  }

  #filesOfTests(): readonly string[] {
    return [...this.#changes.keys()].filter(
      (path) => (isOutput(path) || LAST_FAILED.test(path)) && !RAW_COVERAGE.test(path),
    );
  }

  /** Restores the files of a script as they were before these tests. If that fails, so does the script. */
  async undo(script: InterceptedScript, signal: AbortSignal): Promise<void> {
    try {
      await this.#entered.get(script)?.reset(signal);
    } catch (error) {
      if (!(error instanceof WorkerLost)) throw error;
    }
  }

  /** Closes the workspaces, after which nothing can be undone. */
  async release(): Promise<void> {
    const entered = [...this.#entered.values()];
    this.#entered.clear();
    await Promise.all(entered.map(async (workspace) => await workspace[Symbol.asyncDispose]()));
  }

  /** Returns a file that this script would find in another state if the framework had run by itself. */
  findPartialFile(script: InterceptedScript): string | undefined {
    const matters = (path: string): boolean => isOutput(path) || RAW_COVERAGE.test(path);
    const isPartial = (path: string, { owner }: Change): boolean => owner !== script || IN_BATCH_OUTPUT.test(path);
    return this.#changes.entries().find(([path, change]) => isPartial(path, change) && matters(path))?.[0];
  }

  /** Returns a file that these tests have left in a folder. Later tests may need it, and not every worker has it. */
  findLeftFile(scope: string): string | undefined {
    const isLeft = ([path, { isReport }]: readonly [string, Change]): boolean =>
      !isReport && isOutput(path) && isInScope(path, scope);
    return this.#changes.entries().find(isLeft)?.[0];
  }

  /** Returns the framework's records of failed tests. After divided tests, each worker has only a part of them. */
  recordsOfFailures(): readonly string[] {
    return this.isInPlace ? [] : [...this.#changes.keys()].filter((path) => LAST_FAILED.test(path));
  }
}

/** Returns why the retry of a test or a framework does not count. */
export function describeDoubt(name: string, unrestored: string): string {
  const cause = `${unrestored} has changed, and cannot be restored beside the script's other processes`;
  return `${name} has passed a retry, which does not count: ${cause}`;
}

/** Returns the folder in which changed files are attributed to the tests of a start. */
export function scopeOf(start: FrameworkStart): string {
  return mayRunBesideOthers(start) ? (start.folder ?? '.') : '.';
}

/**
 * Returns a script that runs another, and then puts these files back. The step that merges coverage starts the framework
 * again, which empties the logs and results that its tests have left.
 */
function keeping(paths: readonly string[], script: string): string {
  const copying = (from: string, to: string): string =>
    `(cd "$_work" || exit\n${copyCommands(paths, from, to).join('\n')}\n:) 2>/dev/null`;
  const kept = `kept-${randomUUID()}`;
  const end = `_code=$?\n${copying(kept, PROJECT)}\nrm -rf "$_work/${kept}"\nexit $_code`;
  return `${copying(PROJECT, kept)}\n(${script}\n)\n${end}`;
}

/** Returns the files outside of a start's package that its tests may have written: those that belong to no package. */
function sharedFilesOf({ files }: FinishedStep): readonly string[] {
  const isInPackage = (path: string): boolean => {
    const folder = posix.dirname(path);
    return folder !== '.' && (files?.listing.has(`${folder}/package.json`) === true || isInPackage(folder));
  };
  return files?.writtenElsewhere?.filter((path) => !isInPackage(path)) ?? [];
}

function isOutput(path: string): boolean {
  return !isToolCachePath(path) || GENERATED_DOCUMENTS.test(path);
}

/** Returns a filter that keeps all tests where the given one would keep none. */
function orAll(filter: (tests: readonly Test[]) => readonly Test[]): typeof filter {
  return (tests) => {
    const kept = filter(tests);
    return kept.length > 0 ? kept : tests;
  };
}

function expectingTests(framework: Framework, allowsEmpty: boolean): Framework {
  return {
    ...framework,
    async readList(result) {
      const tests = await framework.readList(result);
      if (tests.length === 0 && !allowsEmpty && !framework.configured?.().allowsEmpty) throw new NoTests();
      return tests;
    },
  };
}
