import type { JobId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import { expireJob } from '../../jobs/lifecycle.ts';
import { isCount, isId, isString } from '../checks/checks.ts';
import { findJob, isJob, putStep } from '../jobs/job-steps.ts';
import { isLive } from '../tables/state.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the leader: ends a nested job that cannot start while the jobs that wait for it exist. */
export interface EndDeadlockCommand {
  readonly kind: 'endDeadlock';
  readonly job: JobId;
  /** Of the job as the leader saw it. */
  readonly index: number;
  readonly reason: string;
}

export const endDeadlock: CommandDefinition<EndDeadlockCommand> = {
  kind: 'endDeadlock',
  feature: 'lending',
  isValid: fieldsOf<EndDeadlockCommand>({ job: isId, index: isCount, reason: isString }),
  scope: null,
  system: 'may',
  apply(changes, { job: id, index, reason }) {
    const job = findJob(changes, id);
    if (!isJob(job)) return job;
    if (isLive(job) || job.index !== index) return refuse('conflict', 'the job has changed in the meantime');
    return putStep(changes, job, expireJob(job, changes.now, reason));
  },
};
