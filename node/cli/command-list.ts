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
import { BUILDS } from './commands/builds/build-commands.ts';
import { CLUSTER, DRAIN, RUNNERS, UNDRAIN } from './commands/cluster/cluster-commands.ts';
import { BLOB, CACHE } from './commands/content/content-commands.ts';
import { DOCTOR } from './commands/doctor/doctor-commands.ts';
import {
  BATCH,
  CANCEL,
  DELETE,
  EVENTS,
  EXEC,
  EXPLAIN,
  GET,
  GROUP,
  JOBS,
  LOGS,
  RETRY,
  RUN,
  SHELL,
  STATUS,
  SUBMIT,
  WAIT,
} from './commands/jobs/job-commands.ts';
import { DEV, RECOVER, REJOIN, RESTORE, UP, WORKER } from './commands/node/node-commands.ts';
import { GITLAB, PIPELINE } from './commands/pipelines/pipeline-commands.ts';
import { POOL } from './commands/pools/pool-commands.ts';
import { COMPLETION, SHOW_VERSION } from './commands/program/program-commands.ts';
import { PROJECT, QUEUES, SCHEDULE } from './commands/scheduling/scheduling-commands.ts';
import { TEST, TESTS } from './commands/tests/test-commands.ts';
import { TOP } from './commands/top/top-commands.ts';
import { type LazyCommand, withAction } from './flags/define-command.ts';

/** All commands, under the headings and in the order of the help. An action is imported only when its command runs. */
export const COMMANDS: Readonly<Record<string, readonly LazyCommand[]>> = {
  'Nodes:': [
    withAction(DEV, () => import('./commands/node/up.ts')),
    withAction(UP, () => import('./commands/node/up.ts')),
    withAction(WORKER, () => import('./commands/node/worker.ts')),
    withAction(DOCTOR, () => import('./commands/doctor/doctor.ts')),
  ],
  'Submitting:': [
    withAction(RUN, () => import('./commands/jobs/run.ts')),
    withAction(SUBMIT, () => import('./commands/jobs/submit.ts')),
    withAction(BATCH, () => import('./commands/jobs/batch.ts')),
  ],
  'Jobs:': [
    withAction(JOBS, () => import('./commands/jobs/jobs.ts')),
    withAction(BUILDS, () => import('./commands/builds/builds.ts')),
    withAction(STATUS, () => import('./commands/jobs/status.ts')),
    withAction(EXPLAIN, () => import('./commands/jobs/explain.ts')),
    withAction(WAIT, () => import('./commands/jobs/wait.ts')),
    withAction(LOGS, () => import('./commands/jobs/logs.ts')),
    withAction(EXEC, () => import('./commands/jobs/exec.ts')),
    withAction(SHELL, () => import('./commands/jobs/exec.ts')),
    withAction(EVENTS, () => import('./commands/jobs/events.ts')),
    withAction(GET, () => import('./commands/jobs/get.ts')),
    withAction(CANCEL, () => import('./commands/jobs/change-job.ts')),
    withAction(RETRY, () => import('./commands/jobs/change-job.ts')),
    withAction(DELETE, async () => ({ delete: (await import('./commands/jobs/change-job.ts')).deleteJob })),
    withAction(GROUP, () => import('./commands/jobs/group.ts')),
    withAction(QUEUES, () => import('./commands/scheduling/queues.ts')),
    withAction(PROJECT, () => import('./commands/scheduling/projects.ts')),
    withAction(SCHEDULE, () => import('./commands/scheduling/schedules.ts')),
    withAction(SECRET, () => import('./commands/access/secrets.ts')),
    withAction(CACHE, () => import('./commands/content/caches.ts')),
    withAction(PIPELINE, () => import('./commands/pipelines/pipeline.ts')),
    withAction(TEST, () => import('./commands/tests/test.ts')),
    withAction(TESTS, () => import('./commands/tests/tests.ts')),
    withAction(GITLAB, () => import('./commands/pipelines/gitlab.ts')),
  ],
  'Machines:': [
    withAction(TOP, () => import('./commands/top/top.ts')),
    withAction(RUNNERS, () => import('./commands/cluster/runners.ts')),
    withAction(DRAIN, () => import('./commands/cluster/runners.ts')),
    withAction(UNDRAIN, () => import('./commands/cluster/runners.ts')),
    withAction(POOL, () => import('./commands/pools/pools.ts')),
    withAction(CLUSTER, () => import('./commands/cluster/cluster.ts')),
  ],
  'More:': [
    withAction(TOKEN, () => import('./commands/access/token.ts')),
    withAction(AUTH, () => import('./commands/access/token.ts')),
    withAction(LOGIN, () => import('./commands/access/login.ts')),
    withAction(LOGOUT, () => import('./commands/access/login.ts')),
    withAction(IDENTITY_PROVIDER, () => import('./commands/access/identity-providers.ts')),
    withAction(IDENTITY_TOKEN, () => import('./commands/access/identity-providers.ts')),
    withAction(AUDIT, () => import('./commands/access/audit.ts')),
    withAction(BLOB, () => import('./commands/content/blob.ts')),
    withAction(BACKUP, () => import('./commands/backups/backup.ts')),
    withAction(COMPLETION, () => import('./commands/program/completion.ts')),
    withAction(SHOW_VERSION, () => import('./commands/program/version.ts')),
  ],
  'Recovery:': [
    withAction(RECOVER, () => import('./commands/node/recover.ts')),
    withAction(REJOIN, () => import('./commands/node/rejoin.ts')),
    withAction(RESTORE, () => import('./commands/node/restore.ts')),
  ],
};
