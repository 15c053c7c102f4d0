import { LRUCache } from 'lru-cache';
import { assert, Fault } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type BlobName, type Digest, formatName, isEmptyBlob } from '../../../../src/content/cas/digest.ts';
import { decodeDirectory } from '../../../../src/content/cas/directory.ts';
import { expectWithin } from '../../../../src/content/cas/tree.ts';
import type { KeepOptions, TreeBlob, TreeBlobs } from '../../../blobs/api/job-trees.ts';
import { inBatches } from '../../../blobs/bytes/blob-batch.ts';
import { DIRECTORY_BYTES_MAX } from '../../../blobs/trees/read-directory.ts';
import { singleChunk } from '../../../platform/streams/single-chunk.ts';
import type { Downloads, Route } from './downloads.ts';
import type { Upload } from './upload.ts';

export interface RemoteTreeBlobsDependencies {
  readonly downloads: Downloads;
  /** As `TreeBlobs.checkDisk`. */
  readonly check: () => Promise<void>;
}

/** The routes to the blobs of a tree. */
interface Routes {
  /** By hash. */
  readonly folders: Map<string, Route>;
  /** By `fileKey`. */
  readonly files: Map<string, Route<Digest>>;
}

const FOLDER_BYTES = 16 * 1024 * 1024;
const OWN_BYTES = 16 * 1024 * 1024;

/** The blobs of the cluster for the trees that a worker is writing or storing. */
export class RemoteTreeBlobs implements TreeBlobs {
  /** By the `owner` in the options of their puts. */
  readonly uploads = new WeakMap<object, Upload>();
  /** Blobs that this worker has made for itself, by hash: the folders and manifests of image layouts. */
  readonly own = bytesCache(OWN_BYTES);
  readonly #dependencies: RemoteTreeBlobsDependencies;
  readonly #folders = bytesCache(FOLDER_BYTES);
  readonly #trees = new Set<Routes>();

  constructor(dependencies: RemoteTreeBlobsDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Reads the folders of a tree, level by level. Its blobs can be opened until the result is disposed of.
   * @throws as `JobTrees.materialise`
   */
  async enter(root: BlobName, signal?: AbortSignal): Promise<Disposable> {
    const top: Route = { name: root, parent: null };
    const routes: Routes = { folders: new Map([[root.hash, top]]), files: new Map() };
    let level: Route<Digest>[] = [];
    let entries = 0;
    const visit = (folder: Route, bytes: Uint8Array): void => {
      const { files, directories } = decodeDirectory(bytes, root.function);
      expectWithin('treeEntries', (entries += files.length + directories.length));
      // Members do not know a folder of this worker, so each of its files has a ticket.
      const parent = this.own.has(folder.name.hash) ? null : folder;
      for (const { digest: name } of files) routes.files.set(fileKey(name), { name, parent });
      for (const { digest: name } of directories) {
        if (routes.folders.has(name.hash)) continue;
        const route = { name, parent: folder };
        routes.folders.set(name.hash, route);
        level.push(route);
      }
    };
    signal?.throwIfAborted();
    visit(top, await this.#read(top));
    for (let depth = 1; level.length > 0; depth += 1) {
      expectWithin('treeDepth', depth);
      const folders = level;
      level = [];
      for (const batch of inBatches(folders, ({ name }) => name.size)) {
        signal?.throwIfAborted();
        await this.#prefetch(batch);
        for (const folder of batch) visit(folder, await this.#read(folder));
      }
    }
    this.#trees.add(routes);
    return { [Symbol.dispose]: () => void this.#trees.delete(routes) };
  }

  async open(name: Digest): ReturnType<TreeBlobs['open']> {
    const { downloads } = this.#dependencies;
    const known = this.inMemory(name);
    if (known !== undefined) return { size: known.length, stream: singleChunk(known) };
    const route = this.#find(name, ({ files }) => files.get(fileKey(name)));
    const { size } = route.name;
    if (size > LIMITS.batchedBlobBytes) return { size, stream: downloads.stream(route) };
    const bytes = await downloads.whole(route, size);
    return { size: bytes.length, stream: singleChunk(bytes) };
  }

  async readMany(digests: readonly Digest[]): Promise<readonly Uint8Array[]> {
    const known = digests.map((digest) => this.inMemory(digest));
    const routes = digests
      .filter((_, at) => known[at] === undefined)
      .map((digest) => this.#find(digest, ({ files }) => files.get(fileKey(digest))));
    const read = (await this.#dependencies.downloads.many(routes)).values();
    return known.map((bytes) => bytes ?? read.next().value ?? new Uint8Array());
  }

  async readFolder(name: BlobName): Promise<Uint8Array> {
    return this.inMemory(name) ?? (await this.#read(this.#find(name, ({ folders }) => folders.get(name.hash))));
  }

  inMemory(name: BlobName): Uint8Array | undefined {
    return isEmptyBlob(name) ? new Uint8Array() : (this.own.get(name.hash) ?? this.#folders.get(name.hash));
  }

  async putMany(blobs: readonly TreeBlob[], options: KeepOptions): Promise<void> {
    const upload = this.#uploadOf(options);
    await Promise.all(blobs.map(({ name, bytes }) => upload.put(name, bytes)));
    for (const { name, bytes, kind } of blobs) if (kind === 'folder') this.#folders.set(name.hash, bytes);
  }

  putFile(digest: Digest, path: string, options: KeepOptions): Promise<void> {
    return this.#uploadOf(options).putFile(digest, path);
  }

  checkDisk(): Promise<void> {
    return this.#dependencies.check();
  }

  async #prefetch(folders: readonly Route<Digest>[]): Promise<void> {
    const missing = folders.filter(({ name }) => name.size <= LIMITS.batchedBlobBytes && !this.inMemory(name));
    const contents = await this.#dependencies.downloads.many(missing);
    // Copies, because one folder would keep the buffer of all in memory.
    for (const [at, { name }] of missing.entries()) this.#folders.set(name.hash, new Uint8Array(contents[at] ?? []));
  }

  async #read(folder: Route): Promise<Uint8Array> {
    const known = this.inMemory(folder.name);
    if (known !== undefined) return known;
    const bytes = await this.#dependencies.downloads.whole(folder, DIRECTORY_BYTES_MAX);
    this.#folders.set(folder.name.hash, bytes);
    return bytes;
  }

  #find<Found>(name: BlobName, look: (routes: Routes) => Found | undefined): Found {
    for (const routes of this.#trees) {
      const found = look(routes);
      if (found !== undefined) return found;
    }
    throw new Fault('blobUnavailable', `the job that needed ${formatName(name)} has been stopped`);
  }

  #uploadOf({ owner }: KeepOptions): Upload {
    const upload = owner && this.uploads.get(owner);
    assert(upload !== undefined, 'a worker stores blobs only for a job');
    return upload;
  }
}

/** With the size, so that a wrong one in the tree of one job does not affect another. */
function fileKey({ hash, size }: Digest): string {
  return `${hash}/${size}`;
}

function bytesCache(maxSize: number): LRUCache<string, Uint8Array> {
  return new LRUCache({ maxSize, sizeCalculation: ({ length }) => Math.max(1, length) });
}
