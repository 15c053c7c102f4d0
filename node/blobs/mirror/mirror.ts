import { createHash } from 'node:crypto';
import type { Logger } from 'pino';
import { NO_PROJECT } from '../../../src/base/shares.ts';
import { type BlobName, formatName, parseName } from '../../../src/content/cas/digest.ts';
import { rankHolders } from '../../../src/content/cas/placement.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { MirroredRepository } from '../../../src/content/images/image-name.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { SharedLimit } from '../../platform/shared-limit.ts';
import { concat } from '../bytes/blob-bytes.ts';
import type { ClusterStore } from '../cluster/cluster-store.ts';
import type { Holders } from '../peers/holders.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { Peers } from '../peers/peers.ts';
import { singleChunk } from '../../platform/streams/single-chunk.ts';
import type { MirroredContent, MirroredRegistry, RegistryMirror } from '../api/registry-mirror.ts';
import { RegistryClient } from './registry-client.ts';

export interface MirrorDependencies {
  readonly self: NodeId;
  readonly cluster: Pick<ClusterStore, 'missing' | 'put'>;
  readonly holders: Pick<Holders, 'all' | 'reachable'>;
  readonly peers: Pick<Peers, 'mirror'>;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  readonly logger: Logger;
}

export interface MirrorOptions {
  readonly registries: readonly MirroredRegistry[];
  readonly limits: BlobLimits;
}

/** What other members ask for has one share of the fetches. If it is used up, they fetch it themselves. */
const OTHER_MEMBERS = '*members';

/** Fetches content of other registries into the blobs of the cluster, about once for all members. */
export class Mirror implements RegistryMirror {
  readonly #parts: MirrorDependencies;
  readonly #limits: BlobLimits;
  readonly #client: RegistryClient;
  readonly #fetches = new Map<string, Promise<void>>();
  readonly #count: SharedLimit;
  /** Members that could not fetch from a registry, and until when others are asked instead. */
  readonly #avoided = new Map<string, number>();

  constructor(dependencies: MirrorDependencies, { registries, limits }: MirrorOptions) {
    this.#parts = dependencies;
    this.#limits = limits;
    this.#count = new SharedLimit('mirrorFetches', limits.mirrorFetches);
    this.#client = new RegistryClient({ registries, stallMs: limits.mirrorStallMs });
  }

  async resolveTag(repository: MirroredRepository, tag: string): Promise<BlobName> {
    const signal = AbortSignal.timeout(this.#limits.mirrorTagMs);
    const request = { path: `manifests/${tag}`, maxBytes: LIMITS.manifestBytes, signal };
    // Docker Hub limits how often a manifest is read, but not how often its digest is.
    const { headers } = await this.#client.read(repository, { ...request, method: 'HEAD' });
    const digest = headers['docker-content-digest'];
    if (typeof digest === 'string' && /^sha256:[0-9a-f]{64}$/.test(digest)) return parseName(digest);
    const { body } = await this.#client.read(repository, { ...request, method: 'GET' });
    const bytes = await concat(body);
    const name: BlobName = { function: 'sha256', hash: createHash('sha256').update(bytes).digest('hex') };
    await this.#parts.cluster.put(name, singleChunk(bytes), { size: bytes.length, keepUntil: null });
    return name;
  }

  async provide(content: MirroredContent, project = NO_PROJECT): Promise<void> {
    const { self, peers, clock, logger } = this.#parts;
    const { registry } = content.repository;
    this.#client.expectMirrored(registry);
    if (await this.#isStored(content)) return;
    let ownFailure: Fault | null = null;
    for (const id of this.#membersFor(content)) {
      try {
        return await (id === self ? this.fetch(content, project) : peers.mirror(id, content));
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
    await this.fetch(content, project);
  }

  /** Fetches content to this node, once for all that wait for it. @throws as `provide` */
  async fetch(content: MirroredContent, project = OTHER_MEMBERS): Promise<void> {
    // Another repository with the same content may have other answers.
    const key = JSON.stringify(content);
    const underWay = this.#fetches.get(key);
    if (underWay !== undefined) return await underWay;
    this.#count.take(project);
    const fetching = this.#fetch(content).finally(() => {
      this.#fetches.delete(key);
      this.#count.release(project);
    });
    this.#fetches.set(key, fetching);
    await fetching;
  }

  async #fetch(content: MirroredContent): Promise<void> {
    const { repository, kind, name } = content;
    const { mirrorFetchMs, blobBytes } = this.#limits;
    this.#client.expectMirrored(repository.registry);
    // It may have arrived since the caller looked for it.
    if (await this.#isStored(content)) return;
    const digest = formatName(name);
    this.#parts.logger.info({ ...repository, [kind]: digest }, 'fetching from a registry');
    // Also ends the answer if it cannot be stored, for example because the disk is full.
    const ended = new AbortController();
    const signal = AbortSignal.any([ended.signal, AbortSignal.timeout(mirrorFetchMs)]);
    const maxBytes = kind === 'manifest' ? LIMITS.manifestBytes : blobBytes;
    try {
      const request = { method: 'GET', path: `${kind}s/${digest}`, maxBytes, signal } as const;
      const { body } = await this.#client.read(repository, request);
      await this.#parts.cluster.put(name, body, { size: null, keepUntil: null });
    } catch (error) {
      if (!(error instanceof Rejection) || error.code !== 'hashMismatch') throw error;
      throw new Fault('peerUnreachable', `${repository.registry} sent content that does not match ${digest}`);
    } finally {
      ended.abort();
    }
  }

  async #isStored({ name }: MirroredContent): Promise<boolean> {
    return (await this.#parts.cluster.missing([name], 'durable')).length === 0;
  }

  /**
   * Who should fetch it, in this order. All members choose the same ones, so that they wait for one download when they need
   * the content at the same time.
   */
  #membersFor({ name, repository }: MirroredContent): readonly NodeId[] {
    const { self, holders, clock } = this.#parts;
    const now = clock();
    const reachable = new Set([self, ...holders.reachable()]);
    const ranked = rankHolders(name, holders.all(now)).filter((id) => reachable.has(id));
    const eligible = ranked.filter((id) => (this.#avoided.get(`${repository.registry} ${id}`) ?? 0) <= now);
    // If no member could fetch it, the registry has probably failed.
    return eligible.length === 0 ? ranked.slice(0, 1) : eligible.slice(0, this.#limits.mirrorMembers);
  }
}

/** Not that of the member, which may be of an earlier version or not mirror the registry. */
function isRegistryResponse(error: unknown): boolean {
  return error instanceof Rejection && (error.code === 'notFound' || error.code === 'forbidden');
}

function isUnreachable(error: unknown): error is Fault {
  return error instanceof Fault && error.code === 'peerUnreachable';
}

function isBusy(error: unknown): boolean {
  return error instanceof Rejection && error.code === 'tooManyRequests';
}
