import type { Incarnation, JobId, NodeId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { POOL_LABEL, type WorkerRunner } from '../../matching/worker.ts';
import { RUNNER_LABEL } from '../../resources/constraint.ts';
import type { Resources } from '../../resources/resources.ts';
import { isCount, isId, isPositive, listOf, optional } from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import { isLabels, isResources } from '../checks/field-checks.ts';
import { noteJoined, termsOf } from '../cluster/machines.ts';
import { refuseOffer } from '../cluster/worker-offer.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';
import { putRegistration } from './register-runner.ts';

/**
 * From the member that has the session of a worker and has checked its credential. All values are the worker's own
 * claims, which `apply` checks. A worker stops taking jobs with `stopRunner`, and ends with `leaveRunner`.
 */
export interface RegisterWorkerCommand {
  readonly kind: 'registerWorker';
  readonly runner: NodeId;
  readonly incarnation: Incarnation;
  readonly total: Resources;
  /** `pool` and `runner.id` are added. Other values for them are refused. */
  readonly labels: Readonly<Record<string, string>>;
  /** As in `registerRunner`. */
  readonly ended?: readonly JobId[];
  /** The silence after which its jobs have stopped. Absent: as the leader is configured. */
  readonly lostAfterMs?: number;
  /** The time until its machine ends. It is relative because the worker's clock may be wrong. Absent: not known. */
  readonly remainingMs?: number;
  /** The further attempts after which it ends. Registering again never raises what is left. Absent: no limit. */
  readonly maxJobs?: number;
}

/** Ten years. An end beyond the range of dates could not be shown. */
const LONGEST_MS = 10 * 365 * 24 * 60 * 60 * 1000;

export const registerWorker: CommandDefinition<RegisterWorkerCommand> = {
  kind: 'registerWorker',
  feature: 'workers',
  isValid: fieldsOf<RegisterWorkerCommand>({
    runner: isId,
    incarnation: isId,
    total: isResources,
    labels: isLabels,
    ended: optional(listOf(LIMITS.runnerAttempts, isId)),
    lostAfterMs: optional(isPositive),
    remainingMs: optional(isCount),
    maxJobs: optional(isPositive),
  }),
  scope: null,
  system: 'may',
  apply: register,
};

function register(changes: ChangeSet, command: RegisterWorkerCommand): CommandResult {
  const { state, now } = changes;
  const { runner: id, incarnation, remainingMs, maxJobs } = command;
  const credential = state.workerCredentials.get(id);
  const terms = credential && termsOf(state, credential);
  if (credential === undefined || terms === undefined) {
    return refuse('unauthenticated', `the worker ${id} has left, was lost for too long, or its token was revoked`);
  }
  const { pool, projects } = terms;
  const given = { [POOL_LABEL]: pool, [RUNNER_LABEL]: id };
  const refusal = refuseClaimedLabels(command.labels, given) ?? refuseOffer(command);
  if (refusal !== null) return refusal;
  const known = state.runners.get(id);
  const held = state.allocations.get(id)?.jobs.size ?? 0;
  const jobsLeft = Math.min(known?.worker?.jobsLeft ?? Infinity, held + (maxJobs ?? Infinity));
  const worker: WorkerRunner = {
    name: credential.name,
    pool,
    ...(projects && { projects }),
    ...(credential.token !== undefined && { token: credential.token }),
    ...(credential.machine !== undefined && { machine: credential.machine }),
    ...(known?.state === 'draining' && known.worker?.drainedByPool && { drainedByPool: true }),
    ...(remainingMs !== undefined && { endsAt: now.at + Math.min(remainingMs, LONGEST_MS) }),
    ...(jobsLeft !== Infinity && { jobsLeft }),
  };
  // A worker that connects again while it stops must not get jobs.
  const stopped = known?.incarnation === incarnation ? known.stopped : undefined;
  if (credential.expiresAt !== null) changes.put(state.workerCredentials, id, { ...credential, expiresAt: null });
  putRegistration(
    changes,
    { ...command, labels: { ...command.labels, ...given } },
    { worker, ...(stopped && { stopped }), ...(jobsLeft === 0 && { state: 'draining' }) },
  );
  if (credential.machine !== undefined) noteJoined(changes, credential.machine);
  return DONE;
}

function refuseClaimedLabels(labels: RegisterWorkerCommand['labels'], given: Record<string, string>): Refusal | null {
  for (const [name, value] of Object.entries(given)) {
    if (!Object.hasOwn(labels, name) || labels[name] === value) continue;
    return refuse('forbidden', `a worker cannot set the label "${name}": its credential makes it ${value}`, 'labels');
  }
  return null;
}
