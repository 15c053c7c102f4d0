import { type Principal, SYSTEM } from '../../../src/access/auth.ts';
import { describeRef } from '../../../src/api/wording/describe-repository-event.ts';
import {
  type Checked,
  isBoolean,
  isCount,
  isKeyPart,
  isName,
  isNewJobId,
  isString,
  listOf,
  matching,
  oneOf,
  optional,
  orNull,
  recordOf,
  shape,
  variants,
} from '../../../src/base/checks.ts';
import { unreachable } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { isRefusal, type Refusal, refuse, refuseOver } from '../../../src/base/refusal.ts';
import { shorten } from '../../../src/base/text.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { Job } from '../../../src/jobs/job.ts';
import { REF_TRUSTS } from '../../../src/jobs/ref-trust.ts';
import {
  type Caller,
  type ChangeSet,
  type ClusterState,
  type CommandResult,
  identify,
  limitJob,
  mayIn,
} from '../../../src/state/index.ts';
import {
  cancelWithChildren,
  defineLogCommand,
  DONE,
  isSpec,
  permit,
  permitWithAccess,
  refuseMoreJobs,
  submit,
  submitAs,
} from '../../../src/state/layer.ts';
import { isBranchEvent, noCommitLike } from '../rules/forges/branch-pushes.ts';
import {
  COMMIT_ID,
  FULL_REF,
  headKey,
  nameOfRepository,
  parseRef,
  type Repository,
  type RepositoryHead,
} from '../rules/forges/repository.ts';
import {
  EVENT_ENDS,
  type EventWithRef,
  hasStatus,
  isOfForge,
  pageOfEvent,
  type RepositoryEvent,
  wasAccepted,
} from '../rules/forges/repository-event.ts';
import { noteResult, subjectOfPipeline } from './alerts.ts';
import { GitlabTables } from './tables.ts';
import {
  abandonEvent,
  checkStatusesAgain,
  findEvent,
  isSourceOfRequest,
  pipelinesOfProtectedRefs,
  preparingAsProtected,
  putEvent,
  withdrawTrust,
} from './repository-events.ts';
import { OWNER_ENDED } from './repository-problem.ts';
import { findRepository, POSITION_FIELDS, projectsOfRepository, refuseMoreRefs } from './repository-commands.ts';

// These commands move events through their stages. rules/forges/repository-event.ts has an overview.

/** How long after the comparison of refs has found a change its deliveries are still expected. */
const LATE_DELIVERY_MS = 60_000;

type NewEvent = Pick<
  RepositoryEvent,
  'id' | 'cause' | 'ref' | 'commit' | 'pushedFrom' | 'isDeletion' | 'stage' | 'variables'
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
    /** Why the event starts nothing, if that is already known. */
    ignored: optional(isName),
  },
  feature: 'repositories',
  scope: null,
  system: 'may',
  apply(changes, { id, event, cause, ref, commit, pushedFrom, isDeletion, ...command }) {
    const ignored = command.ignored ?? (ref === null ? 'it names no ref' : undefined);
    const stage =
      ignored === undefined ? ({ kind: 'received' } as const) : ({ kind: 'ignored', reason: ignored } as const);
    const ofPush = { ...(pushedFrom && { pushedFrom }), ...(isDeletion && { isDeletion }) };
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
  permitJob(state, caller) {
    // The pipeline has the rights of the repository, which the code of a branch must not borrow.
    if (caller.job.inCi) return refuse('forbidden', 'a job of a pipeline cannot run a connected repository');
    return permitWithAccess(state, caller);
  },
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
    const head = changes.state.of(GitlabTables).repositoryHeads.get(headKey({ ...event, ref: event.ref ?? '' }));
    // The pipeline of an old push could deploy after those of later ones.
    if (wasAccepted(event) && head !== undefined && head.commit !== event.commit)
      return refuse('wrongState', `the ${describeRef(head.ref)} has moved on to ${head.commit.slice(0, 8)}`);
    putEvent(changes, { ...event, restartedBy: caller.id, stage: { kind: 'received' } });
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

const ACCEPTED_FIELDS = {
  position: shape(POSITION_FIELDS),
  /** The base of the push of a branch or tag. */
  before: optional(matching(COMMIT_ID)),
};

const isStep = variants({
  /** The event starts no pipeline. With `isRefGone`, the head of its ref is removed. */
  end: { stage: shape({ kind: oneOf('ignored', ...EVENT_ENDS), reason: isName }), isRefGone: isBoolean },
  /** The event stays received, and a new one with this id says that the branch has been where it begins. */
  infer: { event: isKeyPart },
  awaitApproval: { ...ACCEPTED_FIELDS, isDoubted: isBoolean },
  prepare: { ...ACCEPTED_FIELDS, trust: oneOf(...REF_TRUSTS), job: isNewJobId, spec: isSpec },
});
export type EventStep = Checked<typeof isStep>;

/** Takes the next step of an event. The leader proposes this. */
export const advanceRepositoryEvent = defineLogCommand({
  kind: 'advanceRepositoryEvent',
  fields: {
    event: isKeyPart,
    /** The `index` of the event, and the event of its ref's head, as they were before the leader asked the forge. */
    index: isCount,
    previous: orNull(isKeyPart),
    step: isStep,
  },
  feature: 'repositories',
  scope: null,
  system: 'may',
  apply(changes, { event: id, index, previous, step }): CommandResult {
    const { state } = changes;
    const event = findEvent(state, id);
    if (isRefusal(event)) return event;
    const repository = findRepository(state, event.repository);
    if (isRefusal(repository)) return repository;
    const { repositoryHeads, repositoryEvents } = state.of(GitlabTables);
    const { ref } = event;
    const head = ref === null ? undefined : repositoryHeads.get(headKey({ repository: repository.id, ref }));
    if (ref === null || event.index !== index || (head?.event ?? null) !== previous)
      return refuse('conflict', 'the event or its ref has changed');
    const waiting = previous === null || previous === id ? undefined : repositoryEvents.get(previous);
    switch (step.kind) {
      case 'end':
        if (step.isRefGone && head !== undefined) {
          changes.put(repositoryHeads, headKey(head), null);
          for (const other of repositoryEvents.by.awaitingPipeline.of(headKey(head)).from().toArray())
            if (other.id !== id) abandonEvent(changes, other, step.stage.reason);
          endApprovalOfBranch(changes, head);
        } else if (event.isDeletion && head !== undefined && !hasFoundReturn(waiting, changes.now.at))
          changes.put(repositoryHeads, headKey(head), { ...head, wasDeleted: true });
        // The failure of a ref that is gone may no longer count. A delivery for a change that is already known may come
        // from a forge that was restored with older statuses.
        if (step.isRefGone || step.stage.kind === 'ignored')
          checkStatusesAgain(changes, waiting && repositoryEvents.get(waiting.id));
        endEvent(changes, repository, { ...event, ref }, step.stage);
        return DONE;
      case 'infer':
        return inferEarlierPush(changes, event, step.event);
      case 'awaitApproval':
      case 'prepare':
        return acceptEvent(changes, repository, { ...event, ref }, step);
      default:
        return unreachable(step);
    }
  },
});

/** Returns whether the comparison of refs has just found a ref at another commit, which may be its return. */
function hasFoundReturn(event: RepositoryEvent | undefined, now: Timestamp): boolean {
  if (event?.cause !== 'poll' || event.before === undefined) return false;
  return event.before !== noCommitLike(event.before) && now < event.createdAt + LATE_DELIVERY_MS;
}

/** The backlog has no limit for this, because each delivery adds at most one event. */
function inferEarlierPush(changes: ChangeSet, later: RepositoryEvent, id: string): CommandResult {
  const { repository, project, ref, pushedFrom: commit } = later;
  if (commit === undefined || later.hasInferred || changes.state.of(GitlabTables).repositoryEvents.has(id))
    return refuse('conflict', 'the event follows no unknown push');
  const { at: createdAt, index: sequence } = changes.now;
  const stage = { kind: 'received' } as const;
  putEvent(changes, { id, repository, project, cause: 'poll', ref, commit, stage, createdAt, sequence });
  putEvent(changes, { ...later, hasInferred: true });
  return DONE;
}

/** Ends the wait of a protected branch for approval, if only this closed pull request has needed its jobs. */
function endApprovalOfBranch(changes: ChangeSet, { repository, branches }: RepositoryHead): void {
  if (!branches?.source) return;
  const { repositoryHeads, repositoryEvents } = changes.state.of(GitlabTables);
  const branch = { repository, ref: `refs/heads/${branches.source}` };
  const head = repositoryHeads.get(headKey(branch));
  const event = repositoryEvents.get(head?.event ?? '');
  if (head === undefined || head.isDoubted || event?.stage.kind !== 'needsApproval') return;
  if (isSourceOfRequest(changes.state, branch)) return;
  // The next request then asks for an approval again.
  changes.put(repositoryHeads, headKey(head), { ...head, event: null });
  abandonEvent(changes, event, 'its pull request was closed before an approval');
}

function acceptEvent(
  changes: ChangeSet,
  repository: Repository,
  received: EventWithRef,
  step: Extract<EventStep, { readonly position: unknown }>,
): CommandResult {
  const { state, now } = changes;
  const { position, before } = step;
  const { repositoryHeads } = state.of(GitlabTables);
  const earlier = repositoryHeads.get(headKey(received));
  const isRestarted = received.restartedBy !== undefined;
  // The head has passed this push already, so it keeps its place before the later ones.
  const isBehind = isRestarted && wasAccepted(received) && earlier !== undefined && earlier.commit !== position.commit;
  const refusal = step.kind === 'prepare' && isOfForge(received) ? refuseMoreJobs(state, repository) : null;
  const isQueueFull = refusal?.code === 'queueFull';
  if (isQueueFull && (isBehind || earlier?.event === received.id)) return refusal;
  const sequence = isBehind ? received.sequence : now.index;
  const event = { ...received, commit: position.commit, sequence, ...(before !== undefined && { before }) };
  if (isOfForge(event) && !isBehind) {
    const head = { ...position, repository: repository.id, project: event.project, ref: event.ref, event: event.id };
    const full = refuseMoreRefs(state, repository, earlier === undefined ? 1 : 0);
    if (full !== null) return failEvent(changes, repository, event, full);
    const isDoubted = step.kind === 'awaitApproval' && step.isDoubted;
    const doubt = isDoubted && { isDoubted, ...(earlier && { movedFrom: earlier.commit }) };
    changes.put(repositoryHeads, headKey(head), { ...head, ...doubt });
    const reason = `the ${describeRef(event.ref)} has moved on to ${event.commit.slice(0, 8)}`;
    for (const replaced of replacedEvents(state, event)) abandonEvent(changes, replaced, reason);
  }
  if (step.kind === 'awaitApproval') {
    putEvent(changes, { ...event, stage: { kind: 'needsApproval' } });
    return DONE;
  }
  const ahead = earlierWaitingEvents(state, event).at(-1);
  // An event that has to wait is accepted first, so that its commit is pending meanwhile.
  if (isQueueFull || ahead?.stage.kind === 'received') {
    putEvent(changes, { restartedBy: SYSTEM.id, ...event, stage: { kind: 'received' } });
    return DONE;
  }
  const isAfterJob = ahead?.job !== undefined && state.jobs.has(ahead.job);
  const spec = { ...step.spec, ...(isAfterJob && { dependsOn: [{ job: ahead.job, on: 'finished' } as const] }) };
  const submitted = submitPreparation(changes, repository, { ...step, spec });
  if (!submitted.ok) return failEvent(changes, repository, event, submitted);
  putEvent(changes, { ...event, job: step.job, stage: { kind: 'preparing', trust: step.trust } });
  return DONE;
}

/** Returns the events that come before this one of the forge on its ref, and still wait for their pipelines. */
function earlierWaitingEvents(state: ClusterState, event: EventWithRef): readonly RepositoryEvent[] {
  if (!isOfForge(event)) return [];
  const waiting = state.of(GitlabTables).repositoryEvents.by.awaitingPipeline.of(headKey(event)).from();
  return waiting.filter(({ id, sequence }) => id !== event.id && sequence < event.sequence).toArray();
}

/** Returns the events that a newly accepted one ends. Earlier pushes to a branch go on, unless too many events wait. */
function replacedEvents(state: ClusterState, event: EventWithRef): readonly RepositoryEvent[] {
  const earlier = earlierWaitingEvents(state, event);
  if (!isBranchEvent(event)) return earlier;
  const { received, preparing } = state.of(GitlabTables).repositoryEvents.by;
  const waiting = received.of(event.repository).from().filter(hasStatus).toArray().length;
  const isFull = waiting + preparing.of(event.repository).size > LIMITS.repositoryWaitingPushes;
  return earlier.filter((one) => one.stage.kind === 'needsApproval' || (isFull && one === earlier.at(-1)));
}

function submitPreparation(
  changes: ChangeSet,
  { owner }: Repository,
  { job, spec: given, trust }: Extract<EventStep, { readonly kind: 'prepare' }>,
): CommandResult {
  const { state, now } = changes;
  const caller = identify(state, owner, now.at);
  if (isRefusal(caller)) return refuse(caller.code, OWNER_ENDED);
  const command = { kind: 'submit', id: job, spec: given, placement: null, idempotency: null } as const;
  const limited = permit(state, caller, submit, command, 'founded') ?? limitJob(caller, given);
  if (isRefusal(limited)) return limited;
  if (state.jobs.has(job)) return refuse('conflict', 'the id is already in use');
  const { spec, ...origin } = limited;
  // The job runs none of the commit's code, so it is trusted one step more than that. `preparationSpec` has the reason.
  return submitAs(changes, { ...command, spec }, caller, {
    ...origin,
    trust: trust === 'fork' ? 'unprotected' : 'protected',
  });
}

function failEvent(
  changes: ChangeSet,
  repository: Repository,
  event: EventWithRef,
  { message }: Refusal,
): CommandResult {
  endEvent(changes, repository, event, { kind: 'failed', reason: shorten(message) });
  return DONE;
}

/** Ends an event. Its failure is reported like that of its pipeline, whose success makes up for it. */
function endEvent(
  changes: ChangeSet,
  repository: Repository,
  event: EventWithRef,
  stage: Extract<EventStep, { readonly kind: 'end' }>['stage'],
): void {
  putEvent(changes, { ...event, stage });
  const ref = parseRef(event.ref);
  const head = changes.state.of(GitlabTables).repositoryHeads.get(headKey(event));
  const isOfFork = ref.kind === 'pullRequest' && !head?.branches?.source;
  if (stage.kind !== 'failed' || isOfFork) return;
  const name = nameOfRepository(repository);
  const ofForge = ref.kind === 'pullRequest' ? 'merge_request_event' : 'push';
  noteResult(changes, {
    project: event.project,
    subject: subjectOfPipeline({ repository: name, ref: event.ref, source: isOfForge(event) ? ofForge : event.cause }),
    hasFailed: true,
    createdAt: changes.now.at,
    name: `the start of a pipeline for ${name} ${ref.kind === 'pullRequest' ? `!${ref.number}` : ref.name}`,
    page: pageOfEvent(event),
  });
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
