import type { JobId, NodeId } from '../base/ids.ts';
import type { Timestamp } from '../base/time.ts';

/**
 * - `requested`: recorded before the engine is asked, which may or may not have happened.
 * - `starting`: the engine has accepted the request.
 * - `running`: its worker has registered.
 * - `draining`: the pool gives it no more jobs, and stops it once it has none. That can be cancelled.
 * - `stopping`: it has no jobs and no credential. The record stays until the engine no longer has the machine.
 */
export const MACHINE_STATES = ['requested', 'starting', 'running', 'draining', 'stopping'] as const;
export type MachineState = (typeof MACHINE_STATES)[number];

/** A machine of a pool, from before its request until the engine has removed it. */
export interface Machine {
  /** Never used again. A DNS label, so that every engine accepts it as a name. */
  readonly name: string;
  readonly pool: string;
  /** The last revision of the pool's settings that would have given the same machine. */
  readonly revision: number;
  /** Only of an outdated machine: the hash of the settings that gave it, in case the pool returns to them. */
  readonly blueprint?: string;
  /** Only of an outdated machine: the `urls` of those settings, whose hosts members must still serve. */
  readonly urls?: readonly string[];
  readonly state: MachineState;
  /** The member that requested it. */
  readonly requestedBy: NodeId;
  readonly requestedAt: Timestamp;
  /** When it entered its state. */
  readonly changedAt: Timestamp;
  /** The engine's id, once that is known. */
  readonly id?: string;
  /** Its worker, from its admission on, and also after its end. This is also the id of its runner. */
  readonly worker?: NodeId;
  readonly joinedAt?: Timestamp;
  /** What the engine says about it, or why it is removed. */
  readonly message?: string;
  /** When the engine was first known to have it. Its hours count from then on. */
  readonly acceptedAt?: Timestamp;
  /** Only of an anonymous machine. A worker with a shared token is recognised by one of them, or by `id` as its name. */
  readonly addresses?: readonly string[];
  /** Since when its worker is lost. Absent again once the worker is back. */
  readonly lostAt?: Timestamp;
  /** When its worker left or was removed before the manager stopped it. The machine is `stopping` from then on. */
  readonly leftAt?: Timestamp;
  /** What the pool declares and its worker does not offer, so that jobs which need it would wait in vain. */
  readonly lacks?: string;
  /** The attempts that have ended on it. Absent: none. */
  readonly attempts?: number;
  /** One of them has run to an exit code, so the machine was able to run jobs. */
  readonly hasWorked?: true;
  /** When the last of them ended. Without jobs it is idle since then, or else since `joinedAt`. */
  readonly lastEndedAt?: Timestamp;
  /** The jobs whose attempts have ended together with its worker. They get its `message`. Absent: none. */
  readonly interrupted?: readonly JobId[];
}

export function isStarting({ state }: Pick<Machine, 'state'>): boolean {
  return state === 'requested' || state === 'starting';
}

/** A machine that lasts this long after joining has proved that its pool works. So has one that `hasWorked`. */
export const PROVEN_MS = 60_000;

export const MACHINE_NAME = /^[a-z][a-z0-9-]{0,61}[a-z0-9]$/;

export const MACHINE_TOKEN_PREFIX = 'qm_';

const LETTERS = 'abcdefghijklmnopqrstuvwxyz234567';

/** @param random 10 random bytes */
export function machineName(pool: string, random: Uint8Array): string {
  return `${pool}-${Array.from(random, (byte) => LETTERS[byte % LETTERS.length]).join('')}`;
}

/** If a driver sets it to `true`, a worker whose jobs a signal has stopped exits as if TERM had killed it. */
export const FAIL_IF_INTERRUPTED_VARIABLE = 'QUORATE_FAIL_IF_INTERRUPTED';
