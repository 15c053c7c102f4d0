import { Semaphore } from '../../../../src/async/semaphore.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type BlobName, type Digest, formatName } from '../../../../src/content/cas/digest.ts';
import { invalidTreeError } from '../../../../src/content/cas/directory.ts';
import {
  type AddressedBlob,
  WORKER_BATCH_LIMITS,
  LOCATE_TREE_LIMITS,
  type LocatedFiles,
  type ProvenRead,
  READ_AHEAD_LIMITS,
  readDigestHeader,
  SIZE_BYTES,
  type BlobAhead,
  type ProofStep,
} from '../../../blobs/index.ts';
import { digester, verified } from '../../../blobs/bytes/index.ts';
import { WrongCopy } from '../../trees/write-listed.ts';
import type { HttpAnswer } from '../../../platform/http/http-answer.ts';
import { ByteReader } from '../../../platform/streams/byte-reader.ts';
import { REQUESTS_MAX, STEPS_MAX } from '../../protocol/files.ts';
import type { MemberAddress } from '../link/member-addresses.ts';
import type { BucketDownloads, SignedBlob } from './bucket-downloads.ts';
import type { FileCallClient } from './file-calls.ts';
import { jsonOf, type MemberRequests } from './member-requests.ts';
import type { TreeLocation } from './tree-in-bucket.ts';

/** A blob, with the folders through which it is reached from a root that this worker may read. */
export interface BlobRoute<Name extends BlobName = BlobName> {
  readonly name: Name;
  readonly parent: BlobRoute | null;
}

/**
 * The minimum number of bytes that are requested directly from their holder. Relaying fewer bytes is cheaper than a
 * separate request.
 */
const DIRECT_BYTES_MIN = 128 * 1024;
/**
 * The limit on an answer with a signed address. That includes the session token of the member's credentials, which may
 * have several KiB.
 */
const ADDRESS_BYTES = 64 * 1024;

type ReadOptions = Pick<ProvenRead, 'offset' | 'ahead' | 'direct'>;

/** Reads blobs from the bucket or their holders, or else through the current member, and checks their hashes. */
export class Downloads {
  readonly #requests: MemberRequests;
  readonly #calls: Pick<FileCallClient, 'held'>;
  readonly #bucket: BucketDownloads;
  readonly #slots = { small: new Semaphore(REQUESTS_MAX / 4), large: new Semaphore(REQUESTS_MAX / 4) };

  constructor(requests: MemberRequests, calls: Pick<FileCallClient, 'held'>, bucket: BucketDownloads) {
    this.#requests = requests;
    this.#calls = calls;
    this.#bucket = bucket;
  }

  /**
   * Reads a blob that fits into memory.
   * @throws Rejection `invalidTree` if it has more than `maxBytes`; as `stream`
   */
  async whole(route: BlobRoute, maxBytes: number): Promise<Uint8Array> {
    // The blob is usually a manifest, so the holders will soon be needed for its layers.
    this.#requests.holders.refresh();
    const [bytes = []] = await this.#readAll([route], maxBytes, null);
    // The bytes are copied, because a blob that is cached would keep the whole chunk in memory.
    return new Uint8Array(bytes);
  }

  /** Reads the root of a tree as `whole` does, with the blobs below it that the member expects this worker to lack. */
  async root(route: BlobRoute, maxBytes: number): Promise<{ readonly bytes: Uint8Array; readonly ahead: BlobAhead[] }> {
    this.#requests.holders.refresh();
    const read = async () => {
      const reader = await this.#request([route], { offset: 0, ahead: true }, null);
      try {
        const bytes = new Uint8Array(await readBlob(reader, route.name, maxBytes));
        return { bytes, ahead: await readAhead(reader) };
      } finally {
        await reader.close();
      }
    };
    return await this.#requests.repeat(() => this.#slots.small.run(read));
  }

  /**
   * Asks where the bucket has the files of a tree. Returns null after any failure, which the reads of those files then
   * explain.
   */
  async locate(root: BlobName): Promise<TreeLocation | null> {
    const ask = async (): Promise<TreeLocation> => {
      const answer = await this.#requests.post('locate', { root: this.#calls.held(formatName(root)) });
      return { ...(await jsonOf<LocatedFiles>(answer, LOCATE_TREE_LIMITS.bytes)), member: answer.url };
    };
    try {
      return await this.#slots.small.run(ask);
    } catch (error) {
      if (error instanceof Fault || error instanceof Rejection) return null;
      throw error;
    }
  }

  /**
   * Reads small blobs with as few requests as the limits allow, and returns them in order. They may share buffers.
   * @throws as `whole`
   */
  async many(routes: readonly BlobRoute<Digest>[]): Promise<readonly Uint8Array[]> {
    const contents = new Map<BlobRoute, Uint8Array | undefined>();
    const reads = [...(await this.#groupByHolder(routes))].flatMap(([holder, held]) =>
      requestsFor(held).map(async (some) => {
        const read = await this.#readAll(some, LIMITS.batchedBlobBytes, holder);
        some.forEach((route, at) => contents.set(route, read[at]));
      }),
    );
    await Promise.all(reads);
    return routes.map((route) => contents.get(route) ?? cutShort());
  }

  async #groupByHolder(
    routes: readonly BlobRoute<Digest>[],
  ): Promise<Map<MemberAddress | null, readonly BlobRoute<Digest>[]>> {
    const isSmall = (some: typeof routes) => some.reduce((sum, { name }) => sum + name.size, 0) < DIRECT_BYTES_MIN;
    if (isSmall(routes)) return new Map([[null, routes]]);
    const findHolder = await this.#requests.holders.finder();
    const groups = Map.groupBy(routes, ({ name }) => findHolder(name));
    for (const [holder, held] of groups) {
      if (holder === null || !isSmall(held)) continue;
      groups.delete(holder);
      groups.getOrInsert(null, []).push(...held);
    }
    return groups;
  }

  /**
   * Streams a blob. An interrupted transfer resumes at the same byte, at any member.
   * @param knownAddress saves the request for an address; it is called late, because addresses expire
   * @throws Rejection `notFound`, `invalidTree`; `WrongCopy` if the bucket may have sent wrong bytes; Fault
   */
  stream(route: BlobRoute<Digest>, knownAddress: () => SignedBlob | null = () => null): AsyncIterable<Uint8Array> {
    let usedBucket = false;
    const bytes = this.#streamWithResume(route, knownAddress, () => (usedBucket = true));
    return verified(bytes, route.name, async () => {
      if (!usedBucket) return;
      const { message } = wrongBytes(route.name);
      this.#bucket.pause(message);
      throw new WrongCopy('corrupt', message);
    });
  }

  async *#streamWithResume(
    route: BlobRoute<Digest>,
    knownAddress: () => SignedBlob | null,
    onBucket: () => void,
  ): AsyncGenerator<Uint8Array, void> {
    using _ = { [Symbol.dispose]: await this.#slots.large.acquire() };
    const { name } = route;
    const signed = knownAddress();
    let offset = 0;
    if (signed !== null && !this.#bucket.isPaused) {
      onBucket();
      for await (const bytes of this.#bucket.read(signed, signed.member)) {
        offset += bytes.length;
        yield bytes;
      }
      if (offset === name.size) return;
    }
    let holder = (await this.#requests.holders.finder())(name);
    let awaitRetry = this.#requests.retries();
    while (offset < name.size) {
      const begun = offset;
      let reader: ByteReader | null = null;
      try {
        const acceptsAddress = offset === 0 && !this.#bucket.isPaused;
        const answer = await this.#post([route], { offset, ...(acceptsAddress && { direct: true }) }, holder);
        if (acceptsAddress && hasAddress(answer)) {
          const addressed = await jsonOf<AddressedBlob>(answer, ADDRESS_BYTES);
          expectDeclaredSize(name, addressed.size);
          onBucket();
          for await (const bytes of this.#bucket.read(addressed, answer.url)) {
            offset += bytes.length;
            yield bytes;
          }
          // If bytes are missing, the bucket is paused now, and a member sends the rest.
          continue;
        }
        reader = this.#readerOf(answer, holder);
        const size = await readSize(reader);
        expectDeclaredSize(name, size);
        for await (const bytes of reader.rest()) {
          offset += bytes.length;
          if (offset > size) throw wrongBytes(name);
          yield bytes;
        }
        if (offset < size) cutShort();
      } catch (error) {
        if (offset > begun) awaitRetry = this.#requests.retries();
        if (holder === null) await awaitRetry(error);
        else this.#requests.holders.failed(holder, error);
        holder = null;
      } finally {
        await reader?.close();
      }
    }
  }

  #readAll(
    routes: readonly BlobRoute[],
    maxBytes: number,
    holder: MemberAddress | null,
  ): Promise<readonly Uint8Array[]> {
    const read = async (): Promise<readonly Uint8Array[]> => {
      const reader = await this.#request(routes, { offset: 0 }, holder);
      try {
        const all: Uint8Array[] = [];
        for (const { name } of routes) all.push(await readBlob(reader, name, maxBytes));
        // The answer is read to its end, because only then can the connection be reused.
        await reader.read();
        return all;
      } finally {
        await reader.close();
      }
    };
    if (holder === null) return this.#requests.repeat(() => this.#slots.small.run(read));
    return this.#slots.small.run(read).catch((error: unknown) => {
      this.#requests.holders.failed(holder, error);
      return this.#readAll(routes, maxBytes, null);
    });
  }

  async #request(
    routes: readonly BlobRoute[],
    options: ReadOptions,
    holder: MemberAddress | null,
  ): Promise<ByteReader> {
    return this.#readerOf(await this.#post(routes, options, holder), holder);
  }

  /** Sends a read request for routes that all have the same root. */
  async #post(routes: readonly BlobRoute[], options: ReadOptions, holder: MemberAddress | null): Promise<HttpAnswer> {
    const positions = new Map<BlobRoute, number>();
    const steps: ProofStep[] = [];
    let root = '';
    const positionOf = (route: BlobRoute): number => {
      const { parent, name } = route;
      if (parent === null) {
        root = formatName(name);
        return 0;
      }
      // The root has the position 0, so that of a step is the new length of the list, which `push` returns.
      return positions.getOrInsertComputed(route, () => steps.push([positionOf(parent), name.hash]));
    };
    const wanted = routes.map(positionOf);
    const request = { root: this.#calls.held(root), steps, wanted, ...options };
    return await this.#requests.post('read', request, holder).catch(rethrowRefusal);
  }

  #readerOf(answer: HttpAnswer, holder: MemberAddress | null): ByteReader {
    // A holder that falls silent is not worth waiting for, because the current member can relay another copy.
    return new ByteReader(answer.body(Infinity, holder === null ? undefined : this.#requests.silentMs));
  }
}

function hasAddress({ headers }: HttpAnswer): boolean {
  return headers['content-type']?.startsWith('application/json') === true;
}

function expectDeclaredSize(declared: Digest, size: number): void {
  if (size === declared.size) return;
  throw invalidTreeError(`${formatName(declared)} has ${size} bytes, not ${declared.size} as declared`);
}

/**
 * Turns a member's refusal into a retryable fault. Jobs share transfers, so the job that started this transfer may have
 * ended, and the remaining jobs must retry instead of failing.
 */
function rethrowRefusal(error: unknown): never {
  const isRefused = error instanceof Rejection && !['notFound', 'invalidTree', 'tooLarge'].includes(error.code);
  throw isRefused ? new Fault('blobUnavailable', `the member refuses a blob: ${error.message}`) : error;
}

/** Splits the routes into requests, starting a new request when the root changes or the current one is full. */
function requestsFor(routes: readonly BlobRoute<Digest>[]): readonly (readonly BlobRoute[])[] {
  const requests: {
    readonly root: BlobRoute;
    readonly routes: BlobRoute[];
    readonly steps: Set<BlobRoute>;
    bytes: number;
  }[] = [];
  for (const route of routes) {
    let root: BlobRoute = route;
    while (root.parent !== null) root = root.parent;
    let last = requests.at(-1);
    if (
      last?.root !== root ||
      route === root ||
      last.routes.length === WORKER_BATCH_LIMITS.blobs ||
      last.bytes + route.name.size > WORKER_BATCH_LIMITS.bytes ||
      last.steps.size > STEPS_MAX / 2
    ) {
      last = { root, routes: [], steps: new Set(), bytes: 0 };
      requests.push(last);
    }
    last.routes.push(route);
    last.bytes += route.name.size;
    for (let step: BlobRoute | null = route; step !== null && !last.steps.has(step); step = step.parent)
      last.steps.add(step);
  }
  return requests.map((request) => request.routes);
}

/** Reads a blob that is preceded by its size. */
async function readBlob(reader: ByteReader, name: BlobName, maxBytes: number): Promise<Uint8Array> {
  const size = await readSize(reader);
  if (size > maxBytes) throw invalidTreeError(`${formatName(name)} has ${size} bytes, and may have ${maxBytes}`);
  return await readVerified(reader, { ...name, size });
}

/** Reads the blobs up to the end of the answer, each preceded by its digest, into buffers of their own. */
async function readAhead(reader: ByteReader): Promise<BlobAhead[]> {
  const ahead: BlobAhead[] = [];
  for (let room: number = READ_AHEAD_LIMITS.bytes; ;) {
    const digest = await readDigestHeader(reader).catch(rethrowMalformed);
    if (digest === null) return ahead;
    room -= digest.size;
    if (room < 0 || ahead.length === READ_AHEAD_LIMITS.blobs) throw wrongBytes(digest);
    ahead.push({ digest, bytes: new Uint8Array(await readVerified(reader, digest)) });
  }
}

/** Turns a rejection into a fault, because the job is not to blame for a damaged answer. */
function rethrowMalformed(error: unknown): never {
  throw error instanceof Rejection ? new Fault('corrupt', error.message) : error;
}

async function readVerified(reader: ByteReader, digest: Digest): Promise<Uint8Array> {
  const bytes = (await reader.readExactly(digest.size)) ?? cutShort();
  if ((await digester(digest.function))(bytes).hash !== digest.hash) throw wrongBytes(digest);
  return bytes;
}

async function readSize(reader: ByteReader): Promise<number> {
  return Number(((await reader.readExactly(SIZE_BYTES)) ?? cutShort()).readBigUInt64BE());
}

function cutShort(): never {
  throw new Fault('peerUnreachable', 'the answer of a member ended early');
}

function wrongBytes(name: BlobName): Fault {
  return new Fault('corrupt', `the bytes of the blob ${formatName(name)} do not match its hash`);
}
