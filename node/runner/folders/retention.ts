import { join } from 'node:path';
import type { Timestamp } from '../../../src/base/time.ts';
import type { Remover } from './remover.ts';

/**
 * The factor by which the number of attempts may exceed its limit, so that they are removed in batches. Removing one at
 * a time would be slow, because iterating over a Map has to skip its deleted entries.
 */
const EXCESS = 1.01;
/** Attempts do not expire in the order in which they were added, so all are checked at this interval. */
const AGE_CHECK_MS = 60_000;

export interface RetentionLimits {
  readonly attempts: number;
  readonly ageMs: number;
  readonly bytes: number;
}

export interface KeptAttempt {
  readonly name: string;
  readonly endedAt: Timestamp;
  readonly bytes: number;
  /** Whether the attempt still has its folder. It is false if the folder was reused. */
  readonly hasFolder: boolean;
}

/** Keeps the outputs of the most recent attempts and removes the oldest ones when a limit is exceeded. */
export interface AttemptRetention {
  readonly ageMs: number;
  /** Returns whether the attempt with this name has ended and its output, possibly empty, is kept. */
  keeps(name: string): boolean;
  keep(attempt: KeptAttempt): void;
  removeOld(now: Timestamp): void;
}

export function createRetention(
  { remover }: { readonly remover: Remover },
  { folder, limits }: { readonly folder: string; readonly limits: RetentionLimits },
): AttemptRetention {
  const kept = new Map<string, KeptAttempt>();
  let bytes = 0;
  let checkedAt = -Infinity;

  function remove(attempt: KeptAttempt): void {
    kept.delete(attempt.name);
    bytes -= attempt.bytes;
    if (attempt.hasFolder) remover.remove(join(folder, attempt.name));
  }

  function removeExcess(): void {
    for (const oldest of kept.values()) {
      if (kept.size <= limits.attempts && bytes <= limits.bytes) return;
      remove(oldest);
    }
  }

  function removeOld(now: Timestamp): void {
    removeExcess();
    if (Math.abs(now - checkedAt) < AGE_CHECK_MS) return;
    checkedAt = now;
    for (const attempt of kept.values()) if (now - attempt.endedAt > limits.ageMs) remove(attempt);
  }

  return {
    ageMs: limits.ageMs,
    keeps: (name) => kept.has(name),
    keep(attempt) {
      // After a crash, an attempt in the `SilentList` may also have a slot or a folder, and so be reported twice. A
      // record without a folder never replaces an earlier one, whose folder would then not be removed.
      if (!attempt.hasFolder && kept.has(attempt.name)) return;
      bytes += attempt.bytes - (kept.get(attempt.name)?.bytes ?? 0);
      kept.set(attempt.name, attempt);
      if (bytes > limits.bytes || kept.size > limits.attempts * EXCESS) removeExcess();
    },
    removeOld,
  };
}
