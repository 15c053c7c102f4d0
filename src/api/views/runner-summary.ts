import { z } from 'zod';
import { POOL_LABEL } from '../../matching/worker.ts';
import { type ClusterState, freeOf, jobsOnRunner, type RunnerRecord } from '../../state/index.ts';
import { count } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { runnerName } from '../../base/object-names.ts';

export const RUNNER_CONDITIONS = ['busy', 'idle', 'draining', 'stopped', 'paused', 'lost'] as const;
export type RunnerCondition = (typeof RUNNER_CONDITIONS)[number];

export const runnerSummary = z.object({
  id: z.string(),
  name: z
    .string()
    .nullable()
    .describe('The name of the runner, or null if it has none. For a member, this is its label `host`.'),
  pool: z.string().nullable().describe('The label `pool` of the runner, or null if it has none.'),
  condition: z
    .enum(RUNNER_CONDITIONS)
    .describe(
      'The condition of the runner; if several apply, the last in this list. Only `busy` and `idle` runners get jobs.',
    ),
  jobs: count,
  cpu: z.number(),
  cpuUsed: z.number().describe('The number of processors that the jobs of the runner have requested.'),
  memory: z.number().describe('The total memory of the runner, in bytes.'),
  memoryUsed: z.number(),
});
export type RunnerSummary = Wire<typeof runnerSummary>;

export function toRunnerSummary(state: ClusterState, runner: RunnerRecord): RunnerSummary {
  const { id, total, labels, hosted } = runner;
  const jobs = jobsOnRunner(state, id).size;
  const free = jobs === 0 || hosted?.resources === 'uncounted' ? total : freeOf(state, id);
  return {
    id,
    name: runnerName(runner),
    pool: labels[POOL_LABEL] ?? null,
    condition: unavailableCondition(runner) ?? (jobs === 0 ? 'idle' : 'busy'),
    jobs,
    cpu: total.cpuMilli / 1000,
    cpuUsed: (total.cpuMilli - free.cpuMilli) / 1000,
    memory: total.memoryBytes,
    memoryUsed: total.memoryBytes - free.memoryBytes,
  };
}

/** Returns the condition that keeps jobs from a runner, or null if it can get jobs. */
function unavailableCondition({ state, paused, stopped }: RunnerRecord): RunnerCondition | null {
  if (state === 'lost') return 'lost';
  if (paused !== undefined) return 'paused';
  if (stopped !== undefined) return 'stopped';
  return state === 'draining' ? 'draining' : null;
}
