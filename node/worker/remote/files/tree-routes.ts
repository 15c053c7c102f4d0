import type { BlobName, Digest, WantedBlob } from '../../../../src/content/cas/digest.ts';
import type { Directory } from '../../../../src/content/cas/directory.ts';
import type { BlobRoute } from './downloads.ts';

/**
 * The routes from the root of a tree to the entries of those folders that have been read. A job that reads only what
 * differs from an earlier tree pays nothing here for the rest.
 */
export class TreeRoutes {
  /** The routes to folders, by hash. */
  readonly #folders = new Map<string, BlobRoute>();
  /** The hashes of the folders whose entries have routes. */
  readonly #added = new Set<string>();
  /** The routes to files, by `fileKey`. */
  readonly #files = new Map<string, BlobRoute<Digest>>();
  #hasOwnFolder = false;

  constructor(root: BlobName) {
    this.#folders.set(root.hash, { name: root, parent: null });
  }

  toFolder({ hash }: BlobName): BlobRoute | undefined {
    return this.#folders.get(hash);
  }

  toFile(digest: Digest): BlobRoute<Digest> | undefined {
    return this.#files.get(fileKey(digest));
  }

  /** Returns the files of the tree, or null unless all folders have been read and members know all of them. */
  listFiles(): readonly Digest[] | null {
    if (this.#hasOwnFolder || this.#added.size < this.#folders.size) return null;
    return Array.from(this.#files.values(), ({ name }) => name);
  }

  /** Whether the folder has a route, and its entries have none yet. Members refuse a route with a wrong size. */
  awaits({ hash }: BlobName, size: number): boolean {
    const route = this.#folders.get(hash);
    return route !== undefined && !this.#added.has(hash) && (declaredSizeOf(route.name) ?? size) === size;
  }

  /**
   * Adds the routes to the entries of a folder.
   * @param origin who made the folder. Members do not know a folder that the worker made, so each of its files is
   * requested with its own ticket.
   */
  add({ hash }: BlobName, { files, directories }: Directory, origin: 'cluster' | 'worker'): void {
    const folder = this.#folders.get(hash) ?? null;
    this.#added.add(hash);
    this.#hasOwnFolder ||= origin === 'worker';
    const parent = origin === 'worker' ? null : folder;
    for (const { digest: name } of files) this.#files.set(fileKey(name), { name, parent });
    for (const { digest: name } of directories) this.#folders.getOrInsert(name.hash, { name, parent: folder });
  }
}

/** Returns the declared size of a blob. A root has none, because no folder declares it. */
export function declaredSizeOf({ size }: WantedBlob): number | undefined {
  return size;
}

/** Returns a key that includes the size, so that a wrong size in the tree of one job does not affect another job. */
function fileKey({ hash, size }: Digest): string {
  return `${hash}/${size}`;
}
