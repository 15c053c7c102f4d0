import { z } from 'zod';
import type { Group } from '../../jobs/group.ts';
import { JOB_STATES } from '../../jobs/job.ts';
import { count, time } from '../fields/fields.ts';
import { toTime } from './job-view.ts';
import type { Wire } from '../fields/wire.ts';

export const groupLeaseView = z
  .object({
    durationMs: z.int(),
    state: z
      .enum(['held', 'released', 'expired'])
      .describe(
        'The state of the lease. `released` means that the group has finished or was cancelled, and needs no more renewals.',
      ),
  })
  .meta({ id: 'GroupLease' });
export type GroupLeaseView = Wire<typeof groupLeaseView>;

export const groupView = z
  .object({
    id: z.string(),
    name: z.string().nullable(),
    project: z.string(),
    labels: z.record(z.string(), z.string()),
    state: z.enum(['open', 'closed', 'finished']),
    maxRunning: z.int().nullable(),
    failFast: z.boolean(),
    counts: z.record(z.enum(JOB_STATES), count).describe('The number of jobs of the group in each state.'),
    createdBy: z.string(),
    createdAt: time,
    finishedAt: time.nullable(),
    cancelledBy: z
      .string()
      .nullable()
      .describe('Who or what cancelled the jobs of the group; null if the group was not cancelled.'),
    lease: groupLeaseView.optional().describe('The lease of the group. Absent if the group was created without one.'),
    index: z.int(),
  })
  .meta({ id: 'Group' });
export type GroupView = Wire<typeof groupView>;

export function toGroupView(group: Group): GroupView {
  const { id, name, project, labels, state, maxRunning, onFailure, counts, createdBy, cancelled, index } = group;
  return {
    id,
    name,
    project,
    labels,
    state,
    maxRunning,
    failFast: onFailure === 'cancel',
    counts,
    createdBy,
    createdAt: toTime(group.createdAt),
    finishedAt: group.state === 'finished' ? toTime(group.finishedAt) : null,
    cancelledBy: cancelled?.by ?? null,
    ...(group.lease && { lease: group.lease satisfies GroupLeaseView }),
    index,
  };
}
