import { addAbortListener } from 'node:events';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { Rejection } from '../../../../src/base/errors.ts';
import { DEFAULT_STRATEGIES } from '../../../../src/testing/strategies.ts';
import type { CaseResult } from '../../../../src/testing/test.ts';
import { type DispatchContext, warnOfUnsplitCommand, createSteps } from '../dispatch/dispatch-tests.ts';
import { testOfCommand, notDividedNotice } from '../frameworks/commands/whole-command.ts';
import type { Framework, Script, TestStep } from '../frameworks/common/framework.ts';
import { ListingFailed, NotDivided } from '../frameworks/common/not-divided.ts';
import { isFailed } from '../frameworks/common/plugin-events.ts';
import { hasConsent, needsList } from '../settings/settings.ts';
import type { CopyWorkspace } from '../workers/copy-workspace.ts';
import { type FinishedStep, type Slot, type StepControl, withMethods } from '../workers/workspace.ts';
import { describeDoubt, DividedStart, NoTests } from './divided-start.ts';
import { InterceptedScript } from './intercepted-script.ts';
import type { StartAnswer } from './hooks.ts';
import { Labels } from './labels.ts';
import { expectInterceptable, placeStart, type ScriptSituation } from './placement.ts';
import { ScriptWorkers } from './script-workers.ts';
import { type FrameworkStart, describeStart, findSwappedVariable } from './start.ts';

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
  /** The answer for the intercepted process, or null if the tests were stopped because the script had ended. */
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

/** How long a stopped script may clean up. The run waits only `GRACE_MS` for a worker. */
const TEARDOWN_MS = 4000;
const REPEATS_FAILURES = /\bjest\b.* (?:-f|--only-?failures)(?: |$)/i;
const NEEDS_ONE_WORKER =
  'the script has failed after its tests; if it needs what they leave in a server or outside the project, add --workers 1';
const FAILED_LAST_RUN =
  'has passed, but failed when it ran again to leave complete results for the later steps; if its tests can run only once, move those steps out of the command';

/**
 * The run of a script in one test pool. To the scheduler the script is one test, which the first worker runs. Each
 * start of a framework in it is intercepted while its tests are divided, and then ends with their verdict. So the
 * script decides what that verdict means. `placement.ts` says where the tests of a start run.
 */
export class ScriptRun implements AsyncDisposable {
  /** Resolves when the script has turned out to need no assistants. */
  readonly isUndivided: Promise<void>;
  readonly #options: ScriptRunOptions;
  readonly #workers: ScriptWorkers;
  #labels = new Labels();
  /** The decision about each start, by its key. */
  readonly #decisions = new Map<string, Promise<Decision>>();
  readonly #divided = new Map<string, DividedStart>();
  /** The keys of the starts that the script has ended before their verdict. */
  readonly #terminated = new Set<string>();
  readonly #becomesUndivided = Promise.withResolvers<void>();
  /**
   * Stops the tests of open starts. These tests outlive the loss of the first worker, but not the end of its script.
   */
  #stopTests = new AbortController();
  /**
   * How further attempts run. When it is `settled`, another attempt would add nothing. When it is `whole`, further
   * attempts intercept no start.
   */
  #state: 'dividing' | 'settled' | 'whole' = 'dividing';
  /** How the attempts of a settled script end. They repeat its own failure, which a lost worker may have left unreported. */
  #settledEnd: { exitCode: number; output: string; omitsSummary?: true } = { exitCode: 0, output: '' };
  #hasPassed = false;
  /** Whether an attempt has failed for another reason than its divided tests. */
  #hasFailedItself = false;
  #hasNoTests = false;
  /** Whether a framework that the script has started runs its tests itself. */
  #hasRefusals = false;
  #mayHaveBrokenWorker = false;
  /** Whether tests of the latest attempt have passed a retry that does not count, so that the script must restart. */
  #hasDoubtfulRetry = false;
  /** Whether the first worker is the only one that is left. */
  #isAlone = false;

  constructor(options: ScriptRunOptions) {
    const { context, framework, script, slots } = options;
    this.#options = options;
    this.isUndivided = this.#becomesUndivided.promise;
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

  /** Returns whether the script has ended a start before its verdict, as `timeout` does. */
  hasTerminated({ start }: DividedStart): boolean {
    return this.#terminated.has(start.key);
  }

  /** Whether none of the frameworks that the script has started has any tests. */
  get hasNoTests(): boolean {
    return this.#hasNoTests;
  }

  /** Whether a framework has failed to list its tests and then by itself, which may be the fault of the worker. */
  get mayHaveBrokenWorker(): boolean {
    return this.#mayHaveBrokenWorker;
  }

  /** Wraps a slot, so that its worker is the first worker, which runs the script with its starts intercepted. */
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

  async #attempt(copy: CopyWorkspace, step: TestStep, folder: string, given: StepControl): Promise<FinishedStep> {
    const control = { ...given, graceMs: TEARDOWN_MS };
    if (this.#state === 'whole') return await this.#asWhole(await this.#runWhole(copy, step, folder, control));
    if (this.#state === 'settled') {
      // The scheduler asks again for `--count` or for a retry, but the tests have had their repetitions or have passed.
      // So this attempt ends without running, and the earlier ones decide.
      await writeFile(join(folder, 'command.exit'), `${this.#settledEnd.exitCode}\n`);
      return { ...this.#settledEnd, folder, root: copy.work };
    }
    const isRestart = this.#hasDoubtfulRetry;
    if (isRestart) await this.#forgetDecisions();
    const reached = new Set<string>();
    const script: InterceptedScript = new InterceptedScript(copy, (start, terminated) => {
      // The earlier results stay in the report if the script now fails before its tests.
      if (isRestart && reached.size === 0) this.#divided.clear();
      reached.add(start.key);
      this.#answer(script, start, terminated).catch((error: unknown) => script.fail(error));
    });
    this.#workers.first = script;
    // The tests must not go on while a stopped script takes down their servers.
    using _stop = addAbortListener(control.signal, () => this.#stopTests.abort());
    const ran = await script.run(step, folder, control).finally(() => (this.#workers.first = null));
    await this.stopTests();
    // Starts that this attempt has not reached are dropped. They come from an earlier attempt, such as that of a lost
    // worker, whose keys differ if an argument contains the time.
    if (ran.exitCode === 0) for (const key of this.#divided.keys()) if (!reached.has(key)) this.#divided.delete(key);
    if (this.divided.length === 0) {
      if (ran.exitCode !== null) await this.#noteWhole(ran);
      return this.#state === 'dividing' ? ran : await this.#asWhole(ran);
    }
    const ending = await this.#endingOf(ran);
    this.#hasPassed = ending === 'passed';
    if (ending === 'stopped' || ending === 'failedItself') this.#hasFailedItself = true;
    if (ending === 'failedByTests' && this.#hasDoubtfulRetry) return withoutFiles(ran);
    // Only undivided tests are worth another attempt. The other steps count like a final check, which is not retried.
    const undivided = await this.#undividedCases(ran);
    const isSettled =
      ending !== 'stopped' && !(ending === 'failedItself' ? undivided.some(isFailed) : undivided.length > 0);
    if (isSettled) this.#settle(ending === 'failedItself' ? ran : null);
    if (ending === 'failedItself' && this.#workers.haveHelped) this.#notify(NEEDS_ONE_WORKER);
    // The batches have returned their files. The script's other files are no results, unless it updates snapshots itself.
    const updatesItself = this.#options.framework.updatesFiles === true && undivided.length > 0;
    const result = updatesItself ? ran : withoutFiles(ran);
    if (ending === 'failedByTests') return { ...result, exitCode: 0, omitsSummary: true };
    return { ...result, ...(isSettled && { omitsSummary: true }) };
  }

  /** Makes the next attempt decide about all starts again. The assistants end, because their files have changed too. */
  async #forgetDecisions(): Promise<void> {
    await this.stopTests();
    await this.#dismissAssistants();
    this.#hasDoubtfulRetry = false;
    this.#labels = new Labels();
    this.#decisions.clear();
  }

  async #dismissAssistants(): Promise<void> {
    this.#isAlone = true;
    await this.#workers[Symbol.asyncDispose]();
  }

  /**
   * Runs a further attempt without intercepting any start. It needs the hooks to learn whether a framework has failed,
   * and for Cargo.
   */
  #runWhole(copy: CopyWorkspace, step: TestStep, folder: string, control: StepControl): Promise<FinishedStep> {
    if (!this.#hasRefusals && !this.#options.script.mayUseCargo) return copy.run(step, folder, control);
    const script: InterceptedScript = new InterceptedScript(copy, (start) => script.answer(start, 'run'));
    return script.run(step, folder, control);
  }

  async #endingOf({ exitCode }: FinishedStep): Promise<AttemptEnd> {
    if (exitCode === null) return 'stopped';
    if (exitCode === 0) return 'passed';
    const decisions = await Promise.all(this.#decisions.values());
    return decisions.some(isFailure) ? 'failedByTests' : 'failedItself';
  }

  /** Keeps a script from being retried if a framework has passed its tests itself, and another step has failed. */
  async #asWhole(ran: FinishedStep): Promise<FinishedStep> {
    if (!this.#hasRefusals || !this.#options.script.hasOtherSteps || !ran.exitCode) return ran;
    if (this.#hasNoTests) {
      this.#state = 'settled';
      this.#settledEnd = { exitCode: ran.exitCode, output: ran.output };
      return ran;
    }
    // shim.sh leaves this file after a framework has failed.
    const hasFailed =
      existsSync(join(ran.folder, 'framework.failed')) || (await this.#undividedCases(ran)).some(isFailed);
    if (hasFailed) return ran;
    // The failure of an earlier attempt may still look open, because some frameworks do not name their passed cases.
    this.#settle(ran);
    return { ...ran, omitsSummary: true };
  }

  /** @param failure the attempt in which a step other than the tests has failed */
  #settle(failure: FinishedStep | null): void {
    this.#state = 'settled';
    if (failure?.exitCode)
      this.#settledEnd = { exitCode: failure.exitCode, output: failure.output, omitsSummary: true };
  }

  /** Returns the cases that the script has run itself. Only further attempts retry or repeat those. */
  async #undividedCases(ran: FinishedStep): Promise<readonly CaseResult[]> {
    const { framework, script } = this.#options;
    const { results } = await framework.readResults([testOfCommand(script.id)], ran);
    return results.get(script.id)?.cases.filter(({ name }) => name !== script.id) ?? [];
  }

  async #noteWhole(ran: FinishedStep): Promise<void> {
    const { exitCode } = ran;
    const decisions = await Promise.all(this.#decisions.values());
    const refusals = decisions.flatMap(({ notDivided }) => notDivided ?? []);
    const cases = await this.#undividedCases(ran);
    const { script } = this.#options;
    if (refusals.length === 0)
      this.#notify(notDividedNotice(script.id, whyNoFramework(script, exitCode !== 0 && cases.length === 0)));
    this.#hasRefusals = refusals.length > 0;
    this.#hasNoTests = refusals.length > 0 && refusals.every((notDivided) => notDivided instanceof NoTests);
    const failedListing = refusals.some((one) => one instanceof ListingFailed);
    const hasFailedTests = exitCode !== 0 && (cases.length === 0 || cases.some(isFailed));
    if (failedListing && hasFailedTests && this.#mayUseOtherWorker()) {
      // The next attempt lists the tests again, so that filters and the quarantine apply if it gets a healthy worker.
      this.#mayHaveBrokenWorker = true;
      this.#decisions.clear();
    } else {
      warnOfUnsplitCommand(this.#options.context, 'it');
      this.#state = 'whole';
    }
    await this.#dismissAssistants();
    this.#becomesUndivided.resolve();
  }

  /** Returns whether the script may be retried on a further worker, which would repeat any step after the tests. */
  #mayUseOtherWorker(): boolean {
    const { context, script, slots } = this.#options;
    const { strategies, workers } = context.settings;
    const isAllowed = !script.hasOtherSteps || (hasConsent(workers) && script.lastStart !== null);
    return isAllowed && slots.length > 1 && strategies.retries !== 0 && strategies.repetition === undefined;
  }

  async #answer(script: InterceptedScript, start: FrameworkStart, terminated: AbortSignal): Promise<void> {
    const signal = AbortSignal.any([this.#stopTests.signal, terminated]);
    let decision = await this.#record(start, this.#decisions.get(start.key) ?? this.#decide(start, signal));
    if (terminated.aborted) this.#terminated.add(start.key);
    else this.#terminated.delete(start.key);
    const { divided } = decision;
    if (divided !== undefined && script.intercepted.has(start.key)) {
      if (this.#mustRepeat(divided, script))
        decision = await this.#record(start, this.#repeat({ ...decision, divided }, { script, start }, signal));
      else await script.remove(divided.recordsOfFailures());
      await divided.release();
    }
    if (decision.answer === null) return;
    this.#workers.noteAnswer(start.key, decision.answer);
    script.answer(start, decision.answer);
  }

  #record({ key }: FrameworkStart, decision: Promise<Decision>): Promise<Decision> {
    this.#decisions.set(key, decision);
    this.#workers.update();
    return decision;
  }

  async #decide(start: FrameworkStart, signal: AbortSignal): Promise<Decision> {
    const { script } = this.#options;
    this.#expectSameOrder(start);
    this.#expectKnownFailures(start);
    const folder = this.#folderOf(start);
    const text = this.#textOf(start);
    return await this.#unlessRefused(start, signal, async () => {
      const runsAll =
        !needsList(this.#options.context.settings) && placeStart(start, this.#situation()).kind === 'inPlace';
      const framework = await script.detect({ command: start.command, folder, env: start.env, runsAll }, text);
      if (framework === null) return { answer: 'run' };
      expectInterceptable(start, this.#divided.size);
      const isLast = this.#nameOf(start) === `\`${script.lastStart}\``;
      const unshared = isLast ? undefined : framework.ownBuildFolder;
      const { kind: placement, reason } = placeStart(start, this.#situation(), unshared);
      if (reason !== null) this.#notify(`${this.#nameOf(start)} is not divided, because ${reason}`);
      const label = this.#divided.get(start.key)?.label ?? this.#labels.next(folder, text);
      const { context } = this.#options;
      const divided = new DividedStart({ start, framework, placement, runsAll, isLast, label, folder });
      divided.needsFirstWorker ||= this.#isAlone;
      const decision = await this.#divide(divided, context, signal);
      const doubt = decision.answer === 0 ? divided.rejectDoubtfulRetry() : null;
      return doubt === null ? decision : this.#failInDoubt(divided, doubt);
    });
  }

  #failInDoubt(divided: DividedStart, reason: string): Decision {
    this.#hasDoubtfulRetry = true;
    this.#notify(`${reason}; if the script fails, a retry starts it again`);
    return { answer: divided.exitCodeOfFailure(), divided };
  }

  /** Lets the framework run its tests itself if `run` throws NotDivided. */
  async #unlessRefused(start: FrameworkStart, signal: AbortSignal, run: () => Promise<Decision>): Promise<Decision> {
    try {
      return await run();
    } catch (error) {
      if (signal.aborted) return { answer: null };
      if (!(error instanceof NotDivided)) throw error;
      this.#notify(`${this.#nameOf(start)} runs as one test on one worker, because ${error.message}`);
      return { answer: 'run', notDivided: error };
    }
  }

  /** @throws Rejection if a worker has run the tests of an earlier start with the variables of this one */
  #expectSameOrder(start: FrameworkStart): void {
    for (const earlier of this.#divided.values()) {
      if (earlier.start.key === start.key) continue;
      const [name] = earlier.reported.flatMap((taken) => findSwappedVariable(earlier.start, start, taken) ?? []);
      if (name === undefined) continue;
      const cause = `the workers start ${this.#nameOf(start)} with the values of ${name} in different orders`;
      throw new Rejection('invalidRequest', `${cause}, so its results are mixed; fix the order, or add --workers 1`);
    }
  }

  /** @throws Rejection if jest is to repeat failures that other workers may have had */
  #expectKnownFailures(start: FrameworkStart): void {
    if (!REPEATS_FAILURES.test(start.command.join(' '))) return;
    if (this.divided.every(({ isInPlace, scheduler }) => isInPlace || scheduler?.conclusion() === 'passed')) return;
    const cause = `${this.#nameOf(start)} would not find the failures of tests that were divided`;
    throw new Rejection('invalidRequest', `${cause}; add --workers 1`);
  }

  #situation(): ScriptSituation {
    const { context, script, slots } = this.#options;
    return {
      script,
      hasConsent: hasConsent(context.settings.workers),
      hasSeveralWorkers: slots.length > 1,
      earlier: this.divided,
    };
  }

  /** Returns whether the later steps of this script would lack something that the tests have left. */
  #mustRepeat(divided: DividedStart, script: InterceptedScript): boolean {
    if (!this.#options.script.hasOtherSteps) return false;
    // If the framework checks its coverage itself, only a whole run that has passed shows that this is met.
    if (divided.isLast)
      return divided.runsAll && divided.scheduler?.conclusion() === 'passed' && divided.endsUnlikeVerdict();
    if (divided.isInPlace) return divided.lastScript !== script || divided.endsUnlikeVerdict();
    // The effects of the tests may be what has failed the earlier attempt.
    if (this.#hasFailedItself) return true;
    const partial = divided.findPartialFile(script);
    if (partial === undefined) return false;
    const reason = `a later step may read ${partial}, which no worker has as the framework would leave it`;
    const next = 'to avoid that, let the tests write nothing into the project, or pass only their command';
    this.#notify(`${this.#nameOf(divided.start)} runs again undivided, because ${reason}; ${next}`);
    return true;
  }

  /**
   * Runs all tests of a start again in their place, for the sake of what they leave. A retry repeats all of them too.
   * The earlier results stand, unless they have passed and no such run does.
   */
  async #repeat(
    earlier: Decision & { readonly divided: DividedStart },
    { script, start }: { readonly script: InterceptedScript; readonly start: FrameworkStart },
    signal: AbortSignal,
  ): Promise<Decision> {
    const { context } = this.#options;
    const own = forOneMoreRun(context);
    const mustPass = earlier.answer === 0;
    let previous = earlier.divided;
    let decision: Decision;
    let unrestored: string | undefined;
    let retries = mustPass ? (context.settings.strategies.retries ?? DEFAULT_STRATEGIES.retries) : 0;
    do {
      const again = previous.inPlace(start);
      const undone = previous;
      decision = await this.#unlessRefused(start, signal, async () => {
        await undone.undo(script, signal);
        return await this.#divide(again, own, signal);
      });
      await undone.release();
      if (undone !== earlier.divided) unrestored ??= undone.unrestored;
      previous = again;
    } while (isFailure(decision) && (retries -= 1) >= 0);
    await previous.release();
    if (mustPass && decision.answer !== 0) {
      if (typeof decision.answer === 'number') this.#notify(`${this.#nameOf(start)} ${FAILED_LAST_RUN}`);
      return decision;
    }
    this.#divided.set(start.key, earlier.divided);
    if (unrestored === undefined) return earlier;
    return this.#failInDoubt(earlier.divided, describeDoubt(this.#nameOf(start), unrestored));
  }

  async #divide(divided: DividedStart, context: DispatchContext, signal: AbortSignal): Promise<Decision> {
    const onScheduled: DispatchContext['onScheduled'] = (scheduler) => {
      context.onScheduled(scheduler);
      this.#workers.update();
    };
    this.#divided.set(divided.start.key, divided);
    try {
      const scheduler = await divided.run({ ...context, onScheduled }, this.#workers.open(divided), signal);
      if (signal.aborted) return { answer: null };
      return { answer: scheduler.conclusion() === 'passed' ? 0 : divided.exitCodeOfFailure(), divided };
    } catch (error) {
      // The framework now runs by itself, and could pass because of what its listing has written.
      const { first } = this.#workers;
      if (error instanceof NotDivided && first !== null) await divided.undo(first, signal);
      throw error;
    } finally {
      this.#workers.close(divided);
    }
  }

  /** Returns the folder of a start, relative to that of the script. */
  #folderOf({ folder }: FrameworkStart): string {
    return posix.relative(`/${this.#options.cwd}`, `/${folder ?? '.'}`) || '.';
  }

  #textOf(start: FrameworkStart): string {
    return describeStart(start, (word) => this.#options.context.secrets.mask(word));
  }

  #nameOf(start: FrameworkStart): string {
    const folder = this.#folderOf(start);
    return `\`${this.#textOf(start)}\`${folder === '.' ? '' : ` in ${folder}`}`;
  }

  #notify(text: string): void {
    this.#options.context.onEvent({ kind: 'notice', text });
  }
}

function isFailure({ answer }: Decision): boolean {
  return typeof answer === 'number' && answer !== 0;
}

/** Returns the context for tests that have their results and coverage already, and run once more. */
function forOneMoreRun(context: DispatchContext): DispatchContext {
  const { repetition: _, ...strategies } = context.settings.strategies;
  return {
    ...context,
    settings: { ...context.settings, strategies: { ...strategies, retries: 0 } },
    coverage: { add: async () => undefined, replace: async () => undefined },
  };
}

function withoutFiles(ran: FinishedStep): FinishedStep {
  return ran.files ? { ...ran, files: { ...ran.files, written: [], deleted: [] } } : ran;
}

function whyNoFramework({ untouchedVariables: [variable] }: Script, hasFailedEarly: boolean): string {
  if (variable !== undefined)
    return `it gives ${variable} a default, which can hide its framework; --framework can divide it`;
  return hasFailedEarly
    ? 'it has failed before starting any known framework'
    : 'it has started no known framework; --framework or --list can divide it';
}
