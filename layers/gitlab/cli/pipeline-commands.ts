import { defineCommand } from '../../../node/cli/flags/define-command.ts';
import { defineFlags } from '../../../node/cli/flags/define-flags.ts';
import { atLeastOne, decimal, JSON_FLAG, wholeNumber } from '../../../node/cli/flags/options.ts';
import { PIPELINE_STATUSES } from '../rules/pipelines/statuses.ts';

const EVENT_FLAGS = defineFlags({
  '-C, --directory <DIR>': 'project folder (default: the current folder, or the root of its repository)',
  '--file <PATH>': 'configuration file, relative to the project (default: .gitlab-ci.yml)',
  '--ref <REF>': 'use this branch, tag or commit instead of the working copy',
  '--merge-request <BRANCH>': 'run as a merge request pipeline with this target branch',
  '--changed <PATH...>': 'changed files for rules:changes (default: from git)',
  '--variable <K=V>': { help: 'set a variable, including predefined ones such as CI_COMMIT_TAG', repeatable: true },
  '--secret <NAME>': { help: 'pass a secret of the cluster as a variable', repeatable: true },
  '--input <K=V>': { help: 'set a value for spec:inputs', repeatable: true },
});

const PROJECT_FLAGS = defineFlags({
  '--project <NAME>': 'project of the cluster, whose stored settings apply',
  '--no-settings': 'ignore the stored settings of the project',
});

const SOURCE_FLAGS = defineFlags({
  '--variables-file <FILE>': { help: "read project variables from dotenv, YAML or GitLab's JSON", repeatable: true },
  '--allow-include <HOST>': { help: 'allow fetching included files and projects from this host', repeatable: true },
  '--include-project <PATH=DIR>': { help: 'use a local folder for an included project', repeatable: true },
});

export const FOLLOW_FLAGS = defineFlags({
  '--detach': {
    help: 'print the id of the pipeline and exit; the cluster continues it',
    conflicts: ['artifacts', 'dryRun'],
  },
  '--artifacts <DIR>': 'write the artifacts and reports of the jobs to this folder',
  '-q, --quiet': 'show only the output of failed jobs',
});

const JOB_FLAGS = defineFlags({
  '--queue <NAME>': 'queue for the jobs',
  '--priority <N>': { help: 'priority from 0 to 100; higher runs first', parse: wholeNumber },
  '--cpu <N>': { help: 'CPUs per job (default: 1)', parse: decimal },
  '--memory <SIZE>': 'memory per job, such as 2GiB',
  '--constraint <TEXT>': { help: 'condition on the labels of runners, such as "os == linux"', repeatable: true },
  '--access <MODE>': {
    help: 'rights of the tokens of jobs (default: project, unless your token forbids it)',
    choices: ['own', 'project'],
  },
  '--isolation <MODE>': { help: 'isolation of jobs without an image', choices: ['process', 'sandbox'] },
  '--default-image <NAME>': 'image for jobs that specify none',
  '--no-images': 'ignore image and services, and use the programs installed on the machines',
  '--wait-for-runners': 'keep a job queued if no runner has its tags or meets its requirements',
});

const WORKING_COPY = defineFlags({
  '-C, --directory <DIR>': 'working copy of the pipeline (default: the current folder)',
});

const ID = { '[ID]': 'number or id of the pipeline (default: the last one started in this working copy)' };

export const PIPELINE = defineCommand({
  name: 'pipeline',
  description: 'run a .gitlab-ci.yml on the cluster',
  subcommands: {
    run: {
      description: 'run the pipeline of this working copy, including uncommitted changes',
      flags: {
        '--dry-run': 'only list the jobs, and why each is included or excluded',
        '--job <NAME>': { help: 'run only this job and its dependencies', repeatable: true },
        '--fail-if-empty': { help: 'exit with 1 if no job runs', conflicts: ['detach', 'dryRun'] },
        '--alone': 'with --job: skip the dependencies and their artifacts',
        '--play <NAME>': { help: 'start this manual job automatically', repeatable: true },
        ...EVENT_FLAGS,
        ...SOURCE_FLAGS,
        ...FOLLOW_FLAGS,
        ...PROJECT_FLAGS,
        ...JOB_FLAGS,
      },
      epilog: `
  quorate pipeline run --job test --artifacts out
  quorate pipeline run --dry-run --merge-request main
  quorate pipeline run --ref v1.2.0 --variables-file variables.json

Ctrl-C cancels the pipeline. The pipeline continues if the command ends other than by SIGINT or SIGTERM.
Exit codes: 0 the pipeline succeeded or waits for a manual job, 1 it failed, is invalid or cannot advance.`,
    },
    check: { description: 'validate the configuration', flags: { ...EVENT_FLAGS, ...SOURCE_FLAGS, ...PROJECT_FLAGS } },
    play: {
      description: 'start a manual job and continue its pipeline',
      operands: { '<JOB>': 'name of the job', ...ID },
      flags: {
        '--variable <K=V>': { help: 'set a variable for this job', repeatable: true },
        '--yes': "accept the job's manual_confirmation",
        ...WORKING_COPY,
        ...SOURCE_FLAGS,
        ...FOLLOW_FLAGS,
      },
    },
    retry: {
      description: 'run a job again, or all that failed or were cancelled, and then the later stages',
      operands: { '[JOB]': 'name of the job; a number or id alone stands for its pipeline', ...ID },
      flags: { ...WORKING_COPY, ...SOURCE_FLAGS, ...FOLLOW_FLAGS },
      epilog: `
  quorate pipeline retry
  quorate pipeline retry deploy

Without a job, failed manual jobs wait until you play them again.`,
    },
    resume: {
      description: 'watch a pipeline, and let it continue with your token',
      operands: ID,
      flags: { ...WORKING_COPY, ...SOURCE_FLAGS, ...FOLLOW_FLAGS },
      epilog: `
  quorate pipeline resume

The pipeline of a connected repository gets your token only if it is stuck.`,
    },
    list: {
      description: 'list pipelines, newest first',
      flags: {
        '--project <NAME>': 'filter by project',
        '--repository <PATH>': 'filter by repository, such as shop/app',
        '--ref <REF>': 'filter by branch or tag',
        '--commit <SHA>': 'filter by commit SHA or a prefix of it',
        '--status <STATUS...>': { help: 'filter by result', choices: PIPELINE_STATUSES },
        '--started-by <JOB>': 'list only the pipelines that this job has started',
        '--limit <N>': { help: 'maximum number of pipelines', parse: atLeastOne, default: 20 },
      },
    },
    show: { description: 'show the jobs of a pipeline', operands: ID, flags: WORKING_COPY },
    cancel: { description: 'cancel a pipeline and all its jobs', operands: ID, flags: WORKING_COPY },
    settings: {
      description: 'show or change the settings that all pipelines of a project share',
      flags: {
        '--project <NAME>': 'project of the cluster',
        '--variable <K=V>': { help: 'set a variable that everyone in the project can read', repeatable: true },
        '--variables-file <FILE>': {
          help: "set variables, including private ones, from a file: dotenv, YAML or GitLab's JSON",
          repeatable: true,
        },
        '--unset-variable <K>': { help: 'remove a variable', repeatable: true },
        '--environment <SCOPE>': 'limit --variable and --unset-variable to these environments, such as review/*',
        '--allow-include <HOST>': { help: 'allow includes from this host; needs the scope admin', repeatable: true },
        '--unset-include <HOST>': { help: 'no longer allow this host', repeatable: true },
        '--default-image <NAME>': 'image for jobs that specify none',
        '--unset-default-image': { help: 'remove the default image', conflicts: ['defaultImage'] },
        '--allow-host <HOST>': {
          help: 'let members contact this host for repositories and notifications; needs the scope admin',
          repeatable: true,
        },
        '--unset-host <HOST>': { help: 'no longer let members contact this host', repeatable: true },
        '--protected-by <WHO>': {
          help: 'who says that a ref is protected: anyone who starts a pipeline, or only the forge',
          choices: ['anyone', 'forge'],
        },
        '--notify': 'report failures and recoveries to a URL, which is read from standard input',
        '--unset-notify': { help: 'no longer report them', conflicts: ['notify'] },
        '--clear': {
          help: 'remove all settings except --allow-host and --protected-by',
          conflicts: ['variable', 'variablesFile', 'unsetVariable', 'allowInclude', 'unsetInclude', 'defaultImage'],
        },
      },
      epilog: `
  glab variable export | quorate pipeline settings --variables-file -
  quorate pipeline settings --default-image node:26 --variable REGION=eu-north-1`,
    },
  },
});

export const GITLAB = defineCommand({
  name: 'gitlab',
  description: 'run the jobs of GitLab servers on the cluster',
  subcommands: {
    connect: {
      description: 'accept jobs from a GitLab server, or replace the settings of a connection',
      connectionFlags: false,
      flags: {
        '--url <URL>': { help: 'address of the GitLab server; set QUORATE_URL to select a node', required: true },
        '--token <TOKEN>': {
          help: 'GitLab runner token (glrt-…); read from standard input if TOKEN is -',
          required: true,
        },
        '--name <NAME>': 'name of the connection (default: the host name of the server)',
        '--project <NAME>': 'project of the jobs (default: "default")',
        '--queue <NAME>': 'queue of the jobs (default: "default")',
        '--max-jobs <N>': { help: 'maximum number of concurrent jobs (default: 4)', parse: wholeNumber },
        '--cpu <N>': { help: 'CPUs per job (default: 1)', parse: decimal },
        '--memory <SIZE>': 'memory per job, e.g. 2GiB',
        '--default-image <IMAGE>': 'image for jobs that specify none',
        '--isolation <MODE>': 'for jobs without an image: sandbox, or process if they are trusted (default: sandbox)',
        '--access <MODE>': {
          help: '"project" lets jobs distribute work, and use all secrets, caches and images of the project (default: own)',
          choices: ['own', 'project'],
        },
        '--privileged': 'allow the service docker:dind, which makes jobs root on their machines',
        '--ca <FILE>': 'CA certificates in PEM to verify the server with',
        ...JSON_FLAG,
      },
      epilog: `
  quorate gitlab connect --url https://gitlab.example --token - < token.txt
  quorate gitlab list`,
    },
    list: { description: 'list the connections and their problems' },
    disconnect: {
      description: 'stop accepting jobs from a server; running jobs continue',
      operands: { '<NAME>': 'name of the connection' },
    },
  },
});
