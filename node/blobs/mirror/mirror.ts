import { createHash } from 'node:crypto';
import type { Logger } from 'pino';
import { ConditionVariable } from '../../../src/async/wait.ts';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { NO_PROJECT } from '../../../src/base/shares.ts';
import { type BlobName, formatName, parseName } from '../../../src/content/cas/digest.ts';
import { rankHolders } from '../../../src/content/cas/placement.ts';
import type { MirroredRepository } from '../../../src/content/images/image-name.ts';
import { SharedLimit } from '../../platform/shared-limit.ts';
import { singleChunk } from '../../platform/streams/single-chunk.ts';
import { NO_RETENTION, type OpenBlob, type WrittenFile } from '../api/blob-store.ts';
import type { Arrival, MirroredContent, MirroredRegistry, RegistryMirror } from '../api/registry-mirror.ts';
import { type BlobRange, readFile, WHOLE_BLOB } from '../bytes/blob-bytes.ts';
import type { Disk } from '../bytes/disk.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { ClusterStore } from '../cluster/cluster-store.ts';
import type { LocalStore } from '../local/local-store.ts';
import type { Holders } from '../peers/holders.ts';
import type { Peers } from '../peers/peers.ts';
import { RegistryClient } from './registry-client.ts';

export interface MirrorDependencies {
  readonly self: NodeId;
  readonly local: Pick<LocalStore, 'disk' | 'open'>;
  readonly cluster: Pick<ClusterStore, 'missing' | 'put'>;
  readonly holders: Pick<Holders, 'all' | 'reachable'>;
  readonly peers: Pick<Peers, 'mirror' | 'readArriving'>;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  readonly logger: Logger;
}

export interface MirrorOptions {
  readonly registries: readonly MirroredRegistry[];
  readonly limits: BlobLimits;
}

interface Fetch {
  readonly progress: FetchProgress;
  readonly done: Promise<void>;
}

const NOTHING: BlobRange = { start: 0, end: 0 };
/**
 * The name under which all fetches for other members share one part of the limit `mirrorFetches`. If that part is used
 * up, those members fetch the content themselves.
 */
const OTHER_MEMBERS = '*members';

/** Fetches content of other registries into the blobs of the cluster, about once for all members. */
export class Mirror implements RegistryMirror {
  readonly #dependencies: MirrorDependencies;
  readonly #limits: BlobLimits;
  readonly #client: RegistryClient;
  readonly #fetches = new Map<string, Fetch>();
  readonly #count: SharedLimit;
  /** Members that could not fetch from a registry, and until when others are asked instead. */
  readonly #avoided = new Map<string, number>();

  constructor(dependencies: MirrorDependencies, { registries, limits }: MirrorOptions) {
    this.#dependencies = dependencies;
    this.#limits = limits;
    this.#count = new SharedLimit('mirrorFetches', limits.mirrorFetches);
    this.#client = new RegistryClient(dependencies, { registries, stallMs: limits.mirrorStallMs });
  }

  async resolveTag(repository: MirroredRepository, tag: string): Promise<BlobName> {
    const signal = AbortSignal.timeout(this.#limits.mirrorTagMs);
    const request = { path: `manifests/${tag}`, signal };
    // HEAD is tried first, because Docker Hub's rate limit counts reads of a manifest, but not of its digest.
    const head = await this.#client.read(repository, { ...request, method: 'HEAD' });
    head.discard();
    const digest = head.headers['docker-content-digest'] ?? '';
    if (/^sha256:[0-9a-f]{64}$/.test(digest)) return parseName(digest);
    const answer = await this.#client.read(repository, { ...request, method: 'GET' });
    const bytes = await answer.bytes(LIMITS.manifestBytes);
    const name: BlobName = { function: 'sha256', hash: createHash('sha256').update(bytes).digest('hex') };
    await this.#dependencies.cluster.put(name, singleChunk(bytes), { size: bytes.length, keepUntil: null });
    return name;
  }

  async provide(content: MirroredContent, project = NO_PROJECT): Promise<void> {
    await this.#provide(content, project, () => {});
  }

  async beginFetch(content: MirroredContent, project = NO_PROJECT): Promise<Arrival | null> {
    let fetcher = this.#dependencies.self;
    const providing = this.#provide(content, project, (id) => (fetcher = id));
    while ((await withTimeout(providing, this.#limits.mirrorForwardAfterMs)) === TIMED_OUT) {
      const at = fetcher;
      // If the size cannot be read, the loop keeps waiting: the registry may not have answered yet, or the member runs
      // an earlier version.
      const size = await this.#announcedSize(at, content).catch(() => null);
      if (size !== null) return { content, at, size: size === 0 ? null : size };
    }
    return null;
  }

  async openArrival({ content, at }: Arrival, range = WHOLE_BLOB): Promise<OpenBlob['stream']> {
    const { self, peers } = this.#dependencies;
    const opening =
      at === self ? this.openHere(content, range) : peers.readArriving(at, content, range, this.#limits.mirrorFetchMs);
    return (await opening).stream;
  }

  /**
   * Opens content that this node is fetching or has fetched. The size is 0 if the registry did not announce it.
   * @throws as `LocalStore.open`, also until the registry has answered
   */
  async openHere(content: MirroredContent, range: BlobRange): Promise<OpenBlob> {
    const fetch = this.#fetches.get(fetchKey(content));
    if (!fetch?.progress.announced) return await this.#dependencies.local.open(content.name, range);
    return { size: fetch.progress.announced.size ?? 0, stream: this.#follow(fetch, content.name, range) };
  }

  async *#follow({ progress, done }: Fetch, name: BlobName, range: BlobRange): OpenBlob['stream'] {
    const { local } = this.#dependencies;
    let { start } = range;
    for await (const bytes of progress.read(local.disk, range, this.#limits)) {
      start += bytes.length;
      yield bytes;
    }
    if (start === range.end) return;
    await done;
    yield* (await local.open(name, { start, end: range.end })).stream;
  }

  async #announcedSize(at: NodeId, content: MirroredContent): Promise<number> {
    if (at === this.#dependencies.self) return (await this.openHere(content, NOTHING)).size;
    const { size, close } = await this.#dependencies.peers.readArriving(at, content, NOTHING);
    close();
    return size;
  }

  /**
   * Has the content fetched by one member after another, until one succeeds.
   * @param onFetcher called with each member that is tried
   */
  async #provide(content: MirroredContent, project: string, onFetcher: (id: NodeId) => void): Promise<void> {
    const { self, peers, clock, logger } = this.#dependencies;
    const { registry } = content.repository;
    this.#client.expectMirrored(registry);
    if (await this.#isStored(content)) return;
    let ownFailure: Fault | null = null;
    for (const id of this.#membersFor(content)) {
      onFetcher(id);
      try {
        return await (id === self ? this.#fetchOnce(content, project) : peers.mirror(id, content, project));
      } catch (error) {
        if (isRegistryResponse(error)) throw error;
        if (id === self) {
          if (!isUnreachable(error)) throw error;
          ownFailure = error;
        }
        if (!isBusy(error)) this.#avoided.set(`${registry} ${id}`, clock() + this.#limits.mirrorAvoidMs);
        const blob = formatName(content.name);
        logger.info({ blob, at: id, err: error }, 'a member could not fetch from a registry; trying the next one');
      }
    }
    if (ownFailure !== null) throw ownFailure;
    onFetcher(self);
    await this.#fetchOnce(content, project);
  }

  /**
   * Fetches content to this node because another member has asked for it.
   * @throws as `provide`
   */
  async fetchForMember(content: MirroredContent, project = NO_PROJECT): Promise<void> {
    await this.#fetchOnce(content, project, OTHER_MEMBERS);
  }

  /**
   * Fetches content to this node, once for all callers that wait for it.
   * @param project the project that the content is charged to
   * @param holder the holder whose share of the fetches is used
   */
  async #fetchOnce(content: MirroredContent, project: string, holder = project): Promise<void> {
    const key = fetchKey(content);
    const underWay = this.#fetches.get(key);
    if (underWay !== undefined) return await underWay.done;
    this.#count.acquire(holder);
    const progress = new FetchProgress();
    const done = this.#fetch(content, project, progress).finally(() => {
      progress.end();
      this.#fetches.delete(key);
      this.#count.release(holder);
    });
    this.#fetches.set(key, { progress, done });
    await done;
  }

  async #fetch(content: MirroredContent, project: string, progress: FetchProgress): Promise<void> {
    const { repository, kind, name } = content;
    const { mirrorFetchMs, blobBytes } = this.#limits;
    this.#client.expectMirrored(repository.registry);
    // The content may have arrived since the caller looked for it.
    if (await this.#isStored(content)) return;
    const digest = formatName(name);
    this.#dependencies.logger.info({ ...repository, [kind]: digest }, 'fetching from a registry');
    // This controller also ends the answer if it cannot be stored, for example because the disk is full.
    const ended = new AbortController();
    const signal = AbortSignal.any([ended.signal, AbortSignal.timeout(mirrorFetchMs)]);
    const maxBytes = kind === 'manifest' ? LIMITS.manifestBytes : blobBytes;
    try {
      const answer = await this.#client.read(repository, { method: 'GET', path: `${kind}s/${digest}`, signal });
      const size = Number(answer.headers['content-length']);
      progress.announced = { size: Number.isSafeInteger(size) ? size : null };
      const onWritten = progress.wrote.bind(progress);
      const options = { size: null, keepUntil: NO_RETENTION, project, onWritten };
      await this.#dependencies.cluster.put(name, answer.body(maxBytes), options);
    } catch (error) {
      if (!(error instanceof Rejection) || error.code !== 'hashMismatch') throw error;
      throw new Fault('peerUnreachable', `${repository.registry} sent content that does not match ${digest}`);
    } finally {
      ended.abort();
    }
  }

  async #isStored({ name }: MirroredContent): Promise<boolean> {
    return (await this.#dependencies.cluster.missing([name], 'durable')).length === 0;
  }

  /**
   * Returns the members that should fetch the content, in the order in which to try them. All members choose the same
   * ones, so that they wait for one download when they need the content at the same time.
   */
  #membersFor({ name, repository }: MirroredContent): readonly NodeId[] {
    const { self, holders, clock } = this.#dependencies;
    const now = clock();
    const reachable = new Set([self, ...holders.reachable()]);
    const ranked = rankHolders(name, holders.all()).filter((id) => reachable.has(id));
    const eligible = ranked.filter((id) => (this.#avoided.get(`${repository.registry} ${id}`) ?? 0) <= now);
    // If no member could fetch from the registry, the registry itself has probably failed, so only the first member is
    // tried.
    return eligible.length === 0 ? ranked.slice(0, 1) : eligible.slice(0, this.#limits.mirrorMembers);
  }
}

/**
 * Returns the key of a fetch. It includes the repository, because another one may answer differently for the same
 * content.
 */
function fetchKey({ repository, kind, name }: MirroredContent): string {
  return `${repository.registry}/${repository.path} ${kind} ${formatName(name)}`;
}

/**
 * Returns whether the error is the registry's answer, and not that of a member which runs an earlier version or does
 * not mirror the registry.
 */
function isRegistryResponse(error: unknown): boolean {
  return error instanceof Rejection && (error.code === 'notFound' || error.code === 'forbidden');
}

function isUnreachable(error: unknown): error is Fault {
  return error instanceof Fault && error.code === 'peerUnreachable';
}

function isBusy(error: unknown): boolean {
  return error instanceof Rejection && error.code === 'tooManyRequests';
}

/**
 * How far the fetch of a blob has come. Readers follow it in the temporary file of the store, each at its own speed, so
 * none of them delays the fetch or costs memory.
 */
class FetchProgress {
  /**
   * What the registry has announced, or null until it has answered. The size is null if the registry did not name one.
   */
  announced: { readonly size: number | null } | null = null;
  #file: WrittenFile = { path: '', size: 0 };
  #isOver = false;
  readonly #changed = new ConditionVariable();

  wrote(file: WrittenFile): void {
    this.#file = file;
    this.#changed.notify();
  }

  /** Call this when the fetch has succeeded or failed. */
  end(): void {
    this.#isOver = true;
    this.#changed.notify();
  }

  /**
   * Streams the start of the range while the file is written. The stream ends when the file is gone, and always before
   * the last byte of the blob. That byte must be read from the store, so that content with a wrong hash never arrives
   * complete.
   */
  async *read(disk: Disk, range: BlobRange, limits: BlobLimits): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
    let start = range.start;
    try {
      while (start < range.end && !this.#isOver) {
        const { path, size } = this.#file;
        const end = Math.min(size - 1, range.end);
        if (end > start) yield* readFile({ disk, path }, { start, end }, limits);
        else await this.#changed.next();
        start = Math.max(start, end);
      }
    } catch (error) {
      const isGone = error instanceof Fault && error.code === 'corrupt';
      if (!isGone) throw error;
    }
  }
}
