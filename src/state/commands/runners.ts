import {
  type ChecksOf,
  isAnyJobId,
  isIncarnation,
  isName,
  isNodeId,
  isPositive,
  isTime,
  isTokenId,
  listOf,
  oneOf,
  optional,
  positiveUpTo,
  shape,
} from '../../base/checks.ts';
import type { Incarnation } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { HostedRunner } from '../../matching/hosted-runner.ts';
import { ASSIGNED_LABEL, EXPOSED_LABEL, offeredDevices } from '../../resources/devices.ts';
import { isLabels, isResources } from '../admission/field-checks.ts';
import { noteLost } from '../cluster/machines.ts';
import { removeRunner, removeWorkerCredential } from '../cluster/removal.ts';
import { loseAttempts, releaseAttempts, releaseStaleAttempts } from '../jobs/lost-attempts.ts';
import { storedText } from '../jobs/stored-text.ts';
import { staleRunner, unknownRunner } from '../placement/placement.ts';
import { type ChangeSet, type CommandResult, DONE } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { RunnerRecord } from '../tables/records.ts';
import { expectProbes, expectRestart } from '../tables/restarting-workers.ts';
import { type ClusterState, isLive } from '../tables/state.ts';
import { type CommandOf, defineLogCommand } from './definition.ts';
import { refuseRemoved } from './members.ts';

type Registration = Omit<RegisterRunnerCommand, 'kind' | 'hosted'>;

const OF_OTHER_KIND = refuse('conflict', 'a member and a hosted runner cannot have the same id');

/** The number of a runner's incarnations that are remembered as having returned. The oldest are forgotten. */
const RETURNED_KEPT = 8;

const isHosted = shape({
  name: isName,
  token: isTokenId,
  maxJobs: positiveUpTo(LIMITS.hostedRunnerJobs),
  resources: oneOf('counted', 'uncounted'),
  silenceMs: isPositive,
  lostAt: optional(isTime),
} satisfies ChecksOf<HostedRunner>);

/**
 * Registers a runner. A node proposes this when its runner process has started or is connected again, or when a hosted
 * runner asks it for jobs.
 */
export const registerRunner = defineLogCommand({
  kind: 'registerRunner',
  fields: {
    runner: isNodeId,
    incarnation: isIncarnation,
    total: isResources,
    labels: isLabels,
    /**
     * The jobs whose attempts ended at an earlier incarnation, and whose end is not reported yet. They are not lost.
     */
    ended: optional(listOf(Infinity, isAnyJobId)),
    hosted: optional(isHosted),
    lostAfterMs: optional(isPositive),
  },
  featuresOfFields: ({ hosted, lostAfterMs }) => [
    hosted !== undefined && 'hostedRunners',
    lostAfterMs !== undefined && 'leasePerMember',
  ],
  scope: null,
  system: 'may',
  /** Stores the registration. The attempts of an earlier incarnation are lost, and a draining runner keeps draining. */
  apply(changes, command): CommandResult {
    const { state } = changes;
    const { runner: id, hosted } = command;
    const refusal = refuseRemoved(state, id);
    if (refusal !== null) return refusal;
    const known = state.runners.get(id);
    if (state.workerCredentials.has(id)) return refuse('conflict', `${id} is the id of a worker`);
    const tooMany = hosted === undefined ? refuseMemberRunner(state, known) : admitHosted(changes, known, hosted);
    if (tooMany !== null) return tooMany;
    putRegistration(changes, command, hosted === undefined ? {} : { hosted: withoutLoss(hosted) });
    return DONE;
  },
});
type RegisterRunnerCommand = CommandOf<typeof registerRunner>;

/**
 * Stores the record of a runner that has registered, and ends the attempts of its earlier incarnation.
 * @param own the fields that only this kind of runner has
 */
export function putRegistration(changes: ChangeSet, registration: Registration, own: Partial<RunnerRecord>): void {
  const { state, now } = changes;
  const { runner: id, incarnation, total, labels, lostAfterMs } = registration;
  const known = state.runners.get(id);
  const mode = known?.state === 'draining' ? 'draining' : 'ready';
  const returned = returnedIncarnations(known, incarnation);
  const ended = endedBefore(state, registration);
  const acceptsAssigned = labels[ASSIGNED_LABEL] === 'yes' && clusterHas(state, 'assignedDevices');
  const devices = acceptsAssigned ? offeredDevices(total, labels) : [];
  const record = { id, incarnation, total, labels, state: mode, registeredAt: now.at } as const;
  changes.putRunner({
    ...record,
    ...(returned && { returned }),
    ...(ended.length > 0 && { ended }),
    ...own,
    ...(labels[EXPOSED_LABEL] === 'yes' && clusterHas(state, 'exposedDevices') && { exposesDevices: true }),
    ...(devices.length > 0 && { devices }),
    ...(lostAfterMs !== undefined && { lostAfterMs }),
  });
  if (known !== undefined && known.incarnation !== incarnation) {
    expectProbes(state, known, labels, now.at);
    if (known.stopped !== undefined) releaseStaleAttempts(changes, id);
    loseAttempts(changes, id, storedText(changes.state, 'the runner process was restarted'));
  }
}

function refuseMemberRunner(state: ClusterState, known: RunnerRecord | undefined): Refusal | null {
  if (known?.hosted !== undefined) return OF_OTHER_KIND;
  if (known !== undefined) return null;
  if (state.allocationList.filter(({ record }) => record.worker === undefined).length < LIMITS.members) return null;
  return refuse('tooManyRequests', `the cluster has ${LIMITS.members} runners (members)`);
}

/** Admits a hosted runner. At a limit, it makes room by removing the runner of the same token that was lost first. */
function admitHosted(changes: ChangeSet, known: RunnerRecord | undefined, { token }: HostedRunner): Refusal | null {
  if (known !== undefined) return known.hosted === undefined ? OF_OTHER_KIND : null;
  const all = [...changes.state.runners.values()].filter((runner) => runner.hosted !== undefined);
  const own = all.filter(({ hosted }) => hosted?.token === token);
  if (own.length < LIMITS.tokenRunners && all.length < LIMITS.hostedRunners) return null;
  const lostAt = ({ hosted }: RunnerRecord): number => hosted?.lostAt ?? Infinity;
  const [first] = own.toSorted((a, b) => lostAt(a) - lostAt(b) || (a.id < b.id ? -1 : 1));
  if (first === undefined || lostAt(first) === Infinity) {
    const most = `${LIMITS.tokenRunners} for one token (tokenRunners), ${LIMITS.hostedRunners} in all (hostedRunners)`;
    return refuse('tooManyRequests', `the cluster has reached its limit of hosted runners: ${most}`);
  }
  removeRunner(changes, first.id, 'the runner was lost');
  return null;
}

function withoutLoss({ name, token, maxJobs, resources, silenceMs }: HostedRunner): HostedRunner {
  return { name, token, maxJobs, resources, silenceMs };
}

/**
 * Returns the jobs whose attempts ended at an earlier incarnation. A second registration of one incarnation need not
 * name them again.
 */
function endedBefore(state: ClusterState, { runner: id, incarnation, ended = [] }: Registration) {
  const known = state.runners.get(id);
  const noted = known?.incarnation === incarnation ? (known.ended ?? []) : [];
  return [...new Set([...noted, ...ended])].filter((job) => {
    const live = state.jobs.get(job);
    return live !== undefined && isLive(live) && live.current.runner === id && live.current.incarnation !== incarnation;
  });
}

/**
 * Returns the incarnations that came back after they were lost. Such a return shows that no job had killed the runner
 * process.
 */
function returnedIncarnations(known: RunnerRecord | undefined, incarnation: Incarnation): RunnerRecord['returned'] {
  if (known?.state !== 'lost' || known.incarnation !== incarnation) return known?.returned;
  const before = known.returned?.filter((other) => other !== incarnation) ?? [];
  return [...before, incarnation].slice(-RETURNED_KEPT);
}

/** Begins or ends the drain of a runner. A draining runner finishes its jobs and gets no new ones. */
export const drainRunner = defineLogCommand({
  kind: 'drainRunner',
  fields: { runner: isNodeId, mode: oneOf('drain', 'undrain') },
  scope: 'runners:write',
  system: 'mayNot',
  audit: ({ runner, mode }) => ({ action: `${mode}Runner`, kind: 'runner', objects: [runner] }),
  apply(changes, { runner: id, mode }) {
    const known = changes.state.runners.get(id);
    if (known === undefined) return refuse('notFound', `no runner has the id ${id}`);
    if (known.state === 'lost') return refuse('wrongState', 'the runner is lost');
    if (mode === 'undrain' && known.worker?.jobsLeft === 0)
      return refuse('wrongState', 'the worker has run all its jobs');
    if (known.worker?.machine !== undefined) {
      if (mode === 'undrain' && changes.state.machines.get(known.worker.machine)?.state === 'draining')
        return refuse('wrongState', `the pool ${known.worker.pool} is removing the machine of this worker`);
      // The drain is now the user's, so `drainedByPool` is removed and the pool can no longer cancel it.
      const { drainedByPool, ...worker } = known.worker;
      if (drainedByPool) changes.putRunner({ ...known, worker });
    }
    const wanted: RunnerRecord['state'] = mode === 'drain' ? 'draining' : 'ready';
    if (known.state !== wanted) changes.putRunner({ ...known, state: wanted });
    return DONE;
  },
});

/** Records that a member's runner process ends as planned. The runner gets no jobs until it is registered again. */
export const stopRunner = defineLogCommand({
  kind: 'stopRunner',
  fields: { runner: isNodeId, incarnation: isIncarnation },
  feature: 'stoppedRunners',
  scope: null,
  system: 'may',
  apply(changes, { runner: id, incarnation }) {
    const known = changes.state.runners.get(id);
    if (known === undefined) return unknownRunner(id);
    if (known.incarnation !== incarnation || known.state === 'lost') return staleRunner(id);
    if (known.stopped === undefined) changes.putRunner({ ...known, stopped: { since: changes.now.at } });
    return DONE;
  },
});

/** Removes a hosted runner or a worker that has informed a node of its stop. A worker's credential is removed too. */
export const leaveRunner = defineLogCommand({
  kind: 'leaveRunner',
  fields: { runner: isNodeId, incarnation: isIncarnation },
  feature: 'hostedRunners',
  scope: null,
  system: 'may',
  apply(changes, { runner: id, incarnation }) {
    const known = changes.state.runners.get(id);
    if (known === undefined) {
      // A worker that has never registered has only a credential.
      removeWorkerCredential(changes, id);
      return DONE;
    }
    if (known.hosted === undefined && known.worker === undefined)
      return refuse('wrongState', 'the runner of a member can only be removed with its member');
    if (known.incarnation !== incarnation) return staleRunner(id);
    releaseAttempts(changes, id);
    expectRestart(changes.state, known, changes.now.at);
    changes.removeRunner(id);
    removeWorkerCredential(changes, id);
    return DONE;
  },
});

/** Marks a runner as lost. The leader proposes this when the lease of this incarnation is over. */
export const loseRunner = defineLogCommand({
  kind: 'loseRunner',
  fields: {
    runner: isNodeId,
    incarnation: isIncarnation,
    /**
     * The time of the registration whose lease is over. A later registration has begun a new lease, and is not lost.
     */
    registeredAt: optional(isTime),
  },
  featuresOfFields: ({ registeredAt }) => [registeredAt !== undefined && 'lossOfRegistration'],
  scope: null,
  system: 'may',
  apply(changes, { runner: id, incarnation, registeredAt }) {
    const known = changes.state.runners.get(id);
    if (known === undefined) return unknownRunner(id);
    if (known.incarnation !== incarnation) return staleRunner(id);
    if (known.state === 'lost') return DONE;
    if (registeredAt !== undefined && registeredAt !== known.registeredAt) return staleRunner(id);
    const hosted = known.hosted && { hosted: { ...known.hosted, lostAt: changes.now.at } };
    const worker = known.worker && { worker: { ...known.worker, lostAt: changes.now.at } };
    changes.putRunner({ ...known, state: 'lost', ...hosted, ...worker });
    if (known.worker?.machine !== undefined) noteLost(changes, known.worker.machine);
    if (known.stopped !== undefined) releaseStaleAttempts(changes, id);
    loseAttempts(changes, id, 'the runner was lost: it did not renew its lease');
    return DONE;
  },
});
export type LoseRunnerCommand = CommandOf<typeof loseRunner>;
