import { type Command, Option } from 'commander';
import { type Declare, setAction } from '../../flags/declare.ts';
import { connectionOptions, decimal, repeated, wholeNumber } from '../../flags/options.ts';

export function declarePipelines(declare: Declare): void {
  const pipeline = declare.program.command('pipeline').description('run a .gitlab-ci.yml on the cluster');
  const command = (usage: string, description: string): Command =>
    connectionOptions(pipeline.command(usage).description(description));

  const run = command('run', 'run the pipeline of this working copy, with its uncommitted changes')
    .option('--dry-run', 'only list the jobs, and why each is included or excluded')
    .option('--job <NAME>', 'only this job and those that it waits for; may be repeated', repeated)
    .option('--play <NAME>', 'start this manual job when it is its turn; may be repeated', repeated);
  jobOptions(followOptions(sourceOptions(eventOptions(run)))).addHelpText('after', RUN_HELP);
  setAction(declare, run, async () => (await import('./run-pipeline.ts')).runPipeline);

  const check = sourceOptions(eventOptions(command('check', 'report the errors of the configuration')));
  setAction(declare, check, async () => (await import('./check.ts')).check);

  const play = command('play <JOB>', 'start a manual job, and continue its pipeline')
    .argument('[ID]', WHICH)
    .option('--variable <K=V>', 'a variable for this job; may be repeated', repeated)
    .option('--yes', 'agree to its manual_confirmation');
  setAction(declare, followOptions(sourceOptions(play)), async () => (await import('./existing-pipelines.ts')).play);

  const resume = command('resume', 'continue a pipeline whose command has ended early').argument('[ID]', WHICH);
  setAction(
    declare,
    followOptions(sourceOptions(resume)),
    async () => (await import('./existing-pipelines.ts')).resume,
  );

  const status = command('status', 'show the jobs of a pipeline').argument('[ID]', WHICH);
  setAction(declare, status, async () => (await import('./existing-pipelines.ts')).status);

  const cancel = command('cancel', 'cancel a pipeline with all its jobs').argument('[ID]', WHICH);
  setAction(declare, cancel, async () => (await import('./existing-pipelines.ts')).cancel);
}

const WHICH = 'of the pipeline (the last one that was started in this working copy)';

function eventOptions(command: Command): Command {
  return command
    .option('-C, --directory <DIR>', 'the folder of the project (this one, or the root of its repository)')
    .option('--file <PATH>', 'the configuration, relative to that folder (.gitlab-ci.yml)')
    .option('--ref <REF>', 'use this branch, tag or commit instead of the working copy')
    .option('--merge-request <BRANCH>', 'as the pipeline of a merge request into this branch')
    .option('--changed <PATH...>', 'the changed files for rules:changes (what git finds)')
    .option('--variable <K=V>', 'a variable, also one of the event such as CI_COMMIT_TAG; may be repeated', repeated)
    .option('--secret <NAME>', 'a secret of the cluster as a variable; may be repeated', repeated)
    .option('--input <K=V>', 'a value for spec:inputs; may be repeated', repeated);
}

function sourceOptions(command: Command): Command {
  return command
    .option(
      '--variables-file <FILE>',
      "the project's variables: dotenv, YAML or GitLab's JSON; may be repeated",
      repeated,
    )
    .option('--allow-include <HOST>', 'fetch included files and projects from this host; may be repeated', repeated)
    .option('--include-project <PATH=DIR>', 'a folder that stands for an included project; may be repeated', repeated);
}

function followOptions(command: Command): Command {
  return command
    .option('--artifacts <DIR>', 'write the artifacts and reports of the jobs into this folder')
    .option('-q, --quiet', 'show the output of failed jobs only');
}

function jobOptions(command: Command): Command {
  return command
    .option('--project <NAME>', 'the project of the cluster that the jobs belong to')
    .option('--queue <NAME>', 'the queue that they wait in')
    .option('--priority <N>', 'from 0 to 100; higher goes first', wholeNumber)
    .option('--cpu <N>', 'processors for each job (1)', decimal)
    .option('--memory <SIZE>', 'memory for each job, as 2GiB')
    .option('--constraint <TEXT>', 'where they may run, as "os == linux"; may be repeated', repeated)
    .addOption(new Option('--isolation <WAY>', 'of jobs without an image').choices(['process', 'sandbox']))
    .option('--default-image <NAME>', 'for jobs that name none')
    .option('--no-images', 'ignore image and services, and use the programs of the machines')
    .option('--wait-for-runners', 'let a job wait if no runner has its tags or offers what it needs');
}

const RUN_HELP = `
  quorate pipeline run --job test --artifacts out
  quorate pipeline run --dry-run --merge-request main
  quorate pipeline run --ref v1.2.0 --variables-file variables.json

Exit codes: 0 the pipeline succeeded or waits for a manual job, 1 it failed or is invalid.`;
