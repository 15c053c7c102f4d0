import type { z } from 'zod';
import { Rejection } from '../../../src/base/errors.ts';
import type { JobId, NodeId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { parseDuration } from '../../../src/base/units.ts';
import { formatDigest, formatName, parseFileBlobName, parseName } from '../../../src/content/cas/digest.ts';
import { CACHE_TTL } from '../../../src/content/content-name.ts';
import { type OciManifest, parseManifest } from '../../../src/content/images/manifest.ts';
import { repositoryOf } from '../../../src/content/images/repository.ts';
import { type JobCache, UNNAMED_CACHE_KEPT_MS } from '../../../src/jobs/caches.ts';
import type { Job, LiveJob } from '../../../src/jobs/job.ts';
import { keepOutputsUntil } from '../../../src/jobs/outputs-retention.ts';
import {
  type AddressedBlob,
  WORKER_BATCH_LIMITS,
  type BlobPart,
  type BlobStore,
  type CheckedTree,
  receiptFor,
  NO_RECEIPT,
  type PartResult,
  tooLargeForNode,
  type BytesOrStream,
  type WorkerBlobs,
} from '../../blobs/index.ts';
import { createLru } from '../../platform/lru.ts';
import { type Control, readImageMetadata } from '../../worker/index.ts';
import type {
  FileAnswer,
  FileCall,
  FileCallRequest,
  TicketedBlob,
  readRequest,
  SealedTree,
  UploadOwner,
  WriteAnswer,
  writeQuery,
} from '../../worker/protocol/index.ts';
import { type FileMacs, READ_REASONS, reasonsOf, type BlobReadRight } from './file-rights.ts';

export interface WorkerFilesDependencies extends Pick<Control, 'caches' | 'images' | 'mirror'> {
  /** The jobs that are assigned to a worker or run on it, according to this replica. */
  readonly jobsOf: (worker: NodeId) => readonly LiveJob[];
  /** Resolves once this replica has every decision from before the call. */
  readonly catchUp: () => Promise<void>;
  /** Returns false while this member may be cut off from the cluster, or removed from it. */
  readonly reachesLeader: () => boolean;
  readonly findJob: (id: JobId) => Promise<Job | null>;
  readonly blobs: WorkerBlobs;
  readonly store: Pick<BlobStore, 'open' | 'missing' | 'putPart'>;
  readonly macs: FileMacs;
}

export type FileCallHandlers = {
  readonly [Name in FileCall]: (worker: NodeId, request: FileCallRequest<Name>) => Promise<FileAnswer<Name>>;
};

/** The capacity of the LRU cache of uploaded bytes by attempt. */
const COUNTED_MAX = 100_000;

/**
 * Serves files and images to workers. A worker may read or write content only if one of its current attempts needs it;
 * otherwise the methods throw Rejection `forbidden`. The project and retention of stored content come from that job.
 */
export class WorkerFiles {
  readonly #dependencies: WorkerFilesDependencies;
  readonly #treeBytes: number;
  /** What attempts have added to the store through this member. */
  readonly #added = createLru<string, { bytes: number }>(COUNTED_MAX);

  /** @param treeBytes the most bytes of the outputs of a job, and of each of its caches */
  constructor(dependencies: WorkerFilesDependencies, { treeBytes }: { readonly treeBytes: number }) {
    this.#dependencies = dependencies;
    this.#treeBytes = treeBytes;
  }

  /**
   * Reads blobs to which the worker has a right.
   * @throws as `WorkerBlobs.readProven`
   */
  async read(worker: NodeId, { root, ...rest }: z.output<typeof readRequest>): Promise<BytesOrStream | AddressedBlob> {
    const { kind } = await this.#rightTo(
      worker,
      root,
      ({ kind: given }) => given === 'tree' || rest.steps.length === 0,
    );
    const content = kind === 'tree' ? 'tree' : 'blob';
    return await this.#dependencies.blobs.readProven({ ...rest, root: parseName(root.name), content, reader: worker });
  }

  /** Returns where the bucket has the files of a tree that the worker may read, as the JSON of `LocatedFiles`. */
  async locate(worker: NodeId, root: TicketedBlob): Promise<Uint8Array> {
    await this.#rightTo(worker, root, ({ kind }) => kind === 'tree');
    return await this.#dependencies.blobs.locateTree(parseName(root.name));
  }

  /**
   * Stores the blobs that an attempt uploads, within its limit.
   * @throws as `WorkerBlobs.putForWorker`
   */
  async write(
    worker: NodeId,
    { root, ...owner }: z.output<typeof writeQuery>,
    body: BytesOrStream,
  ): Promise<WriteAnswer> {
    const { blobs } = this.#dependencies;
    const { job, added, limit, put } = await this.#termsOf(worker, owner);
    const terms = {
      ...put,
      maxBytes: limit - added.bytes,
      root: root === undefined ? undefined : parseFileBlobName(root),
    };
    let arrived = 0;
    let charged = 0;
    // Charge bytes as they arrive, so that concurrent requests cannot exceed the limit together.
    const count = (bytes: Uint8Array): Uint8Array => {
      arrived += bytes.length;
      if ((added.bytes += bytes.length) > limit + WORKER_BATCH_LIMITS.bytes) throw tooLargeForNode();
      return bytes;
    };
    const counting = async function* (source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
      for await (const bytes of source) yield count(bytes);
    };
    try {
      const counted = body instanceof Uint8Array ? count(body) : counting(body);
      const { receipt, addedBytes, tree } = await blobs.putForWorker(counted, terms);
      charged = addedBytes;
      await this.#expectInCluster();
      return { receipt, ...(tree !== null && { sealed: this.#seal(job, owner.kind, tree) }) };
    } catch (error) {
      // Charge up to one batch even on failure, because some of its blobs may have been stored.
      charged = Math.min(arrived, WORKER_BATCH_LIMITS.bytes);
      throw error;
    } finally {
      added.bytes += charged - arrived;
    }
  }

  /**
   * Stores a part of a large blob. The whole blob counts against the limit at the member where its upload begins.
   * @throws as `BlobStore.putPart`
   */
  async writePart(
    worker: NodeId,
    { job, kind, ...part }: UploadOwner & Pick<BlobPart, 'digest' | 'upload' | 'offset'>,
    source: AsyncIterable<Uint8Array>,
  ): Promise<PartResult & { readonly receipt: string }> {
    const { owner, added, limit, put } = await this.#termsOf(worker, { job, kind });
    const { key, project, keepUntil } = put;
    const result = await this.#dependencies.store.putPart({ ...part, owner, project, keepUntil }, source);
    if (result.upload !== part.upload) {
      if (added.bytes + part.digest.size > limit) throw tooLargeForNode();
      // Charge at least `batchedBlobBytes`, so that a worker cannot upload countless tiny blobs one by one.
      added.bytes += Math.max(part.digest.size, LIMITS.batchedBlobBytes);
    }
    await this.#expectInCluster();
    return { ...result, receipt: result.stored ? receiptFor(key, formatDigest(part.digest)) : NO_RECEIPT };
  }

  /** Returns how the blobs of an attempt are stored, and how many bytes it has added and may add. */
  async #termsOf(worker: NodeId, { job: id, kind }: UploadOwner) {
    const job = await this.#requireWriter(worker, { job: id, kind });
    const { current, plan, spec, shared } = job;
    const isCache = kind === 'cache';
    const owner = `${id} ${current.attempt} ${kind}`;
    const added = this.#added.get(owner) ?? { bytes: 0 };
    this.#added.set(owner, added);
    const put = {
      key: this.#dependencies.macs.receiptKey(job, kind),
      project: plan.project,
      keepUntil: isCache ? Date.now() + UNNAMED_CACHE_KEPT_MS : keepOutputsUntil(job, Date.now()),
      acknowledge: isCache || shared === undefined ? 'durable' : 'written',
    } as const;
    return { job, owner, added, limit: this.#treeBytes * (isCache ? (spec.caches?.length ?? 0) : 1), put };
  }

  readonly calls: FileCallHandlers = {
    ping: async () => ({ value: null }),

    placement: async () => ({ value: await this.#dependencies.blobs.placement() }),

    findOutputs: async (worker, { job: id }) => {
      const reason = await this.#requireReason(worker, READ_REASONS.outputs(id));
      const job = await this.#dependencies.findJob(id as JobId);
      const rootDigest = job?.past.at(-1)?.outputs?.rootDigest ?? null;
      const tickets = rootDigest === null ? [] : [this.#ticket(worker, rootDigest, { kind: 'tree', reason })];
      return { value: job === null ? null : { rootDigest }, tickets };
    },

    findCache: async (worker, { project, name, fallbacks }) => {
      const fits = ({ key, fallback = [] }: JobCache): boolean =>
        key === name && fallbacks.length <= fallback.length && fallbacks.every((one) => fallback.includes(one));
      await this.#requireCache(worker, project, fits);
      const value = await this.#dependencies.caches.find(project, { name, fallbacks });
      if (value?.content !== 'tree') return { value };
      const right = { kind: 'tree', reason: READ_REASONS.cache(project, name) } as const;
      return { value, tickets: [this.#ticket(worker, value.digest, right)] };
    },

    useCache: async (worker, { project, name }) => {
      const { caches } = this.#dependencies;
      await this.#requireCache(worker, project, (one) =>
        [one.key, ...(one.fallback ?? [])].some((key) => name.startsWith(key)),
      );
      const found = await caches.find(project, { name, fallbacks: [] });
      if (found !== null) caches.recordUse(found);
      return { value: null };
    },

    setCache: async (worker, { job: id, name, digest, bytes, seal }) => {
      const { caches, macs } = this.#dependencies;
      const job = await this.#requireWriter(worker, { job: id, kind: 'cache' });
      const cache = job.spec.caches?.find(({ key, mode }) => key === name && mode !== 'read');
      if (cache === undefined || !macs.isSealed(job, 'cache', { root: digest, bytes, seal })) throw notOfItsJobs();
      const ttlMs = parseDuration(cache.ttl ?? CACHE_TTL);
      await caches.set({ project: job.plan.project, name, digest, bytes, ttlMs }, job.id);
      return { value: null };
    },

    seal: async (worker, { root, stored, receipt, path, ...owner }) => {
      const { blobs, macs } = this.#dependencies;
      const job = await this.#requireWriter(worker, owner);
      // Only a cache may reuse the blobs of a stored tree, because they may expire sooner than outputs must.
      const mayBeKnown = ({ kind }: BlobReadRight): boolean => kind === 'tree' && owner.kind === 'cache';
      if (stored !== null) await this.#rightTo(worker, stored, mayBeKnown);
      const checked = await blobs.checkTree({
        root: parseFileBlobName(root),
        stored: stored === null ? null : parseFileBlobName(stored.name),
        key: macs.receiptKey(job, owner.kind),
        receipt,
        path,
      });
      return { value: checked === null ? null : this.#seal(job, owner.kind, checked) };
    },

    findImage: async (worker, { repository, reference }) => {
      const reason = await this.#requireReason(worker, READ_REASONS.pushed(repository, reference));
      const found = await this.#dependencies.images.find(repositoryOf(repository), reference);
      const manifest = found.manifest === null ? null : formatName(found.manifest);
      const tickets = manifest === null ? [] : [this.#ticket(worker, manifest, { kind: 'manifest', reason })];
      return { value: { ...found, manifest }, tickets };
    },

    readManifest: async (worker, { blob }) => {
      const rights = await this.#rightsTo(worker, blob, ({ kind }) => kind === 'manifest');
      const bytes = await readImageMetadata(this.#dependencies.store, parseName(blob.name));
      return this.#manifest(worker, rights, { name: blob.name, bytes, manifest: parseManifest(bytes) });
    },

    hasBlob: async (worker, { blob }) => {
      await this.#rightTo(worker, blob, () => true);
      return { value: (await this.#dependencies.store.missing([parseName(blob.name)])).length === 0 };
    },

    hasMirror: async (_worker, { registry }) => ({ value: await this.#dependencies.mirror.has(registry) }),

    mirrorManifest: async (worker, { repository, reference, blob }) => {
      const isHere = ({ kind, reason }: BlobReadRight): boolean =>
        kind === 'manifest' && reason.startsWith(READ_REASONS.mirrored(repository, ''));
      const named = { kind: 'manifest', reason: READ_REASONS.mirrored(repository, reference) } as const;
      const listed = blob?.name === reference ? this.#rightsIn(worker, blob) : [];
      const rights = await this.#currentRights(worker, [named, ...listed.filter(isHere)]);
      const { name, ...found } = await this.#dependencies.mirror.manifest(repository, reference);
      return this.#manifest(worker, rights, { ...found, name: formatName(name) });
    },

    mirrorBlob: async (worker, { repository, blob }) => {
      await this.#rightTo(worker, blob, ({ reason }) => reason.startsWith(READ_REASONS.mirrored(repository, '')));
      await this.#dependencies.mirror.provide(repository, 'blob', parseName(blob.name));
      return { value: null };
    },
  };

  #seal(job: LiveJob, kind: UploadOwner['kind'], { root, bytes }: CheckedTree): SealedTree {
    const tree = { root: formatName(root), bytes };
    return { ...tree, seal: this.#dependencies.macs.seal(job, kind, tree) };
  }

  #manifest(
    worker: NodeId,
    rights: readonly BlobReadRight[],
    { name, bytes, manifest }: { readonly name: string; readonly bytes: Uint8Array; readonly manifest: OciManifest },
  ): FileAnswer<'readManifest'> & FileAnswer<'mirrorManifest'> {
    const [kind, parts] =
      manifest.kind === 'index'
        ? (['manifest', manifest.manifests] as const)
        : (['blob', [manifest.config ?? [], manifest.layers].flat()] as const);
    const tickets = rights.flatMap(({ reason }) => [
      this.#ticket(worker, name, { kind: 'manifest', reason }),
      ...parts.map(({ digest }) => this.#ticket(worker, digest, { kind, reason })),
    ]);
    return { value: { name, base64: Buffer.from(bytes).toString('base64') }, tickets };
  }

  #ticket(worker: NodeId, name: string, right: BlobReadRight): readonly [string, string] {
    return [name, this.#dependencies.macs.ticket(worker, name, right)];
  }

  #rightsIn(worker: NodeId, blob: TicketedBlob): readonly BlobReadRight[] {
    const { macs, jobsOf } = this.#dependencies;
    return macs.rightsIn(worker, blob, jobsOf(worker));
  }

  async #rightTo(worker: NodeId, blob: TicketedBlob, fits: (right: BlobReadRight) => boolean): Promise<BlobReadRight> {
    return (await this.#rightsTo(worker, blob, fits))[0];
  }

  /** Returns the worker's current rights to a blob that pass `fits`. The inputs that a spec names need no ticket. */
  #rightsTo(
    worker: NodeId,
    blob: TicketedBlob,
    fits: (right: BlobReadRight) => boolean,
  ): Promise<readonly [BlobReadRight, ...BlobReadRight[]]> {
    const inputs = { kind: 'tree', reason: READ_REASONS.inputs(blob.name) } as const;
    return this.#currentRights(worker, [inputs, ...this.#rightsIn(worker, blob)].filter(fits));
  }

  async #requireReason(worker: NodeId, reason: string): Promise<string> {
    await this.#currentRights(worker, [{ kind: 'blob', reason }]);
    return reason;
  }

  /** Keeps the rights that one of the worker's current jobs justifies. Throws if none remains. */
  #currentRights(
    worker: NodeId,
    rights: readonly BlobReadRight[],
  ): Promise<readonly [BlobReadRight, ...BlobReadRight[]]> {
    return this.#find(worker, (jobs) => {
      const [first, ...others] = rights.filter(({ reason }) => jobs.some((job) => reasonsOf(job).includes(reason)));
      return first === undefined ? undefined : [first, ...others];
    });
  }

  #requireCache(worker: NodeId, project: string, fits: (cache: JobCache) => boolean): Promise<LiveJob> {
    return this.#find(worker, (jobs) =>
      jobs.find(({ plan, spec }) => plan.project === project && spec.caches?.some(fits)),
    );
  }

  #requireWriter(worker: NodeId, { job, kind }: UploadOwner): Promise<LiveJob> {
    const mayWrite = ({ id, spec }: LiveJob): boolean =>
      id === job && (kind === 'outputs' || (spec.caches ?? []).some(({ mode }) => mode !== 'read'));
    return this.#find(worker, (jobs) => jobs.find(mayWrite));
  }

  /**
   * Returns what `look` finds among the worker's jobs. Before it refuses, this replica catches up, because the worker
   * may have its job from a member that is ahead of this one.
   */
  async #find<Found>(worker: NodeId, look: (jobs: readonly LiveJob[]) => Found | undefined): Promise<Found> {
    const { jobsOf, catchUp } = this.#dependencies;
    await this.#expectInCluster();
    const found = look(jobsOf(worker)) ?? (await catchUp().then(() => look(jobsOf(worker))));
    if (found === undefined) throw notOfItsJobs();
    return found;
  }

  /**
   * Checks that this member is in contact with the cluster. A partitioned member must not serve workers: uploads would
   * be stranded on it, and it cannot fetch inputs from other members.
   * @throws Fault, after which the worker asks another member
   */
  async #expectInCluster(): Promise<void> {
    if (!this.#dependencies.reachesLeader()) await this.#dependencies.catchUp();
  }
}

function notOfItsJobs(): Rejection {
  return new Rejection('forbidden', 'no current attempt of this worker needs this');
}
