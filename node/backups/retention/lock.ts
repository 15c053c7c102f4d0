import { randomBytes } from 'node:crypto';
import { sleep, sleepOrAbort } from '../../../src/async/sleep.ts';
import { Fault } from '../../../src/base/errors.ts';
import { LOCKS } from '../format/layout.ts';
import { readObject, type StorageTarget } from '../../platform/object-storage/target.ts';

/**
 * The kind of work that a lock announces. Backups may run together, but data is removed only while nothing else runs
 * (docs/internals/formats.md#locks-of-a-target).
 */
export type LockKind = 'backup' | 'removal';

export interface LockTimes {
  readonly renewMs: number;
  /** Other processes delete a lock that was not renewed for this long. Its holder gives it up after half of that. */
  readonly expiryMs: number;
  /** How often a backup checks whether a removal has ended. */
  readonly pollMs: number;
  /** A clock in milliseconds, which must advance while the machine is suspended. */
  readonly now: () => number;
}

export const LOCK_TIMES: LockTimes = { renewMs: 60_000, expiryMs: 10 * 60_000, pollMs: 2000, now: Date.now };

/** The timeout of a deletion during cleanup. The work may have failed because the storage does not answer. */
export const CLEAN_UP_MS = 5000;
const LOCK_BYTES_MAX = 4096;
/** For each kind of lock, the keys of the other locks that exclude it. */
const EXCLUDED_BY: Readonly<Record<LockKind, RegExp>> = {
  backup: /^locks\/removal-[0-9a-f]{16}$/,
  removal: /^locks\/(backup|removal)-[0-9a-f]{16}$/,
};

/**
 * Returns whether a process seems to use the target, judged by the clock of this machine. Unlike a `Lock`, this check
 * writes nothing and excludes no other process.
 */
export async function hasRecentLock(target: StorageTarget, { now, expiryMs }: LockTimes): Promise<boolean> {
  const all = await Array.fromAsync(target.list(LOCKS));
  return all.some(({ key, modifiedAt }) => EXCLUDED_BY.removal.test(key) && now() - modifiedAt <= expiryMs);
}

/**
 * A lease-like lock, stored as an object in a target. Each holder writes its own lock object and then lists the others,
 * so that of two holders at least one sees the other.
 */
export class Lock {
  readonly #target: StorageTarget;
  readonly #kind: LockKind;
  readonly #key: string;
  readonly #times: LockTimes;
  readonly #lost = new AbortController();
  readonly #released = new AbortController();
  #renewing: Promise<void> = Promise.resolve();
  /** The time at which the last successful write began. */
  #renewedAt: number;

  private constructor(target: StorageTarget, kind: LockKind, times: LockTimes) {
    this.#target = target;
    this.#kind = kind;
    this.#key = `${LOCKS}${kind}-${randomBytes(8).toString('hex')}`;
    this.#times = times;
    this.#renewedAt = times.now();
  }

  static async announce(target: StorageTarget, kind: LockKind, times: LockTimes, signal: AbortSignal): Promise<Lock> {
    const lock = new Lock(target, kind, times);
    await lock.#write(signal);
    lock.#renewing = lock.#keepRenewed();
    return lock;
  }

  /** Aborts when the lock is lost. */
  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  /** Returns whether the lock was valid at all times until now. */
  isHeld(): boolean {
    if (this.#times.now() - this.#renewedAt > this.#times.expiryMs / 2)
      this.#lost.abort(new Fault('timedOut', `the lock in ${this.#target.name} was not renewed in time`));
    return !this.signal.aborted;
  }

  /** @throws Fault `timedOut` */
  expectHeld(): void {
    if (!this.isHeld()) throw this.signal.reason;
  }

  /**
   * Checks the lock like `expectHeld`, and also notices if another process has deleted it because a clock was wrong.
   * @throws Fault
   */
  async confirm(signal: AbortSignal): Promise<void> {
    if ((await readObject(this.#target.until(signal), this.#key, LOCK_BYTES_MAX)) === null) {
      const message = `the lock in ${this.#target.name} was removed by another process: check the clock of the storage`;
      this.#lost.abort(new Fault('timedOut', message));
    }
    this.expectHeld();
  }

  /**
   * Returns the kinds of the other locks that exclude this one. Expired locks are deleted first, so that their holders
   * notice it. Ages are compared by the clock of the storage, so the clocks of the machines may differ.
   */
  async excludedBy(signal: AbortSignal): Promise<ReadonlySet<LockKind>> {
    const target = this.#target.until(signal);
    const before = await this.#excluding(target);
    const expired = before.filter(({ ageMs }) => Math.abs(ageMs) > this.#times.expiryMs);
    if (expired.length > 0) this.expectHeld();
    for (const { key } of expired) await target.delete(key);
    const others = expired.length === 0 ? before : await this.#excluding(target);
    return new Set(others.map(({ key }) => (key.startsWith(`${LOCKS}removal-`) ? 'removal' : 'backup')));
  }

  /** Waits until no removal holds a lock. No removal begins afterwards, because it would see this lock. */
  async waitForRemovals(signal: AbortSignal, onWait: () => void): Promise<void> {
    for (let polls = 0; (await this.excludedBy(signal)).size > 0; polls += 1) {
      if (polls === 0) onWait();
      await sleep(this.#times.pollMs, { signal });
    }
    this.expectHeld();
  }

  /** Stops renewing the lock, and deletes it. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#released.abort();
    await this.#renewing;
    // A lock that cannot be deleted expires by itself.
    await this.#target
      .until(AbortSignal.timeout(CLEAN_UP_MS))
      .delete(this.#key)
      .catch(() => {});
  }

  /**
   * Lists the other locks that exclude this one, with their ages relative to it. An age is negative if that lock is
   * newer, or if the clock of the storage was set back.
   */
  async #excluding(target: StorageTarget): Promise<{ readonly key: string; readonly ageMs: number }[]> {
    const all = await Array.fromAsync(target.list(LOCKS));
    const own = all.find(({ key }) => key === this.#key);
    if (own === undefined) throw new Fault('corrupt', `${target.name} does not list an object that was just written`);
    const others = all.filter(({ key }) => key !== this.#key && EXCLUDED_BY[this.#kind].test(key));
    return others.map(({ key, modifiedAt }) => ({ key, ageMs: own.modifiedAt - modifiedAt }));
  }

  async #keepRenewed(): Promise<void> {
    const { signal } = this.#released;
    for (;;) {
      await sleepOrAbort(this.#times.renewMs, { signal });
      if (signal.aborted || !this.isHeld()) return;
      // A request that hangs must not delay the next check, which stops the work.
      const limited = AbortSignal.any([signal, AbortSignal.timeout(this.#times.expiryMs / 10)]);
      // A failed renewal is tried again in the next round. `isHeld` gives the lock up if none succeeds in time.
      await this.confirm(limited)
        .then(() => this.#write(limited))
        .catch(() => {});
    }
  }

  async #write(signal: AbortSignal): Promise<void> {
    const startedAt = this.#times.now();
    // The lock has no content, because most full targets still accept an empty object.
    await this.#target.until(signal).put(this.#key, new Uint8Array(0));
    if (this.isHeld()) this.#renewedAt = startedAt;
  }
}
