import type { Job } from './job.ts';

/** The variable with which a job chooses the modification time of its input files: `start` or `fixed`. */
export const INPUT_TIME_VARIABLE = 'QUORATE_INPUT_TIME';

/** Python compares whole seconds, and would miss an edit that the job makes in the second of its inputs. */
const BEFORE_START_MS = 1000;

/** Returns whether a job insists on input files that have the time of its start. */
export function asksForStartTime({ inputs, env }: Job['spec']): boolean {
  return inputs !== undefined && env?.[INPUT_TIME_VARIABLE] === 'start';
}

/**
 * Returns whether the input files of a job get the time of its start instead of the fixed one. Caches and images bring
 * earlier results, which a tool takes for current if its sources are older or have the same time as before. Actions of
 * Bazel, the shared jobs, declare all that they read.
 */
export function getsStartTime({ spec, shared }: Pick<Job, 'spec' | 'shared'>): boolean {
  if (asksForStartTime(spec)) return true;
  if (spec.inputs === undefined || shared !== undefined || spec.env?.[INPUT_TIME_VARIABLE] === 'fixed') return false;
  return spec.image !== undefined || (spec.caches ?? []).some(({ mode }) => mode !== 'write');
}

/** Returns the time that stands for the start of a job, in milliseconds since the epoch. */
export function startTimeOfInputs({ caches = [] }: Job['spec'], now: number): number {
  // These caches may have results of the last second, which must be older than the inputs.
  const keepsTimes = caches.some(({ keepTimes, mode }) => keepTimes === true || mode === 'resident');
  return keepsTimes ? now : now - BEFORE_START_MS;
}
