import { demandFromSpec } from './demand.ts';
import type { Timestamp } from '../base/time.ts';
import type { GroupId, JobId } from '../base/ids.ts';
import { LIMITS } from '../base/limits.ts';
import { Memo } from '../base/memo.ts';
import { type Constraint, parseConstraint } from '../resources/constraint.ts';
import type { Resources } from '../resources/resources.ts';
import { parseDuration } from '../base/units.ts';
import { isolationConstraint, isolationOf, isPrivileged } from './isolation.ts';
import type { JobSpec } from './spec.ts';
import { levelConstraint } from './worker-level.ts';

/** The values of a spec that the state machine and the scheduler need, parsed once at submission. */
export interface JobPlan {
  readonly project: string;
  readonly queue: string;
  /** The priority that counts against the jobs of all projects. */
  readonly priority: number;
  /** The higher priority of the spec, if that counts only against jobs of the same project. Otherwise absent. */
  readonly projectPriority?: number;
  readonly demand: Resources;
  readonly constraints: readonly Constraint[];
  /** How long one attempt may run; null: no limit. */
  readonly timeoutMs: number | null;
  /** How long an attempt may run without output; null: no limit. */
  readonly idleTimeoutMs: number | null;
  /** How long the job may wait for a runner each time it is queued. Null means no limit. */
  readonly queueTimeoutMs: number | null;
  readonly notBefore: Timestamp | null;
  /** How long the job is kept once it is final. */
  readonly retentionMs: number;
  readonly retry: RetryPlan;
  readonly dependsOn: readonly PlannedDependency[];
  readonly group: GroupId | null;
  readonly parent: JobId | null;
  /** A job that waits for this one, and need not be its parent. Absent: none. */
  readonly awaitedBy?: JobId;
  /** Whether cancelling the parent cancels it. */
  readonly withParent: 'cancelled' | 'detached';
  readonly resourceGroup: string | null;
  /** The job's precaution, if it has one. Unlike the other fields, it does not come from the spec. */
  readonly precaution?: Precaution;
}

/** A restriction on where a job may run in pools, after one of its attempts ended together with a pool's machine. */
export type Precaution =
  /** The job may have caused the end, so it shares a machine with no other project and no other `apart` job. */
  | { readonly kind: 'apart' }
  /** The job's machine had too little time left, so the job waits for a machine that has just joined. */
  | { readonly kind: 'newMachine' };

/** A job that must end in a certain way first. `failed` stands for any final state except `succeeded`. */
export interface PlannedDependency {
  readonly job: JobId;
  readonly on: 'succeeded' | 'failed' | 'finished';
}

export interface RetryPlan {
  /** The maximum number of further attempts after failed or timed-out ones. */
  readonly max: number;
  readonly on: readonly ('failed' | 'timedOut')[];
  /** The exit codes that are retried, or null for all. */
  readonly exitCodes: readonly number[] | null;
  /** The maximum number of further attempts after lost ones; 0 with `retry: never`. */
  readonly lostMax: number;
  readonly backoff: { readonly initialMs: number; readonly factor: number; readonly maxMs: number };
}

/** The project and the queue of jobs that do not name one. */
export const DEFAULT_NAME = 'default';
export const DEFAULT_PRIORITY = 50;
const NO_CONSTRAINTS: readonly Constraint[] = [];
const NO_DEPENDENCIES: readonly PlannedDependency[] = [];
const DEFAULT_RETRY: RetryPlan = {
  max: 0,
  on: ['failed', 'timedOut'],
  exitCodes: null,
  lostMax: 3,
  backoff: { initialMs: 1_000, factor: 2, maxMs: 60_000 },
};
const NEVER: RetryPlan = { ...DEFAULT_RETRY, lostMax: 0 };

/**
 * Parses a spec into its plan.
 * @throws Rejection `invalidRequest` for values that cannot be parsed; the API has validated them before
 */
export function planOf(spec: JobSpec): JobPlan {
  return {
    project: spec.project ?? DEFAULT_NAME,
    queue: spec.queue ?? DEFAULT_NAME,
    priority: spec.priority ?? DEFAULT_PRIORITY,
    demand: demandFromSpec(spec.resources),
    constraints: constraintsOf(spec),
    timeoutMs: durationOf(spec.timeout),
    idleTimeoutMs: durationOf(spec.idleTimeout),
    queueTimeoutMs: durationOf(spec.queueTimeout),
    notBefore: spec.notBefore === undefined ? null : Date.parse(spec.notBefore),
    retentionMs: durationOf(spec.retention) ?? LIMITS.retentionMs,
    retry: retryOf(spec.retry),
    dependsOn: dependenciesOf(spec.dependsOn),
    group: spec.group ?? null,
    parent: spec.parent ?? null,
    ...(spec.awaitedBy !== undefined && { awaitedBy: spec.awaitedBy }),
    withParent: spec.detach === true ? 'detached' : 'cancelled',
    resourceGroup: spec.resourceGroup ?? null,
  };
}

/** Returns the time between TERM and KILL after a cancellation, or undefined for the runner's default. */
export function cancelGraceMsOf({ cancelGracePeriod }: Pick<JobSpec, 'cancelGracePeriod'>): number | undefined {
  return durationOf(cancelGracePeriod) ?? undefined;
}

/** Returns the plan for a job whose priority is above the default and counts only within its project. */
export function confinePriority(plan: JobPlan): JobPlan {
  return sharePlan({ ...plan, priority: DEFAULT_PRIORITY, projectPriority: plan.priority });
}

/** Returns the plan for a job that requests this much memory instead. */
export function withMemory(plan: JobPlan, memoryBytes: number | undefined): JobPlan {
  return memoryBytes === undefined ? plan : sharePlan({ ...plan, demand: { ...plan.demand, memoryBytes } });
}

/** Returns the priority that the spec asks for. */
export function ownPriority({ priority, projectPriority }: Pick<JobPlan, 'priority' | 'projectPriority'>): number {
  return projectPriority ?? priority;
}

/** Whether a job has a higher priority than another. */
export function outranks(a: JobPlan, b: JobPlan): boolean {
  if (a.priority !== b.priority) return a.priority > b.priority;
  return a.project === b.project && ownPriority(a) > ownPriority(b);
}

/** Whether a job could outrank some job whose `priority` is `other`, at least within its own project. */
export function mayOutrank({ priority, projectPriority }: JobPlan, other: number): boolean {
  return priority > other || (priority === other && projectPriority !== undefined);
}

const sharedPlans = new Memo<JobPlan>(1024);

/**
 * Returns one shared object for equal plans: most of a million jobs have the same demands.
 * @param plan a valid plan, which JSON represents without loss
 */
export function sharePlan(plan: JobPlan): JobPlan {
  return sharedPlans.get(JSON.stringify(plan), () => plan);
}

function constraintsOf(spec: JobSpec): readonly Constraint[] {
  const isolation = isolationOf(spec);
  const ofLevel = levelConstraint(spec);
  if (spec.constraints === undefined && isolation === null && ofLevel === null) return NO_CONSTRAINTS;
  const constraints = (spec.constraints ?? []).map(parseConstraint);
  if (isolation !== null) {
    if (isPrivileged(spec)) constraints.push(isolationConstraint('privileged'));
    constraints.push(isolationConstraint(isolation));
  }
  if (ofLevel !== null) constraints.push(ofLevel);
  return constraints;
}

function dependenciesOf(written: JobSpec['dependsOn']): readonly PlannedDependency[] {
  if (written === undefined || written.length === 0) return NO_DEPENDENCIES;
  return written.map(({ job, on }) => ({ job, on: on ?? 'succeeded' }));
}

function durationOf(text: string | undefined): number | null {
  return text === undefined ? null : parseDuration(text);
}

function retryOf(retry: JobSpec['retry']): RetryPlan {
  if (retry === undefined) return DEFAULT_RETRY;
  if (retry === 'never') return NEVER;
  const { backoff } = DEFAULT_RETRY;
  return {
    max: retry.max ?? DEFAULT_RETRY.max,
    on: retry.on ?? DEFAULT_RETRY.on,
    exitCodes: retry.exitCodes ?? null,
    lostMax: retry.lostMax ?? DEFAULT_RETRY.lostMax,
    backoff: {
      initialMs: durationOf(retry.backoff?.initial) ?? backoff.initialMs,
      factor: retry.backoff?.factor ?? backoff.factor,
      maxMs: durationOf(retry.backoff?.max) ?? backoff.maxMs,
    },
  };
}
