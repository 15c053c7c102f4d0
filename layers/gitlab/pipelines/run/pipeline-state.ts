import { hash } from 'node:crypto';
import { isFinalView, type JobView } from '../../../../src/api/views/views.ts';
import { assert } from '../../../../src/base/errors.ts';
import { KEEPS_RESOURCE_GROUP_LABEL } from '../../../../src/jobs/kept-resource-group.ts';
import type { CiVariable } from '../../rules/job/variables.ts';
import { exitCodeOfJob } from '../../../../node/client/job-exit.ts';
import type { PlannedJob, TriggerJob } from '../plan/plan.ts';
import { isPlaceholder } from './placeholder.ts';
import type { PipelineRecord } from './record.ts';
import { combinedStatus, hasEnded, type PipelineJobOutcome, outcomesOf, type Status } from './status.ts';

/** The state of a pipeline. It is not stored, but follows from the plan and from the jobs in the cluster. */
export interface PipelineState extends PipelineRecord {
  readonly status: Status;
  readonly isStopped: boolean;
  readonly jobs: readonly PipelineJobState[];
}

export interface PipelineJobState extends PipelineJobOutcome {
  readonly planned: PlannedJob;
  /** The names of the trigger jobs above this job, followed by its own. */
  readonly path: readonly string[];
  /** The number of times that this job and the trigger jobs above it were retried. */
  readonly generation: number;
  /** The variables with which the job was played through the cluster, or null if it was not. */
  readonly playedWith: readonly CiVariable[] | null;
  /**
   * The variables that the job keeps for its next play, or null if no retry of the pipeline has reset it to a manual
   * job.
   */
  readonly resetWith: readonly CiVariable[] | null;
  /** The job in the cluster, or null if it was not submitted. */
  readonly view: JobView | null;
  readonly child: PipelineState | null;
}

/** A job, and the pipeline or child pipeline that contains it. */
export interface LocatedJob {
  readonly pipeline: PipelineState;
  readonly job: PipelineJobState;
}

/** A job that is in the cluster, with the record of its child pipeline if it has one. */
export interface SubmittedPipelineJob {
  readonly view: JobView;
  readonly child: PipelineRecord | null;
  readonly generation: number;
}

/**
 * The plays, retries and supersessions since the pipeline started. Each map is keyed by the `hashJobPath` of
 * a job's path. It is stored as JSON.
 */
export interface Decisions {
  /** The number of retries of each job. A submitted job of an earlier generation no longer counts. */
  readonly retried: Readonly<Record<string, number>>;
  readonly played: Readonly<Record<string, Play>>;
  /**
   * The manual jobs that a retry of the pipeline has reset. `RunRecord.played` no longer starts them, in any
   * generation.
   */
  readonly reset?: Readonly<Record<string, Play>>;
  /** The jobs that a newer commit has cancelled, until they or the whole pipeline are retried. */
  readonly superseded?: Readonly<Record<string, Superseded>>;
}

/** With `letChildEnd`, a trigger job counts as cancelled only after its child, which is judged by itself. */
export type Superseded = 'stop' | 'letChildEnd';

/** The variables of a manual job in one generation. */
interface Play {
  readonly generation: number;
  readonly variables: readonly CiVariable[];
  /** When a user has played or retried this job by its name. It is the time of the log, like that of a submission. */
  readonly byNameAt?: number;
}

export const NO_DECISIONS: Decisions = { retried: {}, played: {} };

type JobIdentity = Pick<PipelineJobState, 'path' | 'generation'>;
type Instance = JobIdentity & Pick<PipelineJobState, 'planned' | 'playedWith' | 'resetWith'>;

/** What the cluster knows about a run. Together with the plan, this determines its state. */
export interface RunFacts {
  /** The submitted jobs, by the `hashJobPath` of their path. */
  readonly submitted: ReadonlyMap<string, SubmittedPipelineJob>;
  readonly decisions: Decisions;
  /** Whether the pipeline is stopped, so that no further job may start. */
  readonly isStopped: boolean;
}

/**
 * Computes the state of a pipeline and its children.
 * @param above the trigger job, if the pipeline is a child
 */
export function computePipelineState(
  record: PipelineRecord,
  facts: RunFacts,
  above: JobIdentity = { path: [], generation: 0 },
): PipelineState {
  const { plan, variables, localChanges } = record;
  const { isStopped, decisions } = facts;
  const known = new Map<PlannedJob, PipelineJobState>();
  const played = new Set<PlannedJob>();
  const instances = plan.jobs.map((planned): Instance => {
    const path = [...above.path, planned.name];
    const key = hashJobPath(path);
    const generation = above.generation + (decisions.retried[key] ?? 0);
    const play = decisions.played[key];
    const reset = decisions.reset?.[key];
    const playedWith = play?.generation === generation ? play.variables : null;
    let resetWith: PipelineJobState['resetWith'] = null;
    if (reset !== undefined) resetWith = reset.generation === generation ? reset.variables : [];
    const instance = { planned, path, generation, playedWith, resetWith };
    if (playedWith !== null) played.add(planned);
    const submitted = facts.submitted.get(key);
    if (submitted !== undefined && submitted.generation >= generation)
      known.set(planned, submittedState(instance, submitted, facts));
    else if (decisions.superseded?.[key] !== undefined)
      known.set(planned, { ...instance, status: 'canceled', optional: false, view: null, child: null });
    return instance;
  });
  const hasFailed = known.values().some(({ status, optional }) => status === 'failed' && !optional);
  if (hasFailed && plan.onJobFailure === 'all' && !isStopped)
    return computePipelineState(record, { ...facts, isStopped: true }, above);
  const outcomes = outcomesOf(
    plan,
    (job) => known.get(job) ?? null,
    (job) => played.has(job),
  );
  const jobs = instances.map((instance): PipelineJobState => {
    const { planned } = instance;
    const outcome = outcomes.get(planned.name);
    assert(outcome !== undefined, 'each job has an outcome');
    const status =
      isStopped && (outcome.status !== 'skipped' || planned.when === 'always') ? 'canceled' : outcome.status;
    return known.get(planned) ?? { ...outcome, status, ...instance, view: null, child: null };
  });
  return { plan, variables, ...(localChanges && { localChanges }), status: combinedStatus(jobs), isStopped, jobs };
}

function submittedState(instance: Instance, submitted: SubmittedPipelineJob, facts: RunFacts): PipelineJobState {
  const { planned } = instance;
  const { view } = submitted;
  const { allowFailure } = planned;
  const optional =
    typeof allowFailure === 'boolean'
      ? allowFailure
      : hasFailedInScript(view) && allowFailure.includes(exitCodeOfJob(view));
  const superseded = facts.decisions.superseded?.[hashJobPath(instance.path)];
  const status = statusOf(view);
  // Unlike in GitLab, a superseded job that may fail does not release the jobs after it.
  const isBlocking = superseded !== undefined && status === 'canceled';
  const own = { ...instance, view, optional: optional && !isBlocking, status, child: null };
  // A child begins when the delay of its trigger job is over, and that job has its resource group.
  if (planned.kind !== 'trigger' || submitted.child === null || !hasStarted(view)) return own;
  const ofChild = superseded === 'stop' ? { ...facts, isStopped: true } : facts;
  const child = computePipelineState(submitted.child, ofChild, instance);
  const outcome = outcomeOfTrigger(planned, child.status);
  const isSuperseded = ({ path }: PipelineJobState): boolean =>
    facts.decisions.superseded?.[hashJobPath(path)] !== undefined;
  const hasSupersededChild = outcome.status === 'canceled' && allJobs(child).some(isSuperseded);
  // A failure that is not allowed stays visible.
  const hasEndedWell = hasEnded(outcome.status) && (outcome.status !== 'failed' || outcome.optional);
  const isCancelled = hasSupersededChild || (superseded !== undefined && hasEndedWell);
  return { ...own, child, ...(isCancelled ? { status: 'canceled', optional: false } : outcome) };
}

/**
 * Returns the outcome of a trigger job.
 * @param child the status of its child pipeline
 */
export function outcomeOfTrigger({ strategy, allowFailure }: TriggerJob, child: Status): PipelineJobOutcome {
  const optional = allowFailure === true;
  if (strategy === null) return { status: 'success', optional };
  if (child === 'manual') return { status: 'manual', optional: false };
  return { status: child === 'skipped' && strategy === 'depend' ? 'failed' : child, optional };
}

/** Whether the exit code of a job is that of its script, and not a stand-in for a script that has not run or has passed. */
function hasFailedInScript(view: JobView): boolean {
  return view.state === 'failed' && (Boolean(view.exitCode) || view.signal !== null) && !isPlaceholder(view);
}

function statusOf(view: JobView): Status {
  if (!isFinalView(view)) return 'running';
  if (view.state === 'succeeded') return 'success';
  return view.state === 'cancelled' ? 'canceled' : 'failed';
}

export function hasStarted(view: JobView | null): boolean {
  return view !== null && view.attempts.some(({ startedAt }) => startedAt !== null);
}

/**
 * Whether a trigger job has taken a resource group for a child pipeline that has begun. Cancelling only that job would not
 * stop the child, but would let another one run beside it.
 */
export function hasTakenGroupForChild(view: JobView): boolean {
  return view.spec.labels?.[KEEPS_RESOURCE_GROUP_LABEL] === 'true' && hasStarted(view);
}

/** Returns the key that identifies a job within its group. */
export function hashJobPath(path: readonly string[]): string {
  return hash('sha256', JSON.stringify(path)).slice(0, 32);
}

/** Returns the name of a job that users see and type. */
export function fullName({ path }: Pick<PipelineJobState, 'path'>): string {
  return path.join(' > ');
}

/** Returns whether a name selects this job: its full name, or the name of its `parallel` definition. */
export function isNamed({ path, planned }: Pick<PipelineJobState, 'path' | 'planned'>, name: string): boolean {
  return [planned.name, planned.definition].some((own) => fullName({ path: path.with(-1, own) }) === name);
}

export function allPipelines(pipeline: PipelineState): readonly PipelineState[] {
  return [pipeline, ...pipeline.jobs.flatMap(({ child }) => (child === null ? [] : allPipelines(child)))];
}

/** Returns the jobs of a pipeline, with each trigger job followed by the jobs of its child. */
export function allJobs({ jobs }: PipelineState): readonly PipelineJobState[] {
  return jobs.flatMap((job) => (job.child === null ? [job] : [job, ...allJobs(job.child)]));
}

/** Returns the jobs of a pipeline and then those of its children, each with the pipeline that contains it. */
export function locateJobs(state: PipelineState): readonly LocatedJob[] {
  return allPipelines(state).flatMap((pipeline) => pipeline.jobs.map((job) => ({ pipeline, job })));
}

export function isPlayable({ status, view }: PipelineJobState): boolean {
  return status === 'manual' && view === null;
}

export function hasRunningChild({ child }: PipelineJobState): boolean {
  return child !== null && allJobs(child).some(({ status }) => status === 'running' || status === 'ready');
}
