import {
  type ObjectRange,
  checkKey,
  type StoredObject,
  type StorageTarget,
} from '../../../node/platform/object-storage/target.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';

export interface TargetRequest {
  readonly method: 'put' | 'create' | 'get' | 'list' | 'delete' | 'removeUnfinished';
  /** The key of the object, or the prefix of a list. */
  readonly key: string;
}

/** May throw or take long. The request is abandoned if its caller aborts meanwhile. */
export type RequestHook = (request: TargetRequest) => void | Promise<void>;

const CHUNK_BYTES = 256 * 1024;

/** The objects of a bucket in memory, and its faults. It has no timers. */
export class MemoryBucket {
  readonly objects = new Map<string, Uint8Array>();
  readonly requests = { put: 0, create: 0, get: 0, list: 0, delete: 0, removeUnfinished: 0 };
  /** While this is set, every request fails, and so does every answer that is being read. */
  isDown = false;
  isThrottling = false;
  enforcesRanges = true;
  /** Larger objects are refused, as by a proxy. */
  maxObjectBytes = Infinity;
  /** The keys that lists leave out, although they can be read. */
  readonly unlisted = new Set<string>();
  /** Awaited before a request takes effect. */
  beforeRequest: RequestHook = () => {};
  /** Awaited after a request has taken effect, so an error is a lost answer. */
  beforeAnswer: RequestHook = () => {};

  /** @param signal fails all calls, as the end of the caller's process would */
  target(signal: AbortSignal = new AbortController().signal): StorageTarget {
    return new MemoryTarget(this, signal);
  }

  /** The keys that include this text, in order. */
  keys(part = ''): readonly string[] {
    return [...this.objects.keys()].filter((key) => key.includes(part)).toSorted();
  }

  /** Changes one byte of an object. */
  damage(key: string, offset = 0): void {
    const bytes = new Uint8Array(this.objects.get(key) ?? []);
    bytes[offset] = (bytes[offset] ?? 0) ^ 0xff;
    this.objects.set(key, bytes);
  }
}

/** What the client for S3 throws when the service does not answer. */
export function serviceFailure(): Fault {
  return new Fault('peerUnreachable', 'the service of s3://memory/prefix does not answer');
}

class MemoryTarget implements StorageTarget {
  readonly name = 's3://memory/prefix';
  readonly #bucket: MemoryBucket;
  readonly #signal: AbortSignal;

  constructor(bucket: MemoryBucket, signal: AbortSignal) {
    this.#bucket = bucket;
    this.#signal = signal;
  }

  wasThrottled(): boolean {
    return this.#bucket.isThrottling;
  }

  until(signal: AbortSignal): StorageTarget {
    return new MemoryTarget(this.#bucket, AbortSignal.any([this.#signal, signal]));
  }

  async put(key: string, content: Uint8Array | AsyncIterable<Uint8Array>): Promise<void> {
    const bytes = Buffer.concat(content instanceof Uint8Array ? [content] : await Array.fromAsync(content));
    if (bytes.length > this.#bucket.maxObjectBytes) throw new Rejection('tooLarge', 'the request is too large');
    await this.#request({ method: 'put', key: checkKey(key) }, (objects) => objects.set(key, bytes));
  }

  async create(key: string, content: Uint8Array): Promise<boolean> {
    return await this.#request({ method: 'create', key: checkKey(key) }, (objects) => {
      if (objects.has(key)) return false;
      objects.set(key, new Uint8Array(content));
      return true;
    });
  }

  async get(
    key: string,
    range: ObjectRange = { offset: 0, length: Infinity },
  ): Promise<AsyncIterable<Uint8Array> | null> {
    const bytes = await this.#request({ method: 'get', key: checkKey(key) }, (objects) => objects.get(key));
    return bytes === undefined ? null : this.#chunksOf(bytes.subarray(range.offset, range.offset + range.length));
  }

  async signedAddress(key: string, lifetimeMs: number, range?: ObjectRange): Promise<string> {
    const limit = range === undefined ? '' : `&offset=${range.offset}&length=${range.length}`;
    return `memory:${checkKey(key)}?lifetimeMs=${lifetimeMs}${limit}`;
  }

  async enforcesRanges(key: string): Promise<boolean> {
    return await this.#request({ method: 'get', key }, () => this.#bucket.enforcesRanges);
  }

  async *list(prefix: string): AsyncGenerator<StoredObject, void> {
    const found = await this.#request({ method: 'list', key: prefix }, (objects) =>
      [...objects].filter(([key]) => key.startsWith(prefix) && !this.#bucket.unlisted.has(key)),
    );
    for (const [key, { length }] of found) yield { key, size: length, modifiedAt: 0 };
  }

  async delete(key: string): Promise<void> {
    await this.#request({ method: 'delete', key: checkKey(key) }, (objects) => objects.delete(key));
  }

  async removeUnfinished(prefix: string): Promise<void> {
    await this.#request({ method: 'removeUnfinished', key: prefix }, () => {});
  }

  async *#chunksOf(bytes: Uint8Array): AsyncGenerator<Uint8Array, void> {
    for (let offset = 0; offset < bytes.length; offset += CHUNK_BYTES) {
      this.#expectConnection();
      yield new Uint8Array(bytes.subarray(offset, offset + CHUNK_BYTES));
    }
  }

  async #request<Result>(
    request: TargetRequest,
    effect: (objects: Map<string, Uint8Array>) => Result,
  ): Promise<Result> {
    const bucket = this.#bucket;
    this.#signal.throwIfAborted();
    bucket.requests[request.method] += 1;
    await this.#unlessAborted(bucket.beforeRequest(request));
    this.#expectConnection();
    const result = effect(bucket.objects);
    await this.#unlessAborted(bucket.beforeAnswer(request));
    return result;
  }

  #expectConnection(): void {
    this.#signal.throwIfAborted();
    if (this.#bucket.isDown) throw serviceFailure();
  }

  async #unlessAborted(waiting: void | Promise<void>): Promise<void> {
    if (waiting === undefined) return;
    const aborted = Promise.withResolvers<void>();
    const abort = (): void => aborted.reject(this.#signal.reason);
    this.#signal.addEventListener('abort', abort);
    try {
      await Promise.race([waiting, aborted.promise]);
    } finally {
      this.#signal.removeEventListener('abort', abort);
    }
  }
}
