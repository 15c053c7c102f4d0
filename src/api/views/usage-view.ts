import { z } from 'zod';
import { isInProject } from '../../projects/project-settings.ts';
import { addUsage, monthOf, NO_USAGE, startOfMonth, usageInMonth } from '../../projects/usage.ts';
import type { ClusterState } from '../../state/index.ts';
import type { Wire } from '../fields/wire.ts';

export const monthlyUsageView = z
  .object({
    month: z.string().describe('The calendar month in UTC, such as `2030-01`.'),
    requestedCpuSeconds: z.number().describe('The processors that attempts have requested, times their run time.'),
    usedCpuSeconds: z.number().describe('The processor time that attempts have used.'),
    requestedMemoryByteSeconds: z.number().describe('The memory that attempts have requested, times their run time.'),
    peakMemoryByteSeconds: z.number().describe('The peak memory of attempts, times their run time.'),
  })
  .meta({ title: 'MonthlyUsage' });
export type MonthlyUsageView = Wire<typeof monthlyUsageView>;

/** Returns the usage of a project and everything below it, in the current month and in the one before. */
export function toUsageViews({ projectUsage, cluster }: ClusterState, project: string): MonthlyUsageView[] {
  const records = [...projectUsage].filter(([name]) => isInProject(name, project));
  const current = monthOf(cluster?.clock ?? 0);
  return [current, current - 1].map((month) => ({
    month: new Date(startOfMonth(month)).toISOString().slice(0, 'YYYY-MM'.length),
    ...records.reduce((sum, [, usage]) => addUsage(sum, usageInMonth(usage, month)), NO_USAGE),
  }));
}
