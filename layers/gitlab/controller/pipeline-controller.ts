import { addAbortListener } from 'node:events';
import { SYSTEM } from '../../../src/access/auth.ts';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { backoffMs } from '../../../src/base/backoff.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { isRefusal } from '../../../src/base/refusal.ts';
import { isFinal } from '../../../src/jobs/job.ts';
import { CHILD_LABEL, type Pipeline } from '../rules/pipelines/pipeline.ts';
import { type ChangeEvent, identify } from '../../../src/state/index.ts';
import type { NotePipelineCommand } from '../state/pipeline-commands.ts';
import { levelOf } from '../../../src/state/tables/cluster-level.ts';
import { GitlabTables } from '../state/tables.ts';
import type { PipelineContext } from './pipeline-context.ts';
import { type Activity, type PipelineThreads, Unevaluable } from './pipeline-threads.ts';
import type { Driving, Progress, ThreadCalls } from './thread/calls.ts';

/** After an error, which may have been temporary. */
const RETRY = { minMs: 1000, maxMs: 5 * 60_000 };
/** After a result that was outdated or could not be stored. */
const AGAIN_MS = 100;

export interface ControllerDependencies extends PipelineContext {
  readonly threads: Pick<PipelineThreads, 'run'>;
  /** Gives a number to one run in a thread, under which the thread finds the controller. */
  register(controller: PipelineController): Disposable & { readonly number: number };
}

/** The main thread's side of one pipeline, for one epoch. Without an owner, and after a cancellation, it only reads. */
export class PipelineController {
  readonly pipeline: Pipeline;
  readonly #dependencies: ControllerDependencies;
  readonly #stop = new AbortController();
  readonly #activity: Activity = { isWaiting: false, onWaiting() {} };
  /** Null while no thread works on it. */
  #task: { readonly calls: ThreadCalls; readonly number: number; readonly end: AbortController } | null = null;
  /** The log index of the last change that the thread must know. */
  #changedAt = 0;
  #isOpen: boolean;
  #observes: Driving['observes'];
  /** What is known of it while it runs. */
  #latest: Progress | null = null;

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

  /** Passes on what can make a job due. It must return quickly: consensus waits for it. */
  changed(change: Extract<ChangeEvent, { readonly kind: 'job' | 'group' }>, index: number): void {
    if (change.kind === 'group') {
      const isOpen = change.group?.state === 'open';
      if (isOpen === this.#isOpen) return;
      this.#isOpen = isOpen;
    } else {
      const { job, before } = change;
      const isOnItsWay =
        !isFinal(job) && before !== null && ['waiting', 'queued', 'assigned', 'running'].includes(before);
      if (job.plan.parent !== null || (isOnItsWay && job.spec.labels?.[CHILD_LABEL] === undefined)) return;
    }
    this.#changedAt = index;
    // If the thread has ended, the task fails too, and the next one reads the current state.
    this.#task?.calls.changed(this.#task.number, change.kind === 'job' ? change.job.id : null, index).catch(() => {});
  }

  /** A pipeline that waits for its jobs makes no request by which it would notice that its token has ended. */
  checkOwner(): void {
    if (this.#task !== null && this.#hasLostOwner()) this.#task.end.abort();
  }

  setActivity(activity: 'working' | 'waiting'): void {
    this.#activity.isWaiting = activity === 'waiting';
    if (activity === 'waiting') this.#activity.onWaiting();
  }

  /** Only another problem is written at once. */
  report(progress: Progress): void {
    if (this.pipeline.status !== 'running') return;
    const before = this.#latest ?? this.#stored();
    this.#latest = progress;
    const command = progress.problem === before.problem ? null : this.summary();
    if (command !== null) void this.#write(command);
  }

  /** Null: the stored one is the same. */
  summary(): NotePipelineCommand | null {
    if (this.#latest === null) return null;
    const command = this.#noteOf({ ...this.#latest, status: 'running' });
    const stored = this.#stored();
    const keys = Object.keys({ ...command.counts, ...stored.counts }) as (keyof Pipeline['counts'])[];
    const isSame =
      command.problem === stored.problem && keys.every((key) => command.counts[key] === stored.counts[key]);
    return isSame ? null : command;
  }

  /** If it ends every thread, a pipeline waits to be resumed or for another leader. */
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
        this.#reportProblem(error instanceof Rejection && error.code === 'gone' ? message : this.#withResume(message));
        if (error instanceof Unevaluable || (error instanceof Rejection && this.pipeline.status !== 'running')) return;
        await sleepOrAbort(backoffMs(failures, RETRY), { signal });
        failures += 1;
      }
    }
  }

  /** If the result is stored, the controller is stopped. Otherwise a job has changed meanwhile. */
  async #driveToEnd(): Promise<void> {
    const { threads, replica } = this.#dependencies;
    const work = { pipeline: this.pipeline.id, activity: this.#activity, run: this.#runIn.bind(this) };
    const last = await threads.run(work, this.#stop.signal);
    this.#latest = null;
    const status = this.pipeline.status === 'running' ? last.status : this.pipeline.status;
    if (this.#changedAt <= last.asOf)
      await this.#write(this.#noteOf({ ...last, status, asOf: replica.applier.applied }));
  }

  async #runIn(calls: ThreadCalls, signal: AbortSignal): Promise<Progress> {
    const { id: pipeline, project, owner, job } = this.pipeline;
    const { tokens } = this.#dependencies;
    const observes = this.#observes;
    using registered = this.#dependencies.register(this);
    using lent = observes === undefined ? tokens.lend(owner) : tokens.lendReader(project);
    const task = { calls, number: registered.number, end: new AbortController() };
    const ended = AbortSignal.any([signal, task.end.signal]);
    // Requests that are under way or being repeated end with the token.
    using _ = addAbortListener(ended, () => lent[Symbol.dispose]());
    this.#task = task;
    try {
      const driving = {
        number: task.number,
        job,
        index: this.#dependencies.replica.applier.applied,
        level: levelOf(this.#dependencies.replica.state),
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
    // The clock of the state stands still while nothing happens.
    const caller = identify(state, owner, Math.max(state.cluster?.clock ?? 0, Date.now()));
    if (!isRefusal(caller)) return null;
    return `its owner ${owner.id} ${caller.code === 'tokenExpired' ? 'has expired' : 'was revoked'}`;
  }

  #stored(): Pipeline {
    return this.#dependencies.replica.state.of(GitlabTables).pipelines.get(this.pipeline.id) ?? this.pipeline;
  }

  #noteOf({ status, counts, problem, asOf }: Progress): NotePipelineCommand {
    const { id, epoch } = this.pipeline;
    return { kind: 'notePipeline', id, epoch, status, counts, asOf, problem: problem && clip(problem) };
  }

  /** A summary that is refused is outdated, and one that is lost is written again. */
  async #write(command: NotePipelineCommand): Promise<void> {
    await this.#dependencies.replica.propose(SYSTEM, [command]).catch(() => undefined);
  }
}

/** The end says what to do, so the middle is left out. */
function clip(problem: string): string {
  const half = Math.floor((LIMITS.pipelineProblemLength - 1) / 2);
  const clipped = problem.length <= 2 * half ? problem : `${problem.slice(0, half)}…${problem.slice(-half)}`;
  return clipped.replaceAll('\0', '').toWellFormed();
}
