import { hash } from 'node:crypto';
import type { Logger } from 'pino';
import { z } from 'zod';
import type { BlobStore, ResultName, ResultStore } from '../../../node/blobs/index.ts';
import { singleChunk } from '../../../node/platform/streams/single-chunk.ts';
import { type Headers, delayLastChunk } from '../../../node/server/index.ts';
import { type CacheSection, READ_SECTIONS } from '../../../src/access/cache-section.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { parseJsonOrNull } from '../../../src/base/parse-json.ts';
import { type Digest, formatDigest, parseDigest } from '../../../src/content/cas/digest.ts';
import type { CachePath } from './cache-path.ts';
import { CACHE_LIMITS, expectWithin } from './limits.ts';

export interface CacheEntriesDependencies {
  readonly blobs: Pick<BlobStore, 'putUnnamed' | 'open' | 'resultBlobs'>;
  readonly results: ResultStore;
  readonly logger: Pick<Logger, 'debug'>;
}

export interface EntryName extends CachePath {
  /** The section of the cache to which the caller writes. */
  readonly section: CacheSection;
}

export interface BuildCacheEntry {
  readonly digest: Digest;
  /** The headers that the client expects back. */
  readonly headers: Headers;
}

export interface NewEntry {
  readonly content: AsyncIterable<Uint8Array>;
  /** The announced size in bytes, or null if it is not known. */
  readonly size: number | null;
  readonly headers: Headers;
}

/** The value in the table of results (docs/internals/formats.md#the-action-cache). */
const storedEntry = z.object({ digest: z.string(), headers: z.record(z.string(), z.string()) });

/**
 * The entries of all projects. The content of an entry is a blob, and the table of results has its digest. Either can
 * be evicted or lost at any time, and the entry is then missing.
 */
export class CacheEntries {
  readonly #dependencies: CacheEntriesDependencies;

  constructor(dependencies: CacheEntriesDependencies) {
    this.#dependencies = dependencies;
  }

  /** Returns the entry if a reachable member has its content. This counts as a use of the entry and its blob. */
  async find(name: EntryName): Promise<BuildCacheEntry | null> {
    for (const section of READ_SECTIONS[name.section]) {
      const entry = await this.#orMiss(this.#findIn({ ...name, section }));
      if (entry !== null) return entry;
    }
    return null;
  }

  /**
   * Returns the content of an entry, or null if it is missing or damaged.
   * @param signal ends the verification, which takes seconds for a large entry
   */
  async open({ digest }: BuildCacheEntry, signal: AbortSignal): Promise<AsyncIterable<Uint8Array> | null> {
    return await this.#orMiss(this.#openVerified(digest, signal));
  }

  /**
   * Replaces the entry in the caller's section, once all of its content is stored.
   * @param signal aborts when the caller may no longer write
   * @throws Rejection `tooLarge`; as `BlobStore.putUnnamed` and `ResultStore.put`
   */
  async put(name: EntryName, { content, size, headers }: NewEntry, signal: AbortSignal): Promise<void> {
    const { blobs, results } = this.#dependencies;
    expectWithin('cacheEntryBytes', size ?? 0);
    expectWithin('cacheHeaderBytes', Buffer.byteLength(JSON.stringify(headers)));
    const digest = await blobs.putUnnamed(limited(content), { size, project: name.project });
    signal.throwIfAborted();
    await results.put(resultName(name), Buffer.from(JSON.stringify({ digest: formatDigest(digest), headers })));
  }

  async #findIn(name: EntryName): Promise<BuildCacheEntry | null> {
    const { blobs, results } = this.#dependencies;
    const bytes = await results.get(resultName(name));
    if (bytes === null) return null;
    const stored = storedEntry.safeParse(parseJsonOrNull(Buffer.from(bytes).toString()));
    if (!stored.success) return null;
    const digest = parseDigest(stored.data.digest);
    const missing = await blobs.resultBlobs.missing([digest], name.project);
    return missing.length === 0 ? { digest, headers: stored.data.headers } : null;
  }

  /**
   * Opens a blob after reading it once to verify it. The store finds damage only at the end of a blob, and an answer
   * that has begun can no longer become a miss.
   */
  async #openVerified(digest: Digest, signal: AbortSignal): Promise<AsyncIterable<Uint8Array>> {
    const { blobs } = this.#dependencies;
    const { stream } = await blobs.open(digest);
    if (digest.size <= CACHE_LIMITS.bufferedBytes) return singleChunk(Buffer.concat(await Array.fromAsync(stream)));
    for await (const _ of stream) signal.throwIfAborted();
    return delayLastChunk((await blobs.open(digest)).stream);
  }

  /**
   * Turns a fault or a rejection into a miss. After an error, most clients stop using the cache for the rest of their
   * build, whereas a miss costs only one task.
   */
  async #orMiss<Found>(reading: Promise<Found>): Promise<Found | null> {
    try {
      return await reading;
    } catch (err) {
      if (!(err instanceof Fault || err instanceof Rejection)) throw err;
      this.#dependencies.logger.debug({ err }, 'an entry of the build cache cannot be read, and counts as missing');
      return null;
    }
  }
}

/**
 * Returns the name of an entry in the table of results. Neither a project nor a key contains white space, so the
 * hashed text differs from that of any other entry, and from that of any Bazel action in the same table.
 */
function resultName({ project, section, key }: EntryName): ResultName {
  return { project, key: hash('sha256', `${project}\nhttp ${section} ${key}`) };
}

async function* limited(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let size = 0;
  for await (const chunk of content) {
    size += chunk.length;
    expectWithin('cacheEntryBytes', size);
    yield chunk;
  }
}
