import type { JobId, NodeId } from '../base/ids.ts';
import type { Timestamp } from '../base/time.ts';

/**
 * The states of a machine:
 * - `requested`: it is recorded, and the engine may or may not have been asked for it yet.
 * - `starting`: the engine has accepted the request.
 * - `running`: its worker has registered.
 * - `draining`: the pool gives it no more jobs, and stops it once it has none. That can be cancelled.
 * - `stopping`: it has no jobs and no credential. The record stays until the engine no longer has the machine.
 */
export const MACHINE_STATES = ['requested', 'starting', 'running', 'draining', 'stopping'] as const;
export type MachineState = (typeof MACHINE_STATES)[number];

/** A machine of a pool, from before its request until the engine has removed it. */
export interface PoolMachine {
  /** A name that is never used again. It is a DNS label, so that every engine accepts it. */
  readonly name: string;
  readonly pool: string;
  /** The last revision of the pool's settings that would have given the same machine. */
  readonly revision: number;
  /** The hash of the settings that an outdated machine was created with, in case the pool returns to them. */
  readonly blueprint?: string;
  /** The `urls` of the settings that an outdated machine was created with. Members must still serve their hosts. */
  readonly urls?: readonly string[];
  readonly state: MachineState;
  /** The member that requested it. */
  readonly requestedBy: NodeId;
  readonly requestedAt: Timestamp;
  /** When it entered its state. */
  readonly changedAt: Timestamp;
  /** The engine's id, once that is known. */
  readonly id?: string;
  /**
   * The id of the machine's worker, which is also that of its runner. It is set at admission, and stays after the
   * worker has ended.
   */
  readonly worker?: NodeId;
  readonly joinedAt?: Timestamp;
  /** The engine's message about the machine, or the reason why it is removed. */
  readonly message?: string;
  /** When the engine was first known to have the machine. Its hours count from then on. */
  readonly acceptedAt?: Timestamp;
  /**
   * The addresses of an anonymous machine. A worker with a shared token is recognised by one of them, or by having `id`
   * as its name.
   */
  readonly addresses?: readonly string[];
  /** Since when its worker is lost. Absent again once the worker is back. */
  readonly lostAt?: Timestamp;
  /** When its worker left or was removed before the manager stopped it. The machine is `stopping` from then on. */
  readonly leftAt?: Timestamp;
  /** What the pool declares and its worker does not offer, so that jobs which need it would wait in vain. */
  readonly lacks?: string;
  /** The number of attempts that have ended on the machine. Absent if there were none. */
  readonly attempts?: number;
  /** Set once an attempt has run to an exit code, which shows that the machine was able to run jobs. */
  readonly hasWorked?: true;
  /** When the last attempt ended. A machine without jobs is idle since then, or else since `joinedAt`. */
  readonly lastEndedAt?: Timestamp;
  /** The jobs whose attempts have ended together with its worker. They get its `message`. Absent: none. */
  readonly interrupted?: readonly JobId[];
}

export function isStarting({ state }: Pick<PoolMachine, 'state'>): boolean {
  return state === 'requested' || state === 'starting';
}

/** A machine proves that its pool works by lasting this long after it has joined, or earlier by `hasWorked`. */
export const PROVEN_MS = 60_000;

export const MACHINE_NAME = /^[a-z][a-z0-9-]{0,61}[a-z0-9]$/;

export const MACHINE_TOKEN_PREFIX = 'qm_';

const LETTERS = 'abcdefghijklmnopqrstuvwxyz234567';

/**
 * Returns the name for a new machine of the pool.
 * @param random 10 random bytes
 */
export function machineName(pool: string, random: Uint8Array): string {
  return `${pool}-${Array.from(random, (byte) => LETTERS[byte % LETTERS.length]).join('')}`;
}

/**
 * A variable that drivers can set to `true`. If a signal then interrupts the worker's jobs, the worker exits as if TERM
 * had killed it.
 */
export const FAIL_IF_INTERRUPTED_VARIABLE = 'QUORATE_FAIL_IF_INTERRUPTED';
