import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type DispatchContext, warnOfUnsplitCommand, createSteps } from '../dispatch/dispatch-tests.ts';
import { testOfCommand, notDividedNotice } from '../frameworks/commands/whole-command.ts';
import type { Framework, Script, TestStep } from '../frameworks/common/framework.ts';
import { NotDivided } from '../frameworks/common/not-divided.ts';
import type { CopyWorkspace } from '../workers/copy-workspace.ts';
import { type FinishedStep, type Slot, type StepControl, withMethods } from '../workers/workspace.ts';
import { DividedStart, NoTests } from './divided-start.ts';
import { HeldScript } from './held-script.ts';
import type { StartAnswer } from './hooks.ts';
import { Labels } from './labels.ts';
import { ScriptWorkers } from './script-workers.ts';
import { type FrameworkStart, describeStart } from './start.ts';

export interface ScriptRunOptions {
  readonly context: DispatchContext;
  /** The script as a command that runs whole. */
  readonly framework: Framework;
  readonly script: Script;
  /** The folder of the script, relative to the root of the project. */
  readonly cwd: string;
  /** The slots of one pool. There is at least one. */
  readonly slots: readonly Required<Slot<CopyWorkspace>>[];
}

/** What the first worker has learned about a start. It holds for all attempts of the script. */
interface Decision {
  /** The answer for the held process, or null if the tests were stopped because the script had ended. */
  readonly answer: StartAnswer | null;
  readonly divided?: DividedStart;
  /** Why the framework runs its tests itself. */
  readonly notDivided?: NotDivided;
}

/**
 * How an attempt of a script with divided starts has ended. `failedItself` means that the script has failed although
 * its divided tests have passed.
 */
type AttemptEnd = 'passed' | 'failedByTests' | 'failedItself' | 'stopped';

const NO_FRAMEWORK = 'it has started no known framework; --framework or --list can divide it';
const NEEDS_ONE_WORKER =
  'the script has failed after its tests; if it needs what they leave in a server or outside the project, add --workers 1';

/**
 * The run of a script in one test pool. To the scheduler the script is one test, which the first worker runs. Each
 * start of a framework in it is held while its tests are divided, and then ends with their verdict. So the script
 * decides what that verdict means.
 */
export class ScriptRun implements AsyncDisposable {
  /** Resolves when the script has turned out to run whole. */
  readonly isWhole: Promise<void>;
  readonly #options: ScriptRunOptions;
  readonly #workers: ScriptWorkers;
  readonly #labels = new Labels();
  /** The decision about each start, by its key. */
  readonly #decisions = new Map<string, Promise<Decision>>();
  readonly #divided = new Map<string, DividedStart>();
  readonly #becomesWhole = Promise.withResolvers<void>();
  /**
   * Stops the tests of open starts. These tests outlive the loss of the first worker, but not the end of its script.
   */
  #stopTests = new AbortController();
  /**
   * How further attempts run. When it is `settled`, another attempt would add nothing. When it is `whole`, further
   * attempts hold no start.
   */
  #state: 'dividing' | 'settled' | 'whole' = 'dividing';
  #hasPassed = false;
  /** Whether an attempt has failed for another reason than its divided tests. */
  #hasFailedItself = false;
  #hasNoTests = false;

  constructor(options: ScriptRunOptions) {
    const { context, framework, script, slots } = options;
    this.#options = options;
    this.isWhole = this.#becomesWhole.promise;
    this.#workers = new ScriptWorkers(slots, {
      steps: createSteps(context, framework),
      step: () => framework.run([testOfCommand(script.id)]),
      repeatsTests: context.settings.strategies.repetition !== undefined,
      onError: (error) => this.#workers.first?.fail(error),
    });
  }

  /** The starts whose tests have been listed. */
  get divided(): readonly DividedStart[] {
    return [...this.#divided.values()].filter(({ scheduler }) => scheduler !== null);
  }

  /** Whether the script has ended with 0, whatever its tests did. */
  get hasPassed(): boolean {
    return this.#hasPassed;
  }

  /** Whether none of the frameworks that the script has started has any tests. */
  get hasNoTests(): boolean {
    return this.#hasNoTests;
  }

  /** Wraps a slot, so that its worker is the first worker, which runs the script with its starts held. */
  leading(slot: Slot<CopyWorkspace>): Slot {
    return {
      ...slot,
      open: async (signal, onPlaced) => {
        const copy = await this.#workers.openFirst(slot, signal, onPlaced);
        return withMethods(copy, {
          // The other steps of this worker only set it up and list its one test.
          run: (step, ...rest) => (step.showsOutput ? this.#attempt(copy, step, ...rest) : copy.run(step, ...rest)),
        });
      },
    };
  }

  /** Stops the tests of all open starts, and resolves when their results are final. */
  async stopTests(): Promise<void> {
    this.#stopTests.abort();
    for (const [key, decision] of this.#decisions) {
      // `#answer` has already failed the script with the error of a rejected decision.
      const { answer } = await decision.catch(() => ({ answer: null }));
      if (answer === null) this.#decisions.delete(key);
    }
    this.#stopTests = new AbortController();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#workers[Symbol.asyncDispose]();
  }

  async #attempt(copy: CopyWorkspace, step: TestStep, folder: string, control: StepControl): Promise<FinishedStep> {
    if (this.#state === 'whole') return await copy.run(step, folder, control);
    if (this.#state === 'settled') {
      // The scheduler repeats the script for `--count`, but the divided tests have had their repetitions. So this
      // attempt passes without running.
      await writeFile(join(folder, 'command.exit'), '0\n');
      return { exitCode: 0, output: '', folder, root: copy.work };
    }
    const reached = new Set<string>();
    const script: HeldScript = new HeldScript(copy, (start) => {
      reached.add(start.key);
      this.#answer(script, start).catch((error: unknown) => script.fail(error));
    });
    this.#workers.first = script;
    const ran = await script.run(step, folder, control).finally(() => (this.#workers.first = null));
    await this.stopTests();
    // Starts that this attempt has not reached are dropped. They come from an earlier attempt, such as that of a lost
    // worker, whose keys differ if an argument contains the time.
    if (ran.exitCode === 0) for (const key of this.#divided.keys()) if (!reached.has(key)) this.#divided.delete(key);
    if (this.divided.length === 0) {
      if (ran.exitCode !== null) await this.#noteWhole(ran.exitCode);
      return ran;
    }
    const ending = await this.#endingOf(ran);
    const reason = await this.#reasonToRunAgainWhole(script, ending);
    if (reason !== null) {
      this.#notify(`\`${this.#options.script.id}\` runs again as one test on one worker, because ${reason}`);
      this.#divided.clear();
      await Promise.all([this.#stopDividing(), copy.reset(control.signal), emptyFolder(folder)]);
      control.pauseLimits?.(false);
      return await copy.run(step, folder, control);
    }
    this.#hasPassed = ending === 'passed';
    if (ending === 'stopped' || ending === 'failedItself') this.#hasFailedItself = true;
    // Only undivided tests are worth another attempt. The other steps count like a final check, which is not retried.
    const isSettled = ending !== 'stopped' && !(await this.#hasUndividedCases(ran));
    if (isSettled) this.#state = 'settled';
    if (ending === 'failedItself' && this.#workers.haveHelped) this.#notify(NEEDS_ONE_WORKER);
    // The script returns no changed files: the batches have returned theirs, and its other files are no test results.
    const files = ran.files && { files: { ...ran.files, written: [], deleted: [] } };
    if (ending === 'failedByTests') return { ...ran, ...files, exitCode: 0, omitsSummary: true };
    return { ...ran, ...files, ...(isSettled && { omitsSummary: true }) };
  }

  async #endingOf({ exitCode }: FinishedStep): Promise<AttemptEnd> {
    if (exitCode === null) return 'stopped';
    if (exitCode === 0) return 'passed';
    const decisions = await Promise.all(this.#decisions.values());
    return decisions.some(({ answer }) => answer === 1) ? 'failedByTests' : 'failedItself';
  }

  /** Returns why the exit code of a script may differ from the one that it would have had undivided, or null. */
  async #reasonToRunAgainWhole({ partialFiles }: HeldScript, ending: AttemptEnd): Promise<string | null> {
    if (ending === 'stopped') return null;
    const read = await partialFiles.findRead();
    if (read !== null) return `it reads ${read}, of which each batch has written only its own part`;
    const unwatched = await partialFiles.findUnwatched();
    if (unwatched !== null)
      return `it may read ${unwatched}, which several batches have written, and its file system records no reads (noatime)`;
    switch (ending) {
      case 'passed':
        // A retry gets the earlier verdicts, so it lacks the effects of the tests, which may have caused the failure.
        return this.#hasFailedItself ? 'it has failed after its tests, and passed without them' : null;
      case 'failedItself':
        return partialFiles.exist ? 'it has failed, and may need files that its tests write' : null;
      case 'failedByTests': {
        const [missed] = this.divided.flatMap((later, at, all) =>
          all.slice(0, at).flatMap((earlier) => later.findMissedFile(earlier) ?? []),
        );
        return missed === undefined ? null : `its tests may need ${missed}, which earlier tests write`;
      }
    }
  }

  /** Returns whether the script has also run tests itself. Only further attempts retry or repeat those. */
  async #hasUndividedCases(ran: FinishedStep): Promise<boolean> {
    const { framework, script } = this.#options;
    const { results } = await framework.readResults([testOfCommand(script.id)], ran);
    return results.get(script.id)?.cases.some(({ name }) => name !== script.id) ?? false;
  }

  async #noteWhole(exitCode: number): Promise<void> {
    const decisions = await Promise.all(this.#decisions.values());
    const refusals = decisions.flatMap(({ notDivided }) => notDivided ?? []);
    const reason = exitCode === 0 ? NO_FRAMEWORK : 'it has failed before starting any known framework';
    if (refusals.length === 0) this.#notify(notDividedNotice(this.#options.script.id, reason));
    this.#hasNoTests = refusals.length > 0 && refusals.every((notDivided) => notDivided instanceof NoTests);
    await this.#stopDividing();
  }

  async #stopDividing(): Promise<void> {
    warnOfUnsplitCommand(this.#options.context, 'it');
    this.#state = 'whole';
    await this.#workers[Symbol.asyncDispose]();
    this.#becomesWhole.resolve();
  }

  async #answer(script: HeldScript, start: FrameworkStart): Promise<void> {
    const decision = this.#decisions.get(start.key) ?? this.#decide(start, this.#stopTests.signal);
    this.#decisions.set(start.key, decision);
    this.#workers.update();
    const { answer, divided } = await decision;
    if (answer === null) return;
    this.#workers.noteAnswer(start.key, answer);
    if (divided !== undefined && script.held.has(start.key))
      await script.partialFiles.watch(answer === 'run' ? new Map() : divided.filesPartialFor(script), divided.scope);
    script.answer(start, answer);
  }

  async #decide(start: FrameworkStart, signal: AbortSignal): Promise<Decision> {
    const { context, script, cwd } = this.#options;
    if (start.folder === null) return { answer: 'run' };
    const folder = posix.relative(`/${cwd}`, `/${start.folder}`) || '.';
    const text = describeStart(start, (word) => context.secrets.mask(word));
    let divided: DividedStart | undefined;
    try {
      const framework = await script.detect({ command: start.command, folder, env: start.env });
      if (framework === null) return { answer: 'run' };
      if (start.output === 'redirected') throw new NotDivided('the script may read its output');
      if (this.#divided.size >= LIMITS.testStarts)
        throw new NotDivided(`a script has at most ${LIMITS.testStarts} divided starts (testStarts)`);
      if (start.engine !== null)
        this.#notify(`one worker runs \`${text}\`, because others would use ${start.engine} too; move that to --setup`);
      const label = this.#divided.get(start.key)?.label ?? this.#labels.next(folder, text);
      divided = new DividedStart({ start, framework, label, folder });
      return { answer: await this.#divide(divided, signal), divided };
    } catch (error) {
      if (signal.aborted) return { answer: null };
      if (!(error instanceof NotDivided)) throw error;
      const location = folder === '.' ? '' : ` in ${folder}`;
      this.#notify(`\`${text}\`${location} runs as one test on one worker, because ${error.message}`);
      return { answer: 'run', notDivided: error, ...(divided && { divided }) };
    }
  }

  async #divide(divided: DividedStart, signal: AbortSignal): Promise<StartAnswer | null> {
    const { context } = this.#options;
    const onScheduled: DispatchContext['onScheduled'] = (scheduler) => {
      context.onScheduled(scheduler);
      this.#workers.update();
    };
    this.#divided.set(divided.start.key, divided);
    try {
      const scheduler = await divided.run({ ...context, onScheduled }, this.#workers.open(divided), signal);
      if (signal.aborted) return null;
      return scheduler.conclusion() === 'passed' ? 0 : 1;
    } finally {
      this.#workers.close(divided);
    }
  }

  #notify(text: string): void {
    this.#options.context.onEvent({ kind: 'notice', text });
  }
}

async function emptyFolder(folder: string): Promise<void> {
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder);
}
