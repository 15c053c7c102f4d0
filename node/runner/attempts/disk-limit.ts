import { constants, lstatSync, readdirSync, readlinkSync, unlinkSync } from 'node:fs';
import type { Room } from '../../platform/fs/disk-room.ts';
import type { ResourceUser } from './resource-users.ts';

/** A measurement ends after this time, with what it has found. */
const MEASURE_MS = 30_000;
/** Others may free as much of the file system as jobs fill, so the folders are also measured this often. */
const INTERVAL_MS = 5_000;
/** Those measurements take at most this part of the time. */
const TIME_PART = 0.02;
/** The times of files lag by up to one tick of the kernel. */
const FILE_CLOCK_MS = 20;

export interface DiskLimitDependencies {
  /** Of the file system that holds a folder. @throws a system error */
  readonly room: (folder: string) => Room;
  /** As the function `diskUsage`. */
  readonly usage: (folder: string, deadline: number) => Promise<number>;
}

export interface DiskLimitOptions {
  readonly bytes: number;
  readonly dataDir: string;
  /** Other folders in which jobs write. What they gain counts too. */
  readonly scratch: readonly string[];
}

/**
 * The room below a limit that the file system does not show, such as the ephemeral storage of a Pod. Reading all folders
 * is slow, so between two measurements it assumes that all space which the file system loses was used here.
 */
export class DiskLimit {
  readonly #dependencies: DiskLimitDependencies;
  readonly #options: DiskLimitOptions;
  readonly #scratch: readonly string[];
  /** What came with the image. */
  #scratchAtStart = Infinity;
  #used = 0;
  #lostSince = 0;
  #lastFree = 0;
  #dueAt = 0;

  constructor(dependencies: DiskLimitDependencies, options: DiskLimitOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
    // An overlay has a device of its own, but the size of the file system below it.
    const sizeOf = (folder: string) => orNull(() => dependencies.room(folder).total);
    const { dataDir, scratch } = options;
    this.#scratch = scratch.filter((one) => !`${dataDir}/`.startsWith(`${one}/`) && sizeOf(one) === sizeOf(dataDir));
  }

  /** As last measured. */
  get room(): Room {
    return { free: this.#options.bytes - this.#used, total: this.#options.bytes };
  }

  /** Called several times per second. Measures if that is due, or if less than the margin may be left. */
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
   * The files in the other folders that are newer than a job and that it is writing. Isolated jobs have none, so that no
   * job can make this process remove what it could not remove itself.
   */
  filesOutside(user: ResourceUser): { readonly bytes: number; remove(): void } {
    const since = Date.now() - (performance.now() - user.startedAt);
    const written = new Set(user.isPlain ? user.pids().flatMap(writtenFiles) : []);
    const files = [...written].flatMap((path) => {
      const stats = this.#scratch.some((one) => path.startsWith(`${one}/`)) ? orNull(() => lstatSync(path)) : null;
      return stats?.isFile() && stats.birthtimeMs >= since - FILE_CLOCK_MS ? [{ path, bytes: stats.blocks * 512 }] : [];
    });
    return {
      bytes: files.reduce((sum, { bytes }) => sum + bytes, 0),
      remove: () => files.forEach(({ path }) => orNull(() => unlinkSync(path))),
    };
  }
}

/** The mode of a link in this folder shows how the file was opened. */
function writtenFiles(pid: number): readonly string[] {
  const links = (orNull(() => readdirSync(`/proc/${pid}/fd`)) ?? []).map((fd) => `/proc/${pid}/fd/${fd}`);
  return links.flatMap(
    (link) => orNull(() => (lstatSync(link).mode & constants.S_IWUSR ? readlinkSync(link) : null)) ?? [],
  );
}

/** Processes and files may vanish at any time. */
function orNull<Value>(call: () => Value): Value | null {
  try {
    return call();
  } catch {
    return null;
  }
}
