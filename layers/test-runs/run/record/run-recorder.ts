import { randomUUID } from 'node:crypto';
import type { TestCaseView, TestRunView } from '../../api/test-run-view.ts';
import { retry } from '../../../../src/async/retry.ts';
import { sleepOrAbort } from '../../../../src/async/sleep.ts';
import { errorMessage } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import type { CallOptions } from '../../../../src/client/http/calls.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import type { TestRunRequest, TestRunUpdate } from '../../../../src/client/resources/result-clients.ts';
import { NO_PROGRESS, type TestRunResult } from '../../rules/test-run.ts';
import { type CaseReport, countVerdicts, type Report } from '../../../../src/testing/report.ts';
import type { Scheduler } from '../../../../src/testing/scheduler.ts';
import { scanFolder, treeOf } from '../../../../node/blobs/trees/index.ts';
import { isTemporaryError } from '../../../../node/client/retry-request.ts';
import type { RunSecrets } from '../project/run-secrets.ts';
import { withRepeatsMarked } from '../results/describe-case.ts';
import { safeAttachments, REPORT_FILES } from '../results/report-files.ts';
import type { TestRunListener } from '../results/run-report.ts';
import { maskNames } from './mask-results.ts';
import { asNote, type ResultFiles, ResultsBuilder } from './results-builder.ts';

export interface RecorderDependencies {
  readonly client: QuorateClient;
  readonly secrets: Pick<RunSecrets, 'mask' | 'areIn'>;
  readonly onEvent: TestRunListener;
}

export interface RecorderTimes {
  /** The time between two requests. Requests that only ask whether the run was cancelled do not reach the Raft log. */
  readonly pollMs: number;
  /** The longest time between two updates. It leaves room for several failed ones within `testRunSilenceMs`. */
  readonly updateMs: number;
  /** How long the last update is repeated while the cluster is unreachable. */
  readonly giveUpMs: number;
}

export interface RunEnd {
  readonly result: TestRunResult;
  readonly problem?: string | undefined;
  /** The report and the folder of its files. Absent if the run ended without a report. */
  readonly written?: { readonly report: Pick<Report, 'cases' | 'batches'>; readonly folder: string };
}

const TIMES: RecorderTimes = { pollMs: 2000, updateMs: LIMITS.testRunSilenceMs / 6, giveUpMs: 30_000 };
/** The delay between updates with new results, as a fraction of the run's age, so that a long run sends few updates. */
const WAIT_OF_AGE = 0.1;
const RETRY_MS = 500;
/**
 * The files that are recorded in the cluster. The reports of a framework and the files of devices are left out, because
 * they may hold secrets in a form that cannot be masked, such as the archive in Playwright's page.
 */
const { allure: _allure, ofFramework: _ofFramework, ofDevices: _ofDevices, ...RECORDED_FILES } = REPORT_FILES;

/** Records a run in the cluster while it runs. It never throws: what cannot be recorded is a notice. */
export class RunRecorder {
  readonly #dependencies: RecorderDependencies;
  readonly #origin: TestRunRequest;
  readonly #times: RecorderTimes;
  readonly #builder = new ResultsBuilder();
  readonly #cancelled = new AbortController();
  readonly #stop = new AbortController();
  readonly #loop: Promise<void>;
  /** The record: `new` until it is created, and `off` if the cluster does not record this run. */
  #run: TestRunView | 'new' | 'off' = 'new';
  #scheduler: Pick<Scheduler, 'decided' | 'open'> | null = null;
  #latest: Omit<TestRunUpdate, 'results'> = { counts: NO_PROGRESS.counts };
  #sequence = 0;
  #hasChanged = false;
  /** Why the cases cannot be stored. The counts are recorded nevertheless. */
  #refusal: string | null = null;

  constructor(dependencies: RecorderDependencies, origin: Omit<TestRunRequest, 'key'>, times = TIMES) {
    this.#dependencies = dependencies;
    this.#origin = { ...origin, key: randomUUID() };
    this.#times = times;
    this.#loop = this.#keepRecording();
  }

  /** The signal that aborts when the run has been cancelled through the API. */
  get cancelled(): AbortSignal {
    return this.#cancelled.signal;
  }

  noteGroup(group: string): void {
    this.#latest = { ...this.#latest, group };
    this.#hasChanged = true;
  }

  /** Notes that there may be new results, which the next update sends. */
  noteResults(scheduler = this.#scheduler): void {
    this.#scheduler = scheduler;
    this.#hasChanged = true;
  }

  /**
   * Asks the cluster at once whether the run was cancelled. Without that, workers that were cancelled with the run
   * would look like lost ones, or like crashed tests.
   */
  async checkCancelled(): Promise<void> {
    if (typeof this.#run === 'string') return;
    await this.#dependencies.client.testRuns.get(this.#run.id).then(
      (run) => this.#noteIfCancelled(run),
      // Without an answer, the run counts as not cancelled.
      () => undefined,
    );
  }

  /** Stops the regular updates, and records the result with the reports. */
  async finish({ result, problem, written }: RunEnd): Promise<void> {
    this.#stop.abort();
    await this.#loop;
    const giveUpAt = performance.now() + this.#times.giveUpMs;
    const delayMs = (error: unknown): number | null =>
      isRetryable(error) && performance.now() < giveUpAt ? RETRY_MS : null;
    try {
      await retry(() => this.#create({}), { delayMs });
      if (this.#run === 'off') return;
      if (written === undefined) this.#setDecidedCases();
      else this.#setCases(written.report, 0);
      const files =
        written === undefined ? NO_FILES : await filesIn(written.folder).catch((error) => this.#omit(error));
      this.#latest = { ...this.#latest, result, problem: problem && asNote(this.#dependencies.secrets.mask(problem)) };
      await retry(() => this.#update(files, {}), { delayMs });
    } catch (error) {
      this.#giveUp(error);
    }
  }

  async #keepRecording(): Promise<void> {
    const { signal } = this.#stop;
    const { pollMs, updateMs } = this.#times;
    const began = performance.now();
    let updatedAt = began;
    while (!signal.aborted && this.#run !== 'off') {
      try {
        const now = performance.now();
        const waitMs = this.#hasChanged ? Math.min((now - began) * WAIT_OF_AGE, updateMs) : updateMs;
        if (this.#run === 'new') await this.#create({ signal });
        else if (now - updatedAt >= waitMs) {
          this.#setDecidedCases();
          await this.#update(null, { signal });
          updatedAt = now;
        } else this.#noteIfCancelled(await this.#dependencies.client.testRuns.get(this.#run.id, { signal }));
      } catch (error) {
        this.#hasChanged = true;
        if (!signal.aborted && !isRetryable(error)) this.#giveUp(error);
      }
      await sleepOrAbort(pollMs, { signal });
    }
  }

  async #create(call: CallOptions): Promise<void> {
    if (this.#run !== 'new') return;
    const { client, onEvent } = this.#dependencies;
    const { job: _job, attempt: _attempt, ...unlinked } = this.#origin;
    try {
      this.#run = await client.testRuns.create(this.#origin, call).catch((error: unknown) => {
        // The job may belong to another project than the run, which is then recorded without it.
        if (!(error instanceof ApiError) || error.problem.field !== 'job') throw error;
        return client.testRuns.create(unlinked, call);
      });
      onEvent({ kind: 'recording', run: this.#run.id });
    } catch (error) {
      // A cluster of an earlier version cannot record test runs, so recording is switched off without a notice.
      if (!(error instanceof ApiError) || (error.code !== 'notFound' && error.code !== 'needsUpgrade')) throw error;
      this.#run = 'off';
    }
  }

  #setDecidedCases(): void {
    if (this.#scheduler !== null && this.#hasChanged) this.#setCases(this.#scheduler.decided(), this.#scheduler.open());
    this.#hasChanged = false;
  }

  #setCases({ cases, batches }: Pick<Report, 'cases' | 'batches'>, openTests: number): void {
    const { secrets } = this.#dependencies;
    const keyOf = ({ test, suite, name, pool, verdict, attempts }: CaseReport): string =>
      [test, suite, name, pool, verdict, attempts.length].join('\0');
    this.#builder.replace(cases, keyOf, (one) => toCaseView(maskNames(one, secrets), batches));
    this.#latest = { ...this.#latest, counts: countVerdicts(cases), openTests };
  }

  /** Sends an update. If the cluster refuses the files, it stores only the cases, and failing that only the counts. */
  async #update(final: ResultFiles | null, call: CallOptions): Promise<void> {
    const { client } = this.#dependencies;
    if (typeof this.#run === 'string') return;
    const { id } = this.#run;
    const send = async (results?: string): Promise<void> => {
      const problems = [this.#latest.problem, this.#refusal].filter(Boolean);
      const body = { ...this.#latest, results, problem: problems.length > 0 ? asNote(problems.join('; ')) : undefined };
      this.#noteIfCancelled(await client.testRuns.update(id, (this.#sequence += 1), body, call));
    };
    const hasResults = final !== null || (this.#scheduler !== null && this.#refusal === null);
    for (const files of hasResults ? new Set([final, final && NO_FILES]) : []) {
      try {
        if (files === final) this.#refusal = null;
        return await send(await this.#builder.upload(client, files, call));
      } catch (error) {
        if (isRetryable(error) || call.signal?.aborted) throw error;
        if (error instanceof ApiError && error.code === 'alreadyFinal') return await this.#expectFinished(id, error);
        this.#omit(error, files === null || files === NO_FILES ? 'cases' : 'reports');
      }
    }
    await send();
  }

  /** Throws the error unless an earlier try of the last update has ended the run, and only its answer was lost. */
  async #expectFinished(id: string, error: ApiError): Promise<void> {
    const { state } = await this.#dependencies.client.testRuns.get(id);
    if (state === 'lost' || this.#latest.result === undefined) throw error;
  }

  #omit(error: unknown, what: 'cases' | 'reports' = 'reports'): ResultFiles {
    const text = `${what === 'cases' ? 'some cases' : 'the reports'} are not recorded: ${errorMessage(error)}`;
    this.#refusal = text;
    this.#dependencies.onEvent({ kind: 'notice', text });
    return NO_FILES;
  }

  #noteIfCancelled({ cancelledBy }: TestRunView): void {
    if (cancelledBy === null || this.cancelled.aborted) return;
    this.#dependencies.onEvent({ kind: 'notice', text: `the test run was cancelled by ${cancelledBy}` });
    this.#cancelled.abort(new DOMException('the test run was cancelled', 'AbortError'));
  }

  #giveUp(error: unknown): void {
    this.#run = 'off';
    this.#dependencies.onEvent({ kind: 'notice', text: `the test run is not recorded: ${errorMessage(error)}` });
  }
}

const NO_FILES: ResultFiles = { entries: [], files: new Map() };

/** Returns whether another try may succeed. A blob that was lost with a node is uploaded again by the next try. */
function isRetryable(error: unknown): boolean {
  const lacksBlob = error instanceof ApiError && error.code === 'notFound' && error.message.includes('the blob ');
  return lacksBlob || isTemporaryError(error);
}

/** Returns the files to record. The folder may be one of the user's, so only the known names are included. */
function filesIn(folder: string): Promise<ResultFiles> {
  const own = new Set<string | undefined>(Object.values(RECORDED_FILES));
  return treeOf(scanFolder(folder, { skips: (path) => !own.has(path.split('/')[0]) }));
}

function toCaseView(one: CaseReport, batches: Report['batches']): TestCaseView {
  const { suite, name, pool, file, verdict } = one;
  const attempts = withRepeatsMarked(one).attempts.map((attempt) => {
    const { status, ms, message, output, batch, repeat } = attempt;
    const attachments = safeAttachments(attempt);
    const machine = batches[batch]?.machine;
    return { status, ms, machine, message, output, repeat, ...(attachments.length > 0 && { attachments }) };
  });
  return { suite, name, pool, file, verdict, attempts };
}
