import { retryBudget } from '../../async/retry.ts';
import { type AnswerOf, type CallOptions, type Calls, type DownloadOptions, toRequest } from '../http/calls.ts';
import { ApiError, isMisrouted, UnreachableError } from '../http/client-error.ts';
import { readJson, readNothing } from '../http/read-body.ts';
import { type ApiRequest, type RequestBody, sleepBeforeRetry } from '../http/transport.ts';
import { uploadInParts, type UploadPosition } from '../http/upload-in-parts.ts';

const TRANSFER_MS = 60 * 60 * 1000;
/**
 * The timeouts of an upload that is small or reports its progress. Together with the default `answerTimeoutMs`, they
 * retry a stalled upload after a minute.
 */
const WATCHED = { waitsMs: 0, sendsMs: 20_000 } as const;
const BYTES = { 'content-type': 'application/octet-stream' };

export interface PutOptions extends CallOptions {
  /**
   * How long one request with the whole blob may take. With `onSent`, it is how long the request may stall, and
   * defaults to a minute.
   */
  readonly transferMs?: number;
  /** Called with the number of bytes of a `Blob` that were sent so far. The number falls when some are sent again. */
  readonly onSent?: ((bytes: number) => void) | undefined;
}

/** Uploads and downloads blobs, which are bytes that are stored under their SHA-256 hash. */
export class BlobsClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /**
   * Uploads a blob under its hash.
   * @param body a `Blob`, which is sent in parts if its request is cut, or a function that creates the body for each
   * try
   */
  async put(hash: string, body: Blob | (() => RequestBody), options: PutOptions = {}): Promise<void> {
    const { transferMs: waitsMs = TRANSFER_MS, signal, onSent, ...others } = options;
    this.#calls.ignoreOptions(others);
    const { transport } = this.#calls;
    const request = {
      ...toRequest('PUT /v1/blobs/sha256/:hash', { params: { hash }, waitsMs, signal }),
      headers: BYTES,
    };
    const times = onSent && options.transferMs === undefined && WATCHED;
    if (typeof body === 'function') return await transport.send({ ...request, ...times, body }, readNothing);
    const whole: ApiRequest = {
      ...request,
      headers: { ...BYTES, ...(onSent && { 'content-length': String(body.size) }) },
      body: (progressed) => counted(body, 0, onSent, progressed),
    };
    const watched = { ...whole, ...times };
    if (body.size === 0) return await transport.send(watched, readNothing);
    try {
      await transport.send({ ...watched, unreachableMs: 0 }, readNothing);
    } catch (failure) {
      if (!isCut(failure) || !(await isReadable(body))) throw failure;
      if ((await this.#putInParts(hash, body, failure, options)) === null) await transport.send(whole, readNothing);
    }
  }

  /** Uploads a blob in parts. Returns null if the node's version does not accept parts. */
  async #putInParts(
    hash: string,
    blob: Blob,
    failure: unknown,
    { signal, onSent }: PutOptions,
  ): Promise<UploadPosition | null> {
    const { transport, reconnectMs } = this.#calls;
    const { size } = blob;
    const post = (from: Partial<Omit<UploadPosition, 'stored'>>, more: Partial<ApiRequest>) => {
      const parts = { params: { hash }, query: { size, ...from }, repeat: 'always', signal } as const;
      const request = toRequest('POST /v1/blobs/sha256/:hash/parts', parts);
      return transport.send({ ...request, headers: BYTES, ...more }, readJson<UploadPosition>);
    };
    const send = ({ upload, offset }: UploadPosition, end: number) =>
      post(
        { upload, offset },
        {
          body: (progressed) => counted(blob.slice(offset, end), offset, onSent, progressed),
          unreachableMs: 0,
          busyMs: 0,
        },
      );
    const retries = () => {
      const hasTime = retryBudget(reconnectMs, () => performance.now());
      let round = 0;
      return async (error: unknown) => {
        const mayPass =
          isCut(error) || isMisrouted(error) || lacksParts(error) || (error instanceof ApiError && error.retryable);
        if (!mayPass || !hasTime()) throw error;
        round += 1;
        await sleepBeforeRetry(round, signal);
      };
    };
    const begun = await post({}, {}).catch((error: unknown) => {
      if (lacksParts(error)) return null;
      throw error;
    });
    return begun && (await uploadInParts(begun, { size, send, retries, failure }));
  }

  /**
   * Uploads several blobs with one request. None may be empty or larger than 256 KiB.
   * @returns their names, as `sha256:…`, which the caller must compare with the expected ones
   */
  async putAll(blobs: readonly Uint8Array[], { signal, ...others }: CallOptions = {}): Promise<readonly string[]> {
    this.#calls.ignoreOptions(others);
    const body = framedAlready(blobs) ?? framed(blobs);
    const request = toRequest('POST /v1/blobs', { repeat: 'always', signal });
    const sent = { ...request, ...WATCHED, body: () => body, headers: BYTES };
    return (await this.#calls.transport.send(sent, readJson<AnswerOf<'POST /v1/blobs'>>)).names;
  }

  /**
   * Returns the size of a blob.
   * @throws ApiError `notFound` if no node has it
   */
  async stat(hash: string, { signal, ...others }: CallOptions = {}): Promise<{ readonly size: number }> {
    this.#calls.ignoreOptions(others);
    try {
      const request = toRequest('HEAD /v1/blobs/sha256/:hash', { params: { hash }, signal });
      return await this.#calls.transport.send(request, ({ headers }) => ({
        size: Number(headers.get('content-length')),
      }));
    } catch (error) {
      // An answer to HEAD has no body, and so no message. Repeat the request as GET, whose error names the cause.
      if (error instanceof ApiError && error.status === 503) {
        const request = toRequest('GET /v1/blobs/sha256/:hash', { params: { hash }, signal });
        const once = { ...request, unreachableMs: 0, busyMs: 0 };
        await this.#calls.transport.send(once, ({ body }) => body?.getReader().cancel());
      }
      if (!(error instanceof ApiError) || error.code !== 'notFound') throw error;
      throw new ApiError({ ...error.problem, detail: 'there is no such blob' }, error.url);
    }
  }

  /** Returns those of the names, given as `sha256:…`, whose blobs no node has. */
  async missing(names: readonly string[], { signal, ...others }: CallOptions = {}): Promise<readonly string[]> {
    this.#calls.ignoreOptions(others);
    return (await this.#calls.call('POST /v1/blobs/missing', { body: { names }, repeat: 'always', signal })).missing;
  }

  /**
   * Downloads a blob, and returns its bytes as they arrive. The caller must check their hash.
   * @throws UnreachableError if the connection breaks
   */
  get(
    hash: string,
    { signal, offset = 0, ...others }: DownloadOptions = {},
  ): Promise<AsyncGenerator<Uint8Array, void>> {
    this.#calls.ignoreOptions(others);
    return this.#calls.bytesFrom(offset, 'GET /v1/blobs/sha256/:hash', { params: { hash }, signal });
  }
}

/** Returns whether the network or a proxy has interrupted a request. */
function isCut(error: unknown): boolean {
  return (
    error instanceof UnreachableError || (error instanceof ApiError && error.retryable && error.code === 'badAnswer')
  );
}

function lacksParts(error: unknown): boolean {
  return error instanceof ApiError && error.code === 'notFound';
}

/** Returns whether a blob can still be read. `fetch` reports a file that has changed like a failure of the network. */
function isReadable(blob: Blob): Promise<boolean> {
  return blob
    .slice(0, 1)
    .arrayBuffer()
    .then(
      () => true,
      () => false,
    );
}

/**
 * Returns a body that reports its progress to `onSent`. Without that callback it returns the blob itself, because not
 * every browser can send a stream.
 */
function counted(blob: Blob, offset: number, onSent: PutOptions['onSent'], progressed: () => void): RequestBody {
  if (onSent === undefined) return blob;
  let sent = offset;
  const counter = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, controller) {
      progressed();
      sent += chunk.length;
      onSent(sent);
      controller.enqueue(chunk);
    },
  });
  return blob.stream().pipeThrough(counter);
}

/** Concatenates blobs, each preceded by its length as a big-endian unsigned 32-bit integer. */
function framed(blobs: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(blobs.reduce((sum, { length }) => sum + LENGTH_BYTES + length, 0));
  const view = new DataView(bytes.buffer);
  let offset = 0;
  for (const blob of blobs) {
    view.setUint32(offset, blob.length);
    bytes.set(blob, offset + LENGTH_BYTES);
    offset += LENGTH_BYTES + blob.length;
  }
  return bytes;
}

/**
 * Returns the memory of the blobs without copying if they already lie in it as `framed` would write them, or else null.
 */
function framedAlready(blobs: readonly Uint8Array[]): Uint8Array<ArrayBuffer> | null {
  const { buffer, byteOffset = 0 } = blobs[0] ?? {};
  if (!(buffer instanceof ArrayBuffer) || byteOffset < LENGTH_BYTES) return null;
  const view = new DataView(buffer);
  const start = byteOffset - LENGTH_BYTES;
  let offset = start;
  for (const blob of blobs) {
    if (blob.buffer !== buffer || blob.byteOffset !== offset + LENGTH_BYTES || view.getUint32(offset) !== blob.length)
      return null;
    offset += LENGTH_BYTES + blob.length;
  }
  return new Uint8Array(buffer, start, offset - start);
}

/** The size of the length that precedes each blob in a request with several. */
export const LENGTH_BYTES = 4;
