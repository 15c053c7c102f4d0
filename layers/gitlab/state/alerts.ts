import { isCount, isKeyPart, isString, orNull, textUpTo } from '../../../src/base/checks.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { FinalJob } from '../../../src/jobs/job.ts';
import { nameOfSchedule, type Schedule } from '../../../src/schedules/schedule.ts';
import type { ChangeSet, ClusterState } from '../../../src/state/index.ts';
import { defineLogCommand, DONE } from '../../../src/state/layer.ts';
import { nameOfRepository, type Repository } from '../rules/forges/repository.ts';
import { isOfForge, type RepositoryEvent } from '../rules/forges/repository-event.ts';
import { alertKey, type RunResult } from '../rules/pipelines/alert.ts';
import { hasFailedJob, isStuck, type Pipeline } from '../rules/pipelines/pipeline.ts';
import { putNewest } from './put-newest.ts';
import { eventsOfRef } from './repository-events.ts';
import { GitlabTables } from './tables.ts';

// A notification is stored in the entry that ends its run, and removed after its receiver has accepted it. So it is sent
// at least once.

/** Queues a notification if the run has failed, or has succeeded after a failure. */
export function noteResult(changes: ChangeSet, { name, page, ...result }: RunResult): void {
  const { notifyTargets, alerts } = changes.state.of(GitlabTables);
  if (!notifyTargets.has(result.project)) return;
  const known = alerts.get(alertKey(result));
  // An earlier run that ends late says nothing about the present once a later one has passed, unless a user has just
  // played it, as for a rollback.
  // A known run with a time in the future is the earlier one, because the clock has been set back since.
  const isEarlier = known !== undefined && result.createdAt < known.createdAt && known.createdAt <= changes.now.at;
  if (isEarlier && !(result.hasFailed && (known.hasFailed || result.wasPlayed))) return;
  if (!result.hasFailed && known?.hasFailed !== true) return;
  const { index, at: changedAt } = changes.now;
  const notification = { index, kind: result.hasFailed ? 'failed' : 'recovered', name, page } as const;
  const unsent = [...(known?.unsent ?? []), notification].slice(-LIMITS.unsentNotifications);
  const limits = { ofProject: LIMITS.alerts, shared: 'allAlerts' } as const;
  // The success of an earlier run must not make up for the later one that has failed too.
  const latest = isEarlier && known.hasFailed ? known : result;
  putNewest(changes, alerts, { ...latest, unsent, changedAt }, alertKey, limits);
}

/** Returns what is equal for the pipelines of one ref and kind of event. */
export function subjectOfPipeline(pipeline: Pick<Pipeline, 'repository' | 'ref' | 'source'>): string {
  return JSON.stringify([pipeline.repository ?? null, pipeline.ref, pipeline.source]);
}

/** Notes that a pipeline has ended or is stuck, unless it has run a user's unpushed work or the code of a fork. */
export function notePipelineResult(changes: ChangeSet, pipeline: Pipeline): void {
  const { id, project, status, localChanges, createdAt, number, repository, ref, commit, wasPlayed } = pipeline;
  // The status hides a failure before a gate, before a cancellation, and in a child that no trigger job waits for.
  const hasFailed = status === 'failed' || (status === 'running' ? isStuck(pipeline) : hasFailedJob(pipeline));
  if ((!hasFailed && !hasPassed(pipeline)) || localChanges) return;
  if (changes.state.groups.get(id)?.trust === 'fork') return;
  const { repositoryEvents, alerts } = changes.state.of(GitlabTables);
  const event = repositoryEvents.get(pipeline.event ?? '');
  if (hasFailed && !wasPlayed && event !== undefined && hasPassedSince(changes.state, event)) return;
  // A run from a working copy may have only some of the jobs, so it says nothing about those of the forge's pushes.
  // Those have the full name of their ref, because a branch and a tag can have the same short one.
  const subject =
    event === undefined ? `${subjectOfPipeline(pipeline)} local` : subjectOfPipeline({ ...pipeline, ref: event.ref });
  // A pipeline whose status hides its failure is summarized again whenever a user acts on it.
  const known = alerts.get(alertKey({ project, subject }));
  if (hasFailed && status !== 'failed' && known?.hasFailed === true && known.createdAt === createdAt) return;
  // The record of a later failure does not show whether this pipeline was already reported as stuck.
  if (status === 'running' && !wasPlayed && known?.hasFailed === true && createdAt < known.createdAt) return;
  // A pipeline that has not run its deployment cannot make up for one that has failed.
  const passedJobs = pipeline.counts.success ?? 0;
  const hasRunMore = known?.createdAt === createdAt && passedJobs > (known.passedJobs ?? 0);
  if (!hasFailed && status === 'manual' && known?.wasPlayed && !hasRunMore) return;
  const ofRequest = pipeline.source === 'merge_request_event' && '(pull request)';
  const words = ['pipeline', `${project}#${number ?? id}`, repository, ref, commit?.slice(0, 8), ofRequest];
  noteResult(changes, {
    project,
    subject,
    hasFailed,
    ...(wasPlayed && { wasPlayed, passedJobs }),
    createdAt,
    name: words.filter(Boolean).join(' '),
    page: `pipelines/${id}`,
  });
}

/** Whether the pipeline of a later push to the event's ref has passed. An earlier failure is then no news. */
function hasPassedSince(state: ClusterState, event: RepositoryEvent): boolean {
  const { pipelines } = state.of(GitlabTables);
  if (!isOfForge(event) || event.ref === null) return false;
  return eventsOfRef(state, { ...event, ref: event.ref }).some(({ sequence, commit, stage }) => {
    // A later push of the same commit may have had other jobs.
    const isLater = sequence > event.sequence && commit !== event.commit;
    const pipeline = isLater && stage.kind === 'started' ? pipelines.get(stage.pipeline) : undefined;
    return pipeline !== undefined && hasPassed(pipeline);
  });
}

/** A pipeline counts as passed even if manual jobs are left, such as a deployment that nobody needs today. */
function hasPassed(pipeline: Pipeline): boolean {
  const { status, counts } = pipeline;
  return !hasFailedJob(pipeline) && (status === 'success' || (status === 'manual' && !counts.blocked));
}

export function noteScheduledResult(changes: ChangeSet, { id, schedule, plan, state, submittedAt }: FinalJob): void {
  if (schedule === undefined || state === 'cancelled') return;
  noteResult(changes, {
    project: plan.project,
    subject: schedule.name,
    hasFailed: state !== 'succeeded',
    createdAt: submittedAt,
    name: `schedule ${schedule.name} of ${plan.project}`,
    page: `jobs/${id}`,
  });
}

/** A schedule whose job cannot be submitted has failed too, as it does after its owner's token has expired. */
export function noteRefusedFiring(changes: ChangeSet, schedule: Schedule): void {
  const { name, project } = nameOfSchedule(schedule);
  noteResult(changes, {
    project,
    subject: name,
    hasFailed: true,
    createdAt: changes.now.at,
    name: `the start of schedule ${name} of ${project}`,
    page: `schedules/${encodeURIComponent(name)}?project=${project}`,
  });
}

/** Notes whether a forge accepts the token of a repository. If it does not, no pipeline starts that could fail. */
export function noteForgeAccess(changes: ChangeSet, repository: Repository, access: 'refused' | 'working'): void {
  const { id, project } = repository;
  const subject = `repository ${id}`;
  const hasFailed = access === 'refused';
  if (changes.state.of(GitlabTables).alerts.get(alertKey({ project, subject }))?.hasFailed === hasFailed) return;
  noteResult(changes, {
    project,
    subject,
    hasFailed,
    createdAt: changes.now.at,
    name: `the forge's token for ${nameOfRepository(repository)}`,
    page: `repositories/${id}`,
  });
}

/** Removes a project's URL for notifications, together with its alerts. */
export function removeNotifyTarget(changes: ChangeSet, project: string): void {
  const { notifyTargets, alerts } = changes.state.of(GitlabTables);
  if (notifyTargets.has(project)) changes.put(notifyTargets, project, null);
  for (const alert of alerts.by.project.of(project).from().toArray()) changes.put(alerts, alertKey(alert), null);
}

/** Records how the sending of a notification has ended. The leader proposes this. */
export const noteNotification = defineLogCommand({
  kind: 'noteNotification',
  fields: {
    project: isKeyPart,
    subject: isString,
    /** The `index` of the notification. */
    index: isCount,
    /** Why it could not be sent, or null if its receiver has accepted it. */
    problem: orNull(textUpTo(LIMITS.nameLength)),
  },
  feature: 'repositories',
  scope: null,
  system: 'may',
  apply(changes, { index, problem, ...subject }) {
    const { notifyTargets, alerts } = changes.state.of(GitlabTables);
    const target = notifyTargets.get(subject.project);
    if (target !== undefined && target.problem !== problem)
      changes.put(notifyTargets, target.project, { ...target, problem });
    const alert = alerts.get(alertKey(subject));
    if (alert === undefined || problem !== null) return DONE;
    const unsent = alert.unsent.filter((notification) => notification.index > index);
    changes.put(alerts, alertKey(alert), unsent.length === 0 && !alert.hasFailed ? null : { ...alert, unsent });
    return DONE;
  },
});
