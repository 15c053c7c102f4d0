import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { Fault } from '../../../src/base/errors.ts';
import { every, type Repeating } from '../every.ts';
import { Thread } from '../threads/thread.ts';
import { checkWhileOpen, PINNED_SUFFIX, isCorrupt, type PassStep, type PassStepResult } from './check-database.ts';

export interface CheckThread {
  readonly checkWhileOpen: typeof checkWhileOpen;
}

const MIB = 1024 * 1024;

export const WATCH_LIMITS = {
  /** The time between two steps. A compacted table keeps occupying its space for up to this long. */
  stepMs: 10_000,
  stepBytes: 256 * MIB,
  /** The pause after a pass grows with the database, so that the passes read less than this on average. */
  bytesPerSecond: MIB,
  leastPauseMs: 10 * 60_000,
  /** The size above which a database is verified in a thread. A smaller one is verified faster than a thread starts. */
  threadBytes: 4 * MIB,
};

/** Verifies the tables of an open database in repeated passes, and each table once more after it was compacted. */
export class DatabaseWatch {
  readonly #folder: string;
  readonly #onDamage: (fault: Fault) => void;
  readonly #limits: typeof WATCH_LIMITS;
  readonly #checks = new Semaphore(1);
  readonly #timer: Repeating;
  #pass = { dueAt: 0, below: Infinity, verifiedBytes: 0 };
  /** The names of LevelDB's files at the last step, joined into one text. */
  #files = '';
  #thread: Thread<CheckThread> | null = null;
  #isStepping = false;
  #ended: Fault | null = null;

  /** @param onDamage called once, after which the watch has ended */
  constructor(folder: string, onDamage: (fault: Fault) => void, limits = WATCH_LIMITS) {
    this.#folder = folder;
    this.#onDamage = onDamage;
    this.#limits = limits;
    this.#timer = every(limits.stepMs, () => void this.step()).unref();
  }

  /**
   * Verifies all tables without pauses.
   * @throws Fault `corrupt`, `stopping`; a system error
   */
  async checkAll(): Promise<void> {
    await this.#check({ below: Infinity, bytes: Infinity });
  }

  /** Does the work that is due. The timer calls this. */
  async step(): Promise<void> {
    if (this.#isStepping) return;
    this.#isStepping = true;
    try {
      const files = (await readdir(this.#folder)).filter((name) => !name.endsWith(PINNED_SUFFIX)).join();
      if (performance.now() >= this.#pass.dueAt) await this.#continuePass();
      else if (files !== this.#files) await this.#check({ below: 0, bytes: 0 });
      this.#files = files;
    } catch {
      // Damage has been reported. After any other failure, such as a lack of threads, the step is repeated.
    } finally {
      this.#isStepping = false;
    }
  }

  /** Resolves once the watch no longer touches the folder. */
  async stop(): Promise<void> {
    this.#end(new Fault('stopping', 'the database is closed'));
    await this.#thread?.stop();
    await this.#checks.run(async () => undefined);
  }

  #end(reason: Fault): void {
    this.#ended ??= reason;
    this.#timer.stop();
  }

  async #continuePass(): Promise<void> {
    const { stepBytes, bytesPerSecond, leastPauseMs } = this.#limits;
    const step = await this.#check({ below: this.#pass.below, bytes: stepBytes });
    const verifiedBytes = this.#pass.verifiedBytes + step.verifiedBytes;
    const pauseMs = Math.max(leastPauseMs, (verifiedBytes / bytesPerSecond) * 1000);
    this.#pass =
      step.next === null
        ? { dueAt: performance.now() + pauseMs, below: Infinity, verifiedBytes: 0 }
        : { dueAt: 0, below: step.next, verifiedBytes };
  }

  async #check(step: PassStep): Promise<PassStepResult> {
    try {
      return await this.#checks.run(async () => {
        const needsThread = await hasMoreBytes(this.#folder, this.#limits.threadBytes);
        if (this.#ended !== null) throw this.#ended;
        return await (needsThread ? this.#checkInThread(step) : checkWhileOpen(this.#folder, step));
      });
    } catch (error) {
      if (isCorrupt(error) && this.#ended === null) {
        this.#end(error);
        this.#onDamage(error);
      }
      throw error;
    }
  }

  async #checkInThread(step: PassStep): Promise<PassStepResult> {
    const thread = new Thread<CheckThread>(new URL('./check-thread.ts', import.meta.url), { name: 'checksums' });
    this.#thread = thread;
    try {
      return await thread.remote.checkWhileOpen(this.#folder, step);
    } finally {
      this.#thread = null;
      await thread.stop();
    }
  }
}

/**
 * Returns whether the files of a database exceed a size. Write-ahead logs do not count, because they are not verified
 * while they are written.
 */
async function hasMoreBytes(folder: string, limit: number): Promise<boolean> {
  let bytes = 0;
  for (const name of await readdir(folder)) {
    // A file that cannot be examined counts as empty: a compaction may have just removed it.
    if (!name.endsWith('.log')) bytes += (await stat(join(folder, name)).catch(() => null))?.size ?? 0;
    if (bytes > limit) return true;
  }
  return false;
}
