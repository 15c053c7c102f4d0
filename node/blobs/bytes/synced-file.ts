import type { OpenFile } from './disk.ts';

/**
 * A file that is synced in steps while the next bytes arrive, so that at most twice `everyBytes` are not durable. A
 * failed sync is reported by all later calls.
 */
export class SyncedFile {
  readonly #file: OpenFile;
  readonly #everyBytes: number;
  #unsynced = 0;
  #syncing: Promise<void> = Promise.resolve();

  constructor(file: OpenFile, everyBytes: number) {
    this.#file = file;
    this.#everyBytes = everyBytes;
  }

  async write(bytes: Uint8Array): Promise<void> {
    await this.#file.write(bytes);
    this.#unsynced += bytes.length;
    if (this.#unsynced < this.#everyBytes) return;
    this.#unsynced = 0;
    const earlier = this.#syncing;
    this.#syncing = earlier.then(() => this.#file.sync());
    this.#syncing.catch(ignore);
    await earlier;
  }

  /** All bytes are durable afterwards, but a new directory entry is not. */
  async sync(): Promise<void> {
    await this.#syncing;
    await this.#file.sync();
  }

  async close(): Promise<void> {
    await this.#syncing.catch(ignore);
    await this.#file.close();
  }
}

function ignore(): void {}
