import { join } from 'node:path';
import type { Logger } from 'pino';
import type { BlobFigures } from './api/blob-store.ts';
import type { MirroredRegistry, RegistryMirror } from './api/registry-mirror.ts';
import type { ReuseContent } from './api/reuse-content.ts';
import type { WorkerBlobs } from './api/worker-blobs.ts';
import { BLOB_LIMITS, type BlobLimits } from './bytes/limits.ts';
import { SmallReads } from './cluster/small-reads.ts';
import { BlobMembership } from './blob-membership.ts';
import { BlobSpace } from './blob-space.ts';
import { blobsForLogs } from './blobs-for-logs.ts';
import { blobsForWorkers } from './blobs-for-workers.ts';
import { BucketControl } from './bucket-control.ts';
import { ClientBlobs } from './client-blobs.ts';
import { ClusterReuseContent } from './cluster-reuse-content.ts';
import { type ClusterTreeBlobs, clusterTreeBlobs } from './cluster-tree-blobs.ts';
import { FolderCheck } from './local/folder-check.ts';
import type { LocalStore } from './local/local-store.ts';
import { openLocalStore } from './local/open-local-store.ts';
import { Scrubber } from './local/scrubber.ts';
import type { LogArchives } from './log-archives.ts';
import type { BulkHandlers } from './network/bulk-network.ts';
import { LazyNetwork } from './network/lazy-network.ts';
import { type BulkSettings, type StartNetwork, startNetwork } from './network/start-network.ts';
import { Replication } from './replication.ts';
import { MissedWrites } from './results/missed-writes.ts';
import { ProjectResults } from './results/project-results.ts';
import { ResultBlobs } from './results/result-blobs.ts';
import { ResultTable } from './results/result-table.ts';
import { Results } from './results/results.ts';
import { FolderCache } from './trees/folder-cache.ts';
import { readDirectory, readListed } from './trees/read-directory.ts';

export interface BlobHostOptions {
  readonly folder: string;
  readonly capacityBytes: number;
  /** The number of nodes that should have each blob. */
  readonly copies: number;
  readonly network: BulkSettings;
  /** Other registries whose content may be fetched; default: none. */
  readonly mirrors?: readonly MirroredRegistry[];
  /** Overrides for tests. */
  readonly limits?: Partial<BlobLimits>;
}

interface Settings extends BlobHostOptions {
  readonly limits: BlobLimits;
}

/**
 * The composition root of a node's blob store. It has one part for each kind of caller. It lives in the blob thread,
 * where the gRPC layers call the parts directly. The main thread calls them through `BlobClient`.
 */
export class BlobHost {
  readonly store: ClientBlobs;
  readonly results: ProjectResults;
  readonly treeBlobs: ClusterTreeBlobs;
  readonly reuse: ReuseContent;
  readonly logs: LogArchives;
  readonly workers: WorkerBlobs;
  readonly mirror: RegistryMirror;
  readonly membership: BlobMembership;
  readonly space: BlobSpace;
  readonly bucket: BucketControl;
  readonly #capacityBytes: number;
  readonly #local: LocalStore;
  readonly #network: LazyNetwork;
  readonly #resultTable: ResultTable;
  readonly #replication: Replication;
  readonly #small: SmallReads;
  readonly #check: FolderCheck;
  readonly #scrubber: Scrubber;
  readonly #running: Promise<unknown>;

  /**
   * Opens the store in `options.folder`, and starts its background work.
   * @param start starts the bulk network; tests replace it
   * @throws Fault `diskFull`, `diskFailed`
   */
  static async open(options: BlobHostOptions, logger: Logger, start: StartNetwork = startNetwork): Promise<BlobHost> {
    const { folder, capacityBytes } = options;
    const limits = { ...BLOB_LIMITS, ...options.limits };
    const local = await openLocalStore(folder, { capacityBytes, limits });
    if (local.index.damage !== null)
      logger.warn({ err: local.index.damage }, 'the blob index was damaged and is rebuilt');
    const host = new BlobHost({ local, start, logger }, { ...options, limits });
    await host.#replication.resumeLeaving();
    return host;
  }

  private constructor(
    { local, start, logger }: { readonly local: LocalStore; readonly start: StartNetwork; readonly logger: Logger },
    settings: Settings,
  ) {
    const { copies, limits, mirrors = [] } = settings;
    const { self } = settings.network;
    const shared = { self, local, logger, clock: (): number => performance.now(), now: Date.now };

    // The blobs and results of the cluster.
    const handlers: BulkHandlers = {
      open: (from, body) => replication.answers.answer(from, body),
      request: (_from, body) => replication.answers.answerShort(body),
    };
    const network = new LazyNetwork({ start, handlers, logger }, settings.network);
    const results = async (): Promise<ResultTable> => resultTable;
    const replication: Replication = new Replication({ ...shared, network, results }, { copies, mirrors, limits });
    const { cluster, holders, peers, durability, repair } = replication;
    const small = new SmallReads({
      local,
      peers,
      holders,
      bucket: () => replication.bucket,
      readOne: (digest) => readListed(this.store, digest),
    });
    const folders = new FolderCache((name) => readDirectory(this.store, name), { maxBytes: limits.folderBytes });
    const missed = new MissedWrites({ ...shared, peers, holders }, limits);
    const resultTable = new ResultTable({ missed, logger }, { location: join(settings.folder, 'results'), limits });
    const allResults = new Results({ self, peers, holders, durability, table: resultTable }, { ...limits, copies });
    const resultBlobs = new ResultBlobs({ ...shared, cluster, small }, limits);
    this.#capacityBytes = settings.capacityBytes;
    this.#local = local;
    this.#network = network;
    this.#resultTable = resultTable;
    this.#replication = replication;
    this.#small = small;

    // The parts for the callers.
    this.store = new ClientBlobs({ replication, small, folders, resultBlobs }, limits);
    this.results = new ProjectResults({ ...shared, results: allResults });
    this.space = new BlobSpace({ ...shared, replication, folders }, settings);
    this.treeBlobs = clusterTreeBlobs({ local, cluster, small, folders, arriving: this.space.needed.arriving }, limits);
    this.reuse = new ClusterReuseContent({ trees: this.treeBlobs, cluster, resultBlobs });
    this.logs = blobsForLogs(cluster);
    this.workers = blobsForWorkers({ replication, treeBlobs: this.treeBlobs }, { self, copies });
    this.mirror = replication.mirror;
    this.bucket = new BucketControl({ local, replication, space: this.space, folders });
    this.#setHooks(logger);

    // The background work, and the part that waits for it before this node leaves.
    const { needed } = this.space;
    const upkeep = { store: local, disk: local.disk, logger, now: Date.now };
    this.#check = new FolderCheck(upkeep, limits);
    this.#scrubber = new Scrubber(upkeep, limits);
    const checked = this.#check.run();
    this.#running = Promise.all([checked.then(() => this.#scrubber.run()), repair.run()]);
    this.membership = new BlobMembership({ ...shared, replication, network, needed, resultTable, checked }, limits);
  }

  async figures(): Promise<BlobFigures> {
    const { index, eviction, damaged } = this.#local;
    const { cluster, repair, bucket } = this.#replication;
    return {
      blobs: index.blobs,
      bytes: index.bytes,
      capacityBytes: this.#capacityBytes,
      evicted: eviction.evicted + (bucket?.cache.evicted ?? 0),
      damaged,
      scrubbedBytes: this.#scrubber.scrubbedBytes,
      ...cluster.figures,
      readElsewhere: cluster.figures.readElsewhere + this.#small.readElsewhere,
      ...repair.figures,
      ...this.#network.figures,
    };
  }

  async close(): Promise<void> {
    this.#check.stop();
    this.#local.packs.stop();
    this.#scrubber.stop();
    this.#replication.stop();
    // The network is closed first, so that nothing below waits for an answer from another member.
    await this.#network.close();
    await Promise.all([this.#running, this.#replication.bucket?.close()]);
    await this.store.resultBlobs.close();
    await this.store.uploads.close();
    await this.#resultTable.close();
    await this.#local.close();
  }

  /** Gives the local store what it must know of the cluster before it evicts, and where it reports a lost blob. */
  #setHooks(logger: Logger): void {
    const { needed, releaseNames, freeIdle } = this.space;
    const { repair } = this.#replication;
    this.#local.setHooks({
      needed,
      quotas: () => needed.quotas,
      expectShare: (project, part) => needed.expectShare(project, part),
      releaseNames,
      freeIdle,
      mayEvict: (names) => repair.mayEvict(names),
      cache: () => this.#replication.bucket?.cache ?? null,
      onLost: (name) => repair.lost(name),
      onPackFault: (err) =>
        logger.warn({ err }, 'a pack of blobs could not be restored or rewritten, and stays as it is'),
    });
  }
}
