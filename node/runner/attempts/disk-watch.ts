import type { Logger } from 'pino';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import { type DiskShare, isFreeBelow, type Room } from '../../platform/fs/disk-room.ts';

/** The largest folders need not be read completely: what was found by then is enough to compare them. */
const MEASURE_MS = 2_000;
/** Removing large files takes time, during which no other job is ended. */
const PAUSE_MS = 2_000;
const MIB = 1024 * 1024;

/** A running attempt that uses the disk. */
export interface DiskUser {
  readonly key: AttemptKey;
  readonly folder: string;
  /** The disk space that its job requested, in bytes. */
  readonly requested: number;
}

export interface DiskWatchOptions {
  /** Jobs are ended while less than this is free. */
  readonly low: DiskShare;
  /** A job that exceeds its request by less is not ended, because that would free too little. */
  readonly excessBytes: number;
}

export interface DiskWatchDependencies {
  readonly logger: Logger;
  readonly room: () => Room;
  readonly users: () => readonly DiskUser[];
  /** As the function `diskUsage`. */
  readonly usage: (folder: string, deadline: number) => Promise<number>;
  readonly end: (key: AttemptKey, reason: string) => void;
}

/**
 * Ends jobs that fill the disk, because the node cannot write its log on a full one: first the job that exceeds the disk
 * space it requested by the most.
 */
export class DiskWatch {
  readonly #dependencies: DiskWatchDependencies;
  readonly #options: DiskWatchOptions;
  #measuring = false;
  #pausedUntil = 0;

  constructor(dependencies: DiskWatchDependencies, options: DiskWatchOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  get isLow(): boolean {
    try {
      return isFreeBelow(this.#dependencies.room(), this.#options.low);
    } catch (err) {
      this.#dependencies.logger.debug({ err }, 'the free disk space could not be determined');
      return false;
    }
  }

  /** Called several times per second. Resolves when the jobs were compared, if the disk is nearly full. */
  async look(now: number): Promise<void> {
    if (this.#measuring || now < this.#pausedUntil || !this.isLow) return;
    this.#measuring = true;
    try {
      const worst = await this.#findWorst(now + MEASURE_MS);
      if (worst === null || !this.isLow) return;
      this.#pausedUntil = performance.now() + PAUSE_MS;
      const { key, used, requested } = worst;
      this.#dependencies.logger.warn(
        { ...key, used, requested },
        'the disk is nearly full; killing the job that is filling it',
      );
      this.#dependencies.end(
        key,
        `the disk of this machine was nearly full, and the job used ${inMiB(used)} of it; it requested ${inMiB(requested)}`,
      );
    } finally {
      this.#measuring = false;
    }
  }

  async #findWorst(deadline: number): Promise<(DiskUser & { readonly used: number }) | null> {
    const { users: find, usage } = this.#dependencies;
    const users = await Promise.all(
      find().map(async (user) => ({ ...user, used: await usage(user.folder, deadline) })),
    );
    const excess = ({ used, requested }: { readonly used: number; readonly requested: number }) => used - requested;
    const [worst] = users.toSorted((a, b) => excess(b) - excess(a));
    return worst === undefined || excess(worst) < this.#options.excessBytes ? null : worst;
  }
}

function inMiB(bytes: number): string {
  return `${Math.ceil(bytes / MIB)} MiB`;
}
