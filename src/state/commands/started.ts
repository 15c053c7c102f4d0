import type { Timestamp } from '../../base/time.ts';
import type { Incarnation, JobId, NodeId } from '../../base/ids.ts';
import type { Outputs } from '../../jobs/job.ts';
import { startJob } from '../../jobs/lifecycle.ts';
import { isId, isPositive, isTime, optional } from '../checks/checks.ts';
import { isOutputs } from '../checks/attempt-end-checks.ts';
import { findJob, isJob, putStep } from '../jobs/job-steps.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the runner: the process of an attempt runs. */
export interface StartedCommand {
  readonly kind: 'started';
  readonly job: JobId;
  readonly attempt: number;
  readonly incarnation: Incarnation;
  /** For a worker, which chooses its incarnation and may use that of another runner. */
  readonly runner?: NodeId;
  readonly at: Timestamp;
  /** For a hosted runner: the member that keeps the log. */
  readonly via?: NodeId;
  /** For a hosted runner: outputs that are stored already. */
  readonly outputs?: Outputs;
}

export const started: CommandDefinition<StartedCommand> = {
  kind: 'started',
  isValid: fieldsOf<StartedCommand>({
    job: isId,
    attempt: isPositive,
    incarnation: isId,
    runner: optional(isId),
    at: isTime,
    via: optional(isId),
    outputs: optional(isOutputs),
  }),
  featuresOfFields: ({ runner, via, outputs }) => [
    runner !== undefined && 'workers',
    (via !== undefined || outputs !== undefined) && 'hostedRunners',
  ],
  scope: null,
  system: 'may',
  apply(changes, command) {
    const job = findJob(changes, command.job);
    return isJob(job) ? putStep(changes, job, startJob(job, command, changes.now)) : job;
  },
};
