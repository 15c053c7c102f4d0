import type { JobId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import { releaseJob } from '../../jobs/lifecycle.ts';
import { isId } from '../checks/checks.ts';
import { findJob, isJob, putStep } from '../jobs/job-steps.ts';
import { permitsWithLoans } from '../placement/lending.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the leader: queues a nested job whose group has reached `maxRunning` only because it counts lenders. */
export interface LendPermitCommand {
  readonly kind: 'lendPermit';
  readonly job: JobId;
}

export const lendPermit: CommandDefinition<LendPermitCommand> = {
  kind: 'lendPermit',
  feature: 'lending',
  isValid: fieldsOf<LendPermitCommand>({ job: isId }),
  scope: null,
  system: 'may',
  apply(changes, { job: id }) {
    const job = findJob(changes, id);
    if (!isJob(job)) return job;
    if (job.state !== 'waiting' || permitsWithLoans(changes.state, job) <= 0)
      return refuse('conflict', 'the job does not wait for a permit that is lent');
    return putStep(changes, job, releaseJob(job, changes.now));
  },
};
