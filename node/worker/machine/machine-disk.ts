import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { JobTreeStore } from '../../blobs/index.ts';
import { AMPLE_FREE_SPACE, type DiskRoom, diskUsage, roomNow, shareInBytes } from '../../platform/fs/disk-room.ts';

/** Content that a machine keeps only to make later jobs faster. */
export interface IdleContent {
  /** Removes its least useful parts until this many bytes of the disk are free, or none is left. */
  giveWay(freeBytes: number): Promise<void>;
}

export interface MachineDiskDependencies {
  /** @throws a system error */
  readonly room: () => DiskRoom;
  /**
   * Returns the free and total number of inodes.
   * @throws a system error
   */
  readonly inodes?: () => DiskRoom;
  /** Waits until `room` counts what was deleted as free. It never rejects. */
  readonly settle?: () => Promise<void>;
  /** Returns the kinds of idle content in the order in which they give way. */
  readonly idle: () => readonly IdleContent[];
  readonly logger: Logger;
}

/** How often the free space is checked while jobs may be filling the disk. */
export const DISK_WATCH_MS = 1_000;
/** The inodes that should be free. Small files can use up the inodes of a disk that has much free space. */
const AMPLE_INODES = { part: AMPLE_FREE_SPACE.part, max: 32_768 };
/** How long the removal of ended attempts is awaited. One that has failed never ends. */
const REMOVAL_WAIT_MS = 5_000;
const REMOVAL_POLL_MS = 100;
/** Making room may remove cached files on which a write has counted, so it can lack room a second time. */
const WRITE_TRIES = 3;
/** The folders of the data folder that have idle content, those with few and large files first. */
const IDLE_FOLDERS = ['images', 'caches', 'inputs', 'inputs-kept'];
/** How long a start measures idle content. What it has not found by then counts as used. */
const MEASURE_MS = 1_000;

/**
 * Makes room on the disk of the data folder. Whatever needs space asks here, so that no job lacks it while idle content
 * of any kind is left. Each kind also has limits of its own.
 */
export class MachineDisk {
  readonly #dependencies: MachineDiskDependencies;
  readonly #oneAtATime = new Semaphore(1);
  /** The bytes that each running attempt has requested, by its name. */
  readonly #reserved = new Map<string, number>();
  #isWatching = false;

  constructor(dependencies: MachineDiskDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Reserves space for an attempt until `release`. It is unknown how much the other attempts have written, so their
   * reservations count in full.
   * @returns null if the space is free already, and otherwise a promise that never rejects
   */
  reserve(attempt: string, bytes: number): Promise<void> | null {
    if (bytes === 0) return null;
    this.#reserved.set(attempt, bytes);
    const all = this.#reserved.values().reduce((sum, one) => sum + one);
    const room = this.#roomOrNull();
    const lacking = room === null ? 0 : all + shareInBytes(room.total, AMPLE_FREE_SPACE) - room.free;
    return lacking > 0 ? this.#free(lacking) : null;
  }

  release(attempt: string): void {
    this.#reserved.delete(attempt);
  }

  /** Runs a write that says how much free space it needs, and runs it again after making room. */
  async withRoom<Result>(write: () => Promise<Result>): Promise<Result> {
    for (let tries = 1; ; tries += 1) {
      try {
        return await write();
      } catch (error) {
        const needed = error instanceof Fault ? error.neededBytes : null;
        const room = this.#roomOrNull();
        // Nothing is removed for a write that would not fit on the empty disk.
        if (needed === null || room === null || needed > room.total || tries === WRITE_TRIES) throw error;
        // Another caller may have freed the space, so the write is repeated even if this call frees nothing.
        await this.#free(needed + shareInBytes(room.total, AMPLE_FREE_SPACE) - room.free);
      }
    }
  }

  /**
   * Makes room for a write of the blob store, and returns the number of bytes freed. Never rejects.
   * @param diskBytes the size of the store's disk, which may be another one
   */
  async freeForStore(bytes: number, diskBytes: number): Promise<number> {
    const before = this.#roomOrNull();
    if (before?.total !== diskBytes) return 0;
    const gained = (): number => Math.max(0, (this.#roomOrNull()?.free ?? 0) - before.free);
    await this.#free(bytes);
    // The store evicts blobs for whatever still seems to be lacking.
    if (gained() < bytes) await this.#dependencies.settle?.();
    return gained();
  }

  /** Removes all idle content, for a write of unknown size that has failed. */
  freeAll(): Promise<void> {
    return this.#free(Infinity);
  }

  /** Makes room for running jobs, which may write more than they have requested. Never rejects. */
  async watch(): Promise<void> {
    const room = this.#roomOrNull();
    const lacking = room === null ? 0 : shareInBytes(room.total, AMPLE_FREE_SPACE) - room.free;
    if (this.#isWatching) return;
    this.#isWatching = true;
    if (lacking > 0) await this.#free(lacking);
    if (this.#lacksInodes()) await this.#free(Infinity, () => !this.#lacksInodes());
    this.#isWatching = false;
  }

  /**
   * Tries to free this many bytes.
   * @param isEnough can end the removal before the next kind of content
   */
  async #free(bytes: number, isEnough = (): boolean => false): Promise<void> {
    const { idle, logger } = this.#dependencies;
    const freeNow = (): number => this.#roomOrNull()?.free ?? 0;
    const before = freeNow();
    await this.#oneAtATime.run(async () => {
      for (const content of idle()) {
        if (freeNow() >= before + bytes || isEnough()) return;
        await content.giveWay(before + bytes).catch((err: unknown) => logger.warn({ err }, 'no room could be made'));
      }
    });
  }

  #lacksInodes(): boolean {
    try {
      // A file system without a fixed number of inodes reports a total of 0.
      const { free = 0, total = 0 } = this.#dependencies.inodes?.() ?? {};
      return free < Math.min(total * AMPLE_INODES.part, AMPLE_INODES.max);
    } catch {
      // A disk that cannot be measured fails the next write, which reports it.
      return false;
    }
  }

  #roomOrNull(): DiskRoom | null {
    try {
      return this.#dependencies.room();
    } catch {
      // A disk that cannot be measured fails the next write, which reports it.
      return null;
    }
  }
}

/**
 * Returns the space that jobs can get on a machine that is starting: the free space, and that of idle content.
 * @throws a system error
 */
export async function usableBytes(dataDir: string, room: (folder: string) => DiskRoom = roomNow): Promise<number> {
  const deadline = performance.now() + MEASURE_MS;
  const { free, total } = room(dataDir);
  let bytes = free;
  for (const folder of IDLE_FOLDERS.map((name) => join(dataDir, name)))
    if (existsSync(folder) && room(folder).total === total) bytes += await diskUsage(folder, deadline);
  return Math.min(Math.floor(bytes), total);
}

/**
 * Returns the folders of ended attempts as idle content. The runner process is removing them anyway, so this only waits.
 * @param removed the folder to which the runner process moves them
 */
export function endedAttempts(removed: string, room: () => DiskRoom): IdleContent {
  const isRemoving = (): boolean => existsSync(removed) && readdirSync(removed).length > 0;
  return {
    async giveWay(freeBytes) {
      const giveUpAt = performance.now() + REMOVAL_WAIT_MS;
      // The first pause lets the runner process learn of the attempts that have just ended.
      do await sleep(REMOVAL_POLL_MS);
      while (room().free < freeBytes && isRemoving() && performance.now() < giveUpAt);
    },
  };
}

/** Returns a store whose writes of inputs, caches and image layers make room when they lack it. */
export function makingRoom(trees: JobTreeStore, disk: Pick<MachineDisk, 'withRoom'>): JobTreeStore {
  return {
    materialise: (...request) => disk.withRoom(() => trees.materialise(...request)),
    lendInputs: (...request) => disk.withRoom(() => trees.lendInputs(...request)),
    dateInputs: (folder, caches) => trees.dateInputs(folder, caches),
    takeBackInputs: (loan, returned) => trees.takeBackInputs(loan, returned),
    detachFolders: (overlay, paths) => trees.detachFolders(overlay, paths),
    keep: (places) => trees.keep(places),
    giveWay: (freeBytes) => trees.giveWay(freeBytes),
    checkDisk: (removable) => trees.checkDisk(removable),
  };
}
