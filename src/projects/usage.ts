import { LIMITS } from '../base/limits.ts';
import type { Timestamp } from '../base/time.ts';
import type { EndedAttempt } from '../jobs/job.ts';
import type { Resources } from '../resources/resources.ts';

/** What ended attempts have requested and used, multiplied by the time for which they ran. */
export interface UsageAmounts {
  readonly requestedCpuSeconds: number;
  readonly usedCpuSeconds: number;
  readonly requestedMemoryByteSeconds: number;
  /** An attempt counts as if it had used its peak all the time. */
  readonly peakMemoryByteSeconds: number;
}

/** The usage of one project, without the projects below it. An attempt counts for the month in which it ends. */
export interface ProjectUsage {
  /** The latest month with an attempt: see `monthOf`. */
  readonly month: number;
  readonly ofMonth: UsageAmounts;
  readonly ofMonthBefore: UsageAmounts;
  readonly total: UsageAmounts;
}

export const NO_USAGE: UsageAmounts = {
  requestedCpuSeconds: 0,
  usedCpuSeconds: 0,
  requestedMemoryByteSeconds: 0,
  peakMemoryByteSeconds: 0,
};

/** The key of the record that counts all projects for which `projectUsageRecords` leaves no room. */
export const OTHER_PROJECTS = '';

export function addUsage(a: UsageAmounts, b: UsageAmounts): UsageAmounts {
  return {
    requestedCpuSeconds: a.requestedCpuSeconds + b.requestedCpuSeconds,
    usedCpuSeconds: a.usedCpuSeconds + b.usedCpuSeconds,
    requestedMemoryByteSeconds: a.requestedMemoryByteSeconds + b.requestedMemoryByteSeconds,
    peakMemoryByteSeconds: a.peakMemoryByteSeconds + b.peakMemoryByteSeconds,
  };
}

/** @param demand what the attempt has requested */
export function usageOfAttempt({ startedAt, endedAt, usage }: EndedAttempt, demand: Resources): UsageAmounts {
  const seconds = Math.max(0, endedAt - (startedAt ?? endedAt)) / 1000;
  return {
    requestedCpuSeconds: (demand.cpuMilli / 1000) * seconds,
    usedCpuSeconds: usage === null ? 0 : (usage.cpuUserMs + usage.cpuSystemMs) / 1000,
    requestedMemoryByteSeconds: demand.memoryBytes * seconds,
    peakMemoryByteSeconds: Math.max(usage?.memoryPeakBytes ?? 0, usage?.maxRssBytes ?? 0) * seconds,
  };
}

/** Returns the number of whole calendar months, in UTC, from the beginning of 1970. */
export function monthOf(at: Timestamp): number {
  const date = new Date(at);
  return (date.getUTCFullYear() - 1970) * 12 + date.getUTCMonth();
}

export function startOfMonth(month: number): Timestamp {
  return Date.UTC(1970, month);
}

export function usageInMonth({ month, ofMonth, ofMonthBefore }: ProjectUsage, wanted: number): UsageAmounts {
  if (wanted === month) return ofMonth;
  return wanted === month - 1 ? ofMonthBefore : NO_USAGE;
}

export function withMoreUsage(known: ProjectUsage | undefined, more: UsageAmounts, now: Timestamp): ProjectUsage {
  if (known === undefined) return { month: monthOf(now), ofMonth: more, ofMonthBefore: NO_USAGE, total: more };
  // The clock of the cluster may have been set back into the month before.
  const month = Math.max(monthOf(now), known.month - 1);
  const total = addUsage(known.total, more);
  if (month < known.month) return { ...known, ofMonthBefore: addUsage(known.ofMonthBefore, more), total };
  const ofMonth = addUsage(usageInMonth(known, month), more);
  return { month, ofMonth, ofMonthBefore: usageInMonth(known, month - 1), total };
}

export function expiryOfUsage({ month }: ProjectUsage): Timestamp {
  return startOfMonth(month + 1 + LIMITS.projectUsageMonths);
}
