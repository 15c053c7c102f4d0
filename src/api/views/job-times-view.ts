import { z } from 'zod';
import { JOB_STATES } from '../../jobs/job.ts';
import { time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { attemptView, type JobView } from './job-view.ts';

/** The number of characters of the command that serve as the title of a job without a name. */
const COMMAND_LENGTH = 60;

export const jobTimesView = z
  .object({
    id: z.string(),
    title: z.string().describe('The name of the job, or else the beginning of its command.'),
    state: z.enum(JOB_STATES),
    dependsOn: z.array(z.string()).describe('The ids of the jobs that have to be final first.'),
    submittedAt: time,
    finalAt: time.nullable(),
    attempts: z.array(attemptView.pick({ state: true, startedAt: true, endedAt: true })),
    index: z.int().describe('The log index up to which events are reflected in this item.'),
  })
  .meta({ id: 'JobTimes' });
export type JobTimesView = Wire<typeof jobTimesView>;

export function toJobTimesView({ id, spec, state, submittedAt, finalAt, attempts, index }: JobView): JobTimesView {
  return {
    id,
    title: spec.name ?? spec.command.join(' ').slice(0, COMMAND_LENGTH).toWellFormed(),
    state,
    dependsOn: spec.dependsOn?.map(({ job }) => job) ?? [],
    submittedAt,
    finalAt,
    attempts: attempts.map((attempt) => ({
      state: attempt.state,
      startedAt: attempt.startedAt,
      endedAt: attempt.endedAt,
    })),
    index,
  };
}
