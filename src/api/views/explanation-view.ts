import { z } from 'zod';
import type { Timestamp } from '../../base/time.ts';
import { FINAL_STATES, isFinal, type Job, JOB_STATES } from '../../jobs/job.ts';
import { PROBLEM_KINDS } from '../../pools/pool.ts';
import { explainJobState, PLAIN_OBSTACLES, POOL_OUTLOOKS, type PoolExplanation } from '../../scheduling/index.ts';
import type { ClusterState } from '../../state/index.ts';
import { count, time } from '../fields/fields.ts';
import { toTime, waitView } from './job-view.ts';
import type { Wire } from '../fields/wire.ts';

const runners = count.describe(
  'The number of runners that this reason excludes. A runner may be counted for several reasons.',
);

const reason = z.union([
  z.object({
    kind: z
      .enum(['lost', 'draining', 'executor', 'attempts', 'parents'])
      .describe(
        '`draining`: drained or paused. `executor`: hosted runners, which run only jobs with a constraint on the label `executor`. `parents`: full of jobs whose children are not final, which may be waiting for them.',
      ),
    runners,
  }),
  z.object({ kind: z.literal('paused'), queue: z.string(), runners }),
  z.object({
    kind: z.literal('limit'),
    of: z.enum(['queue', 'project']).describe('Whether it limits the whole queue, or the project within it.'),
    name: z.string(),
    queues: z
      .exactOptional(z.literal('all'))
      .describe('The limit is that of a project, for its jobs in all queues together.'),
    runners,
    limit: z.enum(['running', 'cpuMilli', 'memoryBytes']),
    wanted: z.number(),
    used: z.number(),
    most: z.number(),
  }),
  z.object({ kind: z.literal('constraint'), constraint: z.string(), runners }),
  z.object({
    kind: z.literal('resource'),
    resource: z.string().describe('The name includes the unit, except for custom resources.'),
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
      .describe('The devices that the amounts count, such as `with abi == x86`. Absent: all.'),
    runners: count,
  }),
]);

const preempted = z.object({ times: count, most: count }).describe('How often the job was preempted, and the maximum.');

const deadlock = z
  .exactOptional(z.string())
  .describe('Why it cannot start as long as jobs wait for their nested jobs: they hold something that cannot be lent.');

const poolOutlook = z.object({
  name: z.string(),
  outlook: z
    .enum(POOL_OUTLOOKS)
    .describe(
      'Why it requests no further machine for the job. `held`: a pause or a limit holds the job back. `unmanaged`: no live member has its engine. `full`: it has its `max`. `notNeeded`: there is or will be room elsewhere. `open`: it grows as far as such jobs need.',
    ),
  reason: z.exactOptional(z.string()).describe('Why its machines are unsuitable.'),
  starting: z
    .exactOptional(z.object({ machines: count, since: time, message: z.exactOptional(z.string()) }))
    .describe("Its machines that have not joined yet, with the time and the engine's message of the oldest."),
  problem: z.exactOptional(z.object({ kind: z.enum(PROBLEM_KINDS), message: z.string(), since: time, retryAt: time })),
});

const queued = z.object({
  state: z.literal('queued'),
  deadlock,
  ahead: count.describe(
    'Jobs that certainly run before it: those of higher priority, and older ones of its queue and project, or of its build while builds take turns.',
  ),
  runners: count,
  able: count.describe('Runners that could run it if they were idle. 0: it cannot start on any known runner.'),
  fitting: count.describe('Runners that have room for it now.'),
  reasons: z.array(reason),
  obstacles: z
    .exactOptional(z.array(obstacle))
    .describe(
      'Each runner that cannot take it now, counted once, for its most lasting obstacle. The last entry is closest to starting it. Absent before 0.4.0.',
    ),
  workers: z
    .exactOptional(
      z.object({
        otherProjects: count.describe('Their pools do not serve the project of the job.'),
        endingSoon: count.describe('They end before the timeout of the job would be reached.'),
        precaution: z
          .exactOptional(count)
          .describe('This job, or one that runs there, has ended together with earlier machines. Absent: 0.'),
      }),
    )
    .describe('Ready workers that are excluded for further reasons. Absent: none.'),
  pools: z
    .exactOptional(z.array(poolOutlook))
    .describe('The pools that serve its project, the cheapest first. Absent: none.'),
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
      'At equal priority, the smaller weighted share comes first. Queues without settings count as `default`, and projects as their top-level project.',
    ),
  claim: z
    .object({ runner: z.string(), since: time, stopping: count })
    .nullable()
    .describe('The runner on which attempts are being preempted for it, and how many of them are still stopping.'),
  lower: z
    .object({
      preemptible: count.describe('Attempts that may be preempted for it.'),
      spared: z
        .record(z.enum(['queue', 'retryNever', 'preemptions', 'ending']), count)
        .describe('The other attempts, by the reason why they cannot be preempted.'),
    })
    .describe('Running attempts of lower priority.'),
  preempted,
});

const live = z.object({
  state: z.enum(['assigned', 'running']),
  runner: z.string(),
  attempt: z.int(),
  lendsTo: z
    .exactOptional(count)
    .describe(
      'Its nested jobs that are not final. While there are any, it lends its processors. Absent below cluster level 3.',
    ),
  waitsFor: z
    .exactOptional(z.string())
    .describe('What keeps it from starting, such as inputs on nodes that cannot be reached.'),
  outputsWaitFor: z.exactOptional(z.string()).describe('What keeps it from storing its outputs after its command.'),
  makesRoomFor: z
    .object({ job: z.string(), priority: z.number(), since: time })
    .nullable()
    .describe('The job for which it is being preempted; null if it is not.'),
  preempted,
});

const waiting = {
  state: z.literal('waiting'),
  deadlock,
  inside: z.exactOptional(count).describe('Jobs of its group or resource group that are queued or running.'),
  ahead: z.exactOptional(count).describe('Jobs that wait ahead of it.'),
};
const [forJobs, forTime, forTurn] = waitView.options;

export const explanationView = z
  .union([
    z.object({ state: z.enum(FINAL_STATES), reason: z.string().nullable() }),
    live,
    forJobs.extend(waiting),
    forTime.extend({
      ...waiting,
      reason: z.exactOptional(z.string()).describe('Why the last attempt is repeated.'),
    }),
    forTurn.extend(waiting),
    queued,
  ])
  // Readers of the OpenAPI document find the state, which all forms have, without looking into each.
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
