import { unreachable } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Timestamp } from '../../../../src/base/time.ts';
import { hasFailedJob, type Pipeline, waitsForRoom } from '../pipelines/pipeline.ts';
import type { PipelineJobStatus } from '../pipelines/statuses.ts';
import { parseRef } from './repository.ts';
import { pageOfEvent, type RepositoryEvent } from './repository-event.ts';

// This module computes what a forge should show for a commit. One status stands for all pipelines of the commit, so that
// a team can require it whether its jobs run for pushes, for pull requests or for both.

/** The name of the status that stands for all pipelines of a commit. */
export const OVERALL_CONTEXT = 'quorate';
const JOB_PREFIX = `${OVERALL_CONTEXT} / `;

/** How long a push is prepared before it shows as pending. A push that starts no job should leave no mark. */
const QUIET_MS = 10_000;
/** GitHub refuses longer descriptions. */
const DESCRIPTION_LENGTH = 140;
const JOB_NAME_LENGTH = 200;

/** The states of a status, each of which outweighs those after it. */
const STATES = ['failure', 'error', 'pending', 'success'] as const;
export type StatusState = (typeof STATES)[number];

export interface CommitStatus {
  readonly context: string;
  readonly state: StatusState;
  readonly description: string;
  /** The page of the console with the details, without `/ui/`. */
  readonly page: string;
}

/** A status at the forge. Its state may be one that the cluster never posts. */
export interface ShownStatus {
  readonly context: string;
  readonly state: string;
  readonly description: string;
}

export interface WantedStatus extends CommitStatus {
  /** Whether the status only replaces an existing one, and as the overall one no result of earlier jobs. */
  readonly isOptional?: boolean;
  /** Whether the job is from an earlier push of this commit or from a deleted branch, and has not run since. */
  readonly isLeftOver?: boolean;
  readonly isOfTrigger?: boolean;
}

/** A job of a pipeline that was submitted. Its id is null if a retry has skipped it since. */
export interface ReportedJob {
  readonly id: string | null;
  readonly name: string;
  readonly kind: 'script' | 'trigger';
  readonly status: PipelineJobStatus;
  readonly allowFailure: boolean;
}

/** An event that has a status, with what follows from it. */
export interface EventFacts {
  readonly event: RepositoryEvent;
  readonly pipeline: Pipeline | undefined;
  /** Whether the event's ref still points to the commit. */
  readonly isCurrent: boolean;
  /** Whether the event's ref is deleted or closed. */
  readonly isRefGone: boolean;
  /** For an open pull request of the repository itself, the ref of its branch. */
  readonly sourceRef?: string | undefined;
  /** Whether the head of the event's ref no longer names any event, so that a pull request would run it again. */
  readonly isForgotten?: boolean;
  /** Whether an open pull request has the commit, and the cluster has not yet made its event or that of its branch. */
  readonly awaitsPullRequest: boolean;
}

interface Verdict extends Omit<WantedStatus, 'context'> {
  /** Only the events of a commit with the highest weight count. */
  readonly weight: number;
}

const WEIGHTS = { excused: 0, withoutJobs: 1, counted: 2 } as const;

/**
 * Returns the status that stands for all events of a commit, or null if there are none.
 * @param all the events, the oldest first
 */
export function overallStatus(all: readonly EventFacts[], now: Timestamp): WantedStatus | null {
  const latest = latestOfEachRef(all);
  const verdicts = latest.flatMap((facts) => [
    {
      ...verdictOf(facts, now),
      ...((isExcused(facts, latest) || hidesUntestedRequest(facts, latest, now)) && { weight: WEIGHTS.excused }),
    },
    ...(facts.awaitsPullRequest ? [waitingForPullRequest(facts)] : []),
  ]);
  // An earlier push of this commit, or a deleted branch, may have had other jobs, and these may still fail.
  const isEarlier = (facts: EventFacts): boolean => !latest.includes(facts) && isOfPush(facts.event);
  const earlier = all.filter((facts) => (isEarlier(facts) || hasLeftJobs(facts)) && !isAtRest(facts));
  verdicts.push(...earlier.map((facts) => verdictOf(facts, now)).filter(({ state }) => state === 'pending'));
  const [first] = verdicts.toSorted((a, b) => b.weight - a.weight || STATES.indexOf(a.state) - STATES.indexOf(b.state));
  if (first === undefined) return null;
  const { state, description, page, weight } = first;
  const isOptional = verdicts.every((verdict) => verdict.weight < weight || verdict.isOptional === true);
  return { context: OVERALL_CONTEXT, state, description: clip(description, DESCRIPTION_LENGTH), page, isOptional };
}

/** Returns whether the statuses of a commit can only change by an action of a user. */
export function isAtRest({ event, pipeline, awaitsPullRequest }: EventFacts): boolean {
  if (awaitsPullRequest) return false;
  if (pipeline !== undefined) return pipeline.status !== 'running' && pipeline.isEstimate !== true;
  return event.stage.kind !== 'received' && event.stage.kind !== 'preparing';
}

/** A job beyond the limit keeps the status that it has got while fewer jobs were submitted. */
export function jobStatuses(event: RepositoryEvent, jobs: readonly ReportedJob[]): readonly WantedStatus[] {
  const trigger = { branch: 'push', tag: 'tag', pullRequest: 'pull request' }[parseRef(event.ref ?? '').kind];
  return jobs.map((job, position) => ({
    context: `${JOB_PREFIX}${clip(job.name, JOB_NAME_LENGTH)} (${trigger})`,
    ...verdictOfJob(job),
    page: pageOfJob(event, job),
    isOptional: job.id === null || position >= LIMITS.forgeJobStatuses,
    ...(job.kind === 'trigger' && { isOfTrigger: true }),
  }));
}

function pageOfJob(event: RepositoryEvent, { id, kind }: ReportedJob): string {
  if (id !== null && kind === 'script') return `jobs/${id}`;
  // The page of a trigger job would not show the result of its child.
  return event.stage.kind === 'started' ? `pipelines/${event.stage.pipeline}` : pageOfEvent(event);
}

/**
 * Returns one status for each context. Several refs can run a job with the same name for one commit, and forges ignore
 * the case of a context. The worst status counts among the pipelines that decide the overall one, and else the last.
 * @param all the events, the oldest first
 */
export function joinJobStatuses(
  all: readonly EventFacts[],
  statuses: ReadonlyMap<EventFacts, readonly WantedStatus[]>,
): readonly WantedStatus[] {
  const latest = latestOfEachRef(all);
  const of = (some: readonly EventFacts[]): readonly WantedStatus[] =>
    some.flatMap((facts) => statuses.get(facts) ?? []);
  const deciding = latest.filter((facts) => !isExcused(facts, latest));
  const pushed = new Set(deciding.flatMap(({ event }) => (isOfPush(event) ? [event.ref] : [])));
  const isReplaced = (facts: EventFacts): boolean =>
    (hasLeftJobs(facts) || pushed.has(facts.event.ref)) && !deciding.includes(facts);
  const leftOver = of(all.filter(isReplaced)).map((status) => ({ ...status, isLeftOver: true }));
  const worstLast = of(deciding).toSorted((a, b) => STATES.indexOf(b.state) - STATES.indexOf(a.state));
  // The child of another trigger job with the same name may have had other jobs.
  const failedChildren = leftOver.filter(({ isOfTrigger, state }) => isOfTrigger && state === 'failure');
  return [...byContext([...of(all), ...leftOver, ...worstLast, ...failedChildren]).values()];
}

/** Returns the last status with each context. */
function byContext<Status extends ShownStatus>(statuses: readonly Status[]): ReadonlyMap<string, Status> {
  return new Map(statuses.map((status) => [status.context.toLowerCase(), status]));
}

/**
 * Returns the statuses to post, so that the forge shows the wanted ones and no other stays pending.
 * @param wanted the overall status, and then those of jobs
 * @param compared the fields that must be equal. A forge may change a description, so a check compares only states.
 */
export function missingStatuses(
  wanted: readonly WantedStatus[],
  shown: readonly ShownStatus[],
  compared: readonly ('state' | 'description')[],
): readonly CommitStatus[] {
  const known = byContext(shown);
  const goal = byContext(withForgottenFailure(wanted, [...known.values()]));
  const missing = [...goal].flatMap(([context, status]) => {
    const present = known.get(context);
    if (present === undefined) return status.isOptional ? [] : [status];
    // The pipeline behind this result may have expired, or be from an earlier connection.
    const isResult = context === OVERALL_CONTEXT && (present.state === 'success' || present.state === 'failure');
    if (isResult && status.isOptional) return [];
    return compared.some((key) => present[key] !== status[key]) ? [status] : [];
  });
  const overall = goal.get(OVERALL_CONTEXT);
  if (overall === undefined || overall.state === 'pending') return missing;
  const abandoned = [...known].filter(
    ([context, { state }]) => context.startsWith(JOB_PREFIX) && state === 'pending' && !goal.has(context),
  );
  const ended = { state: 'error', description: 'Did not run', page: overall.page } as const;
  return [...missing, ...abandoned.map(([, { context }]) => ({ context, ...ended }))];
}

/**
 * Turns a success into a failure while the commit has a failed job that the pipelines since then have not run. That job is
 * left over, or only the forge shows it, because its pipeline has expired or is from an earlier connection.
 */
function withForgottenFailure(wanted: readonly WantedStatus[], shown: readonly ShownStatus[]): readonly WantedStatus[] {
  const contexts = new Set(wanted.map(({ context }) => context.toLowerCase()));
  const unknown = shown.filter(({ context }) => context.startsWith(JOB_PREFIX) && !contexts.has(context.toLowerCase()));
  const forgotten = [...wanted.filter(({ isLeftOver }) => isLeftOver), ...unknown].find(
    ({ state }) => state === 'failure',
  );
  if (forgotten === undefined) return wanted;
  const description = clip(`Failed earlier: ${forgotten.context.slice(JOB_PREFIX.length)}`, DESCRIPTION_LENGTH);
  return wanted.map((status) =>
    status.context === OVERALL_CONTEXT && status.state === 'success'
      ? { ...status, state: 'failure', description }
      : status,
  );
}

/** An event without jobs does not replace a pipeline, except one that has passed for what a pull request was before. */
function latestOfEachRef(all: readonly EventFacts[]): readonly EventFacts[] {
  return Array.from(Map.groupBy(all, ({ event }) => event.ref).values()).flatMap((ofRef) => {
    const tested = ofRef.findLast((facts) => facts.pipeline !== undefined && hasJobs(facts));
    if (tested === undefined || ofRef.slice(-1).some(hasJobs)) return ofRef.slice(-1);
    return isOfPush(tested.event) || tested.pipeline?.status !== 'success' ? [tested] : ofRef.slice(-1);
  });
}

/** Returns false if it is known that no job has run for an event. */
function hasJobs({ event, pipeline }: EventFacts): boolean {
  return pipeline === undefined
    ? event.stage.kind !== 'noJobs'
    : verdictOfPipeline(pipeline).weight !== WEIGHTS.withoutJobs;
}

/** Returns whether an event that has not tested the commit, or whose ref is gone, leaves the result to the others. */
function isExcused(facts: EventFacts, all: readonly EventFacts[]): boolean {
  const { event, pipeline, isCurrent, isRefGone, isForgotten = false } = facts;
  // The pipeline of a tag often only publishes, so it stands in for no branch or pull request.
  const others = all.filter(
    (other) => other !== facts && other.pipeline !== undefined && (isOfTag(event) || !isOfTag(other.event)),
  );
  // A failure for a closed pull request or a deleted branch must not block a new one with the same commit.
  if (isRefGone && others.some((other) => other.isCurrent && isOfPush(other.event) === isOfPush(event))) return true;
  // Anyone can open and close a pull request for a commit that has long been tested.
  if (isRefGone && event.stage.kind === 'superseded' && !isOfPush(event) && others.length > 0) return true;
  // Nobody will play the manual job of a closed pull request, whose commit may now be that of its target.
  const isAbandoned = isRefGone && !isOfPush(event) && pipeline?.status === 'manual' && !hasFailedJob(pipeline);
  if (isAbandoned && others.some((other) => other.isCurrent)) return true;
  const isCancelled = pipeline?.status === 'canceled' && !isCurrent && !hasFailedJob(pipeline);
  // No later event would test a ref that has stayed at the commit, as after its pipeline has expired.
  const isSuperseded = event.stage.kind === 'superseded' && (!isCurrent || isForgotten);
  if (!isCancelled && !isSuperseded) return false;
  // The commit may have gone on to another ref. Otherwise, a push and its pull request may have different jobs.
  return others.some((other) => other.isCurrent || isOfPush(other.event) === isOfPush(event));
}

/** Whether a success must not count, because it would make the open pull request of another ref look tested. */
function hidesUntestedRequest(facts: EventFacts, all: readonly EventFacts[], now: Timestamp): boolean {
  const isUntested = (request: EventFacts): boolean =>
    !hasJobs(request) && !all.some((other) => other.event.ref === request.sourceRef && hasJobs(other));
  if (verdictOf(facts, now).state !== 'success') return false;
  return all.some((other) => other.isCurrent && !isOfPush(other.event) && isUntested(other));
}

/** Whether the jobs of a deleted branch still count. Those of a tag or request may concern only its name or target. */
function hasLeftJobs({ event, pipeline, isRefGone }: EventFacts): boolean {
  return isRefGone && pipeline !== undefined && isOfPush(event) && !isOfTag(event);
}

function isOfTag({ ref }: RepositoryEvent): boolean {
  return parseRef(ref ?? '').kind === 'tag';
}

function isOfPush({ ref }: RepositoryEvent): boolean {
  return parseRef(ref ?? '').kind !== 'pullRequest';
}

function waitingForPullRequest({ event }: EventFacts): Verdict {
  const description = 'Waits for the events of its pull request and branch';
  return { state: 'pending', description, page: pageOfEvent(event), weight: WEIGHTS.counted };
}

function verdictOf({ event, pipeline }: EventFacts, now: Timestamp): Verdict {
  if (pipeline !== undefined) return verdictOfPipeline(pipeline);
  const { stage, createdAt } = event;
  const page = pageOfEvent(event);
  switch (stage.kind) {
    case 'received':
    case 'preparing':
    case 'started': {
      const isOptional = isOfPush(event) && now < createdAt + QUIET_MS;
      return { state: 'pending', description: 'Preparing the pipeline', page, weight: WEIGHTS.counted, isOptional };
    }
    case 'needsApproval':
      return {
        state: 'pending',
        description: 'A maintainer must approve this commit',
        page,
        weight: WEIGHTS.counted,
      };
    case 'failed':
      return { state: 'error', description: `No pipeline: ${stage.reason}`, page, weight: WEIGHTS.counted };
    case 'noJobs': {
      const description = `No job ran: ${stage.reason}`;
      return { state: 'error', description, page, weight: WEIGHTS.withoutJobs, isOptional: isOfPush(event) };
    }
    case 'ignored':
    case 'superseded':
      return { state: 'error', description: `Not tested: ${stage.reason}`, page, weight: WEIGHTS.counted };
    default:
      return unreachable(stage);
  }
}

function verdictOfPipeline(pipeline: Pipeline): Verdict {
  const { id, status, problem, counts } = pipeline;
  const common = { page: `pipelines/${id}`, weight: WEIGHTS.counted };
  switch (status) {
    case 'running':
      if (problem === null) return { ...common, state: 'pending', description: 'Running' };
      return { ...common, state: waitsForRoom(problem) ? 'pending' : 'error', description: `Stuck: ${problem}` };
    case 'manual':
      if (hasFailedJob(pipeline)) return { ...common, state: 'failure', description: 'Failed' };
      return { ...common, state: 'pending', description: 'Waits for a manual job' };
    case 'failed':
      return { ...common, state: 'failure', description: 'Failed' };
    case 'canceled':
      return { ...common, state: 'error', description: 'Cancelled' };
    case 'success':
    case 'skipped':
      if (status === 'success' && (counts.success ?? 0) + (counts.failed ?? 0) > 0)
        return { ...common, state: 'success', description: 'Passed' };
      return { ...common, state: 'error', description: 'No job ran', weight: WEIGHTS.withoutJobs };
    default:
      return unreachable(status);
  }
}

function verdictOfJob({ status, allowFailure }: ReportedJob): Pick<CommitStatus, 'state' | 'description'> {
  switch (status) {
    case 'success':
      return { state: 'success', description: 'Passed' };
    case 'failed':
      return allowFailure
        ? { state: 'success', description: 'Failed, which is allowed' }
        : { state: 'failure', description: 'Failed' };
    case 'canceled':
      return { state: 'error', description: 'Cancelled' };
    case 'skipped':
      return { state: 'error', description: 'Did not run' };
    case 'manual':
      return { state: 'pending', description: 'Waits for a manual job' };
    case 'blocked':
    case 'ready':
    case 'running':
      return { state: 'pending', description: 'Running' };
    default:
      return unreachable(status);
  }
}

/** Makes a text one short line. GitHub refuses characters outside of the Basic Multilingual Plane. */
function clip(text: string, length: number): string {
  const line = text
    .replaceAll(/[\s\p{Cc}]+/gu, ' ')
    .replaceAll(/[\u{10000}-\u{10ffff}\p{Cs}]/gu, '?')
    .trim();
  return line.length <= length ? line : `${line.slice(0, length - 1)}…`;
}
