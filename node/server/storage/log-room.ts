import { randomBytes } from 'node:crypto';
import { rmSync, statSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { sleep } from '../../../src/async/sleep.ts';
import { errorCode } from '../../../src/base/errors.ts';
import { type DiskShare, isFreeBelow, type DiskRoom } from '../../platform/fs/disk-room.ts';
import type { NodeWarnings } from '../../platform/node-warnings.ts';

const MIB = 1024 * 1024;
/** Free space that the databases of the log and the state may need for a write and the compaction that it causes. */
const NEEDED: DiskShare = { part: 0.01, bytes: 32 * MIB };
const RESERVED: DiskShare = { part: 0.02, bytes: 64 * MIB };
/**
 * The reserve file is written only while at least this much is free. This is above the threshold at which the runner
 * process ends jobs for lack of space.
 */
const AMPLE: DiskShare = { part: 0.05, bytes: 512 * MIB };
/** How long a write waits for space. Within this time, a job that fills the disk is ended and its files are removed. */
const WAIT_MS = 5_000;
const POLL_MS = 20;
/** How often the reserve is checked. It is also the delay after a start, so that short-lived nodes do not write one. */
const RESERVE_EVERY_MS = 30_000;

/** Resolves when a write to the log or the state may begin. */
export type EnsureRoom = () => Promise<void>;

/** An `EnsureRoom` that never waits for disk space. */
export const ANY_ROOM: EnsureRoom = async () => {};

export interface LogRoomDependencies {
  readonly logger: Logger;
  readonly warnings: Pick<NodeWarnings, 'set'>;
  /**
   * Returns the total and free space of the disk.
   * @throws a system error, for example when the folder does not exist yet
   */
  readonly room: () => DiskRoom;
}

export interface LogRoomOptions {
  readonly dataDir: string;
  readonly waitMs?: number;
}

/**
 * Keeps disk space for the log and the state, because a node exits when it cannot write them. A file in the data folder
 * reserves the space. The file is removed only if the disk is still full after the jobs that fill it have had time to
 * be ended.
 */
export class LogRoom {
  readonly #dependencies: LogRoomDependencies;
  readonly #path: string;
  readonly #waitMs: number;
  #waiting: Promise<void> | null = null;
  /** Whether waiting did not help. Writes are then tried without waiting until there is room again. */
  #gaveUp = false;
  #timer: NodeJS.Timeout | null = null;
  #making: Promise<void> | null = null;

  constructor(dependencies: LogRoomDependencies, { dataDir, waitMs = WAIT_MS }: LogRoomOptions) {
    this.#dependencies = dependencies;
    this.#path = join(dataDir, 'reserve');
    this.#waitMs = waitMs;
  }

  /**
   * Makes room before the data folder is opened, which needs space too.
   * @param removeUnneeded frees what it can
   */
  async prepareStart(removeUnneeded: () => Promise<void>): Promise<void> {
    if (!this.#isBelow(NEEDED)) return;
    await removeUnneeded();
    if (this.#isBelow(NEEDED)) this.#release();
  }

  /** Starts a timer that writes the reserve file whenever it is missing. */
  keepReserve(): void {
    this.#timer = setInterval(() => {
      this.#making ??= this.makeReserve().finally(() => (this.#making = null));
    }, RESERVE_EVERY_MS);
    this.#timer.unref();
  }

  readonly ensure: EnsureRoom = async () => {
    if (!this.#isBelow(NEEDED)) {
      this.#gaveUp = false;
      return;
    }
    if (this.#gaveUp) return;
    this.#waiting ??= this.#wait().finally(() => (this.#waiting = null));
    await this.#waiting;
  };

  /** Writes the file if it is missing or incomplete, and the disk has ample space. Never rejects. */
  async makeReserve(): Promise<void> {
    const { warnings, room } = this.#dependencies;
    const warn = (reason: string) =>
      warnings.set(
        'noLogReserve',
        `no disk space is reserved for the log, so the node stops if its disk fills up: ${reason}`,
      );
    try {
      const bytes = Math.floor(Math.min(room().total * RESERVED.part, RESERVED.bytes));
      if (statSync(this.#path, { throwIfNoEntry: false })?.size === bytes) return;
      if (this.#isBelow(AMPLE)) return warn('too little is free');
      const file = await open(this.#path, 'w', 0o600);
      try {
        // The bytes are random, because some file systems store no blocks for zeros.
        const chunk = randomBytes(Math.min(bytes, MIB));
        for (let at = 0; at < bytes; at += chunk.length) await file.write(chunk, 0, Math.min(chunk.length, bytes - at));
      } finally {
        await file.close();
      }
      warnings.set('noLogReserve', null);
    } catch (error) {
      warn(errorCode(error) ?? String(error));
      // The warning already reports the failure, and the next try rewrites an incomplete file.
      await rm(this.#path, { force: true }).catch(() => {});
    }
  }

  async close(): Promise<void> {
    if (this.#timer !== null) clearInterval(this.#timer);
    await this.#making;
  }

  async #wait(): Promise<void> {
    this.#dependencies.logger.warn('the disk is full; the log waits until the jobs that fill it are terminated');
    for (const deadline = performance.now() + this.#waitMs; performance.now() < deadline; await sleep(POLL_MS)) {
      if (!this.#isBelow(NEEDED)) return;
    }
    this.#gaveUp = true;
    this.#release();
  }

  #release(): void {
    const { logger, room } = this.#dependencies;
    try {
      rmSync(this.#path, { force: true });
      const { free, total } = room();
      const missing = Math.ceil(Math.min(total * AMPLE.part, AMPLE.bytes) - free);
      logger.error(
        { free, missing },
        'the disk of the data folder is full; free the missing space, or this node will exit',
      );
    } catch (err) {
      logger.error({ err }, 'the disk space that is reserved for the log could not be freed');
    }
  }

  #isBelow(share: DiskShare): boolean {
    try {
      return isFreeBelow(this.#dependencies.room(), share);
    } catch {
      // The write that follows reports what is wrong with the disk.
      return false;
    }
  }
}
