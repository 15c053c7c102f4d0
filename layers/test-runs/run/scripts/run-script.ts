import { posix } from 'node:path';
import type { Scheduler } from '../../../../src/testing/scheduler.ts';
import {
  type DispatchContext,
  dispatchTests,
  warnOfUnsplitCommand,
  type RunResults,
} from '../dispatch/dispatch-tests.ts';
import { notDividedNotice, testOfCommand } from '../frameworks/commands/whole-command.ts';
import type { Framework, Script } from '../frameworks/common/framework.ts';
import type { CopyWorkspace } from '../workers/copy-workspace.ts';
import type { Site } from '../workers/workspace.ts';
import { ScriptResults } from './script-results.ts';
import { ScriptRun } from './script-run.ts';

// Overview: a script under `quorate test`.
//
// A script, such as `npm test`, is not a test framework, but may start several. Quorate runs the script itself, pauses
// each framework that it starts, runs that framework's tests as batches, and ends the paused process with their
// verdict. One such process is called a start. All decisions are made in `quorate test`, not on the workers.
//
// 1. `runScript` gives an outer scheduler the script as its only test. The first worker of each pool runs it
//    (`script-run.ts`) with hooks: shims in PATH, and code that Node and Python load (`hooks.ts`).
// 2. A hook calls `ask.sh`, which saves the start's folder, variables and limits, writes the id of its request to a
//    FIFO, and waits on a second FIFO. Another command in the worker's job prints the requests, and
//    `intercepted-script.ts` reads them from its output.
// 3. `script-run.ts` detects the framework. The answer is `run` if there is none, or if the tests must run in that very
//    process, for example because the script reads its output. The process then continues unchanged.
// 4. Otherwise `divided-start.ts` lists and runs the tests with an inner scheduler. Its batches run beside the paused
//    process, in its folder and with its variables. If the script has other steps, the tests stay in one batch on the
//    first worker, unless the user has asked for workers or services and `#reasonToStay` finds no obstacle.
// 5. For divided tests, further workers, the assistants, run the script up to the same start, so that they have the
//    files and servers of its earlier steps (`script-workers.ts`, `assistant.ts`). Then they run batches too.
// 6. If later steps could miss something that the tests leave, the tests run again in one batch on the first worker
//    (`#mustRepeat`). The paused process then gets its exit code through the second FIFO, and the script continues.
// 7. `script-results.ts` joins the results of the outer scheduler and the inner ones into one report.
//
// Invariants:
// - The script decides what a verdict means. If it passes although tests have failed, as with `|| true`, the run
//   reports these tests as skipped.
// - A retry counts only if it has begun with the files that the first attempt had. Beside an active server, changed
//   files are not restored (`neighbours.ts`). The start then fails, and its tests must pass in a retry of the script.
// - Only the first worker's script counts. The output and the exit code of an assistant's script do not.
// - An assistant passes a start only with the answer that the first worker has got, and only on its way to a start
//   whose tests are running. So it never runs the steps after the last tests, such as a deployment.
// - Starts correspond between workers and attempts if they have the same key: the folder, the command, and the number
//   of earlier starts with both (`start.ts`).
//
// If an assistant is lost, the inner scheduler handles that like the loss of any test worker. If the first worker is
// lost, the script runs again from its beginning on a replacement. The decisions about its starts are kept by their
// keys, so finished tests run again only as in step 6. If `quorate test` dies, nothing is resumed: running workers end
// with their shells, and the lease of the run's group removes the queued ones (`../workers/cluster-site.ts`).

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
  // A whole command has a use for further workers only for repetitions, and for a retry away from a broken one.
  const mayUseOthers = strategies.repetition !== undefined && workers.count !== undefined;
  const own: Site = {
    pools: site.pools,
    slots: pools.flatMap(({ slots, run }) => slots.slice(0, 1).map((slot) => run.leading(slot))),
    laterSlots: pools.map(async ({ slots, run }) => {
      await run.isUndivided;
      if (mayUseOthers) return slots.slice(1);
      return run.mayHaveBrokenWorker ? slots.slice(1, 2).map((slot) => run.leading(slot)) : [];
    }),
  };
  const onScheduled = (scheduler: Scheduler): void => onResults(new ScriptResults(scheduler, runs));
  let scheduler: Scheduler;
  try {
    scheduler = await dispatchTests(
      { ...context, quarantine: quarantineOf(context, script), onScheduled },
      framework,
      own,
      signal,
    );
  } finally {
    await Promise.all(pools.map(({ run }) => run.stopTests()));
  }

  const frameworks = pools.flatMap(({ run }) => run.divided.map((divided) => divided.framework));
  if (frameworks.length > 0 && scheduler.report().cases.some(({ test, name }) => name !== test))
    warnOfUnsplitCommand(context, 'the tests that are not divided');
  return { results: new ScriptResults(scheduler, runs), frameworks: frameworks.length > 0 ? frameworks : [framework] };
}

/**
 * Returns the quarantine for the script itself. Entries such as `e2e/*` and `*e2e*` mean tests, not all steps and cases
 * of `e2e/run.sh`. They are recognized by also matching other commands.
 */
function quarantineOf(
  { quarantine: { isQuarantined } }: DispatchContext,
  { id }: Script,
): DispatchContext['quarantine'] {
  if (isQuarantined === undefined) return {};
  const isListed = (command: string): boolean =>
    isQuarantined(testOfCommand(command), { suite: command, name: command });
  const [program = ''] = id.split(' ');
  const others = [posix.join(posix.dirname(program), 'another-file'), `another-program ${id}`];
  const isNamed = isListed(id) && !others.some(isListed);
  return { isQuarantined: () => isNamed };
}
