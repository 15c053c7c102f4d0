import type { Index } from '../../../raft/index.ts';
import type { Database } from '../../platform/fs/database.ts';
import { blockKey } from './log-layout.ts';

/**
 * Removes blocks before the start of the log in the background. Nothing reads them, and after a crash the next start
 * continues.
 */
export interface Purge {
  remove(blocks: readonly PurgedBlock[]): void;
  /** Returns the first index of the oldest block that may still be on disk, or null if there is none. */
  oldest(): Index | null;
  /** Stops after the current step. */
  stop(): Promise<void>;
}

export interface PurgedBlock {
  readonly first: Index;
  readonly bytes: number;
}

/** The number of deletions in one batch, limited so that a write of the log never waits long for them. */
const STEP_BLOCKS = 512;
/**
 * After this many deletions the range is compacted, because tombstones slow down a seek: 277 ms were measured for
 * 900,000. Fewer are left to LevelDB.
 */
const COMPACT_BLOCKS = 4096;
const COMPACT_BYTES = 16 * 1024 * 1024;

export function createPurge(database: Database<Uint8Array>, onError: (error: unknown) => void): Purge {
  const queue: PurgedBlock[] = [];
  let running: Promise<void> | null = null;
  let state: 'open' | 'stopping' = 'open';
  let removed = { from: 0, to: 0, blocks: 0, bytes: 0 };

  async function run(): Promise<void> {
    try {
      while (queue.length > 0 && state === 'open') await step();
    } catch (error) {
      state = 'stopping';
      onError(error);
    }
    running = null;
  }

  async function step(): Promise<void> {
    const blocks = queue.slice(0, STEP_BLOCKS);
    await database.batch(blocks.map(({ first }) => ({ type: 'del', key: blockKey(first) })));
    queue.splice(0, blocks.length);
    for (const { first, bytes } of blocks) {
      if (removed.blocks === 0) removed.from = first;
      removed = { ...removed, to: first + 1, blocks: removed.blocks + 1, bytes: removed.bytes + bytes };
    }
    if (removed.blocks < COMPACT_BLOCKS && removed.bytes < COMPACT_BYTES) return;
    const { from, to } = removed;
    removed = { from: 0, to: 0, blocks: 0, bytes: 0 };
    await database.compactRange(blockKey(from), blockKey(to));
  }

  return {
    remove(blocks) {
      if (blocks.length === 0 || state !== 'open') return;
      for (const block of blocks) queue.push(block);
      running ??= run();
    },
    oldest: () => queue[0]?.first ?? null,
    async stop() {
      state = 'stopping';
      await running;
    },
  };
}
