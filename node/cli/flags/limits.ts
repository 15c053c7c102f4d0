import type { QueueLimitsView } from '../../../src/api/views/views.ts';
import type { QueueLimitsRequest } from '../../../src/client/resources/queues-client.ts';
import { expandSizeUnit } from '../../../src/base/units.ts';
import { formatCount, formatSize } from '../../client/format.ts';

/** The limits of queues and projects, as flags and as text. */

export function limitsOf(
  running: number | 'none' | undefined,
  cpu: number | 'none' | undefined,
  memory: string | undefined,
): QueueLimitsRequest | null {
  const limits: QueueLimitsRequest = {
    ...(running === undefined ? {} : { running: liftedByNone(running) }),
    ...(cpu === undefined ? {} : { cpu: liftedByNone(cpu) }),
    ...(memory === undefined ? {} : { memory: liftedByNone(expandSizeUnit(memory)) }),
  };
  return Object.keys(limits).length === 0 ? null : limits;
}

export function liftedByNone<Value>(value: Value | 'none'): Value | null {
  return value === 'none' ? null : value;
}

export function formatLimits({ running, cpu, memory }: QueueLimitsView): string {
  const parts = [
    running === null ? '' : formatCount(running, 'job'),
    cpu === null ? '' : formatCount(cpu, 'processor'),
    memory === null ? '' : formatSize(memory),
  ];
  return parts.filter((text) => text !== '').join(', ');
}

export function formatShare(share: number): string {
  return `${(100 * share).toFixed(1)}%`;
}
