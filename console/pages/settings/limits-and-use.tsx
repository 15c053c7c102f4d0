import type { VNode } from 'preact';
import type { QueueLimitsView } from '../../../src/api/views/queue-view.ts';
import { formatNumber } from '../../../src/api/wording/format.ts';
import { exactSize, expandSizeUnit } from '../../../src/base/units.ts';
import type { QueueLimitsRequest } from '../../../src/client/resources/scheduling-clients.ts';
import { Meter } from '../../ui/page.tsx';
import { defined, type GivenSettings, parseNumberField, type FormSetting } from './setting.ts';

// This file converts the limits of queues and projects between forms and requests, and shows how much of them is used.

export const NO_LIMITS: QueueLimitsView = { running: null, cpu: null, memory: null };

/** Returns the form fields for the limits on running jobs, CPUs and memory. `prefix` precedes each flag's name. */
export function limitSettings(prefix: string, { running, cpu, memory }: QueueLimitsView): FormSetting[] {
  return [
    limitSetting(`${prefix}max-running`, 'Maximum running jobs', running),
    limitSetting(`${prefix}max-cpu`, 'Maximum CPUs', cpu),
    limitSetting(`${prefix}max-memory`, 'Maximum memory', exactSize(memory)),
  ];
}

/** Reads the fields of `limitSettings` from a submitted form, as the limits of a request. */
export function readLimitFields(prefix: string, given: GivenSettings): QueueLimitsRequest {
  return defined({
    running: readNumberLimit(given[`${prefix}max-running`]),
    cpu: readNumberLimit(given[`${prefix}max-cpu`]),
    memory: readSizeLimit(given[`${prefix}max-memory`]),
  });
}

export function readNumberLimit(text: string | undefined): number | null | undefined {
  return text === 'none' ? null : parseNumberField(text);
}

export function readSizeLimit(text: string | undefined): string | null | undefined {
  if (text === undefined) return undefined;
  return text === 'none' ? null : expandSizeUnit(text);
}

export function limitSetting(flag: string, title: string, value: number | string | null): FormSetting {
  return { flag, title, value: String(value ?? ''), placeholder: 'no limit', whenEmpty: 'none' };
}

interface UseProps {
  readonly used: number;
  readonly limit: number | null;
  readonly format?: (amount: number) => string;
}

/** Shows an amount, and how much of its limit that is. */
export function UsageMeter({ used, limit, format = formatNumber }: UseProps): VNode {
  if (limit === null) return <span class={used === 0 ? 'muted' : undefined}>{format(used)}</span>;
  return <Meter used={used} total={limit} text={`${format(used)} of ${format(limit)}`} />;
}
