import { posix } from 'node:path';
import { isFinalView, type JobView } from '../../../../src/api/views/views.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { FOLDERS } from '../../rules/job/ci-job.ts';
import { Variables } from '../../rules/job/variables.ts';
import { retryRequest } from '../../../../node/client/retry-request.ts';
import { outputFolder } from '../../pipelines/run/job-outputs.ts';
import { allJobs, fullName, type PipelineState } from '../../pipelines/run/pipeline-state.ts';
import {
  isRejectedRequest,
  type JUnitRecordRequest as Reports,
  recordJUnit,
} from '../../../test-runs/run/record/record-junit.ts';

interface ReportOptions {
  readonly signal: AbortSignal;
  readonly secretsOf: (names: readonly string[], since: number) => Promise<readonly string[] | 'unknown'>;
  /**
   * Called if the cluster refuses the reports of a job, and also the empty test run that would record this problem.
   * The result of the pipeline does not change.
   */
  readonly onFailure: (job: string, reason: string) => void;
}

type ReportDescription = Pick<Reports, 'name' | 'branch'> & { readonly hasIdentity: boolean };

/** Records `artifacts:reports:junit` of the jobs of one pipeline as test runs, one after the other. */
export class JUnitRecorder {
  readonly #client: QuorateClient;
  readonly #options: ReportOptions;
  readonly #seen = new Set<string>();
  #queue: Promise<void> = Promise.resolve();
  #failure: Error | null = null;

  constructor(client: QuorateClient, options: ReportOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** Queues the reports of the jobs that have ended since the last call. */
  record(state: PipelineState): void {
    for (const job of allJobs(state)) {
      const { planned, view } = job;
      if (planned.kind !== 'script' || planned.reports['junit'] === undefined) continue;
      if (view === null || !isFinalView(view) || this.#seen.has(attemptOf(view))) continue;
      this.#seen.add(attemptOf(view));
      const branch = new Variables(state.variables.predefined).expand('$CI_COMMIT_REF_NAME') || undefined;
      const hasIdentity = Object.keys(planned.idTokens).length > 0;
      const step = (): Promise<void> => this.#record(view, { name: fullName(job), branch, hasIdentity });
      this.#queue = this.#queue
        .then(() => retryRequest(step, this.#options.signal))
        .catch((error: Error) => this.#fail(view.id, error));
    }
  }

  /** Resolves when all reports that are queued so far have been recorded, or have failed. */
  settled(): Promise<void> {
    return this.#queue;
  }

  /**
   * Waits for the queued reports.
   * @throws The first error for which a later try, or another token, may help. Rejected requests go to `onFailure`.
   */
  async finished(): Promise<void> {
    await this.#queue;
    if (this.#failure !== null) throw this.#failure;
  }

  async #record(view: JobView, { name, branch, hasIdentity }: ReportDescription): Promise<void> {
    const { signal, secretsOf } = this.#options;
    signal.throwIfAborted();
    const found = await this.#filesOf(view);
    const { attempt, assignedAt = view.submittedAt } = view.attempts.at(-1) ?? {};
    const { secrets: names = [] } = view.spec;
    const secrets = names.length > 0 || hasIdentity ? await secretsOf(names, Date.parse(assignedAt)) : undefined;
    await recordJUnit(this.#client, {
      project: view.project,
      job: view.id,
      attempt,
      name,
      branch,
      ...found,
      secrets,
      signal,
    });
  }

  async #filesOf(view: JobView): Promise<Pick<Reports, 'files' | 'problem'>> {
    try {
      const folder = await outputFolder(this.#client, view, posix.join(FOLDERS.reports, 'junit'));
      const entries = folder === null ? [] : await Array.fromAsync(folder.entries());
      const files = entries.flatMap((entry) =>
        entry.kind === 'file' ? [{ path: entry.path, hash: entry.digest.hash, size: entry.digest.size }] : [],
      );
      return { files };
    } catch (error) {
      if (!isRejectedRequest(error)) throw error;
      return { files: [], problem: `the outputs of the job cannot be read: ${error.message}` };
    }
  }

  #fail(job: string, error: Error): void {
    if (isRejectedRequest(error)) this.#options.onFailure(job, error.message);
    else this.#failure ??= error;
  }
}

function attemptOf({ id, attempts }: JobView): string {
  return `${id} ${attempts.length}`;
}
