import { depthOf } from '../../../src/jobs/nesting.ts';
import type { ChangeEvent } from '../../../src/state/apply.ts';

/**
 * Whether the scheduler may be able to place more jobs after this event: a job was queued, or capacity became free.
 */
export function affectsPlacement(event: ChangeEvent): boolean {
  if (event.kind === 'runner' || event.kind === 'queue' || event.kind === 'project') return true;
  if (event.kind !== 'job') return false;
  const { job, before, claim } = event;
  if (job.state === 'queued' || claim === 'over') return true;
  if (job.state === 'assigned' || job.state === 'running') return false;
  // It may borrow a permit, or make a job lend.
  if (depthOf(job) > 0) return true;
  // The job used capacity, or capacity may have been reserved for it.
  return before === 'assigned' || before === 'running' || before === 'queued';
}
