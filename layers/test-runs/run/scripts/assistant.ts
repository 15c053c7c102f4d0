import { LIMITS } from '../../../../src/base/limits.ts';
import { abortable } from '../../../../src/async/wait.ts';
import { RunningStep } from '../dispatch/running-step.ts';
import type { Steps } from '../dispatch/steps.ts';
import type { TestStep } from '../frameworks/common/framework.ts';
import { lastLine } from '../results/describe-case.ts';
import type { CopyWorkspace } from '../workers/copy-workspace.ts';
import { type Slot, withMethods, WorkerLost } from '../workers/workspace.ts';
import { asAssistant } from './hooks.ts';
import { InterceptedScript } from './intercepted-script.ts';

export interface AssistantDependencies {
  /** The steps of the script as a whole command. */
  readonly steps: Pick<Steps, 'setUp'>;
  readonly step: () => TestStep;
  readonly signal: AbortSignal;
  readonly onChange: () => void;
  /** Receives the errors other than the loss of this worker. */
  readonly onError: (error: unknown) => void;
}

/**
 * A worker that runs the script only to reach the starts of the first worker, so that it has the same files, variables
 * and services there. It is stopped at the last of those starts. Its output and its exit code do not count.
 */
export class Assistant {
  /** The running script, or null if it is not running. */
  script: InterceptedScript | null = null;
  readonly #slot: Slot<CopyWorkspace>;
  readonly #dependencies: AssistantDependencies;
  readonly #called = Promise.withResolvers<void>();
  #isCalled = false;
  /**
   * The task that gets a worker and runs the script. It is null if the assistant has no worker and has not asked for
   * one.
   */
  #life: Promise<void> | null = null;
  #dismissed = new AbortController();
  #loss: WorkerLost | null = null;

  constructor(slot: Slot<CopyWorkspace>, dependencies: AssistantDependencies) {
    this.#slot = slot;
    this.#dependencies = dependencies;
  }

  get isCalled(): boolean {
    return this.#isCalled;
  }

  /** Whether the assistant is running the script's own steps, which may change what other workers share. */
  get isAdvancing(): boolean {
    return this.script?.intercepted.size === 0;
  }

  /** Gets a machine and a copy of the project, unless the assistant has them. */
  prepare(): void {
    this.#life ??= this.#live();
  }

  /** Lets the script begin. */
  call(): void {
    this.#isCalled = true;
    this.#called.resolve();
    this.prepare();
  }

  /** Gives up the assistant's machine, or its place in the queue. The next `prepare` or `call` asks for a new one. */
  dismiss(reason: WorkerLost): void {
    this.script?.fail(reason);
    this.#dismissed.abort(reason);
    this.#dismissed = new AbortController();
  }

  /**
   * Throws if the assistant's worker has been lost.
   * @throws WorkerLost once if the worker can be replaced, and on every call if it cannot
   */
  throwIfLost(): void {
    const loss = this.#loss;
    if (loss === null) return;
    if (loss.next === 'replace') {
      this.#loss = null;
      this.#life = null;
    }
    throw loss;
  }

  /** Resolves when the assistant has released its worker. Abort `dependencies.signal` to make it do so. */
  async ended(): Promise<void> {
    await this.#life;
  }

  async #live(): Promise<void> {
    const { steps, step, onChange, onError } = this.#dependencies;
    const signal = AbortSignal.any([this.#dependencies.signal, this.#dismissed.signal]);
    try {
      await using copy = await this.#slot.open(signal, () => undefined);
      await steps.setUp(copy, signal);
      await abortable(this.#called.promise, signal);
      const script = new InterceptedScript(copy, onChange);
      const workspace = withMethods(copy, { run: (...args) => script.run(...args) });
      this.script = script;
      await using running = new RunningStep(workspace, asAssistant(step()), {
        signal,
        outputTimeoutMs: LIMITS.testSilenceMs,
      });
      const { exitCode, output, timeout } = await running.ended;
      const end = timeout ?? `ended with exit code ${exitCode}`;
      const loss = new WorkerLost(`its script ${end} before it reached the tests: ${lastLine(output)}`, 'giveUp');
      script.fail(loss);
      throw loss;
    } catch (error) {
      if (signal.aborted) this.#life = null;
      else if (error instanceof WorkerLost) this.#loss = error;
      else onError(error);
    } finally {
      this.script = null;
      onChange();
    }
  }
}
