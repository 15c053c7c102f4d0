import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { assert, Fault, Rejection } from '../../src/base/errors.ts';
import { levelHas } from '../../src/base/features.ts';
import type { NodeId } from '../../src/base/ids.ts';
import { type BlobName, type Digest, formatName, type WantedBlob } from '../../src/content/cas/digest.ts';
import type { MirroredRepository } from '../../src/content/images/image-name.ts';
import type { SpaceUsage } from '../../src/space/kinds.ts';
import type { AttemptOutputTree } from '../../src/jobs/job.ts';
import type { KeptContent } from '../../src/state/index.ts';
import type { AttemptKey } from '../platform/attempts/attempt-layout.ts';
import type { NetworkKeys } from '../platform/libp2p/cluster-key.ts';
import type { StorageTarget } from '../platform/object-storage/target.ts';
import { gathered } from '../platform/threads/thread-streams.ts';
import {
  type Acknowledge,
  type BatchPutOptions,
  type BlobFigures,
  type BlobPart,
  type BlobStore,
  type BulkAddresses,
  type HandOver,
  type HeldBlob,
  NO_RETENTION,
  type OpenBlob,
  type PartResult,
  type BlobPutOptions,
  type PutResult,
  type Stored,
  type UnnamedPut,
} from './api/blob-store.ts';
import type { BucketLog, BucketSettings, BucketStatus } from './api/bucket.ts';
import type {
  InputSharing,
  JobTreeStore,
  JobTreesOptions,
  OutputLocations,
  TreeBlobs,
  TreePart,
} from './api/job-trees.ts';
import type { Arrival, MirroredContent, MirroredRegistry, RegistryMirror } from './api/registry-mirror.ts';
import type {
  AddressedBlob,
  CheckedTree,
  ClaimedTree,
  BlobPlacement,
  ProvenRead,
  Receipt,
  BytesOrStream,
  WorkerBlobs,
  WorkerPutOptions,
} from './api/worker-blobs.ts';
import { LevelCatalogTable } from './bucket/catalog-table.ts';
import { type BlobRange, concat, limitedTo, WHOLE_BLOB } from './bytes/blob-bytes.ts';
import { digester } from './bytes/blob-hash.ts';
import { BLOB_LIMITS, type BlobLimits } from './bytes/limits.ts';
import type { ClusterStore } from './cluster/cluster-store.ts';
import { SmallReads } from './cluster/small-reads.ts';
import { exportBlobs, type ExportedStore } from './export-blobs.ts';
import { FolderCheck } from './local/folder-check.ts';
import { logsAccount } from './local/accounts.ts';
import { boundedRelease } from './local/bounded-release.ts';
import type { ReleaseNames } from './local/eviction.ts';
import type { LocalStore } from './local/local-store.ts';
import { checkDisk, openLocalStore } from './local/open-local-store.ts';
import { Scrubber } from './local/scrubber.ts';
import { type LogArchive, type LogArchives, type LogTerms, storeLogs } from './log-archives.ts';
import { NeededBlobs } from './needed/needed-blobs.ts';
import type { NeededChange, NeededSize, MeasurementMode } from './needed/needs.ts';
import type { BulkHandlers } from './network/bulk-network.ts';
import { type BlobNetwork, type BulkSettings, type StartNetwork, startNetwork } from './network/start-network.ts';
import type { BlobMember, BlobMembers, Holders } from './peers/holders.ts';
import { putAll } from './put-all.ts';
import { Replication } from './replication.ts';
import { ResultBlobs } from './results/result-blobs.ts';
import { ResultTable } from './results/result-table.ts';
import { Results } from './results/results.ts';
import { ArchiveTrees } from './trees/archive-trees.ts';
import { FolderCache } from './trees/folder-cache.ts';
import { DiskJobTrees } from './trees/job-trees.ts';
import { readDirectory, readListed } from './trees/read-directory.ts';
import type { LocalUploads } from './local-uploads.ts';
import { ProvenReads } from './workers/proven-reads.ts';
import { checkTree, putForWorker } from './workers/receipts.ts';
import { TreeLocations } from './workers/tree-locations.ts';

export interface BlobHostOptions {
  readonly folder: string;
  readonly capacityBytes: number;
  /** The number of nodes that should have each blob. */
  readonly copies: number;
  readonly trees: Omit<JobTreesOptions, 'outputBytes'>;
  readonly network: BulkSettings;
  /** Other registries whose content may be fetched; default: none. */
  readonly mirrors?: readonly MirroredRegistry[];
  /** Overrides for tests. */
  readonly limits?: Partial<BlobLimits>;
}

/**
 * The blob store of a node: it connects the parts, and has a method for each request. It lives in the blob thread,
 * where the gRPC layers call it directly. The main thread calls it through `BlobClient`.
 */
export class BlobHost implements BlobStore, JobTreeStore, LogArchives, RegistryMirror, WorkerBlobs {
  /**
   * The cache of folders. The jobs of a graph share most of their folders, and the outputs of one job are soon read by
   * the next.
   */
  readonly folders: FolderCache;
  readonly uploads: LocalUploads;
  readonly resultBlobs: ResultBlobs;
  readonly #local: LocalStore;
  readonly #cluster: ClusterStore;
  readonly #small: SmallReads;
  readonly #holders: Holders;
  readonly #replication: Replication;
  readonly #needed: NeededBlobs;
  readonly #check: FolderCheck;
  readonly #scrubber: Scrubber;
  readonly #checked: Promise<void>;
  readonly #running: Promise<unknown>;
  readonly #options: BlobHostOptions;
  readonly #limits: BlobLimits;
  readonly #logger: Logger;
  readonly #startNetwork: StartNetwork;
  readonly #proven = new ProvenReads({
    ...this.#treeBlobs(),
    addressOf: async (name) => (await this.#replication.bucket?.addressOf(name)) ?? null,
  });
  readonly #locations = new TreeLocations({ ...this.#treeBlobs(), bucket: () => this.#replication.bucket });
  readonly #archives = new ArchiveTrees({
    putMany: (blobs, project) => this.putMany(blobs, { keepUntil: NO_RETENTION, project }),
    putLarge: (content, project) => this.uploads.put(content, project),
  });
  /** Set by `open`. */
  #trees!: JobTreeStore;
  #network: Promise<BlobNetwork> | null = null;
  #listening: BlobNetwork | null = null;
  #results: Promise<ResultTable> | null = null;
  #actionCache: Results | null = null;
  #hasChecksums = false;
  #keys: NetworkKeys;
  #releaseNames: ReleaseNames = async () => false;
  #bucketLog: BucketLog | null = null;

  /**
   * Opens the store in `options.folder`, and starts its background work.
   * @param network starts the bulk network; tests replace it
   * @throws Fault `diskFull`, `diskFailed`
   */
  static async open(options: BlobHostOptions, logger: Logger, network: StartNetwork = startNetwork): Promise<BlobHost> {
    const limits = { ...BLOB_LIMITS, ...options.limits };
    const local = await openLocalStore(options.folder, { capacityBytes: options.capacityBytes, limits });
    if (local.index.damage !== null)
      logger.warn({ err: local.index.damage }, 'the blob index was damaged and is rebuilt');
    const host = new BlobHost(local, { options, limits, network }, logger);
    await host.#replication.resumeLeaving();
    host.#trees = await DiskJobTrees.open(host.#treeBlobs(), { ...options.trees, outputBytes: options.capacityBytes });
    return host;
  }

  private constructor(
    local: LocalStore,
    { options, limits, network }: { options: BlobHostOptions; limits: BlobLimits; network: StartNetwork },
    logger: Logger,
  ) {
    const { copies } = options;
    const { self, clusterKey } = options.network;
    this.#keys = typeof clusterKey === 'function' ? clusterKey() : [clusterKey];
    this.#startNetwork = network;
    this.#local = local;
    this.#options = options;
    this.#limits = limits;
    this.#logger = logger;
    const clock = (): number => performance.now();
    const opener = {
      open: (to: NodeId, body: Uint8Array, signal: AbortSignal, stallMs: number) =>
        this.#openStream(to, body, signal, stallMs),
      request: async (to: NodeId, body: Uint8Array, timeoutMs: number) =>
        await (await this.#listen()).request(to, body, timeoutMs),
    };
    this.#replication = new Replication(
      { self, local, network: opener, results: () => this.#openResults(), logger, clock, now: Date.now },
      { copies, mirrors: options.mirrors ?? [], limits },
    );
    const { cluster, holders, peers, repair } = this.#replication;
    const bucket = (): Replication['bucket'] => this.#replication.bucket;
    this.uploads = this.#replication.uploads;
    this.#holders = holders;
    this.#cluster = cluster;
    this.#small = new SmallReads({ local, peers, holders, bucket, readOne: (digest) => readListed(this, digest) });
    this.resultBlobs = new ResultBlobs({ local, cluster, small: this.#small, logger, now: Date.now }, limits);
    this.folders = new FolderCache((name) => readDirectory(this, name), {
      maxBytes: limits.folderBytes,
    });
    const space = (): number => bucket()?.spaceBytes ?? local.space.bytes * this.#membersPerCopy();
    this.#needed = new NeededBlobs(
      { read: (name) => this.#readNeeded(name), stat: (name) => cluster.stat(name), space, logger, clock },
      limits,
    );
    local.setHooks({
      needed: this.#needed,
      quotas: () => this.#needed.quotas,
      expectShare: (project, part) => this.#needed.expectShare(project, part),
      releaseNames: (project, kind, part) => this.#releaseNames(project, kind, part),
      mayEvict: (names) => repair.mayEvict(names),
      cache: () => bucket()?.cache ?? null,
      onLost: (name) => repair.lost(name),
      onPackFault: (err) =>
        logger.warn({ err }, 'a pack of blobs could not be restored or rewritten, and stays as it is'),
    });
    const parts = { store: local, disk: local.disk, logger, now: Date.now };
    this.#check = new FolderCheck(parts, limits);
    this.#scrubber = new Scrubber(parts, limits);
    this.#checked = this.#check.run();
    this.#running = Promise.all([this.#checked.then(() => this.#scrubber.run()), repair.run()]);
  }

  /** Returns the action cache, which is opened on first use. */
  async results(): Promise<Results> {
    const table = await this.#openResults();
    const { peers, holders, durability } = this.#replication;
    return (this.#actionCache ??= new Results(
      { self: this.#options.network.self, peers, holders, durability, table, logger: this.#logger },
      { ...this.#limits, copies: this.#options.copies },
    ));
  }

  async put(
    name: BlobName,
    source: AsyncIterable<Uint8Array>,
    options: Partial<BlobPutOptions> = {},
  ): Promise<PutResult> {
    const { size = null, keepUntil = null } = options;
    return await this.#cluster.put(name, source, { ...options, size, keepUntil });
  }

  async putAll(source: AsyncIterable<Uint8Array>, project: string): Promise<readonly string[]> {
    return await putAll(source, (blobs) => this.putMany(blobs, { keepUntil: NO_RETENTION, project }));
  }

  async putArchive(source: AsyncIterable<Uint8Array>, project: string): Promise<string> {
    return await this.#archives.put(source, project);
  }

  async putUnnamed(source: AsyncIterable<Uint8Array>, { size, project }: UnnamedPut): Promise<Digest> {
    if (size === null || size > this.#limits.shortBytes) return await this.uploads.put(source, project);
    const bytes = await concat(limitedTo(source, size));
    const name = (await digester('sha256'))(bytes);
    await this.putMany([{ name, bytes }], { keepUntil: NO_RETENTION, project, acknowledge: 'written' });
    return name;
  }

  async putPart(part: BlobPart, source: AsyncIterable<Uint8Array>): Promise<PartResult> {
    return await this.#replication.partUploads.put(part, source);
  }

  /** Stores a batch of small blobs: see `ClusterStore.putMany`. */
  async putMany(blobs: readonly HeldBlob[], options: BatchPutOptions): Promise<readonly Stored[]> {
    return await this.#cluster.putMany(blobs, options);
  }

  async open(name: BlobName, range: BlobRange = WHOLE_BLOB): Promise<OpenBlob> {
    return await this.#cluster.read(name, range);
  }

  /** Returns the verified bytes of a batch of small blobs: see `TreeBlobs.readMany`. */
  async readMany(digests: readonly Digest[]): Promise<readonly Uint8Array[]> {
    return await this.#small.read(digests);
  }

  async stat(name: BlobName): Promise<{ readonly size: number } | null> {
    return await this.#cluster.stat(name);
  }

  /** Returns the blobs that no member has. The result contains the given objects, not copies of them. */
  async missing(names: readonly WantedBlob[], acknowledge: Acknowledge = 'durable'): Promise<readonly WantedBlob[]> {
    return await this.#cluster.missing(names, acknowledge);
  }

  async exportAll(names: readonly WantedBlob[]): Promise<OpenBlob['stream']> {
    const store: ExportedStore = {
      stat: (name) => this.#cluster.stat(name),
      readSmall: (digests) => this.#small.readFound(digests),
      open: (name) => this.open(name),
      expectAllAsked: () => {
        // A member that no longer counts as a holder can still have the only copy, for example soon after a restore.
        if (this.#holders.reachable().length === this.#holders.members.length) return;
        const next = 'start it, or remove it with quorate cluster remove';
        throw new Fault('blobUnavailable', `a member that may have it is unreachable: ${next}`);
      },
    };
    return gathered(exportBlobs(store, names));
  }

  async areHere(names: readonly BlobName[]): Promise<readonly boolean[]> {
    return (await this.#local.sizes(names)).map((size) => size !== null);
  }

  async materialise(
    parts: readonly TreePart[],
    folder: string,
    signal: AbortSignal,
    sharing?: InputSharing,
  ): Promise<void> {
    await this.#trees.materialise(parts, folder, signal, sharing);
  }

  async lendInputs(...loan: Parameters<JobTreeStore['lendInputs']>): Promise<boolean> {
    return await this.#trees.lendInputs(...loan);
  }

  async takeBackInputs(loan: string, places: readonly string[]): Promise<void> {
    await this.#trees.takeBackInputs(loan, places);
  }

  async detachFolders(...folders: Parameters<JobTreeStore['detachFolders']>): Promise<void> {
    await this.#trees.detachFolders(...folders);
  }

  async keep(places: OutputLocations): Promise<AttemptOutputTree | null> {
    return await this.#trees.keep(places);
  }

  async checkDisk(removable?: readonly string[]): Promise<number> {
    return await this.#trees.checkDisk(removable);
  }

  async storeLogs(
    folder: string,
    attempts: readonly AttemptKey[],
    { project, retentionMs }: LogTerms,
  ): Promise<LogArchive> {
    return await storeLogs(folder, attempts, (digest, bytes) => {
      const keepUntil = Date.now() + retentionMs;
      return this.put(digest, bytes, { size: digest.size, keepUntil, project: logsAccount(project) });
    });
  }

  async placement(): Promise<BlobPlacement> {
    return { self: this.#options.network.self, holders: this.#holders.all(), copies: this.#options.copies };
  }

  async readProven(read: ProvenRead): Promise<BytesOrStream | AddressedBlob> {
    return await this.#proven.read(read);
  }

  async locateTree(root: BlobName): Promise<Uint8Array> {
    return await this.#locations.locate(root);
  }

  async putForWorker(source: BytesOrStream, put: WorkerPutOptions): Promise<Receipt> {
    return await putForWorker(source, this.#cluster, put);
  }

  async checkTree(tree: ClaimedTree): Promise<CheckedTree | null> {
    return await checkTree({ readFolder: (name) => this.folders.read(name) }, tree);
  }

  async resolveTag(repository: MirroredRepository, tag: string): Promise<BlobName> {
    return await this.#replication.mirror.resolveTag(repository, tag);
  }

  async provide(content: MirroredContent, project?: string): Promise<void> {
    await this.#replication.mirror.provide(content, project);
  }

  async beginFetch(content: MirroredContent, project?: string): Promise<Arrival | null> {
    return await this.#replication.mirror.beginFetch(content, project);
  }

  async openArrival(arrival: Arrival, range?: BlobRange): Promise<OpenBlob['stream']> {
    return await this.#replication.mirror.openArrival(arrival, range);
  }

  /** Reports which trees unfinished jobs need. Their blobs are not evicted. */
  need(change: NeededChange): void {
    this.#needed.change(change);
  }

  /**
   * Sets the function through which an eviction deletes named content, such as caches. If the function fails or is
   * slow, other content gives way instead.
   */
  releaseNamesWith(release: ReleaseNames): void {
    const clock = (): number => performance.now();
    this.#releaseNames = boundedRelease({ release, logger: this.#logger, clock }, this.#limits);
  }

  /** Connects the store to the replicated state of the bucket. This must precede `setBucket`. */
  useBucketLog(log: BucketLog): void {
    this.#bucketLog = log;
  }

  /**
   * Sets or updates the cluster's bucket. From the first call on, the disk is a cache and a write buffer of the bucket.
   * @param connect creates the client of the bucket; tests replace it
   */
  async setBucket(settings: BucketSettings, connect = connectToS3): Promise<void> {
    const log = this.#bucketLog;
    assert(log !== null, 'the blob thread can reach the replicated state');
    const spaceBefore = this.#replication.bucket?.spaceBytes;
    this.#replication.setBucket(settings, () => ({
      log,
      table: new LevelCatalogTable(this.#local.layout.catalog),
      connect,
      randomDigits: () => randomBytes(10).toString('hex'),
      needed: this.#needed,
      quotas: () => this.#needed.quotas,
      releaseNames: (project, kind, part) => this.#releaseNames(project, kind, part),
    }));
    if (settings.spaceBytes !== spaceBefore) this.#needed.budgetsChanged();
  }

  /** Returns this member's view of the bucket, or null if the cluster has none. */
  async bucketStatus(): Promise<BucketStatus | null> {
    return this.#replication.bucket?.status() ?? null;
  }

  /** Returns what the blobs in the bucket are used for, or null if that is unknown or the cluster has no bucket. */
  async bucketUsage(): Promise<SpaceUsage | null> {
    return (await this.#replication.bucket?.usage()) ?? null;
  }

  /**
   * Returns what the blobs of this node are used for, or null while that is unknown, such as shortly after the start.
   */
  async usage(): Promise<SpaceUsage | null> {
    return await this.#local.eviction.usage();
  }

  async keepAsLog(name: BlobName, project: string, keepUntil: number): Promise<void> {
    const options = { keepUntil, project: logsAccount(project) };
    const { size, stream } = await this.open(name);
    await this.put(name, stream, { ...options, size });
  }

  /**
   * Measures the content that the top-level project of `project` keeps from eviction, according to the calls of `need`.
   */
  async measure(project: string, precision: MeasurementMode): Promise<NeededSize> {
    return await this.#needed.measure(project, precision);
  }

  /**
   * Measures the content that all projects keep from eviction, or returns null while the needed blobs are unknown. This
   * node's part is estimated without reading the index: blobs are assumed to be spread evenly, and a blob that several
   * projects need counts once for each.
   */
  async measureAll(precision: MeasurementMode): Promise<KeptContent | null> {
    const kept = await this.#needed.measureAll(precision);
    if (kept === null) return null;
    const total = kept.shares.values().reduce((sum, { used }) => sum + used, 0);
    const { bucket } = this.#replication;
    if (bucket !== null) return { ...kept, store: { used: total, max: bucket.spaceBytes } };
    return { ...kept, store: { used: Math.ceil(total / this.#membersPerCopy()), max: this.#local.capacityBytes } };
  }

  /** Returns the number of members among which one copy of all blobs is spread. */
  #membersPerCopy(): number {
    return Math.max(1, (this.#holders.members.length + 1) / this.#options.copies);
  }

  async setMembers(known: BlobMembers): Promise<void> {
    const { members } = known;
    const gone = this.#holders.members.filter(
      ({ id, connected }) => connected && members.find((member) => member.id === id)?.connected === false,
    );
    if (members.length !== this.#holders.members.length) this.#needed.budgetsChanged();
    this.#listening?.setMembers(addressesByMember(members));
    this.#replication.setMembers(known);
    if (members.length > 0 || this.#network !== null) {
      const network = await this.#listen();
      for (const { id } of gone) network.drop(id);
    }
  }

  /** Enables the formats and features of a cluster level. The data folder must already be prepared for that level. */
  async setLevel(level: number): Promise<void> {
    this.#hasChecksums = levelHas(level, 'valueChecksums');
    if (!levelHas(level, 'packs')) return;
    this.#local.allowPacks();
    this.#replication.peers.allowBatches();
    if (levelHas(level, 'localBuildLookups')) this.#holders.spreadResults(this.#limits.resultCopies);
  }

  async setKeys(keys: NetworkKeys): Promise<void> {
    this.#keys = keys;
    // This closes the connections of nodes that are not members.
    this.#listening?.setMembers(addressesByMember(this.#holders.members));
  }

  /** Returns the address at which this node accepts blobs, and starts to listen there. */
  async bulkAddresses(): Promise<BulkAddresses> {
    const network = await this.#listen();
    return { addresses: network.addresses(), store: this.#local.index.storeId };
  }

  /**
   * Returns whether a member answers requests for blobs, knows no holder that this node does not know, and has the
   * address from which it fetches copies of this node's large blobs.
   * @throws Fault `peerUnreachable`, `timedOut`
   */
  async reaches(id: NodeId): Promise<boolean> {
    if (!this.#holders.reachable().includes(id)) return false;
    const { disagrees, unlocated = [] } = await this.#replication.peers.report(id, this.#holders.view(), []);
    return disagrees !== true && !unlocated.includes(this.#options.network.self);
  }

  /** Copies blobs, for a limited time, to the members that should hold them once this node has left. */
  async handOver(): Promise<HandOver> {
    // The index may lack blobs until the folder check has finished, so the hand-over waits for the check.
    await this.#checked;
    return { left: await this.#replication.handOver() };
  }

  async figures(): Promise<BlobFigures> {
    const { index, eviction, damaged } = this.#local;
    return {
      blobs: index.blobs,
      bytes: index.bytes,
      capacityBytes: this.#options.capacityBytes,
      evicted: eviction.evicted + (this.#replication.bucket?.cache.evicted ?? 0),
      damaged,
      scrubbedBytes: this.#scrubber.scrubbedBytes,
      ...this.#cluster.figures,
      readElsewhere: this.#cluster.figures.readElsewhere + this.#small.readElsewhere,
      ...this.#replication.repair.figures,
      bytesSent: this.#listening?.bytesSent ?? 0,
      bytesReceived: this.#listening?.bytesReceived ?? 0,
    };
  }

  async close(): Promise<void> {
    this.#check.stop();
    this.#local.packs.stop();
    this.#scrubber.stop();
    this.#replication.stop();
    // The network is closed first, so that nothing below waits for an answer from another member.
    // A network that failed to start has nothing to close.
    await (await this.#network?.catch(() => null))?.close();
    await Promise.all([this.#running, this.#replication.bucket?.close()]);
    await this.resultBlobs.close();
    await this.uploads.close();
    // A table that failed to open has nothing to close.
    await (await this.#results?.catch(() => null))?.close();
    await this.#local.close();
  }

  #treeBlobs(): TreeBlobs & Pick<BlobHost, 'open'> {
    return {
      open: (name: BlobName, range?: BlobRange) => this.open(name, range),
      readMany: (digests) => this.readMany(digests),
      areHere: (digests) => this.areHere(digests),
      prefetchFolders: (digests) => this.folders.prefetch(digests, (missing) => this.readMany(missing)),
      readFolder: (name) => this.folders.read(name),
      putMany: async (blobs, options) => {
        await this.putMany(blobs, options);
        for (const { name, bytes, kind } of blobs) if (kind === 'folder') this.folders.remember(name, bytes);
      },
      putFile: (name, path, options) => this.#cluster.putFile(name, path, options),
      checkDisk: (removable) => checkDisk(this.#local, this.#limits, removable),
    };
  }

  /** Reads a folder of a needed tree. While a holder is unreachable, a missing folder's contents are unknown. */
  async #readNeeded(name: BlobName): Promise<Uint8Array> {
    // Submissions wait for this read, so it fails at once instead of waiting for a bucket that may hang.
    if (this.#replication.bucket?.isUnreadable === true && (await this.#cluster.unreadable([name])).length > 0)
      throw new Fault('bucketUnavailable', `no disk has ${formatName(name)}, and the bucket cannot be read`);
    try {
      return await this.folders.read(name);
    } catch (error) {
      if (this.#areHoldersReachable()) {
        // The folder can only be on members that have been away too long to count as holders. It counts as missing,
        // because otherwise nothing could be evicted until they return.
        const isAway = error instanceof Fault && error.code === 'blobUnavailable';
        throw isAway ? new Rejection('notFound', error.message) : error;
      }
      throw new Fault('peerUnreachable', `a member that may have ${formatName(name)} is unreachable`, { cause: error });
    }
  }

  #areHoldersReachable(): boolean {
    return this.#replication.durability.isWritable && this.#holders.accepting().length === this.#holders.all().length;
  }

  #openResults(): Promise<ResultTable> {
    const { results: max, resultBytes: maxBytes, touchEveryMs } = this.#limits;
    const location = join(this.#options.folder, 'results');
    const onLost = (err: unknown): void =>
      this.#logger.warn({ err }, 'results of actions were lost, so they will run again');
    const options = { max, maxBytes, touchEveryMs, now: Date.now, hasChecksums: () => this.#hasChecksums, onLost };
    return (this.#results ??= ResultTable.open(location, options));
  }

  async *#openStream(
    to: NodeId,
    body: Uint8Array,
    signal: AbortSignal,
    stallMs: number,
  ): AsyncGenerator<Uint8Array, void> {
    yield* (await this.#listen()).open(to, body, signal, stallMs);
  }

  /** Starts the bulk network on first use, because a single node needs none and libp2p takes half a second to load. */
  async #listen(): Promise<BlobNetwork> {
    const { answers } = this.#replication;
    const handlers: BulkHandlers = {
      open: (from, body) => answers.answer(from, body),
      request: (_from, body) => answers.answerShort(body),
    };
    const settings = { ...this.#options.network, clusterKey: () => this.#keys };
    this.#network ??= this.#startNetwork(settings, this.#logger, handlers).catch((error: unknown) => {
      // The next caller tries again.
      this.#network = null;
      throw error;
    });
    const network = await this.#network;
    if (this.#listening === null) network.setMembers(addressesByMember(this.#holders.members));
    return (this.#listening = network);
  }
}

/** Imports the S3 client on demand, so that a cluster without a bucket does not load it. */
async function connectToS3(access: Pick<BucketSettings, 'address' | 'env'>): Promise<StorageTarget> {
  return await (await import('./bucket/connect-bucket.ts')).connectBucket(access);
}

function addressesByMember(members: readonly BlobMember[]): ReadonlyMap<NodeId, readonly string[]> {
  return new Map(members.map(({ id, addresses }) => [id, addresses ?? []]));
}
