import { hash, randomUUID } from 'node:crypto';
import { KeyedLock } from '../../src/async/keyed-lock.ts';
import { TIMED_OUT, withTimeout } from '../../src/async/with-timeout.ts';
import { Rejection } from '../../src/base/errors.ts';
import type { NodeId } from '../../src/base/ids.ts';
import { formatDigest } from '../../src/content/cas/digest.ts';
import { createLru } from '../platform/lru.ts';
import { singleChunk } from '../platform/streams/single-chunk.ts';
import type { BlobPart, PartResult } from './api/blob-store.ts';
import type { BlobLimits } from './bytes/limits.ts';
import type { BlobDurability } from './cluster/blob-durability.ts';
import type { Holders } from './peers/holders.ts';
import type { Peers } from './peers/peers.ts';
import type { Append, Appended } from './peers/bulk-messages.ts';
import type { LocalUploads } from './local-uploads.ts';

export interface PartUploadsDependencies {
  readonly self: NodeId;
  readonly uploads: LocalUploads;
  readonly peers: Pick<Peers, 'append'>;
  readonly holders: Pick<Holders, 'reachable'>;
  readonly durability: Pick<BlobDurability, 'expectWritable'>;
}

/**
 * Uploads whose parts may arrive at any member. The member that has begun an upload stores its bytes, and the other
 * members forward parts to it. An upload is locked only while received bytes are written, so a request that was cut off
 * without notice does not block its retry.
 */
export class PartUploads {
  readonly #dependencies: PartUploadsDependencies;
  readonly #limits: BlobLimits;
  readonly #lock = new KeyedLock((id: string) => id);
  /**
   * The completions of uploads by id. They are remembered because making the copies may take longer than a connection
   * lasts, and the answer may be lost.
   */
  readonly #finishing: ReturnType<typeof createLru<string, Promise<unknown>>>;

  constructor(dependencies: PartUploadsDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
    this.#finishing = createLru(limits.uploads);
  }

  /** Adds a part to an upload: see `BlobStore.putPart`. */
  async put(part: BlobPart, source: AsyncIterable<Uint8Array>): Promise<PartResult> {
    const { self, peers, holders } = this.#dependencies;
    const { upload = '', digest, keepUntil, project } = part;
    const keeper = [self, ...holders.reachable()].find((id) => upload.startsWith(`${id}.`));
    const target = { id: idOf(upload, part), name: digest, size: digest.size, keepUntil, project };
    let { offset } = part;
    let appended: Appended = null;
    for await (const bytes of inPortions(source, this.#limits.appendBytes)) {
      const append = { ...target, offset, bytes };
      if ((offset += bytes.length) > digest.size) throw new Rejection('invalidRequest', 'the part ends after the blob');
      if (keeper !== undefined) appended = await (keeper === self ? this.append(append) : peers.append(keeper, append));
    }
    return appended === null ? await this.#begin(part) : { upload, ...appended };
  }

  /** Appends to an upload on this node. A failure ends the upload, so that the next one can begin on another member. */
  async append(append: Append): Promise<Appended> {
    const { id } = append;
    try {
      const offset = await this.#lock.run(id, () => this.#write(append));
      const finishing = this.#finishing.get(id);
      const stored = finishing !== undefined && (await withTimeout(finishing, this.#limits.uploadWaitMs)) !== TIMED_OUT;
      return { offset, stored };
    } catch (error) {
      this.#finishing.delete(id);
      // The failure may already have ended the upload, and one that cannot be dropped expires.
      await this.#dependencies.uploads.drop(id).catch(() => {});
      if (error instanceof Rejection && error.code === 'notFound') return null;
      throw error;
    }
  }

  async #begin(part: BlobPart): Promise<PartResult> {
    const { self, uploads, durability } = this.#dependencies;
    // A partitioned member must not replace an upload that the others can continue.
    await durability.expectWritable();
    const upload = `${self}.${randomUUID()}`;
    await uploads.begin(part.project, {
      id: idOf(upload, part),
      idleMs: this.#limits.partIdleMs,
      keepUntil: part.keepUntil,
    });
    return { upload, offset: 0, stored: false };
  }

  /** Writes those bytes that the upload lacks, and returns its size afterwards. */
  async #write({ id, name, size, offset, bytes, keepUntil, project }: Append): Promise<number> {
    const { uploads } = this.#dependencies;
    if (this.#finishing.has(id)) return size;
    const before = await uploads.size(id);
    if (offset > before || offset + bytes.length <= before) return before;
    const after = await uploads.append(id, before, singleChunk(bytes.subarray(before - offset)));
    if (after < size) return after;
    const finishing = uploads.finish(id, name, { keepUntil, project });
    this.#finishing.set(id, finishing);
    // The result is forgotten after a while, because the blob may be evicted.
    const expire = () => void setTimeout(() => this.#finishing.delete(id), this.#limits.partIdleMs).unref();
    finishing.then(expire, expire);
    return after;
  }
}

/**
 * Returns the local id of an upload. Another owner or digest yields another id, so `stored` proves that this owner has
 * sent all bytes.
 */
function idOf(upload: string, { owner, digest }: BlobPart): string {
  return hash('sha256', JSON.stringify([upload, owner, formatDigest(digest)]));
}

/** Joins chunks until they have this size. The last portion may be empty. */
async function* inPortions(source: AsyncIterable<Uint8Array>, bytes: number): AsyncGenerator<Uint8Array, void> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of source) {
    chunks.push(chunk);
    if ((size += chunk.length) < bytes) continue;
    size = 0;
    yield Buffer.concat(chunks.splice(0));
  }
  yield Buffer.concat(chunks);
}
