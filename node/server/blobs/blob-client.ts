import type { Level, Logger } from 'pino';
import type { WantedBlob } from '../../../src/content/cas/digest.ts';
import type {
  BlobHost,
  BlobMembership,
  BlobSpace,
  BlobStore,
  BucketControl,
  BucketLog,
  JobTreeStore,
  LogArchives,
  NeededChange,
  ReadDiscards,
  RegistryMirror,
  FreeIdle,
  ReleaseNames,
  ResultStore,
  ReuseContent,
  WorkerBlobs,
} from '../../blobs/index.ts';
import type { BlobThreadCalls, BlobThreadData, MainThreadCalls } from '../../blobs/blob-thread.ts';
import { forwardCalls } from '../../platform/threads/thread-calls.ts';
import { Thread } from '../../platform/threads/thread.ts';
import { NeedSender } from './need-sender.ts';

/** The parts of the blob thread, as far as the main thread can call them. */
interface BlobParts {
  readonly store: BlobStore;
  readonly results: ResultStore;
  readonly trees: JobTreeStore;
  readonly reuse: ReuseContent;
  readonly logs: LogArchives;
  readonly workers: WorkerBlobs;
  readonly mirror: RegistryMirror;
  readonly membership: Pick<BlobMembership, keyof BlobMembership>;
  readonly space: Pick<BlobSpace, 'measure' | 'measureAll' | 'usage'>;
  readonly bucket: Omit<BucketControl, 'useBucketLog'>;
}

type PartMethod = { [Part in keyof BlobParts]: `${Part}.${keyof BlobParts[Part] & string}` }[keyof BlobParts];

/** The blob store as the main thread sees it. */
export interface BlobClient extends BlobParts, Pick<BlobHost, 'figures'>, Pick<BlobThreadCalls, 'serveGrpc' | 'close'> {
  /** Reports which trees unfinished jobs and names need. Their blobs are not evicted. */
  need(change: NeededChange): void;
  /** Sets the function that makes room on a full disk before blobs are evicted. */
  freeIdleWith(free: FreeIdle): void;
}

export interface BlobClientDependencies {
  /** A module that calls `runBlobThread`. */
  readonly entry: URL;
  readonly logger: Logger;
  /** Called if the thread crashes, which is a bug. */
  readonly onFatal: (error: Error) => void;
  readonly releaseNames: ReleaseNames;
  readonly bucketLog: BucketLog;
  readonly readDiscards: ReadDiscards;
  /** Called with each write of outputs or logs. */
  readonly onJobWrite?: (write: Promise<unknown>) => void;
}

const JOB_WRITES: ReadonlySet<string> = new Set([
  'trees.keep',
  'host.logs.storeLogs',
  'host.workers.putForWorker',
  'host.workers.checkTree',
] satisfies `${'host.' | ''}${PartMethod}`[]);
const LOG_LEVELS: Readonly<Record<number, Level>> = { 10: 'trace', 20: 'debug', 30: 'info', 40: 'warn', 50: 'error' };

/**
 * Starts the blob thread, and returns a client that forwards calls to it.
 * @throws Fault `diskFull`, `diskFailed`, `corrupt` when the store cannot be opened
 */
export async function startBlobClient(
  dependencies: BlobClientDependencies,
  options: Omit<BlobThreadData, 'logLevel'>,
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
  let free: FreeIdle | null = null;
  const freeIdle: FreeIdle = async (...request) => (await free?.(...request)) ?? 0;
  const thread: Thread<BlobThreadCalls> = await startThread(
    { ...dependencies, releaseNames, freeIdle, bucketLog },
    options,
  );

  /** Deletes names to free space. Sends the changed needs before it returns, so the eviction sees what was freed. */
  async function releaseNames(...names: Parameters<ReleaseNames>): ReturnType<ReleaseNames> {
    try {
      return await dependencies.releaseNames(...names);
    } finally {
      await needs.flush();
    }
  }

  function call(method: string, args: readonly unknown[]): Promise<unknown> {
    const answer = needs.after(() => thread.call(method, args));
    if (JOB_WRITES.has(method)) dependencies.onJobWrite?.(answer);
    return answer;
  }

  /** @param local methods of the part that are not simply forwarded */
  function part<Name extends keyof BlobParts & keyof BlobHost>(
    name: Name,
    local: Partial<BlobParts[Name]> = {},
  ): BlobParts[Name] {
    return forwardCalls((method, args) => call(`host.${name}.${method}`, args), local);
  }

  async function missing(names: readonly WantedBlob[]): Promise<readonly WantedBlob[]> {
    // Lists of strings and numbers cross to the other thread many times faster than objects.
    const functions = names.map((name) => name.function);
    const hashes = names.map(({ hash }) => hash);
    const sizes = names.map(({ size }) => size ?? null);
    const positions = new Set(await needs.after(() => thread.remote.missingAt(functions, hashes, sizes)));
    return names.filter((_, at) => positions.has(at));
  }

  return {
    store: part('store', { missing }),
    results: thread.remote.host.results,
    trees: forwardCalls<JobTreeStore>((method, args) => call(`trees.${method}`, args), {}),
    reuse: part('reuse'),
    logs: part('logs'),
    workers: part('workers'),
    mirror: part('mirror'),
    membership: part('membership'),
    space: part('space'),
    // This call skips the queue of needs, because eviction begins once the needs have arrived and must know of the
    // bucket by then.
    bucket: part('bucket', { setBucket: (settings) => thread.remote.host.bucket.setBucket(settings) }),
    need: (change) => needs.add(change),
    freeIdleWith: (given) => void (free = given),
    figures: () => needs.after(() => thread.remote.host.figures()),
    serveGrpc: (grpc, core) => thread.remote.serveGrpc(grpc, core),
    async close() {
      await needs.flush();
      if (!thread.isClosed) await thread.remote.close();
      // An unfinished stream must not delay the end of the thread.
      await thread.stop();
    },
  };
}

async function startThread(
  {
    entry,
    logger: parent,
    onFatal,
    releaseNames,
    freeIdle,
    bucketLog,
    readDiscards,
  }: BlobClientDependencies & Pick<MainThreadCalls, 'freeIdle'>,
  options: Omit<BlobThreadData, 'logLevel'>,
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
    freeIdle,
    bucketLog,
    readDiscards,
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
