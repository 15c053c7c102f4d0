import type { Job } from './job.ts';

// A job that ends an attempt normally returns its resource group, and waits for it again. The trigger job of a pipeline
// must not, because it takes the group for the jobs of its child, which go on if its own machine is lost. For the
// same reason, the cancellation of its group reaches it only after the other jobs there have stopped.

/** The label with which a job asks to keep its resource group from its first turn until it is final. */
export const KEEPS_RESOURCE_GROUP_LABEL = 'quorate.keeps-resource-group';

/** Whether such a job has its resource group, although it has no attempt or is about to end one. */
export function hasKeptResourceGroup(job: Job): boolean {
  if (job.keepsResourceGroup !== true) return false;
  return job.state === 'assigned' || job.state === 'running' || (job.state === 'waiting' && job.why === 'backoff');
}
