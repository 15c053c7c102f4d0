import { declareCaches } from './cache-commands.ts';
import type { Declare } from './declare.ts';
import { declareGitlab } from './gitlab-commands.ts';
import { declareGroups } from './group-commands.ts';
import { declareJobs } from './job-commands.ts';
import { declareMachines } from './machine-commands.ts';
import { declareMore } from './more-commands.ts';
import { declarePipelines } from './pipeline-commands.ts';
import { declareProjects } from './project-commands.ts';
import { declareQueues } from './queue-commands.ts';
import { declareSchedules } from './schedule-commands.ts';
import { declareSecrets } from './secret-commands.ts';
import { declareSubmitting } from './submitting-commands.ts';
import { declareTests } from './tests-commands.ts';
import { declareTest } from './test-command.ts';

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
