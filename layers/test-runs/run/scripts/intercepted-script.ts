import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { Readable } from 'node:stream';
import type { TestStep } from '../frameworks/common/framework.ts';
import { PROJECT } from '../project/project-files.ts';
import type { CopyWorkspace } from '../workers/copy-workspace.ts';
import { commandsForPaths, isInScope } from '../workers/listing.ts';
import { type FinishedStep, type StepControl, withMethods, WorkerLost, type Workspace } from '../workers/workspace.ts';
import {
  type StartAnswer,
  answering,
  asStepOfStart,
  printingActivity,
  printingNeighbours,
  printingRequests,
  stoppingLeftProcesses,
  withHooks,
} from './hooks.ts';
import { type NeighbourSample, parseNeighbours, wereIdle } from './neighbours.ts';
import { readStarts, type FrameworkStart } from './start.ts';

export interface Entering {
  /** The folder in which the workspace follows and restores files. */
  readonly scope: string;
  /** Whether all tests run here, so that the script must find what they leave. */
  readonly isInPlace: boolean;
  /** Returns whether a batch has run, so that the steps so far were not only listings. */
  readonly haveTestsRun: () => boolean;
  /** Called with the changed paths that a reset leaves as they are, except for the open files of other processes. */
  readonly onUnrestored: (paths: readonly string[]) => void;
}

interface OwnChanges {
  /** Whether no other process can have made any of the changes. */
  readonly isAlone: boolean;
  /** The changed paths, without the files that another process had open for writing before the tests. */
  readonly changed: readonly string[];
}

/** @param terminated aborts if the script ends the process of the start, as `timeout` does */
type StartListener = (start: FrameworkStart, terminated: AbortSignal) => void;

/** One execution of a script on one worker. Each start of a framework is intercepted and waits for its answer. */
export class InterceptedScript {
  readonly #copy: CopyWorkspace;
  readonly #onStart: StartListener;
  readonly #starts = `starts/${randomUUID()}`;
  /** The starts that wait for an answer, by their keys. */
  readonly #intercepted = new Map<string, FrameworkStart>();
  readonly #failed = new AbortController();
  readonly #beganMs = performance.now();
  #pauseLimits: StepControl['pauseLimits'];

  constructor(copy: CopyWorkspace, onStart: StartListener) {
    this.#copy = copy;
    this.#onStart = onStart;
  }

  get intercepted(): ReadonlyMap<string, FrameworkStart> {
    return this.#intercepted;
  }

  get ageMs(): number {
    return performance.now() - this.#beganMs;
  }

  /**
   * Runs the script with the hooks. It may be called only once.
   * @throws WorkerLost if the worker is lost
   * @throws the error that was passed to `fail`
   */
  async run(step: TestStep, folder: string, control: StepControl): Promise<FinishedStep> {
    this.#pauseLimits = control.pauseLimits;
    const requests = await this.#copy.startScript(Readable.from([printingRequests(this.#starts)]));
    const ended = new AbortController();
    this.#receive(requests.output, ended.signal).catch((error: unknown) => {
      if (!ended.signal.aborted) this.fail(error);
    });
    try {
      const signal = AbortSignal.any([control.signal, this.#failed.signal]);
      const ran = await this.#copy.run(withHooks(step, this.#starts), folder, { ...control, signal });
      this.#failed.signal.throwIfAborted();
      // A script can kill the shell that records its end. Without that record, it would count as interrupted.
      const record = join(folder, 'command.exit');
      if (ran.exitCode !== null && !existsSync(record)) await writeFile(record, `${ran.exitCode}\n`);
      return ran;
    } catch (error) {
      this.fail(error);
      throw error;
    } finally {
      ended.abort();
      requests.stop();
      this.#intercepted.clear();
    }
  }

  async #receive(output: AsyncIterable<Uint8Array>, ended: AbortSignal): Promise<void> {
    const terminations = new Map<FrameworkStart, AbortController>();
    for await (const start of readStarts(output, this.#copy.work)) {
      if (ended.aborted || this.#failed.signal.aborted) continue;
      if (terminations.has(start)) {
        if (this.#stopIntercepting(start)) terminations.get(start)?.abort();
        continue;
      }
      this.#intercepted.set(start.key, start);
      if (this.#intercepted.size === 1) this.#pauseLimits?.(true);
      this.#onStart(start, terminations.getOrInsert(start, new AbortController()).signal);
    }
    throw new WorkerLost('the shell that watches its script has ended');
  }

  /** Stops the script and the steps in its starts, so that they throw this error. */
  fail(error: unknown): void {
    this.#intercepted.clear();
    this.#failed.abort(error);
  }

  /** Lets an intercepted process continue or end. It does nothing if the start no longer waits. */
  answer(start: FrameworkStart, answer: StartAnswer): void {
    if (!this.#stopIntercepting(start)) return;
    this.#copy.runScript(answering(this.#starts, start.id, answer)).catch((error: unknown) => this.fail(error));
  }

  /** Returns whether the start has waited until now. */
  #stopIntercepting({ key }: FrameworkStart): boolean {
    if (!this.#intercepted.delete(key)) return false;
    if (this.#intercepted.size === 0) this.#pauseLimits?.(false);
    return true;
  }

  /**
   * Removes files of the project.
   * @throws WorkerLost
   */
  async remove(paths: readonly string[]): Promise<void> {
    if (paths.length > 0) await this.#copy.runScript(commandsForPaths('rm -f', PROJECT, paths).join('\n'));
  }

  /**
   * Returns a workspace whose steps run as the intercepted process would: in its folder, with its variables and its
   * interpreter. If that workspace is lost, the files of the script are in an unknown state, so the script fails too.
   */
  async enter(
    start: FrameworkStart,
    { scope, isInPlace, haveTestsRun, onUnrestored }: Entering,
    signal: AbortSignal,
  ): Promise<Workspace> {
    const failScriptIfLost = (error: unknown): never => {
      if (error instanceof WorkerLost) this.fail(error);
      throw error;
    };
    const stopLeftProcesses = (): Promise<Buffer> =>
      this.#copy.runScript(stoppingLeftProcesses(this.#starts, start.id)).catch(failScriptIfLost);
    const findOwnChanges = await this.#watchOthers(start, haveTestsRun).catch(failScriptIfLost);
    const location = { folder: start.folder ?? '.', scope };
    const branch = await this.#copy.branch(location, signal).catch(failScriptIfLost);
    const place = { starts: this.#starts, id: start.id, folder: location.folder };
    const translate = ({ script, files = {}, ...step }: TestStep): TestStep => {
      const own = Object.entries(files).map(([name, text]) => [name, start.onWorker(text)] as const);
      const onWorker = { ...step, script: start.onWorker(script), files: Object.fromEntries(own) };
      return asStepOfStart(onWorker, { ...place, placement: isInPlace ? 'inPlace' : 'divided' });
    };
    const failed = this.#failed.signal;
    return withMethods(branch, {
      // The servers of a script end with it, so a result from after its failure says nothing about the tests.
      async run(step, folder, control) {
        failed.throwIfAborted();
        const stop = AbortSignal.any([control.signal, failed]);
        const ran = await branch.run(translate(step), folder, { ...control, signal: stop }).catch(failScriptIfLost);
        failed.throwIfAborted();
        return ran;
      },
      async reset(stop) {
        // Tests that run again must not find the servers of their earlier run.
        if (isInPlace) await stopLeftProcesses();
        const { isAlone, changed } = await findOwnChanges(branch.changedPaths()).catch(failScriptIfLost);
        onUnrestored(changed.filter((path) => !(isAlone && isInScope(path, scope))));
        if (isAlone) await branch.reset(stop).catch(failScriptIfLost);
      },
    });
  }

  /**
   * Samples the script's other processes, and returns a function that checks whether only the tests have changed the
   * given paths. Only then may they be restored, because undoing another step's changes could hide its failure.
   */
  async #watchOthers(
    start: FrameworkStart,
    haveTestsRun: Entering['haveTestsRun'],
  ): Promise<(changed: readonly string[]) => Promise<OwnChanges>> {
    if (!start.hasNeighbours) {
      const readActivity = (): Promise<Buffer> => this.#copy.runScript(printingActivity(this.#starts, start.id));
      const activity = await readActivity();
      return async (changed) => ({ isAlone: activity.equals(await readActivity()), changed });
    }
    const before = await this.#readNeighbours();
    return async (changed) => {
      // Neither containers nor the finished batches of another start are among the neighbours.
      const areAllKnown = start.engine === null && this.#intercepted.size === 1;
      const after = await this.#readNeighbours();
      // Restoring a file would take it away from a process that has it open.
      const isShared = changed.some((path) => after.openFiles.has(path));
      const isAlone = areAllKnown && !isShared && wereIdle(before, after, haveTestsRun());
      return { isAlone, changed: changed.filter((path) => !before.openFiles.has(path)) };
    };
  }

  async #readNeighbours(): Promise<NeighbourSample> {
    const project = posix.join(this.#copy.work, PROJECT);
    const output = await this.#copy.runScript(printingNeighbours(this.#starts, project));
    return parseNeighbours(output.toString(), project);
  }
}
