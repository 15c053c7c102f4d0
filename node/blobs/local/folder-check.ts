import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Logger } from 'pino';
import { isHash } from '../../../src/content/cas/digest.ts';
import type { Disk } from '../bytes/disk.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import { nameOfFile, type Shard } from './blob-files.ts';
import type { LocalStore } from './local-store.ts';

export interface FolderCheckDependencies {
  readonly store: LocalStore;
  readonly disk: Disk;
  readonly logger: Logger;
}

/**
 * Compares the index with the folders after a start, in the background: a crash may have lost the newest rows, and
 * people remove files. Blobs in the folders of earlier versions (`ab/cd/HASH`) are moved to the current ones.
 */
export class FolderCheck {
  readonly #dependencies: FolderCheckDependencies;
  readonly #limits: BlobLimits;
  #stopped = false;

  constructor(dependencies: FolderCheckDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /** Resolves when everything is checked or `stop` was called. */
  async run(): Promise<void> {
    const { store, logger } = this.#dependencies;
    const found = { added: 0, gone: 0 };
    try {
      await this.#moveOld();
      found.added += await store.packs.restore();
      const packs = new Set(await store.packFiles.list());
      for await (const shard of this.#shardsInUse()) {
        if (this.#stopped) return;
        await this.#checkShard(shard, packs, found);
      }
      if (this.#stopped) return;
      store.foldersChecked();
      await store.reclaim();
      if (found.added + found.gone > 0)
        logger.info(found, 'the blob index differed from the folders and was corrected');
    } catch (error) {
      // Without a complete check, blobs that the index lacks are looked up on the disk.
      if (!this.#stopped) logger.warn({ err: error }, 'the blob folders could not be checked');
    }
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Yields the shards that have a folder or indexed blobs. In a small store, most shards have neither. */
  async *#shardsInUse(): AsyncGenerator<Shard> {
    const { store, disk } = this.#dependencies;
    const { folder, shards } = store.layout;
    for (const [digestFunction, ofFunction] of Map.groupBy(shards, (shard) => shard.function)) {
      const entries = await disk.list(join(folder, digestFunction));
      const folders = new Set(entries.map(({ name }) => name));
      let indexed = await store.index.firstAfter(digestFunction, null);
      for (const shard of ofFunction) {
        const isIndexed = indexed?.hash.startsWith(shard.digits) === true;
        if (isIndexed || folders.has(shard.digits)) yield shard;
        if (isIndexed) indexed = await store.index.firstAfter(digestFunction, shard.digits);
      }
    }
  }

  async #checkShard(shard: Shard, packs: ReadonlySet<number>, found: { added: number; gone: number }): Promise<void> {
    const { store, disk } = this.#dependencies;
    const files = (await disk.list(shard.path)).flatMap((entry) => nameOfFile(shard, entry.name) ?? []);
    const onDisk = new Set(files.map(({ hash }) => hash));
    const rows = await store.index.listByPrefix(shard.function, shard.digits);
    const known = new Set(rows.map(({ name }) => name.hash));
    let looked = 0;
    for (const name of files) {
      if (!known.has(name.hash)) {
        await store.addToIndex(name);
        found.added += 1;
      }
      if ((looked += 1) % this.#limits.checkedFiles === 0) await nextTurn();
    }
    for (const { name, inline, packed } of rows) {
      const isOnDisk = inline || (packed === undefined ? onDisk.has(name.hash) : packs.has(packed.pack));
      // The file may have appeared since the folder was listed, so the store checks again.
      if (!isOnDisk && (await store.forgetIfGone(name))) found.gone += 1;
    }
    await nextTurn();
  }

  async #moveOld(): Promise<void> {
    const { store, disk } = this.#dependencies;
    const { folder } = store.layout;
    for (const outer of await oldFolders(disk, folder)) {
      for (const inner of await oldFolders(disk, outer)) {
        for (const { name: hash } of await disk.list(inner)) {
          if (this.#stopped) return;
          if (!isHash('sha256', hash)) continue;
          const name = { function: 'sha256', hash } as const;
          await store.moveIn(name, join(inner, hash));
        }
        await disk.removeFolder(inner);
      }
      await disk.removeFolder(outer);
    }
  }
}

async function oldFolders(disk: Disk, folder: string): Promise<readonly string[]> {
  const entries = await disk.list(folder);
  const old = entries.filter((entry) => entry.isDirectory() && /^[0-9a-f]{2}$/.test(entry.name));
  return old.map((entry) => join(folder, entry.name));
}
