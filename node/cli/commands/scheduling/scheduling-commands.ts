import { STRATEGIES } from '../../../../src/jobs/queue-settings.ts';
import type { Overlap } from '../../../../src/schedules/schedule.ts';
import { defineCommand } from '../../flags/define-command.ts';
import { defineFlags } from '../../flags/define-flags.ts';
import {
  atLeastOne,
  atLeastOneOrNone,
  decimalOrNone,
  FILE_FLAGS,
  UNNAMED_SPEC_FLAGS,
  wholeNumberOrNone,
} from '../../flags/options.ts';

const PROJECT_OPERANDS = { '<NAME>': 'name of the project' };

export const PROJECT = defineCommand({
  name: 'project',
  description: 'show the usage of projects and set their limits',
  subcommands: {
    list: {
      description: 'list the projects that have settings or jobs',
      flags: { '--limit <N>': { help: 'maximum number of projects to list', parse: atLeastOne, default: 100 } },
    },
    show: {
      description: 'show the limits and usage of a project',
      operands: { '[NAME]': 'name of the project (default: that of your token)' },
    },
    set: {
      description: 'change the settings of a project, including its subprojects; other settings are kept',
      operands: PROJECT_OPERANDS,
      flags: {
        '--weight <N>': { help: 'share of the cluster relative to other projects (default: 1)', parse: atLeastOne },
        '--max-queued <N>': { help: 'maximum number of queued jobs, or "none"', parse: wholeNumberOrNone },
        '--max-running <N>': { help: 'maximum number of running jobs, or "none"', parse: wholeNumberOrNone },
        '--max-cpu <N>': { help: 'maximum total CPUs of running jobs, or "none"', parse: decimalOrNone },
        '--max-memory <SIZE>': 'maximum total memory of running jobs, or "none"',
        '--max-storage <SIZE>': 'maximum total size of inputs, outputs, caches and images, or "none"',
        '--max-logs <SIZE>': 'maximum total size of job logs, or "none"',
        '--max-requests <N>': { help: 'maximum requests per second to each node, or "none"', parse: atLeastOneOrNone },
        '--image-ttl <DURATION>': 'delete images that were neither pushed nor pulled for this long, or "none"',
        '--declared-sizes <MODE>': {
          help: "whether the KUBERNETES_* variables of pipelines and BuildBuddy's properties size jobs (default: ignore)",
          choices: ['use', 'ignore'],
        },
      },
    },
    delete: { description: 'delete the settings of a project; its jobs are kept', operands: PROJECT_OPERANDS },
    'discard-build-cache': {
      description: "discard a project's results of reusable jobs, Bazel and other build tools; subprojects keep theirs",
      operands: PROJECT_OPERANDS,
    },
  },
});

const QUEUE_OPERANDS = { '<NAME>': 'name of the queue' };

export const QUEUE = defineCommand({
  name: 'queue',
  description: 'show queues and configure how their jobs are scheduled',
  subcommands: {
    list: {
      description: 'list the queues that have settings or jobs',
      isDefault: true,
      flags: { '--limit <N>': { help: 'maximum number of queues to list', parse: atLeastOne, default: 100 } },
    },
    show: { description: 'show a queue and its projects', operands: QUEUE_OPERANDS },
    set: {
      description: 'change the weight, strategy, preemption or limits of a queue; other settings are kept',
      operands: QUEUE_OPERANDS,
      flags: {
        '--weight <N>': { help: 'share of the cluster relative to other queues (default: 1)', parse: atLeastOne },
        '--strategy <STRATEGY>': { help: 'prefer the least or the most loaded runners', choices: STRATEGIES },
        '--preemption <MODE>': {
          help: 'whether running jobs are stopped and requeued for jobs of higher priority',
          choices: ['off', 'requeue'],
        },
        '--max-running <N>': { help: 'maximum number of running jobs, or "none"', parse: wholeNumberOrNone },
        '--max-cpu <N>': { help: 'maximum total CPUs of running jobs, or "none"', parse: decimalOrNone },
        '--max-memory <SIZE>': 'maximum total memory of running jobs, or "none"',
        '--project-max-running <N>': { help: 'like --max-running, per project', parse: wholeNumberOrNone },
        '--project-max-cpu <N>': { help: 'like --max-cpu, per project', parse: decimalOrNone },
        '--project-max-memory <SIZE>': 'like --max-memory, per project',
        '--memory <RULE>': {
          help: "whether a job's memory request is enforced as its limit or only reserved",
          choices: ['enforce', 'reserve'],
        },
        '--retry-memory <SIZE>': 'retry jobs that run out of memory with twice as much, up to this size, or "none"',
        '--isolation <MODE>': { help: 'allowed isolation mode, or "any"; the first is the default', repeatable: true },
      },
    },
    pause: { description: 'stop starting the jobs of a queue; running jobs continue', operands: QUEUE_OPERANDS },
    resume: { description: 'resume a paused queue', operands: QUEUE_OPERANDS },
    delete: { description: 'delete the settings of a queue; its jobs are kept', operands: QUEUE_OPERANDS },
  },
});

const OVERLAP_POLICIES: readonly Overlap[] = ['skip', 'bufferOne', 'cancelOther', 'allowAll'];

const SCHEDULE_OPERANDS = { '<NAME>': 'name of the schedule' };

const SCHEDULE_FLAGS = { '--project <NAME>': 'project of the schedule, if several projects use its name' };

const TIME_FLAGS = defineFlags({
  '--cron <EXPRESSION>': 'cron expression with five fields, or six with seconds; or a name such as @daily',
  '--time-zone <NAME>': 'time zone of the cron expression, e.g. Europe/Stockholm (default: UTC)',
  '--overlap <POLICY>': {
    help: 'what to do if the previous job has not ended (default: skip)',
    choices: OVERLAP_POLICIES,
  },
  '--catch-up <DURATION>': 'how late a missed firing may still run (default: 1h)',
});

export const SCHEDULE = defineCommand({
  name: 'schedule',
  description: 'submit jobs on a cron schedule',
  subcommands: {
    create: {
      description: 'create a schedule',
      operands: { ...SCHEDULE_OPERANDS, '[COMMAND...]': 'command to run, after --' },
      flags: {
        ...TIME_FLAGS,
        '--job-name <NAME>': 'display name of the jobs',
        ...UNNAMED_SPEC_FLAGS,
        ...FILE_FLAGS,
        '--file <FILE>': 'job spec in JSON or YAML, which flags override; read from standard input if FILE is -',
        '--paused': 'do not fire until `quorate schedule resume`',
      },
      epilog: `
  quorate schedule create nightly --cron "0 2 * * *" --time-zone Europe/Stockholm -- make test
  quorate schedule create poll --cron "*/10 * * * * *" --overlap skip -- ./poll.sh`,
    },
    list: {
      description: 'list the schedules',
      flags: {
        '--project <NAME>': 'filter by project',
        '--limit <N>': { help: 'maximum number of schedules to list', parse: atLeastOne, default: 100 },
      },
    },
    show: {
      description: 'show a schedule with its upcoming and recent firings',
      operands: SCHEDULE_OPERANDS,
      flags: SCHEDULE_FLAGS,
    },
    set: {
      description: 'change the given settings of a schedule; other settings are kept',
      operands: SCHEDULE_OPERANDS,
      flags: {
        ...SCHEDULE_FLAGS,
        ...TIME_FLAGS,
        '--file <FILE>': 'job spec in JSON or YAML; read from standard input if FILE is -',
      },
    },
    pause: {
      description: 'stop firing a schedule until it is resumed; its jobs continue',
      operands: SCHEDULE_OPERANDS,
      flags: SCHEDULE_FLAGS,
    },
    resume: { description: 'resume a paused schedule from now on', operands: SCHEDULE_OPERANDS, flags: SCHEDULE_FLAGS },
    trigger: {
      description: 'fire a schedule now and print the job ID',
      operands: SCHEDULE_OPERANDS,
      flags: SCHEDULE_FLAGS,
    },
    delete: { description: 'delete a schedule; its jobs are kept', operands: SCHEDULE_OPERANDS, flags: SCHEDULE_FLAGS },
  },
});
