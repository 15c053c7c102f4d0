import { SYSTEM } from '../../../src/access/auth.ts';
import { describeRef } from '../../../src/api/wording/describe-repository-event.ts';
import {
  type Checked,
  isBoolean,
  isCount,
  isKeyPart,
  isName,
  isNewJobId,
  matching,
  oneOf,
  optional,
  orNull,
  shape,
  variants,
} from '../../../src/base/checks.ts';
import { unreachable } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { isRefusal, type Refusal, refuse } from '../../../src/base/refusal.ts';
import { shorten } from '../../../src/base/text.ts';
import { REF_TRUSTS } from '../../../src/jobs/ref-trust.ts';
import { type ChangeSet, type ClusterState, type CommandResult, identify, limitJob } from '../../../src/state/index.ts';
import { defineLogCommand, DONE, isSpec, permit, refuseMoreJobs, submit, submitAs } from '../../../src/state/layer.ts';
import { isBranchEvent, isCreation } from '../rules/forges/branch-pushes.ts';
import {
  COMMIT_ID,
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
import { abandonEvent, checkStatusesAgain, findEvent, isSourceOfRequest, putEvent } from './repository-events.ts';
import { OWNER_ENDED } from './repository-problem.ts';
import { findRepository, POSITION_FIELDS, refuseMoreRefs } from './repository-commands.ts';

// The leader's steps for an event. rules/forges/repository-event.ts has an overview.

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
  prepare: { ...ACCEPTED_FIELDS, trust: oneOf(...REF_TRUSTS), iid: isCount, job: isNewJobId, spec: isSpec },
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
        } else if (event.isDeletion && head !== undefined && !hasFoundTag(waiting))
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

/** Returns whether the comparison of refs has found a tag, so that the deliveries of its deletion and return are late. */
function hasFoundTag(event: RepositoryEvent | undefined): boolean {
  return event?.cause === 'poll' && parseRef(event.ref ?? '').kind === 'tag';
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
  const hasGoneOn =
    earlier !== undefined && (earlier.commit !== position.commit || (earlier.event ?? received.id) !== received.id);
  const isBehind = isRestarted && wasAccepted(received) && hasGoneOn;
  const refusal = step.kind === 'prepare' && isOfForge(received) ? refuseMoreJobs(state, repository) : null;
  const isQueueFull = refusal?.code === 'queueFull';
  if (isQueueFull && (isBehind || earlier?.event === received.id)) return refusal;
  const sequence = isBehind ? received.sequence : now.index;
  const event = {
    ...received,
    commit: position.commit,
    sequence,
    ...(before !== undefined && { before }),
    ...(step.kind === 'prepare' && { acceptedAs: step.trust }),
  };
  if (isOfForge(event) && !isBehind) {
    const head = { ...position, repository: repository.id, project: event.project, ref: event.ref, event: event.id };
    const full = refuseMoreRefs(state, repository, earlier === undefined ? 1 : 0);
    if (full !== null) return failEvent(changes, repository, event, full);
    const isDoubted = step.kind === 'awaitApproval' && step.isDoubted;
    // The delivery of a deletion can overtake that of an earlier push.
    const precedesDeletion =
      earlier?.wasDeleted && (isRestarted || (event.pushedFrom !== undefined && !isCreation(event)));
    const doubt = isDoubted && { isDoubted, ...(earlier && { movedFrom: earlier.commit }) };
    // Only the delivery of its closing names no commit of a pull request, which is then open again.
    const isReopened = received.cause === 'delivery' && received.commit === null;
    const opened = earlier === undefined || isReopened ? { at: event.createdAt, commit: event.commit } : earlier.opened;
    changes.put(repositoryHeads, headKey(head), {
      ...head,
      ...doubt,
      ...(step.kind === 'prepare' && step.trust === 'protected' && { isProtected: true }),
      ...(precedesDeletion && { wasDeleted: true }),
      ...(position.branches && opened && { opened }),
    });
    const reason = `the ${describeRef(event.ref)} has moved on to ${event.commit.slice(0, 8)}`;
    for (const replaced of replacedEvents(state, event)) abandonEvent(changes, replaced, reason);
  }
  if (step.kind === 'awaitApproval') {
    putEvent(changes, { ...event, stage: { kind: 'needsApproval' } });
    return DONE;
  }
  const ahead = earlierWaitingEvents(state, event);
  // An event that has to wait is accepted first, so that its commit is pending meanwhile.
  if (isQueueFull || (isOfForge(event) && ahead.some(({ stage }) => stage.kind === 'received'))) {
    putEvent(changes, { restartedBy: SYSTEM.id, ...event, stage: { kind: 'received' } });
    return DONE;
  }
  // The job of the first push counts too, because a user may cancel the one just before.
  const jobs = new Set([ahead.at(0)?.job, ahead.at(-1)?.job]).values();
  const dependsOn = jobs
    .flatMap((job) => (job && state.jobs.has(job) ? [{ job, on: 'finished' } as const] : []))
    .toArray();
  const spec = { ...step.spec, ...(dependsOn.length > 0 && { dependsOn }) };
  const submitted = submitPreparation(changes, repository, { ...step, spec });
  if (!submitted.ok) return failEvent(changes, repository, event, submitted);
  changes.put(state.of(GitlabTables).repositories, repository.id, { ...repository, lastIid: step.iid });
  putEvent(changes, { ...event, job: step.job, stage: { kind: 'preparing', trust: step.trust } });
  return DONE;
}

/** Returns the events that come before this one on its ref, and still wait for their pipelines. */
function earlierWaitingEvents(state: ClusterState, event: EventWithRef): readonly RepositoryEvent[] {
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
