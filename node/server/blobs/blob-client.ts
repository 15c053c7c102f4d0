import type { Level, Logger } from 'pino';
import type { BlobStore } from '../../blobs/api/blob-store.ts';
import type { JobTrees } from '../../blobs/api/job-trees.ts';
import type { RegistryMirror } from '../../blobs/api/registry-mirror.ts';
import type { WorkerBlobs } from '../../blobs/api/worker-blobs.ts';
import type { BlobHost, BlobHostOptions } from '../../blobs/blob-host.ts';
import type { BlobThreadCalls, BlobThreadData, MainThreadCalls } from '../../blobs/blob-thread.ts';
import type { ReleaseNames } from '../../blobs/local/eviction.ts';
import type { LogArchives } from '../../blobs/log-archives.ts';
import type { NeededChange } from '../../blobs/needed/needs.ts';
import { forwardCalls } from '../../platform/threads/thread-calls.ts';
import { Thread } from '../../platform/threads/thread.ts';

/** The methods of `BlobHost` that the main thread can call. */
export interface BlobClient
  extends
    BlobStore,
    JobTrees,
    LogArchives,
    RegistryMirror,
    WorkerBlobs,
    Pick<
      BlobHost,
      | 'need'
      | 'measure'
      | 'measureAll'
      | 'usage'
      | 'setMembers'
      | 'setLevel'
      | 'setKeys'
      | 'bulkAddresses'
      | 'reaches'
      | 'handOver'
      | 'figures'
    >,
    Pick<BlobThreadCalls, 'serveGrpc' | 'close'> {}

export interface BlobClientDependencies {
  /** A module that calls `runBlobThread`. */
  readonly entry: URL;
  readonly logger: Logger;
  /** Called if the thread crashes, which is a bug. */
  readonly onFatal: (error: Error) => void;
  readonly releaseNames: ReleaseNames;
  /** Called with each write of outputs or logs. */
  readonly onJobWrite?: (write: Promise<unknown>) => void;
}

/** A report that content is no longer needed waits at most this long for another message, instead of waking the thread. */
const DROPPED_NEEDS_MS = 100;
const JOB_WRITES: ReadonlySet<string> = new Set<keyof BlobClient>(['keep', 'storeLogs', 'putForWorker', 'checkTree']);
const LOG_LEVELS: Readonly<Record<number, Level>> = { 10: 'trace', 20: 'debug', 30: 'info', 40: 'warn', 50: 'error' };

/** Starts the blob thread. @throws Fault `diskFull`, `diskFailed`, `corrupt` when the store cannot be opened */
export async function startBlobClient(
  dependencies: BlobClientDependencies,
  options: BlobHostOptions,
): Promise<BlobClient> {
  const unsentNeeds: NeededChange[] = [];
  let needsTimer: NodeJS.Timeout | undefined;
  // The eviction that has asked must learn what is no longer needed before it gets the answer.
  const releaseNames: ReleaseNames = (...names) => dependencies.releaseNames(...names).finally(sendNeeds);
  const thread = await startThread({ ...dependencies, releaseNames }, options);

  function sendNeeds(): void {
    clearTimeout(needsTimer);
    needsTimer = undefined;
    if (unsentNeeds.length > 0) thread.notify('needAll', unsentNeeds.splice(0));
  }

  function callHost(method: string, args: readonly unknown[]): Promise<unknown> {
    sendNeeds();
    const answer = thread.call(`host.${method}`, args);
    if (JOB_WRITES.has(method)) dependencies.onJobWrite?.(answer);
    return answer;
  }

  return forwardCalls<BlobClient>(callHost, {
    need(change) {
      unsentNeeds.push(change);
      if (change.kind !== 'some' || change.added.length > 0) sendNeeds();
      else needsTimer ??= setTimeout(sendNeeds, DROPPED_NEEDS_MS).unref();
    },
    async missing(names) {
      sendNeeds();
      // Lists of strings and numbers cross to the other thread many times faster than objects.
      const functions = names.map((name) => name.function);
      const hashes = names.map(({ hash }) => hash);
      const sizes = names.map(({ size }) => size ?? null);
      const positions = new Set(await thread.remote.missingAt(functions, hashes, sizes));
      return names.filter((_, at) => positions.has(at));
    },
    serveGrpc: (grpc, core) => thread.remote.serveGrpc(grpc, core),
    async close() {
      sendNeeds();
      if (!thread.isClosed) await thread.remote.close();
      // An unfinished stream must not delay the end of the thread.
      await thread.stop();
    },
  });
}

async function startThread(
  { entry, logger: parent, onFatal, releaseNames }: BlobClientDependencies,
  options: BlobHostOptions,
): Promise<Thread<BlobThreadCalls>> {
  const logger = parent.child({ part: 'blobs' });
  let isReady = false;
  const thread = new Thread<BlobThreadCalls>(entry, {
    name: 'blobs',
    data: { ...options, logLevel: logger.level } satisfies BlobThreadData,
    onEnd(error) {
      // Once the thread has exited, its last log lines have arrived.
      if (isReady && error !== null) void thread.stop(error).then(() => onFatal(error));
    },
  });
  thread.serve<MainThreadCalls>({
    releaseNames,
    log(line) {
      const { level, time: _time, msg = '', ...fields } = JSON.parse(line) as Record<string, unknown>;
      logger[LOG_LEVELS[Number(level)] ?? 'info'](fields, String(msg));
    },
  });
  await thread.remote.ready().catch(async (error: unknown) => {
    await thread.stop();
    throw error;
  });
  isReady = true;
  return thread;
}
