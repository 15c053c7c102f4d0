import { LRUCache } from 'lru-cache';
import { assert, Fault } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type BlobName, type Digest, formatName, isEmptyBlob, isWanted } from '../../../../src/content/cas/digest.ts';
import { decodeDirectory, type Directory } from '../../../../src/content/cas/directory.ts';
import { expectWithinTreeLimit } from '../../../../src/content/cas/tree.ts';
import type { KeepOptions, TreeBlob, TreeBlobs } from '../../../blobs/index.ts';
import { inBatches } from '../../../blobs/bytes/index.ts';
import { DIRECTORY_BYTES_MAX } from '../../../blobs/trees/index.ts';
import { singleChunk } from '../../../platform/streams/single-chunk.ts';
import type { Downloads, BlobRoute } from './downloads.ts';
import { TreeInBucket, type TreeInBucketDependencies, type TreeLocation } from './tree-in-bucket.ts';
import { declaredSizeOf, TreeRoutes } from './tree-routes.ts';
import type { TreeUploader } from './upload.ts';

export interface RemoteTreeBlobsDependencies extends Pick<TreeInBucketDependencies, 'bucket' | 'isCached' | 'clock'> {
  readonly downloads: Downloads;
  /** Throws unless the worker can write to its disk and reach a member. */
  readonly check: () => Promise<void>;
}

interface FoundFile {
  readonly route: BlobRoute<Digest>;
  readonly inBucket: TreeInBucket;
}

const FOLDER_BYTES = 16 * 1024 * 1024;
const AHEAD_BYTES = 8 * 1024 * 1024;
const OWN_BYTES = 16 * 1024 * 1024;
/** The memory for runs (byte ranges of packs) from the bucket whose files have not all been written yet. */
const RUN_BYTES = 128 * 1024 * 1024;

/** The blobs of the cluster for the trees that a worker is writing or storing. */
export class RemoteTreeBlobs implements TreeBlobs {
  /** The uploads in progress, by the `owner` in the options of their puts. */
  readonly uploads = new WeakMap<object, TreeUploader>();
  /** Blobs that this worker has made for itself, by hash: the folders and manifests of image layouts. */
  readonly own = bytesCache(OWN_BYTES);
  readonly #dependencies: RemoteTreeBlobsDependencies;
  readonly #folders = bytesCache(FOLDER_BYTES);
  /** The blobs that members have prefetched along with the roots of trees, by hash. */
  readonly #ahead = bytesCache(AHEAD_BYTES);
  readonly #trees = new Map<TreeRoutes, TreeInBucket>();
  readonly #memoryForRuns = { freeBytes: RUN_BYTES };
  #noBucketUntil = Number.NEGATIVE_INFINITY;

  constructor(dependencies: RemoteTreeBlobsDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Makes the blobs of a tree readable until the result is disposed of. Each blob can be read after the folders on its
   * path from the root.
   */
  admit(root: BlobName): Disposable {
    const routes = new TreeRoutes(root);
    const inBucket = new TreeInBucket({
      ...this.#dependencies,
      listFiles: () => routes.listFiles(),
      locate: () => this.#locate(root),
      memory: this.#memoryForRuns,
    });
    this.#trees.set(routes, inBucket);
    return {
      [Symbol.dispose]: () => {
        this.#trees.delete(routes);
        inBucket.close();
      },
    };
  }

  /**
   * Admits a tree as `admit` does, and reads all its folders, level by level.
   * @throws as `JobTreeStore.materialise`
   */
  async enter(root: BlobName): Promise<Disposable> {
    using admitted = new DisposableStack();
    admitted.use(this.admit(root));
    const seen = new Set<string>();
    let level: Digest[] = [];
    let entries = 0;
    const visit = async (folder: BlobName): Promise<void> => {
      const { files, directories } = decodeDirectory(await this.readFolder(folder), root.function);
      entries += files.length + directories.length;
      expectWithinTreeLimit('treeEntries', entries);
      for (const { digest } of directories) {
        if (seen.has(digest.hash)) continue;
        seen.add(digest.hash);
        level.push(digest);
      }
    };
    await visit(root);
    for (let depth = 1; level.length > 0; depth += 1) {
      expectWithinTreeLimit('treeDepth', depth);
      const folders = level;
      level = [];
      for (const batch of inBatches(folders, ({ size }) => size)) {
        await this.prefetchFolders(batch);
        for (const folder of batch) await visit(folder);
      }
    }
    return admitted.move();
  }

  async open(name: Digest): ReturnType<TreeBlobs['open']> {
    const { downloads } = this.#dependencies;
    const known = this.inMemory(name);
    if (known !== undefined) return { size: known.length, stream: singleChunk(known) };
    const { route, inBucket } = this.#findFile(name);
    const { size } = route.name;
    const packed = (await inBucket.read([name])).get(name.hash);
    if (packed !== undefined) return { size, stream: singleChunk(packed) };
    if (size > LIMITS.batchedBlobBytes)
      return { size, stream: downloads.stream(route, () => inBucket.addressOf(name)) };
    const bytes = await downloads.whole(route, size);
    return { size: bytes.length, stream: singleChunk(bytes) };
  }

  async readMany(digests: readonly Digest[]): Promise<readonly Uint8Array[]> {
    const known = digests.map((digest) => this.inMemory(digest));
    const files = digests.filter((_, at) => known[at] === undefined).map((digest) => this.#findFile(digest));
    const read = (await this.#downloadFiles(files)).values();
    return known.map((bytes) => bytes ?? read.next().value ?? new Uint8Array());
  }

  async prefetchFolders(digests: readonly Digest[]): Promise<void> {
    const missing = digests.filter((digest) => digest.size <= LIMITS.batchedBlobBytes && !this.inMemory(digest));
    const routes = missing.map((name) => ({ name, parent: this.#routeToFolder(name).parent }));
    const contents = await this.#dependencies.downloads.many(routes);
    // The bytes are copied, because one folder would keep the buffer of all in memory.
    for (const [at, { hash }] of missing.entries()) this.#folders.set(hash, new Uint8Array(contents[at] ?? []));
  }

  async readFolder(name: BlobName): Promise<Uint8Array> {
    const bytes = this.inMemory(name) ?? (await this.#download(name));
    if (!this.own.has(name.hash)) this.#folders.set(name.hash, bytes);
    let directory: Directory | undefined;
    // The job for which the folder is read is unknown, so all trees that have reached it learn its entries.
    for (const routes of this.#trees.keys()) {
      if (!routes.awaits(name, bytes.length)) continue;
      directory ??= decodeDirectory(bytes, name.function);
      routes.add(name, directory, this.own.has(name.hash) ? 'worker' : 'cluster');
    }
    return bytes;
  }

  inMemory(name: BlobName): Uint8Array | undefined {
    if (isEmptyBlob(name)) return new Uint8Array();
    const bytes = this.own.get(name.hash) ?? this.#folders.get(name.hash) ?? this.#ahead.get(name.hash);
    // A request with a wrong size is treated as a cache miss, so that a member refuses it with an explanation.
    return bytes !== undefined && isWanted(name, bytes.length) ? bytes : undefined;
  }

  async putMany(blobs: readonly TreeBlob[], options: KeepOptions): Promise<void> {
    await this.#uploadOf(options).putMany(blobs);
    for (const { name, bytes, kind } of blobs) if (kind === 'folder') this.#folders.set(name.hash, bytes);
  }

  putFile(digest: Digest, path: string, options: KeepOptions): Promise<void> {
    return this.#uploadOf(options).putFile(digest, path);
  }

  checkDisk(): Promise<void> {
    return this.#dependencies.check();
  }

  /**
   * Asks where the bucket has a tree. A cluster can get a bucket at any time, so its absence is remembered only for a
   * while.
   */
  async #locate(root: BlobName): Promise<TreeLocation | null> {
    const { downloads, clock } = this.#dependencies;
    if (clock() < this.#noBucketUntil) return null;
    const location = await downloads.locate(root);
    if (location?.hasBucket === false) this.#noBucketUntil = clock() + LIMITS.bucketPauseMs;
    return location;
  }

  /** Downloads small files from the bucket or else from members, and returns them in order. */
  async #downloadFiles(files: readonly FoundFile[]): Promise<readonly Uint8Array[]> {
    const fromBucket = new Map<TreeInBucket, ReadonlyMap<string, Uint8Array>>();
    for (const [inBucket, some] of Map.groupBy(files, (file) => file.inBucket))
      fromBucket.set(inBucket, await inBucket.read(some.map(({ route }) => route.name)));
    const packed = files.map(({ route, inBucket }) => fromBucket.get(inBucket)?.get(route.name.hash));
    const rest = files.filter((_, at) => packed[at] === undefined).map(({ route }) => route);
    const read = (await this.#dependencies.downloads.many(rest)).values();
    return packed.map((bytes) => bytes ?? read.next().value ?? new Uint8Array());
  }

  async #download(folder: BlobName): Promise<Uint8Array> {
    const { downloads } = this.#dependencies;
    const route = this.#routeToFolder(folder);
    if (route.parent !== null) return await downloads.whole(route, DIRECTORY_BYTES_MAX);
    const { bytes, ahead } = await downloads.root(route, DIRECTORY_BYTES_MAX);
    for (const blob of ahead) this.#ahead.set(blob.digest.hash, blob.bytes);
    return bytes;
  }

  /**
   * Returns the route to a folder. A route that declares the requested size is preferred, so that a wrong size in the
   * tree of one job does not affect another job.
   */
  #routeToFolder(name: BlobName): BlobRoute {
    const routes = Array.from(this.#trees.keys()).flatMap((tree) => tree.toFolder(name) ?? []);
    return routes.find((route) => declaredSizeOf(route.name) === declaredSizeOf(name)) ?? routes[0] ?? stopped(name);
  }

  #findFile(name: Digest): FoundFile {
    for (const [routes, inBucket] of this.#trees) {
      const route = routes.toFile(name);
      if (route !== undefined) return { route, inBucket };
    }
    return stopped(name);
  }

  #uploadOf({ owner }: KeepOptions): TreeUploader {
    const upload = owner && this.uploads.get(owner);
    assert(upload !== undefined, 'a worker stores blobs only for a job');
    return upload;
  }
}

function stopped(name: BlobName): never {
  throw new Fault('blobUnavailable', `the job that needed ${formatName(name)} has been stopped`);
}

function bytesCache(maxSize: number): LRUCache<string, Uint8Array> {
  return new LRUCache({ maxSize, sizeCalculation: ({ length }) => Math.max(1, length) });
}
