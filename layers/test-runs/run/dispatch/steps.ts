import { errorMessage, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { BatchOutcome } from '../../../../src/testing/batch-outcome.ts';
import type { Batch } from '../../../../src/testing/scheduler.ts';
import type { BatchResults, CaseResult, Test } from '../../../../src/testing/test.ts';
import { hasFailure } from '../../../../src/testing/verdicts.ts';
import type { CoverageMerger } from '../coverage/coverage-merger.ts';
import type { ReturnedFiles } from '../files/returned-files.ts';
import { APP_REFUSED, DEVICE_LOST, type Framework, type TestStep } from '../frameworks/common/framework.ts';
import { listedMaxFailures, listedUnits, unexplainedExit } from '../frameworks/common/plugin-events.ts';
import { NOT_STARTED_EXIT_CODES } from '../frameworks/common/step-files.ts';
import type { RunSecrets } from '../project/run-secrets.ts';
import { clipOutput, lastLine, nameSome, withRelativePaths } from '../results/describe-case.ts';
import { StepFailed, WorkerLost, type Workspace } from '../workers/workspace.ts';
import { attachVideos, needsVideo } from './attach-videos.ts';
import { FinalParts } from './final-parts.ts';
import type { Remarks } from './remarks.ts';
import { type PortReservation, ReservedPorts } from './reserved-ports.ts';
import { type EndedStep, RunningStep, type StepLimits } from './running-step.ts';

/** How long a device may take to show its state. One that needs longer counts as frozen. */
const INSPECTION_MS = 60_000;
/** How many characters of a skipped case's output are kept. */
const SKIP_OUTPUT_LENGTH = 512;

export interface StepsOptions extends StepLimits {
  readonly secrets: Pick<RunSecrets, 'streamMask'>;
  readonly coverage: Pick<CoverageMerger, 'add' | 'replace'>;
  /** A command that each worker runs first. */
  readonly setup: string | undefined;
  /** The kind of device that each worker has. */
  readonly device: string | undefined;
  readonly remarks?: Remarks;
  /** Collects the files that batches write. If it is absent, they are dropped. */
  readonly files?: Pick<
    ReturnedFiles,
    'collect' | 'collectAll' | 'collectReports' | 'noteReportsTooLarge' | 'noteVideoProblem' | 'pulled'
  >;
}

export interface BatchRequest extends Pick<Batch, 'tests' | 'isRetry'> {
  /** Called when the command has ended. Returns the tests that no other worker has taken over. */
  readonly kept: () => Promise<readonly Test[]>;
  /** The process that has listed the tests, if it waits to run this batch. */
  readonly waiting: RunningStep | undefined;
  /** Called with all results so far, while the command runs. */
  readonly onResults: (results: BatchResults['results']) => void;
  /** Called with the output of the command, but only if its step has `TestStep.showsOutput`. */
  readonly onOutput: (text: string) => void;
}

/** The loss of a worker's device. The batch runs again on another device, without using up a retry. */
export class DeviceLost extends WorkerLost {
  /** The results of the tests that failed before the device was lost. These failures still count. */
  readonly failures: BatchResults['results'];

  constructor(reason: string, results: BatchResults['results']) {
    super(`its device is gone: ${reason}`);
    this.failures = new Map(results.entries().filter(([, result]) => hasFailure(result)));
  }
}

/** Runs the steps of a framework on workers, and reads what they report. Running a step may throw WorkerLost. */
export class Steps {
  readonly #framework: Framework;
  readonly #options: StepsOptions;
  readonly #finalParts = new FinalParts();
  readonly #ports = new ReservedPorts();
  #hasConcluded = false;
  /** The first listing, which defines the tests of the run. The listings of other workers are compared with it. */
  #listed:
    | (Pick<Workspace, 'pool'> & { readonly exitCode: number | null; readonly units: ReadonlySet<string> })
    | null = null;
  #maxFailures = Infinity;

  constructor(framework: Framework, options: StepsOptions) {
    this.#framework = framework;
    this.#options = options;
  }

  /**
   * Runs `--setup` and the installation on the device, where the run has them.
   * @throws StepFailed if the device refuses the app
   */
  async setUp(workspace: Workspace, signal: AbortSignal): Promise<void> {
    const { setup: script } = this.#options;
    const { device } = this.#framework;
    if (script !== undefined) await this.#runSetup('--setup', workspace, { script }, signal);
    if (device !== undefined) await this.#runSetup('the installation', workspace, device.install, signal);
  }

  async #runSetup(what: string, workspace: Workspace, step: TestStep, signal: AbortSignal): Promise<void> {
    await using running = this.#start(workspace, step, signal);
    const { exitCode, output, timeout, files } = this.#expectDevice(await running.ended);
    if (exitCode === 0) return await files?.keep(signal);
    if (exitCode === APP_REFUSED && step === this.#framework.device?.install)
      throw new StepFailed(`${what} failed on ${workspace.serial ?? workspace.machine}`, output);
    throw new WorkerLost(`${what} ${timeout ?? `failed with exit code ${exitCode}`}: ${lastLine(output)}`, 'giveUp');
  }

  /** Returns whether each worker should list the tests, because the listing process goes on to run them. */
  listsEverywhere(): boolean {
    return this.#framework.select !== undefined && !(this.#listed !== null && this.#framework.configured?.().isOneTest);
  }

  startListing(workspace: Workspace, signal: AbortSignal): RunningStep {
    return this.#start(workspace, this.#framework.list, signal, { mayWait: this.listsEverywhere() });
  }

  /** The number of failed cases after which the command stops, as `list` has found. */
  get maxFailures(): number {
    return this.#maxFailures;
  }

  /**
   * Reads the tests of the run from a listing.
   * @throws StepFailed if the listing fails
   */
  async list(listing: RunningStep, signal: AbortSignal): Promise<readonly Test[]> {
    const ran = this.#expectDevice(await untilListed(listing, signal));
    if (ran.timeout !== null) throw new StepFailed(`listing the tests ${ran.timeout}`, ran.output);
    const listed = await this.#framework.readList(ran).catch((error: unknown) => {
      throw error instanceof Rejection ? new StepFailed(listing.workspace.mask(error.message), ran.output) : error;
    });
    if (listed.length > LIMITS.tests)
      throw new Rejection('tooLarge', `the suite has more than ${LIMITS.tests} tests (tests)`);
    const units = new Set((await listedUnits(ran)).flat());
    this.#listed = { pool: listing.workspace.pool, exitCode: ran.exitCode, units };
    this.#maxFailures = await listedMaxFailures(ran);
    return [...new Map(listed.map((test) => [test.id, test])).values()];
  }

  /**
   * Prepares a worker for batches after it has listed the tests. Returns why its listing fails the run, or null.
   * @throws WorkerLost if it cannot list what another worker of its pool could
   */
  async checkListing(listing: RunningStep, signal: AbortSignal): Promise<string | null> {
    const ran = await untilListed(listing, signal);
    const extra = new Set((await listedUnits(ran)).flat()).difference(this.#listed?.units ?? new Set());
    const isWhole = this.#framework.configured?.().isOneTest === true;
    if (isWhole || !listing.isWaiting) {
      await listing[Symbol.asyncDispose]();
      // The batches of this worker must start from the same files as those of the others.
      await listing.workspace.reset(signal);
    }
    if (isWhole) return null;
    if (ran.exitCode !== 0 && ran.exitCode !== this.#listed?.exitCode) {
      const failure = `listing the tests ${ran.timeout ?? `failed with exit code ${ran.exitCode}`}`;
      if (listing.workspace.pool !== this.#listed?.pool) return `${failure}\n${ran.output}`;
      throw new WorkerLost(`${failure}: ${lastLine(ran.output)}`, 'giveUp');
    }
    if (extra.size === 0) return null;
    return listing.workspace.mask(`only some workers find these tests, so they did not run: ${nameSome([...extra])}`);
  }

  /** Reserves the ports of a worker's servers. The worker may run batches only while it has this reservation. */
  async reservePorts(workspace: Workspace, signal: AbortSignal): Promise<PortReservation> {
    const step = workspace.hasOwnNetwork ? null : (this.#framework.findPorts?.() ?? null);
    if (step === null) return this.#ports.reserve('');
    await using running = this.#start(workspace, step, signal);
    const { exitCode, output } = await untilListed(running, signal);
    if (exitCode !== 0) throw new WorkerLost(`finding the ports of its servers failed: ${lastLine(output)}`);
    return this.#ports.reserve(output);
  }

  /** Ends a waiting process for which there are no tests. Returns why it fails the run, or null. */
  async dismiss(listing: RunningStep, signal: AbortSignal): Promise<string | null> {
    await using running = listing;
    running.select(this.#framework.select?.([]) ?? '', this.#options);
    const { error = null } = await this.#read([], await running.ended, running.workspace);
    await running.workspace.reset(signal);
    return error;
  }

  /**
   * Runs a batch and returns its outcome. All tests fail once a device is gone. So if the worker has a device that the
   * framework does not manage, and the last test has not passed, the setup runs again to show whether the device works.
   */
  async batch(workspace: Workspace, request: BatchRequest, signal: AbortSignal): Promise<BatchOutcome> {
    const outcome = await this.#runTests(workspace, request, signal);
    const { device } = this.#framework;
    if (device !== undefined) {
      const checked =
        outcome.end === 'timedOut' ? await this.#inspect(workspace, device.inspect, outcome, signal) : outcome;
      const recorded = await this.#endRecording(workspace, checked, signal);
      await this.#pull(workspace, request.tests, signal);
      return recorded;
    }
    const tests = await request.kept();
    const isSuspect = outcome.results.size < tests.length || [...outcome.results.values()].slice(-1).some(hasFailure);
    if (isSuspect && this.#options.device !== undefined && !signal.aborted) await this.setUp(workspace, signal);
    return outcome;
  }

  /** Saves or discards the screen recording of a batch. As in `#pull`, nothing that happens here changes a verdict. */
  async #endRecording(workspace: Workspace, outcome: BatchOutcome, signal: AbortSignal): Promise<BatchOutcome> {
    const recording = this.#framework.device?.recording;
    const { files } = this.#options;
    if (recording === undefined || files === undefined || signal.aborted) return outcome;
    const isNeeded = needsVideo(outcome, recording);
    const step = isNeeded ? recording.save : recording.discard;
    await using running = new RunningStep(workspace, step, { signal, batchTimeoutMs: LIMITS.testPullMs });
    try {
      const ran = await running.ended;
      if (!isNeeded || signal.aborted) return outcome;
      if (ran.exitCode !== 0)
        files.noteVideoProblem(ran.timeout === null ? lastLine(ran.output) : `pulling ${ran.timeout}`);
      // A step that was stopped may have left a partial video, so nothing is attached.
      if (ran.exitCode === null) return outcome;
      return attachVideos(outcome, await files.collectAll(ran, workspace.mask), recording);
    } catch (error) {
      if (isNeeded) files.noteVideoProblem(workspace.mask(errorMessage(error)));
      return outcome;
    }
  }

  /**
   * Pulls the files of a batch from its device. The results of the batch stand whatever happens here. If the worker is
   * lost, its next step reports that.
   */
  async #pull(workspace: Workspace, tests: readonly Test[], signal: AbortSignal): Promise<void> {
    const pull = this.#framework.device?.pull?.(tests);
    const pulled = this.#options.files?.pulled;
    if (!pull || pulled === undefined || signal.aborted) return;
    await using running = new RunningStep(workspace, pull.step, { signal, batchTimeoutMs: LIMITS.testPullMs });
    try {
      const { folder } = await running.ended;
      await pulled.collect(pull.archives, folder, workspace);
    } catch (error) {
      if (!(error instanceof WorkerLost)) throw error;
      pulled.noteIncomplete(pull.archives);
    }
  }

  async #inspect(
    workspace: Workspace,
    step: TestStep,
    outcome: BatchOutcome,
    signal: AbortSignal,
  ): Promise<BatchOutcome> {
    await using running = new RunningStep(workspace, step, { signal, batchTimeoutMs: INSPECTION_MS });
    const ran = await running.ended;
    if (ran.timeout !== null) throw new DeviceLost('it does not answer', outcome.results);
    this.#expectDevice(ran, outcome.results);
    return { ...outcome, diagnostics: await this.#options.files?.collectAll(ran, workspace.mask) };
  }

  #expectDevice(ran: EndedStep, results: BatchResults['results'] = new Map()): EndedStep {
    if (this.#framework.device === undefined || ran.exitCode !== DEVICE_LOST) return ran;
    throw new DeviceLost(lastLine(ran.output), results);
  }

  /** Returns whether the batches so far have left anything for `conclude` or for `report`. */
  hasLastStep(kind: 'conclude' | 'report'): boolean {
    const parts = this.#finalParts;
    return parts.exceedLimit('check') || (this.#framework[kind]?.(parts.complete()) ?? null) !== null;
  }

  /** Returns whether the final check judges what all batches have left. */
  checksAllBatches(): boolean {
    return this.#finalParts.hasFilesForCheck();
  }

  /** Returns whether the framework has a `report` step, and neither that step nor `conclude` has run yet. */
  awaitsReport(): boolean {
    return !this.#hasConcluded && this.#framework.report !== undefined;
  }

  /** Runs the final check. Returns why the run fails although its tests have passed, or null. */
  async conclude(workspace: Workspace, signal: AbortSignal): Promise<string | null> {
    if (!this.#finalParts.exceedLimit('check')) return await this.#runLast('conclude', workspace, signal);
    this.#hasConcluded = true;
    return `the data for the final check exceeds ${LIMITS.testFinalCheckBytes} bytes (testFinalCheckBytes)`;
  }

  /** Writes the framework's own reports of a run that has failed. Returns why that was not possible, or null. */
  report(workspace: Workspace, signal: AbortSignal): Promise<string | null> {
    return this.#runLast('report', workspace, signal);
  }

  async #runLast(kind: 'conclude' | 'report', workspace: Workspace, signal: AbortSignal): Promise<string | null> {
    const step = this.#framework[kind]?.(this.#finalParts.complete()) ?? null;
    const error = step && (await this.#runFinal(step, workspace, signal));
    if (this.#finalParts.exceedLimit('report')) this.#options.files?.noteReportsTooLarge();
    this.#hasConcluded = true;
    return error;
  }

  async #runFinal(step: TestStep, workspace: Workspace, signal: AbortSignal): Promise<string | null> {
    await using running = this.#start(workspace, step, signal);
    const ran = await running.ended;
    const { exitCode, output, timeout } = ran;
    signal.throwIfAborted();
    if (step.writesReports) await this.#options.files?.collectReports(ran, workspace.mask);
    await this.#options.coverage.replace(ran);
    if (exitCode === 0) return null;
    if (timeout !== null) return `the final check ${timeout}\n${output}`;
    return output.trim() || `the final check failed with exit code ${exitCode}`;
  }

  /** Starts a step that runs no tests, such as the setup or the listing. It may be silent for longer than a test. */
  #start(workspace: Workspace, step: TestStep, signal: AbortSignal, { mayWait = false } = {}): RunningStep {
    const outputTimeoutMs = Math.max(this.#options.outputTimeoutMs ?? 0, LIMITS.testSilenceMs);
    return new RunningStep(workspace, step, { signal, outputTimeoutMs, mayWait });
  }

  async #runTests(workspace: Workspace, request: BatchRequest, signal: AbortSignal): Promise<BatchOutcome> {
    const { waiting, tests } = request;
    if (waiting !== undefined) {
      await using listing = waiting;
      // The files of the paused step grow once it continues.
      const before = await listedUnits(await listing.paused());
      listing.select(this.#framework.select?.(tests) ?? '', this.#options);
      const outcome = await this.#follow(listing, request);
      const after = await listedUnits(await listing.ended);
      const error = 'the command started the framework again, and those tests did not run';
      return after.length > before.length ? { ...outcome, error } : outcome;
    }
    if (request.isRetry) await workspace.reset(signal);
    const step = this.#framework.run(tests);
    const mask = this.#options.secrets.streamMask();
    const decoder = new TextDecoder();
    const show = (bytes: Uint8Array): void => request.onOutput(decoder.decode(bytes, { stream: true }));
    const onOutput = step.showsOutput && ((chunk: Uint8Array): void => show(mask.push(Buffer.from(chunk))));
    await using running = new RunningStep(workspace, step, { ...this.#options, signal, onOutput });
    const outcome = await this.#follow(running, request);
    if (step.showsOutput) show(mask.end());
    return outcome;
  }

  async #follow(running: RunningStep, { tests, kept, onResults }: BatchRequest): Promise<BatchOutcome> {
    const { workspace } = running;
    const ran = await running.follow(async (soFar) =>
      onResults(masked(await this.#framework.readResults(tests, soFar), workspace, soFar.root).results),
    );
    const outcome = await this.#read(await kept(), ran, workspace);
    const destination = this.#framework.updatesFiles ? 'workingCopy' : 'report';
    const returned = await this.#options.files?.collect(ran, outcome.results, workspace.mask, destination);
    this.#expectDevice(ran, (returned ?? outcome).results);
    await this.#options.remarks?.add(ran, (text) => workspace.mask(text));
    if (outcome.end !== 'stopped') {
      await this.#options.coverage.add(ran);
      if (this.#framework.conclude !== undefined) await this.#finalParts.add(ran.folder);
    }
    return { ...outcome, ...returned };
  }

  /**
   * Returns the outcome of a batch that has ended. If results are missing, the scheduler looks for the test that
   * explains a failure, and fails the run if it finds none.
   */
  async #read(tests: readonly Test[], ran: EndedStep, workspace: Workspace): Promise<BatchOutcome> {
    const { exitCode, output, timeout } = ran;
    const read = masked(await this.#framework.readResults(tests, ran), workspace, ran.root);
    const { results, unfinished } = read;
    if (exitCode === null && timeout === null) return { results, end: 'stopped' };
    const isComplete = tests.every(({ id }) => results.has(id));
    const hasCases = results.values().some(({ cases }) => cases.length > 0);
    const hasBegun = hasCases || unfinished !== undefined || ran.omitsSummary === true;
    if (tests.length > 0 && !hasBegun) expectStarted(ran);
    const failure = exitCode === null ? ran.isHung : exitCode !== 0;
    const common = { ...read, output, ...(failure && { hasFailed: true as const }) };
    if (exitCode === null) {
      const isExplained = results.values().some(({ cases }) => cases.some(({ isSummary }) => isSummary));
      const error = isComplete && !isExplained && { error: `the command ${timeout} after its last test\n${output}` };
      const final = new Map(results.entries().filter(([, one]) => read.mayHideError !== true || hasFailure(one)));
      return { mayHideError: true, ...common, ...error, results: final, problem: `it ${timeout}`, end: 'timedOut' };
    }
    const error = isComplete && !results.values().some(hasFailure) && unexplainedExit(ran);
    const problem = `it has no result; the exit code was ${exitCode}`;
    return { problem, mayHideError: failure, ...error, ...common, end: 'exited' };
  }
}

async function untilListed(listing: RunningStep, signal: AbortSignal): Promise<EndedStep> {
  const ran = await listing.paused();
  signal.throwIfAborted();
  expectStarted(ran);
  return ran;
}

/** Gives up the slot if the command could not be started. This machine lacks the framework, but others may have it. */
function expectStarted({ exitCode, output }: EndedStep): void {
  if (NOT_STARTED_EXIT_CODES.includes(exitCode))
    throw new WorkerLost(`the command cannot be started: ${lastLine(output)}`, 'giveUp');
}

/** Returns the results with secrets masked, paths made relative, and only the output that the reports need. */
function masked({ results, error, problem, ...rest }: BatchResults, workspace: Workspace, root: string): BatchResults {
  const readable = (text: string): string => withRelativePaths(workspace.mask(text), root);
  const mask = ({ name, message, output, ...one }: CaseResult): CaseResult => ({
    ...one,
    name: workspace.mask(name),
    ...(message && { message: readable(message) }),
    // Passed cases lose their output, so that a large suite fits into memory. A skip's output may hold its reason.
    ...(output && one.status === 'failed' && { output: readable(output) }),
    ...(output && one.status === 'skipped' && { output: clipOutput(readable(output), SKIP_OUTPUT_LENGTH) }),
  });
  return {
    ...rest,
    results: new Map(results.entries().map(([id, result]) => [id, { ...result, cases: result.cases.map(mask) }])),
    ...(error !== undefined && { error: workspace.mask(error) }),
    ...(problem !== undefined && { problem: workspace.mask(problem) }),
  };
}
