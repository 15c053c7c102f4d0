import type { Timestamp } from '../base/time.ts';
import { amountOf, type Resources } from '../resources/resources.ts';
import type { Machine } from './machine.ts';

/** The time since the engine has accepted it. */
export function ageOf({ acceptedAt }: Machine, now: Timestamp): number {
  return Math.max(0, now - (acceptedAt ?? now));
}

/** The largest part of one resource of a machine that a job requests. */
export function shareOf(demand: Resources, total: Resources): number {
  const part = (wanted: number, of: number): number => (of > 0 ? Math.min(1, wanted / of) : 0);
  return Math.max(
    ...(['cpuMilli', 'memoryBytes', 'gpu', 'diskBytes'] as const).map((name) => part(demand[name], total[name])),
    ...Object.entries(demand.custom).map(([name, wanted]) => part(wanted, amountOf(total.custom, name))),
  );
}
