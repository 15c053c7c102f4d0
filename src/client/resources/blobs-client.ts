import { type AnswerOf, type CallOptions, type Calls, toRequest } from '../http/calls.ts';
import { ApiError } from '../http/client-error.ts';
import { readJson, readNothing } from '../http/read-body.ts';
import type { RequestBody } from '../http/transport.ts';

const TRANSFER_MS = 60 * 60 * 1000;
const BYTES = { 'content-type': 'application/octet-stream' };

/** Blobs: bytes that are stored under their SHA-256. */
export class BlobsClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /**
   * @param body called for each try
   * @param transferMs how long the transfer may take
   */
  async put(
    hash: string,
    body: () => RequestBody,
    { transferMs = TRANSFER_MS, signal }: CallOptions & { readonly transferMs?: number } = {},
  ): Promise<void> {
    const request = toRequest('PUT /v1/blobs/sha256/:hash', { params: { hash }, waitsMs: transferMs, signal });
    await this.#calls.transport.send({ ...request, body, headers: BYTES }, readNothing);
  }

  /**
   * Puts several blobs with one request. None may be empty or larger than 256 KiB.
   * @returns their names, as `sha256:…`; the caller has to compare them
   */
  async putAll(blobs: readonly Uint8Array[], { signal }: CallOptions = {}): Promise<readonly string[]> {
    const body = framedAlready(blobs) ?? framed(blobs);
    const request = toRequest('POST /v1/blobs', { repeat: 'always', waitsMs: TRANSFER_MS, signal });
    const sent = { ...request, body: () => body, headers: BYTES };
    return (await this.#calls.transport.send(sent, readJson<AnswerOf<'POST /v1/blobs'>>)).names;
  }

  /** The size of a blob. ApiError `notFound` when no node has it. */
  async stat(hash: string, { signal }: CallOptions = {}): Promise<{ readonly size: number }> {
    try {
      const request = toRequest('HEAD /v1/blobs/sha256/:hash', { params: { hash }, signal });
      return await this.#calls.transport.send(request, ({ headers }) => ({
        size: Number(headers.get('content-length')),
      }));
    } catch (error) {
      // An answer to HEAD has no body, and so no message. GET fails in the same way, and names the cause.
      if (error instanceof ApiError && error.status === 503) {
        const request = toRequest('GET /v1/blobs/sha256/:hash', { params: { hash }, signal });
        const once = { ...request, unreachableMs: 0, busyMs: 0 };
        await this.#calls.transport.send(once, ({ body }) => body?.getReader().cancel());
      }
      if (!(error instanceof ApiError) || error.code !== 'notFound') throw error;
      throw new ApiError({ ...error.problem, detail: 'there is no such blob' }, error.url);
    }
  }

  /** Those of the names, as `sha256:…`, that no node has. */
  async missing(names: readonly string[], { signal }: CallOptions = {}): Promise<readonly string[]> {
    return (await this.#calls.call('POST /v1/blobs/missing', { body: { names }, repeat: 'always', signal })).missing;
  }

  /** The bytes as they arrive. The caller has to check their hash. UnreachableError when the connection breaks. */
  get(hash: string, { signal }: CallOptions = {}): Promise<AsyncGenerator<Uint8Array, void>> {
    return this.#calls.bytes('GET /v1/blobs/sha256/:hash', { params: { hash }, signal });
  }
}

/** Puts the length of each blob before it, as an unsigned integer of 32 bits in big endian. */
function framed(blobs: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(blobs.reduce((sum, { length }) => sum + LENGTH_BYTES + length, 0));
  const view = new DataView(bytes.buffer);
  let at = 0;
  for (const blob of blobs) {
    view.setUint32(at, blob.length);
    bytes.set(blob, at + LENGTH_BYTES);
    at += LENGTH_BYTES + blob.length;
  }
  return bytes;
}

/** The memory of blobs that follow each other as `framed` would write them; otherwise null. */
function framedAlready(blobs: readonly Uint8Array[]): Uint8Array<ArrayBuffer> | null {
  const { buffer, byteOffset = 0 } = blobs[0] ?? {};
  if (!(buffer instanceof ArrayBuffer) || byteOffset < LENGTH_BYTES) return null;
  const view = new DataView(buffer);
  const start = byteOffset - LENGTH_BYTES;
  let at = start;
  for (const blob of blobs) {
    if (blob.buffer !== buffer || blob.byteOffset !== at + LENGTH_BYTES || view.getUint32(at) !== blob.length)
      return null;
    at += LENGTH_BYTES + blob.length;
  }
  return new Uint8Array(buffer, start, at - start);
}

export const LENGTH_BYTES = 4;
