import { SYSTEM } from '../../../src/access/auth.ts';
import { errorMessage, Fault, Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type GitlabConnection, type GitlabJob, jobFactsName } from '../rules/connection.ts';
import { SCRIPT_TIMED_OUT } from '../rules/job/ci-job.ts';
import { isPrivileged } from '../../../src/jobs/isolation.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import type { Command } from '../../../src/state/index.ts';
import { levelOf } from '../../../src/state/tables/cluster-level.ts';
import { throwIfRefused } from '../../../node/server/index.ts';
import { type ArtifactPlan, selectEntries, buildUpload } from './artifacts.ts';
import type { ConnectorContext } from './connector-context.ts';
import { fetchDependencies, hasDiskRoomForArtifacts } from './dependencies.ts';
import { GitlabClient } from './gitlab-client.ts';
import {
  CANCELLED_RESULT,
  JobCalls,
  JobGone,
  type JobHandle,
  refusalResult,
  type GitlabResult,
  toGitlabResult,
  SCRIPT_TIMEOUT_RESULT,
  withKnownReason,
} from './job-calls.ts';
import { JobLog, readJobView } from './job-log.ts';
import type { GitlabTimes } from './times.ts';
import { Trace } from './trace.ts';
import { type TranslationTarget, toJobSpec } from './translation/job-spec.ts';
import { failureReasonsOf, jobHandle, readJob, type ReceivedJob } from './translation/received-job.ts';

/** What is kept of a job's description once the job is submitted. */
interface JobFacts extends JobHandle {
  readonly artifacts: readonly ArtifactPlan[];
  /** The reasons for failures that the server knows. */
  readonly reasons: readonly string[];
  /** The prefixes of tokens that the server names. Version 0.2 stored neither this field nor the next one. */
  readonly maskPrefixes?: readonly string[];
  readonly hasScriptTimeout?: boolean;
}

/** How often the upload of an artifact, or the download of those of other jobs, is tried. */
const ARTIFACT_TRIES = 5;

/**
 * Handles one job of a GitLab server: submits it, sends its log and its artifacts, and reports the result until the
 * server accepts it. The progress is in the replicated state, so any node can resume the work at any time.
 */
export class JobReport {
  readonly #context: ConnectorContext;
  readonly #times: GitlabTimes;
  readonly #connection: GitlabConnection;
  readonly #job: GitlabJob;
  readonly #signal: AbortSignal;

  constructor(
    context: ConnectorContext,
    { connection, job }: { readonly connection: GitlabConnection; readonly job: GitlabJob },
    { times, signal }: { readonly times: GitlabTimes; readonly signal: AbortSignal },
  ) {
    this.#context = context;
    this.#times = times;
    this.#connection = connection;
    this.#job = job;
    this.#signal = signal;
  }

  /**
   * Reports on the job until its end, and then removes it from the state.
   * @throws If this node cannot continue. The job then stays in the state.
   */
  async run(): Promise<void> {
    try {
      await this.#report(this.#open());
    } catch (error) {
      if (!(error instanceof JobGone)) throw error;
      const { id, connection } = this.#job;
      this.#context.logger.info({ gitlabJob: id, connection, reason: error.message }, 'giving up on a GitLab job');
    }
    await this.#end('forget');
  }

  /**
   * Decrypts what is stored of the job: its description or, once it is submitted, its `JobFacts`.
   * @throws JobGone if that was encrypted for another cluster.
   */
  #open(): unknown {
    try {
      return JSON.parse(this.#context.sealer.open(jobFactsName(this.#job.job), this.#job.sealed));
    } catch (error) {
      if (error instanceof Fault) throw new JobGone('the key of the cluster changed when it was restored');
      throw error;
    }
  }

  async #report(stored: unknown): Promise<void> {
    const client = new GitlabClient(this.#connection, this.#times.stallMs);
    const options = { times: this.#times, signal: this.#signal, onCancel: async () => await this.#end('cancel') };
    const calls = new JobCalls(client, jobHandle.parse(stored), options);
    const trace = new Trace((start, bytes) => calls.sendLog(start, bytes));
    await calls.update({ state: 'running' });
    const facts = this.#job.project === null ? await this.#submit(stored, calls) : (stored as JobFacts);
    const hasLog = 'artifacts' in facts;
    const maskPrefixes = (hasLog && facts.maskPrefixes) || null;
    const log = new JobLog(this.#context, this.#job, {
      trace,
      calls,
      maskPrefixes,
      times: this.#times,
      signal: this.#signal,
    });
    const sendLog = async (): Promise<void> => (hasLog ? await log.send() : trace.restart(0));
    await sendLog();
    const result = hasLog ? await this.#resultOf(facts, calls) : facts;
    const { message, ...update } = result;
    const lastLine = Buffer.from(`${message}\n`);
    await log.sendLastLine(lastLine);
    const giveUpAt = performance.now() + this.#times.giveUpMs;
    for (;;) {
      const sum = trace.sum;
      // With 202, GitLab has yet to process the log. With 412, it needs the whole log again.
      const status = await calls.update({ ...update, ...(sum && { checksum: sum.checksum, output: sum }) });
      if (status !== 202 && status !== 412) return;
      if (performance.now() > giveUpAt) throw new JobGone('GitLab did not accept its result in time');
      await calls.pause();
      if (status === 202) continue;
      trace.reset();
      await sendLog();
      await log.sendLastLine(lastLine);
    }
  }

  /** Submits the job with the artifacts that it needs. Returns its facts, or the result to report if it cannot run. */
  async #submit(stored: unknown, calls: JobCalls): Promise<JobFacts | GitlabResult> {
    const { blobs, folder, replica } = this.#context;
    const { ca } = this.#connection;
    const server = { url: this.#connection.url, ...(ca !== undefined && { ca }) };
    const { project = DEFAULT_NAME } = this.#connection.template;
    const put: typeof blobs.put = (name, source, request) => blobs.put(name, source, { ...request, project });
    const options = {
      server,
      blobs: { put },
      folder,
      stallMs: this.#times.stallMs,
      signal: this.#signal,
      maxBytes: LIMITS.gitlabArtifactBytes,
      hasRoom: () => hasDiskRoomForArtifacts(folder),
    };
    try {
      const job = readJob(stored);
      const dependencies = calls.isCancelled
        ? null
        : await calls.repeat(() => fetchDependencies(job, options), ARTIFACT_TRIES);
      // The download may have taken long, so the job may have been cancelled at GitLab in the meantime.
      if (dependencies !== null) await calls.update({ state: 'running' });
      if (calls.isCancelled) return withKnownReason(CANCELLED_RESULT, failureReasonsOf(stored));
      const target = { id: this.#job.job, connection: this.#connection, dependencies, level: levelOf(replica.state) };
      return await this.#submitFor(target, job);
    } catch (error) {
      return withKnownReason(refusalResult(this.#reasonOf(error), error), failureReasonsOf(stored));
    }
  }

  /**
   * Translates the job, and submits it with its secrets.
   * @throws Rejection if the cluster cannot run the job.
   */
  async #submitFor(target: TranslationTarget, job: ReceivedJob): Promise<JobFacts> {
    const { sealer } = this.#context;
    const { spec, secrets, ...plans } = toJobSpec(job, target);
    const reasons = job.features?.failure_reasons ?? [];
    const maskPrefixes = job.features?.token_mask_prefixes ?? [];
    const facts: JobFacts = { id: job.id, token: job.token, ...plans, reasons, maskPrefixes };
    const { project = 'default' } = spec;
    try {
      await this.#propose({
        kind: 'submitGitlabJob',
        connection: this.#job.connection,
        id: this.#job.id,
        spec,
        sealed: sealer.seal(jobFactsName(target.id), JSON.stringify(facts)),
        secrets: secrets.map(({ name, value }) => ({ name, sealed: sealer.seal({ project, name }, value) })),
      });
      return facts;
    } catch (error) {
      const isRefused = error instanceof Rejection && ['forbidden', 'infeasible', 'needsUpgrade'].includes(error.code);
      if (!isRefused || !isPrivileged(spec)) throw error;
      // The job is tried again without privileges, because many configurations give the service docker:dind to jobs
      // that do not use it.
      return await this.#submitFor({ ...target, whyUnprivileged: error.message }, job);
    }
  }

  /** Uploads the artifacts of a final job and returns its result. A failed upload fails the job. */
  async #resultOf({ artifacts, reasons, hasScriptTimeout }: JobFacts, calls: JobCalls): Promise<GitlabResult> {
    const job = await readJobView(this.#context.core, this.#job.job);
    const result = hasScriptTimeout && job.exitCode === SCRIPT_TIMED_OUT ? SCRIPT_TIMEOUT_RESULT : toGitlabResult(job);
    const outputs = job.attempts.at(-1)?.outputs?.rootDigest ?? null;
    const isWanted = ({ when }: ArtifactPlan): boolean =>
      when === 'always' || (when === 'on_success') === (result.state === 'success');
    let problem: string | null = null;
    for (const plan of artifacts.filter(isWanted)) problem ??= await this.#upload(plan, outputs, calls);
    if (problem === null) return withKnownReason(result, reasons);
    const final: GitlabResult =
      result.state === 'failed'
        ? { ...result, message: `${result.message}; ${problem}` }
        : { state: 'failed', failure_reason: 'script_failure', exit_code: 1, message: `Job failed: ${problem}` };
    return withKnownReason(final, reasons);
  }

  /** Uploads one artifact from the outputs with this root digest. Returns why that failed, or null. */
  async #upload(plan: ArtifactPlan, outputs: string | null, calls: JobCalls): Promise<string | null> {
    const { blobs } = this.#context;
    try {
      const entries = outputs === null ? [] : await selectEntries(blobs, outputs, plan);
      // An empty artifact is skipped silently, because the script has already warned about each path without files.
      if (entries.length === 0) return null;
      const query = {
        artifact_type: plan.type,
        artifact_format: plan.format,
        ...(plan.expireIn !== '' && { expire_in: plan.expireIn }),
      };
      const problem = await calls.upload(query, () => buildUpload(blobs, plan, entries), ARTIFACT_TRIES);
      return problem === null ? null : `the artifacts cannot be uploaded: ${problem}`;
    } catch (error) {
      return `the artifacts cannot be uploaded: ${this.#reasonOf(error)}`;
    }
  }

  /**
   * Returns the message with which to fail the job, for an error that a retry on another node would not avoid.
   * @throws The error itself, if it is a `Fault` or `JobGone`, or if the report was aborted.
   */
  #reasonOf(error: unknown): string {
    if (error instanceof Fault || error instanceof JobGone || this.#signal.aborted) throw error;
    if (!(error instanceof Rejection)) this.#context.logger.warn({ err: error }, 'a GitLab job cannot be handled');
    return errorMessage(error);
  }

  async #end(mode: 'cancel' | 'forget'): Promise<void> {
    const { connection, id } = this.#job;
    await this.#propose({ kind: 'endGitlabJob', connection, id, mode });
  }

  async #propose(command: Command): Promise<void> {
    throwIfRefused(await this.#context.replica.propose(SYSTEM, [command]));
  }
}
