import { type Principal } from '../../../src/access/auth.ts';
import { describeRef } from '../../../src/api/wording/describe-repository-event.ts';
import {
  isBoolean,
  isCount,
  isKeyPart,
  isName,
  isString,
  listOf,
  matching,
  oneOf,
  optional,
  orNull,
  recordOf,
  shape,
} from '../../../src/base/checks.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { isRefusal, type Refusal, refuse, refuseOver } from '../../../src/base/refusal.ts';
import type { Job } from '../../../src/jobs/job.ts';
import {
  type Caller,
  type ChangeSet,
  type ClusterState,
  type CommandResult,
  identify,
  mayIn,
} from '../../../src/state/index.ts';
import { cancelWithChildren, defineLogCommand, DONE, permitWithAccess } from '../../../src/state/layer.ts';
import { COMMIT_ID, FULL_REF, headKey, parseRef } from '../rules/forges/repository.ts';
import { hasStatus, isOfForge, type RepositoryEvent, wasAccepted } from '../rules/forges/repository-event.ts';
import { GitlabTables } from './tables.ts';
import {
  checkStatusesAgain,
  findEvent,
  pipelinesOfProtectedRefs,
  preparingAsProtected,
  putEvent,
  withdrawTrust,
} from './repository-events.ts';
import { findRepository, projectsOfRepository } from './repository-commands.ts';

// These commands create and restart events, and `advance-event.ts` moves them through their stages.
// rules/forges/repository-event.ts has an overview.

type NewEvent = Pick<
  RepositoryEvent,
  'id' | 'cause' | 'ref' | 'commit' | 'pushedFrom' | 'isDeletion' | 'digest' | 'stage' | 'variables'
>;

/** Stores a delivery, or a change of a ref that the leader has found. */
export const receiveRepositoryEvent = defineLogCommand({
  kind: 'receiveRepositoryEvent',
  fields: {
    /** The id of the repository. */
    id: isKeyPart,
    event: isKeyPart,
    cause: oneOf('delivery', 'poll'),
    ref: orNull(matching(FULL_REF)),
    commit: orNull(matching(COMMIT_ID)),
    pushedFrom: optional(matching(COMMIT_ID)),
    isDeletion: optional(oneOf(true)),
    digest: optional(isKeyPart),
    /** Why the event starts nothing, if that is already known. */
    ignored: optional(isName),
  },
  feature: 'repositories',
  scope: null,
  system: 'may',
  apply(changes, { id, event, cause, ref, commit, pushedFrom, isDeletion, digest, ...command }) {
    const { repositoryEvents } = changes.state.of(GitlabTables);
    const [original] = digest === undefined ? [] : repositoryEvents.by.digest.of(`${id} ${digest}`).from();
    // The forge may have been restored with older statuses.
    checkStatusesAgain(changes, original);
    const repetition = original && 'it repeats an earlier delivery';
    const ignored = command.ignored ?? (ref === null ? 'it names no ref' : repetition);
    const stage =
      ignored === undefined ? ({ kind: 'received' } as const) : ({ kind: 'ignored', reason: ignored } as const);
    const ofPush = {
      ...(pushedFrom && { pushedFrom }),
      ...(isDeletion && { isDeletion }),
      ...(digest && !original && { digest }),
    };
    return addEvent(changes, id, { id: event, cause, ref, commit, ...ofPush, stage });
  },
});

/** Asks for a pipeline of the commit at which a branch or tag is now. */
export const runRepository = defineLogCommand({
  kind: 'runRepository',
  fields: {
    id: isKeyPart,
    /** The id of the new event. A client chooses it, so that it can repeat its request. */
    event: isKeyPart,
    ref: matching(FULL_REF),
    variables: recordOf(isString),
  },
  feature: 'repositories',
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfRepository,
  permitJob: permitRun,
  audit: ({ event }) => ({ action: 'runRepository', kind: 'repository', objects: [event], effect: 'createOnly' }),
  apply(changes, { id, event, ref, variables }, caller) {
    if (parseRef(ref).kind === 'pullRequest') return refuse('invalidRequest', 'ref: must be a branch or tag', 'ref');
    const hasVariables = Object.keys(variables).length > 0;
    const [project = ''] = projectsOfRepository(changes.state, { id });
    // A variable such as `BASH_ENV` runs code, and the pipeline has the rights of the connection.
    if (hasVariables && !isMaintainer(changes, caller, project))
      return refuse('forbidden', 'variables: setting them needs the role maintainer', 'variables');
    const cause = caller.kind === 'job' && caller.job.schedule !== undefined ? 'schedule' : 'web';
    const request = { id: event, cause, ref, commit: null, ...(hasVariables && { variables }) } as const;
    return addEvent(changes, id, { ...request, stage: { kind: 'received' } });
  },
});

function permitRun(state: ClusterState, caller: Extract<Caller, { readonly kind: 'job' }>): Refusal | null {
  // The pipeline has the rights of the repository, which the code of a branch must not borrow.
  if (caller.job.inCi) return refuse('forbidden', 'a job of a pipeline cannot run a connected repository');
  return permitWithAccess(state, caller);
}

/**
 * Returns whether a caller may change the variables of a project. A job may if its author and its submitter both may.
 * They differ after a retry, and after a schedule was triggered.
 */
function isMaintainer({ state, now }: ChangeSet, caller: Caller, project: string): boolean {
  if (caller.kind !== 'job') return mayIn(caller, 'secrets:write', project);
  if (caller.access?.state !== 'granted') return false;
  const { submitter } = caller.access;
  const author = authorOf(state, caller.job, submitter);
  const may = (principal: Principal): boolean => {
    const found = identify(state, principal, now.at);
    return !isRefusal(found) && mayIn(found, 'secrets:write', project);
  };
  return author !== null && may(author) && may(submitter);
}

/** Returns who has written a job, or null if that is no longer known. */
function authorOf({ schedules }: ClusterState, job: Job, submitter: Principal): Principal | null {
  if (job.schedule === undefined) return job.submittedBy === submitter.id ? submitter : null;
  const schedule = schedules.find({ name: job.schedule.name, project: job.plan.project });
  return schedule !== undefined && schedule.changedAt <= job.submittedAt ? schedule.owner : null;
}

function addEvent(changes: ChangeSet, id: string, event: NewEvent): CommandResult {
  const repository = findRepository(changes.state, id);
  if (isRefusal(repository)) return repository;
  const { repositoryEvents } = changes.state.of(GitlabTables);
  const known = repositoryEvents.get(event.id);
  if (known !== undefined)
    return known.repository === id ? { ok: true, existed: true } : refuse('conflict', 'the id is already in use');
  // Any reader can cause deliveries by editing a pull request. Of two equal ones, the second has not been examined yet.
  const isEqual = (other: RepositoryEvent): boolean =>
    (['cause', 'ref', 'commit', 'pushedFrom', 'isDeletion'] as const).every((key) => other[key] === event[key]);
  const received = repositoryEvents.by.received.of(id).from().toArray();
  if (event.cause === 'delivery' && received.filter(isEqual).length >= 2) return DONE;
  // Restarted events must not keep new ones from making their commits pending. `replacedEvents` bounds them.
  const backlog = received.filter((one) => !hasStatus(one));
  const limit = { name: 'repositoryBacklog', value: LIMITS.repositoryBacklog };
  if (event.stage.kind === 'received' && backlog.length >= limit.value)
    return refuseOver('tooManyRequests', limit, `${limit.value} events of the repository wait (${limit.name})`);
  const { at: createdAt, index: sequence } = changes.now;
  putEvent(changes, { ...event, repository: id, project: repository.project, createdAt, sequence });
  return DONE;
}

/** Lets the commit of a fork run, or an old or doubted commit of a protected ref. */
export const approveRepositoryEvent = defineLogCommand({
  kind: 'approveRepositoryEvent',
  fields: { event: isKeyPart },
  feature: 'repositories',
  scope: 'secrets:write',
  system: 'mayNot',
  projectsOf: projectsOfEvent,
  audit: ({ event }) => ({ action: 'approveRepositoryEvent', kind: 'repository', objects: [event] }),
  apply(changes, { event: id }, caller) {
    const event = findEvent(changes.state, id);
    if (isRefusal(event)) return event;
    if (event.isApproved) return DONE;
    if (event.stage.kind !== 'needsApproval') return refuseStage(event, 'does not wait for approval');
    putEvent(changes, { ...event, isApproved: true, restartedBy: caller.id, stage: { kind: 'received' } });
    return DONE;
  },
});

/** Repeats an event whose preparation has failed. */
export const retryRepositoryEvent = defineLogCommand({
  kind: 'retryRepositoryEvent',
  fields: { event: isKeyPart },
  feature: 'repositories',
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfEvent,
  audit: ({ event }) => ({ action: 'retryRepositoryEvent', kind: 'repository', objects: [event] }),
  apply(changes, { event: id }, caller) {
    const event = findEvent(changes.state, id);
    if (isRefusal(event)) return event;
    if (event.stage.kind !== 'failed') return refuseStage(event, 'has not failed');
    // The variables would apply to the commit at which the branch is now.
    if (event.variables !== undefined && !isMaintainer(changes, caller, event.project))
      return refuse('forbidden', 'retrying a run with variables needs the role maintainer');
    const head = changes.state.of(GitlabTables).repositoryHeads.get(headKey({ ...event, ref: event.ref ?? '' }));
    // The pipeline of an old push could deploy after those of later ones.
    if (wasAccepted(event) && head !== undefined && head.commit !== event.commit)
      return refuse('wrongState', `the ${describeRef(head.ref)} has moved on to ${head.commit.slice(0, 8)}`);
    putEvent(changes, { ...event, restartedBy: caller.id, stage: { kind: 'received' } });
    return DONE;
  },
});

/** Ends a manual run that has no pipeline yet. */
export const cancelRepositoryEvent = defineLogCommand({
  kind: 'cancelRepositoryEvent',
  fields: { event: isKeyPart },
  feature: 'repositories',
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfEvent,
  permitJob: permitRun,
  audit: ({ event }) => ({ action: 'cancelRepositoryEvent', kind: 'repository', objects: [event] }),
  apply(changes, { event: id }) {
    const event = findEvent(changes.state, id);
    if (isRefusal(event)) return event;
    if (isOfForge(event) || (event.stage.kind !== 'received' && event.stage.kind !== 'preparing'))
      return refuseStage(event, 'is no manual run that waits for its pipeline');
    putEvent(changes, { ...event, stage: { kind: 'ignored', reason: 'it was cancelled' } });
    if (event.job !== undefined) cancelWithChildren(changes, event.job, 'the cancellation of its run');
    return DONE;
  },
});

function projectsOfEvent(state: ClusterState, { event: id }: { readonly event: string }): readonly string[] {
  const event = findEvent(state, id);
  return isRefusal(event) ? [] : [event.project];
}

function refuseStage({ stage }: RepositoryEvent, problem: string): Refusal {
  return refuse('wrongState', `the event ${problem}${'reason' in stage ? `: ${stage.reason}` : ''}`);
}

/**
 * Withdraws or restores the trust of the pipelines that a ref has had while it was protected. One that is still being
 * prepared begins again. The leader proposes this.
 */
export const noteRefProtection = defineLogCommand({
  kind: 'noteRefProtection',
  fields: { id: isKeyPart, ref: matching(FULL_REF), isProtected: isBoolean },
  feature: 'repositories',
  scope: null,
  system: 'may',
  apply(changes, { id, ref, isProtected }, caller) {
    const { state, now } = changes;
    for (const { event, group } of pipelinesOfProtectedRefs(state, id)) {
      if (event.ref !== ref) continue;
      changes.put(state.of(GitlabTables).repositoryEvents, event.id, { ...event, wasProtected: true });
      if (isProtected) changes.putGroup({ ...group, trust: 'protected', index: now.index });
      else withdrawTrust(changes, group);
    }
    for (const event of isProtected ? [] : preparingAsProtected(state, id)) {
      if (event.ref !== ref) continue;
      // A restarted event keeps its pending status.
      putEvent(changes, { restartedBy: caller.id, ...event, stage: { kind: 'received' } });
      if (event.job !== undefined) cancelWithChildren(changes, event.job, 'the end of the protection of its ref');
    }
    return DONE;
  },
});

/** Records that the forge shows the statuses of events. The leader proposes this. */
export const noteEventsReported = defineLogCommand({
  kind: 'noteEventsReported',
  fields: {
    /** The events, each with the `index` for which its statuses were computed. One that has changed since is skipped. */
    events: listOf(LIMITS.listMax, shape({ id: isKeyPart, index: isCount })),
  },
  feature: 'repositories',
  scope: null,
  system: 'may',
  apply(changes, { events }) {
    const { repositoryEvents } = changes.state.of(GitlabTables);
    for (const { id, index } of events) {
      const event = repositoryEvents.get(id);
      if (event?.index === index) changes.put(repositoryEvents, id, { ...event, isReported: true });
    }
    return DONE;
  },
});
