import { projectsOfJob } from '../access/projects.ts';
import type { JobId } from '../../base/ids.ts';
import { cancelJob } from '../../jobs/lifecycle.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { isId, oneOf } from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import { cancelWithChildren } from '../jobs/follow-ups.ts';
import { findJob, isJob } from '../jobs/job-steps.ts';
import { type Caller, NOT_OWN } from '../access/permissions.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

export interface CancelCommand {
  readonly kind: 'cancel';
  readonly job: JobId;
  readonly mode: 'any' | 'queued';
}

export const cancel: CommandDefinition<CancelCommand> = {
  kind: 'cancel',
  isValid: fieldsOf<CancelCommand>({ job: isId, mode: oneOf('any', 'queued') }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfJob,
  permitJob: ({ jobs }, caller, { job }) => (jobs.get(job)?.plan.parent === caller.job.id ? null : NOT_OWN),
  audit: ({ job }) => ({ action: 'cancelJob', kind: 'job', objects: [job] }),
  apply: cancelJobAndChildren,
};

/** The children of a job are cancelled with it, also when it is final already. */
function cancelJobAndChildren(changes: ChangeSet, { job: id, mode }: CancelCommand, { id: by }: Caller): CommandResult {
  const { relations } = changes.state;
  const job = findJob(changes, id);
  if (!isJob(job) && (mode === 'queued' || relations.childrenOf(id).size === 0)) return job;
  if (isJob(job)) {
    const next = cancelJob(job, mode, by, changes.now);
    if (!isJob(next)) return next;
  }
  cancelWithChildren(changes, id, by);
  return DONE;
}
