import type { JobId } from '../../base/ids.ts';
import { handBackJob } from '../../jobs/lifecycle.ts';
import { isCount, isId } from '../checks/checks.ts';
import { findJob, isJob, putStep } from '../jobs/job-steps.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the runner that the job is assigned to, which has not started it and will not. */
export interface HandBackCommand {
  readonly kind: 'handBack';
  readonly job: JobId;
  /** Of the job as the runner saw it. */
  readonly index: number;
}

export const handBack: CommandDefinition<HandBackCommand> = {
  kind: 'handBack',
  isValid: fieldsOf<HandBackCommand>({ job: isId, index: isCount }),
  scope: null,
  system: 'may',
  apply(changes, { job: id, index }) {
    const job = findJob(changes, id);
    return isJob(job) ? putStep(changes, job, handBackJob(job, index, changes.now)) : job;
  },
};
