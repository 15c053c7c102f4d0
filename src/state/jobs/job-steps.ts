import type { JobId } from '../../base/ids.ts';
import type { Job, UnfinishedJob } from '../../jobs/job.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';

/** How commands apply the steps of src/jobs/lifecycle.ts, which return a job or a refusal, to jobs in the state. */

export function findJob({ state }: ChangeSet, id: JobId): UnfinishedJob | Refusal {
  return state.jobs.get(id) ?? refuse('alreadyFinal', 'the job has already ended, or does not exist');
}

/** @param next what the step returned for `before` */
export function putStep(changes: ChangeSet, before: Job, next: Job | Refusal): CommandResult {
  if (!isJob(next)) return next;
  changes.putJob(before, next);
  return DONE;
}

export function isJob<J extends Job>(job: J | Refusal): job is J {
  return !('code' in job);
}
