import { open } from 'node:fs/promises';
import type { Semaphore } from '../../../../src/async/semaphore.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Digest } from '../../../../src/content/cas/digest.ts';
import { invalid } from '../../../../src/content/cas/directory.ts';
import { concat } from '../../../blobs/bytes/blob-bytes.ts';
import { READ_ONLY } from '../../../blobs/trees/tree-of-folder.ts';
import { combineReceipts, digestHeader, NO_RECEIPT } from '../../../blobs/workers/transfer-format.ts';
import type { UploadOwner } from '../../protocol/files.ts';
import { Batches } from './batches.ts';
import { jsonOf, type MemberRequests } from './member-requests.ts';

const CHUNK_BYTES = 256 * 1024;
const ANSWER_BYTES = 4096;

/** Sends the blobs of one tree to members, which check their hashes, and collects the receipts. */
export class Upload {
  readonly #requests: MemberRequests;
  readonly #places: Semaphore;
  readonly #path: string;
  /** A file may have the bytes of a folder, and a second receipt would cancel the first. */
  readonly #sent = new Set<string>();
  readonly #batches = new Batches(async (blobs: readonly Uint8Array[]) => {
    await this.#send(async function* () {
      yield Buffer.concat(blobs);
    });
    return blobs.map(() => null);
  });
  #receipt = NO_RECEIPT;

  /** @param places limits the requests of all uploads */
  constructor({ requests, places }: { requests: MemberRequests; places: Semaphore }, { job, kind }: UploadOwner) {
    this.#requests = requests;
    this.#places = places;
    this.#path = `write?${new URLSearchParams({ job, kind }).toString()}`;
  }

  /** For all blobs that members have stored. */
  get receipt(): string {
    return this.#receipt;
  }

  /** Resolves once the blob is stored. @throws as `MemberRequests.post` */
  async put(digest: Digest, bytes: Uint8Array): Promise<void> {
    if (this.#sent.has(digest.hash)) return;
    this.#sent.add(digest.hash);
    await this.#batches.add(Buffer.concat([digestHeader(digest), bytes]), bytes.length);
  }

  /** @throws as `put`; Rejection `invalidTree` if the file has become shorter; a system error */
  async putFile(digest: Digest, path: string): Promise<void> {
    if (digest.size <= LIMITS.batchedBlobBytes) return await this.put(digest, await concat(bytesOf(path, digest.size)));
    this.#sent.add(digest.hash);
    let failure: unknown = null;
    const body = async function* (): AsyncGenerator<Uint8Array, void> {
      yield digestHeader(digest);
      try {
        yield* bytesOf(path, digest.size);
      } catch (error) {
        failure = error;
      }
    };
    // The request ends normally after a failure of the file, which would otherwise look like one of the network.
    await this.#send(body).catch((error: unknown) => {
      throw failure ?? error;
    });
  }

  async #send(body: () => AsyncIterable<Uint8Array>): Promise<void> {
    const send = async () =>
      await jsonOf<{ receipt: string }>(await this.#requests.post(this.#path, body()), ANSWER_BYTES);
    const { receipt } = await this.#requests.repeat(() => this.#places.run(send));
    this.#receipt = combineReceipts(this.#receipt, receipt);
  }
}

async function* bytesOf(path: string, size: number): AsyncGenerator<Uint8Array, void> {
  // The files of another user are given by the path of an open file, which is a link.
  await using file = await open(path, path.startsWith('/proc/') ? 'r' : READ_ONLY);
  for (let position = 0; position < size;) {
    const buffer = Buffer.allocUnsafeSlow(Math.min(CHUNK_BYTES, size - position));
    const { bytesRead } = await file.read({ buffer, position });
    if (bytesRead === 0) throw invalid('a file changed while it was read');
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}
