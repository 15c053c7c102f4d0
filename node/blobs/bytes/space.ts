import { Fault } from '../../../src/base/errors.ts';
import type { Disk } from './disk.ts';
import type { BlobLimits } from './limits.ts';
import { Semaphore } from '../../../src/async/semaphore.ts';

export interface SpaceDependencies {
  readonly disk: Disk;
  readonly folder: string;
  /** Total bytes of the blobs on this node. */
  readonly used: () => number;
  /** Evicts blobs to free this many bytes if possible. @returns the number of bytes freed */
  readonly evict: (bytes: number) => Promise<number>;
}

export interface SpaceOptions {
  /** Space that the blobs of this node may use. */
  readonly capacityBytes: number;
  readonly limits: BlobLimits;
}

/** Space that is reserved for a blob while it is written. */
export interface Reservation {
  /** To be called before each write, because others may fill the disk meanwhile. @throws Fault `diskFull` */
  growTo(bytes: number): Promise<void>;
  /** These bytes are on the disk now, so they no longer count as space that must stay free for the blob. */
  wrote(bytes: number): void;
  /** Releases all but these bytes. */
  shrinkTo(bytes: number): void;
  release(): void;
}

/** Enforces the capacity for blobs and keeps space on the disk free for the consensus log. */
export class Space {
  readonly #dependencies: SpaceDependencies;
  readonly #options: SpaceOptions;
  readonly #lock = new Semaphore(1);
  #reserved = 0;
  /** Reserved bytes that the disk still counts as free. */
  #unwritten = 0;

  constructor(dependencies: SpaceDependencies, options: SpaceOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /** Whether a new blob would fit only after an eviction. */
  get isFull(): boolean {
    return this.#missing(this.#options.limits.spaceStepBytes) > 0;
  }

  /**
   * @param bytes the expected size, or 0 when it is not known
   * @param newOnDisk `0` for a file that the disk holds already, under another name
   * @throws Fault `diskFull`
   */
  async reserve(bytes: number, newOnDisk = bytes): Promise<Reservation> {
    let held = 0;
    let unwritten = 0;
    const wrote = (written: number): void => {
      const fewer = Math.min(written, unwritten);
      this.#unwritten -= fewer;
      unwritten -= fewer;
    };
    const take = async (more: number, moreOnDisk = more): Promise<void> => {
      await this.#lock.run(async () => {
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
      wrote(surplus);
    };
    if (bytes > 0) await take(bytes, newOnDisk);
    return {
      growTo: async (wanted) => {
        if (wanted <= held) {
          if (this.#missingOnDisk(0).missing > 0) await this.#lock.run(() => this.#expectDisk(() => 0));
          return;
        }
        const { spaceStepBytes } = this.#options.limits;
        // Only the required bytes are reserved when a whole step does not fit, so that no blob is refused or evicted
        // for the rest of a step.
        await take(Math.max(wanted - held, this.#hasRoom(spaceStepBytes) ? spaceStepBytes : 0));
      },
      wrote,
      shrinkTo,
      release: () => shrinkTo(0),
    };
  }

  /** Evicts blobs if the disk has no room for this many bytes. @throws Fault `diskFull` */
  async expectDisk(bytes: number): Promise<void> {
    await this.#lock.run(() => this.#expectDisk(() => bytes + this.#unwritten));
  }

  async #makeRoom(bytes: number): Promise<void> {
    const { evict } = this.#dependencies;
    const { capacityBytes, limits } = this.#options;
    const missing = this.#missing(bytes);
    if (missing <= 0) return;
    if (bytes <= capacityBytes) await evict(Math.max(missing, Math.floor(capacityBytes * limits.evictedPart)));
    if (this.#missing(bytes) <= 0) return;
    throw new Fault(
      'diskFull',
      `the blobs of this node are limited to ${capacityBytes} bytes (--blob-space), and there is no room for ${bytes} more: the stored blobs are needed or have no other copy`,
    );
  }

  /** Whether the bytes fit without an eviction. */
  #hasRoom(bytes: number): boolean {
    return this.#missing(bytes) <= 0 && this.#missingOnDisk(bytes + this.#unwritten).missing <= 0;
  }

  #missing(bytes: number): number {
    return this.#dependencies.used() + this.#reserved + bytes - this.#options.capacityBytes;
  }

  /** @param needed called again after an eviction, because other blobs are written meanwhile */
  async #expectDisk(needed: () => number): Promise<void> {
    const { missing } = this.#missingOnDisk(needed());
    if (missing <= 0) return;
    await this.#dependencies.evict(missing);
    const after = this.#missingOnDisk(needed());
    if (after.missing <= 0) return;
    throw new Fault(
      'diskFull',
      `the disk is full: it has ${after.free} bytes left, some of which are reserved for the log`,
      { causedBy: 'machine' },
    );
  }

  #missingOnDisk(bytes: number): { readonly missing: number; readonly free: number } {
    const { disk, folder } = this.#dependencies;
    const room = disk.roomNow(folder);
    return { missing: bytes + reserveOf(room, this.#options.limits) - room.free, free: room.free };
  }
}

/** Disk space that must stay free: a node stops when it cannot write its consensus log. */
export function reserveOf(
  { total }: { readonly total: number },
  limits: Pick<BlobLimits, 'reservedBytes' | 'reservedPart'>,
): number {
  return Math.min(limits.reservedBytes, total * limits.reservedPart);
}
