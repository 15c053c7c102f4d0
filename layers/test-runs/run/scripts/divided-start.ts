import type { Scheduler } from '../../../../src/testing/scheduler.ts';
import { type DispatchContext, dispatchTests } from '../dispatch/dispatch-tests.ts';
import { isCache } from '../files/returned-files.ts';
import type { Framework } from '../frameworks/common/framework.ts';
import { NotDivided } from '../frameworks/common/not-divided.ts';
import type { TestRunListener } from '../results/run-report.ts';
import { type Site, StepFailed, withMethods, WorkerLost, type Workspace } from '../workers/workspace.ts';
import type { HeldScript } from './held-script.ts';
import { type Label, labelled, withBothLabels } from './labels.ts';
import { mayRunBesideOthers, type Start } from './start.ts';

/** A later step may report on these files, although they are of no use to a reader. */
const RAW_COVERAGE = /(?:^|\/)(?:\.coverage|\.nyc_output\/)|\.(?:gcda|profraw)$/;

/** The framework itself must say whether having no tests is a failure. */
export class NoTests extends NotDivided {
  constructor() {
    super('it has no tests');
  }
}

export interface DividedStartOptions {
  /** As the first worker has reported it. */
  readonly start: Start;
  readonly framework: Framework;
  readonly label: Label;
  /** The folder of the start, relative to that of the script. */
  readonly folder: string;
}

/** The tests of one start of a framework. They run like those of a command that names the framework directly. */
export class DividedStart {
  readonly start: Start;
  readonly framework: Framework;
  readonly label: Label;
  /** The folder of the project in which changed files are attributed to these tests. */
  readonly scope: string;
  /** Null until the tests are listed. */
  scheduler: Scheduler | null = null;
  /** How many workers can have a share of the tests. */
  units = 1;
  hasFailure = false;
  /** No worker except the first may run these tests. */
  needsFirstWorker: boolean;
  readonly #options: DividedStartOptions;
  /** For each file that the tests have changed, the script whose worker has all of it. Null: none has. */
  readonly #complete = new Map<string, HeldScript | null>();

  constructor(options: DividedStartOptions) {
    this.#options = options;
    this.start = options.start;
    this.framework = options.framework;
    this.label = options.label;
    this.scope = mayRunBesideOthers(options.start) ? (options.start.folder ?? '.') : '.';
    this.needsFirstWorker = options.start.engine !== null;
  }

  /**
   * @param context its `onScheduled` is called when `scheduler` and `units` are known
   * @throws NotDivided if the framework must run its tests itself; the reason of the signal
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
      // The workers have been set up before the script began.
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

  /** Notes the files that steps change in the workspace of a script. */
  follow(workspace: Workspace, script: HeldScript): Workspace {
    return withMethods(workspace, {
      run: async (step, folder, control) => {
        const ran = await workspace.run(step, folder, control);
        for (const path of [...(ran.files?.written ?? []), ...(ran.files?.deleted ?? [])])
          this.#complete.set(path, step.writesReports || !this.#complete.has(path) ? script : null);
        return ran;
      },
      reset: async (signal) => {
        await workspace.reset(signal);
        for (const [path, owner] of this.#complete) if (owner === script) this.#complete.set(path, null);
      },
    });
  }

  /** The files that this script would find in another state if the framework had run by itself. */
  filesPartialFor(script: HeldScript): readonly string[] {
    const partial = [...this.#complete].flatMap(([path, owner]) => (owner === script ? [] : path));
    return partial.filter((path) => !isCache(path) || RAW_COVERAGE.test(path));
  }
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
