import { addAbortListener } from 'node:events';
import { SYSTEM } from '../../../src/access/auth.ts';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { backoffMs } from '../../../src/base/backoff.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { isRefusal } from '../../../src/base/refusal.ts';
import { deploymentOf } from '../../../src/jobs/debug-copy.ts';
import { isFinal } from '../../../src/jobs/job.ts';
import { CHILD_LABEL, type Pipeline } from '../rules/pipelines/pipeline.ts';
import { type ChangeEvent, identify, isLive } from '../../../src/state/index.ts';
import type { NotePipelineCommand } from '../state/pipeline-commands.ts';
import { levelOf } from '../../../src/state/tables/cluster-level.ts';
import { GitlabTables } from '../state/tables.ts';
import type { PipelineContext } from './pipeline-context.ts';
import { type Activity, type PipelineThreads, Unevaluable } from './pipeline-threads.ts';
import type { DriveTask, DriveProgress, ThreadCalls } from './thread/calls.ts';

/** The backoff after an error, which may have been temporary. */
const RETRY = { minMs: 1000, maxMs: 5 * 60_000 };
/** The pause after a result that was outdated or could not be stored. */
const AGAIN_MS = 100;

export interface ControllerDependencies extends PipelineContext {
  readonly threads: Pick<PipelineThreads, 'run'>;
  /** Gives a number to one task in a thread, by which the thread's calls find the controller. */
  register(controller: PipelineController): Disposable & { readonly number: number };
}

/**
 * Controls one pipeline from the main thread, until `Pipeline.epoch` changes. If the owner's token is no longer valid,
 * or the pipeline was cancelled, the controller only observes the pipeline and starts no jobs.
 */
export class PipelineController {
  readonly pipeline: Pipeline;
  readonly #dependencies: ControllerDependencies;
  readonly #stop = new AbortController();
  readonly #activity: Activity = { isWaiting: false, onWaiting() {} };
  /** The current task in a thread, or null while no thread works on the pipeline. */
  #task: { readonly calls: ThreadCalls; readonly number: number; readonly end: AbortController } | null = null;
  /** The log index of the last change that the thread must know. */
  #changedAt = 0;
  #isOpen: boolean;
  #observes: DriveTask['observes'];
  /** The latest progress that the thread has reported for the running pipeline, or null. */
  #latest: DriveProgress | null = null;

  constructor(dependencies: ControllerDependencies, pipeline: Pipeline) {
    this.#dependencies = dependencies;
    this.pipeline = pipeline;
    this.#isOpen = dependencies.replica.state.groups.get(pipeline.id)?.state === 'open';
  }

  start(): void {
    void this.#driveUntilStopped();
  }

  stop(): void {
    this.#stop.abort();
  }

  /** Passes a change on to the thread if it can make a job due. Must return quickly, because consensus waits for it. */
  changed(change: Extract<ChangeEvent, { readonly kind: 'job' | 'group' }>, index: number): void {
    if (change.kind === 'group') {
      const isOpen = change.group?.state === 'open';
      if (isOpen === this.#isOpen) return;
      this.#isOpen = isOpen;
    } else {
      const { job, before } = change;
      const staysUnfinished =
        !isFinal(job) && before !== null && ['waiting', 'queued', 'assigned', 'running'].includes(before);
      // A deployment that waits again may have to be withdrawn, and one that starts may withdraw others.
      const waitsAgain = !isLive(job) && (job.past.length > 0 || before === 'assigned');
      const beginsToDeploy = job.state === 'running' && before !== 'running' && deploymentOf(job.spec) !== undefined;
      const matters = job.spec.labels?.[CHILD_LABEL] !== undefined || waitsAgain || beginsToDeploy;
      if (job.plan.parent !== null || (staysUnfinished && !matters)) return;
    }
    this.#changedAt = index;
    // A failed call can be ignored: the thread has ended, so the task fails too, and the next task reads the state.
    this.#task?.calls.changed(this.#task.number, change.kind === 'job' ? change.job.id : null, index).catch(() => {});
  }

  /**
   * Ends the task if the owner's token has expired or was revoked. A pipeline that waits for its jobs makes no request
   * by which it would notice that.
   */
  checkOwner(): void {
    if (this.#task !== null && this.#hasLostOwner()) this.#task.end.abort();
  }

  setActivity(activity: 'working' | 'waiting'): void {
    this.#activity.isWaiting = activity === 'waiting';
    if (activity === 'waiting') this.#activity.onWaiting();
  }

  /** Records the pipeline's progress. A changed problem is written at once, and counts are written periodically. */
  report(progress: DriveProgress): void {
    if (this.pipeline.status !== 'running') return;
    const before = this.#latest ?? this.#stored();
    this.#latest = progress;
    const command = progress.problem === before.problem ? null : this.summary();
    if (command !== null) void this.#write(command);
  }

  /** Returns the command that stores the latest progress, or null if there is none or the state already has it. */
  summary(): NotePipelineCommand | null {
    if (this.#latest === null) return null;
    const command = this.#noteOf({ ...this.#latest, status: 'running' });
    const stored = this.#stored();
    const keys = Object.keys({ ...command.counts, ...stored.counts }) as (keyof Pipeline['counts'])[];
    const isSame =
      command.problem === stored.problem && keys.every((key) => command.counts[key] === stored.counts[key]);
    return isSame ? null : command;
  }

  /**
   * Drives the pipeline until the controller is stopped, and retries after errors. A pipeline that crashes or stalls
   * every thread that it runs in is given up, until it is resumed or another node leads.
   */
  async #driveUntilStopped(): Promise<void> {
    const { signal } = this.#stop;
    if (this.pipeline.status !== 'running') this.#observes = { problem: null };
    for (let failures = 0; !signal.aborted;) {
      const ownerProblem = this.#observes === undefined ? this.#ownerProblem() : null;
      if (ownerProblem !== null) {
        const problem = this.#withResume(ownerProblem);
        this.#observes = { problem };
        this.#reportProblem(problem);
      }
      try {
        await this.#driveToEnd();
        failures = 0;
        await sleepOrAbort(AGAIN_MS, { signal });
      } catch (error) {
        if (signal.aborted || this.#hasLostOwner()) continue;
        const { message } = error as Error;
        const isGone = error instanceof Rejection && error.code === 'gone';
        this.#reportProblem(isGone ? message : this.#withResume(message));
        if (isGone && this.pipeline.status !== 'running') await this.#confirmEstimate();
        if (error instanceof Unevaluable || (error instanceof Rejection && this.pipeline.status !== 'running')) return;
        await sleepOrAbort(backoffMs(failures, RETRY), { signal });
        failures += 1;
      }
    }
  }

  /**
   * Drives the pipeline to its end and stores the result, which stops the controller. If a job has changed in the
   * meantime, the result is outdated and is not stored.
   */
  async #driveToEnd(): Promise<void> {
    const { threads, replica } = this.#dependencies;
    const work = { pipeline: this.pipeline.id, activity: this.#activity, run: this.#runIn.bind(this) };
    const last = await threads.run(work, this.#stop.signal);
    this.#latest = null;
    const status = this.pipeline.status === 'running' ? last.status : this.pipeline.status;
    if (this.#changedAt <= last.asOf)
      await this.#write(this.#noteOf({ ...last, status, asOf: replica.applier.applied }));
  }

  /** Makes the estimated counts of an ended pipeline final, because they can no longer be computed. */
  async #confirmEstimate(): Promise<void> {
    await this.#write(this.#noteOf({ ...this.#stored(), asOf: this.#dependencies.replica.applier.applied }));
  }

  async #runIn(calls: ThreadCalls, signal: AbortSignal): Promise<DriveProgress> {
    const { id: pipeline, project, owner, job } = this.pipeline;
    const { tokens } = this.#dependencies;
    const observes = this.#observes;
    using registered = this.#dependencies.register(this);
    using lent = observes === undefined ? tokens.lend(owner) : tokens.lendReader(project);
    const task = { calls, number: registered.number, end: new AbortController() };
    const ended = AbortSignal.any([signal, task.end.signal]);
    // Revoke the token as soon as the task is aborted, which also ends pending requests and their retries.
    using _ = addAbortListener(ended, () => lent[Symbol.dispose]());
    this.#task = task;
    try {
      const driving = {
        number: task.number,
        job,
        index: this.#dependencies.replica.applier.applied,
        level: levelOf(this.#dependencies.replica.state),
        ...(this.#dependencies.replica.state.groups.get(pipeline)?.trust === 'fork' && { isOfFork: true as const }),
        ...(observes && { observes }),
      };
      return await calls.drive({ pipeline, token: lent.token }, driving, ended);
    } finally {
      if (this.#task === task) this.#task = null;
    }
  }

  #withResume(why: string): string {
    return `${why}; continue it with: quorate pipeline resume ${this.pipeline.id}`;
  }

  #reportProblem(problem: string): void {
    const { counts } = this.#latest ?? this.#stored();
    this.report({ status: 'running', counts, problem, asOf: this.#dependencies.replica.applier.applied });
  }

  #hasLostOwner(): boolean {
    return this.#observes === undefined && this.#ownerProblem() !== null;
  }

  #ownerProblem(): string | null {
    const { state } = this.#dependencies.replica;
    const { owner } = this.pipeline;
    // The state's clock stands still in an idle cluster, so the wall clock is needed to notice an expired token.
    const caller = identify(state, owner, Math.max(state.cluster?.clock ?? 0, Date.now()));
    if (!isRefusal(caller)) return null;
    return `its owner ${owner.id} ${caller.code === 'tokenExpired' ? 'has expired' : 'was revoked'}`;
  }

  #stored(): Pipeline {
    return this.#dependencies.replica.state.of(GitlabTables).pipelines.get(this.pipeline.id) ?? this.pipeline;
  }

  #noteOf({ status, counts, allowedFailures, problem, asOf }: DriveProgress): NotePipelineCommand {
    const { id, epoch } = this.pipeline;
    const counted = { counts, ...(allowedFailures !== undefined && { allowedFailures }) };
    return { kind: 'notePipeline', id, epoch, status, ...counted, asOf, problem: problem && clip(problem) };
  }

  /** Proposes a summary of the pipeline. */
  async #write(command: NotePipelineCommand): Promise<void> {
    // A failure can be ignored: a summary that is refused is outdated, and one that is lost is written again.
    await this.#dependencies.replica.propose(SYSTEM, [command]).catch(() => undefined);
  }
}

/** Shortens a problem to its limit. The middle is left out, because the end says what to do. */
function clip(problem: string): string {
  const half = Math.floor((LIMITS.pipelineProblemLength - 1) / 2);
  const clipped = problem.length <= 2 * half ? problem : `${problem.slice(0, half)}…${problem.slice(-half)}`;
  return clipped.replaceAll('\0', '').toWellFormed();
}
