import { refuse } from '../../base/refusal.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import { isCount } from '../checks/checks.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';
import { isPurgedJob, purge, type PurgedJob } from './purge.ts';

/** Purges a final job before its retention ends, so that its outputs and logs no longer count for its project. */
export interface DeleteJobCommand {
  readonly kind: 'deleteJob';
  readonly purged: PurgedJob;
  /** The job was read when at least this entry was applied. */
  readonly readAt: number;
}

export const deleteJob: CommandDefinition<DeleteJobCommand> = {
  kind: 'deleteJob',
  feature: 'jobDeletion',
  isValid: fieldsOf<DeleteJobCommand>({ purged: isPurgedJob, readAt: isCount }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (_, { purged }) => [purged.project ?? DEFAULT_NAME],
  audit: ({ purged }) => ({ action: 'deleteJob', kind: 'job', objects: [purged.job] }),
  apply(changes, { purged, readAt }, caller) {
    const { jobs, revived } = changes.state;
    if (jobs.has(purged.job) || (revived.get(purged.job)?.index ?? 0) > purged.index) {
      return refuse('wrongState', 'the job has been retried since it was read');
    }
    return purge.apply(changes, { kind: 'purge', jobs: [purged], readAt }, caller);
  },
};
