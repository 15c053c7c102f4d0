import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Resources } from '../../resources/resources.ts';

/** What a worker says about its machine. */
interface WorkerOffer {
  readonly total: Resources;
  readonly labels: Readonly<Record<string, string>>;
  readonly lostAfterMs?: number;
}

/** Refuses what no machine has. Such values would distort all shares, or fill the memory of the members. */
export function refuseOffer({ total, labels, lostAfterMs = 0 }: WorkerOffer): Refusal | null {
  const custom = Object.entries(total.custom);
  const amounts = [
    ['processors', total.cpuMilli / 1000, 'workerUnits'],
    ['GPUs', total.gpu, 'workerUnits'],
    ['bytes of memory', total.memoryBytes, 'workerMemoryBytes'],
    ['bytes of disk', total.diskBytes, 'workerDiskBytes'],
    [
      'units of a custom resource',
      custom.reduce((most, [, milli]) => Math.max(most, milli / 1000), 0),
      'workerCustomUnits',
    ],
    ['characters of labels and names of resources', lengthOf(labels) + lengthOf(total.custom), 'workerOfferLength'],
    ['milliseconds until it counts as lost', lostAfterMs, 'lostWorkerKeptMs'],
  ] as const;
  for (const [what, amount, limit] of amounts) {
    if (amount <= LIMITS[limit]) continue;
    return refuse('tooLarge', `the worker has ${amount} ${what}; the maximum is ${LIMITS[limit]} (${limit})`);
  }
  return null;
}

function lengthOf(record: Readonly<Record<string, string | number>>): number {
  return Object.entries(record).reduce((sum, [name, value]) => sum + name.length + String(value).length + 1, 0);
}
