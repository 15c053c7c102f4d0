import {
  AUDIT,
  AUTH,
  IDENTITY_PROVIDER,
  IDENTITY_TOKEN,
  LOGIN,
  LOGOUT,
  SECRET,
  TOKEN,
} from './commands/access/access-commands.ts';
import { BACKUP } from './commands/backups/backup-commands.ts';
import { CLUSTER, DRAIN, RUNNERS, UNDRAIN } from './commands/cluster/cluster-commands.ts';
import { BLOB, CACHE, STORAGE } from './commands/content/content-commands.ts';
import { DOCTOR } from './commands/doctor/doctor-commands.ts';
import {
  BATCH,
  CANCEL,
  DEBUG,
  DELETE,
  EVENTS,
  EXEC,
  EXPLAIN,
  GET,
  GROUP,
  HOLD,
  JOBS,
  LOGS,
  PORT_FORWARD,
  RETRY,
  RUN,
  SHELL,
  STATUS,
  SUBMIT,
  WAIT,
} from './commands/jobs/job-commands.ts';
import { DEV, RECOVER, REJOIN, RESTORE, UP, WORKER } from './commands/node/node-commands.ts';
import { POOL } from './commands/pools/pool-commands.ts';
import { COMPLETION, SHOW_VERSION } from './commands/program/program-commands.ts';
import { PROJECT, QUEUE, SCHEDULE } from './commands/scheduling/scheduling-commands.ts';
import { TOP } from './commands/top/top-commands.ts';
import { type LazyCommand, withAction, withVerbs } from './flags/define-command.ts';
import { withAliases } from './flags/with-aliases.ts';
import type { CommandLayer, LayerCommand, MainSection, MoreSection } from './layer.ts';

const run = withAction(RUN, () => import('./commands/jobs/run.ts'));
const submit = withAction(SUBMIT, () => import('./commands/jobs/submit.ts'));
const batch = withAction(BATCH, () => import('./commands/jobs/batch.ts'));
const status = withAction(STATUS, () => import('./commands/jobs/status.ts'));
const explain = withAction(EXPLAIN, () => import('./commands/jobs/explain.ts'));
const logs = withAction(LOGS, () => import('./commands/jobs/logs.ts'));
const wait = withAction(WAIT, () => import('./commands/jobs/wait.ts'));
const get = withAction(GET, () => import('./commands/jobs/get.ts'));
const exec = withAction(EXEC, () => import('./commands/jobs/exec.ts'));
const shell = withAction(SHELL, () => import('./commands/jobs/exec.ts'));
const debug = withAction(DEBUG, () => import('./commands/jobs/debug.ts'));
const portForward = withAction(PORT_FORWARD, () => import('./commands/jobs/port-forward.ts'));

const job = withVerbs('job', 'list, show, cancel, retry and delete jobs', {
  list: withAction(JOBS, () => import('./commands/jobs/jobs.ts')),
  show: status,
  cancel: withAction(CANCEL, () => import('./commands/jobs/change-job.ts')),
  retry: withAction(RETRY, () => import('./commands/jobs/change-job.ts')),
  delete: withAction(DELETE, async () => ({ delete: (await import('./commands/jobs/change-job.ts')).deleteJob })),
  run,
  submit,
  batch,
  logs,
  explain,
  wait,
  get,
  exec,
  shell,
  debug,
  'port-forward': portForward,
});

const runner = withVerbs('runner', 'list and drain the machines that run jobs', {
  list: withAction(RUNNERS, () => import('./commands/cluster/runners.ts')),
  drain: withAction(DRAIN, () => import('./commands/cluster/runners.ts')),
  undrain: withAction(UNDRAIN, () => import('./commands/cluster/runners.ts')),
});

type Sections<Heading extends string = string> = Readonly<Record<Heading, readonly LazyCommand[]>>;

const MAIN_COMMANDS: Sections<MainSection> = {
  'Get started': [
    withAction(DEV, () => import('./commands/node/up.ts')),
    withAction(LOGIN, () => import('./commands/access/login.ts')),
    run,
  ],
  'See what happens': [job, logs, explain, withAction(TOP, () => import('./commands/top/top.ts'))],
};

const MORE_COMMANDS: Sections<MoreSection> = {
  Jobs: [submit, batch, status, wait, get, exec, shell, debug, portForward],
  Work: [
    withAction(GROUP, () => import('./commands/jobs/group.ts')),
    withAction(SCHEDULE, () => import('./commands/scheduling/schedules.ts')),
    withAction(QUEUE, () => import('./commands/scheduling/queues.ts')),
    withAction(PROJECT, () => import('./commands/scheduling/projects.ts')),
    withAction(HOLD, () => import('./commands/jobs/hold.ts')),
    withAction(EVENTS, () => import('./commands/jobs/events.ts')),
  ],
  Data: [
    withAction(SECRET, () => import('./commands/access/secrets.ts')),
    withAction(CACHE, () => import('./commands/content/caches.ts')),
    withAction(BLOB, () => import('./commands/content/blob.ts')),
    withAction(STORAGE, () => import('./commands/content/storage.ts')),
  ],
  Machines: [
    withAction(UP, () => import('./commands/node/up.ts')),
    withAction(WORKER, () => import('./commands/node/worker.ts')),
    runner,
    withAction(POOL, () => import('./commands/pools/pools.ts')),
    withAction(CLUSTER, () => import('./commands/cluster/cluster.ts')),
    withAction(DOCTOR, () => import('./commands/doctor/doctor.ts')),
  ],
  Access: [
    withAction(TOKEN, () => import('./commands/access/token.ts')),
    withAction(AUTH, () => import('./commands/access/token.ts')),
    withAction(LOGOUT, () => import('./commands/access/login.ts')),
    withAction(AUDIT, () => import('./commands/access/audit.ts')),
    withAction(IDENTITY_PROVIDER, () => import('./commands/access/identity-providers.ts')),
    withAction(IDENTITY_TOKEN, () => import('./commands/access/identity-providers.ts')),
  ],
  Recovery: [
    withAction(BACKUP, () => import('./commands/backups/backup.ts')),
    withAction(RESTORE, () => import('./commands/node/restore.ts')),
    withAction(RECOVER, () => import('./commands/node/recover.ts')),
    withAction(REJOIN, () => import('./commands/node/rejoin.ts')),
  ],
  Other: [
    withAction(COMPLETION, () => import('./commands/program/completion.ts')),
    withAction(SHOW_VERSION, () => import('./commands/program/version.ts')),
  ],
};

/**
 * Maps other spellings to their commands. Scripts use these spellings, so none is ever removed. An alias of a whole
 * command (`queues`) copies its subcommands, so it must come after the aliases of those subcommands (`queue reset`).
 */
const ALIASES: Readonly<Record<string, string>> = {
  jobs: 'job list',
  cancel: 'job cancel',
  retry: 'job retry',
  delete: 'job delete',
  runners: 'runner list',
  drain: 'runner drain',
  undrain: 'runner undrain',
  'queue reset': 'queue delete',
  queues: 'queue',
  'group status': 'group show',
  'blob stat': 'blob show',
  'secret remove': 'secret delete',
  'cache remove': 'cache delete',
  'identity-provider remove': 'identity-provider delete',
  // These aliases let `create`, `show` and `delete` work for commands whose own verb is more specific.
  'job create': 'job submit',
  'cluster show': 'cluster status',
  'token delete': 'token revoke',
};

/** Returns the sections of the help, with the commands of the layers inserted. */
export function listSections(layers: readonly CommandLayer[]): {
  readonly main: Sections;
  readonly more: Sections;
} {
  const added = layerCommands(layers);
  return { main: addToSections(MAIN_COMMANDS, added), more: addToSections(MORE_COMMANDS, added) };
}

/** Returns all commands with their aliases. The module of an action is imported only when its command runs. */
export function listCommands(layers: readonly CommandLayer[]): readonly LazyCommand[] {
  const { main, more } = listSections(layers);
  const unlisted = layerCommands(layers).filter(({ section }) => section === null);
  return withAliases(
    [...Object.values({ ...main, ...more }).flat(), ...unlisted.map(({ command }) => command)],
    layers.reduce((all, { aliases }) => ({ ...all, ...aliases }), ALIASES),
  );
}

function layerCommands(layers: readonly CommandLayer[]): readonly LayerCommand[] {
  return layers.flatMap(({ commands = [] }) => commands);
}

function addToSections(sections: Sections, added: readonly LayerCommand[]): Sections {
  return Object.fromEntries(
    Object.entries(sections).map(([heading, commands]) => [
      heading,
      added.filter(({ section }) => section === heading).reduce(insertCommand, commands),
    ]),
  );
}

function insertCommand(commands: readonly LazyCommand[], { command, before }: LayerCommand): readonly LazyCommand[] {
  const index = commands.findIndex(({ declaration }) => declaration.name === before);
  return commands.toSpliced(index === -1 ? commands.length : index, 0, command);
}
