import { z } from 'zod';
import { FINAL_STATES } from '../../jobs/job.ts';
import { countsByState, jobTotals, oldestQueued } from '../../state/tables/queries.ts';
import type { ClusterState } from '../../state/tables/state.ts';
import { count, time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';

export const statsView = z
  .object({
    jobs: z
      .object({ waiting: count, queued: count, assigned: count, running: count })
      .describe('The number of jobs that are not final, by state.'),
    totals: z
      .object({
        submitted: count.describe('Submitted jobs. A manual retry counts as another submission.'),
        started: count.describe('Attempts that were assigned to a runner.'),
        ended: z.record(z.enum(FINAL_STATES), count),
      })
      .describe('Counters since the cluster was created.'),
    oldestQueued: z
      .object({
        id: z.string(),
        name: z.string().nullable(),
        queue: z.string(),
        project: z.string(),
        submittedAt: time,
      })
      .nullable()
      .describe('The queued job that was submitted first.'),
    index: z.int(),
  })
  .meta({ id: 'Stats' });
/** Job statistics of the whole cluster. They are maintained incrementally, not counted for each request. */
export type StatsView = Wire<typeof statsView>;

/** @param appliedIndex the log index of the state */
export function toStatsView(state: ClusterState, appliedIndex: number): StatsView {
  const { started, ended } = jobTotals(state);
  const oldest = oldestQueued(state);
  return {
    jobs: { ...countsByState(state) },
    totals: { submitted: state.cluster?.submissions ?? 0, started, ended },
    oldestQueued:
      oldest === null
        ? null
        : {
            id: oldest.id,
            name: oldest.spec.name ?? null,
            queue: oldest.plan.queue,
            project: oldest.plan.project,
            submittedAt: new Date(oldest.submittedAt).toISOString(),
          },
    index: appliedIndex,
  };
}
