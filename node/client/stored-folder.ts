import { posix } from 'node:path';
import type { BlobName } from '../../src/content/cas/digest.ts';
import { type TreeEntry, TreeFolders, walkTree } from '../../src/content/cas/tree.ts';
import type { CallOptions } from '../../src/client/http/calls.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import { assert, Rejection } from '../../src/base/errors.ts';
import { namesOfPath } from '../../src/jobs/caches.ts';
import { LIMITS, type LimitName } from '../../src/base/limits.ts';
import { downloadBlob, readBlob } from './stored-content.ts';
import { permissionsOf, writeTree } from './write-tree.ts';

/** A folder of a tree in the cluster. */
export class StoredFolder {
  readonly #client: QuorateClient;
  readonly #root: BlobName;
  readonly #call: CallOptions;
  readonly #folders: TreeFolders;

  constructor(client: QuorateClient, root: BlobName, call: CallOptions = {}) {
    this.#client = client;
    this.#root = root;
    this.#call = call;
    this.#folders = new TreeFolders((name) => readBlob(client, name, call));
  }

  /** Returns the folder at a path of the tree, or null if there is none. */
  static async open(client: QuorateClient, root: BlobName, path: string): Promise<StoredFolder | null> {
    const found = await new StoredFolder(client, root).#find(path);
    return found === null ? null : new StoredFolder(client, found);
  }

  entries(): AsyncGenerator<TreeEntry, void> {
    return walkTree(this.#root, this.#folders);
  }

  /** Returns the sorted paths of the folder's files and symbolic links. */
  async paths(): Promise<readonly string[]> {
    const entries = await Array.fromAsync(this.entries());
    return entries.flatMap(({ kind, path }) => (kind === 'directory' ? [] : [path])).toSorted();
  }

  /**
   * Returns the content of a file, or null if there is no such file.
   * @throws Rejection `tooLarge`
   */
  async read(path: string, limit: LimitName): Promise<Uint8Array | null> {
    const folder = await this.#find(posix.dirname(path));
    const files = folder === null ? [] : (await this.#folders.get(folder)).files;
    const file = files.find(({ name }) => name === posix.basename(path));
    if (file === undefined) return null;
    if (file.digest.size <= LIMITS[limit]) return readBlob(this.#client, file.digest, this.#call);
    throw new Rejection('tooLarge', `${path} is larger than ${LIMITS[limit]} bytes (${limit})`);
  }

  /** Downloads the contents into an existing, empty folder. */
  writeTo(folder: string, onWritten: () => void = () => undefined): Promise<void> {
    const read = async (entry: TreeEntry) => {
      assert(entry.kind === 'file', 'only files are read');
      const { digest, executable, mode } = entry;
      const bytes = downloadBlob(digest.hash, (offset) =>
        this.#client.blobs.get(digest.hash, { ...this.#call, offset }),
      );
      return { bytes, mode: permissionsOf(executable, mode) };
    };
    return writeTree(folder, this.entries(), read, onWritten);
  }

  #find(path: string): Promise<BlobName | null> {
    return this.#folders.find(this.#root, namesOfPath(path));
  }
}
