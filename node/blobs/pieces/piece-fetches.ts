import { type BlobName, type Digest, formatName } from '../../../src/content/cas/digest.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { ByteRange } from '../bytes/blob-bytes.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { LocalStore, OpenBlob } from '../local/local-store.ts';
import { MissCache } from '../peers/miss-cache.ts';
import type { Peers } from '../peers/peers.ts';
import { PartialBlob } from './partial-blob.ts';
import { PieceReceiver, type PieceReceiverDependencies } from './piece-receiver.ts';

export interface PieceFetchesDependencies extends PieceReceiverDependencies {
  readonly local: Pick<LocalStore, 'adopt' | 'disk' | 'layout' | 'open' | 'space'>;
  readonly peers: Pick<Peers, 'readPiece' | 'take'>;
}

export interface PieceFetchesOptions {
  readonly capacityBytes: number;
  readonly limits: BlobLimits;
}

interface Fetch {
  readonly blob: Promise<PartialBlob>;
  /** Resolves when the blob is verified and durable on this node. */
  readonly stored: Promise<void>;
  readonly abort: AbortController;
  users: number;
}

/**
 * Large blobs that this node is fetching in pieces. Each is fetched once, however many callers want it, and no longer
 * than one of them does. Other members can read the pieces that are already here.
 */
export class PieceFetches {
  readonly #parts: PieceFetchesDependencies;
  readonly #options: PieceFetchesOptions;
  readonly #running = new Map<string, Fetch>();
  /** Blobs whose pieces did not match their hash. */
  readonly #mismatches: MissCache;

  constructor(dependencies: PieceFetchesDependencies, options: PieceFetchesOptions) {
    this.#parts = dependencies;
    this.#options = options;
    const { mismatchMs, misses } = options.limits;
    this.#mismatches = new MissCache({ forMs: mismatchMs, size: misses });
  }

  /** Whether the blob is fetched in pieces when this node needs a copy. */
  isFetchable(name: BlobName, size: number): boolean {
    return size >= this.#options.limits.piecedBytes && !this.#mismatches.has(name, this.#parts.clock());
  }

  /** Whether the blob is fetched in pieces for a reader only: the copy may evict other blobs. */
  isReadable(name: BlobName, size: number): boolean {
    const { capacityBytes, limits } = this.#options;
    return size <= capacityBytes * limits.keptPart && this.isFetchable(name, size);
  }

  /**
   * Resolves when the blob is on this node.
   * @throws Rejection `hashMismatch`; Fault `timedOut`, `diskFull`, `diskFailed`
   */
  async fetch(name: BlobName, size: number): Promise<void> {
    const fetch = this.#join(name, size);
    try {
      await fetch.stored;
    } finally {
      await this.#leave(name, fetch);
    }
  }

  isFetching(name: BlobName): boolean {
    return this.#running.has(formatName(name));
  }

  /** The bytes in their order, while they arrive. They are not verified. @throws as `fetch` */
  async *read(name: BlobName, size: number, start: number): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
    const fetch = this.#join(name, size);
    try {
      yield* this.#read(name, await fetch.blob, { start, end: size });
    } finally {
      await this.#leave(name, fetch);
    }
  }

  /** For another member that fetches the blob. Null when these bytes are not here. */
  async openRange(name: BlobName, range: ByteRange): Promise<OpenBlob | null> {
    const blob = await this.#running.get(formatName(name))?.blob.catch(() => null);
    return blob?.has(range) === true ? { size: blob.size, stream: this.#read(name, blob, range) } : null;
  }

  /** Ends all fetches. */
  async close(): Promise<void> {
    const running = [...this.#running.values()];
    for (const { abort } of running) abort.abort(new Fault('stopping', 'this node is stopping'));
    await Promise.allSettled(running.map(({ stored }) => stored));
  }

  async *#read(name: BlobName, blob: PartialBlob, range: ByteRange): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
    const file = await blob.open();
    if (file === null) return yield* (await this.#parts.local.open(name, range)).stream;
    try {
      yield* blob.read(file, range);
    } finally {
      await file.close();
    }
  }

  #join(name: BlobName, size: number): Fetch {
    const fetch = this.#running.get(formatName(name)) ?? this.#start(name, size);
    fetch.users += 1;
    return fetch;
  }

  /** The last one to leave waits until nothing is left of an incomplete blob. */
  async #leave(name: BlobName, fetch: Fetch): Promise<void> {
    fetch.users -= 1;
    if (fetch.users > 0) return;
    const blob = await fetch.blob.catch(() => null);
    // Another caller may have joined meanwhile. A complete blob is stored in any case.
    if (fetch.users > 0 || blob === null || blob.isComplete) return;
    this.#forget(name, fetch);
    fetch.abort.abort(new Fault('stopping', 'no caller needs the blob any more'));
    await fetch.stored.catch(() => {});
  }

  #start(name: BlobName, size: number): Fetch {
    const opened = Promise.withResolvers<PartialBlob>();
    const abort = new AbortController();
    const stored = this.#store({ ...name, size }, opened.resolve, abort.signal);
    const fetch: Fetch = { blob: opened.promise, stored, abort, users: 0 };
    this.#running.set(formatName(name), fetch);
    stored.then(
      () => this.#forget(name, fetch),
      (error: unknown) => {
        this.#forget(name, fetch);
        // This has no effect once the blob is open.
        opened.reject(error);
      },
    );
    opened.promise.catch(() => {});
    return fetch;
  }

  #forget(name: BlobName, fetch: Fetch): void {
    const key = formatName(name);
    if (this.#running.get(key) === fetch) this.#running.delete(key);
  }

  async #store(digest: Digest, onOpen: (blob: PartialBlob) => void, signal: AbortSignal): Promise<void> {
    const { local } = this.#parts;
    const { limits } = this.#options;
    const { size } = digest;
    const path = local.layout.newIncoming();
    const reservation = await local.space.reserve(size);
    try {
      const blob = await PartialBlob.create(local.disk, path, { size, reservation, limits });
      onOpen(blob);
      const receiver = new PieceReceiver(this.#parts, digest, blob, { signal, limits });
      await this.#receive(receiver, blob);
      // The store reserves the space again.
      reservation.release();
      await this.#adopt(digest, path, receiver.senders);
    } finally {
      reservation.release();
      await local.disk.remove(path).catch(() => {});
    }
  }

  async #receive(receiver: PieceReceiver, blob: PartialBlob): Promise<void> {
    try {
      await receiver.run();
    } catch (error) {
      blob.fail(error);
      throw error;
    } finally {
      await blob.close();
    }
  }

  /** The store verifies the whole blob before it accepts the file. */
  async #adopt(digest: Digest, path: string, senders: readonly NodeId[]): Promise<void> {
    const { local, clock, logger } = this.#parts;
    try {
      await local.adopt(digest, path, { keepUntil: null });
    } catch (error) {
      if (error instanceof Rejection && error.code === 'hashMismatch') {
        this.#mismatches.add(digest, clock());
        logger.warn({ blob: formatName(digest), senders }, 'the pieces of a blob do not match its hash');
        this.#checkCopies(digest, senders);
      }
      throw error;
    }
  }

  /** A member that is offered a blob verifies its own copy, and replaces it if it is damaged. */
  #checkCopies(digest: Digest, members: readonly NodeId[]): void {
    const { peers, logger } = this.#parts;
    for (const id of members) {
      peers.take(id, digest, digest.size, { keepUntil: null }).catch((error: unknown) => {
        logger.debug({ blob: formatName(digest), at: id, err: error }, 'a member did not confirm its copy of a blob');
      });
    }
  }
}
