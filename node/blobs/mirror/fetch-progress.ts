import { Condition } from '../../../src/async/wait.ts';
import { Fault } from '../../../src/base/errors.ts';
import { type ByteRange, readFile } from '../bytes/blob-bytes.ts';
import type { Disk } from '../bytes/disk.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { WrittenFile } from '../local/local-store.ts';

/**
 * How far the fetch of a blob has come. Readers follow it in the temporary file of the store, each at its own speed, so
 * none of them delays the fetch or costs memory.
 */
export class FetchProgress {
  /** Null until the registry has answered. Its size is null if the registry did not name one. */
  announced: { readonly size: number | null } | null = null;
  #file: WrittenFile = { path: '', size: 0 };
  #isOver = false;
  readonly #changed = new Condition();

  wrote(file: WrittenFile): void {
    this.#file = file;
    this.#changed.notify();
  }

  /** Call this when the fetch has succeeded or failed. */
  end(): void {
    this.#isOver = true;
    this.#changed.notify();
  }

  /**
   * The start of the range while it is written. It ends when the file is gone, and always before the last byte of the blob:
   * that must be read from the store, so that content with a wrong hash never arrives complete.
   */
  async *read(disk: Disk, range: ByteRange, limits: BlobLimits): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
    let start = range.start;
    try {
      while (start < range.end && !this.#isOver) {
        const { path, size } = this.#file;
        const end = Math.min(size - 1, range.end);
        if (end > start) yield* readFile({ disk, path }, { start, end }, limits);
        else await this.#changed.next();
        start = Math.max(start, end);
      }
    } catch (error) {
      const isGone = error instanceof Fault && error.code === 'corrupt';
      if (!isGone) throw error;
    }
  }
}
