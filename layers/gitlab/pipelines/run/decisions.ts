import { Rejection } from '../../../../src/base/errors.ts';
import { levelHas } from '../../../../src/base/features.ts';
import type { CiVariable } from '../../rules/job/variables.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import { holdsResourceGroup } from './job-spec.ts';
import {
  allJobs,
  type Decisions,
  fullName,
  isNamed,
  isPlayable,
  type PipelineJobState,
  hashJobPath,
  hasRunningChild,
  type PipelineState,
} from './pipeline-state.ts';
import { hasEnded } from './status.ts';
import type { StoredRun } from './stored-run.ts';

// Playing and retrying submit nothing. They yield new `Decisions`, under which the jobs are due.

type Run = Pick<StoredRun, 'decisions' | 'group' | 'state'>;

/** The result of playing or retrying jobs. */
export interface Decided {
  readonly decisions: Decisions;
  /** The full names of the jobs that will run. */
  readonly jobs: readonly string[];
}

/**
 * Returns the manual jobs of this name that can start now.
 * @throws UsageError or Rejection `wrongState` if there are none
 */
export function playableJobs(state: PipelineState, name: string): readonly PipelineJobState[] {
  const named = allJobs(state).filter((job) => isNamed(job, name));
  const playable = named.filter(isPlayable);
  if (playable.length > 0) return playable;
  const manual = allJobs(state).filter(isPlayable).map(fullName).join(', ');
  const hint = manual === '' ? 'the pipeline has no manual job to start' : `manual jobs that can be started: ${manual}`;
  if (named[0] === undefined) throw new UsageError(`the pipeline has no job ${name}; ${hint}`);
  throw new Rejection('wrongState', `the status of ${name} is ${named[0].status}; ${hint}`);
}

/**
 * Returns the decisions that play the jobs. A job that is played again keeps the earlier variables for which it gets no
 * new value.
 * @param at the time of the cluster's log
 */
export function decidePlay(
  { decisions }: Run,
  jobs: readonly PipelineJobState[],
  variables: readonly CiVariable[],
  at: number,
): Decided {
  const played = { ...decisions.played };
  for (const { path, generation, resetWith } of jobs) {
    const kept = (resetWith ?? []).filter(({ key }) => !variables.some((given) => given.key === key));
    played[hashJobPath(path)] = { generation, variables: [...kept, ...variables], byNameAt: at };
  }
  return { decisions: { ...decisions, played }, jobs: jobs.map(fullName) };
}

/**
 * Returns the decisions that retry jobs. A trigger job that is retried by its name gets a new child pipeline.
 * @param given the names of the jobs, or null for all that have failed or were cancelled, also in child pipelines. With
 * null, the manual jobs among them wait to be played again, so that retrying a flaky test does not repeat a deployment.
 * @param level the level of the cluster. A leader of version 0.4 ignores `Decisions.reset`, and would start a reset job
 * that was given with `--play`. So below level 5, a manual job that has run is left as it is, and is retried only by
 * name.
 * @param at the time of the cluster's log
 * @throws UsageError if there is no such job, Rejection `wrongState` if none would run or become playable
 */
export function decideRetry(run: Run, given: readonly string[] | null, level: number, at: number): Decided {
  // Refuse during a cancellation, because the jobs that are still stopping would end as cancelled after the retry.
  const state = run.state();
  const { superseded = {} } = run.decisions;
  const isStopping = ({ path, status }: PipelineJobState): boolean =>
    status === 'running' && superseded[hashJobPath(path)] === 'stop';
  if ((run.group.state === 'closed' && run.group.cancelledBy !== null) || allJobs(state).some(isStopping))
    throw new Rejection('wrongState', 'the jobs of the pipeline are still being cancelled; try again');
  const canReset = levelHas(level, 'resetManualJobs');
  const failed = failedJobs(state).filter((job) => canReset || !includesManualRun(job));
  const selected = new Set(given === null ? failed : given.flatMap((name) => retryableJobs(state, name)));
  for (const { child } of selected) if (child !== null) for (const inner of allJobs(child)) selected.delete(inner);
  const jobs = [...selected];
  const earlier = withoutSuperseded(run.decisions, given === null ? allJobs(state) : jobs);
  const repeated = withNextGeneration(earlier, jobs, given === null ? {} : { byNameAt: at });
  const withResets = given === null ? withManualJobsReset(repeated, jobs) : repeated;
  const decisions = canReset ? withResets : { retried: withResets.retried, played: withResets.played };
  // A superseded trigger job whose child has passed is not repeated, but the jobs after it run.
  const released =
    given === null && run.decisions.superseded ? allJobs(state).filter(({ status }) => status === 'skipped') : [];
  const names = new Set([...jobs, ...released].map(fullName));
  const again = allJobs(run.state(decisions)).filter((job) => names.has(fullName(job)) && !hasEnded(job.status));
  const starting = given === null ? again.filter((job) => !isManual(job)) : again;
  if (again.length > 0) return { decisions, jobs: starting.map(fullName) };
  if (given === null) throw new Rejection('wrongState', whyNothingIsRetried(state, failed));
  throw new Rejection(
    'wrongState',
    `${given.join(', ')} would not run, because another job has failed: retry all failed jobs`,
  );
}

/** Returns the manual jobs that had ended, and that a retry of the pipeline has reset instead of starting them. */
export function resetJobs(before: PipelineState, after: PipelineState): readonly PipelineJobState[] {
  const ended = new Set(allJobs(before).flatMap((job) => (job.view === null ? [] : fullName(job))));
  return allJobs(after).filter(
    (job) => job.resetWith !== null && job.playedWith === null && job.view === null && ended.has(fullName(job)),
  );
}

/** Ends the supersession of jobs and of their children. */
function withoutSuperseded({ superseded = {}, ...decisions }: Decisions, jobs: readonly PipelineJobState[]): Decisions {
  const all = jobs.flatMap((job) => [job, ...(job.child === null ? [] : allJobs(job.child))]);
  const keys = new Set(all.map(({ path }) => hashJobPath(path)));
  const rest = Object.entries(superseded).filter(([key]) => !keys.has(key));
  return rest.length === 0 ? decisions : { ...decisions, superseded: Object.fromEntries(rest) };
}

function withNextGeneration(
  decisions: Decisions,
  jobs: readonly PipelineJobState[],
  how: { readonly byNameAt?: number },
): Decisions {
  const retried = { ...decisions.retried };
  const played = { ...decisions.played };
  for (const { path, generation, view, playedWith, resetWith } of jobs) {
    if (view === null) continue;
    const key = hashJobPath(path);
    retried[key] = (retried[key] ?? 0) + 1;
    played[key] = { generation: generation + 1, variables: playedWith ?? resetWith ?? [], ...how };
  }
  return { ...decisions, retried, played };
}

/** Withdraws the plays of the manual jobs among those that are retried. */
function withManualJobsReset(decisions: Decisions, jobs: readonly PipelineJobState[]): Decisions {
  const played = { ...decisions.played };
  const reset = { ...decisions.reset };
  for (const job of jobs) {
    const key = hashJobPath(job.path);
    const play = played[key];
    if (isManual(job) && play !== undefined && (job.view !== null || job.playedWith !== null)) {
      reset[key] = play;
      delete played[key];
    }
    // A retried trigger job gets a new child pipeline. Reset the child's manual jobs too, or `RunRecord.played` would
    // start them a second time.
    for (const inner of job.child === null ? [] : allJobs(job.child)) {
      if (isManual(inner) && inner.view !== null)
        reset[hashJobPath(inner.path)] = { generation: inner.generation + 1, variables: [] };
    }
  }
  return { ...decisions, played, reset };
}

/**
 * Returns the failed and cancelled jobs that a retry of the whole pipeline considers. A manual trigger job keeps its
 * child, whose jobs were played with it and are retried only by name.
 */
function failedJobs({ jobs }: PipelineState): readonly PipelineJobState[] {
  return jobs.flatMap((job) => {
    if (job.child !== null && isManual(job)) return [];
    if (job.child !== null && !hasReleased(job)) return failedJobs(job.child);
    return hasFailed(job) ? [job] : [];
  });
}

/** Returns whether the job is a manual one that was submitted, or has such a job in its child pipeline. */
function includesManualRun(job: PipelineJobState): boolean {
  const jobs = [job, ...(job.child === null ? [] : allJobs(job.child))];
  return jobs.some((candidate) => isManual(candidate) && candidate.view !== null);
}

/**
 * Explains why a retry of the whole pipeline starts no job.
 * @param selected the failed jobs that the retry has considered
 */
function whyNothingIsRetried(state: PipelineState, selected: readonly PipelineJobState[]): string {
  const omitted = failedJobs(state).find((job) => !selected.includes(job));
  if (omitted !== undefined)
    return `retrying ${fullName(omitted)} repeats a manual job, so it runs again only if you retry it by name`;
  const [left] = allJobs(state).flatMap((job) =>
    isManual(job) && job.child !== null ? allJobs(job.child).filter(hasFailed) : [],
  );
  if (left === undefined) return 'the pipeline has no failed or cancelled job to retry';
  return `${fullName(left)} belongs to a manual trigger job, so it runs again only if you retry it by name`;
}

function isManual({ planned }: PipelineJobState): boolean {
  return planned.when === 'manual';
}

function hasFailed({ status }: PipelineJobState): boolean {
  return status === 'failed' || status === 'canceled';
}

function retryableJobs(state: PipelineState, name: string): readonly PipelineJobState[] {
  const named = allJobs(state).filter((job) => isNamed(job, name));
  if (named[0] === undefined) throw new UsageError(`the pipeline has no job ${name}`);
  const ended = named.filter((job) => job.status !== 'skipped' && hasEnded(job.status) && !hasRunningChild(job));
  if (ended.length === 0) {
    const status = hasRunningChild(named[0]) ? 'running' : named[0].status;
    const advice = isPlayable(named[0]) ? 'play it instead' : 'only a job that has ended can be retried';
    throw new Rejection('wrongState', `the status of ${name} is ${status}: ${advice}`);
  }
  const holder = allJobs(state).find(
    (job) => hasReleased(job) && job.child !== null && allJobs(job.child).some((inner) => ended.includes(inner)),
  );
  if (holder === undefined) return ended;
  const advice = 'retry that job instead, which repeats its whole child, even after a newer deployment';
  throw new Rejection('wrongState', `${fullName(holder)} has released its resource group: ${advice}`);
}

/**
 * Returns whether a trigger job has released its resource group. The jobs of its child must then not run again on their
 * own, because other deployments could come between them.
 */
function hasReleased({ planned, status }: PipelineJobState): boolean {
  return holdsResourceGroup(planned) && hasEnded(status);
}
