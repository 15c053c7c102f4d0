import type { QueueLimitsView } from '../../../src/api/views/views.ts';
import { formatCount, formatSize } from '../../../src/api/wording/format.ts';
import { expandSizeUnit } from '../../../src/base/units.ts';
import type { QueueLimitsRequest } from '../../../src/client/resources/scheduling-clients.ts';
import { omitUndefined } from './flag-values.ts';

/** Converts the flags that limit the running jobs of a queue or project. Returns undefined if none is given. */
export function limitsOf(
  running: number | 'none' | undefined,
  cpu: number | 'none' | undefined,
  memory: string | undefined,
): QueueLimitsRequest | undefined {
  const limits = omitUndefined({ running: limitOf(running), cpu: limitOf(cpu), memory: sizeLimitOf(memory) });
  return Object.keys(limits).length === 0 ? undefined : limits;
}

/** Converts `none` to null, which removes a limit in a request. */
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
