import type { JobId } from '../../base/ids.ts';
import { restartWait } from '../../jobs/restart-wait.ts';
import { isNewJobId, listOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the leader, for jobs whose deadlines were computed while the time of the log was ahead. */
export interface RestartWaitsCommand {
  readonly kind: 'restartWaits';
  readonly jobs: readonly JobId[];
}

/** Jobs in one command, so that no entry takes long. */
export const WAITS_PER_COMMAND = 1000;

export const restartWaits: CommandDefinition<RestartWaitsCommand> = {
  kind: 'restartWaits',
  feature: 'clockCorrection',
  isValid: fieldsOf<RestartWaitsCommand>({ jobs: listOf(WAITS_PER_COMMAND, isNewJobId) }),
  scope: null,
  system: 'may',
  apply(changes, { jobs }) {
    for (const id of jobs) {
      const job = changes.state.jobs.get(id);
      const restarted = job === undefined ? null : restartWait(job, changes.now);
      if (job !== undefined && restarted !== null) changes.putJob(job, restarted);
    }
    return DONE;
  },
};
