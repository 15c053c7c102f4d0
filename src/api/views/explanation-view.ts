import { z } from 'zod';
import { FINAL_STATES, isFinal, type Job, JOB_STATES } from '../../jobs/job.ts';
import { explain } from '../../scheduling/explain.ts';
import type { ClusterState } from '../../state/tables/state.ts';
import { count, time } from '../fields/fields.ts';
import { toTime, waitView } from './job-view.ts';
import type { Wire } from '../fields/wire.ts';

const runners = count.meta({ description: 'How many it keeps the job from. One runner may be counted under several.' });

const reason = z.union([
  z.object({
    kind: z.enum(['lost', 'draining', 'executor', 'attempts', 'parents']).meta({
      description:
        '`draining`: given no further jobs, also because they are paused. `executor`: hosted runners, which run only jobs with a constraint on the label `executor`. `parents`: full of jobs whose children are not final, which may be waiting for them.',
    }),
    runners,
  }),
  z.object({ kind: z.literal('paused'), queue: z.string(), runners }),
  z.object({
    kind: z.literal('limit'),
    of: z.enum(['queue', 'project']).meta({ description: 'Whose: of the queue as a whole, or of the project in it.' }),
    name: z.string(),
    queues: z.exactOptional(z.literal('all')).meta({
      description: 'The limit is that of a project, for its jobs in all queues together.',
    }),
    runners,
    limit: z.enum(['running', 'cpuMilli', 'memoryBytes']),
    wanted: z.number(),
    used: z.number(),
    most: z.number(),
  }),
  z.object({ kind: z.literal('constraint'), constraint: z.string(), runners }),
  z.object({
    kind: z.literal('resource'),
    resource: z.string().meta({ description: 'Its name says the unit; a custom one has its own name.' }),
    wanted: z.number(),
    mostFree: z.number().meta({ description: 'The most that a ready runner has free.' }),
    mostTotal: z.number().meta({ description: 'The most that a ready runner has at all.' }),
    runners,
  }),
]);

const preempted = z
  .object({ times: count, most: count })
  .meta({ description: 'How often the job was stopped to make room for others, and how often it may be.' });

const queued = z.object({
  state: z.literal('queued'),
  ahead: count.meta({
    description: 'Jobs that surely come before it: of higher priority, or older ones of its queue and project.',
  }),
  runners: count,
  able: count.meta({ description: 'Runners that could hold it if nothing else ran there. 0: it waits in vain.' }),
  fitting: count.meta({ description: 'Runners that it would fit on now.' }),
  reasons: z.array(reason),
  turn: z
    .object({
      queue: z.string(),
      weight: z.number(),
      queueShare: z.number(),
      project: z.string(),
      projectWeight: z.number(),
      projectShare: z.number(),
    })
    .meta({
      description:
        'Between jobs of one priority the smaller share by weight comes first. Queues without settings count as `default`, and projects for their top-level project.',
    }),
  claim: z
    .object({ runner: z.string(), since: time, stopping: count })
    .nullable()
    .meta({ description: 'Room that is being made for it, and attempts there that are still being stopped.' }),
  lower: z
    .object({
      preemptible: count.meta({ description: 'Those that may be stopped for it.' }),
      spared: z
        .record(z.enum(['queue', 'retryNever', 'preemptions', 'ending']), count)
        .meta({ description: 'The others, by what spares them.' }),
    })
    .meta({ description: 'Attempts that run with a lower priority than its own.' }),
  preempted,
});

const live = z.object({
  state: z.enum(['assigned', 'running']),
  runner: z.string(),
  attempt: z.int(),
  waitsFor: z
    .exactOptional(z.string())
    .meta({ description: 'What keeps it from starting, such as inputs on nodes that cannot be reached.' }),
  makesRoomFor: z
    .object({ job: z.string(), priority: z.number(), since: time })
    .nullable()
    .meta({ description: 'It is being stopped to make room for this job; null: it is not.' }),
  preempted,
});

const waiting = {
  state: z.literal('waiting'),
  inside: z.exactOptional(count).meta({ description: 'Jobs whose turn it is now, as many as there may be.' }),
  ahead: z.exactOptional(count).meta({ description: 'Jobs whose turn comes before this one.' }),
};
const [forJobs, forTime, forTurn] = waitView.options;

export const explanationView = z
  .union([
    z.object({ state: z.enum(FINAL_STATES), reason: z.string().nullable() }),
    live,
    forJobs.extend(waiting),
    forTime.extend({
      ...waiting,
      reason: z.exactOptional(z.string()).meta({ description: 'Why the last attempt is repeated.' }),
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
/** Why a job is where it is, in numbers. */
export type ExplanationView = Wire<typeof explanationView>;

/** @param job as it was found, in the heap or in the database */
export function toExplanationView(state: ClusterState, job: Job): ExplanationView | null {
  if (isFinal(job)) return { state: job.state, reason: job.reason };
  const explanation = explain(state, job.id);
  switch (explanation?.state) {
    case undefined:
      return null;
    case 'waiting':
      return 'until' in explanation ? { ...explanation, until: toTime(explanation.until) } : explanation;
    case 'queued':
      return { ...explanation, claim: withSinceTime(explanation.claim) };
    case 'assigned':
    case 'running':
      return { ...explanation, makesRoomFor: withSinceTime(explanation.makesRoomFor) };
  }
}

function withSinceTime<Part extends { readonly since: number }>(part: Part | null) {
  return part === null ? null : { ...part, since: toTime(part.since) };
}
