import type { Logger } from 'pino';
import { LIMITS } from '../../../src/base/limits.ts';
import type { GroupFiles } from '../cgroups/group-files.ts';
import { proportionalBytes, residentBytes } from '../cgroups/measure-processes.ts';
import type { SharedMemory } from '../cgroups/process-limits.ts';
import type { EndCause } from './job-process.ts';
import { inMiB, mostAboveRequest, type ResourceUser, totalOf, type MeasuredUse } from './resource-users.ts';

const MIB = 1024 * 1024;
/** A job is ended when the container has less memory left than the smaller of `bytes` and `part` of its limit. */
const MARGIN = { bytes: 192 * MIB, part: 1 / 6 };
/** The assumed maximum allocation rate. Memory is checked again before jobs could reach the margin at this rate. */
const BYTES_PER_MS = 8 * MIB;
const LOOK_MS = { least: 10, most: 250 };
/** The largest fraction of the time that measuring all processes may take, unless a nearly full container grows. */
const TIME_PART = 0.02;
/** A job that exceeds its request by less is not ended, because that would free too little. */
const EXCESS_BYTES = 16 * MIB;
/** How long a killed job may take to release its memory, and how long a kill by the kernel explains failures. */
const AFTERMATH_MS = 2_000;
const AFFECTED: EndCause = { outcome: 'lost', reason: 'its machine had no memory left' };

export interface MemoryWatchDependencies {
  readonly logger: Logger;
  readonly files: Pick<GroupFiles, 'read'>;
  /** The memory that all jobs share with this process, or null if no limit is visible. */
  readonly container: SharedMemory | null;
  readonly users: () => readonly ResourceUser[];
  readonly killProcess: (pid: number) => void;
}

interface MemoryUse extends MeasuredUse {
  readonly pids: readonly number[];
}

/**
 * Stands in for control groups where jobs share one memory limit with each other and with this process. At that limit
 * the kernel kills the largest process or, in Kubernetes, all of them. So the watch ends a job earlier. When the jobs
 * approach what the machine offers, it ends those that exceed their own limits. When the container is nearly full, it
 * ends the job that exceeds its request by the most.
 */
export class MemoryWatch {
  readonly #dependencies: MemoryWatchDependencies;
  readonly #offeredBytes: number;
  readonly #killed = new WeakSet<ResourceUser>();
  #timer: NodeJS.Timeout | null = null;
  #lookMs = LOOK_MS.least;
  #measureAt = 0;
  /** The use of the container when its jobs were last compared. */
  #comparedAtBytes = 0;
  #lastKill = { at: -Infinity, usedBytes: 0 };
  #kernelKills = { count: Infinity, at: -Infinity };

  constructor(dependencies: MemoryWatchDependencies, { offeredBytes }: { readonly offeredBytes: number }) {
    this.#dependencies = dependencies;
    this.#offeredBytes = offeredBytes;
  }

  /** Called when a job has started. The watch continues until none is left. */
  wake(): void {
    if (this.#timer !== null) return;
    this.#kernelKills.count = this.#dependencies.container?.kills() ?? 0;
    this.#timer = setTimeout(() => this.#look(), this.#lookMs).unref();
  }

  /** Returns the cause of an attempt that has just failed by itself, or null unless the kernel has killed a process. */
  explain({ startedAt }: ResourceUser): EndCause | null {
    this.#countKills();
    const since = Math.max(startedAt, performance.now() - AFTERMATH_MS);
    if (this.#kernelKills.at < since) return null;
    // The kernel does not say which job the killed process belonged to, so a job is blamed only if it ran alone.
    return this.#dependencies.users().length === 1 && this.#lastKill.at < since
      ? { outcome: 'failed', reason: 'outOfMemory: the machine had no memory left' }
      : AFFECTED;
  }

  #look(): void {
    const { container, users } = this.#dependencies;
    this.#timer = null;
    if (users().length === 0) return;
    this.#countKills();
    const { limitBytes = Infinity } = container ?? {};
    const usedBytes = container?.usedBytes() ?? 0;
    const marginBytes = Math.min(MARGIN.bytes, limitBytes * MARGIN.part);
    const roomBytes = limitBytes - marginBytes - usedBytes;
    const now = performance.now();
    if (roomBytes >= 0) this.#lastKill.usedBytes = -Infinity;
    // A killed job gets time to release its memory, unless usage keeps growing: then another job is allocating too.
    const isReleasing =
      now < this.#lastKill.at + AFTERMATH_MS && usedBytes < this.#lastKill.usedBytes + marginBytes / 4;
    const isShort = roomBytes < 0 && !isReleasing;
    if (now >= this.#measureAt || (isShort && usedBytes >= this.#comparedAtBytes + EXCESS_BYTES)) {
      if (isShort && container !== null) this.#relieve(container);
      else this.#enforceLimits();
      this.#comparedAtBytes = usedBytes;
      this.#measureAt = now + Math.max(LOOK_MS.most, (performance.now() - now) / TIME_PART);
    }
    this.#comparedAtBytes = Math.min(this.#comparedAtBytes, usedBytes);
    this.#lookMs = Math.min(Math.max(roomBytes / BYTES_PER_MS, LOOK_MS.least), LOOK_MS.most);
    this.#timer = setTimeout(() => this.#look(), this.#lookMs).unref();
  }

  #relieve(container: SharedMemory): void {
    const resident = this.#measure();
    // Resident sizes count shared pages many times. So the slower exact measurement is used if the total exceeds the
    // container's usage, or if a job's excess is small enough for the worker's own usage to hide the double counting.
    const isClear = totalOf(resident) <= container.usedBytes();
    const uses = resident.map((use) => {
      const excess = use.used - use.requested;
      const isClose = use.requested > 0 && excess >= EXCESS_BYTES && excess < LIMITS.workerReservedMemoryBytes;
      return isClear && !isClose ? use : this.#exact(use);
    });
    const worst = mostAboveRequest(uses, EXCESS_BYTES);
    if (worst === null) return;
    const { used, requested } = worst;
    if (totalOf(uses) >= Math.min(this.#offeredBytes, container.limitBytes) / 4) {
      const use = `the job used ${inMiB(used)}; it requested ${inMiB(requested)}`;
      return this.#kill(worst, { outcome: 'failed', reason: `outOfMemory: the machine had little left, and ${use}` });
    }
    const reason = 'the memory of this machine is nearly full, and not because of the processes of its jobs';
    const isAfterKill = performance.now() < this.#lastKill.at + AFTERMATH_MS;
    this.#kill(worst, isAfterKill ? AFFECTED : { outcome: 'lost', reason, causedBy: 'machine' });
  }

  #enforceLimits(): void {
    if (this.#dependencies.users().every(({ limits }) => limits.memoryBytes === null)) return;
    const uses = this.#measure();
    // Limits are enforced only when the jobs approach the offered memory, which may be all that the machine has.
    if (totalOf(uses) < this.#offeredBytes - LIMITS.workerReservedMemoryBytes) return;
    for (const use of uses) {
      const limitBytes = use.user.limits.memoryBytes ?? Infinity;
      const { used } = use.used > limitBytes ? this.#exact(use) : use;
      if (used <= limitBytes) continue;
      const reason = `outOfMemory: it used ${inMiB(used)}, and its limit is ${inMiB(limitBytes)}`;
      this.#kill(use, { outcome: 'failed', reason });
    }
  }

  #measure(): readonly MemoryUse[] {
    const { files, users } = this.#dependencies;
    return users().flatMap((user) => {
      if (this.#killed.has(user)) return [];
      const pids = user.pids();
      return [{ user, pids, used: residentBytes(files, pids), requested: user.requested().memoryBytes }];
    });
  }

  #exact(use: MemoryUse): MemoryUse {
    return { ...use, used: proportionalBytes(this.#dependencies.files, use.pids) };
  }

  #kill({ user, pids, used, requested }: MemoryUse, cause: EndCause): void {
    const { container, killProcess, logger } = this.#dependencies;
    // The known processes are killed at once, because there is no time to search for them again.
    for (const pid of pids) killProcess(pid);
    this.#lastKill = { at: performance.now(), usedBytes: container?.usedBytes() ?? 0 };
    this.#killed.add(user);
    user.kill(cause);
    logger.warn({ ...user.key, used, requested }, 'the memory is nearly full; killed a job');
  }

  #countKills(): void {
    const count = this.#dependencies.container?.kills() ?? 0;
    this.#kernelKills = { count, at: count > this.#kernelKills.count ? performance.now() : this.#kernelKills.at };
  }
}
