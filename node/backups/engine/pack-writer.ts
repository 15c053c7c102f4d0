import type { Digest } from '../../../src/content/cas/digest.ts';
import type { BackupCatalog } from '../format/catalog.ts';
import { INDEXES, PACKS } from '../format/layout.ts';
import { compactName, encodeIndex, PACK_BLOBS } from '../format/pack-index.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';

/** Collects blobs in a pack, and writes a full pack in the background while the next pack is collected. */
export class PackWriter {
  readonly #target: StorageTarget;
  readonly #catalog: BackupCatalog;
  readonly #packBytes: number;
  #blobs = new Map<string, Digest>();
  #buffer: Buffer | null = null;
  #filled = 0;
  #writing: Promise<void> = Promise.resolve();

  constructor(
    { target, catalog }: { readonly target: StorageTarget; readonly catalog: BackupCatalog },
    packBytes: number,
  ) {
    this.#target = target;
    this.#catalog = catalog;
    this.#packBytes = packBytes;
  }

  /** Returns whether the blob is in the pack that is being collected. Such blobs are not in the catalog yet. */
  has(key: string): boolean {
    return this.#blobs.has(key);
  }

  /**
   * Adds a blob to the current pack, or streams a large one into a pack of its own. If reading its bytes fails, the
   * blob is not added.
   */
  async add(digest: Digest, bytes: AsyncIterable<Uint8Array>): Promise<void> {
    if (digest.size > this.#packBytes / 2) {
      const index = encodeIndex([digest]);
      await this.#write(index, bytes);
      return this.#register(index.id, [digest]);
    }
    if (this.#filled + digest.size > this.#packBytes || this.#blobs.size === PACK_BLOBS) await this.#flush();
    const buffer = (this.#buffer ??= Buffer.allocUnsafeSlow(this.#packBytes));
    let at = this.#filled;
    for await (const chunk of bytes) {
      buffer.set(chunk, at);
      at += chunk.length;
    }
    this.#filled = at;
    this.#blobs.set(compactName(digest), digest);
  }

  /** Resolves once an added blob can be read from the target. */
  async settle(key: string): Promise<void> {
    await (this.has(key) ? this.finish() : this.#writing);
  }

  /** Resolves once all blobs are in the target. */
  async finish(): Promise<void> {
    await this.#flush();
    await this.#writing;
  }

  /** Waits for a running write, so that nothing is written afterwards. */
  async [Symbol.asyncDispose](): Promise<void> {
    // Either `finish` has thrown the error of the write, or the backup is already failing with another one.
    await this.#writing.catch(() => undefined);
  }

  async #flush(): Promise<void> {
    await this.#writing;
    if (this.#buffer === null || this.#blobs.size === 0) return;
    const blobs = [...this.#blobs.values()];
    const index = encodeIndex(blobs);
    this.#register(index.id, blobs);
    this.#writing = this.#write(index, this.#buffer.subarray(0, this.#filled));
    // The next call that awaits the write throws its error.
    this.#writing.catch(() => undefined);
    this.#blobs = new Map();
    this.#buffer = null;
    this.#filled = 0;
  }

  async #write(
    { id, bytes }: ReturnType<typeof encodeIndex>,
    content: Parameters<StorageTarget['put']>[1],
  ): Promise<void> {
    await this.#target.put(`${PACKS}${id}`, content);
    await this.#target.put(`${INDEXES}${id}`, bytes);
  }

  #register(id: string, blobs: readonly Digest[]): void {
    this.#catalog.add(id, blobs);
    for (const blob of blobs) this.#catalog.use(blob);
  }
}
