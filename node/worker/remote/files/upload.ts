import { open } from 'node:fs/promises';
import { Batcher, oldestWithin } from '../../../../src/async/batcher.ts';
import type { Semaphore } from '../../../../src/async/semaphore.ts';
import { sleep } from '../../../../src/async/sleep.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { uploadInParts, type UploadPosition } from '../../../../src/client/http/upload-in-parts.ts';
import { type Digest, formatName } from '../../../../src/content/cas/digest.ts';
import { invalidTreeError } from '../../../../src/content/cas/directory.ts';
import { WORKER_BATCH_LIMITS, combineReceipts, digestHeader, NO_RECEIPT, type TreeBlob } from '../../../blobs/index.ts';
import { concat } from '../../../blobs/bytes/index.ts';
import { READ_ONLY } from '../../../blobs/trees/index.ts';
import { ByteReader } from '../../../platform/streams/byte-reader.ts';
import { singleChunk } from '../../../platform/streams/single-chunk.ts';
import type { SealedTree, UploadOwner, WriteAnswer } from '../../protocol/files.ts';
import { isUnreachable, jsonOf, type MemberRequests } from './member-requests.ts';

const CHUNK_BYTES = 256 * 1024;
const ANSWER_BYTES = 4096;
/** How long a batch waits for more blobs. Callers add small blobs over several turns of the event loop. */
const GATHER_MS = 1;
const REQUESTS_AT_ONCE = 2;
/**
 * The largest outputs that are sealed by the request that uploads them. For larger ones, a separate request for the
 * seal is a small part of the cost.
 */
const SHORT_BYTES = 256 * 1024;

type Query = Readonly<Record<string, string>>;
type Source = () => AsyncIterable<Uint8Array>;

/** Thrown if a member does not know uploads in parts. Members before version 0.4 accept only whole blobs. */
class PartsUnknown extends Fault {}

interface SmallBlob {
  readonly size: number;
  /** The blob's header and bytes. */
  readonly record: Uint8Array;
}

interface Receipted {
  readonly receipt: string;
}

/**
 * Sends the blobs of one tree to members, which check their hashes. Each answer has a receipt for the stored blobs, and
 * the combined receipt is later exchanged for a seal (see `SealedTree`).
 */
export class TreeUploader {
  readonly #requests: MemberRequests;
  readonly #slots: Semaphore;
  readonly #owner: UploadOwner;
  /**
   * The hashes of the blobs that were sent. A file may have the bytes of a folder, and a second receipt would cancel
   * the first.
   */
  readonly #sent = new Set<string>();
  /** Small blobs share requests, to save round trips to a distant member. No benchmark on one machine shows that. */
  readonly #batcher: Batcher<SmallBlob> = new Batcher((blobs) => this.#putBatch(blobs), {
    gather: () => this.#waitWhileBlobsArrive(),
    select: oldestWithin({ items: WORKER_BATCH_LIMITS.blobs, bytes: WORKER_BATCH_LIMITS.bytes }, ({ size }) => size),
    atOnce: REQUESTS_AT_ONCE,
  });
  #receipt = NO_RECEIPT;
  #sealed: SealedTree | null = null;

  /** Begins an upload for a job. The semaphore `places` limits the requests of all uploads. */
  constructor({ requests, places }: { requests: MemberRequests; places: Semaphore }, { job, kind }: UploadOwner) {
    this.#requests = requests;
    this.#slots = places;
    this.#owner = { job, kind };
  }

  /** The combined receipt for all blobs that members have stored. */
  get receipt(): string {
    return this.#receipt;
  }

  /** Returns the seal that came with the upload of this tree, or null if none did. */
  sealOf(root: string): SealedTree | null {
    return this.#sealed?.root === root ? this.#sealed : null;
  }

  /**
   * Sends blobs as `put` does. Small outputs that are complete in one call are sealed by the same request.
   * @param blobs if they are a whole tree, its root is the last
   */
  async putMany(blobs: readonly TreeBlob[]): Promise<void> {
    const last = blobs.at(-1);
    const isShort =
      blobs.length <= WORKER_BATCH_LIMITS.blobs &&
      blobs.reduce((sum, { bytes }) => sum + bytes.length, 0) <= SHORT_BYTES;
    if (this.#owner.kind !== 'outputs' || this.#sent.size > 0 || last?.kind !== 'folder' || !isShort) {
      await Promise.all(blobs.map(({ name, bytes }) => this.put(name, bytes)));
      return;
    }
    const unique: TreeBlob[] = [];
    for (const blob of blobs) {
      if (this.#sent.has(blob.name.hash)) continue;
      this.#sent.add(blob.name.hash);
      unique.push(blob);
    }
    const body = Buffer.concat(unique.flatMap(({ name, bytes }) => [digestHeader(name), bytes]));
    const path = this.#pathOf('write', { root: formatName(last.name) });
    const answer = await this.#requests.repeat(() => this.#send<WriteAnswer>(path, body));
    this.#addReceipt(answer);
    this.#sealed = answer.sealed ?? null;
  }

  /**
   * Sends a small blob, and resolves once it is stored.
   * @throws as `MemberRequests.post`
   */
  async put(digest: Digest, bytes: Uint8Array): Promise<void> {
    if (this.#sent.has(digest.hash)) return;
    this.#sent.add(digest.hash);
    await this.#batcher.add({ size: bytes.length, record: Buffer.concat([digestHeader(digest), bytes]) });
  }

  /**
   * Sends a file with one request. If that is interrupted, the file is sent again as a resumable upload in parts.
   * @throws as `put`; Rejection `invalidTree` if the file has become shorter; a system error
   */
  async putFile(digest: Digest, path: string): Promise<void> {
    if (digest.size <= LIMITS.batchedBlobBytes)
      return await this.put(digest, await concat(readFileRange(path, 0, digest.size)));
    this.#sent.add(digest.hash);
    const whole = async function* (): AsyncGenerator<Uint8Array, void> {
      yield digestHeader(digest);
      yield* readFileRange(path, 0, digest.size);
    };
    let failure: unknown = null;
    const begin = async (): Promise<Receipted | (Receipted & UploadPosition)> => {
      try {
        return await (failure === null
          ? this.#post('write', {}, whole)
          : this.#postPart(digest, {}, () => singleChunk(new Uint8Array())));
      } catch (error) {
        if (error instanceof PartsUnknown) failure = null;
        else if (isUnreachable(error)) failure = error;
        throw error;
      }
    };
    const begun = await this.#requests.repeat(begin);
    if (!('upload' in begun)) return this.#addReceipt(begun);
    const send = ({ upload, offset }: UploadPosition, end: number) =>
      this.#postPart(digest, { upload, offset: String(offset) }, () => readFileRange(path, offset, end));
    const retries = () => this.#requests.retries();
    this.#addReceipt(await uploadInParts(begun, { size: digest.size, send, retries, failure }));
  }

  async #waitWhileBlobsArrive(): Promise<void> {
    for (let before = 0; before < this.#batcher.waiting && before < WORKER_BATCH_LIMITS.blobs;) {
      before = this.#batcher.waiting;
      await sleep(GATHER_MS);
    }
  }

  async #putBatch(blobs: readonly SmallBlob[]): Promise<void> {
    const body = () => singleChunk(Buffer.concat(blobs.map(({ record }) => record)));
    try {
      this.#addReceipt(await this.#requests.repeat(() => this.#post('write', {}, body)));
    } catch (error) {
      // The tree is incomplete, so its other blobs are of no use.
      this.#batcher.rejectWaiting(error);
      throw error;
    }
  }

  #addReceipt({ receipt }: Receipted): void {
    this.#receipt = combineReceipts(this.#receipt, receipt);
  }

  #postPart(digest: Digest, position: Query, body: Source): Promise<Receipted & UploadPosition> {
    const query = { ...position, name: formatName(digest), size: String(digest.size) };
    return this.#post<Receipted & UploadPosition>('writePart', query, body).catch((error: unknown) => {
      if (!(error instanceof Rejection) || error.code !== 'notFound') throw error;
      throw new PartsUnknown('peerUnreachable', 'an upload was cut, and the member is too old to continue it');
    });
  }

  async #post<Answer = Receipted>(name: string, query: Query, source: Source): Promise<Answer> {
    let failure: Error | null = null;
    // An error in reading the file ends the body normally and is thrown afterwards, or it would look like a network
    // error. Only the reads are guarded, because a failed request throws its own error into the generator.
    const body = async function* (): AsyncGenerator<Uint8Array, void> {
      const chunks = new ByteReader(source());
      const next = () => chunks.read().catch((error: unknown) => void (failure = error as Error));
      try {
        for (let bytes = await next(); bytes; bytes = await next()) yield bytes;
      } finally {
        await chunks.close();
      }
    };
    return await this.#send<Answer>(this.#pathOf(name, query), body).finally(() => {
      if (failure !== null) throw failure;
    });
  }

  #send<Answer>(path: string, body: Uint8Array | Source): Promise<Answer> {
    return this.#slots.run(async () => await jsonOf<Answer>(await this.#requests.post(path, body), ANSWER_BYTES));
  }

  #pathOf(name: string, query: Query): string {
    return `${name}?${new URLSearchParams({ ...this.#owner, ...query }).toString()}`;
  }
}

async function* readFileRange(path: string, start: number, end: number): AsyncGenerator<Uint8Array, void> {
  // The files of another user are passed as /proc paths of open descriptors, which are symlinks that must be followed.
  await using file = await open(path, path.startsWith('/proc/') ? 'r' : READ_ONLY);
  for (let position = start; position < end;) {
    const buffer = Buffer.allocUnsafeSlow(Math.min(CHUNK_BYTES, end - position));
    const { bytesRead } = await file.read({ buffer, position });
    if (bytesRead === 0) throw invalidTreeError('a file changed while it was read');
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}
