import { constants, lstatSync, readdirSync, readlinkSync, unlinkSync } from 'node:fs';
import type { DiskRoom } from '../../platform/fs/disk-room.ts';
import type { ResourceUser } from './resource-users.ts';

/** A measurement ends after this time, with what it has found. */
const MEASURE_MS = 30_000;
/**
 * The interval of regular measurements. Watching the free space is not enough, because other programs may free as much
 * space as jobs fill.
 */
const INTERVAL_MS = 5_000;
/** The largest fraction of the time that regular measurements may take. */
const TIME_PART = 0.02;
/** The times of files lag by up to one tick of the kernel. */
const FILE_CLOCK_MS = 20;
/** The unit of `Stats.blocks`. */
const BLOCK_BYTES = 512;

export interface DiskLimitDependencies {
  /**
   * Returns the free and total space of the file system that holds a folder.
   * @throws a system error
   */
  readonly room: (folder: string) => DiskRoom;
  /** Returns the number of bytes that a folder uses. See `diskUsage`. */
  readonly usage: (folder: string, deadline: number) => Promise<number>;
}

export interface DiskLimitOptions {
  readonly bytes: number;
  readonly dataDir: string;
  /** Other folders in which jobs write. Their growth also counts towards the limit. */
  readonly scratch: readonly string[];
}

/**
 * Tracks the space left under a limit that the file system does not show, such as the ephemeral storage of a Pod.
 * Reading all folders is slow, so between measurements any drop in free space is assumed to count towards the limit.
 */
export class DiskLimit {
  readonly #dependencies: DiskLimitDependencies;
  readonly #options: DiskLimitOptions;
  readonly #scratch: readonly string[];
  /** The number of bytes in the scratch folders that came with the image. */
  #scratchAtStart = Infinity;
  #used = 0;
  #lostSince = 0;
  #lastFree = 0;
  #dueAt = 0;

  constructor(dependencies: DiskLimitDependencies, options: DiskLimitOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
    // File systems are compared by size, because an overlay has its own device number but the size of the one below.
    const sizeOf = (folder: string) => orNull(() => dependencies.room(folder).total);
    const { dataDir, scratch } = options;
    this.#scratch = scratch.filter((one) => !`${dataDir}/`.startsWith(`${one}/`) && sizeOf(one) === sizeOf(dataDir));
  }

  /** The room below the limit at the last measurement. */
  get room(): DiskRoom {
    return { free: this.#options.bytes - this.#used, total: this.#options.bytes };
  }

  /**
   * Measures the folders if that is due, or if less than the margin may be left. It is called several times per second.
   */
  async follow(marginBytes: number): Promise<void> {
    const { room, usage } = this.#dependencies;
    const { dataDir } = this.#options;
    const free = orNull(() => room(dataDir).free) ?? this.#lastFree;
    this.#lostSince += Math.max(0, this.#lastFree - free);
    this.#lastFree = free;
    const began = performance.now();
    if (began < this.#dueAt && this.room.free - this.#lostSince >= marginBytes) return;
    const folders = [dataDir, ...this.#scratch];
    const [own = 0, ...others] = await Promise.all(folders.map((folder) => usage(folder, began + MEASURE_MS)));
    const scratch = others.reduce((sum, bytes) => sum + bytes, 0);
    this.#scratchAtStart = Math.min(this.#scratchAtStart, scratch);
    this.#used = own + scratch - this.#scratchAtStart;
    this.#lostSince = 0;
    this.#dueAt = began + Math.max(INTERVAL_MS, (performance.now() - began) / TIME_PART);
  }

  /**
   * Finds the files in the scratch folders that a job is writing and that are newer than the job. It finds none for an
   * isolated job, so that no job can make this process remove what the job could not remove itself.
   */
  filesOutside(user: ResourceUser): { readonly bytes: number; remove(): void } {
    const since = Date.now() - (performance.now() - user.startedAt);
    const written = new Set(user.isPlain ? user.pids().flatMap(writtenFiles) : []);
    const files = [...written].flatMap((path) => {
      const stats = this.#scratch.some((one) => path.startsWith(`${one}/`)) ? orNull(() => lstatSync(path)) : null;
      if (!stats?.isFile()) return [];
      const isNewerThanJob = stats.birthtimeMs >= since - FILE_CLOCK_MS;
      return isNewerThanJob ? [{ path, bytes: stats.blocks * BLOCK_BYTES }] : [];
    });
    return {
      bytes: files.reduce((sum, { bytes }) => sum + bytes, 0),
      remove: () => files.forEach(({ path }) => orNull(() => unlinkSync(path))),
    };
  }
}

/**
 * Returns the paths that a process has open for writing. The mode of a link in /proc/PID/fd shows how the file was
 * opened.
 */
function writtenFiles(pid: number): readonly string[] {
  const links = (orNull(() => readdirSync(`/proc/${pid}/fd`)) ?? []).map((fd) => `/proc/${pid}/fd/${fd}`);
  return links.flatMap(
    (link) => orNull(() => (lstatSync(link).mode & constants.S_IWUSR ? readlinkSync(link) : null)) ?? [],
  );
}

/** Returns the result of the call, or null if it throws. */
function orNull<Value>(call: () => Value): Value | null {
  try {
    return call();
  } catch {
    // Processes and files may vanish at any time.
    return null;
  }
}
