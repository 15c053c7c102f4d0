import type { Configuration, Index, RoleChange } from '../../../raft/index.ts';
import type { ChangeEvent } from '../../../src/state/index.ts';
import { every, type Repeating } from '../../platform/every.ts';

/**
 * Something that a member does without a request: it follows the log, or works on a timer. All methods except `start`
 * and `stop` block consensus, so they must return quickly and must not throw.
 */
export interface Duty {
  /** The duty receives the other calls from this moment on, even before a returned promise has settled. */
  start?(): void | Promise<void>;
  /** The entry at this index was applied and changed something. */
  changed?(changes: readonly ChangeEvent[], index: Index): void;
  /** A snapshot replaced the whole state, so whatever was derived from the changes must be derived again. */
  restored?(): void;
  /** The role of this member or the leader has changed. */
  roleChanged?(change: RoleChange): void;
  /** A committed entry has changed the voters or learners of the cluster. */
  configurationChanged?(configuration: Configuration): void;
  /** The replica closes last, so a stopped duty may still receive the other calls. */
  stop?(): void | Promise<void>;
}

export function periodicDuty(periodMs: number, action: () => void): Duty {
  let timer: Repeating | null = null;
  return {
    start() {
      timer = every(periodMs, action).unref();
    },
    stop: () => timer?.stop(),
  };
}
