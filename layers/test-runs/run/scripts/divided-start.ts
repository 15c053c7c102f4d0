import { posix } from 'node:path';
import type { Scheduler } from '../../../../src/testing/scheduler.ts';
import { type DispatchContext, dispatchTests } from '../dispatch/dispatch-tests.ts';
import { isToolCachePath } from '../files/returned-files.ts';
import type { Framework } from '../frameworks/common/framework.ts';
import { NotDivided } from '../frameworks/common/not-divided.ts';
import { failedAttempts } from '../results/describe-case.ts';
import type { TestRunListener } from '../results/run-report.ts';
import {
  type Site,
  StepFailed,
  type StepFiles,
  withMethods,
  WorkerLost,
  type Workspace,
} from '../workers/workspace.ts';
import type { HeldScript } from './held-script.ts';
import { type Label, labelled, withBothLabels } from './labels.ts';
import type { FileState } from './partial-files.ts';
import { mayRunBesideOthers, type FrameworkStart } from './start.ts';

/**
 * The raw data of coverage tools. These files are watched even if `isToolCachePath` holds, as a later step may read
 * them.
 */
const RAW_COVERAGE = /(?:^|\/)(?:\.coverage|\.nyc_output\/)|\.(?:gcda|profraw)$/;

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
  readonly label: Label;
  /** The folder of the start, relative to that of the script. */
  readonly folder: string;
}

/** A file that tests have changed. */
interface Change {
  /** The script whose worker has the complete file, or null if no worker has. */
  readonly owner: HeldScript | null;
  readonly state: FileState;
}

/** The tests of one start of a framework. They run like those of a command that names the framework directly. */
export class DividedStart {
  readonly start: FrameworkStart;
  readonly framework: Framework;
  readonly label: Label;
  /** The folder of the project in which changed files are attributed to these tests. */
  readonly scope: string;
  /** The scheduler of the tests, which is null until they are listed. */
  scheduler: Scheduler | null = null;
  /** How many workers can have a share of the tests. */
  units = 1;
  hasFailure = false;
  /** Whether no worker except the first may run these tests. */
  needsFirstWorker: boolean;
  readonly #options: DividedStartOptions;
  /** The files that the tests have changed, by their paths in the project. */
  readonly #changes = new Map<string, Change>();

  constructor(options: DividedStartOptions) {
    this.#options = options;
    this.start = options.start;
    this.framework = options.framework;
    this.label = options.label;
    this.scope = mayRunBesideOthers(options.start) ? (options.start.folder ?? '.') : '.';
    this.needsFirstWorker = options.start.engine !== null;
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
      if (event.kind === 'batchEnded' && event.failures.length > 0) this.hasFailure = true;
      context.onEvent(event);
    };
    const own: DispatchContext = {
      ...context,
      // `setup` and `device` are removed, because the workers were set up before the script began.
      settings: { ...settings, workers: { ...settings.workers, setup: undefined, device: undefined } },
      quarantine: quarantine.isQuarantined ? { isQuarantined: withBothLabels(quarantine.isQuarantined, label) } : {},
      coverage: { add: (ran) => coverage.add(ran, folder), replace: (ran) => coverage.replace(ran, folder) },
      onEvent,
      onScheduled: (scheduler) => {
        this.scheduler = scheduler;
        context.onScheduled(scheduler);
      },
    };
    for (const text of this.framework.notices ?? []) context.onEvent({ kind: 'notice', text });
    const framework = labelled(expectingTests(this.framework, settings.allowEmpty === true), label, folder);
    try {
      return await dispatchTests(own, framework, site, signal);
    } catch (error) {
      // The framework explains such a failure best when it runs by itself.
      if (error instanceof StepFailed || error instanceof WorkerLost) throw new NotDivided('it did not list its tests');
      throw error;
    }
  }

  /** Wraps the workspace of a script, so that the files that its steps change are recorded. */
  follow(workspace: Workspace, script: HeldScript): Workspace {
    return withMethods(workspace, {
      run: async (step, folder, control) => {
        const ran = await workspace.run(step, folder, control);
        const { files } = ran;
        if (files === undefined) return ran;
        for (const path of [...files.written, ...files.deleted]) {
          const earlier = this.#changes.get(path);
          this.#changes.set(path, { owner: earlier ? null : script, state: stateOf(path, files, earlier?.state) });
        }
        return ran;
      },
      reset: async (signal) => {
        await workspace.reset(signal);
        for (const [path, { owner, state }] of this.#changes)
          if (owner === script) this.#changes.set(path, { owner: null, state });
      },
    });
  }

  /** Returns the files that this script would find in another state if the framework had run by itself. */
  filesPartialFor(script: HeldScript): ReadonlyMap<string, FileState> {
    const partial = this.#changes
      .entries()
      .filter(([path, { owner }]) => owner !== script && (!isToolCachePath(path) || RAW_COVERAGE.test(path)));
    return new Map(partial.map(([path, { state }]) => [path, state]));
  }

  /**
   * Returns a file that the tests of an earlier start have written and that a failure of these tests names. These tests
   * may have missed that file, because each worker has only some of the earlier start's files.
   */
  findMissedFile(earlier: DividedStart): string | undefined {
    const failed = this.scheduler?.report().cases.filter(({ verdict }) => verdict === 'failed') ?? [];
    const texts = failed.flatMap((one) => failedAttempts(one)).map(({ message, output }) => [message, output].join());
    const root = posix.join('/', this.start.folder ?? '.');
    return earlier.#changes
      .keys()
      .filter((path) => !isToolCachePath(path) && !this.#changes.has(path))
      .find((path) => texts.some((text) => text.includes(posix.relative(root, `/${path}`))));
  }
}

/**
 * Returns the state of a file after a step has changed it.
 * @param earlier what the earlier steps have left, on any worker
 */
function stateOf(path: string, { listing }: StepFiles, earlier: FileState = 'deleted'): FileState {
  const size = listing.get(path)?.size;
  if (size === undefined || earlier === 'filled') return earlier;
  return size > 0 ? 'filled' : 'empty';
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
