import type { Digest } from '../../../../src/content/cas/digest.ts';
import { type AddressedRun, LOCATE_TREE_LIMITS, type LocatedFiles } from '../../../blobs/index.ts';
import { areIntact } from '../../../blobs/bytes/index.ts';
import type { BucketDownloads, SignedBlob } from './bucket-downloads.ts';

/** Where the bucket has the files of a tree, and which member has said so. */
export interface TreeLocation extends LocatedFiles {
  readonly member: URL;
}

export interface TreeInBucketDependencies {
  /** Returns the files of the tree, or null while some of its folders have not been read. */
  readonly listFiles: () => readonly Digest[] | null;
  /** Asks where the bucket has the files. Returns null if no member answers at once, or if the member is too old. */
  readonly locate: () => Promise<TreeLocation | null>;
  readonly isCached: (file: Digest) => boolean;
  readonly bucket: Pick<BucketDownloads, 'isPaused' | 'pause' | 'readRun'>;
  /** The memory that is left for runs, which all trees of the worker share. */
  readonly memory: { freeBytes: number };
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

/** A byte range of a pack in the bucket, which holds several consecutive files and is downloaded with one request. */
interface Run {
  readonly addressed: AddressedRun;
  readonly member: URL;
  /** The size of the files that this worker lacks and has not asked for yet. */
  missingBytes: number;
  /** The bytes of the run. Null before the download, and once no file is missing. */
  bytes: Promise<Uint8Array> | null;
}

interface FileInRun {
  readonly run: Run;
  readonly start: number;
  readonly size: number;
}

/**
 * The smallest tree that is loaded from the bucket. For a smaller tree, providing the addresses would cost a member
 * more than sending the files.
 */
const SMALLEST_TREE = { files: 64, bytes: 1024 * 1024 };

/**
 * Loads a tree that is new to this worker from the bucket, with one request to a member instead of one for each batch
 * of files. A run is downloaded when the first of its files is needed, and kept until the last one has been read.
 * Whatever this class does not return must be read from a member.
 */
export class TreeInBucket {
  readonly #dependencies: TreeInBucketDependencies;
  /** The files that are parts of runs, by hash. */
  readonly #packed = new Map<string, FileInRun>();
  /** The files that are objects of their own, by hash. */
  readonly #large = new Map<string, SignedBlob>();
  #neededBytes = 0;
  #locating: Promise<void> | null = null;
  #usableUntil = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(dependencies: TreeInBucketDependencies) {
    this.#dependencies = dependencies;
  }

  /** Returns the verified bytes of those files that are in runs, by hash. */
  async read(files: readonly Digest[]): Promise<ReadonlyMap<string, Uint8Array>> {
    await this.#locateIfWorthwhile(files);
    const copies = await Promise.all(files.flatMap((file) => this.#extractFile(file) ?? []));
    const intact = await areIntact(copies);
    if (intact.includes(false)) this.#dependencies.bucket.pause('the bytes of a pack do not match their hashes');
    return new Map(copies.filter((_, at) => intact[at]).map(({ name, bytes }) => [name.hash, bytes]));
  }

  /**
   * Returns the address of a file that is an object of its own, or null if there is no usable one. Call `read` first.
   */
  addressOf({ hash, size }: Digest): SignedBlob | null {
    const signed = this.#large.get(hash);
    return signed?.size === size && this.#isUsable ? signed : null;
  }

  close(): void {
    this.#isClosed = true;
    for (const { run } of this.#packed.values()) this.#release(run);
    this.#packed.clear();
  }

  get #isUsable(): boolean {
    const { bucket, clock } = this.#dependencies;
    return !bucket.isPaused && clock() < this.#usableUntil;
  }

  /**
   * Locates the tree only once enough bytes have been requested, so that a job that lacks only a few files does not pay
   * for checking all of them against the cache.
   */
  async #locateIfWorthwhile(needed: readonly Digest[]): Promise<void> {
    for (const { size } of needed) this.#neededBytes += size;
    if (this.#neededBytes >= SMALLEST_TREE.bytes) await (this.#locating ??= this.#locate());
  }

  async #locate(): Promise<void> {
    const { listFiles, locate, isCached, bucket, clock } = this.#dependencies;
    const files = bucket.isPaused ? null : listFiles();
    if (files === null || files.length < SMALLEST_TREE.files || files.length > LOCATE_TREE_LIMITS.entries) return;
    const missing = new Set(files.filter((file) => !isCached(file)).map(({ hash }) => hash));
    if (missing.size < files.length / 2) return;
    const location = await locate();
    if (location === null || this.#isClosed) return;
    const { member } = location;
    this.#usableUntil = clock() + LOCATE_TREE_LIMITS.keptMs;
    for (const { hash, size, address } of location.large) this.#large.set(hash, { address, size, member });
    for (const addressed of location.runs) {
      const run: Run = { addressed, member, missingBytes: 0, bytes: null };
      let start = 0;
      for (const { hash, size } of addressed.blobs) {
        if (missing.has(hash)) {
          this.#packed.set(hash, { run, start, size });
          run.missingBytes += size;
        }
        start += size;
      }
    }
  }

  /** Returns the unverified bytes of a file in a buffer of their own, or null if no run provides them. */
  #extractFile(name: Digest): Promise<{ readonly name: Digest; readonly bytes: Uint8Array }> | null {
    const place = this.#packed.get(name.hash);
    if (place?.size !== name.size) return null;
    const { run, start, size } = place;
    const loading = (run.bytes ??= this.#download(run));
    this.#packed.delete(name.hash);
    run.missingBytes -= size;
    if (run.missingBytes === 0) this.#release(run);
    return loading?.then((bytes) => ({ name, bytes: new Uint8Array(bytes.subarray(start, start + size)) })) ?? null;
  }

  /**
   * Begins to download a run, or returns null if that is not possible. It also returns null if most of the run would be
   * loaded in vain, because the provider may charge for each byte.
   */
  #download({ addressed, member, missingBytes }: Run): Promise<Uint8Array> | null {
    const { bucket, memory } = this.#dependencies;
    if (!this.#isUsable || missingBytes < addressed.size / 2 || addressed.size > memory.freeBytes) return null;
    memory.freeBytes -= addressed.size;
    return bucket.readRun(addressed, member);
  }

  #release(run: Run): void {
    if (run.bytes !== null) this.#dependencies.memory.freeBytes += run.addressed.size;
    run.bytes = null;
  }
}
