import { defineCommand } from '../../flags/define-command.ts';
import { defineFlags } from '../../flags/define-flags.ts';
import { decimal, wholeNumber } from '../../flags/options.ts';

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

const SOURCE_FLAGS = defineFlags({
  '--variables-file <FILE>': { help: "read project variables from dotenv, YAML or GitLab's JSON", repeatable: true },
  '--allow-include <HOST>': { help: 'allow fetching included files and projects from this host', repeatable: true },
  '--include-project <PATH=DIR>': { help: 'use a local folder for an included project', repeatable: true },
});

const FOLLOW_FLAGS = defineFlags({
  '--artifacts <DIR>': 'write the artifacts and reports of the jobs to this folder',
  '-q, --quiet': 'show only the output of failed jobs',
});

const JOB_FLAGS = defineFlags({
  '--project <NAME>': 'project of the cluster that the jobs belong to',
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

const ID = { '[ID]': 'id of the pipeline (default: the last one started in this working copy)' };

export const PIPELINE = defineCommand({
  name: 'pipeline',
  description: 'run a .gitlab-ci.yml on the cluster',
  subcommands: {
    run: {
      description: 'run the pipeline of this working copy, including uncommitted changes',
      flags: {
        '--dry-run': 'only list the jobs, and why each is included or excluded',
        '--job <NAME>': { help: 'run only this job and its dependencies', repeatable: true },
        '--play <NAME>': { help: 'start this manual job automatically', repeatable: true },
        ...EVENT_FLAGS,
        ...SOURCE_FLAGS,
        ...FOLLOW_FLAGS,
        ...JOB_FLAGS,
      },
      epilog: `
  quorate pipeline run --job test --artifacts out
  quorate pipeline run --dry-run --merge-request main
  quorate pipeline run --ref v1.2.0 --variables-file variables.json

Exit codes: 0 the pipeline succeeded or waits for a manual job, 1 it failed or is invalid.`,
    },
    check: { description: 'validate the configuration', flags: { ...EVENT_FLAGS, ...SOURCE_FLAGS } },
    play: {
      description: 'start a manual job and continue its pipeline',
      operands: { '<JOB>': 'name of the job', ...ID },
      flags: {
        '--variable <K=V>': { help: 'set a variable for this job', repeatable: true },
        '--yes': "accept the job's manual_confirmation",
        ...SOURCE_FLAGS,
        ...FOLLOW_FLAGS,
      },
    },
    resume: {
      description: 'continue a pipeline after `pipeline run` was interrupted',
      operands: ID,
      flags: { ...SOURCE_FLAGS, ...FOLLOW_FLAGS },
    },
    status: { description: 'show the jobs of a pipeline', operands: ID },
    cancel: { description: 'cancel a pipeline and all its jobs', operands: ID },
  },
});
