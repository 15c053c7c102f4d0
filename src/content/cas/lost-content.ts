import { LRUCache } from 'lru-cache';
import { type BlobName, formatName, isEmptyBlob } from './digest.ts';
import { type ContentRoot, decodeFolderOrEmpty, nameOfRoot } from './walk-content.ts';

export interface ContentSource {
  /** The blobs that are referred to and do not exist. */
  readonly missing: readonly BlobName[] | 'all';
  /** Reads a folder, or returns null if it does not exist. It is called only if some blobs are missing. */
  readBlob(name: BlobName): Promise<Uint8Array | null>;
}

/** The number of folders whose result is cached. Forgetting one only costs another read. */
const REMEMBERED_FOLDERS = 200_000;

/** Decides which blobs and trees are lost. A tree is lost if anything in it is. */
export class LostContent {
  readonly #source: ContentSource;
  readonly #missing: ReadonlySet<string> | 'all';
  readonly #folders = new LRUCache<string, boolean>({ maxSize: REMEMBERED_FOLDERS, sizeCalculation: () => 1 });

  constructor(source: ContentSource) {
    this.#source = source;
    this.#missing = source.missing === 'all' ? 'all' : new Set(source.missing.map(formatName));
  }

  /** Whether any of the roots is lost. */
  async hasAny(roots: readonly ContentRoot[]): Promise<boolean> {
    if (this.#missing !== 'all' && this.#missing.size === 0) return false;
    for (const { content, digest } of roots) {
      const name = nameOfRoot(digest);
      if (content === 'blob' ? this.#hasBlob(name) : await this.#hasTree(name)) return true;
    }
    return false;
  }

  #hasBlob(name: BlobName): boolean {
    return !isEmptyBlob(name) && (this.#missing === 'all' || this.#missing.has(formatName(name)));
  }

  async #hasTree(folder: BlobName): Promise<boolean> {
    if (isEmptyBlob(folder)) return false;
    if (this.#hasBlob(folder)) return true;
    const key = formatName(folder);
    const isLost = this.#folders.get(key) ?? (await this.#hasEntry(folder));
    this.#folders.set(key, isLost);
    return isLost;
  }

  async #hasEntry(folder: BlobName): Promise<boolean> {
    const bytes = await this.#source.readBlob(folder);
    if (bytes === null) return true;
    const { files, directories } = decodeFolderOrEmpty(folder, bytes);
    if (files.some(({ digest }) => this.#hasBlob(digest))) return true;
    for (const { digest } of directories) if (await this.#hasTree(digest)) return true;
    return false;
  }
}
