import { declareCaches } from './commands/caches/cache-commands.ts';
import type { Declare } from './flags/declare.ts';
import { declareGitlab } from './commands/gitlab/gitlab-commands.ts';
import { declareGroups } from './commands/groups/group-commands.ts';
import { declareJobs } from './commands/jobs/job-commands.ts';
import { declareMachines } from './commands/cluster/machine-commands.ts';
import { declareMore } from './more-commands.ts';
import { PIPELINE } from './commands/pipelines/pipeline-commands.ts';
import { declareProjects } from './commands/projects/project-commands.ts';
import { QUEUES } from './commands/queues/queue-commands.ts';
import { declareSchedules } from './commands/schedules/schedule-commands.ts';
import { declareSecrets } from './commands/secrets/secret-commands.ts';
import { declareSubmitting } from './commands/jobs/submitting-commands.ts';
import { TEST, TESTS } from './commands/tests/test-commands.ts';
import { declareNodeCommands } from './commands/node/node-commands.ts';
import { declareRecoveryCommands } from './commands/node/recovery-commands.ts';
import { type LazyCommand, withAction } from './flags/define-command.ts';

/** All commands, under the headings and in the order of the help. An action is imported only when its command runs. */
export const COMMANDS: Readonly<Record<string, readonly (LazyCommand | ((declare: Declare) => void))[]>> = {
  'Nodes:': [declareNodeCommands],
  'Submitting:': [declareSubmitting],
  'Jobs:': [
    declareJobs,
    declareGroups,
    withAction(QUEUES, () => import('./commands/queues/queues.ts')),
    declareProjects,
    declareSchedules,
    declareSecrets,
    declareCaches,
    withAction(PIPELINE, () => import('./commands/pipelines/pipeline.ts')),
    withAction(TEST, () => import('./commands/tests/test.ts')),
    withAction(TESTS, () => import('./commands/tests/tests.ts')),
    declareGitlab,
  ],
  'Machines:': [declareMachines],
  'More:': [declareMore],
  'Recovery:': [declareRecoveryCommands],
};
