import { assert } from '../../../../src/base/errors.ts';
import { levelHas } from '../../../../src/base/features.ts';
import type { PipelinePlan, PlannedJob } from '../plan/plan.ts';

// This module implements GitLab's rules for when a job starts and how a pipeline ends.

/**
 * The status of a job or pipeline. A `blocked` job waits for other jobs, a `ready` one is to be submitted now, and a
 * `manual` one waits to be played. `running` includes waiting in the cluster.
 */
export type Status = 'blocked' | 'ready' | 'manual' | 'running' | 'success' | 'failed' | 'canceled' | 'skipped';

export interface PipelineJobOutcome {
  readonly status: Status;
  /** Whether other jobs continue even if this one fails or waits to be played. */
  readonly optional: boolean;
}

/**
 * Removes `skipsEarly` from a plan if the level lacks it. A leader of version 0.4 ignores the field, and would not
 * start a job that a newer command expects to start.
 */
export function planForLevel(plan: PipelinePlan, level: number): PipelinePlan {
  return levelHas(level, 'earlySkips') ? plan : { ...plan, skipsEarly: undefined };
}

/**
 * Returns the outcome of each job by its name.
 * @param submitted returns the outcome of a job that is in the cluster, or null for any other
 * @param isPlayed returns whether a manual job was played, and so is due like any other
 */
export function outcomesOf(
  plan: PipelinePlan,
  submitted: (job: PlannedJob) => PipelineJobOutcome | null,
  isPlayed: (job: PlannedJob) => boolean = () => false,
): ReadonlyMap<string, PipelineJobOutcome> {
  const outcomes = new Map<string, PipelineJobOutcome>();
  const named = new Map(plan.jobs.map((job) => [job.name, job]));
  const outcomeOf = (name: string, earlier: Status): PipelineJobOutcome =>
    outcomes.getOrInsertComputed(name, () => {
      const job = named.get(name);
      assert(job !== undefined, 'a plan has all jobs that are needed');
      const before = (): Status => {
        if (job.needs === null) return earlier;
        const needed = job.needs.map((need) => outcomeOf(need, earlier));
        return statusOfNeeds(plan, needed);
      };
      const known = submitted(job);
      if (known !== null) return known;
      const status = statusAfter(job, before());
      return { status: status === 'manual' && isPlayed(job) ? 'ready' : status, optional: job.allowFailure === true };
    });
  for (const stage of Map.groupBy(plan.jobs, (job) => job.stage).values()) {
    const earlier = combinedStatus(outcomes.values());
    for (const { name } of stage) outcomeOf(name, earlier);
  }
  return outcomes;
}

/**
 * Returns the names of the jobs in the rounds in which they start if all take equally long.
 * @param endOf returns the outcome of a job that is due, or null if it does not start
 */
export function startOrder(
  plan: PipelinePlan,
  endOf: (job: PlannedJob, status: 'ready' | 'manual') => PipelineJobOutcome | null,
): readonly (readonly string[])[] {
  const ended = new Map<PlannedJob, PipelineJobOutcome>();
  const rounds: string[][] = [];
  for (;;) {
    const outcomes = outcomesOf(plan, (job) => ended.get(job) ?? null);
    const round: string[] = [];
    for (const job of plan.jobs) {
      const status = ended.has(job) ? null : outcomes.get(job.name)?.status;
      const end = status === 'ready' || status === 'manual' ? endOf(job, status) : null;
      if (end === null) continue;
      ended.set(job, end);
      round.push(job.name);
    }
    if (round.length === 0) return rounds;
    rounds.push(round);
  }
}

/** Returns the combined status of several jobs, such as those of a pipeline. */
export function combinedStatus(outcomes: Iterable<PipelineJobOutcome>): Status {
  const all = new Set(Iterator.from(outcomes).map(effectOf));
  if (all.has('ready')) return 'running';
  const order = ['running', 'manual', 'blocked', 'failed', 'canceled', 'success', 'skipped'] as const;
  return order.find((status) => all.has(status)) ?? 'success';
}

export function hasEnded(status: Status): boolean {
  return status === 'success' || status === 'failed' || status === 'canceled' || status === 'skipped';
}

function effectOf({ status, optional }: PipelineJobOutcome): Status {
  if (!optional) return status;
  if (status === 'manual') return 'skipped';
  return status === 'failed' || status === 'canceled' ? 'success' : status;
}

/**
 * Returns the combined status of the needs of a job. Unlike in a stage, one job that did not run makes it `skipped`.
 */
function statusOfNeeds({ skipsEarly }: PipelinePlan, needs: readonly PipelineJobOutcome[]): Status {
  const status = combinedStatus(needs);
  const isDecided = skipsEarly === true || hasEnded(status);
  return isDecided && needs.some((need) => effectOf(need) === 'skipped') ? 'skipped' : status;
}

function statusAfter({ when, needs }: PlannedJob, before: Status): Status {
  if (!hasEnded(before)) return 'blocked';
  if (when === 'always') return before === 'canceled' ? 'skipped' : 'ready';
  if (when === 'on_failure') return before === 'failed' ? 'ready' : 'skipped';
  const hasPassed = before === 'success' || (before === 'skipped' && needs === null);
  if (!hasPassed) return 'skipped';
  return when === 'manual' ? 'manual' : 'ready';
}
