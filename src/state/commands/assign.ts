import type { JobId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import type { Placement } from '../../jobs/job.ts';
import { assignJob } from '../../jobs/lifecycle.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { ClusterState } from '../tables/state.ts';
import { isId, isPositive, optional } from '../checks/checks.ts';
import type { CommandResult } from '../checks/command-result.ts';
import { isPlacement } from '../checks/field-checks.ts';
import { findJob, isJob, putStep } from '../jobs/job-steps.ts';
import { asHost, checkLoan, hostsOf } from '../placement/lending.ts';
import { checkPlacement, checkSuccession, currentAllocation, refuseAtWorker } from '../placement/placement.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

export interface AssignCommand {
  readonly kind: 'assign';
  readonly job: JobId;
  readonly attempt: number;
  readonly placement: Placement;
  /** The job whose attempt on this runner leaves its resources to this one. Until then this attempt has none. */
  readonly takesOverFrom?: JobId;
  /** It may use what the jobs above this depth lend, and has no predecessor. */
  readonly borrowsAt?: number;
}

export const assign: CommandDefinition<AssignCommand> = {
  kind: 'assign',
  featuresOfFields: ({ borrowsAt }) => [borrowsAt !== undefined && 'lending'],
  isValid: fieldsOf<AssignCommand>({
    job: isId,
    attempt: isPositive,
    placement: isPlacement,
    takesOverFrom: optional(isId),
    borrowsAt: optional(isPositive),
  }),
  scope: null,
  system: 'may',
  apply: assignAsProposed,
};

function assignAsProposed(changes: ChangeSet, command: AssignCommand): CommandResult {
  const job = findJob(changes, command.job);
  if (!isJob(job)) return job;
  const { placement, takesOverFrom = null, borrowsAt } = command;
  const next = assignJob(job, command.attempt, { placement, takesOverFrom }, changes.now);
  if (next === job && isAskedFor(changes.state, placement)) return refuse('wrongState', 'the job is assigned already');
  if (!isJob(next) || job.state !== 'queued') return putStep(changes, job, next);
  if (borrowsAt !== undefined) {
    if (takesOverFrom !== null) return refuse('invalidRequest', 'a successor cannot borrow');
    const { state } = changes;
    const found = currentAllocation(state, placement);
    if ('code' in found) return found;
    const allocation = hostsOf(state, job.plan).includes(found) ? asHost(found, found.jobs.size) : found;
    const refusal = refuseAtWorker(state, allocation, job.plan) ?? checkLoan(state, job, allocation, borrowsAt);
    if (refusal !== null) return refusal;
    if (allocation !== found) changes.putRunner(allocation.record);
    return putStep(changes, job, { ...next, current: { ...next.current, borrowsAt } });
  }
  const refusal =
    takesOverFrom === null
      ? checkPlacement(changes.state, job, placement)
      : checkSuccession(changes.state, job.plan, placement, takesOverFrom);
  return refusal ?? putStep(changes, job, next);
}

/** Two members may choose the same job for two requests of a hosted runner, which would run it for each of them. */
function isAskedFor(state: ClusterState, { runner }: Placement): boolean {
  return clusterHas(state, 'singleDelivery') && state.runners.get(runner)?.hosted !== undefined;
}
