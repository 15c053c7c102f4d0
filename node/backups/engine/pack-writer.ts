import type { Digest } from '../../../src/content/cas/digest.ts';
import type { Catalog } from '../format/catalog.ts';
import { INDEXES, PACKS } from '../format/layout.ts';
import { compactName, encodeIndex, PACK_BLOBS } from '../format/pack-index.ts';
import type { Target } from '../../platform/object-storage/target.ts';

/** Collects blobs in a pack, and writes it while the next one is collected. */
export class PackWriter {
  readonly #target: Target;
  readonly #catalog: Catalog;
  readonly #packBytes: number;
  #blobs = new Map<string, Digest>();
  #buffer: Buffer | null = null;
  #filled = 0;
  #writing: Promise<void> = Promise.resolve();

  constructor({ target, catalog }: { readonly target: Target; readonly catalog: Catalog }, packBytes: number) {
    this.#target = target;
    this.#catalog = catalog;
    this.#packBytes = packBytes;
  }

  /** Whether the blob waits here. It is in the catalog afterwards. */
  has(key: string): boolean {
    return this.#blobs.has(key);
  }

  /** A large blob is streamed into a pack of its own. If the bytes fail, the blob is not added. */
  async add(digest: Digest, bytes: AsyncIterable<Uint8Array>): Promise<void> {
    if (digest.size > this.#packBytes / 2) {
      const index = encodeIndex([digest]);
      await this.#write(index, bytes);
      return this.#register(index.id, [digest]);
    }
    if (this.#filled + digest.size > this.#packBytes || this.#blobs.size === PACK_BLOBS) await this.#cut();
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
    await this.#cut();
    await this.#writing;
  }

  /** Nothing is written after this. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#writing.catch(() => undefined);
  }

  async #cut(): Promise<void> {
    await this.#writing;
    if (this.#buffer === null || this.#blobs.size === 0) return;
    const blobs = [...this.#blobs.values()];
    const index = encodeIndex(blobs);
    this.#register(index.id, blobs);
    this.#writing = this.#write(index, this.#buffer.subarray(0, this.#filled));
    // The next call throws the error.
    this.#writing.catch(() => undefined);
    this.#blobs = new Map();
    this.#buffer = null;
    this.#filled = 0;
  }

  async #write({ id, bytes }: ReturnType<typeof encodeIndex>, content: Parameters<Target['put']>[1]): Promise<void> {
    await this.#target.put(`${PACKS}${id}`, content);
    await this.#target.put(`${INDEXES}${id}`, bytes);
  }

  #register(id: string, blobs: readonly Digest[]): void {
    this.#catalog.add(id, blobs);
    for (const blob of blobs) this.#catalog.use(blob);
  }
}
