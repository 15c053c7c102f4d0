import { parseSize } from '../../base/units.ts';
import type { AttemptView, JobView } from '../views/views.ts';

/** Returns the memory that an attempt of a job has requested, in bytes. It is 0 if the job requests none. */
export function requestedMemoryOf({ spec }: Pick<JobView, 'spec'>, { raisedMemoryBytes }: AttemptView): number {
  return raisedMemoryBytes ?? parseSize(spec.resources?.memory ?? 0);
}
