import type { JobSpec } from './spec.ts';

/** The variable with which a job chooses the modification time of its input files: `start` or `fixed`. */
export const INPUT_TIME_VARIABLE = 'QUORATE_INPUT_TIME';

/** Returns whether a job insists on input files that have the time of its start. That is the safe reading of a typo. */
export function asksForStartTime({ inputs, env }: JobSpec): boolean {
  const value = env?.[INPUT_TIME_VARIABLE] ?? '';
  return inputs !== undefined && value !== '' && value !== 'fixed';
}
