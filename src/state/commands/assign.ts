import type { JobId } from '../../base/ids.ts';
import type { Placement } from '../../jobs/job.ts';
import { assignJob } from '../../jobs/lifecycle.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { isId, isPositive, optional } from '../checks/checks.ts';
import type { CommandResult } from '../checks/command-result.ts';
import { isPlacement } from '../checks/field-checks.ts';
import { findJob, isJob, putStep } from '../jobs/job-steps.ts';
import { checkPlacement, checkSuccession } from '../placement/placement.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

export interface AssignCommand {
  readonly kind: 'assign';
  readonly job: JobId;
  readonly attempt: number;
  readonly placement: Placement;
  /** The job whose attempt on this runner leaves its resources to this one. Until then this attempt has none. */
  readonly takesOverFrom?: JobId;
}

export const assign: CommandDefinition<AssignCommand> = {
  kind: 'assign',
  isValid: fieldsOf<AssignCommand>({
    job: isId,
    attempt: isPositive,
    placement: isPlacement,
    takesOverFrom: optional(isId),
  }),
  scope: null,
  system: 'may',
  apply: assignAsProposed,
};

function assignAsProposed(changes: ChangeSet, command: AssignCommand): CommandResult {
  const job = findJob(changes, command.job);
  if (!isJob(job)) return job;
  const { placement, takesOverFrom = null } = command;
  const next = assignJob(job, command.attempt, { placement, takesOverFrom }, changes.now);
  if (!isJob(next) || job.state !== 'queued') return putStep(changes, job, next);
  const refusal =
    takesOverFrom === null
      ? checkPlacement(changes.state, job, placement)
      : checkSuccession(changes.state, job.plan, placement, takesOverFrom);
  return refusal ?? putStep(changes, job, next);
}
