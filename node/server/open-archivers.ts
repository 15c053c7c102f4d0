import { join } from 'node:path';
import type { JobId } from '../../src/base/ids.ts';
import { systemDisk } from '../blobs/bytes/disk.ts';
import { Semaphore } from '../../src/async/semaphore.ts';
import type { HostedLogs } from './hosted/hosted-logs.ts';
import type { EndedAttempt } from '../../src/jobs/job.ts';
import { levelOf } from '../../src/state/tables/cluster-level.ts';
import { isLive } from '../../src/state/tables/state.ts';
import { createLogReader } from '../worker/logs/log-reader.ts';
import { DurableEnds, movesToBlob } from './logs/durable-ends.ts';
import { isWhole } from './logs/whole-logs.ts';
import { LogMirror } from './logs/log-mirror.ts';
import { LogArchiver, type LogArchiverDependencies } from './logs/log-archiver.ts';
import type { Replica } from './replica/replica.ts';
import { runnerLayout, runnerRoot, type AttemptKey } from '../platform/attempts/attempt-layout.ts';
import type { Foundation } from './foundation.ts';
import type { Services } from './services.ts';

/** Copies logs of jobs that run on other machines, which may be lost. */
export function mirrorLogs(
  { config, logger, network }: Foundation,
  replica: Replica,
  { blobs, jobs }: Pick<Services, 'blobs' | 'jobs'>,
): LogMirror {
  const folder = join(config.dataDir, 'mirrored-logs');
  // It is not started, because the mirror itself finds what an earlier process left.
  const archiver = new LogArchiver(
    {
      packs: blobs,
      replica,
      lacksLog: async (key) => (await endWithoutLog(jobs, key)) !== undefined,
      projectOf: projectIn(jobs),
      logger,
    },
    { folder, logs: 'copied' },
  );
  const findJob = (id: JobId) => jobs.find(id);
  const findLog = (id: JobId, attempt: number) => jobs.findLog(id, attempt);
  const state = () => replica.state;
  const disk = systemDisk(new Semaphore(1));
  return new LogMirror({ self: network.self, state, network, findJob, findLog, archiver, disk, logger }, { folder });
}

/** Archives the logs that hosted runners sent to this node, and removes the files of those that are archived. */
export function archiveHostedLogs(
  { logger, countLogs }: Foundation,
  replica: Replica,
  { blobs, jobs }: Pick<Services, 'blobs' | 'jobs'>,
  logs: HostedLogs,
): HostedLogs {
  const lacksLog = async (key: AttemptKey): Promise<boolean> => {
    const end = await endWithoutLog(jobs, key);
    return end?.via === logs.self && end.silent !== true && isWhole(end, logs.sizes(key));
  };
  const archiver = new LogArchiver(
    { packs: blobs, replica, lacksLog, projectOf: projectIn(jobs), logger },
    { folder: logs.folder, logs: 'own' },
  );
  countLogs(archiver);
  logs.archiveWith(archiver, lacksLog, (id) => jobs.find(id));
  return logs;
}

/** Archives the logs of this machine's attempts, so that they outlive it. */
export function archiveLogs(
  { config, logger, countLogs }: Foundation,
  replica: Replica,
  { blobs, jobs }: Services,
  shutdown: AsyncDisposableStack,
): LogArchiver {
  const folder = runnerLayout(runnerRoot(config.dataDir)).attempts;
  const reader = createLogReader(config.dataDir);
  const lacksLog = async (key: AttemptKey): Promise<boolean> => {
    const end = await endWithoutLog(jobs, key);
    return end !== undefined && end.startedAt !== null && isWhole(end, reader.sizes(key));
  };
  const archiver = new LogArchiver(
    { packs: blobs, replica, lacksLog, projectOf: projectIn(jobs), logger },
    { folder, logs: 'own' },
  );
  shutdown.defer(() => archiver.stop());
  countLogs(archiver);
  archiver.start();
  return archiver;
}

/** @param folder of the logs, in the layout of the runner */
export function durableEnds(
  { countLogs }: Foundation,
  replica: Replica,
  { blobs, jobs }: Pick<Services, 'blobs' | 'jobs'>,
  folder: string,
): DurableEnds {
  const canSucceed = ({ job: id, attempt }: AttemptKey): boolean => {
    const job = replica.state.jobs.get(id);
    // After a restart, this replica may not know the attempt yet.
    return job === undefined || !isLive(job) || job.current.attempt !== attempt || job.cancel === null;
  };
  const ends = new DurableEnds(
    { packs: blobs, projectOf: projectIn(jobs), canSucceed, level: () => levelOf(replica.state), now: Date.now },
    folder,
  );
  countLogs(ends);
  return ends;
}

async function endWithoutLog(jobs: Services['jobs'], { job, attempt }: AttemptKey): Promise<EndedAttempt | undefined> {
  const log = await jobs.findWholeLog(job, attempt);
  if (log !== null && !movesToBlob(log)) return undefined;
  return (await jobs.find(job))?.past.find((past) => past.attempt === attempt);
}

function projectIn(jobs: Services['jobs']): LogArchiverDependencies['projectOf'] {
  return async ({ job }) => (await jobs.find(job))?.plan.project;
}
