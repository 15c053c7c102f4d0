import { mkdtempDisposable, readdir, readFile, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { BatchOutcome } from '../../../src/testing/batch-outcome.ts';
import type { Batch } from '../../../src/testing/scheduler.ts';
import type { BatchResults, CaseResult, Test } from '../../../src/testing/test.ts';
import { hasFailure } from '../../../src/testing/verdicts.ts';
import type { CoverageMerger } from '../coverage/coverage-merger.ts';
import type { ReturnedFiles } from '../files/returned-files.ts';
import type { Framework, Step } from '../frameworks/common/framework.ts';
import { type FinishedStep, StepFailed, type StepLimits, WorkerLost, type Workspace } from '../workers/workspace.ts';

/** The exit codes of a shell that cannot start a program. */
const NOT_STARTED: readonly (number | null)[] = [126, 127];

export interface StepsOptions extends Omit<StepLimits, 'signal'> {
  /** A command that each worker runs first. */
  readonly setup: string | undefined;
  /** The kind of device that each worker has. */
  readonly device: string | undefined;
  /** Absent: what batches write is dropped. */
  readonly files?: Pick<ReturnedFiles, 'collect'>;
}

export interface BatchRequest extends Pick<Batch, 'tests' | 'isRetry'> {
  /** Called when the command has ended. Returns the tests that no other worker has taken over. */
  readonly kept: () => Promise<readonly Test[]>;
}

/** Runs the steps of a framework on workers, and reads what they report. All methods throw WorkerLost. */
export class Steps {
  readonly #framework: Framework;
  readonly #coverage: CoverageMerger;
  readonly #options: StepsOptions;
  readonly #finalParts = new FinalParts();

  constructor(framework: Framework, coverage: CoverageMerger, options: StepsOptions) {
    this.#framework = framework;
    this.#coverage = coverage;
    this.#options = options;
  }

  async setUp(workspace: Workspace, signal: AbortSignal): Promise<void> {
    const { setup: script } = this.#options;
    if (script === undefined) return;
    const { exitCode, output, timeout, files } = await this.#run(
      workspace,
      { script },
      this.#startLimits(signal),
      async (ran) => ran,
    );
    if (exitCode === 0) return await files?.keep(signal);
    throw new WorkerLost(`--setup ${timeout ?? `failed with exit code ${exitCode}`}: ${lastLine(output)}`, 'giveUp');
  }

  /** @throws StepFailed */
  list(workspace: Workspace, signal: AbortSignal): Promise<readonly Test[]> {
    return this.#run(workspace, this.#framework.list, this.#startLimits(signal), async (ran) => {
      signal.throwIfAborted();
      if (ran.timeout !== null) throw new StepFailed(`listing the tests ${ran.timeout}`, ran.output);
      if (NOT_STARTED.includes(ran.exitCode)) throw new CommandMissing(ran.output);
      const listed = await this.#framework.readList(ran).catch((error: unknown) => {
        throw error instanceof Rejection ? new StepFailed(workspace.mask(error.message), ran.output) : error;
      });
      if (listed.length > LIMITS.tests)
        throw new Rejection('tooLarge', `the suite has more than ${LIMITS.tests} tests (tests)`);
      // The batches of this worker start from the same files as those of the others.
      if ((ran.files?.written.length ?? 0) + (ran.files?.deleted.length ?? 0) > 0) await workspace.reset(signal);
      return [...new Map(listed.map((test) => [test.id, test])).values()];
    });
  }

  /** All tests fail once a device is gone. So if the last one has not passed, the setup shows whether it still works. */
  async batch(workspace: Workspace, request: BatchRequest, signal: AbortSignal): Promise<BatchOutcome> {
    if (request.isRetry) await workspace.reset(signal);
    const outcome = await this.#runTests(workspace, request, signal);
    const tests = await request.kept();
    const isSuspect = outcome.results.size < tests.length || [...outcome.results.values()].slice(-1).some(hasFailure);
    if (isSuspect && this.#options.device !== undefined && !signal.aborted) await this.setUp(workspace, signal);
    return outcome;
  }

  /** Whether the batches so far have left anything for `conclude`. */
  hasCheck(): boolean {
    const parts = this.#finalParts.all;
    return parts === null || (this.#framework.conclude?.(parts) ?? null) !== null;
  }

  /** @returns why the run fails although its tests have passed, or null */
  async conclude(workspace: Workspace, signal: AbortSignal): Promise<string | null> {
    const parts = this.#finalParts.all;
    if (parts === null)
      return `the data for the final check exceeds ${LIMITS.testFinalCheckBytes} bytes (testFinalCheckBytes)`;
    const step = this.#framework.conclude?.(parts) ?? null;
    if (step === null) return null;
    const { exitCode, output, timeout } = await this.#run(
      workspace,
      step,
      this.#startLimits(signal),
      async (ran) => ran,
    );
    signal.throwIfAborted();
    if (exitCode === 0) return null;
    return timeout === null
      ? output.trim() || `the final check failed with exit code ${exitCode}`
      : `the final check ${timeout}\n${output}`;
  }

  /** For setting up and listing, which may be silent for longer than a test. */
  #startLimits(signal: AbortSignal): StepLimits {
    return { signal, outputTimeoutMs: Math.max(this.#options.outputTimeoutMs ?? 0, LIMITS.testSilenceMs) };
  }

  #runTests(workspace: Workspace, request: BatchRequest, signal: AbortSignal): Promise<BatchOutcome> {
    return this.#run(workspace, this.#framework.run(request.tests), { ...this.#options, signal }, async (ran) => {
      const tests = await request.kept();
      const { exitCode, output, timeout } = ran;
      const reported = masked(await this.#framework.readResults(tests, ran), workspace);
      const returned = await this.#options.files?.collect(ran, reported.results, (text) => workspace.mask(text));
      const read = { ...reported, ...returned };
      const { results, unfinished } = read;
      if (exitCode === null && timeout === null) return { results, end: 'stopped' };
      if (results.size === 0 && unfinished === undefined && NOT_STARTED.includes(exitCode))
        throw new CommandMissing(output);
      await this.#coverage.add(ran);
      if (this.#framework.conclude !== undefined) await this.#finalParts.add(ran.folder);
      const failure = exitCode === null ? ran.isHung : exitCode !== 0;
      const common = { output, ...(failure && { hasFailed: true as const }) };
      if (exitCode !== null)
        return { problem: `it has no result; the exit code was ${exitCode}`, ...read, ...common, end: 'exited' };
      const error =
        results.size === tests.length ? { error: `the command ${timeout} after its last test\n${output}` } : {};
      return { ...read, ...error, ...common, problem: `it ${timeout}`, end: 'timedOut' };
    });
  }

  async #run<Result>(
    workspace: Workspace,
    step: Step,
    limits: StepLimits,
    read: (ran: FinishedStep) => Promise<Result>,
  ): Promise<Result> {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'quorate-step-'));
    const ran = await workspace.run(step, folder.path, limits);
    return await read({ ...ran, output: workspace.mask(ran.output) });
  }
}

/** This machine lacks the framework. Others may have it. */
class CommandMissing extends WorkerLost {
  constructor(output: string) {
    super(`the command cannot be started: ${lastLine(output)}`, 'giveUp');
  }
}

function lastLine(output: string): string {
  return output.trimEnd().split('\n').at(-1) ?? '';
}

function masked({ results, error, ...rest }: BatchResults, workspace: Workspace): BatchResults {
  const mask = ({ name, message, output, ...one }: CaseResult): CaseResult => ({
    ...one,
    name: workspace.mask(name),
    ...(message && { message: workspace.mask(message) }),
    // Only failures keep their output, so that a large suite fits into memory.
    ...(output && one.status === 'failed' && { output: workspace.mask(output) }),
  });
  return {
    ...rest,
    results: new Map(results.entries().map(([id, result]) => [id, { ...result, cases: result.cases.map(mask) }])),
    ...(error !== undefined && { error: workspace.mask(error) }),
  };
}

/** The files that batches leave for `Framework.conclude`. */
class FinalParts {
  readonly #parts: Readonly<Record<string, string>>[] = [];
  #bytes = 0;

  /** Null: they exceed `testFinalCheckBytes`. */
  get all(): readonly Readonly<Record<string, string>>[] | null {
    return this.#bytes > LIMITS.testFinalCheckBytes ? null : this.#parts;
  }

  async add(folder: string): Promise<void> {
    const entries = await readdir(folder, { withFileTypes: true });
    const part: Record<string, string> = {};
    for (const { name } of entries.filter((entry) => entry.isFile() && entry.name.startsWith('final'))) {
      const { size } = await stat(join(folder, name));
      this.#bytes += size;
      if (this.all === null) return;
      part[name] = await readFile(join(folder, name), 'utf8');
    }
    this.#parts.push(part);
  }
}
