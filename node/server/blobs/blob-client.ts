import { getCompileCacheDir } from 'node:module';
import { type MessagePort, type Transferable, Worker } from 'node:worker_threads';
import type { Logger, Level } from 'pino';
import type { NetworkKeys } from '../../platform/libp2p/cluster-key.ts';
import type {
  BlobCall,
  BlobResults,
  BlobThreadData,
  FromThread,
  GrpcEdgeOptions,
  ToThread,
} from '../../blobs/thread-messages.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import type { BlobName, WantedBlob } from '../../../src/content/cas/digest.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { MirroredRepository } from '../../../src/content/images/image-name.ts';
import type { Outputs } from '../../../src/jobs/job.ts';
import type { LogPack, LogPacks } from '../../blobs/api/log-packs.ts';
import type { InputSharing, JobTrees, OutputPlaces, TreePart } from '../../blobs/api/job-trees.ts';
import type {
  CheckedTree,
  ClaimedTree,
  ProvenRead,
  Receipt,
  WorkerBlobs,
  WorkerPut,
} from '../../blobs/api/worker-blobs.ts';
import type { ByteRange } from '../../blobs/bytes/blob-bytes.ts';
import type { Arrival, MirroredContent, RegistryMirror } from '../../blobs/api/registry-mirror.ts';
import type { BlobMembers } from '../../blobs/peers/holders.ts';
import { fromPlain } from '../../platform/threads/plain-error.ts';
import type {
  Blob,
  BlobFigures,
  BlobPart,
  BlobStore,
  BlobUploads,
  HandOver,
  PartResult,
  PutRequest,
  PutResult,
  BulkAddresses,
} from '../../blobs/api/blob-store.ts';
import type { NeededChange, NeededSize, Precision } from '../../blobs/needed/needs.ts';
import { gathered, ThreadStreams } from '../../platform/threads/thread-streams.ts';

interface Waiting {
  readonly resolve: (result: never) => void;
  readonly reject: (error: Error) => void;
}

const WHOLE: ByteRange = { start: 0, end: Number.MAX_SAFE_INTEGER };
/** That content is no longer needed waits at most this long for another message, instead of waking the thread. */
const DROPPED_NEEDS_MS = 100;
const WRITES_OF_JOBS: ReadonlySet<BlobCall['method']> = new Set(['keep', 'packLogs', 'putForWorker', 'checkTree']);

/** The main thread's client of the blob store: it starts the blob thread and forwards requests to it. */
export class BlobClient implements BlobStore, JobTrees, LogPacks, RegistryMirror, WorkerBlobs {
  readonly uploads: BlobUploads = {
    begin: (project) => this.#call({ method: 'beginUpload', project }),
    append: (upload, at, source) => this.#send({ method: 'appendUpload', upload, at }, source),
    size: (upload) => this.#call({ method: 'uploadSize', upload }),
    finish: (upload, name, { keepUntil = null } = {}) =>
      this.#call({ method: 'finishUpload', upload, name, keepUntil }),
    drop: async (upload) => void (await this.#call({ method: 'dropUpload', upload })),
  };
  /** Called with each write of outputs or logs. */
  onJobWrite: (write: Promise<unknown>) => void = () => {};
  readonly #worker: Worker;
  readonly #logger: Logger;
  readonly #streams: ThreadStreams;
  readonly #waiting = new Map<number, Waiting>();
  readonly #exited: Promise<void>;
  /** Changes that were not sent yet. */
  readonly #needs: NeededChange[] = [];
  #needsTimer: NodeJS.Timeout | undefined;
  #next = 1;
  #failure: Error | null = null;

  /**
   * @param entry a module that calls `runBlobThread`
   * @param onFatal called when the thread ended unexpectedly, which is a bug
   * @throws Fault `diskFull`, `diskFailed`, `corrupt` when the store cannot be opened
   */
  static async start(
    {
      entry,
      logger,
      onFatal,
    }: { readonly entry: URL; readonly logger: Logger; readonly onFatal: (error: Error) => void },
    data: Omit<BlobThreadData, 'logLevel'>,
  ): Promise<BlobClient> {
    const opened = Promise.withResolvers<void>();
    const child = logger.child({ part: 'blobs' });
    const workerData: BlobThreadData = { ...data, logLevel: child.level };
    // A thread uses the cache of compiled code only if its environment names it.
    const cache = getCompileCacheDir();
    const env = { ...(cache !== undefined && { NODE_COMPILE_CACHE: cache }), ...process.env };
    const worker = new Worker(entry, { workerData, env, name: 'blobs' });
    const client = new BlobClient(worker, child, opened);
    await opened.promise.catch(async (error: unknown) => {
      await worker.terminate();
      throw error;
    });
    void client.#exited.then(() => {
      if (client.#failure === null) client.#fail(new Fault('stopping', 'the blob thread ended'));
      else onFatal(client.#failure);
    });
    return client;
  }

  private constructor(worker: Worker, logger: Logger, opened: PromiseWithResolvers<void>) {
    this.#worker = worker;
    this.#logger = logger;
    this.#streams = new ThreadStreams((message, transfer) => this.#post(message, transfer));
    const exited = Promise.withResolvers<void>();
    this.#exited = exited.promise;
    worker.on('message', (message: FromThread) => this.#receive(message, opened));
    worker.on('error', (error) => {
      const cause = error instanceof Error ? error : new Error(String(error));
      this.#fail(cause);
      opened.reject(cause);
    });
    worker.on('exit', () => exited.resolve());
  }

  async put(name: BlobName, source: AsyncIterable<Uint8Array>, request: PutRequest = {}): Promise<PutResult> {
    const { size = null, keepUntil = null, project } = request;
    return await this.#send({ method: 'put', name, size, keepUntil, project }, source);
  }

  async putAll(source: AsyncIterable<Uint8Array>): Promise<readonly string[]> {
    return await this.#send({ method: 'putAll' }, source);
  }

  async putPart(part: BlobPart, source: AsyncIterable<Uint8Array>): Promise<PartResult> {
    return await this.#send({ method: 'putPart', part }, source);
  }

  async putFile(name: BlobName, path: string, { keepUntil }: Pick<PutRequest, 'keepUntil'> = {}): Promise<PutResult> {
    return await this.#call({ method: 'putFile', name, path, keepUntil: keepUntil ?? null });
  }

  async open(name: BlobName, range: ByteRange = WHOLE): Promise<Blob> {
    const { result, stream } = await this.#receiveStream({ method: 'open', name, range });
    return { size: result.size, stream };
  }

  async stat(name: BlobName): Promise<{ readonly size: number } | null> {
    return await this.#call({ method: 'stat', name });
  }

  async missing(names: readonly WantedBlob[]): Promise<readonly BlobName[]> {
    // Lists of strings and numbers cross to the other thread many times faster than objects.
    const lists = {
      functions: names.map((name) => name.function),
      hashes: names.map(({ hash }) => hash),
      sizes: names.map(({ size }) => size ?? null),
    };
    const positions = new Set(await this.#call({ method: 'missingAt', ...lists }));
    return names.filter((_, at) => positions.has(at));
  }

  async exportAll(names: readonly WantedBlob[]): Promise<Blob['stream']> {
    return (await this.#receiveStream({ method: 'exportAll', names })).stream;
  }

  /** Reports which trees unfinished jobs need. Their blobs are not evicted. */
  async need(change: NeededChange): Promise<void> {
    this.#needs.push(change);
    if (change.kind !== 'some' || change.added.length > 0) this.#postNeeds();
    else this.#needsTimer ??= setTimeout(() => this.#postNeeds(), DROPPED_NEEDS_MS).unref();
  }

  /** What the top-level project of this project keeps from eviction, by the reports of `need`. */
  async measure(project: string, precision: Precision): Promise<NeededSize> {
    return await this.#call({ method: 'measure', project, precision });
  }

  async setMembers(members: BlobMembers): Promise<void> {
    await this.#call({ method: 'members', ...members });
  }

  /** @param level of the cluster, once the data folder is prepared for it */
  async setLevel(level: number): Promise<void> {
    await this.#call({ method: 'level', level });
  }

  async setKeys(keys: NetworkKeys): Promise<void> {
    await this.#call({ method: 'keys', keys });
  }

  /** Returns the address at which this node accepts blobs, and starts to listen there. */
  async bulkAddresses(): Promise<BulkAddresses> {
    return await this.#call({ method: 'bulkAddresses' });
  }

  /**
   * Copies blobs, for a limited time, to the members that should hold them once this node has left. Returns what
   * remains.
   */
  async handOver(): Promise<HandOver> {
    return await this.#call({ method: 'handOver' });
  }

  async materialise(
    parts: readonly TreePart[],
    folder: string,
    signal: AbortSignal,
    sharing: InputSharing = 'shared',
  ): Promise<void> {
    signal.throwIfAborted();
    const { id, answer } = this.#start({ method: 'materialise', parts, folder, sharing });
    const abandon = (): void => void this.#call({ method: 'abandon', call: id }).catch(() => undefined);
    signal.addEventListener('abort', abandon);
    try {
      await answer;
    } finally {
      signal.removeEventListener('abort', abandon);
    }
  }

  async keep(places: OutputPlaces): Promise<Outputs | null> {
    return await this.#call({ method: 'keep', places });
  }

  async checkDisk(removable: readonly string[] = []): Promise<number> {
    return await this.#call({ method: 'checkDisk', removable });
  }

  async readProven(read: ProvenRead): Promise<Blob['stream']> {
    return (await this.#receiveStream({ method: 'readProven', read })).stream;
  }

  async putForWorker(source: AsyncIterable<Uint8Array>, put: WorkerPut): Promise<Receipt> {
    return await this.#send({ method: 'putForWorker', put }, source);
  }

  async checkTree(tree: ClaimedTree): Promise<CheckedTree | null> {
    return await this.#call({ method: 'checkTree', tree });
  }

  /** @param core the port on which this thread answers the calls of the gRPC edge. @throws as `listenError` */
  async serveGrpc(options: GrpcEdgeOptions, core: MessagePort): Promise<{ readonly port: number }> {
    return await this.#call({ method: 'serveGrpc', options, core }, [core]);
  }

  async packLogs(folder: string, attempts: readonly AttemptKey[], project?: string): Promise<LogPack> {
    return await this.#call({ method: 'packLogs', folder, attempts, project });
  }

  async resolveTag(repository: MirroredRepository, tag: string): Promise<BlobName> {
    return await this.#call({ method: 'resolveTag', repository, tag });
  }

  async provide(content: MirroredContent, project?: string): Promise<void> {
    await this.#call({ method: 'provide', content, project });
  }

  async beginFetch(content: MirroredContent, project?: string): Promise<Arrival | null> {
    return await this.#call({ method: 'beginFetch', content, project });
  }

  async openArrival(arrival: Arrival, range: ByteRange = WHOLE): Promise<Blob['stream']> {
    return (await this.#receiveStream({ method: 'openArrival', arrival, range })).stream;
  }

  async figures(): Promise<BlobFigures> {
    return await this.#call({ method: 'figures' });
  }

  async close(): Promise<void> {
    if (this.#failure === null) await this.#call({ method: 'close' });
    // An unfinished stream must not delay the end of the thread.
    await this.#worker.terminate();
    await this.#exited;
  }

  async #receiveStream<Call extends BlobCall>(
    call: Call,
  ): Promise<{ readonly result: BlobResults[Call['method']]; readonly stream: Blob['stream'] }> {
    const { id, answer } = this.#start(call);
    const stream = this.#streams.receive(id);
    try {
      return { result: await answer, stream };
    } catch (error) {
      this.#streams.forget(id);
      throw error;
    }
  }

  async #send<Call extends BlobCall>(
    call: Call,
    source: AsyncIterable<Uint8Array>,
  ): Promise<BlobResults[Call['method']]> {
    const { id, answer } = this.#start(call);
    let failure: unknown = null;
    void this.#streams.send(id, gathered(source)).then((thrown) => (failure = thrown));
    try {
      return await answer;
    } catch (error) {
      // An error of the source is thrown as it was, not as it came back from the thread.
      throw failure ?? error;
    } finally {
      // After a failure the source may be half read. It is closed without waiting, because it may never yield again.
      this.#streams.onMessage({ kind: 'leave', stream: id });
    }
  }

  #call<Call extends BlobCall>(call: Call, transfer: Transferable[] = []): Promise<BlobResults[Call['method']]> {
    return this.#start(call, transfer).answer;
  }

  #start<Call extends BlobCall>(
    call: Call,
    transfer: Transferable[] = [],
  ): { readonly id: number; readonly answer: Promise<BlobResults[Call['method']]> } {
    const id = this.#next;
    this.#next += 1;
    const answer = new Promise<BlobResults[Call['method']]>((resolve, reject) => {
      if (this.#failure !== null) reject(this.#failure);
      else this.#waiting.set(id, { resolve, reject });
    });
    this.#postNeeds();
    this.#post({ kind: 'call', id, call }, transfer);
    if (WRITES_OF_JOBS.has(call.method)) this.onJobWrite(answer);
    return { id, answer };
  }

  #postNeeds(): void {
    clearTimeout(this.#needsTimer);
    this.#needsTimer = undefined;
    if (this.#needs.length > 0) this.#post({ kind: 'need', changes: this.#needs.splice(0) }, []);
  }

  #post(message: ToThread, transfer: Transferable[]): void {
    if (this.#failure === null) this.#worker.postMessage(message, transfer);
  }

  #receive(message: FromThread, opened: PromiseWithResolvers<void>): void {
    switch (message.kind) {
      case 'opened':
        if (message.error === null) opened.resolve();
        else opened.reject(fromPlain(message.error));
        return;
      case 'answer':
        this.#settle(message.id)?.resolve(message.result as never);
        return;
      case 'failed':
        this.#settle(message.id)?.reject(fromPlain(message.error));
        return;
      case 'log':
        this.#log(message.line);
        return;
      default:
        this.#streams.onMessage(message);
    }
  }

  #settle(id: number): Waiting | undefined {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    return waiting;
  }

  /** Rejects all pending and future requests. */
  #fail(error: Error): void {
    this.#failure ??= error;
    this.#streams.fail(this.#failure);
    for (const { reject } of this.#waiting.values()) reject(this.#failure);
    this.#waiting.clear();
  }

  #log(line: string): void {
    const { level, time: _time, msg = '', ...fields } = JSON.parse(line) as Record<string, unknown>;
    const method = LOG_METHODS[Number(level)] ?? 'info';
    this.#logger[method](fields, String(msg));
  }
}

const LOG_METHODS: Readonly<Record<number, Level>> = { 10: 'trace', 20: 'debug', 30: 'info', 40: 'warn', 50: 'error' };
