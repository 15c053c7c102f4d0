import { join } from 'node:path';
import type { Logger } from 'pino';
import type { NodeId } from '../../src/base/ids.ts';
import { type BlobName, type Digest, formatName, type WantedBlob } from '../../src/content/cas/digest.ts';
import { Fault, Rejection } from '../../src/base/errors.ts';
import { levelHas } from '../../src/base/features.ts';
import type { LogCall } from './api/log-packs.ts';
import type { BulkHandlers } from './network/bulk-network.ts';
import type { NetworkKeys } from '../platform/libp2p/cluster-key.ts';
import { type BlobNetwork, type StartNetwork, startNetwork } from './network/start-network.ts';
import type { BlobCall, BlobResults, BlobThreadData, UploadCall } from './thread-messages.ts';
import type { TreeCall } from './api/job-trees.ts';
import type { WorkerBlobCall } from './api/worker-blobs.ts';
import { FolderCache } from './trees/folder-cache.ts';
import { readDirectory, readListed } from './trees/read-directory.ts';
import { Replication } from './replication.ts';
import type { ByteRange } from './bytes/blob-bytes.ts';
import { checkDisk } from './local/check-disk.ts';
import type { ClusterStore } from './cluster/cluster-store.ts';
import { SmallReads } from './cluster/small-reads.ts';
import { FolderCheck } from './local/folder-check.ts';
import type { BlobMember, BlobMembers, Holders } from './peers/holders.ts';
import { BLOB_LIMITS, type BlobLimits } from './bytes/limits.ts';
import type { ExportedStore } from './export/export-blobs.ts';
import type { BatchOptions, HeldBlob, LocalStore, OpenBlob, PutOptions, Stored } from './local/local-store.ts';
import { openLocalStore } from './local/open-local-store.ts';
import { NeededBlobs } from './needed/needed-blobs.ts';
import type { BlobFigures, PutResult, BulkAddresses } from './api/blob-store.ts';
import type { Arrival } from './api/registry-mirror.ts';
import { ResultTable } from './results/result-table.ts';
import { Results } from './results/results.ts';
import { Scrubber } from './local/scrubber.ts';
import type { PartUploads } from './part-uploads.ts';
import type { Uploads } from './uploads.ts';

const WHOLE: ByteRange = { start: 0, end: Number.MAX_SAFE_INTEGER };

type OtherCall = Exclude<
  BlobCall,
  | { readonly method: 'put' | 'putAll' | 'putPart' | 'open' | 'openArrival' | 'exportAll' | 'serveGrpc' | 'close' }
  | UploadCall
  | TreeCall
  | WorkerBlobCall
  | LogCall
>;

/** The composition root of the blob store, in the blob thread. */
export class BlobHost {
  /** Folders of trees: the jobs of a graph share most of them, and the outputs of one job are soon read by the next. */
  readonly folders: FolderCache;
  readonly uploads: Uploads;
  readonly partUploads: PartUploads;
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
  readonly #data: BlobThreadData;
  readonly #limits: BlobLimits;
  readonly #logger: Logger;
  readonly #startNetwork: StartNetwork;
  #network: Promise<BlobNetwork> | null = null;
  #listening: BlobNetwork | null = null;
  #results: Promise<ResultTable> | null = null;
  #actionCache: Results | null = null;
  #keys: NetworkKeys;

  /** @param network replaced in tests. @throws Fault `diskFull`, `diskFailed` */
  static async open(data: BlobThreadData, logger: Logger, network: StartNetwork = startNetwork): Promise<BlobHost> {
    const limits = { ...BLOB_LIMITS, ...data.limits };
    const local = await openLocalStore(data.folder, { capacityBytes: data.capacityBytes, limits });
    const host = new BlobHost(local, { data, limits, network }, logger);
    await host.#replication.resumeLeaving();
    return host;
  }

  private constructor(
    local: LocalStore,
    { data, limits, network }: { data: BlobThreadData; limits: BlobLimits; network: StartNetwork },
    logger: Logger,
  ) {
    const { copies } = data;
    const { self, clusterKey } = data.network;
    this.#keys = typeof clusterKey === 'function' ? clusterKey() : [clusterKey];
    this.#startNetwork = network;
    this.#local = local;
    this.#data = data;
    this.#limits = limits;
    this.#logger = logger;
    const clock = (): number => performance.now();
    const opener = {
      open: (to: NodeId, body: Uint8Array, signal: AbortSignal, stallMs: number) =>
        this.#open(to, body, signal, stallMs),
      request: async (to: NodeId, body: Uint8Array, timeoutMs: number) =>
        await (await this.#listen()).request(to, body, timeoutMs),
    };
    this.#replication = new Replication(
      { self, local, network: opener, results: () => this.#openResults(), logger, clock, now: Date.now },
      { copies, mirrors: data.mirrors ?? [], limits },
    );
    const { cluster, holders, peers, repair } = this.#replication;
    this.uploads = this.#replication.uploads;
    this.partUploads = this.#replication.partUploads;
    this.#holders = holders;
    this.#cluster = cluster;
    const whole = { open: (name: BlobName) => cluster.read(name, WHOLE) };
    this.#small = new SmallReads({ local, peers, holders, readOne: (digest) => readListed(whole, digest) });
    this.folders = new FolderCache((name) => readDirectory(whole, name), {
      maxBytes: limits.folderBytes,
    });
    const space = (): number => local.space.bytes * Math.max(1, (this.#holders.members.length + 1) / copies);
    this.#needed = new NeededBlobs(
      { read: (name) => this.#readNeeded(name), stat: (name) => cluster.stat(name), space, logger, clock },
      limits,
    );
    local.setHooks({
      needed: this.#needed,
      quotas: () => this.#needed.quotas,
      expectShare: (project, part) => this.#needed.expectShare(project, part),
      mayEvict: (names) => repair.mayEvict(names),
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

  /** The action cache, opened on first use. */
  async results(): Promise<Results> {
    const table = await this.#openResults();
    const { peers, holders, durability } = this.#replication;
    return (this.#actionCache ??= new Results(
      { self: this.#data.network.self, peers, holders, durability, table, logger: this.#logger },
      { ...this.#limits, copies: this.#data.copies },
    ));
  }

  async put(name: BlobName, source: AsyncIterable<Uint8Array>, options: PutOptions): Promise<PutResult> {
    return await this.#cluster.put(name, source, options);
  }

  /** As `ClusterStore.putMany`. */
  async putMany(blobs: readonly HeldBlob[], options: BatchOptions): Promise<readonly Stored[]> {
    return await this.#cluster.putMany(blobs, options);
  }

  async read(name: BlobName, range: ByteRange): Promise<OpenBlob> {
    return await this.#cluster.read(name, range);
  }

  /** As `TreeBlobs.readMany`. */
  async readMany(digests: readonly Digest[]): Promise<readonly Uint8Array[]> {
    return await this.#small.read(digests);
  }

  exported(): ExportedStore {
    return {
      stat: (name) => this.#cluster.stat(name),
      readSmall: (digests) => this.#small.readFound(digests),
      open: (name) => this.#cluster.read(name, WHOLE),
      expectAllAsked: () => {
        // A member that no longer counts as a holder can still have the only copy, for example soon after a restore.
        if (this.#holders.reachable().length === this.#holders.members.length) return;
        const next = 'start it, or remove it with quorate cluster remove';
        throw new Fault('blobUnavailable', `a member that may have it is unreachable: ${next}`);
      },
    };
  }

  async areHere(names: readonly BlobName[]): Promise<readonly boolean[]> {
    return (await this.#local.sizes(names)).map((size) => size !== null);
  }

  async openArrival(arrival: Arrival, range: ByteRange): Promise<OpenBlob['stream']> {
    return await this.#replication.mirror.openArrival(arrival, range);
  }

  /** @throws as `checkDisk` */
  async checkDisk(removable: number): Promise<void> {
    await checkDisk(this.#local, this.#limits, removable);
  }

  async call(call: OtherCall): Promise<BlobResults[OtherCall['method']]> {
    switch (call.method) {
      case 'putFile':
        return await this.#cluster.putFile(call.name, call.path, call);
      case 'stat':
        return await this.#cluster.stat(call.name);
      case 'missing':
        return await this.#cluster.missing(call.names, call.acknowledge ?? 'durable');
      case 'missingAt': {
        const names = call.functions.map((by, at): WantedBlob => {
          const [hash = '', size = null] = [call.hashes[at], call.sizes[at]];
          return size === null ? { function: by, hash } : { function: by, hash, size };
        });
        const missing = new Set(await this.#cluster.missing(names, 'durable'));
        return names.flatMap((name, at) => (missing.has(name) ? [at] : []));
      }
      case 'need':
        this.#needed.change(call.change);
        return null;
      case 'measure':
        return await this.#needed.measure(call.project, call.precision);
      case 'members':
        await this.#setMembers(call);
        return null;
      case 'level':
        if (!levelHas(call.level, 'packs')) return null;
        this.#local.allowPacks();
        this.#replication.peers.allowBatches();
        return null;
      case 'keys':
        this.#keys = call.keys;
        // This closes the connections of nodes that are not members.
        this.#listening?.setMembers(membersFor(this.#holders.members));
        return null;
      case 'bulkAddresses':
        return await this.#bulkAddresses();
      case 'handOver':
        // Until then, the index may lack blobs.
        await this.#checked;
        return { left: await this.#replication.handOver() };
      case 'figures':
        return this.#figures();
      case 'resolveTag':
        return await this.#replication.mirror.resolveTag(call.repository, call.tag);
      case 'beginFetch':
        return await this.#replication.mirror.beginFetch(call.content, call.project);
      case 'provide':
        await this.#replication.mirror.provide(call.content, call.project);
        return null;
      default:
        return call satisfies never;
    }
  }

  async close(): Promise<void> {
    this.#check.stop();
    this.#local.packs.stop();
    this.#scrubber.stop();
    this.#replication.stop();
    // The network is closed first, so that nothing below waits for an answer from another member.
    await (await this.#network?.catch(() => null))?.close();
    await this.#running;
    await this.uploads.close();
    await (await this.#results?.catch(() => null))?.close();
    await this.#local.close();
  }

  async #setMembers(known: BlobMembers): Promise<void> {
    const { members } = known;
    const gone = this.#holders.members.filter(
      ({ id, connected }) => connected && members.find((member) => member.id === id)?.connected === false,
    );
    if (members.length !== this.#holders.members.length) this.#needed.budgetsChanged();
    this.#listening?.setMembers(membersFor(members));
    this.#replication.setMembers(known);
    if (members.length > 0 || this.#network !== null) {
      const network = await this.#listen();
      for (const { id } of gone) network.drop(id);
    }
  }

  /** While a holder is unreachable, a missing folder's contents are unknown. */
  async #readNeeded(name: BlobName): Promise<Uint8Array> {
    try {
      return await this.folders.read(name);
    } catch (error) {
      if (this.#areHoldersReachable()) {
        // Members that have been away for long do not count as holders, or nothing could be evicted without them.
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
    const location = join(this.#data.folder, 'results');
    const onLost = (err: unknown): void => this.#logger.warn({ err }, 'results of actions could not be written');
    return (this.#results ??= ResultTable.open(location, { max, maxBytes, touchEveryMs, now: Date.now, onLost }));
  }

  async #bulkAddresses(): Promise<BulkAddresses> {
    const network = await this.#listen();
    return { addresses: network.addresses(), store: this.#local.index.storeId };
  }

  async *#open(to: NodeId, body: Uint8Array, signal: AbortSignal, stallMs: number): AsyncGenerator<Uint8Array, void> {
    yield* (await this.#listen()).open(to, body, signal, stallMs);
  }

  /** A single node needs no network, and libp2p takes half a second to load. */
  async #listen(): Promise<BlobNetwork> {
    const { answers } = this.#replication;
    const handlers: BulkHandlers = {
      open: (from, body) => answers.answer(from, body),
      request: (_from, body) => answers.answerShort(body),
    };
    const settings = { ...this.#data.network, clusterKey: () => this.#keys };
    this.#network ??= this.#startNetwork(settings, this.#logger, handlers).catch((error: unknown) => {
      // The next caller tries again.
      this.#network = null;
      throw error;
    });
    const network = await this.#network;
    if (this.#listening === null) network.setMembers(membersFor(this.#holders.members));
    return (this.#listening = network);
  }

  #figures(): BlobFigures {
    const { index, eviction, damaged } = this.#local;
    return {
      blobs: index.blobs,
      bytes: index.bytes,
      capacityBytes: this.#data.capacityBytes,
      evicted: eviction.evicted,
      damaged,
      scrubbedBytes: this.#scrubber.scrubbedBytes,
      ...this.#cluster.figures,
      readElsewhere: this.#cluster.figures.readElsewhere + this.#small.readElsewhere,
      ...this.#replication.repair.figures,
      bytesSent: this.#listening?.bytesSent ?? 0,
      bytesReceived: this.#listening?.bytesReceived ?? 0,
    };
  }
}

function membersFor(members: readonly BlobMember[]): ReadonlyMap<NodeId, readonly string[]> {
  return new Map(members.map(({ id, addresses }) => [id, addresses ?? []]));
}
