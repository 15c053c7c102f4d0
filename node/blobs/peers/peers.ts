import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { type BlobName, type Digest, formatName, type WantedBlob } from '../../../src/content/cas/digest.ts';
import { TEXT_MAX } from '../../platform/messages/declarations.ts';
import {
  type Acknowledge,
  type BatchPutOptions,
  type BufferedBlob,
  NO_RETENTION,
  type BlobPutOptions,
  type Retention,
} from '../api/blob-store.ts';
import type { MirroredContent } from '../api/registry-mirror.ts';
import type { BlobRange } from '../bytes/blob-bytes.ts';
import type { LocalResult } from '../api/result-store.ts';
import {
  type Append,
  type Appended,
  BLOB_HEAD,
  BULK_PROTOCOL,
  COPY_PROGRESS,
  type HolderReport,
  type BlobHolding,
  HOLDINGS,
  NAMES_MAX,
  SHORT_PROTOCOL,
  type MemberStoreIds,
} from './bulk-messages.ts';

/** Sends requests to members on the bulk network; implemented by `BulkNetwork`. */
export interface BulkOpener {
  open(to: NodeId, body: Uint8Array, signal: AbortSignal, stallMs: number): AsyncIterable<Uint8Array>;
  /** Sends a short request, and returns its short answer. */
  request(to: NodeId, body: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
}

export interface RemoteBlob {
  readonly size: number;
  readonly stream: AsyncIterable<Uint8Array<ArrayBuffer>>;
  /** Releases the connection. A caller that does not read the stream must call it. */
  readonly close: () => void;
}

export interface HoldingsAnswer extends HolderReport {
  /** What the member has of each blob, in the order of the names. */
  readonly found: readonly BlobHolding[];
  /** This field and the following ones are those of the answer to `have` in `bulk-messages.ts`. */
  readonly disagrees?: boolean;
  readonly nearlyFull?: boolean;
  readonly unlocated?: readonly string[] | undefined;
  readonly hasBucket?: true | undefined;
}

export type HoldingsSummary = Pick<HoldingsAnswer, 'found' | 'leaving' | 'nearlyFull'>;

const NEVER = new AbortController().signal;
/** The number of blobs of a batch that are sent concurrently when each needs its own request. */
const SENT_AT_ONCE = 64;

/**
 * Requests to other members. All methods throw the errors that the member returned, or Fault `peerUnreachable`,
 * `timedOut`.
 */
export class Peers {
  readonly #network: BulkOpener;
  readonly #stallMs: number;
  #mayBatch = false;

  constructor(network: BulkOpener, stallMs: number) {
    this.#network = network;
    this.#stallMs = stallMs;
  }

  /**
   * Opens a blob at a member. The caller must read the stream or close it. A large blob is sent only once the stream is
   * read.
   */
  async read(from: NodeId, name: BlobName, range: BlobRange): Promise<RemoteBlob> {
    const request = SHORT_PROTOCOL.encode({ kind: 'read', name: formatName(name), ...range });
    const answer = await this.#network.request(from, request, this.#stallMs).catch(nullIfSharedStreamFails);
    if (answer === null) return await this.#readLong(from, name, range);
    const { size, bytes } = SHORT_PROTOCOL.decodeAnswer('read', answer);
    return { size, stream: bytes === null ? this.#readLazily(from, name, range) : once(bytes), close: () => {} };
  }

  /** Returns the unverified bytes of a batch of small blobs, with null for those that the member lacks. */
  async readMany(from: NodeId, digests: readonly Digest[]): Promise<readonly (Uint8Array | null)[]> {
    const request = SHORT_PROTOCOL.encode({
      kind: 'readMany',
      names: digests.map(formatName),
      sizes: digests.map(({ size }) => size),
    });
    return SHORT_PROTOCOL.decodeAnswer('readMany', await this.#network.request(from, request, this.#stallMs)).blobs;
  }

  async *#readLazily(from: NodeId, name: BlobName, range: BlobRange): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
    yield* (await this.#readLong(from, name, range)).stream;
  }

  async #readLong(from: NodeId, name: BlobName, { start, end }: BlobRange): Promise<RemoteBlob> {
    return await this.#openBytes(
      from,
      BULK_PROTOCOL.encode({ kind: 'read', name: formatName(name), start, end }),
      this.#stallMs,
    );
  }

  /**
   * Reads content that the member may still be fetching from another registry. The size is 0 if it is not known.
   * @param stallMs how long the member may wait for that registry
   */
  async readArriving(
    from: NodeId,
    { repository, kind, name }: MirroredContent,
    { start, end }: BlobRange,
    stallMs = this.#stallMs,
  ): Promise<RemoteBlob> {
    const request = BULK_PROTOCOL.encode({
      kind: 'readArriving',
      repository,
      content: kind,
      name: formatName(name),
      start,
      end,
    });
    return await this.#openBytes(from, request, stallMs);
  }

  async #openBytes(from: NodeId, request: Uint8Array, stallMs: number): Promise<RemoteBlob> {
    const leave = new AbortController();
    const chunks = this.#network.open(from, request, leave.signal, stallMs)[Symbol.asyncIterator]();
    const first = await chunks.next();
    if (first.done === true) throw truncatedError();
    const close = (): void => leave.abort(new Fault('peerUnreachable', 'the reader closed the stream'));
    return { size: BLOB_HEAD.decode(first.value).size, stream: rest(chunks, close), close };
  }

  /**
   * Asks a member which of the blobs it has.
   * @param keepMs how long the member must pin the blobs that it has
   */
  async have(at: NodeId, names: readonly BlobName[], keepMs: number): Promise<HoldingsSummary> {
    return await this.#ask(at, names, (some) => ({ kind: 'have', names: some.map(formatName), keepMs }));
  }

  /**
   * Asks a member about itself, whether it agrees with this view, and whether it has a few blobs, even if it is
   * leaving.
   */
  async report(at: NodeId, view: MemberStoreIds, names: readonly BlobName[]): Promise<HoldingsAnswer> {
    const sizes = names.map(() => null);
    return await this.#holdings(
      at,
      BULK_PROTOCOL.encode({
        kind: 'have',
        names: names.map(formatName),
        keepMs: 0,
        sizes,
        acknowledge: 'written',
        view,
      }),
    );
  }

  /** Asks a member which of the blobs it has, and has it record a use of them, for a client that will rely on them. */
  async use(
    at: NodeId,
    names: readonly WantedBlob[],
    keepMs: number,
    acknowledge: Acknowledge,
  ): Promise<HoldingsSummary> {
    return await this.#ask(at, names, (some) => {
      return {
        kind: 'have',
        names: some.map(formatName),
        keepMs,
        sizes: some.map(({ size }) => size ?? null),
        acknowledge,
      };
    });
  }

  /** Has a member extend the retention of those of the blobs that it has. */
  async retain(at: NodeId, names: readonly WantedBlob[], { keepUntil, project }: Retention): Promise<void> {
    await this.#ask(at, names, (some) => ({
      kind: 'have',
      names: some.map(formatName),
      keepMs: 0,
      sizes: some.map(({ size }) => size ?? null),
      retention: { keepUntil, project: truncateProject(project) },
    }));
  }

  async #ask<Name extends BlobName>(
    at: NodeId,
    names: readonly Name[],
    requestFor: (some: readonly Name[]) => Parameters<typeof BULK_PROTOCOL.encode>[0],
  ): Promise<HoldingsSummary> {
    const found: BlobHolding[] = [];
    let leaving = false;
    let nearlyFull = false;
    for (let from = 0; from < names.length; from += NAMES_MAX) {
      const some = names.slice(from, from + NAMES_MAX);
      const answer = await this.#holdings(at, BULK_PROTOCOL.encode(requestFor(some)));
      found.push(...some.map((_, position) => answer.found[position] ?? 'none'));
      leaving ||= answer.leaving;
      nearlyFull ||= answer.nearlyFull === true;
    }
    return { found, leaving, nearlyFull };
  }

  async #holdings(at: NodeId, request: Uint8Array): Promise<HoldingsAnswer> {
    const short = await this.#network.request(at, request, this.#stallMs).catch(nullIfNeedsStream);
    return short === null ? await this.#lastChunk(at, request, decodeHoldings) : decodeHoldings(short);
  }

  /**
   * Sends a small blob to a member inside the request. If the shared stream fails, the member is asked to fetch the
   * blob instead.
   */
  async pushCopy(at: NodeId, name: BlobName, bytes: Uint8Array, options: Omit<BlobPutOptions, 'size'>): Promise<void> {
    const { acknowledge = 'durable' } = options;
    const request = SHORT_PROTOCOL.encode({
      kind: 'give',
      name: formatName(name),
      bytes,
      ...keepingOf(options),
      acknowledge,
    });
    const answer = await this.#network.request(at, request, this.#stallMs).catch(nullIfSharedStreamFails);
    if (answer === null) await this.requestPull(at, name, bytes.length, options);
  }

  /** Enables batches. Call it only once all members know the request `giveMany`. */
  allowBatches(): void {
    this.#mayBatch = true;
  }

  /** Sends small blobs to a member, in one request if possible and otherwise singly. */
  async pushCopies(at: NodeId, blobs: readonly BufferedBlob[], options: BatchPutOptions): Promise<void> {
    if (this.#mayBatch) {
      const { acknowledge = 'durable' } = options;
      const names = blobs.map(({ name }) => formatName(name));
      const bytes = blobs.map((blob) => blob.bytes);
      const request = SHORT_PROTOCOL.encode({ kind: 'giveMany', names, bytes, ...keepingOf(options), acknowledge });
      if ((await this.#network.request(at, request, this.#stallMs).catch(nullIfSharedStreamFails)) !== null) return;
    }
    await forEachAtOnce(blobs, SENT_AT_ONCE, ({ name, bytes }) => this.pushCopy(at, name, bytes, options));
  }

  /** Asks a member to fetch the blob from this node. Resolves once it is durable there. */
  async requestPull(at: NodeId, name: BlobName, size: number, options: Keeping): Promise<void> {
    const request = BULK_PROTOCOL.encode({
      kind: 'take',
      name: formatName(name),
      size,
      ...keepingOf(options),
      pins: [],
    });
    if ((await this.#lastChunk(at, request, COPY_PROGRESS.decode)).state !== 'durable') throw truncatedError();
  }

  /** Asks a member to fetch content from another registry. Resolves once it is durable there. */
  async mirror(at: NodeId, { repository, kind, name }: MirroredContent, project: string): Promise<void> {
    const request = BULK_PROTOCOL.encode({
      kind: 'mirror',
      repository,
      content: kind,
      name: formatName(name),
      project: truncateProject(project),
    });
    if ((await this.#lastChunk(at, request, COPY_PROGRESS.decode)).state !== 'durable') throw truncatedError();
  }

  async append(at: NodeId, append: Append): Promise<Appended> {
    const request = SHORT_PROTOCOL.encode({ kind: 'append', ...append, name: formatName(append.name) });
    return SHORT_PROTOCOL.decodeAnswer('append', await this.#network.request(at, request, this.#stallMs)).upload;
  }

  /**
   * Returns the unverified bytes of a segment of the bucket's journal, or null if the member does not have it in
   * memory.
   */
  async readSegment(from: NodeId, id: string): Promise<Uint8Array | null> {
    const request = SHORT_PROTOCOL.encode({ kind: 'readSegment', id });
    return SHORT_PROTOCOL.decodeAnswer('readSegment', await this.#network.request(from, request, this.#stallMs)).bytes;
  }

  /** Asks a member to replace a journal that has lost an object, and returns whether it can. */
  async rewriteJournal(at: NodeId, lost: string): Promise<boolean> {
    const request = SHORT_PROTOCOL.encode({ kind: 'rewriteJournal', lost });
    return SHORT_PROTOCOL.decodeAnswer('rewriteJournal', await this.#network.request(at, request, this.#stallMs))
      .isAble;
  }

  async readResult(from: NodeId, key: string): Promise<LocalResult> {
    const request = SHORT_PROTOCOL.encode({ kind: 'readResult', key });
    const answer = await this.#network.request(from, request, this.#stallMs);
    const { bytes, isCurrent = false, isNearlyFull = false } = SHORT_PROTOCOL.decodeAnswer('readResult', answer);
    return { bytes, isCurrent, isNearlyFull };
  }

  async pushResult(at: NodeId, key: string, bytes: Uint8Array): Promise<void> {
    await this.#network.request(at, SHORT_PROTOCOL.encode({ kind: 'giveResult', key, bytes }), this.#stallMs);
  }

  async noteMissedResult(at: NodeId, members: readonly NodeId[]): Promise<void> {
    await this.#network.request(at, SHORT_PROTOCOL.encode({ kind: 'noteMissedResult', members }), this.#stallMs);
  }

  async readMissedMark(from: NodeId, member: NodeId): Promise<string> {
    const request = SHORT_PROTOCOL.encode({ kind: 'readMissedMark', member });
    return SHORT_PROTOCOL.decodeAnswer('readMissedMark', await this.#network.request(from, request, this.#stallMs))
      .mark;
  }

  async #lastChunk<Answer>(at: NodeId, request: Uint8Array, decode: (bytes: Uint8Array) => Answer): Promise<Answer> {
    let last: Answer | null = null;
    for await (const chunk of this.#network.open(at, request, NEVER, this.#stallMs)) last = decode(chunk);
    if (last === null) throw truncatedError();
    return last;
  }
}

/** Decodes the answer to `have`. An unknown holding counts as `none`. */
function decodeHoldings(answer: Uint8Array): HoldingsAnswer {
  const { holdings, ...report } = BULK_PROTOCOL.decodeAnswer('have', answer);
  return { found: Array.from(holdings, (position) => HOLDINGS[position] ?? 'none'), ...report };
}

/**
 * Returns null if the shared stream is overloaded or cannot be used, for example because an older member does not
 * support it, so that the caller falls back to a stream of its own. Other errors are rethrown.
 */
function nullIfSharedStreamFails(error: unknown): null {
  if (error instanceof Fault && (error.code === 'overloaded' || error.code === 'peerUnreachable')) return null;
  throw error;
}

/**
 * Works like `nullIfSharedStreamFails`, but also returns null for the refusal of a member before version 0.3, which
 * accepts `have` only on a stream of its own.
 */
function nullIfNeedsStream(error: unknown): null {
  return error instanceof Rejection && error.code === 'invalidRequest' ? null : nullIfSharedStreamFails(error);
}

/** Yields a copy of the bytes in an ArrayBuffer of its own, which can be transferred to another thread. */
async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
  if (bytes.length > 0) yield new Uint8Array(bytes);
}

function truncatedError(): Fault {
  return new Fault('peerUnreachable', 'the answer of the member is incomplete');
}

/**
 * Yields the remaining chunks, and then closes the stream. Each chunk has an ArrayBuffer of its own, so it can be
 * transferred to another thread.
 */
async function* rest(
  chunks: AsyncIterator<Uint8Array>,
  close: () => void,
): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
  try {
    for (let next = await chunks.next(); next.done !== true; next = await chunks.next()) {
      yield next.value as Uint8Array<ArrayBuffer>;
    }
  } finally {
    close();
  }
}

type Keeping = Pick<BlobPutOptions, 'keepUntil' | 'project'>;

/**
 * Returns the retention and the project to send with a copy, which is charged to the project of its original. A copy
 * without a retention gets one in the past. It would otherwise count among the unfinished uploads of that project,
 * although it reserves its space only for a moment.
 */
function keepingOf({ keepUntil, project }: Keeping): { readonly keepUntil: number | null; readonly project?: string } {
  return project === undefined
    ? { keepUntil }
    : { keepUntil: keepUntil ?? NO_RETENTION, project: truncateProject(project) };
}

/**
 * Shortens the name of a project to the length that members accept. The name under which a token for many projects is
 * charged can be longer.
 */
function truncateProject(project: string): string {
  return project.slice(0, TEXT_MAX);
}
