import type { Logger } from 'pino';
import { levelHas } from '../../../src/base/features.ts';
import type { Incarnation, JobId } from '../../../src/base/ids.ts';
import type { Isolation } from '../../../src/jobs/isolation.ts';
import type { AttemptEnd, Job, LiveJob, UnfinishedJob } from '../../../src/jobs/job.ts';
import { cancelGraceMsOf } from '../../../src/jobs/plan.ts';
import { type AttemptKey, attemptName } from '../../platform/attempts/attempt-layout.ts';
import { type RunnerEvent, type RunnerSupervisor, STOPPED_RUNNER } from '../../runner/index.ts';
import { attemptOf, type Control, type EndedEvent } from '../control/control.ts';
import type { JobFiles } from '../files/job-files.ts';
import { PlannedEnd } from './planned-end.ts';
import { Reports } from './reports.ts';
import { StartQueue } from './start-queue.ts';
import { shouldStopAttempt, Starter, type StarterDependencies, type StarterOptions } from './starter.ts';

export interface LifecycleDependencies
  extends
    Pick<Control, 'self' | 'assignments' | 'reports' | 'secrets' | 'logs'>,
    Pick<StarterDependencies, 'images' | 'disk' | 'commandLine' | 'helperImage'> {
  readonly supervisor: RunnerSupervisor;
  readonly files: Pick<JobFiles, 'prepare' | 'stop' | 'discard' | 'release' | 'withOutputs' | 'canStore'>;
  readonly runner: RunnerStatus;
  readonly logger: Logger;
}

/** The current state of the runner process and of its registration. */
export interface RunnerStatus {
  /** Returns the incarnation of the connected runner process, or null if none is connected. */
  incarnation(): Incarnation | null;
  /** Returns the isolations that are known to work. */
  isolations(): readonly Isolation[];
  isRegistered(): boolean;
  hasLease(): boolean;
  /** Resolves once the assignments include everything from before the restart of this node. */
  caughtUp(): Promise<void>;
}

/**
 * The life of an attempt in the node: the cluster assigns it, the runner process runs it, and the cluster commits its
 * end. Each step is idempotent by (job, attempt), so after a restart or a snapshot `reconcile` can simply repeat them.
 */
export class AttemptLifecycle {
  readonly plannedEnd: PlannedEnd;
  readonly #dependencies: LifecycleDependencies;
  readonly #isolationOf: StarterOptions['isolation'];
  readonly #startQueue: StartQueue;
  readonly #starter: Starter;
  readonly #reports: Reports;
  /** Attempts that the runner process holds and has not reported since the connection was made. */
  readonly #unreported = new Set<string>();
  /** The jobs of ended attempts whose outputs are being stored, by attempt name. Storing may take any time. */
  readonly #storing = new Map<string, JobId>();
  /** Whether the node is stopping. No attempt starts any more, but ends may still be reported. */
  #isStopping = false;

  constructor(dependencies: LifecycleDependencies, options: Omit<StarterOptions, 'incarnation' | 'failed'>) {
    const { supervisor, runner } = dependencies;
    this.#dependencies = dependencies;
    this.#isolationOf = options.isolation;
    this.#startQueue = new StartQueue({
      ...dependencies,
      begin: (job) => this.#start(job),
      sendAhead: (job, after) => this.#sendAhead(job, after),
      withdraw: (attempt) => supervisor.withdraw(attempt),
    });
    this.#starter = new Starter(dependencies, {
      ...options,
      incarnation: () => (this.#isStopping ? null : runner.incarnation()),
      failed: (event) => this.#reports.ended(event, this.#startQueue.ended(event)),
    });
    this.#reports = new Reports({ ...dependencies, settled: (event, keepMs) => this.#committed(event, keepMs) });
    this.plannedEnd = new PlannedEnd(dependencies, {
      unreported: () => this.uncommittedEnds,
      report: (event) => {
        this.#preventStart(event);
        this.#reports.ended(event, 'free');
      },
    });
  }

  // The following five steps are the normal case, in order.

  /**
   * 1. Handles a job that an applied entry has changed. A job that is assigned here waits for its capacity, which is
   * usually free.
   */
  jobChanged(job: Job, before: Job['state'] | null): void {
    const { self, runner } = this.#dependencies;
    if (job.state !== 'assigned' && job.state !== 'running') return this.#unassigned(job, before);
    if (job.current.runner !== self || job.current.incarnation !== runner.incarnation()) return;
    if (shouldStopAttempt(job)) return this.#cancel(job);
    if (job.state === 'assigned' && !this.#awaitsReconcile(job)) this.#startQueue.assigned(job);
  }

  /**
   * 2. Begins an attempt whose capacity is free. The starter prepares its inputs and its image, and passes it to the
   * runner process.
   */
  #start(job: LiveJob): void {
    if (!this.#isStopping) this.#starter.begin(job);
  }

  /** 3. Reports that the runner process has started an attempt. */
  started(event: Extract<RunnerEvent, { kind: 'started' }>): void {
    const incarnation = this.#dependencies.runner.incarnation();
    this.#unreported.delete(attemptName(event));
    if (incarnation !== null) this.#reports.started(event, incarnation);
  }

  /**
   * 4. Handles the end of an attempt. The capacity is free at once, but the end is proposed only after the outputs and
   * the log are stored.
   */
  async ended(reported: EndedEvent): Promise<void> {
    const { assignments, logs } = this.#dependencies;
    const event = this.#isStopping ? addStopCause(reported) : reported;
    const name = attemptName(event);
    if (this.#storing.has(name)) return;
    const room = this.#startQueue.ended(event);

    this.#storing.set(name, event.job);
    const deliver = (ended: EndedEvent): Promise<unknown> | undefined =>
      ended.end.silent === true ? undefined : logs.deliver?.(ended);
    // A log is delivered while the outputs are stored, unless it gets lines about them.
    const logsTransfers = assignments.job(event.job)?.spec.logTransfers === true;
    const earlyDelivery = logsTransfers ? undefined : deliver(event);
    for (const prerequisite of this.#prerequisites(event)) await prerequisite;
    // A registration need not wait for the outputs, because `uncommittedEnds` keeps it from declaring the attempt lost.
    this.#unreported.delete(name);
    const job = assignments.job(event.job);
    const end = job !== undefined && mayHaveOutputs(event, job) ? await this.#withOutputs(event, job) : event.end;
    const delivery = logsTransfers ? deliver({ ...event, end }) : earlyDelivery;
    if (delivery !== undefined) await delivery;
    this.#storing.delete(name);
    // A new runner process may have listed the attempt again meanwhile.
    this.#unreported.delete(name);

    this.#reports.ended({ ...event, end }, room);
    this.#starter.ended(event);
  }

  #withOutputs(event: EndedEvent, job: UnfinishedJob): Promise<AttemptEnd> {
    const isolation = this.#isolationOf(job.spec) === 'process' ? 'plain' : 'isolated';
    return this.#dependencies.files.withOutputs(event, job, event.end, isolation);
  }

  /** 5. Lets the runner process drop the outcome of an attempt, after the cluster has committed or refused its end. */
  #committed({ job, attempt, startedAt, end, isVacated }: EndedEvent, keepMs?: number): void {
    const { supervisor, files, logs } = this.#dependencies;
    const forget = (): void => supervisor.forget({ job, attempt }, keepMs);
    // The kept inputs are released first, or the runner process would remove them with the attempt's other files.
    const released = files.release({ job, attempt }, isVacated ? 'vacated' : 'abandoned');
    if (released === null) forget();
    else void released.then(forget);
    if (startedAt !== null && end.silent !== true) logs.ended({ job, attempt });
  }

  // The following methods handle short jobs, which wait for their predecessors in the runner process.

  #sendAhead(job: LiveJob, after: AttemptKey): boolean {
    const { supervisor, runner } = this.#dependencies;
    if (this.#isStopping || !levelHas(supervisor.level, 'runnerSuccessors')) return false;
    return this.#starter.sendAhead(job, after, runner.isolations());
  }

  withdrawn(attempt: AttemptKey): void {
    this.#startQueue.withdrawn(attempt);
  }

  // The following methods handle attempts that the cluster no longer wants.

  /**
   * Stops an attempt that is cancelled or preempted. The runner process treats preemption like cancellation, but with
   * its usual grace period. The state holds the true reason.
   */
  #cancel(job: LiveJob): void {
    const attempt = attemptOf(job);
    this.#preventStart(attempt);
    const graceMs = job.preempt === undefined ? cancelGraceMsOf(job.spec) : undefined;
    this.#dependencies.supervisor.stop(attempt, 'cancelled', graceMs);
  }

  /**
   * Handles a job that has no live attempt. An attempt that the cluster has declared lost may still be running here.
   */
  #unassigned(job: Job, before: Job['state'] | null): void {
    if (before !== 'assigned' && before !== 'running') return;
    const last = job.past.at(-1);
    const attempt = { job: job.id, attempt: last?.attempt ?? 0 };
    if (last?.runner === this.#dependencies.self && last.outcome === 'lost') this.drop(attempt);
    else this.#startQueue.gone(attempt);
  }

  /** Stops an attempt that is no longer assigned here. */
  drop(attempt: AttemptKey): void {
    this.#startQueue.gone(attempt);
    this.#starter.stop(attempt);
    this.#dependencies.supervisor.stop(attempt, 'lost');
  }

  #preventStart(attempt: AttemptKey): void {
    this.#startQueue.stopped(attempt.job);
    this.#starter.stop(attempt);
  }

  // The following methods handle restarts, outages and snapshots.

  /** Resets the bookkeeping for a newly connected runner process, which holds the given attempts. */
  connected(held: readonly AttemptKey[]): void {
    this.#startQueue.clear();
    this.#starter.connected(held);
    this.#unreported.clear();
    for (const attempt of held) this.#unreported.add(attemptName(attempt));
  }

  /** Resumes the attempts that were delayed, which the runner process may now be able to run. */
  abilitiesChanged(): void {
    this.#starter.resume();
  }

  /**
   * Stops the attempts that are no longer assigned here. This is needed after a snapshot has replaced the state,
   * because no event reports the attempts that were lost meanwhile.
   */
  dropUnassigned(): void {
    const assigned = new Set(this.#dependencies.assignments.list().map((job) => attemptName(attemptOf(job))));
    for (const attempt of this.#startQueue.keepOnly(assigned)) this.drop(attempt);
  }

  /** Starts the attempts that are assigned here, and stops the `held` attempts that are no longer assigned. */
  reconcile(held: readonly AttemptKey[]): void {
    const { assignments, supervisor, runner } = this.#dependencies;
    const wanted = new Set<string>();
    const heldHere = new Set(held.map(attemptName));
    for (const job of assignments.list()) {
      if (job.current.incarnation !== runner.incarnation()) continue;
      const name = attemptName(attemptOf(job));
      wanted.add(name);
      if (heldHere.has(name)) this.#startQueue.found(job, 'held');
      else if (!shouldStopAttempt(job) && runner.hasLease()) this.#startQueue.found(job, 'notHeld');
      if (shouldStopAttempt(job)) this.#cancel(job);
    }
    for (const attempt of held) {
      if (!wanted.has(attemptName(attempt)) && !this.#storing.has(attemptName(attempt)))
        supervisor.stop(attempt, 'lost');
    }
  }

  /**
   * Whether an assigned job must be left to the next `reconcile`. Without a lease, the runner process would end the
   * attempt as lost. Before the registration, a successor may be one that an earlier run of this node has handed back.
   */
  #awaitsReconcile({ current }: LiveJob): boolean {
    const { runner } = this.#dependencies;
    return !runner.hasLease() || (current.takesOverFrom !== undefined && !runner.isRegistered());
  }

  /** Returns what has to happen before an end is processed, which is usually nothing. */
  #prerequisites({ job, incarnation, end }: EndedEvent): readonly Promise<void>[] {
    const { assignments, runner } = this.#dependencies;
    const pending: Promise<void>[] = [];
    // The cluster must know that the runner process has stopped, or it would assign the job to it again.
    if (end.causedBy === 'stoppedRunner') pending.push(this.plannedEnd.announce(incarnation));
    // After a restart, the state may not have the job and its list of outputs yet, so it must catch up first.
    if (assignments.job(job) === undefined && !runner.isRegistered()) pending.push(runner.caughtUp());
    return pending;
  }

  /** Whether the runner process has yet to report a held attempt, or an end waits for its proposal. */
  get hasPendingReports(): boolean {
    return this.#unreported.size > 0 || this.#reports.waitingEnds > 0;
  }

  /** The jobs whose attempts have ended here, and whose ends are not committed yet. */
  get uncommittedEnds(): readonly JobId[] {
    return [...this.#storing.values(), ...this.#reports.uncommitted];
  }

  // The following methods handle the stop of this node.

  /** Ends all attempts, and reports their ends to the cluster. */
  endAll(): Promise<void> {
    this.#isStopping = true;
    return this.plannedEnd.run(this.#dependencies.runner.incarnation());
  }

  stop(): void {
    this.#isStopping = true;
    this.plannedEnd.stop();
    this.#reports.stop();
    this.#startQueue.stop();
  }
}

/**
 * Marks an end as caused by the stop of the runner process. A runner process of an earlier version does not do so
 * itself.
 */
function addStopCause(event: EndedEvent): EndedEvent {
  const { end } = event;
  return end.outcome === 'lost' && end.reason === STOPPED_RUNNER.reason
    ? { ...event, end: { ...end, ...STOPPED_RUNNER } }
    : event;
}

/**
 * Whether an ended attempt may have outputs or caches to store. It has none if the state already records its end,
 * because the cluster will refuse a second end.
 */
function mayHaveOutputs({ attempt, startedAt, end, left }: EndedEvent, job: UnfinishedJob): boolean {
  if (job.past.length >= attempt || startedAt === null || end.outcome === 'lost') return false;
  return left !== 'nothing' || (job.spec.outputs ?? []).length > 0 || job.spec.caches !== undefined;
}
