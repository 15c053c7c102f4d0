import { asksForStartTime, INPUT_TIME_VARIABLE } from '../../../src/jobs/input-time.ts';
import type { Job } from '../../../src/jobs/job.ts';

/**
 * The modification time of a job's input files.
 * - `fixed`: the same in every job, which lets jobs share files.
 * - `start`: when the inputs have been written.
 * - `afterCaches`: after the caches are restored, which may have results that another job has made meanwhile.
 */
export type InputTime = 'fixed' | 'start' | 'afterCaches';

/**
 * Caches and images bring earlier results, which a tool takes for current if its sources are older than those, or have
 * the same time as before. So jobs that have either get a new time, as the files of a clone do.
 */
export function chooseInputTime({ spec, shared }: Pick<Job, 'spec' | 'shared'>): InputTime {
  if (spec.inputs === undefined || spec.env?.[INPUT_TIME_VARIABLE] === 'fixed') return 'fixed';
  if (spec.caches?.some(({ mode }) => mode !== 'write') === true) return 'afterCaches';
  // Actions of Bazel, the shared jobs, declare all that they read.
  const hasEarlierResults = spec.image !== undefined && shared === undefined;
  return hasEarlierResults || asksForStartTime(spec) ? 'start' : 'fixed';
}
