import { declareCaches } from './commands/caches/cache-commands.ts';
import type { Declare } from './flags/declare.ts';
import { declareGitlab } from './commands/gitlab/gitlab-commands.ts';
import { declareGroups } from './commands/groups/group-commands.ts';
import { declareJobs } from './commands/jobs/job-commands.ts';
import { declareMachines } from './commands/cluster/machine-commands.ts';
import { declareMore } from './more-commands.ts';
import { declarePipelines } from './commands/pipelines/pipeline-commands.ts';
import { declareProjects } from './commands/projects/project-commands.ts';
import { declareQueues } from './commands/queues/queue-commands.ts';
import { declareSchedules } from './commands/schedules/schedule-commands.ts';
import { declareSecrets } from './commands/secrets/secret-commands.ts';
import { declareSubmitting } from './commands/jobs/submitting-commands.ts';
import { declareTests } from './commands/tests/tests-commands.ts';
import { declareTest } from './commands/tests/test-command.ts';

/** What asks a running cluster, in the order of the help. */
export function declareClientCommands(declare: Declare): void {
  declareSubmitting(declare);
  declareJobs(declare);
  declareGroups(declare);
  declareQueues(declare);
  declareProjects(declare);
  declareSchedules(declare);
  declareSecrets(declare);
  declareCaches(declare);
  declarePipelines(declare);
  declareTest(declare);
  declareTests(declare);
  declareGitlab(declare);
  declareMachines(declare);
  declareMore(declare);
}
