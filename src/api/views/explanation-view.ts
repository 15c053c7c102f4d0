import { z } from 'zod';
import type { Timestamp } from '../../base/time.ts';
import { FINAL_STATES, isFinal, type Job, JOB_STATES } from '../../jobs/job.ts';
import { PROBLEM_KINDS } from '../../pools/pool.ts';
import { explainJobState, PLAIN_OBSTACLES, POOL_OUTLOOKS, type PoolExplanation } from '../../scheduling/index.ts';
import type { ClusterState } from '../../state/index.ts';
import { count, time } from '../fields/fields.ts';
import { toTime, waitView } from './job-view.ts';
import { reuseField, reuseFieldOf } from './reuse-view.ts';
import type { Wire } from '../fields/wire.ts';

const runners = count.describe(
  'The number of runners that this reason excludes. A runner may be counted for several reasons.',
);

const reason = z.union([
  z.object({
    kind: z
      .enum(['lost', 'draining', 'executor', 'attempts', 'parents'])
      .describe(
        'Why the runners are excluded. `draining`: they are drained or paused. `executor`: they are hosted runners, which run only jobs with a constraint on the label `executor`. `parents`: they are full of jobs that may be waiting for their unfinished children.',
      ),
    runners,
  }),
  z.object({ kind: z.literal('paused'), queue: z.string(), runners }),
  z.object({
    kind: z.literal('limit'),
    of: z
      .enum(['queue', 'project'])
      .describe('Whether the limit applies to the whole queue, or to the project within the queue.'),
    name: z.string(),
    queues: z
      .exactOptional(z.literal('all'))
      .describe("Present if the limit is a project's, and applies to its jobs in all queues together."),
    runners,
    limit: z.enum(['running', 'cpuMilli', 'memoryBytes']),
    wanted: z.number(),
    used: z.number(),
    most: z.number(),
  }),
  z.object({ kind: z.literal('constraint'), constraint: z.string(), runners }),
  z.object({
    kind: z.literal('resource'),
    resource: z.string().describe('The name of the resource, which includes the unit except for custom resources.'),
    wanted: z.number(),
    mostFree: z.number().describe('The largest free amount on any ready runner.'),
    mostTotal: z.number().describe('The largest total amount on any ready runner.'),
    runners,
  }),
]);

const obstacle = z.union([
  z.object({ kind: z.enum(PLAIN_OBSTACLES), runners: count }),
  z.object({ kind: z.literal('constraint'), constraint: z.string(), runners: count }),
  z.object({
    kind: z.enum(['size', 'room']),
    resource: z.string(),
    wanted: z.number(),
    most: z.number().describe('The largest total (`size`) or free amount (`room`) among these runners.'),
    condition: z
      .exactOptional(z.string())
      .describe('The condition on the devices that the amounts count, such as `with abi == x86`. Absent if all count.'),
    runners: count,
  }),
]);

const preempted = z
  .object({ times: count, most: count })
  .describe('How often the job was preempted (`times`), and how often it may be (`most`).');

const deadlock = z
  .exactOptional(z.string())
  .describe(
    'Why the job cannot start while other jobs wait for their nested jobs: they hold something that cannot be lent.',
  );

const poolOutlook = z.object({
  name: z.string(),
  outlook: z
    .enum(POOL_OUTLOOKS)
    .describe(
      "Why the pool requests no further machine for the job. `held`: a pause or a limit holds the job back. `unmanaged`: no live member has the pool's engine. `full`: the pool has reached its `max`. `notNeeded`: there is or will be room elsewhere. `open`: the pool grows as far as such jobs need.",
    ),
  reason: z.exactOptional(z.string()).describe('Why the machines of the pool are unsuitable for the job.'),
  starting: z
    .exactOptional(z.object({ machines: count, since: time, message: z.exactOptional(z.string()) }))
    .describe(
      "The number of the pool's machines that have not joined yet, with the time and the engine's message for the oldest of them.",
    ),
  problem: z.exactOptional(z.object({ kind: z.enum(PROBLEM_KINDS), message: z.string(), since: time, retryAt: time })),
});

const queued = z.object({
  state: z.literal('queued'),
  reuse: reuseField,
  deadlock,
  ahead: count.describe(
    'The number of jobs that certainly run before this one: those of higher priority, and older ones of its queue and project, or of its build while builds take turns.',
  ),
  runners: count,
  able: count.describe(
    'The number of runners that could run the job if they were idle. If 0, it cannot start on any known runner.',
  ),
  fitting: count.describe('The number of runners that have room for the job now.'),
  reasons: z.array(reason),
  obstacles: z
    .exactOptional(z.array(obstacle))
    .describe(
      'Why runners cannot accept the job now. Each runner is counted once, for its most lasting obstacle. The runners of the last entry are closest to starting the job. Absent before version 0.4.0.',
    ),
  workers: z
    .exactOptional(
      z.object({
        otherProjects: count.describe('The number of workers whose pools do not serve the project of the job.'),
        endingSoon: count.describe('The number of workers that end before the job would reach its timeout.'),
        precaution: z
          .exactOptional(count)
          .describe(
            'The number of workers that are avoided because this job, or one that runs there, is suspected of having ended earlier machines. Absent means 0.',
          ),
      }),
    )
    .describe(
      'The numbers of ready workers that are excluded for reasons other than those in `reasons`. Absent if there are none.',
    ),
  pools: z
    .exactOptional(z.array(poolOutlook))
    .describe('The pools that serve the project of the job, the cheapest first. Absent if there are none.'),
  turn: z
    .object({
      queue: z.string(),
      weight: z.number(),
      queueShare: z.number(),
      project: z.string(),
      projectWeight: z.number(),
      projectShare: z.number(),
    })
    .describe(
      "The weights and shares of the job's queue and project. At equal priority, the smaller weighted share comes first. Queues without settings count as `default`, and projects as their top-level project.",
    ),
  claim: z
    .object({ runner: z.string(), since: time, stopping: count })
    .nullable()
    .describe(
      'The runner on which attempts are being preempted for the job, and how many of them are still stopping; null if there is none.',
    ),
  lower: z
    .object({
      preemptible: count.describe('The number of attempts that may be preempted for the job.'),
      spared: z
        .record(z.enum(['queue', 'retryNever', 'preemptions', 'ending']), count)
        .describe('The numbers of the other attempts, by the reason why they cannot be preempted.'),
    })
    .describe('Running attempts of lower priority.'),
  preempted,
});

const live = z.object({
  state: z.enum(['assigned', 'running']),
  reuse: reuseField,
  runner: z.string(),
  attempt: z.int(),
  lendsTo: z
    .exactOptional(count)
    .describe(
      "The number of the job's nested jobs that are not final. While there are any, the job lends its processors. Absent below cluster level 3.",
    ),
  waitsFor: z
    .exactOptional(z.string())
    .describe('What keeps the attempt from starting, such as inputs on nodes that cannot be reached.'),
  outputsWaitFor: z
    .exactOptional(z.string())
    .describe('What keeps the attempt from storing its outputs after its command has ended.'),
  makesRoomFor: z
    .object({ job: z.string(), priority: z.number(), since: time })
    .nullable()
    .describe('The job for which this one is being preempted, or null if it is not being preempted.'),
  preempted,
});

const waiting = {
  state: z.literal('waiting'),
  reuse: reuseField,
  deadlock,
  inside: z.exactOptional(count).describe("The number of queued or running jobs in the job's group or resource group."),
  ahead: z.exactOptional(count).describe('The number of jobs that wait ahead of this one.'),
};
const [forJobs, forTime, forTurn] = waitView.options;

export const explanationView = z
  .union([
    z.object({ state: z.enum(FINAL_STATES), reason: z.string().nullable(), reuse: reuseField }),
    live,
    forJobs.extend(waiting),
    forTime.extend({
      ...waiting,
      reason: z.exactOptional(z.string()).describe('Why the last attempt is repeated.'),
    }),
    forTurn.extend(waiting),
    queued,
  ])
  // Declare `state` on the union itself, so that readers of the OpenAPI document need not look into each variant.
  .meta({
    id: 'Explanation',
    type: 'object',
    properties: { state: { type: 'string', enum: JOB_STATES } },
    required: ['state'],
  });
/** Why a job is in its current state. */
export type ExplanationView = Wire<typeof explanationView>;

/**
 * Explains the state of a job, or returns null if the scheduler has no explanation for it.
 * @param job the job as it was found, in the heap or in the database
 */
export function toExplanationView(state: ClusterState, job: Job, now?: Timestamp): ExplanationView | null {
  const explanation = explainState(state, job, now);
  return explanation && { ...explanation, ...reuseFieldOf(job) };
}

function explainState(state: ClusterState, job: Job, now?: Timestamp): ExplanationView | null {
  if (isFinal(job)) return { state: job.state, reason: job.reason };
  const explanation = explainJobState(state, job.id, now);
  switch (explanation?.state) {
    case undefined:
      return null;
    case 'waiting':
      return 'until' in explanation ? { ...explanation, until: toTime(explanation.until) } : explanation;
    case 'queued': {
      const { pools, claim, ...rest } = explanation;
      return { ...rest, claim: withSinceTime(claim), ...(pools && { pools: pools.map(toOutlookView) }) };
    }
    case 'assigned':
    case 'running':
      return { ...explanation, makesRoomFor: withSinceTime(explanation.makesRoomFor) };
  }
}

function toOutlookView({ starting, problem, ...rest }: PoolExplanation): Wire<typeof poolOutlook> {
  return {
    ...rest,
    ...(starting && { starting: { ...starting, since: toTime(starting.since) } }),
    ...(problem && {
      problem: {
        kind: problem.kind,
        message: problem.message,
        since: toTime(problem.since),
        retryAt: toTime(problem.retryAt),
      },
    }),
  };
}

function withSinceTime<Part extends { readonly since: number }>(part: Part | null) {
  return part === null ? null : { ...part, since: toTime(part.since) };
}
