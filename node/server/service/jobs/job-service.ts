import type { Identity, Principal } from '../../../../src/access/auth.ts';
import type { Consistency } from '../../../../src/api/fields/fields.ts';
import { toExplanationView } from '../../../../src/api/views/explanation-view.ts';
import { toJobView } from '../../../../src/api/views/job-view.ts';
import type { ExplanationView, JobView, Page } from '../../../../src/api/views/views.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { levelHas } from '../../../../src/base/features.ts';
import type { JobId, NodeId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type FinalJob, isFinal, type Job, type JobState } from '../../../../src/jobs/job.ts';
import { DELETED_TREES_MAX, type DependencyOutcome, purgedJob } from '../../../../src/state/member.ts';
import { bucketOf, type Command, refuseDeletion } from '../../../../src/state/index.ts';
import { levelOf } from '../../../../src/state/tables/cluster-level.ts';
import type { MemberInquiry } from '../../cluster/member-inquiry.ts';
import type { Member } from '../../member/member.ts';
import type { Replica } from '../../replica/replica.ts';
import { throwIfRefused } from '../../replica/state-access.ts';
import type { JobStore, ListQuery } from './job-store.ts';
import type { JobWatch } from './job-watch.ts';

/** The number of retries of a command that is refused because other jobs were purged while its job was read. */
const PURGE_CONFLICTS = 10;

const CANCELLED_STATES: Readonly<Record<'any' | 'queued', readonly JobState[]>> = {
  any: ['waiting', 'queued', 'assigned', 'running'],
  queued: ['waiting', 'queued'],
};

/** A job as returned to callers that wait for its changes. */
export interface FollowedJob extends JobView {
  /** Set if the job's last attempt is known to have written nothing. */
  readonly isSilent?: true;
  /** Set if the job was submitted with a `shareKey`, which clients of the HTTP API cannot set. */
  readonly isShared?: true;
  /** The index of the last log entry that this node had applied when it read the job. */
  readonly readAt?: number;
}

export interface JobServiceDependencies {
  readonly jobs: JobStore;
  readonly watch: JobWatch;
  readonly inquiry: Pick<MemberInquiry, 'attemptWait'>;
}

/** Reads, follows, cancels, retries and deletes jobs. */
export class JobService {
  readonly #inquiry: JobServiceDependencies['inquiry'];
  readonly #replica: Replica;
  readonly #jobs: JobStore;
  readonly #watch: JobWatch;

  constructor(member: Member, dependencies: JobServiceDependencies) {
    this.#replica = member.replica;
    this.#jobs = dependencies.jobs;
    this.#watch = dependencies.watch;
    this.#inquiry = dependencies.inquiry;
  }

  /**
   * Explains why a job is in its current state.
   * @throws Rejection `notFound`
   */
  async explain(id: JobId, consistency: Consistency): Promise<ExplanationView> {
    await this.#awaitConsistency(consistency);
    const explanation = toExplanationView(this.#replica.state, await this.#jobs.get(id), Date.now());
    // The explanation is null if the job became final while the database was read, so we start again.
    if (explanation === null) return this.explain(id, consistency);
    if (explanation.state !== 'assigned' && explanation.state !== 'running') return explanation;
    // A running job can only be waiting for the bucket, so a cluster without one skips the request.
    if (explanation.state === 'running' && bucketOf(this.#replica.state) === null) return explanation;
    const { runner, attempt } = explanation;
    const waitsFor = await this.#inquiry.attemptWait(runner as NodeId, { job: id, attempt });
    if (waitsFor === null) return explanation;
    // A running job gets a separate field, because released clients report `waitsFor` as the reason why a job has not
    // started.
    return explanation.state === 'running'
      ? { ...explanation, outputsWaitFor: waitsFor }
      : { ...explanation, waitsFor };
  }

  /** @throws Rejection `notFound` */
  async get(id: JobId, consistency: Consistency): Promise<JobView> {
    await this.#awaitConsistency(consistency);
    return toJobView(await this.#jobs.get(id));
  }

  async list(query: ListQuery, consistency: Consistency): Promise<Page<JobView>> {
    await this.#awaitConsistency(consistency);
    const { jobs, nextCursor } = await this.#jobs.list(query);
    return { items: jobs.map(toJobView), nextCursor };
  }

  /** Returns the job once it is final, or its current state after the timeout. */
  async wait(id: JobId, timeoutMs: number, signal: AbortSignal): Promise<JobView> {
    const over = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
    await this.#replica.barrier();
    const final = await this.#watch.until(id, over, async (changed) => {
      const job = changed ?? (await this.#jobs.get(id));
      return isFinal(job) ? job : undefined;
    });
    return toJobView(final ?? (await this.#jobs.get(id)));
  }

  /**
   * Returns the job once it is final, or `lastingMs` after its state has first differed from `from`. It reads the state
   * of this node without a barrier, because that has every job that was submitted here.
   * @throws Rejection `notFound`; the signal's reason when it aborts
   */
  async changed(id: JobId, from: JobState | null, lastingMs: number, signal: AbortSignal): Promise<FollowedJob> {
    signal.throwIfAborted();
    const over = new AbortController();
    const end = (): void => over.abort(null);
    let timer: NodeJS.Timeout | undefined;
    signal.addEventListener('abort', end);
    try {
      const final = await this.#watch.until(id, over.signal, async (changed) => {
        const now = changed ?? (await this.#jobs.get(id));
        if (isFinal(now)) return now;
        if (now.state !== from) timer ??= setTimeout(end, lastingMs);
        return undefined;
      });
      signal.throwIfAborted();
      return toFollowedJob(final ?? (await this.#jobs.get(id)), this.#replica.applier.applied);
    } finally {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
    }
  }

  /**
   * Adds a submission that waits for a shared job.
   * @throws Rejection `alreadyFinal`, `wrongState`
   */
  async addWaiter(identity: Identity, id: JobId): Promise<void> {
    throwIfRefused(await this.#replica.propose(identity.principal, [{ kind: 'addWaiter', job: id }]));
  }

  /**
   * Removes a submission that waits for a shared job. The job is cancelled when none waits for it any longer.
   * @throws as `addWaiter`
   */
  async removeWaiter(identity: Identity, id: JobId): Promise<void> {
    throwIfRefused(await this.#replica.propose(identity.principal, [{ kind: 'removeWaiter', job: id }]));
  }

  async cancel(identity: Identity, id: JobId, mode: 'any' | 'queued'): Promise<JobView> {
    await this.#replica.barrier();
    const job = await this.#jobs.get(id);
    const hasChildren = mode === 'any' && this.#replica.state.relations.childrenOf(id).size > 0;
    if (isFinal(job) && !hasChildren) throw new Rejection('alreadyFinal', `the job has already ended (${job.state})`);
    throwIfRefused(await this.#replica.propose(identity.principal, [{ kind: 'cancel', job: id, mode }]));
    return toJobView(await this.#jobs.get(id));
  }

  /**
   * Cancels the unfinished jobs that match, one page at a time, and returns their number. The newest are cancelled
   * first, so that they do not start on the resources that older ones free. After a failure, the caller can repeat the
   * request.
   */
  async cancelAll(
    { principal }: Identity,
    search: Pick<ListQuery, 'filter' | 'projects'>,
    mode: 'any' | 'queued',
    signal: AbortSignal,
  ): Promise<number> {
    await this.#replica.barrier();
    const query = {
      ...search,
      filter: { ...search.filter, state: [...CANCELLED_STATES[mode]] },
      limit: LIMITS.listMax,
    };
    let cancelled = 0;
    let cursor: string | null = null;
    do {
      signal.throwIfAborted();
      const { jobs, nextCursor } = await this.#jobs.list({ ...query, cursor });
      cursor = nextCursor;
      if (jobs.length === 0) continue;
      const commands = jobs.map(({ id }): Command => ({ kind: 'cancel', job: id, mode }));
      const results = await this.#replica.propose(principal, commands);
      // A job that has ended or started since it was read is refused, which is not a failure of this request.
      const stillMatches = (job: Job | undefined): boolean => {
        const now = job && this.#replica.state.jobs.get(job.id);
        return now !== undefined && CANCELLED_STATES[mode].includes(now.state);
      };
      throwIfRefused(results.filter((_, at) => stillMatches(jobs[at])));
      cancelled += results.filter(({ ok }) => ok).length;
    } while (cursor !== null);
    return cancelled;
  }

  /**
   * Gives another attempt to a job that is final and did not succeed. The command names how the dependencies of the job
   * ended, and is proposed again if one of them ends in the same moment.
   * @throws Rejection `notFound`, `wrongState`
   */
  async retry({ principal }: Identity, id: JobId): Promise<JobView> {
    await this.#proposeForFinalJob(principal, id, 'retried', async (record, readAt) => {
      const level = levelOf(this.#replica.state);
      const outcomes = levelHas(level, 'retryWithDependencies') && { outcomes: await this.#outcomesFor(record) };
      return { kind: 'retry', job: id, record, ...outcomes, ...(levelHas(level, 'jobDeletion') && { readAt }) };
    });
    return toJobView(await this.#jobs.get(id));
  }

  /** @throws Rejection `notFound`, `wrongState`, `needsUpgrade` */
  async delete({ principal }: Identity, id: JobId): Promise<void> {
    await this.#proposeForFinalJob(principal, id, 'deleted', (record, readAt) => {
      const refusal = refuseDeletion(this.#replica.state, record.plan);
      if (refusal !== null) throwIfRefused([refusal]);
      return { kind: 'deleteJob', purged: purgedJob(record, record), readAt, ...this.#outputsToFree(record) };
    });
  }

  #outputsToFree({ past }: FinalJob): { readonly outputs?: readonly string[] } {
    const { state } = this.#replica;
    const outputs = past.flatMap((attempt) => attempt.outputs?.rootDigest ?? []).slice(-DELETED_TREES_MAX);
    const isFreed = outputs.length > 0 && bucketOf(state) !== null && levelHas(levelOf(state), 'bucketReleases');
    return isFreed ? { outputs } : {};
  }

  /**
   * Proposes a command about a final job. `apply` cannot read final jobs, so the command carries the record that was
   * read here. If that record is outdated, the command is refused as `conflict` and built again.
   */
  async #proposeForFinalJob(
    by: Principal,
    id: JobId,
    participle: 'retried' | 'deleted',
    toCommand: (record: FinalJob, readAt: number) => Command | Promise<Command>,
  ): Promise<void> {
    await this.#replica.barrier();
    for (let conflicts = 0; ; conflicts += 1) {
      const readAt = this.#replica.applier.applied;
      const record = await this.#jobs.get(id);
      if (!isFinal(record))
        throw new Rejection('wrongState', `the job is ${record.state}: only a final job can be ${participle}`);
      const results = await this.#replica.propose(by, [await toCommand(record, readAt)]);
      const isConflict = results.some((result) => !result.ok && result.code === 'conflict');
      if (isConflict && conflicts < record.plan.dependsOn.length + PURGE_CONFLICTS) continue;
      return throwIfRefused(results);
    }
  }

  async #outcomesFor({ plan }: FinalJob): Promise<readonly DependencyOutcome[]> {
    const outcomes: DependencyOutcome[] = [];
    for (const { job: id } of plan.dependsOn) {
      if (this.#replica.state.jobs.has(id)) continue;
      const job = await this.#jobs.find(id);
      if (job === null) outcomes.push({ job: id, state: null });
      else if (isFinal(job)) outcomes.push({ job: id, state: job.state });
    }
    return outcomes;
  }

  async #awaitConsistency(consistency: Consistency): Promise<void> {
    if (consistency === 'linearizable') await this.#replica.barrier();
  }
}

function toFollowedJob(job: Job, readAt: number): FollowedJob {
  const isSilent = isFinal(job) && job.past.at(-1)?.silent === true;
  return { ...toJobView(job), readAt, ...(isSilent && { isSilent }), ...(job.shared && { isShared: true }) };
}
