import type { QueueLimitsView } from '../../../src/api/views/views.ts';
import { formatCount, formatSize } from '../../../src/api/wording/format.ts';
import { expandSizeUnit } from '../../../src/base/units.ts';
import type { QueueLimitsRequest } from '../../../src/client/resources/scheduling-clients.ts';
import { omitUndefined } from './flag-values.ts';

/** The limits of queues and projects, as flags and as text. */

export function limitsOf(
  running: number | 'none' | undefined,
  cpu: number | 'none' | undefined,
  memory: string | undefined,
): QueueLimitsRequest | undefined {
  const limits = omitUndefined({ running: limitOf(running), cpu: limitOf(cpu), memory: sizeLimitOf(memory) });
  return Object.keys(limits).length === 0 ? undefined : limits;
}

/** In a request, null removes a limit. */
export function limitOf<Value>(value: Value | 'none'): Value | null {
  return value === 'none' ? null : value;
}

export function sizeLimitOf(size: string | undefined): string | null | undefined {
  return size === undefined ? undefined : limitOf(expandSizeUnit(size));
}

export function formatLimits({ running, cpu, memory }: QueueLimitsView): string {
  const parts = [
    running === null ? '' : formatCount(running, 'job'),
    cpu === null ? '' : formatCount(cpu, 'CPU'),
    memory === null ? '' : formatSize(memory),
  ];
  return parts.filter((text) => text !== '').join(', ');
}
