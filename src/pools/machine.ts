import type { NodeId } from '../base/ids.ts';
import type { Timestamp } from '../base/time.ts';

/**
 * - `requested`: recorded before the engine is asked, which may or may not have happened.
 * - `starting`: the engine has accepted the request.
 * - `running`: its worker has registered.
 * - `draining`: it gets no more jobs, and is stopped once it has none.
 * - `stopping`: it has no jobs and no credential. The record stays until the engine no longer has the machine.
 */
export const MACHINE_STATES = ['requested', 'starting', 'running', 'draining', 'stopping'] as const;
export type MachineState = (typeof MACHINE_STATES)[number];

/** A machine of a pool, from before its request until the engine has removed it. */
export interface Machine {
  /** Never used again. A DNS label, so that every engine accepts it as a name. */
  readonly name: string;
  readonly pool: string;
  /** Of the settings with which it was requested. */
  readonly revision: number;
  readonly state: MachineState;
  /** The member that requested it. */
  readonly requestedBy: NodeId;
  readonly requestedAt: Timestamp;
  /** When it entered its state. */
  readonly changedAt: Timestamp;
  /** The engine's id, once that is known. */
  readonly id?: string;
  /** Its worker, which is also the id of its runner. */
  readonly worker?: NodeId;
  readonly joinedAt?: Timestamp;
  /** What the engine says about it, or why it is removed. */
  readonly message?: string;
}
