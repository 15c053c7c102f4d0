import { randomUUID } from 'node:crypto';
import { sleep } from '../../../src/async/sleep.ts';
import type { S3Address } from '../../../src/backups/s3-address.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { textAt, type XmlElement } from '../http/aws-protocol.ts';
import type { HttpAnswer } from '../http/http-answer.ts';
import { ByteReader } from '../streams/byte-reader.ts';
import { singleChunk } from '../streams/single-chunk.ts';
import { type S3Api, S3Refusal, type S3Request } from './s3-api.ts';
import { type ObjectRange, checkKey, rangeHeader, type StoredObject, type StorageTarget } from './target.ts';

/** The size of one part of a multipart upload. Each part is kept in memory, so that it can be sent again. */
export const PART_BYTES = 32 * 1024 * 1024;
/** The maximum number of parts that S3 allows in one upload. */
const PARTS_MAX = 10_000;
const ABORT_UPLOAD_MS = 5000;
const TEST_ADDRESS_MS = 60_000;
/** The header that identifies the multipart upload that has created an object. */
const UPLOAD_HEADER = 'x-amz-meta-upload';

export interface S3TargetOptions extends S3Address {
  readonly partBytes: number;
  readonly signal: AbortSignal;
}

export class S3Target implements StorageTarget {
  readonly name: string;
  readonly #api: S3Api;
  readonly #options: S3TargetOptions;

  constructor(api: S3Api, options: S3TargetOptions) {
    this.name = `s3://${options.bucket}/${options.prefix}`.slice(0, -1);
    this.#api = api;
    this.#options = options;
  }

  wasThrottled(key: string): boolean {
    return this.#api.wasThrottled(this.#object(key).key);
  }

  until(signal: AbortSignal): StorageTarget {
    return new S3Target(this.#api, { ...this.#options, signal: AbortSignal.any([this.#options.signal, signal]) });
  }

  async put(key: string, content: Uint8Array | AsyncIterable<Uint8Array>): Promise<void> {
    const object = this.#newObject(key);
    const { partBytes } = this.#options;
    if (content instanceof Uint8Array) return await this.#change({ ...object, method: 'PUT', body: content });
    const reader = new ByteReader(content);
    try {
      const first = await readPart(reader, partBytes);
      if (first.length < partBytes) await this.#change({ ...object, method: 'PUT', body: first });
      else await this.#putParts(key, first, reader);
    } finally {
      await reader.close();
    }
  }

  async create(key: string, body: Uint8Array): Promise<boolean> {
    try {
      await this.#change({ ...this.#newObject(key, { 'if-none-match': '*' }), method: 'PUT', body });
      return true;
    } catch (error) {
      if (error instanceof S3Refusal && error.status === 412) return false;
      if (!(error instanceof S3Refusal && error.status === 501)) throw error;
    }
    // The service has no conditional writes (status 501), so the object is looked up first.
    const found = await this.#open(key, { offset: 0, length: Infinity }, undefined);
    if (found === 'absent') await this.put(key, body);
    else if (found !== 'empty') found.discard();
    return found === 'absent';
  }

  async get(
    key: string,
    range: ObjectRange = { offset: 0, length: Infinity },
  ): Promise<AsyncIterable<Uint8Array> | null> {
    const first = await this.#open(key, range, undefined);
    return first === 'absent' ? null : this.#read(key, range, first);
  }

  /**
   * Returns a presigned URL. A reader needs no header for encryption, because the service decrypts objects by itself.
   */
  async signedAddress(key: string, lifetimeMs: number, range?: ObjectRange): Promise<string> {
    return await this.#api.presign(this.#object(key).key, lifetimeMs, range && rangeHeader(range));
  }

  /**
   * Tests the service with requests that try to exceed a signed range. They include `If-Range`: by the rules of HTTP,
   * a mismatch there selects the whole object. AWS refuses that header unless it is signed, and some services
   * ignore it, but no service has to do either.
   */
  async enforcesRanges(key: string): Promise<boolean> {
    const range = { offset: 0, length: 1 };
    const address = await this.signedAddress(key, TEST_ADDRESS_MS, range);
    const statusWith = (headers: Record<string, string>) => this.#api.statusAt(address, headers, this.#options.signal);
    const [signed, wider, whole, ...conditional] = await Promise.all([
      statusWith(rangeHeader(range)),
      statusWith(rangeHeader({ offset: 0, length: 2 })),
      statusWith({}),
      statusWith({ ...rangeHeader(range), 'if-range': '"another"' }),
      statusWith({ ...rangeHeader(range), 'if-range': 'Sat, 01 Jan 2000 00:00:00 GMT' }),
    ]);
    const isRefusal = (status: number): boolean => status === 400 || status === 403;
    const staysInRange = (status: number): boolean => status === 206 || isRefusal(status);
    return signed === 206 && isRefusal(wider) && isRefusal(whole) && conditional.every(staysInRange);
  }

  async *list(prefix: string): AsyncGenerator<StoredObject, void> {
    const query = { 'list-type': '2', prefix: this.#options.prefix + prefix };
    const next = { 'continuation-token': 'NextContinuationToken' };
    for await (const item of this.#pages({ root: 'ListBucketResult', item: 'Contents', query, next })) {
      const key = this.#field(item, 'Key');
      const size = Number(this.#field(item, 'Size'));
      const modifiedAt = Date.parse(this.#field(item, 'LastModified'));
      if (!key.startsWith(query.prefix) || Number.isNaN(size + modifiedAt)) throw this.#malformed('object');
      // Keys that end with a slash are skipped: web consoles create them as placeholders for empty folders.
      if (!key.endsWith('/')) yield { key: key.slice(this.#options.prefix.length), size, modifiedAt };
    }
  }

  async delete(key: string): Promise<void> {
    await this.#change({ ...this.#object(key), method: 'DELETE' }).catch(ignore('NoSuchKey'));
  }

  async removeUnfinished(prefix: string, names: Pick<RegExp, 'test'>): Promise<void> {
    const folder = this.#options.prefix + prefix;
    let uploads = await this.#uploadsBelow(folder, { prefix: folder });
    // MinIO takes a prefix for a whole key, so only a list of the whole bucket shows its uploads. A key that is limited
    // to a prefix may be refused that list.
    if (uploads.length === 0 && folder !== '') uploads = await this.#uploadsBelow(folder, {}).catch(noneIfRefused);
    for (const upload of uploads) {
      if (names.test(upload.key.slice(folder.length))) await this.#abort(upload, this.#options.signal);
    }
  }

  async tryParts(key: string, content: Uint8Array): Promise<void> {
    await this.#putParts(key, content, new ByteReader(singleChunk(new Uint8Array())));
  }

  async tryAbort(key: string): Promise<void> {
    await this.#abort(await this.#beginUpload(key, randomUUID()), this.#options.signal);
  }

  async #uploadsBelow(folder: string, filter: Listing['query']): Promise<readonly Upload[]> {
    const query = { uploads: '', ...filter };
    const next = { 'key-marker': 'NextKeyMarker', 'upload-id-marker': 'NextUploadIdMarker' };
    const uploads: Upload[] = [];
    for await (const item of this.#pages({ root: 'ListMultipartUploadsResult', item: 'Upload', query, next })) {
      const key = this.#field(item, 'Key');
      if (key.startsWith(folder)) uploads.push({ key, uploadId: this.#field(item, 'UploadId') });
    }
    return uploads;
  }

  async #beginUpload(key: string, mark: string): Promise<Upload> {
    const object = this.#newObject(key, { [UPLOAD_HEADER]: mark });
    const begin = { ...object, method: 'POST', query: { uploads: '' } } as const;
    const result = await this.#api.document('InitiateMultipartUploadResult', begin);
    return { key: object.key, uploadId: this.#field(result, 'UploadId') };
  }

  async #abort({ key, uploadId }: Upload, signal: AbortSignal): Promise<void> {
    await this.#change({ method: 'DELETE', key, query: { uploadId }, signal }).catch(ignore('NoSuchUpload'));
  }

  async #putParts(key: string, first: Uint8Array, reader: ByteReader): Promise<void> {
    const { partBytes } = this.#options;
    const object = this.#object(key);
    const mark = randomUUID();
    const upload = await this.#beginUpload(key, mark);
    const { uploadId } = upload;
    try {
      const parts: string[] = [];
      for (let body = first; body.length > 0; body = await readPart(reader, partBytes)) {
        if (parts.length === PARTS_MAX)
          throw new Rejection('tooLarge', `an object in S3 can have at most ${PARTS_MAX * partBytes} bytes`);
        const partNumber = String(parts.length + 1);
        const answer = await this.#api.send({ ...object, method: 'PUT', query: { partNumber, uploadId }, body });
        answer.discard();
        const { etag = '' } = answer.headers;
        if (!/^[^<&]+$/.test(etag)) throw this.#malformed('ETag');
        parts.push(`<Part><PartNumber>${partNumber}</PartNumber><ETag>${etag}</ETag></Part>`);
      }
      const body = Buffer.from(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`);
      const complete = { ...object, method: 'POST', query: { uploadId }, body } as const;
      await this.#api.document('CompleteMultipartUploadResult', complete).catch(async (error: unknown) => {
        // If an answer was lost, some services refuse the repeated request because the upload is complete.
        const isGone = error instanceof S3Refusal && error.reason === 'NoSuchUpload';
        if (!isGone || (await this.#markOf(key)) !== mark) throw error;
      });
    } catch (error) {
      // If aborting the upload fails too, `removeUnfinished` finds its parts.
      await this.#abort(upload, AbortSignal.timeout(ABORT_UPLOAD_MS)).catch(() => {});
      throw error;
    }
  }

  async #markOf(key: string): Promise<string | undefined> {
    const found = await this.#open(key, { offset: 0, length: 1 }, undefined);
    if (typeof found === 'string') return undefined;
    found.discard();
    return found.headers[UPLOAD_HEADER];
  }

  /**
   * Requests a range of an object. Returns `empty` if the object has no bytes in that range.
   * @param etag the ETag that the object must still have, if the caller has read its beginning
   */
  async #open(
    key: string,
    { offset, length }: ObjectRange,
    etag: string | undefined,
  ): Promise<HttpAnswer | 'absent' | 'empty'> {
    const isPart = offset > 0 || length < Infinity;
    // HTTP has no empty ranges, so at least one byte is requested.
    const last = length < Infinity ? offset + Math.max(length, 1) - 1 : '';
    const headers = {
      ...(isPart && { range: `bytes=${offset}-${last}` }),
      ...(etag !== undefined && { 'if-match': etag }),
    };
    try {
      const answer = await this.#api.send({ ...this.#object(key), method: 'GET', headers });
      const isRight = offset === 0 || answer.headers['content-range']?.startsWith(`bytes ${offset}-`) === true;
      if (isRight) return answer;
      answer.discard();
      throw this.#malformed('range');
    } catch (error) {
      if (error instanceof S3Refusal && error.reason === 'NoSuchKey') return 'absent';
      if (error instanceof S3Refusal && error.status === 416) return 'empty';
      if (error instanceof S3Refusal && error.reason === 'AccessDenied' && (await this.#isUnlisted(key)))
        return 'absent';
      throw error;
    }
  }

  /**
   * Returns whether a list proves that an object does not exist. If a key may list only a prefix, some services answer
   * `AccessDenied` for a missing object.
   */
  async #isUnlisted(key: string): Promise<boolean> {
    try {
      for await (const found of this.list(key)) if (found.key === key) return false;
      return true;
    } catch (error) {
      if (error instanceof S3Refusal) return false;
      throw error;
    }
  }

  /** Yields the bytes of a range. If the connection breaks, a new request continues at the same byte. */
  async *#read(
    key: string,
    { offset, length }: ObjectRange,
    first: HttpAnswer | 'empty',
  ): AsyncGenerator<Uint8Array, void> {
    const { signal } = this.#options;
    let done = 0;
    let retries = 0;
    for (let answer = first; answer !== 'empty';) {
      try {
        for await (const chunk of answer.body(Infinity)) {
          if (chunk.length > length - done) {
            yield chunk.subarray(0, length - done);
            return;
          }
          done += chunk.length;
          retries = 0;
          yield chunk;
        }
        return;
      } catch (error) {
        signal.throwIfAborted();
        const delayMs = this.#api.delayMs(error, retries++);
        if (delayMs === null) throw error;
        await sleep(delayMs, { signal });
        const next = await this.#open(key, { offset: offset + done, length: length - done }, answer.headers['etag']);
        if (next === 'absent') throw error;
        answer = next;
      }
    }
  }

  /**
   * Yields the items of all pages of a list. Each page must say whether it is the last, because a list that ends early
   * would make objects look unused.
   */
  async *#pages({ root, item, query, next }: Listing): AsyncGenerator<XmlElement, void> {
    for (let from = {}; ;) {
      const request = { method: 'GET', key: '', query: { ...query, ...from }, signal: this.#options.signal } as const;
      const page = await this.#api.document(root, request);
      yield* page.children.filter(({ name }) => name === item);
      if (this.#field(page, 'IsTruncated') === 'false') return;
      const after = Object.fromEntries(Object.entries(next).map(([name, field]) => [name, textAt(page, field) ?? '']));
      const cursor = Object.values(after).join('');
      if (cursor === '' || cursor === Object.values(from).join('')) throw this.#malformed('next page');
      from = after;
    }
  }

  async #change(request: S3Request): Promise<void> {
    (await this.#api.send(request)).discard();
  }

  #object(key: string): Pick<S3Request, 'key' | 'signal'> {
    return { key: this.#options.prefix + checkKey(key), signal: this.#options.signal };
  }

  /**
   * Returns the fields of a request that creates an object, with the headers for encryption. S3 refuses these headers
   * in all other requests, including uploads of parts.
   */
  #newObject(key: string, others: S3Request['headers'] = {}): Pick<S3Request, 'key' | 'signal' | 'headers'> {
    const { sse, 'sse-kms-key-id': keyId } = this.#options;
    const headers = {
      ...others,
      ...(sse !== undefined && { 'x-amz-server-side-encryption': sse }),
      ...(keyId !== undefined && { 'x-amz-server-side-encryption-aws-kms-key-id': keyId }),
    };
    return { ...this.#object(key), headers };
  }

  #field(element: XmlElement, name: string): string {
    const text = textAt(element, name);
    if (text === undefined) throw this.#malformed(name);
    return text;
  }

  #malformed(what: string): Fault {
    return new Fault('peerUnreachable', `the service of ${this.name} answered without a valid ${what}`);
  }
}

/** An unfinished multipart upload. Its key includes the prefix of the target. */
interface Upload {
  readonly key: string;
  readonly uploadId: string;
}

interface Listing {
  readonly root: string;
  readonly item: string;
  readonly query: Readonly<Record<string, string>>;
  /** The query parameters for the next page, each with the name of the element that has its value. */
  readonly next: Readonly<Record<string, string>>;
}

/** Reads one part. The result is shorter than `partBytes` only at the end of the stream. */
async function readPart(reader: ByteReader, partBytes: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for (let size = 0; size < partBytes;) {
    const chunk = await reader.read(partBytes - size);
    if (chunk === null) break;
    chunks.push(chunk);
    size += chunk.length;
  }
  return Buffer.concat(chunks);
}

function noneIfRefused(error: unknown): readonly never[] {
  if (error instanceof S3Refusal) return [];
  throw error;
}

function ignore(reason: string): (error: unknown) => void {
  return (error) => {
    if (!(error instanceof S3Refusal && error.reason === reason)) throw error;
  };
}
