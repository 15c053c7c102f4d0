import { join } from 'node:path';
import { Semaphore } from '../../src/async/semaphore.ts';
import type { JobId } from '../../src/base/ids.ts';
import type { EndedAttempt } from '../../src/jobs/job.ts';
import { levelOf } from '../../src/state/tables/cluster-level.ts';
import { type ClusterState, isLive } from '../../src/state/index.ts';
import { systemDisk } from '../blobs/bytes/index.ts';
import type { LogArchives } from '../blobs/index.ts';
import { runnerLayout, runnerRoot, type AttemptKey } from '../platform/attempts/attempt-layout.ts';
import type { LogReader } from '../runner/index.ts';
import { createLogReader } from '../worker/index.ts';
import type { Foundation } from './foundation.ts';
import { DurableEnds, movesToBlob } from './logs/durable-ends.ts';
import {
  LogArchiver,
  type LogArchiverDependencies,
  type LogArchiverOptions,
  registerLogMetrics,
} from './logs/log-archiver.ts';
import { LogMirror } from './logs/log-mirror.ts';
import { PushedLogs } from './logs/pushed-logs.ts';
import { isLogWhole, wholeLogs } from './logs/whole-logs.ts';
import type { JobStore } from './service/jobs/job-store.ts';

/**
 * A member has logs in three folders with the same layout: those of its own runner, those that workers and
 * hosted runners push to it, and the copies that it pulls from other members.
 */
export interface MemberLogs {
  /** Reads own and pushed logs. A pulled copy is read only once it is archived. */
  readonly reader: LogReader;
  readonly ownArchiver: LogArchiver;
  readonly ownEnds: DurableEnds;
  readonly pushed: PushedLogs;
  readonly pushedEnds: DurableEnds;
  readonly mirror: LogMirror;
}

/** Connects the parts that store logs. The caller starts and stops them. */
export function openLogs(
  member: Foundation,
  { archives, jobs }: { readonly archives: LogArchives; readonly jobs: JobStore },
): MemberLogs {
  const { self, replica, registry, now } = member;
  const { dataDir } = member.config;
  const ownerOf = async ({ job }: AttemptKey) => (await jobs.find(job))?.plan;
  const archiverOf = (lacksLog: LogArchiverDependencies['lacksLog'], options: LogArchiverOptions) =>
    new LogArchiver(member, { archives, ownerOf, lacksLog }, options);
  const ending = {
    archives,
    ownerOf,
    canSucceed: (key: AttemptKey) => canSucceed(replica.state, key),
    level: () => levelOf(replica.state),
    now,
  };

  const ownFolder = runnerLayout(runnerRoot(dataDir)).attempts;
  const ownReader = createLogReader(dataDir);
  const lacksOwn = async (key: AttemptKey): Promise<boolean> => {
    const end = await endWithoutLog(jobs, key);
    return end !== undefined && end.startedAt !== null && isLogWhole(end, ownReader.sizes(key));
  };
  const ownArchiver = archiverOf(lacksOwn, { folder: ownFolder, logs: 'own' });
  const ownEnds = new DurableEnds(ending, ownFolder);

  const root = join(dataDir, 'hosted');
  const pushedFolder = runnerLayout(runnerRoot(root)).attempts;
  const lacksPushed = async (key: AttemptKey): Promise<boolean> => {
    const end = await endWithoutLog(jobs, key);
    return end?.via === self && end.silent !== true && isLogWhole(end, pushed.sizes(key));
  };
  const pushedArchiver = archiverOf(lacksPushed, { folder: pushedFolder, logs: 'own' });
  const findJob = (id: JobId) => jobs.find(id);
  const pushed = new PushedLogs(member, { findJob, lacksLog: lacksPushed, archiver: pushedArchiver }, { root });
  const pushedEnds = new DurableEnds(ending, pushedFolder);

  const copyFolder = join(dataDir, 'mirrored-logs');
  const lacksCopy = async (key: AttemptKey) => (await endWithoutLog(jobs, key)) !== undefined;
  // This archiver is never started, because the mirror itself finds what an earlier process left.
  const copyArchiver = archiverOf(lacksCopy, { folder: copyFolder, logs: 'copied' });
  const disk = systemDisk(new Semaphore(1));
  const mirror = new LogMirror(member, { jobs, disk, archiver: copyArchiver }, { folder: copyFolder });

  registerLogMetrics(registry, [ownArchiver, ownEnds, pushedArchiver, pushedEnds]);
  return { reader: wholeLogs(pushed.readerWith(ownReader), jobs), ownArchiver, ownEnds, pushed, pushedEnds, mirror };
}

function canSucceed(state: ClusterState, { job: id, attempt }: AttemptKey): boolean {
  const job = state.jobs.get(id);
  // After a restart, this replica may not know the attempt yet, so only a known cancellation rules success out.
  return job === undefined || !isLive(job) || job.current.attempt !== attempt || job.cancel === null;
}

async function endWithoutLog(jobs: JobStore, { job, attempt }: AttemptKey): Promise<EndedAttempt | undefined> {
  const log = await jobs.findWholeLog(job, attempt);
  if (log !== null && !movesToBlob(log)) return undefined;
  return (await jobs.find(job))?.past.find((past) => past.attempt === attempt);
}
