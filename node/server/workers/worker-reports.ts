import type { z } from 'zod';
import { assert, Fault } from '../../../src/base/errors.ts';
import type { Incarnation, JobId, NodeId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type Refusal, refuse, toRejection } from '../../../src/base/refusal.ts';
import type { AttemptEnd, LiveJob } from '../../../src/jobs/job.ts';
import { followOn } from '../../../src/scheduling/follow-on.ts';
import { spellAsPool } from '../../../src/state/cluster/machines.ts';
import { endOf } from '../../../src/state/commands/ended.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { levelOf } from '../../../src/state/tables/cluster-level.ts';
import { type ClusterState, isLive } from '../../../src/state/tables/state.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import { RateLimiter } from '../../platform/rate-limiter.ts';
import type { ReportResult } from '../../worker/control/control.ts';
import { endWithoutOutputs } from '../../worker/files/file-failures.ts';
import type * as core from '../../worker/protocol/core.ts';
import type { TimingConfig } from '../config/config.ts';
import { type Runtime, SYSTEM_RUNTIME } from '../replica/runtime.ts';
import type { ReportBatcher } from './report-batcher.ts';
import type { CheckOutputs, EndLogs } from './worker-session.ts';

type LeaseTiming = Pick<TimingConfig, 'leaseMs' | 'lostAfterMs'>;
type RequestOf<Call extends { readonly request: z.ZodType }> = z.output<Call['request']>;

/** Each registration is written to the log, whether or not it changes anything. */
const REGISTRATIONS = { everyMs: 1_000, burst: 20, keys: LIMITS.workers } as const;
/** Stands for the incarnation of a worker that has no runner. */
const UNREGISTERED = 'unregistered' as Incarnation;
const OK = { ok: true } as const;

export interface Reporter {
  readonly id: NodeId;
  /** What to add to a time of its clock. */
  readonly clockOffsetMs: number;
}

export interface WorkerReportsDependencies {
  readonly replica: { readonly state: ClusterState };
  readonly batcher: Pick<ReportBatcher, 'propose'>;
  readonly now: () => number;
  readonly logs?: () => EndLogs | undefined;
  readonly checkOutputs?: CheckOutputs;
  readonly refused: (worker: NodeId, call: string, refusal: Refusal) => void;
}

/** The job, if this is a current attempt of this worker. */
export function currentJob(state: ClusterState, worker: NodeId, { job: id, attempt }: AttemptKey): LiveJob | null {
  const job = state.jobs.get(id);
  if (job === undefined || !isLive(job)) return null;
  return job.current.runner === worker && job.current.attempt === attempt ? job : null;
}

/** It is the same for a job that does not exist, so that a worker learns nothing about the jobs of others. */
export function notItsAttempt({ job, attempt }: AttemptKey): Refusal {
  return refuse('staleAttempt', `attempt ${attempt} of the job ${job} is not a current attempt of this worker`);
}

/**
 * Turns what workers report into commands of the cluster. Nothing is proposed that concerns another runner, and nothing
 * that would change nothing. Starts and ends name the worker, because a job may move before they are applied.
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
    if (this.#registrations.take(id) > 0) throw new Fault('overloaded', 'this worker registers too often');
    const { incarnation, total, labels, ended, remainingMs, maxJobs } = request;
    return await this.#proposeOne(id, 'register', {
      kind: 'registerWorker',
      runner: id,
      incarnation,
      total,
      labels: spellAsPool(this.#dependencies.replica.state, id, labels),
      lostAfterMs: lostAfterOf(this.#timing, request.leaseMs),
      ...(ended.length > 0 && { ended: ended.filter((job) => this.#holds(id, job)) }),
      ...(remainingMs !== undefined && { remainingMs }),
      ...(maxJobs !== undefined && { maxJobs }),
    });
  }

  started(worker: Reporter, starts: RequestOf<typeof core.started>): Promise<readonly ReportResult[]> {
    const steps = starts.map((start) => {
      const job = this.#jobOf(worker.id, start);
      if (job === null) return notItsAttempt(start);
      if (job.state === 'running') return OK;
      const { attempt, incarnation } = start;
      const at = this.#timeOf(worker, job, start.at);
      return { kind: 'started', job: job.id, attempt, runner: worker.id, incarnation, at } as const;
    });
    return this.#propose(worker.id, 'started', steps);
  }

  ended(worker: Reporter, { ends, ahead }: RequestOf<typeof core.ended>): Promise<readonly ReportResult[]> {
    const { replica, logs } = this.#dependencies;
    const jobs: JobId[] = [];
    const steps = ends.map((report): readonly Command[] | Refusal => {
      const job = this.#jobOf(worker.id, report);
      if (job === null) return notItsAttempt(report);
      const { attempt, incarnation } = report;
      const startedAt = report.startedAt === null ? null : this.#timeOf(worker, job, report.startedAt);
      const endedAt = Math.max(startedAt ?? 0, this.#timeOf(worker, job, report.endedAt));
      const end = endOf(this.#withStoredOutputs(job, report), levelOf(replica.state));
      const key = { job: job.id, attempt, runner: worker.id, incarnation };
      const command = { kind: 'ended', ...key, startedAt, endedAt, end } as const;
      jobs.push(job.id);
      return logs?.()?.complete(job, command) ?? [command];
    });
    const place = () => followOn(replica.state, worker.id, jobs, { random: () => this.#runtime.random(), ahead });
    return this.#propose(worker.id, 'ended', steps, place);
  }

  async handBack({ id }: Reporter, jobs: RequestOf<typeof core.handBack>): Promise<void> {
    const { replica, batcher } = this.#dependencies;
    const own = jobs.filter(({ job: jobId, index }) => {
      const job = replica.state.jobs.get(jobId);
      if (job?.state !== 'assigned' || job.index !== index) return false;
      return job.current.runner === id && job.current.takesOverFrom !== undefined;
    });
    await batcher.propose(
      id,
      own.map(({ job, index }) => ({ kind: 'handBack', job, index })),
    );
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

  /** An attempt whose outputs no member has stored has not succeeded. */
  #withStoredOutputs(job: LiveJob, { end, seal = '' }: RequestOf<typeof core.ended>['ends'][number]): AttemptEnd {
    const { outputs, ...rest } = end;
    if (outputs === undefined || this.#dependencies.checkOutputs?.(job, outputs, seal) === true) return end;
    return endWithoutOutputs('its worker has not stored them', { ...rest, reason: null }, 'staysActive');
  }

  #holds(worker: NodeId, job: JobId): boolean {
    return this.#dependencies.replica.state.allocations.get(worker)?.jobs.has(job) === true;
  }

  #jobOf(worker: NodeId, report: AttemptKey & { readonly incarnation: Incarnation }): LiveJob | null {
    const job = currentJob(this.#dependencies.replica.state, worker, report);
    return job?.current.incarnation === report.incarnation ? job : null;
  }

  /** Whatever the worker's clock says, the attempt ran between its assignment and now. */
  #timeOf({ clockOffsetMs }: Reporter, { current }: LiveJob, at: number): number {
    return Math.max(current.assignedAt, Math.min(Math.round(at + clockOffsetMs), this.#dependencies.now()));
  }

  async #proposeOne(worker: NodeId, call: string, command: Command): Promise<ReportResult> {
    const [result] = await this.#propose(worker, call, [command]);
    assert(result !== undefined, 'each command has a result');
    return result;
  }

  /** @param steps for each item of the call, its commands, of which the last gives the result, or that result */
  async #propose(
    worker: NodeId,
    call: string,
    steps: readonly (Command | readonly Command[] | ReportResult)[],
    place?: () => readonly Command[],
  ): Promise<readonly ReportResult[]> {
    const { batcher, refused } = this.#dependencies;
    const logs = this.#dependencies.logs?.();
    const reported = steps.flatMap((step) => ('ok' in step ? [] : step));
    const commands = logs === undefined ? reported : await logs.withLogs(reported);
    const results = [...(await batcher.propose(worker, commands, place))];
    return steps.map((step) => {
      const result = 'ok' in step ? step : results.splice(0, 'kind' in step ? 1 : step.length).at(-1);
      assert(result !== undefined, 'each command has a result');
      if (result.ok) return OK;
      refused(worker, call, result);
      return result;
    });
  }
}

/** A worker with a longer lease than this member's gets the same margin, so that its jobs stop before it is lost. */
function lostAfterOf({ leaseMs, lostAfterMs }: LeaseTiming, ofWorker = leaseMs): number {
  return lostAfterMs + Math.max(0, ofWorker - leaseMs);
}
