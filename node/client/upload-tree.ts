import { setImmediate as nextTurn } from 'node:timers/promises';
import type { QuorateClient } from '../../src/client/client.ts';
import type { CallOptions } from '../../src/client/http/calls.ts';
import { LENGTH_BYTES } from '../../src/client/resources/blobs-client.ts';
import { type Digest, formatName } from '../../src/content/cas/digest.ts';
import { BLOB_LIMITS } from '../blobs/bytes/index.ts';
import { type FileBuffer, type KnownDigests, type ScannedEntry, treeOf } from '../blobs/trees/index.ts';
import { putBlobsFromMemory, sendMissing } from './upload-folder.ts';

/** The number of batches that may be in flight while the next one is read. */
const SENT_AT_ONCE = 3;

export interface UploadTreeOptions extends CallOptions {
  /** Receives the number of blobs that were sent. `total` is null until all files are read. */
  readonly onSent?: (sent: number, total: number | null) => void;
  readonly known?: KnownDigests;
}

/**
 * Builds a tree from the scanned entries, and uploads the blobs that the cluster lacks. Small files are sent while the
 * next files are read, so each is read only once, into a few reused buffers.
 * @returns the name of the root, as `sha256:…`
 * @throws what `treeOf` and `sendMissing` throw
 */
export async function uploadTree(
  client: QuorateClient,
  scanned: AsyncIterable<ScannedEntry>,
  { onSent = () => undefined, known, ...call }: UploadTreeOptions = {},
): Promise<string> {
  let sent = 0;
  const fileBuffer = new SentBatches(async (files) => {
    const missing = new Set(
      await client.blobs.missing(
        files.map(({ digest }) => formatName(digest)),
        call,
      ),
    );
    const lacking = files.filter(({ digest }) => missing.has(formatName(digest)));
    if (lacking.length === 0) return;
    await putBlobsFromMemory(client, lacking, call);
    sent += lacking.length;
    onSent(sent, null);
  });
  const { root, files, directories } = await treeOf(scanned, { fileBuffer, known }).catch(async (error: unknown) => {
    await fileBuffer.settled();
    throw error;
  });
  await fileBuffer.settled();
  await fileBuffer.pause();
  const rest = new Map([...files].filter(([hash]) => !fileBuffer.passedOn.has(hash)));
  const before = sent;
  await sendMissing(
    client,
    { files: rest, directories },
    { ...call, onSent: (more, of) => onSent(before + more, before + of) },
  );
  return formatName(root);
}

interface BufferedFile {
  readonly digest: Digest;
  readonly bytes: Uint8Array;
}

/**
 * Collects small files in buffers that have the format of a batch upload, and sends each batch when it is full. The
 * last batch is not sent: its files stay in memory, and `uploadTree` sends them with the remaining blobs.
 */
class SentBatches implements FileBuffer {
  /** The hashes of the files that were passed to `send`. Their memory is reused. */
  readonly passedOn = new Set<string>();
  readonly #send: (files: readonly BufferedFile[]) => Promise<void>;
  readonly #sending = new Set<Promise<unknown>>();
  readonly #errors: unknown[] = [];
  readonly #spare: Buffer[] = [];
  #buffer: Buffer = Buffer.allocUnsafeSlow(BLOB_LIMITS.batchBytes);
  #used = 0;
  #files: BufferedFile[] = [];

  constructor(send: (files: readonly BufferedFile[]) => Promise<void>) {
    this.#send = send;
  }

  room(size: number): Uint8Array {
    const isFull =
      this.#used + LENGTH_BYTES + size > this.#buffer.length || this.#files.length === BLOB_LIMITS.batchBlobs;
    if (isFull) this.#passOn();
    return new Uint8Array(this.#buffer.buffer, this.#used + LENGTH_BYTES, size);
  }

  keep(digest: Digest, bytes: Uint8Array): Uint8Array {
    if (bytes.length === 0) return bytes;
    this.#used = this.#buffer.writeUInt32BE(bytes.length, this.#used) + bytes.length;
    this.#files.push({ digest, bytes });
    return bytes;
  }

  /**
   * Waits until few enough batches are in flight.
   * @throws the error of a failed batch
   */
  async pause(): Promise<void> {
    await nextTurn();
    while (this.#sending.size > SENT_AT_ONCE) await Promise.race(this.#sending);
    if (this.#errors.length > 0) throw this.#errors[0];
  }

  async settled(): Promise<void> {
    await Promise.all(this.#sending);
  }

  #passOn(): void {
    const buffer = this.#buffer;
    const files = this.#files;
    for (const { digest } of files) this.passedOn.add(digest.hash);
    const sending: Promise<unknown> = this.#send(files)
      .then(
        () => this.#spare.push(buffer),
        (error: unknown) => this.#errors.push(error),
      )
      .then(() => this.#sending.delete(sending));
    this.#sending.add(sending);
    this.#buffer = this.#spare.pop() ?? Buffer.allocUnsafeSlow(BLOB_LIMITS.batchBytes);
    this.#used = 0;
    this.#files = [];
  }
}
