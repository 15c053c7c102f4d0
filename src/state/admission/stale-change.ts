import { type Refusal, refuse } from '../../base/refusal.ts';

/**
 * Refuses a change that is based on other settings than the current ones.
 * @param subject the owner of the settings, such as `the pool ci`
 * @param index the log index of the current settings, or undefined if there are none
 * @param ifIndex the index that the caller has read, 0 if it found no settings, or undefined for an unconditional
 *   change
 */
export function refuseStaleChange(
  subject: string,
  index: number | undefined,
  ifIndex: number | undefined,
): Refusal | null {
  if (ifIndex === undefined || ifIndex === (index ?? 0)) return null;
  return refuse(
    'conflict',
    `${subject} ${ifIndex === 0 ? 'exists already' : 'has changed since it was read'}`,
    'ifIndex',
  );
}
