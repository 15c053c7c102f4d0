import type { JobSpec } from './spec.ts';

/** The variable with which a job chooses the modification time of its input files: `start` or `fixed`. */
export const INPUT_TIME_VARIABLE = 'QUORATE_INPUT_TIME';

/** Returns whether a job insists on input files that have the time of its start. */
export function asksForStartTime({ inputs, env }: JobSpec): boolean {
  return inputs !== undefined && env?.[INPUT_TIME_VARIABLE] === 'start';
}
