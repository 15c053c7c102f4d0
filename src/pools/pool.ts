import type { NodeId } from '../base/ids.ts';
import type { Timestamp } from '../base/time.ts';
import type { Resources } from '../resources/resources.ts';

/** The level of the cluster from which on it has pools. */
export const POOLS_LEVEL = 3;

export const DRIVER_KINDS = ['local', 'kubernetes', 'slurm', 'nomad', 'ec2', 'fleeting', 'command'] as const;
export type DriverKind = (typeof DRIVER_KINDS)[number];

/** A set of equal machines that the cluster starts and removes itself (ADR 83). */
export interface Pool {
  readonly name: string;
  readonly settings: PoolSettings;
  /** Grows with each change of the settings. */
  readonly revision: number;
  /** A paused pool starts no machines. A deleted one drains its machines, and is removed after the last. */
  readonly state: 'active' | 'paused' | 'deleting';
  /** The only member whose changes to the machines are accepted. The epoch grows with each change of it. */
  readonly manager: { readonly node: NodeId; readonly epoch: number } | null;
  /** Why no machine is requested at present. Null once a machine has proved that the pool works. */
  readonly problem: PoolProblem | null;
  /** The recent time from a request to the first session of its worker. Null: no machine has joined yet. */
  readonly startMs: number | null;
}

/** The settings of a pool with all defaults, in the units of the state. */
export interface PoolSettings {
  readonly driver: DriverSettings;
  /** What each machine offers. `labels` includes those that follow from other settings, such as the isolation. */
  readonly machine: { readonly total: Resources; readonly labels: Readonly<Record<string, string>> };
  /** Names and patterns such as `team-a/*`. Absent: all. */
  readonly projects?: readonly string[];
  readonly min: number;
  readonly max: number;
  /** How many machines may be requested or starting at one time. */
  readonly maxStarting: number;
  /** Idle machines to keep in addition to the busy ones. */
  readonly spare: number;
  /** Other values of `spare` by time of day. The last period that matches applies. */
  readonly periods: readonly SparePeriod[];
  readonly idleMs: number;
  /** The time from a request within which its machine must join. */
  readonly startTimeoutMs: number;
  /** The time after its start at which a machine ends. Absent: none. */
  readonly lifetimeMs?: number;
  /** The attempts after which a machine is replaced. Absent: any number. */
  readonly jobsPerMachine?: number;
  /** Of one machine for an hour, in any unit that all pools share. */
  readonly cost: number;
}

export interface DriverSettings {
  readonly kind: DriverKind;
  /** The name of an engine in the configuration of members. Default: the kind. */
  readonly engine: string;
  /** The other fields of `driver`, which the schema of its kind has checked. */
  readonly options: Readonly<Record<string, unknown>>;
}

export interface SparePeriod {
  /** Days of the week on which it begins; 0 is Sunday. */
  readonly days: readonly number[];
  /** Minutes after midnight. If `to` is not after `from`, the period ends on the next day. */
  readonly from: number;
  readonly to: number;
  readonly timeZone: string;
  readonly spare: number;
}

export interface PoolProblem {
  /** `shortage`: a quota or the engine's capacity. `machine`: machines do not join, or do not work. */
  readonly kind: 'shortage' | 'refused' | 'unreachable' | 'machine';
  /** With the engine's own words. */
  readonly message: string;
  readonly since: Timestamp;
  /** In a row. */
  readonly failures: number;
  /** Before this time the pool requests nothing, and other pools take its jobs. */
  readonly retryAt: Timestamp;
}
