import { Fault } from '../../../src/base/errors.ts';
import { NO_PROJECT } from '../../../src/base/shares.ts';
import { topLevelOf } from '../../../src/projects/project-settings.ts';
import type { Disk } from './disk.ts';
import type { BlobLimits } from './limits.ts';
import { Semaphore } from '../../../src/async/semaphore.ts';

export interface SpaceDependencies {
  readonly disk: Disk;
  readonly folder: string;
  /** Returns the total size of the blobs on this node. */
  readonly used: () => number;
  /** Evicts blobs if possible, and returns the number of bytes freed. */
  readonly evict: (shortage: Shortage) => Promise<number>;
  /**
   * Checks that the uploads of a top-level project may occupy this fraction of the space.
   * @throws Rejection `storageFull`
   */
  readonly expectShare: (project: string, part: number) => Promise<void>;
}

/** Space that is missing. */
export interface Shortage {
  /** The number of bytes that should be freed. */
  readonly bytes: number;
  /** The number of bytes that are needed now. */
  readonly least: number;
  /** Whether the disk itself lacks the room, as opposed to the capacity for blobs. */
  readonly isOnDisk?: boolean;
}

export interface ReserveOptions {
  /**
   * The number of bytes that are new on the disk: 0 for a file that it already holds under another name. Default: all.
   */
  readonly newOnDisk?: number;
  readonly project?: string | undefined;
  /**
   * The end of the blob's retention. If it is null or absent, the reservation counts among the project's unfinished
   * uploads, because a client can hold it for any time.
   */
  readonly keepUntil?: number | null;
}

export interface SpaceOptions {
  /** Space that the blobs of this node may use. */
  readonly capacityBytes: number;
  readonly limits: BlobLimits;
}

/** Space that is reserved for a blob while it is written. */
export interface SpaceReservation {
  /**
   * Grows the reservation to this size. Call it before each write, because others may fill the disk meanwhile.
   * @throws Fault `diskFull`
   */
  growTo(bytes: number): Promise<void>;
  /** Reports bytes that are now on the disk, so that they no longer count as space that must stay free for the blob. */
  wrote(bytes: number): void;
  /** Releases all but these bytes. */
  shrinkTo(bytes: number): void;
  release(): void;
}

/** Uploads of one project up to this fraction of the space are accepted without measuring what else it keeps. */
const SMALL_UPLOADS_PART = 1 / 16;
/** An upload of a project reserves at most this fraction of its size in advance. */
const UPLOAD_STEP_PART = 1 / 8;
/**
 * The maximum number of evictions for one shortage on the disk. Others write to the disk during an eviction, so one may
 * not be enough. But some file systems keep deleted files in snapshots, and unlimited evictions would then empty the
 * store for nothing.
 */
const DISK_EVICTIONS = 4;

/** Enforces the capacity for blobs and keeps space on the disk free for the consensus log. */
export class Space {
  readonly #dependencies: SpaceDependencies;
  readonly #options: SpaceOptions;
  readonly #lock = new Semaphore(1);
  #bytes: number | null = null;
  #reserved = 0;
  /** The bytes of unfinished uploads, by top-level project. */
  readonly #uploading = new Map<string, number>();
  /** The number of reserved bytes that the disk still counts as free. */
  #unwritten = 0;

  constructor(dependencies: SpaceDependencies, options: SpaceOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /** The maximum total size of this node's blobs: their capacity, or the size of the disk if that is smaller. */
  get bytes(): number {
    const { disk, folder } = this.#dependencies;
    return (this.#bytes ??= Math.min(this.#options.capacityBytes, disk.roomNow(folder).total));
  }

  /** Whether a new blob would fit into the capacity only after an eviction. */
  get isFull(): boolean {
    return this.#missing(this.#options.limits.spaceStepBytes) > 0;
  }

  /** Whether the capacity or the disk has hardly more room than an eviction leaves. */
  get isNearlyFull(): boolean {
    const { spaceStepBytes, evictedPart } = this.#options.limits;
    return !this.#hasRoom(Math.max(spaceStepBytes, 2 * evictedPart * this.bytes));
  }

  /**
   * Reserves space for a blob, and evicts other blobs if necessary.
   * @param bytes the expected size, or 0 when it is not known
   * @throws Fault `diskFull`; Rejection `storageFull`
   */
  async reserve(bytes: number, options: ReserveOptions = {}): Promise<SpaceReservation> {
    const { newOnDisk = bytes, project = null, keepUntil = null } = options;
    const uploader = keepUntil !== null || project === null || project === NO_PROJECT ? null : topLevelOf(project);
    let held = 0;
    let unwritten = 0;
    const wrote = (written: number): void => {
      const fewer = Math.min(written, unwritten);
      this.#unwritten -= fewer;
      unwritten -= fewer;
    };
    const acquire = async (more: number, moreOnDisk = more): Promise<void> => {
      await this.#acquireFor(uploader, more, async () => {
        await this.#expectDisk(() => (moreOnDisk > 0 ? moreOnDisk + this.#unwritten : 0));
        await this.#makeRoom(more);
        this.#reserved += more;
        held += more;
        this.#unwritten += moreOnDisk;
        unwritten += moreOnDisk;
      });
    };
    const shrinkTo = (kept: number): void => {
      const surplus = Math.max(held - kept, 0);
      this.#reserved -= surplus;
      held -= surplus;
      if (uploader !== null) this.#countUpload(uploader, -surplus);
      wrote(surplus);
    };
    if (bytes > 0) await acquire(bytes, newOnDisk);
    return {
      growTo: async (wanted) => {
        if (wanted <= held) {
          if (this.#missingOnDisk(0).missing > 0) await this.#lock.run(() => this.#expectDisk(() => 0));
          return;
        }
        const { spaceStepBytes } = this.#options.limits;
        const step = uploader === null ? spaceStepBytes : Math.min(spaceStepBytes, Math.floor(held * UPLOAD_STEP_PART));
        // Only the required bytes are reserved when a whole step does not fit, so that no blob is refused or evicted
        // for the rest of a step.
        await acquire(Math.max(wanted - held, this.#hasRoom(step) ? step : 0));
      },
      wrote,
      shrinkTo,
      release: () => shrinkTo(0),
    };
  }

  /**
   * Evicts blobs if the disk has no room for this many bytes.
   * @throws Fault `diskFull`
   */
  async expectDisk(bytes: number): Promise<void> {
    await this.#lock.run(() => this.#expectDisk(() => bytes + this.#unwritten));
  }

  /** Runs `acquire` with the lock, if the bytes are within the share of the project that uploads them. */
  async #acquireFor(uploader: string | null, bytes: number, acquire: () => Promise<void>): Promise<void> {
    if (uploader === null) return await this.#lock.run(acquire);
    const part = this.#countUpload(uploader, bytes) / this.bytes;
    try {
      if (part > SMALL_UPLOADS_PART) await this.#dependencies.expectShare(uploader, part);
      await this.#lock.run(acquire);
    } catch (error) {
      this.#countUpload(uploader, -bytes);
      throw error;
    }
  }

  /** Adds `bytes` to the project's unfinished uploads, and returns their new total. */
  #countUpload(project: string, bytes: number): number {
    const sum = (this.#uploading.get(project) ?? 0) + bytes;
    if (sum === 0) this.#uploading.delete(project);
    else this.#uploading.set(project, sum);
    return sum;
  }

  async #makeRoom(bytes: number): Promise<void> {
    const { evict } = this.#dependencies;
    const { capacityBytes, limits } = this.#options;
    const step = Math.min(Math.floor(capacityBytes * limits.evictedPart), limits.evictedBytes);
    // One eviction may not be enough: a blob that is written meanwhile counts twice until its reservation is released.
    for (let missing = this.#missing(bytes); missing > 0 && bytes <= capacityBytes; missing = this.#missing(bytes)) {
      if ((await evict({ bytes: Math.max(missing, step), least: missing })) === 0) break;
    }
    if (this.#missing(bytes) <= 0) return;
    throw new Fault(
      'diskFull',
      `the blobs of this node are limited to ${capacityBytes} bytes (--blob-space), and there is no room for ${bytes} more: the stored blobs are needed or have no other copy; see quorate storage show`,
    );
  }

  /** Returns whether the bytes fit without an eviction. */
  #hasRoom(bytes: number): boolean {
    return this.#missing(bytes) <= 0 && this.#missingOnDisk(bytes + this.#unwritten).missing <= 0;
  }

  #missing(bytes: number): number {
    return this.#dependencies.used() + this.#reserved + bytes - this.#options.capacityBytes;
  }

  /**
   * Evicts blobs until the disk has room for the needed bytes, or throws Fault `diskFull`.
   * @param needed called again after an eviction, because other blobs are written meanwhile
   */
  async #expectDisk(needed: () => number): Promise<void> {
    const { evict } = this.#dependencies;
    let room = this.#missingOnDisk(needed());
    for (let round = 0; room.missing > 0 && round < DISK_EVICTIONS; round += 1) {
      const bytes = room.missing + (round === 0 ? 0 : this.#options.limits.diskMarginBytes);
      const freed = await evict({ bytes, least: room.missing, isOnDisk: true });
      room = this.#missingOnDisk(needed());
      if (freed === 0) break;
    }
    if (room.missing <= 0) return;
    throw new Fault(
      'diskFull',
      `the disk is full: it has ${room.free} bytes left, some of which are reserved for the log`,
      { causedBy: 'machine' },
    );
  }

  #missingOnDisk(bytes: number): { readonly missing: number; readonly free: number } {
    const { disk, folder } = this.#dependencies;
    const room = disk.roomNow(folder);
    return { missing: bytes + reservedDiskBytes(room, this.#options.limits) - room.free, free: room.free };
  }
}

/**
 * Returns the number of bytes that must stay free on a disk, because a node stops when it cannot write its consensus
 * log.
 */
export function reservedDiskBytes(
  { total }: { readonly total: number },
  limits: Pick<BlobLimits, 'reservedBytes' | 'reservedPart'>,
): number {
  return Math.min(limits.reservedBytes, total * limits.reservedPart);
}
