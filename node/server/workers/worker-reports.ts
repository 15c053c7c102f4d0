import type { z } from 'zod';
import { assert, Fault } from '../../../src/base/errors.ts';
import type { Incarnation, JobId, NodeId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type Refusal, refuse, toRejection } from '../../../src/base/refusal.ts';
import type { AttemptEnd, LiveJob, AttemptOutputTree } from '../../../src/jobs/job.ts';
import { spellAsPool } from '../../../src/state/member.ts';
import { type ClusterState, type Command, isLive } from '../../../src/state/index.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import { RateLimiter } from '../../platform/rate-limiter.ts';
import type { ReportResult } from '../../worker/index.ts';
import { endWithoutOutputs } from '../../worker/files/file-failures.ts';
import type * as core from '../../worker/protocol/core.ts';
import { type Runtime, SYSTEM_RUNTIME } from '../replica/runtime.ts';
import type { ReportBatcher } from './report-batcher.ts';
import {
  AttemptReports,
  type AttemptReportsDependencies,
  type EndedReport,
  type StartedReport,
} from '../replica/attempt-reports.ts';
import { type LeaseTiming, silenceUntilLost } from './worker-lease.ts';

type RequestOf<Call extends { readonly request: z.ZodType }> = z.output<Call['request']>;

/**
 * The rate at which a worker may register. Each registration is written to the log, whether or not it changes anything.
 */
const REGISTRATIONS = { everyMs: 1_000, burst: 20, keys: LIMITS.workers } as const;
/** The placeholder incarnation of a worker that has not registered. */
const UNREGISTERED = 'unregistered' as Incarnation;
const OK = { ok: true } as const;

export interface Reporter {
  readonly id: NodeId;
  /** The milliseconds to add to a time from the worker's clock. */
  readonly clockOffsetMs: number;
}

export interface WorkerReportsDependencies extends Omit<AttemptReportsDependencies, 'propose'> {
  readonly batcher: Pick<ReportBatcher, 'propose'>;
  readonly now: () => number;
  /** Adds the log to an end, as `WorkerLogs` does. If it is absent, the attempts have no logs. */
  readonly logs?: { complete(job: LiveJob, report: EndedReport): EndedReport };
  /** Whether a member has stored these outputs for the current attempt. If this is absent, no outputs are accepted. */
  readonly checkOutputs?: (job: LiveJob, outputs: AttemptOutputTree, seal: string) => boolean;
  readonly refused: (worker: NodeId, call: string, refusal: Refusal) => void;
}

/** Returns the job if this is a current attempt of this worker, and otherwise null. */
export function currentJob(state: ClusterState, worker: NodeId, { job: id, attempt }: AttemptKey): LiveJob | null {
  const job = state.jobs.get(id);
  if (job === undefined || !isLive(job)) return null;
  return job.current.runner === worker && job.current.attempt === attempt ? job : null;
}

/** Returns the same refusal whether or not the job exists, so that a worker learns nothing about the jobs of others. */
function notItsAttempt({ job, attempt }: AttemptKey): Refusal {
  return refuse('staleAttempt', `attempt ${attempt} of the job ${job} is not a current attempt of this worker`);
}

/**
 * Checks what workers report, and proposes it to the cluster. Reports about another runner's jobs, and redundant ones,
 * are not proposed. Starts and ends name the worker, because a job may move before they are applied.
 */
export class WorkerReports {
  readonly #dependencies: WorkerReportsDependencies;
  readonly #timing: LeaseTiming;
  readonly #runtime: Pick<Runtime, 'now' | 'random'>;
  readonly #registrations = new RateLimiter(() => this.#runtime.now(), REGISTRATIONS);

  constructor(
    dependencies: WorkerReportsDependencies,
    timing: LeaseTiming,
    runtime: Pick<Runtime, 'now' | 'random'> = SYSTEM_RUNTIME,
  ) {
    this.#runtime = runtime;
    this.#dependencies = dependencies;
    this.#timing = timing;
  }

  async register({ id }: Reporter, request: RequestOf<typeof core.register>): Promise<ReportResult> {
    if (this.#registrations.tryAcquire(id) > 0) throw new Fault('overloaded', 'this worker registers too often');
    const { incarnation, total, labels, ended, remainingMs, maxJobs } = request;
    return await this.#proposeOne(id, 'register', {
      kind: 'registerWorker',
      runner: id,
      incarnation,
      total,
      labels: spellAsPool(this.#dependencies.replica.state, id, labels),
      lostAfterMs: silenceUntilLost(this.#timing, request.leaseMs),
      ...(ended.length > 0 && { ended: ended.filter((job) => this.#holds(id, job)) }),
      ...(remainingMs !== undefined && { remainingMs }),
      ...(maxJobs !== undefined && { maxJobs }),
    });
  }

  async started(worker: Reporter, starts: RequestOf<typeof core.started>): Promise<readonly ReportResult[]> {
    const checked = starts.map((start): StartedReport | ReportResult => {
      const job = this.#findJob(worker.id, start);
      if (job === null) return notItsAttempt(start);
      if (job.state === 'running') return OK;
      const { attempt, incarnation } = start;
      return { job: job.id, attempt, runner: worker.id, incarnation, at: this.#correctTime(worker, job, start.at) };
    });
    return await this.#answer(worker.id, 'started', checked, (valid) => this.#attempts(worker.id).started(valid));
  }

  async ended(worker: Reporter, { ends, ahead }: RequestOf<typeof core.ended>): Promise<readonly ReportResult[]> {
    const checked = ends.map((report): EndedReport | ReportResult => {
      const job = this.#findJob(worker.id, report);
      if (job === null) return notItsAttempt(report);
      const { attempt, incarnation } = report;
      const startedAt = report.startedAt === null ? null : this.#correctTime(worker, job, report.startedAt);
      const endedAt = Math.max(startedAt ?? 0, this.#correctTime(worker, job, report.endedAt));
      const end = this.#withStoredOutputs(job, report);
      const corrected = { job: job.id, attempt, runner: worker.id, incarnation, startedAt, endedAt, end };
      return this.#dependencies.logs?.complete(job, corrected) ?? corrected;
    });
    const next = { runner: worker.id, ahead, random: () => this.#runtime.random() };
    return await this.#answer(worker.id, 'ended', checked, (valid) => this.#attempts(worker.id).ended(valid, next));
  }

  async handBack({ id }: Reporter, jobs: RequestOf<typeof core.handBack>): Promise<void> {
    const { replica } = this.#dependencies;
    const own = jobs.filter(({ job: jobId, index }) => {
      const job = replica.state.jobs.get(jobId);
      if (job?.state !== 'assigned' || job.index !== index) return false;
      return job.current.runner === id && job.current.takesOverFrom !== undefined;
    });
    await this.#attempts(id).handBack(own);
  }

  async stop({ id }: Reporter, incarnation: Incarnation): Promise<void> {
    const known = this.#dependencies.replica.state.runners.get(id);
    if (known?.incarnation !== incarnation || known.state === 'lost' || known.stopped !== undefined) return;
    await this.#proposeOne(id, 'stop', { kind: 'stopRunner', runner: id, incarnation });
  }

  /** @throws Rejection */
  async leave({ id }: Reporter): Promise<void> {
    const { runners, workerCredentials } = this.#dependencies.replica.state;
    if (!runners.has(id) && !workerCredentials.has(id)) return;
    const incarnation = runners.get(id)?.incarnation ?? UNREGISTERED;
    const result = await this.#proposeOne(id, 'leave', { kind: 'leaveRunner', runner: id, incarnation });
    if (!result.ok) throw toRejection(result);
  }

  /** Returns the reported end if a member has stored its outputs. Otherwise the attempt has not succeeded. */
  #withStoredOutputs(job: LiveJob, { end, seal = '' }: RequestOf<typeof core.ended>['ends'][number]): AttemptEnd {
    const { outputs, ...rest } = end;
    if (outputs === undefined || this.#dependencies.checkOutputs?.(job, outputs, seal) === true) return end;
    return endWithoutOutputs('its worker has not stored them', { ...rest, reason: null }, 'staysActive');
  }

  #holds(worker: NodeId, job: JobId): boolean {
    return this.#dependencies.replica.state.allocations.get(worker)?.jobs.has(job) === true;
  }

  #findJob(worker: NodeId, report: AttemptKey & { readonly incarnation: Incarnation }): LiveJob | null {
    const job = currentJob(this.#dependencies.replica.state, worker, report);
    return job?.current.incarnation === report.incarnation ? job : null;
  }

  /**
   * Converts a time of the worker's clock. Whatever that clock says, the attempt ran between its assignment and now.
   */
  #correctTime({ clockOffsetMs }: Reporter, { current }: LiveJob, at: number): number {
    return Math.max(current.assignedAt, Math.min(Math.round(at + clockOffsetMs), this.#dependencies.now()));
  }

  #attempts(worker: NodeId): AttemptReports {
    const { replica, ends, batcher } = this.#dependencies;
    return new AttemptReports({ replica, ends, propose: (...proposal) => batcher.propose(worker, ...proposal) });
  }

  async #proposeOne(worker: NodeId, call: string, command: Command): Promise<ReportResult> {
    const [result] = await this.#answer(worker, call, [command], (all) =>
      this.#dependencies.batcher.propose(worker, all),
    );
    assert(result !== undefined, 'each command has a result');
    return result;
  }

  /**
   * Proposes the valid reports, and returns a result for each item of the call.
   * @param checked for each item, what to propose, or its result if the check has decided it
   */
  async #answer<Report extends object>(
    worker: NodeId,
    call: string,
    checked: readonly (Report | ReportResult)[],
    propose: (valid: readonly Report[]) => Promise<readonly ReportResult[]>,
  ): Promise<readonly ReportResult[]> {
    const results = [...(await propose(checked.filter((item): item is Report => !('ok' in item))))];
    return checked.map((item) => {
      const result = 'ok' in item ? item : results.shift();
      assert(result !== undefined, 'each command has a result');
      if (result.ok) return result.keepMs === undefined ? OK : result;
      this.#dependencies.refused(worker, call, result);
      return result;
    });
  }
}
