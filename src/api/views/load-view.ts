import { z } from 'zod';
import { allows, allowsIn, type Rights } from '../../access/grants.ts';
import { type ClusterState, oldestQueued, queueSettingsOf } from '../../state/index.ts';
import { count, time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { toTime } from './job-view.ts';
import { RUNNER_CONDITIONS, runnerSummary, type RunnerSummary, toRunnerSummary } from './runner-summary.ts';

/** The maximum length of the lists in the view. */
const EXAMPLES = 8;

const cpu = z.number().describe('The number of processors that running jobs have requested.');

export const loadView = z.object({
  running: count.describe('The number of attempts that are assigned or running.'),
  queued: count.describe('The number of jobs that wait for a runner.'),
  cpu,
  oldestQueued: z.object({ id: z.string(), name: z.string().nullable(), submittedAt: time }).nullable(),
  pausedQueues: z
    .array(z.object({ name: z.string(), queued: count }))
    .describe(`The paused queues with the most queued jobs, at most ${EXAMPLES}.`),
  runners: z
    .object({
      counts: z.record(z.enum(RUNNER_CONDITIONS), count),
      cpu: z.number().describe('The number of processors of the runners that are not lost.'),
      busiest: z
        .array(runnerSummary)
        .describe(`The ${EXAMPLES} runners that have the largest share of their processors in use.`),
    })
    .nullable()
    .describe('A summary of the runners, or null if the caller lacks the scope `runners:read`.'),
});
export type LoadView = Wire<typeof loadView>;

const series = z.array(z.number().nullable());

export const loadHistoryView = z.object({
  start: time.describe('When the first step begins. The last step contains the current time.'),
  stepMs: count,
  running: series.describe(
    'The number of attempts that were assigned or running. Like every series, it has one value for each step: the mean, or null if that is unknown.',
  ),
  queued: series,
  cpu: series.describe('The number of processors that running jobs have requested.'),
  cpuTotal: series
    .nullable()
    .describe('The number of processors of all runners, or null if the caller lacks the scope `runners:read`.'),
  finished: series.describe('The number of jobs that became final, in any state.'),
  failed: series.describe('The number of finished jobs that neither succeeded nor were cancelled.'),
  pools: z
    .array(z.object({ name: z.string(), machines: series }))
    .describe('The pools that had machines in the period, sorted by name.'),
});
export type LoadHistoryView = Wire<typeof loadHistoryView>;

/** The load of one project in one queue. */
export interface LaneLoad {
  readonly queue: string;
  readonly project: string;
  readonly running: number;
  readonly queued: number;
  readonly cpuMilli: number;
}

/**
 * Yields the load of each project in each queue. It reads counters, so its cost does not grow with the number of jobs.
 */
export function* laneLoads(state: ClusterState): Generator<LaneLoad> {
  for (const [queue, { projects }] of state.use.queues) {
    for (const [project, { use }] of projects) {
      const queued = state.queue.sizeOfLane(queue, project);
      yield { queue, project, running: use.running, queued, cpuMilli: use.taken.cpuMilli };
    }
  }
}

export function toLoadView(state: ClusterState, rights: Rights): LoadView {
  const sees = (project: string): boolean => allowsIn(rights, 'jobs:read', project);
  const paused = new Map<string, number>();
  let running = 0;
  let queued = 0;
  let cpuMilli = 0;
  for (const lane of laneLoads(state).filter(({ project }) => sees(project))) {
    running += lane.running;
    queued += lane.queued;
    cpuMilli += lane.cpuMilli;
    if (lane.queued > 0 && queueSettingsOf(state, lane.queue).state === 'paused') {
      paused.set(lane.queue, (paused.get(lane.queue) ?? 0) + lane.queued);
    }
  }
  const oldest = oldestQueued(state, sees);
  const fullest = [...paused].sort(([, a], [, b]) => b - a).slice(0, EXAMPLES);
  return {
    running,
    queued,
    cpu: cpuMilli / 1000,
    oldestQueued: oldest && { id: oldest.id, name: oldest.spec.name ?? null, submittedAt: toTime(oldest.submittedAt) },
    pausedQueues: fullest.map(([name, size]) => ({ name, queued: size })),
    runners: allows(rights.scopes, 'runners:read') ? runnersOf(state) : null,
  };
}

function runnersOf(state: ClusterState): LoadView['runners'] {
  const all = Array.from(state.runners.values(), (runner) => toRunnerSummary(state, runner));
  const counts = { busy: 0, idle: 0, draining: 0, stopped: 0, paused: 0, lost: 0 };
  for (const { condition } of all) counts[condition] += 1;
  const present = all.filter(({ condition }) => condition !== 'lost');
  const shareOf = (runner: RunnerSummary): number => (runner.cpu > 0 ? runner.cpuUsed / runner.cpu : 0);
  return {
    counts,
    cpu: present.reduce((sum, runner) => sum + runner.cpu, 0),
    busiest: present.sort((a, b) => shareOf(b) - shareOf(a) || b.jobs - a.jobs).slice(0, EXAMPLES),
  };
}
