import type { Level, Logger } from 'pino';
import type {
  BlobHost,
  BlobHostOptions,
  BlobStore,
  BucketLog,
  JobTreeStore,
  LogArchives,
  RegistryMirror,
  ReleaseNames,
  WorkerBlobs,
} from '../../blobs/index.ts';
import type { BlobThreadCalls, BlobThreadData, MainThreadCalls } from '../../blobs/blob-thread.ts';
import { forwardCalls } from '../../platform/threads/thread-calls.ts';
import { Thread } from '../../platform/threads/thread.ts';
import { NeedSender } from './need-sender.ts';

/** The methods of `BlobHost` that the main thread can call. */
export interface BlobClient
  extends
    BlobStore,
    JobTreeStore,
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
      | 'setBucket'
      | 'bucketStatus'
      | 'bucketUsage'
      | 'bulkAddresses'
      | 'reaches'
      | 'handOver'
      | 'figures'
    >,
    Pick<BlobThreadCalls, 'results' | 'serveGrpc' | 'close'> {}

export interface BlobClientDependencies {
  /** A module that calls `runBlobThread`. */
  readonly entry: URL;
  readonly logger: Logger;
  /** Called if the thread crashes, which is a bug. */
  readonly onFatal: (error: Error) => void;
  readonly releaseNames: ReleaseNames;
  readonly bucketLog: BucketLog;
  /** Called with each write of outputs or logs. */
  readonly onJobWrite?: (write: Promise<unknown>) => void;
}

const JOB_WRITES: ReadonlySet<string> = new Set<keyof BlobClient>(['keep', 'storeLogs', 'putForWorker', 'checkTree']);
const LOG_LEVELS: Readonly<Record<number, Level>> = { 10: 'trace', 20: 'debug', 30: 'info', 40: 'warn', 50: 'error' };

/**
 * Starts the blob thread, and returns a client that forwards calls to it.
 * @throws Fault `diskFull`, `diskFailed`, `corrupt` when the store cannot be opened
 */
export async function startBlobClient(
  dependencies: BlobClientDependencies,
  options: BlobHostOptions,
): Promise<BlobClient> {
  const needs = new NeedSender({
    stageNeeds: (from, part) => thread.notify('stageNeeds', from, part),
    needAll: (changes) => thread.notify('needAll', changes),
  });
  const bucketLog: BucketLog = {
    ...dependencies.bucketLog,
    /** Sends the pending needs before it answers, because the bucket's collector must know them before it deletes. */
    async leads() {
      const leads = await dependencies.bucketLog.leads();
      await needs.flush();
      return leads;
    },
  };
  const thread: Thread<BlobThreadCalls> = await startThread({ ...dependencies, releaseNames, bucketLog }, options);

  /** Deletes names to free space. Sends the changed needs before it returns, so the eviction sees what was freed. */
  async function releaseNames(...names: Parameters<ReleaseNames>): ReturnType<ReleaseNames> {
    try {
      return await dependencies.releaseNames(...names);
    } finally {
      await needs.flush();
    }
  }

  function callHost(method: string, args: readonly unknown[]): Promise<unknown> {
    const answer = needs.after(() => thread.call(`host.${method}`, args));
    if (JOB_WRITES.has(method)) dependencies.onJobWrite?.(answer);
    return answer;
  }

  return forwardCalls<BlobClient>(callHost, {
    need: (change) => needs.add(change),
    // This call skips the queue of needs, because eviction begins once the needs have arrived and must know of the
    // bucket by then.
    setBucket: async (settings) => void (await thread.call('host.setBucket', [settings])),
    async missing(names) {
      // Lists of strings and numbers cross to the other thread many times faster than objects.
      const functions = names.map((name) => name.function);
      const hashes = names.map(({ hash }) => hash);
      const sizes = names.map(({ size }) => size ?? null);
      const positions = new Set(await needs.after(() => thread.remote.missingAt(functions, hashes, sizes)));
      return names.filter((_, at) => positions.has(at));
    },
    results: thread.remote.results,
    serveGrpc: (grpc, core) => thread.remote.serveGrpc(grpc, core),
    async close() {
      await needs.flush();
      if (!thread.isClosed) await thread.remote.close();
      // An unfinished stream must not delay the end of the thread.
      await thread.stop();
    },
  });
}

async function startThread(
  { entry, logger: parent, onFatal, releaseNames, bucketLog }: BlobClientDependencies,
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
    bucketLog,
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
