import type { Scheduler } from '../../../../src/testing/scheduler.ts';
import {
  type DispatchContext,
  dispatchTests,
  warnOfUnsplitCommand,
  type RunResults,
} from '../dispatch/dispatch-tests.ts';
import { notDividedNotice } from '../frameworks/commands/whole-command.ts';
import type { Framework, Script } from '../frameworks/common/framework.ts';
import type { CopyWorkspace } from '../workers/copy-workspace.ts';
import type { Site } from '../workers/workspace.ts';
import { ScriptResults } from './script-results.ts';
import { ScriptRun } from './script-run.ts';

export interface ScriptRequest {
  /** The script as a command that runs whole. */
  readonly framework: Framework;
  readonly script: Script;
  /** The folder of the script, relative to the root of the project. */
  readonly cwd: string;
  readonly site: Site<CopyWorkspace>;
  /** The stack that takes ownership of the workers, which may go on ending after the results are known. */
  readonly cleanup: AsyncDisposableStack;
  /** Receives the results once, as soon as they exist. They grow from then on. */
  readonly onResults: (results: RunResults) => void;
}

export interface ScriptOutcome {
  readonly results: RunResults;
  /** The frameworks of the divided starts, or that of the script itself if there are none. */
  readonly frameworks: readonly Framework[];
}

/**
 * Runs a command that is not a framework itself, such as `npm test` or `make check`, and divides the frameworks that it
 * starts.
 * @throws the errors of `dispatchTests`
 */
export async function runScript(
  context: DispatchContext,
  request: ScriptRequest,
  signal: AbortSignal,
): Promise<ScriptOutcome> {
  const { framework, script, cwd, site, cleanup, onResults } = request;
  const { strategies, workers } = context.settings;
  if (site.slots.length === 0 || site.slots.some(({ pool }) => pool === null)) {
    context.onEvent({ kind: 'notice', text: notDividedNotice(script.id, 'its workers depend on the free devices') });
    warnOfUnsplitCommand(context, 'it');
    return {
      results: await dispatchTests({ ...context, onScheduled: onResults }, framework, site, signal),
      frameworks: [framework],
    };
  }

  const named = site.slots.map((slot, at) => ({ ...slot, name: String(at + 1) }));
  const pools = Array.from(
    Map.groupBy(named, ({ pool }) => pool ?? ''),
    ([pool, slots]) => ({ pool, slots, run: cleanup.use(new ScriptRun({ context, framework, script, cwd, slots })) }),
  );
  const runs = new Map(pools.map(({ pool, run }) => [pool, run]));
  // Only the repetitions of a whole command have a use for further workers.
  const mayUseOthers = strategies.repetition !== undefined && workers.count !== undefined;
  const own: Site = {
    pools: site.pools,
    slots: pools.flatMap(({ slots, run }) => slots.slice(0, 1).map((slot) => run.leading(slot))),
    laterSlots: mayUseOthers ? pools.map(({ slots, run }) => run.isWhole.then(() => slots.slice(1))) : [],
  };
  const onScheduled = (scheduler: Scheduler): void => onResults(new ScriptResults(scheduler, runs));
  let scheduler: Scheduler;
  try {
    scheduler = await dispatchTests({ ...context, onScheduled }, framework, own, signal);
  } finally {
    await Promise.all(pools.map(({ run }) => run.stopTests()));
  }

  const frameworks = pools.flatMap(({ run }) => run.divided.map((divided) => divided.framework));
  if (frameworks.length > 0 && scheduler.report().cases.some(({ test, name }) => name !== test))
    warnOfUnsplitCommand(context, 'the tests that are not divided');
  return { results: new ScriptResults(scheduler, runs), frameworks: frameworks.length > 0 ? frameworks : [framework] };
}
