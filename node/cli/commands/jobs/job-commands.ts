import { EVENT_KINDS } from '../../../../src/api/views/event-view.ts';
import { JOB_STATES } from '../../../../src/jobs/job.ts';
import { defineCommand } from '../../flags/define-command.ts';
import { atLeastOne, FILE_FLAGS, QUIET_FLAG, SPEC_FLAGS, wholeNumber } from '../../flags/options.ts';

const JOB = 'ID or name of the job';
const JOB_LIST = 'IDs or names of the jobs';
const COMMAND = 'command to run, after --';
const ATTEMPT = { help: 'attempt number (default: the last attempt)', parse: atLeastOne };

export const RUN = defineCommand({
  name: 'run',
  description: 'submit a job, follow its output, and exit with its exit code',
  operands: { '[COMMAND...]': COMMAND },
  flags: {
    ...SPEC_FLAGS,
    ...FILE_FLAGS,
    '--detach': { help: 'print the job ID and exit without waiting', conflicts: ['interactive', 'tty'] },
    '-i, --interactive': { help: 'forward standard input to the job', conflicts: ['json', 'reuse', 'fresh'] },
    '-t, --tty': { help: 'allocate a terminal, as in: quorate run -it -- bash', conflicts: ['json', 'reuse', 'fresh'] },
  },
  passThrough: true,
  epilog: `
Ctrl-C cancels the job; a second Ctrl-C exits immediately.

  quorate run --cpu 2 -- make test`,
});

export const SUBMIT = defineCommand({
  name: 'submit',
  description: 'submit a job and print its ID',
  operands: { '[COMMAND...]': COMMAND },
  flags: {
    ...SPEC_FLAGS,
    ...FILE_FLAGS,
    '--file <FILE>': 'job spec in JSON or YAML, which flags override; read from standard input if FILE is -',
    '--idempotency-key <KEY>': 'repeated submissions with this key create only one job',
  },
  passThrough: true,
});

export const BATCH = defineCommand({
  name: 'batch',
  description: 'submit many jobs and print their IDs',
  operands: {
    '<FILE>': 'job specs as lines of JSON, or as a list or documents of YAML; read from standard input if FILE is -',
  },
  flags: {
    ...QUIET_FLAG,
    '--idempotency-key <KEY>': 'resubmitting the batch with this key does not duplicate accepted jobs',
    '--wait': 'wait until all jobs have ended; exit with 1 unless all succeed',
  },
});

export const JOBS = defineCommand({
  name: 'jobs',
  description: 'list jobs, newest first',
  flags: {
    '--state <STATE>': {
      help: 'filter by state; one of the given states must match',
      choices: JOB_STATES,
      repeatable: true,
    },
    '--queue <NAME>': 'filter by queue',
    '--project <NAME>': 'filter by project',
    '--name <NAME>': 'filter by job name',
    '--search <WORDS>': 'list only jobs with all these words in their name, command or ID',
    '--runner <ID>': 'filter by the runner of the last attempt',
    '--group <ID>': 'filter by group',
    '--parent <ID>': 'list only the jobs that this job submitted',
    '--schedule <NAME>': 'list only the jobs that this schedule submitted',
    '--label <K=V>': { help: 'filter by label; all given labels must match', repeatable: true },
    '--since <TIME>': 'list only jobs submitted since this time, or since a duration ago, e.g. 24h',
    '--until <TIME>': 'list only jobs submitted before this time, or before a duration ago',
    '--limit <N>': { help: 'maximum number of jobs to list', parse: atLeastOne, default: 50 },
    '--all': 'list all matching jobs, without a limit',
  },
});

export const STATUS = defineCommand({
  name: 'status',
  description: 'show a job and its attempts',
  operands: { '<ID>': JOB },
  flags: { '--tree': 'show everything that it started; ID may also be a pipeline, group, test run or build' },
});

export const EXPLAIN = defineCommand({
  name: 'explain',
  description: 'explain why a job has not started, or why it is in its state',
  operands: { '<ID>': JOB },
});

export const WAIT = defineCommand({
  name: 'wait',
  description: 'wait until jobs have ended; exit with 1 unless all succeed',
  operands: { '<ID...>': JOB_LIST },
  flags: { ...QUIET_FLAG, '--timeout <DURATION>': 'stop waiting after this time and exit with 1' },
});

export const LOGS = defineCommand({
  name: 'logs',
  description: 'show the output of a job, or of all jobs of a group',
  operands: { '[ID]': JOB },
  flags: {
    '-f, --follow': 'stream the output until the job or group has finished',
    '--group <ID>': {
      help: 'show all jobs of this group: one after another, or interleaved with --follow',
      conflicts: ['attempt'],
    },
    '--stdout': { help: 'show only standard output', conflicts: ['stderr'] },
    '--stderr': 'show only standard error',
    '--tail <N>': { help: 'show only the last N lines', parse: wholeNumber },
    '--attempt <N>': ATTEMPT,
  },
});

export const EXEC = defineCommand({
  name: 'exec',
  description: 'run a command in a running job, and exit with its exit code',
  operands: { '<ID>': JOB, '<COMMAND...>': COMMAND },
  flags: {
    '-i, --interactive': 'forward standard input; implied if a terminal is allocated',
    '-t, --tty': 'allocate a terminal (default: if standard input and output are terminals)',
    '--no-tty': 'do not allocate a terminal',
  },
  epilog: `
  quorate exec ID -- ps aux
  tar c . | quorate exec -i ID -- tar x`,
});

export const SHELL = defineCommand({
  name: 'shell',
  description: 'open a shell in a running job',
  operands: { '<ID>': JOB },
});

export const DEBUG = defineCommand({
  name: 'debug',
  description: 'run a copy of a finished job, and open a shell where it fails',
  operands: { '<ID>': JOB },
  flags: {
    '--before': 'open the shell before the command instead of running it',
    '--deploy': 'repeat a deployment without asking',
  },
});

export const PORT_FORWARD = defineCommand({
  name: 'port-forward',
  description: 'forward a local port to a port of a running job',
  operands: { '<ID>': JOB, '<PORT>': "TCP port on the job's loopback interface" },
  flags: { '--local-port <PORT>': 'port to listen on at 127.0.0.1 (default: any free port)' },
  epilog: `
It runs until the job ends or you press Ctrl-C.

  quorate port-forward ID 8888 --local-port 8888`,
});

export const HOLD = defineCommand({
  name: 'hold',
  description: 'hold Android devices of the cluster while a local command runs',
  operands: { '<COMMAND...>': 'command to run on this machine, after --' },
  flags: {
    '--devices <N>': { help: 'number of devices', parse: atLeastOne, default: 1 },
    '--constraint <TEXT>': { help: 'hold only matching devices, e.g. "os-version == 34"', repeatable: true },
    '--local-port <PORT>': 'adb port to listen on at 127.0.0.1 (default: any free port)',
    '--queue-timeout <DURATION>': { help: 'maximum time to wait for the devices', default: '30m' },
    '--project <NAME>': 'project of the jobs that hold the devices',
    '--queue <NAME>': 'queue of these jobs',
    '--priority <N>': { help: 'from 0 to 100; higher priorities start first', parse: wholeNumber },
  },
  passThrough: true,
  epilog: `
The command finds the adb port in ADB_SERVER_SOCKET and ANDROID_ADB_SERVER_PORT,
and the serial numbers in QUORATE_DEVICES. Its exit code is passed on.

  quorate hold --devices 2 -- adb devices`,
});

export const EVENTS = defineCommand({
  name: 'events',
  description: 'stream job and cluster events until interrupted',
  flags: {
    '--kind <KIND...>': {
      help: 'filter by kind of event (default: all but pipeline and testRun)',
      choices: EVENT_KINDS,
    },
    '--state <STATE...>': { help: 'show only jobs that enter one of these states', choices: JOB_STATES },
    '--job <ID>': 'filter by job',
    '--project <NAME>': 'filter by project',
    '--queue <NAME>': 'filter by queue',
    '--group <ID>': 'show only this group and its jobs',
    '--parent <ID>': 'show only what this job submitted',
    '--label <K=V>': { help: 'filter by label; all given labels must match', repeatable: true },
    '--after <ID>': 'start after this event or log index (default: only new events)',
  },
});

export const GET = defineCommand({
  name: 'get',
  description: 'list or download the output files of a job',
  operands: { '[ID]': JOB, '[PATH]': 'file to print; with --group, from every job that has it' },
  flags: {
    '-o, --output <PATH>': 'write the file here; if no file is named, write all outputs to this new folder',
    '--group <ID>': {
      help: 'get the outputs of all jobs of this group; -o creates a folder per job',
      conflicts: ['attempt'],
    },
    '--attempt <N>': ATTEMPT,
  },
});

export const CANCEL = defineCommand({
  name: 'cancel',
  description: 'cancel jobs',
  operands: { '[ID...]': JOB_LIST },
  flags: {
    '--queued': 'cancel only jobs that have not started',
    '--label <K=V>': { help: 'instead of IDs: cancel all jobs that have all given labels', repeatable: true },
    '--project <NAME>': 'with --label: cancel only jobs of this project',
  },
});

export const DELETE = defineCommand({
  name: 'delete',
  description: 'delete a job that has ended, with its outputs and logs',
  operands: { '<ID>': JOB },
});

export const RETRY = defineCommand({
  name: 'retry',
  description: 'start another attempt of a job that has ended',
  operands: { '<ID>': JOB },
});

const GROUP_OPERANDS = { '<ID>': 'ID or name of the group' };

export const GROUP = defineCommand({
  name: 'group',
  description: 'create, show and cancel groups of jobs',
  subcommands: {
    create: {
      description: 'create a group and print its ID',
      flags: {
        '--name <NAME>': 'display name',
        '--project <NAME>': 'project of the group',
        '--label <K=V>': { help: 'add a label', repeatable: true },
        '--max-running <N>': {
          help: 'maximum number of its jobs that are queued or running (default: no limit)',
          parse: atLeastOne,
        },
        '--fail-fast': 'cancel the other jobs when one does not succeed',
      },
    },
    list: {
      description: 'list groups, newest first',
      flags: { '--limit <N>': { help: 'maximum number of groups to list', parse: atLeastOne, default: 50 } },
    },
    show: { description: 'show a group and the number of its jobs in each state', operands: GROUP_OPERANDS },
    close: { description: 'close a group, so that it accepts no more jobs', operands: GROUP_OPERANDS },
    cancel: { description: 'close a group and cancel its jobs', operands: GROUP_OPERANDS },
    wait: {
      description: 'wait until a group is closed and its jobs have ended; exit with 1 unless all succeed',
      operands: GROUP_OPERANDS,
      flags: {
        ...QUIET_FLAG,
        '--close': 'close the group first',
        '--timeout <DURATION>': 'stop waiting after this time and exit with 1',
      },
    },
  },
});
