import { InvalidArgumentError } from 'commander';
import { defineFlags, flagGroup, type FlagValues } from './define-flags.ts';

export const JSON_FLAG = defineFlags({ '--json': 'print the output as JSON' });

export const CONNECTION_FLAGS = defineFlags({
  '--url <URL>': { help: 'address of a node; repeat it to fail over to the next one', parse: commaSeparated },
  '--token <TOKEN>': 'access token; prefer QUORATE_TOKEN, which other users cannot see',
  ...JSON_FLAG,
});

export type ConnectionFlagValues = FlagValues<typeof CONNECTION_FLAGS>;

export const QUIET_FLAG = defineFlags({ '-q, --quiet': 'do not show progress' });

export type QuietOption = FlagValues<typeof QUIET_FLAG>;

const NAMES_HEADING = 'Names and groups:';

const NAME_FLAGS = flagGroup(NAMES_HEADING, {
  '--project <NAME>': 'project of the job',
  '--queue <NAME>': 'queue of the job',
  '--label <K=V>': { help: 'add a label', repeatable: true },
  '--group <ID>': 'add the job to this group',
});

const ENVIRONMENT_FLAGS = flagGroup('Environment:', {
  '--env <K=V>': { help: 'set an environment variable; K alone passes on its current value', repeatable: true },
  '--secret <NAME>': { help: 'expose a secret of the project as an environment variable', repeatable: true },
  '--workdir <PATH>': "working directory, relative to the job's work folder",
  '--stdin <FILE>': "text file for the job's standard input; read from standard input if FILE is -",
  '--access <MODE>': {
    help: 'rights of the job\'s token; "project" also allows uploads, test runs and pipelines (default: own)',
    choices: ['own', 'project'],
  },
  '--command-line': "append the node's quorate command to the PATH of the job",
});

const ISOLATION_FLAGS = flagGroup('Isolation:', {
  '--image <NAME>': "run in a container of this image, e.g. debian:12; COMMAND defaults to the image's command",
  '--isolation <MODE>': { help: 'run as a plain process or in a sandbox', choices: ['process', 'sandbox'] },
  '--network <MODE>': {
    help: 'network access from a sandbox or container; "none" reaches only this cluster',
    choices: ['outgoing', 'none'],
  },
});

const RESOURCE_FLAGS = flagGroup('Resources:', {
  '--cpu <N>': { help: 'CPUs to request, e.g. 2 or 0.5', parse: decimal },
  '--memory <SIZE>': 'memory to request, e.g. 512MiB or 2G',
  '--gpu <N>': { help: 'GPUs to request', parse: wholeNumber },
  '--resource <NAME=N>': { help: 'custom resource or device to request (repeatable)', parse: amounts },
  '--max-memory <SIZE>': 'memory limit, above which the job fails; without it, the queue may enforce --memory',
  '--max-cpu <N>': { help: 'CPU limit, which applies even if other CPUs are idle', parse: decimal },
  '--max-processes <N>': { help: 'maximum number of processes and threads', parse: atLeastOne },
  '--constraint <TEXT>': { help: 'run only on matching machines, e.g. "os == linux"', repeatable: true },
});

const SCHEDULING_FLAGS = flagGroup('Scheduling:', {
  '--priority <N>': { help: 'from 0 to 100; higher priorities start first', parse: wholeNumber },
  '--not-before <TIME>': 'earliest start time, e.g. 2030-01-31T08:00:00Z',
  '--after <ID>': { help: 'start after this job has succeeded; or use ID:failed or ID:finished', repeatable: true },
  '--resource-group <NAME>': 'run only one job of this resource group at a time',
  '--refuse-infeasible': 'reject the job if no runner of the cluster could ever run it',
});

const TIME_FLAGS = flagGroup('Timeouts and retries:', {
  '--timeout <DURATION>': 'maximum run time of an attempt, e.g. 10m',
  '--idle-timeout <DURATION>': 'maximum time that an attempt may produce no output, e.g. 5m',
  '--queue-timeout <DURATION>': 'maximum time that the job may wait to start',
  '--cancel-grace-period <DURATION>': 'time between TERM and KILL when the job is cancelled (default: 5s)',
  '--retry <N>': {
    help: 'number of retries after a failure; "never" also disables retries after the loss of a machine',
    parse: retryCount,
  },
  '--retry-memory <SIZE>': 'if the job runs out of memory, retry it with twice as much, up to this size',
  '--retention <DURATION>': 'how long the job is kept after it has ended, e.g. 7d',
});

const REUSE_FLAGS = flagGroup('Reuse:', {
  '--reuse': 'do not run the job if an equal one has succeeded, but use its output and files',
  '--fresh': 'run the job in any case, and let later jobs reuse this result; implies --reuse',
  '--max-age <DURATION>': 'with --reuse: how long ago the equal job may have ended (default: 7d)',
  '--reuse-system <NAME>': 'with --reuse: a name for the programs of the machine, which a plain process needs',
});

/** The flags that describe a job, except its name, for commands in which `--name` would be ambiguous. */
export const UNNAMED_SPEC_FLAGS = defineFlags({
  ...NAME_FLAGS,
  ...ENVIRONMENT_FLAGS,
  ...ISOLATION_FLAGS,
  ...RESOURCE_FLAGS,
  ...SCHEDULING_FLAGS,
  ...TIME_FLAGS,
  ...REUSE_FLAGS,
});

export const SPEC_FLAGS = defineFlags({
  ...flagGroup(NAMES_HEADING, { '--name <NAME>': 'display name' }),
  ...UNNAMED_SPEC_FLAGS,
});

export type SpecOptions = FlagValues<typeof SPEC_FLAGS>;

/** The inputs, outputs and caches of a job. */
export const FILE_FLAGS = flagGroup('Files:', {
  '--input <DIR>': "copy this folder's files into the job's work folder; only missing files are uploaded",
  '--git-ignore': 'with --input: skip the files that git ignores',
  '--only <PATTERN>': {
    help: 'with --input: give the job only these files or folders, e.g. src or **/*.go; !PATTERN leaves some out',
    repeatable: true,
  },
  '--outputs-of <ID>': { help: "use this job's outputs as inputs; ID:PATH places them at PATH", repeatable: true },
  '--writable': 'give the job writable copies of its input files',
  '--output <PATH>': { help: 'keep the files that match this path or pattern, e.g. reports/*.xml', repeatable: true },
  '--cache <KEY:PATH>': {
    help: 'restore PATH as the last job with this KEY left it, e.g. deps:node_modules',
    repeatable: true,
  },
});

export type FileOptions = FlagValues<typeof FILE_FLAGS>;

function commaSeparated(value: string, previous: readonly string[] | undefined): readonly string[] {
  return [...(previous ?? []), ...value.split(',').map((item) => item.trim())];
}

export function wholeNumber(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError('It must be a whole number.');
  return Number(text);
}

export function atLeastOne(text: string): number {
  const value = wholeNumber(text);
  if (value === 0) throw new InvalidArgumentError('It must be at least 1.');
  return value;
}

/** Parses a limit; `none` removes it. */
export function wholeNumberOrNone(text: string): number | 'none' {
  return text === 'none' ? text : wholeNumber(text);
}

export function atLeastOneOrNone(text: string): number | 'none' {
  return text === 'none' ? text : atLeastOne(text);
}

export function decimalOrNone(text: string): number | 'none' {
  return text === 'none' ? text : decimal(text);
}

export function decimal(text: string): number {
  if (!/^\d{1,15}(\.\d+)?$|^\.\d+$/.test(text)) throw new InvalidArgumentError('It must be a number.');
  return Number(text);
}

function amounts(text: string, previous: Readonly<Record<string, number>> | undefined): Record<string, number> {
  const equals = text.indexOf('=');
  if (equals <= 0) throw new InvalidArgumentError('It must be NAME=N, e.g. android=1.');
  return { ...previous, [text.slice(0, equals)]: decimal(text.slice(equals + 1)) };
}

function retryCount(text: string): number | 'never' {
  return text === 'never' ? text : wholeNumber(text);
}
