import type { Logger } from 'pino';
import { type DiskShare, type DiskUnit, type DiskRoom, shareInBytes } from '../../platform/fs/disk-room.ts';
import type { DiskLimit } from './disk-limit.ts';
import type { EndCause } from './job-process.ts';
import { inMiB, mostAboveRequest, type ResourceUser, totalOf, type MeasuredUse } from './resource-users.ts';

/**
 * The time limit of a measurement. What was found by then is enough to compare the folders, even if the largest were
 * not read completely.
 */
const MEASURE_MS = 2_000;
/**
 * The pause after a kill, during which large files are removed and no other job is ended. A shortage also explains
 * failures for this long.
 */
const PAUSE_MS = 2_000;
/** The size that an inode counts as, so that the options, which are in bytes, also apply to inodes. */
const INODE_BYTES = 64 * 1024;
/**
 * The fraction of a `DiskLimit` that is kept free. No write fails at such a limit, so it needs a wider margin than a
 * file system.
 */
const LIMIT_MARGIN_PART = 1 / 8;
const READ_ONLY = 'the disk of this machine is read-only';
const AFFECTED: EndCause = { outcome: 'lost', reason: 'it failed while the disk of this machine was nearly full' };

export interface DiskWatchOptions {
  /** Jobs are ended while less than this is free. */
  readonly low: DiskShare;
  /**
   * The space that must be free without the jobs. A machine with less is at fault for a shortage, and accepts no jobs
   * until it has this much.
   */
  readonly needed: DiskShare;
  /** A job that exceeds its request by less is not ended, because that would free too little. */
  readonly excessBytes: number;
}

export interface DiskWatchDependencies {
  readonly logger: Logger;
  /** @throws a system error */
  readonly room: () => Readonly<Record<DiskUnit, DiskRoom>>;
  readonly isReadOnly: () => boolean;
  readonly limit: Pick<DiskLimit, 'room' | 'follow' | 'filesOutside'> | null;
  readonly users: () => readonly ResourceUser[];
  /** The folders of attempts that have ended, whose outputs may not be stored yet. */
  readonly endedFolders: () => readonly string[];
  /** Returns the number of bytes or inodes that a folder uses. See `diskUsage`. */
  readonly usage: (folder: string, deadline: number, unit: DiskUnit) => Promise<number>;
}

/** A resource of the disk that can run out. All amounts are in bytes. */
interface Space extends Record<'free' | 'low' | 'needed', number> {
  readonly kind: DiskUnit | 'limit';
}

/**
 * Decides who is at fault when space or inodes run out. If jobs caused the shortage, the job that exceeds its request
 * by the most fails. Otherwise the machine takes no more jobs. Any other job that fails meanwhile is lost, and runs
 * again.
 */
export class DiskWatch {
  readonly #dependencies: DiskWatchDependencies;
  readonly #options: DiskWatchOptions;
  /** The cause for each job that was blamed. It is kept because a job may exit by itself just before it is killed. */
  readonly #blamed = new WeakMap<ResourceUser, EndCause>();
  #isLooking = false;
  #pausedUntil = 0;
  #lowAt = -Infinity;
  #lacking: Space['kind'] | null = null;
  /** Whether free inodes were ever seen. File systems without a fixed number of inodes always report none. */
  #countsInodes = false;

  constructor(dependencies: DiskWatchDependencies, options: DiskWatchOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  get isLow(): boolean {
    return this.#shortage() !== undefined;
  }

  /** Returns why this machine must not start a job, or null. On a healthy machine it makes no system call. */
  fault(): string | null {
    if (this.#lacking === null) return null;
    const space = this.#spaces().find(({ kind, free, needed }) => kind === this.#lacking && free < needed);
    if (space === undefined) this.#lacking = null;
    return space === undefined ? null : describeFault(space);
  }

  /**
   * Checks the disk, and is called several times per second. If the disk is nearly full, it resolves once the jobs have
   * been compared.
   */
  async look(): Promise<void> {
    if (this.#isLooking) return;
    this.#isLooking = true;
    try {
      const { limit } = this.#dependencies;
      if (limit !== null) await limit.follow(this.#marginOf(limit.room));
      const space = this.#shortage();
      // `fault()` clears a past fault, which would otherwise be reported again when jobs use the space.
      if (space === undefined) this.fault();
      else if (performance.now() >= this.#pausedUntil) await this.#relieve(space);
    } finally {
      this.#isLooking = false;
    }
  }

  /** Returns the cause of an attempt that has just failed by itself, or null if the disk is not to blame. */
  explain(user: ResourceUser): Promise<EndCause> | EndCause | null {
    if (this.#dependencies.isReadOnly()) return { outcome: 'lost', reason: READ_ONLY, causedBy: 'machine' };
    const space = this.#shortage();
    const now = performance.now();
    // A recent shortage counts too, because many programs delete partly written files and so free the space again.
    if (this.#lowAt < Math.max(user.startedAt, now - PAUSE_MS)) return null;
    const known = () => this.#blamed.get(user) ?? AFFECTED;
    if (space === undefined || now < this.#pausedUntil) return known();
    return this.#judge(space).then(
      ({ worst, fault }) => fault ?? (worst?.user === user ? this.#blame(space, worst) : known()),
    );
  }

  async #relieve(space: Space): Promise<void> {
    const { worst, fault } = await this.#judge(space);
    // The jobs of a faulty machine may finish while there is some room.
    if (worst === null || !this.isLow || (fault !== null && space.free > space.low / 2)) return;
    const { user, used, requested } = worst;
    this.#dependencies.logger.warn(
      { ...user.key, used, requested },
      'the disk is nearly full; killing the job that is filling it',
    );
    this.#pausedUntil = performance.now() + PAUSE_MS;
    this.#dependencies.limit?.filesOutside(user).remove();
    user.kill(fault ?? this.#blame(space, worst));
  }

  async #judge(space: Space): Promise<{ readonly worst: MeasuredUse | null; readonly fault: EndCause | null }> {
    const { users, endedFolders, usage, limit } = this.#dependencies;
    const deadline = performance.now() + MEASURE_MS;
    const pausedUntil = this.#pausedUntil;
    const isInodes = space.kind === 'inodes';
    const measure = async (folder: string): Promise<number> =>
      isInodes ? (await usage(folder, deadline, 'inodes')) * INODE_BYTES : usage(folder, deadline, 'bytes');
    const useOf = async (user: ResourceUser): Promise<MeasuredUse> => ({
      user,
      used: (isInodes ? 0 : (limit?.filesOutside(user).bytes ?? 0)) + (await measure(user.folder)),
      requested: isInodes ? 0 : user.requested().diskBytes,
    });
    const [uses, ended] = await Promise.all([
      Promise.all(users().map(useOf)),
      Promise.all(endedFolders().map(measure)),
    ]);
    // If a job was blamed meanwhile, its files may have vanished during the count, so the result is discarded.
    if (this.#pausedUntil !== pausedUntil) return { worst: null, fault: null };
    const worst = mostAboveRequest(uses, this.#options.excessBytes);
    const withoutJobs = ended.reduce((sum, bytes) => sum + bytes, space.free + totalOf(uses));
    if (withoutJobs >= space.needed) return { worst, fault: null };
    // After a timeout the jobs may use more than was counted, so the machine is not blamed yet. Once the worst job has
    // gone, the next check shows whether the machine is at fault.
    if (worst !== null && performance.now() >= deadline) return { worst, fault: AFFECTED };
    this.#lacking = space.kind;
    const reason = this.fault();
    return { worst, fault: reason === null ? null : { outcome: 'lost', reason, causedBy: 'machine' } };
  }

  #blame(space: Space, { user, used, requested }: MeasuredUse): EndCause {
    this.#pausedUntil = performance.now() + PAUSE_MS;
    const reason = `the disk of this machine was nearly full, and the job used ${amountOf(space, used)} of it`;
    const request = space.kind === 'inodes' ? '' : `; it requested ${inMiB(requested)}`;
    const cause: EndCause = { outcome: 'failed', reason: reason + request };
    this.#blamed.set(user, cause);
    return cause;
  }

  #shortage(): Space | undefined {
    const space = this.#spaces().find(({ free, low }) => free < low);
    // A `DiskLimit` makes no write fail, so it cannot explain the failure of a job.
    if (space !== undefined && space.kind !== 'limit') this.#lowAt = performance.now();
    return space;
  }

  #spaces(): readonly Space[] {
    const { room, limit, logger } = this.#dependencies;
    const { low, needed } = this.#options;
    const spaceOf = (kind: DiskUnit, { free, total }: DiskRoom, bytes: number): Space => {
      const size = total * bytes;
      return { kind, free: free * bytes, low: shareInBytes(size, low), needed: shareInBytes(size, needed) };
    };
    const spaces: Space[] = [];
    try {
      const { bytes, inodes } = room();
      spaces.push(spaceOf('bytes', bytes, 1));
      this.#countsInodes ||= inodes.free > 0;
      if (this.#countsInodes) spaces.push(spaceOf('inodes', inodes, INODE_BYTES));
    } catch (err) {
      logger.debug({ err }, 'the free disk space could not be determined');
    }
    if (limit === null) return spaces;
    const { free, total } = limit.room;
    const margin = this.#marginOf(limit.room);
    return [...spaces, { kind: 'limit', free, low: margin, needed: margin + shareInBytes(total, needed) }];
  }

  #marginOf({ total }: DiskRoom): number {
    return shareInBytes(total, { ...this.#options.low, part: LIMIT_MARGIN_PART });
  }
}

function describeFault(space: Space): string {
  const free = amountOf(space, Math.max(0, space.free));
  const needed = amountOf(space, space.needed);
  return `the disk of this machine is nearly full, and not because of its running jobs: ${free} are free, and it needs ${needed}`;
}

function amountOf({ kind }: Space, bytes: number): string {
  return kind === 'inodes' ? `${Math.ceil(bytes / INODE_BYTES)} inodes` : inMiB(bytes);
}
