import { SharedTasks } from '../../src/async/shared-tasks.ts';
import { TIMED_OUT, withTimeout } from '../../src/async/with-timeout.ts';
import { Fault, Rejection, unreachable } from '../../src/base/errors.ts';
import type { NodeId } from '../../src/base/ids.ts';
import { type BlobName, formatName, isWanted, type WantedBlob } from '../../src/content/cas/digest.ts';
import { singleChunk } from '../platform/streams/single-chunk.ts';
import type { BlobPutOptions } from './api/blob-store.ts';
import type { Bucket } from './bucket/bucket.ts';
import { type BlobRange, concat, wrongHash, WHOLE_BLOB } from './bytes/blob-bytes.ts';
import { areIntact } from './bytes/blob-hash.ts';
import type { BlobLimits } from './bytes/limits.ts';
import type { CopyCount } from './cluster/blob-durability.ts';
import type { LocalStore } from './local/local-store.ts';
import type { Mirror } from './mirror/mirror.ts';
import type { PartUploads } from './part-uploads.ts';
import {
  BLOB_HEAD,
  BULK_PROTOCOL,
  type BulkRequest,
  COPY_PROGRESS,
  type BlobHolding,
  HOLDINGS,
  SHORT_PROTOCOL,
  type ShortBlob,
  type ShortRequest,
} from './peers/bulk-messages.ts';
import type { Holders } from './peers/holders.ts';
import type { Peers } from './peers/peers.ts';
import type { ResultTable } from './results/result-table.ts';

const NOTHING = new Uint8Array(0);

export interface PeerAnswersDependencies {
  readonly local: LocalStore;
  readonly peers: Pick<Peers, 'read'>;
  readonly holders: Pick<Holders, 'selfLeaves' | 'promisedCopies' | 'agreesWith' | 'unlocated'>;
  readonly count: Pick<CopyCount, 'least'>;
  /** Returns the table of action results. */
  readonly results: () => Promise<ResultTable>;
  readonly partUploads: Pick<PartUploads, 'append'>;
  readonly mirror: Pick<Mirror, 'fetchForMember' | 'openHere'>;
  readonly bucket: () => Pick<Bucket, 'recentSegment' | 'rewriteJournal'> | null;
}

/**
 * Answers the blob requests of other members. An answer comes only from this node's own disk or from another registry,
 * so that requests cannot travel in circles.
 */
export class PeerAnswers {
  readonly #dependencies: PeerAnswersDependencies;
  readonly #local: LocalStore;
  readonly #limits: BlobLimits;
  /** Several members may offer the same blob at the same time; it is fetched once. */
  readonly #fetches = new SharedTasks();
  #accepted = 0;

  constructor(dependencies: PeerAnswersDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#local = dependencies.local;
    this.#limits = limits;
  }

  /** The number of copies that this node has accepted from other members since it started. */
  get accepted(): number {
    return this.#accepted;
  }

  /**
   * Answers a request whose response is a stream.
   * @throws Rejection `notFound`, `invalidRequest`, `wrongVersion`, `hashMismatch`; Fault as `LocalStore`
   */
  async *answer(from: NodeId, body: Uint8Array): AsyncGenerator<Uint8Array, void> {
    const request = BULK_PROTOCOL.decode(body);
    switch (request.kind) {
      case 'read': {
        const { name, start, end } = request;
        const { size, stream } = await this.#local.open(name, { start, end });
        yield BLOB_HEAD.encode({ size });
        yield* stream;
        return;
      }
      case 'have':
        yield await this.#reportHoldings(request);
        return;
      case 'take':
        yield* this.#pullCopy(from, request);
        return;
      case 'mirror': {
        const { repository, content: kind, name, project } = request;
        yield* this.#reportProgress(this.#dependencies.mirror.fetchForMember({ repository, kind, name }, project));
        yield COPY_PROGRESS.encode({ state: 'durable' });
        return;
      }
      case 'readArriving': {
        const { repository, content: kind, name, start, end } = request;
        const { size, stream } = await this.#dependencies.mirror.openHere({ repository, kind, name }, { start, end });
        yield BLOB_HEAD.encode({ size });
        yield* stream;
        return;
      }
      default:
        request satisfies never;
    }
  }

  /**
   * Answers a request whose response is a single message.
   * @throws as `answer`
   */
  async answerShort(body: Uint8Array): Promise<Uint8Array> {
    const request = SHORT_PROTOCOL.decode(body);
    switch (request.kind) {
      case 'read':
        return SHORT_PROTOCOL.encodeAnswer('read', await this.#readShort(request.name, request));
      case 'readMany':
        return SHORT_PROTOCOL.encodeAnswer('readMany', {
          blobs: await this.#local.readMany(request.names.map((name, at) => withSize(name, request.sizes[at]))),
        });
      case 'give':
        await this.#accept(() => this.#storeSent(request));
        return NOTHING;
      case 'giveMany':
        await this.#accept(() => this.#storeSentBatch(request));
        return NOTHING;
      case 'have':
        return await this.#reportHoldings(request);
      case 'append':
        return SHORT_PROTOCOL.encodeAnswer('append', { upload: await this.#dependencies.partUploads.append(request) });
      case 'readResult':
        return SHORT_PROTOCOL.encodeAnswer('readResult', await (await this.#dependencies.results()).read(request.key));
      case 'noteMissedResult':
        (await this.#dependencies.results()).missed.note(request.members);
        return NOTHING;
      case 'readMissedMark': {
        const { missed } = await this.#dependencies.results();
        return SHORT_PROTOCOL.encodeAnswer('readMissedMark', { mark: missed.markFor(request.member) });
      }
      case 'readSegment':
        return SHORT_PROTOCOL.encodeAnswer('readSegment', {
          bytes: this.#dependencies.bucket()?.recentSegment(request.id) ?? null,
        });
      case 'rewriteJournal':
        return SHORT_PROTOCOL.encodeAnswer('rewriteJournal', {
          isAble: (await this.#dependencies.bucket()?.rewriteJournal(request.lost)) ?? false,
        });
      case 'giveResult':
        await (await this.#dependencies.results()).put(request.key, request.bytes);
        return NOTHING;
      default:
        return unreachable(request);
    }
  }

  /**
   * Stores a copy, unless this member is leaving the cluster. A hand-over that begins while the copy is being stored
   * may miss it, so the copy is refused in that case too.
   */
  async #accept(store: () => Promise<void>): Promise<void> {
    const { holders } = this.#dependencies;
    const isRefused = holders.selfLeaves;
    if (!isRefused) await store();
    if (isRefused || holders.selfLeaves) throw new Rejection('memberRemoved', 'the member is leaving the cluster');
  }

  async #storeSent({
    name,
    bytes,
    keepUntil,
    project,
    acknowledge = 'durable',
  }: Extract<ShortRequest, { kind: 'give' }>): Promise<void> {
    const { existed } = await this.#local.put(name, singleChunk(bytes), {
      size: bytes.length,
      keepUntil,
      project,
      acknowledge,
    });
    if (!existed) this.#accepted += 1;
  }

  async #storeSentBatch({ names, bytes, ...options }: Extract<ShortRequest, { kind: 'giveMany' }>): Promise<void> {
    if (bytes.length !== names.length || bytes.some(({ length }) => length > this.#limits.shortBytes)) {
      throw new Rejection('invalidRequest', 'a batch of a member is malformed');
    }
    const blobs = names.map((name, at) => ({ name, bytes: bytes[at] ?? NOTHING }));
    const wrong = names[(await areIntact(blobs)).indexOf(false)];
    if (wrong !== undefined) throw wrongHash(wrong);
    const stored = await this.#local.putMany(blobs, options);
    this.#accepted += stored.filter(({ existed }) => !existed).length;
  }

  async #readShort(name: BlobName, { start, end }: BlobRange): Promise<ShortBlob> {
    const found = await this.#local.stat(name);
    if (found !== null && Math.min(end, found.size) - start > this.#limits.shortBytes) {
      return { size: found.size, bytes: null };
    }
    const { size, stream } = await this.#local.open(name, { start, end });
    return { size, bytes: await concat(stream) };
  }

  async #reportHoldings(request: Extract<BulkRequest, { kind: 'have' }>): Promise<Uint8Array> {
    const { holders, count } = this.#dependencies;
    const found = await this.#holdings(request);
    const leaving = holders.selfLeaves;
    const disagrees = request.view !== undefined && !holders.agreesWith(request.view);
    // If the views disagree, this node may still count copies on a member or a disk that is gone, so it promises only
    // one.
    const leastCopies = disagrees ? 1 : Math.min(count.least, holders.promisedCopies());
    // A member that asks without sizes may remove its own copy if this node has one, so a leaving node hides its
    // copies.
    const isHidden = leaving && request.sizes === undefined;
    const holdings = Uint8Array.from(found, (holding) => HOLDINGS.indexOf(isHidden ? 'none' : holding));
    // Checking the free space costs a system call, and only an eviction needs the result.
    const nearlyFull = request.sizes === undefined && !leaving && this.#local.space.isNearlyFull;
    const unlocated = request.view === undefined ? [] : holders.unlocated();
    const hasBucket = request.view !== undefined && this.#dependencies.bucket() !== null;
    const answer = { holdings, leaving, leastCopies, disagrees, nearlyFull, ...(hasBucket && { hasBucket }) };
    return BULK_PROTOCOL.encodeAnswer('have', { ...answer, ...(unlocated.length > 0 && { unlocated }) });
  }

  async #holdings({
    names,
    keepMs,
    sizes: wanted,
    acknowledge = 'durable',
    retention,
  }: Extract<BulkRequest, { kind: 'have' }>): Promise<readonly BlobHolding[]> {
    const absent: BlobHolding = this.#local.space.isFull ? 'full' : 'none';
    if (wanted !== undefined) {
      if (retention !== undefined) await this.#local.retain(names, retention);
      const sizes = await this.#local.useAll(names, retention === undefined ? acknowledge : 'written');
      return names.map((name, at) => (isWanted(withSize(name, wanted[at]), sizes[at] ?? null) ? 'here' : absent));
    }
    if (keepMs === 0) return (await this.#local.sizes(names)).map((size) => (size === null ? absent : 'here'));
    const kept: BlobHolding[] = [];
    for (const name of names) {
      const isHere = await this.#local.pin(name, Math.min(keepMs, this.#limits.keepMs));
      kept.push(isHere ? 'here' : absent);
    }
    return kept;
  }

  async *#pullCopy(from: NodeId, request: Extract<BulkRequest, { kind: 'take' }>): AsyncGenerator<Uint8Array, void> {
    const { name, size, keepUntil = null, project } = request;
    const fetch = () => this.#fetch(from, name, { size, keepUntil, project });
    yield* this.#reportProgress(this.#accept(() => this.#fetches.run(formatName(name), fetch)));
    if (!(await this.#local.use(name, keepUntil, project)))
      throw new Fault('diskFull', `the blob ${formatName(name)} was evicted before its copy was confirmed`);
    yield COPY_PROGRESS.encode({ state: 'durable' });
  }

  /** Yields a progress message at intervals until the work is done. */
  async *#reportProgress(work: Promise<void>): AsyncGenerator<Uint8Array, void> {
    while ((await withTimeout(work, this.#limits.progressMs)) === TIMED_OUT)
      yield COPY_PROGRESS.encode({ state: 'underWay' });
  }

  /**
   * Verifies the local copy before it is confirmed as durable. Reading a damaged copy sets it aside, so that it can be
   * fetched again.
   */
  async #isIntact(name: BlobName): Promise<boolean> {
    const found = await this.#local.openIfHere(name, WHOLE_BLOB);
    if (found === null) return false;
    try {
      for await (const _ of found.stream);
      return true;
    } catch (error) {
      if (error instanceof Fault && error.code === 'corrupt') return false;
      throw error;
    }
  }

  async #fetch(from: NodeId, name: BlobName, options: SizedPut): Promise<void> {
    if ((await this.#local.use(name, options.keepUntil, options.project)) && (await this.#isIntact(name))) return;
    const { stream } = await this.#dependencies.peers.read(from, name, { start: 0, end: options.size });
    await this.#local.put(name, stream, options);
    this.#accepted += 1;
  }
}

type SizedPut = BlobPutOptions & { readonly size: number };

function withSize(name: BlobName, size: number | null | undefined): WantedBlob {
  return typeof size === 'number' ? { ...name, size } : name;
}
