import { z } from 'zod';
import type { HostedRunner } from '../../matching/hosted-runner.ts';
import { declaredBy } from '../../matching/pool-fit.ts';
import type { WorkerRunner } from '../../matching/worker.ts';
import {
  type Capacity,
  type ClusterState,
  freeOf,
  jobsOnRunner,
  type PlatformCapacity,
  type RunnerRecord,
} from '../../state/index.ts';
import { count, time } from '../fields/fields.ts';
import { toTime } from './job-view.ts';
import { resourcesView, toResourcesView } from './resources-view.ts';
import type { Wire } from '../fields/wire.ts';

export const runnerView = z
  .object({
    id: z.string(),
    incarnation: z.string(),
    total: resourcesView,
    free: resourcesView,
    labels: z.record(z.string(), z.string()),
    state: z.enum(['ready', 'draining', 'lost']),
    paused: z
      .object({ since: time, reason: z.string() })
      .optional()
      .describe(
        'Present while the runner is paused: its machine could not start a job or store its files, so it gets no jobs until a self-test succeeds.',
      ),
    stopped: z
      .object({ since: time })
      .optional()
      .describe('Present from a planned stop of the runner until its node starts it again. It gets no jobs meanwhile.'),
    hosted: z
      .object({ name: z.string(), token: z.string(), maxJobs: count, resources: z.enum(['counted', 'uncounted']) })
      .optional()
      .describe(
        'Present for a hosted runner, which is not a member of the cluster and polls any node for jobs with this token. If `resources` is `uncounted`, the runner manages its capacity itself, and `total` is zero.',
      ),
    worker: z
      .object({
        name: z.string(),
        pool: z.string(),
        projects: z
          .exactOptional(z.array(z.string()))
          .describe('The projects whose jobs the worker runs. Absent means all.'),
        token: z
          .exactOptional(z.string())
          .describe(
            "The id of the pool's token with which the worker registered. Absent if its machine had its own token.",
          ),
        machine: z.exactOptional(z.string()).describe('The machine of the worker, if it belongs to a managed pool.'),
        endsAt: z.exactOptional(time).describe('When the machine of the worker ends, if that is known.'),
        jobsLeft: z
          .exactOptional(count)
          .describe('The number of jobs that a worker with `--max-jobs` may still run, including its current ones.'),
      })
      .optional()
      .describe('Present for a worker, which is not a member of the cluster.'),
    running: z.array(z.string()).describe('The ids of the jobs that are assigned to the runner or running on it.'),
    load: z
      .object({ load1: z.number(), memoryFree: z.number(), diskFree: z.number() })
      .nullable()
      .describe('The load that the machine last reported; null if there is no recent report.'),
  })
  .meta({ id: 'Runner' });
export type RunnerView = Wire<typeof runnerView>;

/** @param load what the machine last reported by gossip; null when there is no recent report */
export function toRunnerView(state: ClusterState, runner: RunnerRecord, load: RunnerView['load']): RunnerView {
  return {
    id: runner.id,
    incarnation: runner.incarnation,
    total: toResourcesView(runner.total),
    free: toResourcesView(runner.hosted?.resources === 'uncounted' ? runner.total : freeOf(state, runner.id)),
    labels: runner.labels,
    state: runner.state,
    ...(runner.paused && { paused: { since: toTime(runner.paused.since), reason: runner.paused.reason } }),
    ...(runner.stopped && { stopped: { since: toTime(runner.stopped.since) } }),
    ...(runner.hosted && { hosted: toHostedView(runner.hosted) }),
    ...(runner.worker && { worker: toWorkerView(runner.worker) }),
    running: [...jobsOnRunner(state, runner.id)].toSorted(),
    load,
  };
}

function toWorkerView({ endsAt, lostAt: _, drainedByPool: __, ...rest }: WorkerRunner): RunnerView['worker'] {
  return { ...rest, ...(endsAt !== undefined && { endsAt: toTime(endsAt) }) };
}

function toHostedView({ name, token, maxJobs, resources }: HostedRunner): RunnerView['hosted'] {
  return { name, token, maxJobs, resources };
}

export const platformView = z.object({
  os: z.string(),
  arch: z.string(),
  runners: z.int().describe('The number of ready runners that could run the job.'),
  jobs: z
    .int()
    .describe('How many such jobs these runners and the machines in `pools` can run at once when they are idle.'),
  devices: z
    .exactOptional(z.array(runnerView.shape.labels))
    .describe('For a job with custom resources: the labels of each such device of these runners.'),
  contended: z
    .exactOptional(z.boolean())
    .describe(
      'For a job with custom resources: whether a job outside its group, with at least its priority, waits for them.',
    ),
  pools: z
    .exactOptional(
      z.array(
        z.object({
          name: z.string(),
          machines: z
            .int()
            .describe('How many machines the pool can add to the ready runners, including those that are starting.'),
          labels: runnerView.shape.labels,
          total: runnerView.shape.total,
        }),
      ),
    )
    .describe(
      'The pools that can add machines for the job. Pools that are paused or backing off count only if nothing else can run it.',
    ),
});
/** How many jobs with one spec can run at once on the machines of one operating system and architecture. */
export type PlatformView = Wire<typeof platformView>;

export const jobCapacityView = z.object({
  platforms: z.array(platformView),
  restarting: z
    .exactOptional(z.array(z.object({ labels: runnerView.shape.labels, total: runnerView.shape.total })))
    .describe(
      'The workers that could run the job and have stopped in the last five minutes. Some may be back already.',
    ),
  needsRestart: z
    .exactOptional(z.literal(true))
    .describe('Set if only those workers could run the job, and no runner in any state, and no pool.'),
});
export type JobCapacityView = Wire<typeof jobCapacityView>;

export function toJobCapacityView({ platforms, restarting, needsRestart }: Capacity): JobCapacityView {
  const workers = restarting.map(({ labels, total }) => ({ labels, total: toResourcesView(total) }));
  return {
    platforms: platforms.map(toPlatformView),
    ...(workers.length > 0 && { restarting: workers }),
    ...(needsRestart && { needsRestart }),
  };
}

function toPlatformView({ pools, ...platform }: PlatformCapacity): PlatformView {
  if (pools === undefined) return platform;
  const views = pools.map(({ pool, machines }) => {
    const { labels, total } = declaredBy(pool);
    return { name: pool.name, machines, labels, total: toResourcesView(total) };
  });
  return { ...platform, pools: views };
}
