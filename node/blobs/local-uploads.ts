import { randomUUID } from 'node:crypto';
import { withTimeout } from '../../src/async/with-timeout.ts';
import { Rejection } from '../../src/base/errors.ts';
import { NO_PROJECT } from '../../src/base/shares.ts';
import type { BlobName, Digest } from '../../src/content/cas/digest.ts';
import { SharedLimit } from '../platform/shared-limit.ts';
import type { BlobPutOptions, PutResult } from './api/blob-store.ts';
import { verifySource, readFile, tooLarge, wrongHash } from './bytes/blob-bytes.ts';
import { type BlobHash, blobHash } from './bytes/blob-hash.ts';
import { SyncedFile } from './bytes/disk.ts';
import type { BlobLimits } from './bytes/limits.ts';
import type { SpaceReservation, ReserveOptions } from './bytes/space.ts';
import type { ClusterStore } from './cluster/cluster-store.ts';
import type { LocalStore } from './local/local-store.ts';

export interface UploadsDependencies {
  readonly local: Pick<LocalStore, 'disk' | 'layout' | 'space' | 'addVerified'>;
  readonly cluster: Pick<ClusterStore, 'replicate'>;
}

interface BeginOptions extends Pick<ReserveOptions, 'keepUntil'> {
  readonly id?: string;
  readonly idleMs?: number;
}

interface Upload {
  /** The project whose share of the uploads this upload uses. */
  readonly project: string;
  readonly path: string;
  /** The hash of all bytes so far. */
  readonly hash: BlobHash;
  readonly space: SpaceReservation;
  /** Removes the upload when it was not used for a while. */
  readonly expiry: NodeJS.Timeout;
  size: number;
  /** Resolves when the call that is using the upload has ended. */
  inUse: Promise<void> | null;
}

/**
 * The function that hashes uploads as they arrive. Most clients that name the hash only at the end use it. For other
 * functions, the bytes are read again.
 */
const HASH_FUNCTION = 'sha256';

/**
 * Implements `BlobUploads`. The files of uploads are in the folder `incoming`, which every version empties when it
 * starts, and their bytes count as space of blobs.
 */
export class LocalUploads {
  readonly #local: UploadsDependencies['local'];
  readonly #cluster: UploadsDependencies['cluster'];
  readonly #limits: BlobLimits;
  readonly #open = new Map<string, Upload>();
  readonly #count: SharedLimit;

  constructor({ local, cluster }: UploadsDependencies, limits: BlobLimits) {
    this.#local = local;
    this.#cluster = cluster;
    this.#limits = limits;
    this.#count = new SharedLimit('blobUploads', limits.uploads);
  }

  async begin(project = NO_PROJECT, options: BeginOptions = {}): Promise<string> {
    const { disk, layout, space } = this.#local;
    const { id = randomUUID(), idleMs = this.#limits.uploadIdleMs, keepUntil = null } = options;
    const [hash, reservation] = await Promise.all([blobHash(HASH_FUNCTION), space.reserve(0, { project, keepUntil })]);
    this.#count.acquire(project);
    const expiry = setTimeout(() => this.#expire(id), idleMs).unref();
    const upload = { project, path: layout.newIncoming(), hash, space: reservation, expiry, size: 0, inUse: null };
    this.#open.set(id, upload);
    await this.#use(id, () => this.#dropOnFailure(id, async () => await (await disk.create(upload.path)).close()));
    return id;
  }

  async append(id: string, at: number | null, source: AsyncIterable<Uint8Array>): Promise<number> {
    return await this.#use(id, async (upload) => {
      if (at !== null && at !== upload.size) {
        throw new Rejection('conflict', `the upload has ${upload.size} bytes, so it cannot continue at offset ${at}`);
      }
      const file = await this.#dropOnFailure(id, () => this.#local.disk.append(upload.path));
      const synced = new SyncedFile(file, this.#limits.syncEveryBytes);
      try {
        for await (const bytes of source) await this.#write(id, upload, synced, bytes);
      } finally {
        // The file is synced even if the source failed, so that the client can continue here and `finish` has nothing
        // to sync.
        await this.#dropOnFailure(id, () => syncAndClose(synced));
        upload.space.shrinkTo(upload.size);
      }
      return upload.size;
    });
  }

  async size(id: string): Promise<number> {
    await this.#waitForAnother(id);
    const upload = this.#find(id);
    upload.expiry.refresh();
    return upload.size;
  }

  /** Turns the upload into a blob. By default, the blob is charged to the project that began the upload. */
  async finish(
    id: string,
    name: BlobName,
    options: Omit<BlobPutOptions, 'size'> = { keepUntil: null, project: this.#open.get(id)?.project },
  ): Promise<PutResult> {
    return await this.#store(id, name, options, (upload) => this.#check(upload, name));
  }

  /** Makes a blob of all bytes of the source, as a part of the project's build cache. On failure nothing is kept. */
  async put(source: AsyncIterable<Uint8Array>, project: string): Promise<Digest> {
    const id = await this.begin(project);
    try {
      const size = await this.append(id, null, source);
      const name = { function: HASH_FUNCTION, hash: this.#find(id).hash.digest() } as const;
      await this.#store(id, name, { keepUntil: null, project });
      return { ...name, size };
    } finally {
      if (this.#open.has(id)) await this.drop(id);
    }
  }

  async drop(id: string): Promise<void> {
    const upload = this.#find(id);
    this.#end(id);
    // A running append notices the end at its next bytes, and removes the file.
    if (upload.inUse === null) await this.#remove(upload);
  }

  /** Removes all uploads. */
  async close(): Promise<void> {
    await Promise.allSettled([...this.#open.keys()].map((id) => this.drop(id)));
  }

  async #store(
    id: string,
    name: BlobName,
    options: Omit<BlobPutOptions, 'size'>,
    check?: (upload: Upload) => Promise<void>,
  ): Promise<PutResult> {
    const store = () =>
      this.#use(id, async (upload) => {
        // From here on the upload cannot be resumed, whatever the outcome.
        this.#end(id);
        await check?.(upload);
        return await this.#local.addVerified(name, upload, options);
      });
    return await this.#cluster.replicate(name, store, options);
  }

  /**
   * Checks that the bytes of the upload match the name.
   * @throws Rejection `hashMismatch`
   */
  async #check({ hash, path, size }: Upload, name: BlobName): Promise<void> {
    if (name.function !== HASH_FUNCTION) {
      const bytes = readFile({ disk: this.#local.disk, path }, { start: 0, end: size }, this.#limits);
      await verifySource(name, bytes, this.#limits, async () => {});
    } else if (hash.digest() !== name.hash) throw wrongHash(name);
  }

  async #write(id: string, upload: Upload, file: SyncedFile, bytes: Uint8Array): Promise<void> {
    const size = upload.size + bytes.length;
    if (size > this.#limits.blobBytes) throw tooLarge(this.#limits);
    if (!this.#open.has(id)) throw unknownUpload();
    await upload.space.growTo(size);
    await this.#dropOnFailure(id, () => file.write(bytes));
    upload.space.wrote(bytes.length);
    upload.hash.update(bytes);
    upload.size = size;
  }

  /** Runs a file operation, and ends the upload if it fails, because the content of the file is unknown then. */
  async #dropOnFailure<Result>(id: string, work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (error) {
      this.#end(id);
      throw error;
    }
  }

  /**
   * Lets one call at a time use the upload, and removes its file if it has ended meanwhile.
   * @throws Rejection `notFound`, `conflict`
   */
  async #use<Result>(id: string, work: (upload: Upload) => Promise<Result>): Promise<Result> {
    await this.#waitForAnother(id);
    const upload = this.#find(id);
    if (upload.inUse !== null) throw new Rejection('conflict', 'another request is using this upload');
    const { promise, resolve } = Promise.withResolvers<void>();
    upload.inUse = promise;
    try {
      return await work(upload);
    } finally {
      upload.inUse = null;
      upload.expiry.refresh();
      if (!this.#open.has(id)) await this.#remove(upload);
      resolve();
    }
  }

  #end(id: string): void {
    const upload = this.#open.get(id);
    this.#open.delete(id);
    if (upload !== undefined) this.#count.release(upload.project);
  }

  async #remove(upload: Upload): Promise<void> {
    clearTimeout(upload.expiry);
    // A file that cannot be removed now is removed at the next start.
    await this.#local.disk.remove(upload.path).catch(() => {});
    upload.space.release();
  }

  #expire(id: string): void {
    const upload = this.#open.get(id);
    if (upload?.inUse === null) void this.drop(id);
  }

  /**
   * Waits briefly for a call that is using the upload. When a client continues on another connection, the node may not
   * know yet that the first one is gone.
   */
  async #waitForAnother(id: string): Promise<void> {
    const { inUse } = this.#find(id);
    if (inUse !== null) await withTimeout(inUse, this.#limits.uploadWaitMs);
  }

  #find(id: string): Upload {
    const upload = this.#open.get(id);
    if (upload !== undefined) return upload;
    throw unknownUpload();
  }
}

async function syncAndClose(file: SyncedFile): Promise<void> {
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}

function unknownUpload(): Rejection {
  return new Rejection('notFound', 'there is no such upload on this node; it may have ended or expired');
}
