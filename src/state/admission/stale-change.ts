import { type Refusal, refuse } from '../../base/refusal.ts';

/**
 * Refuses a change that is based on other settings than the current ones.
 * @param subject such as `the pool ci`
 * @param index of its settings; undefined if it has none
 * @param ifIndex the index that the caller has read, or 0 for none; undefined if the change is unconditional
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
