import type { NodeId } from '../base/ids.ts';
import type { Timestamp } from '../base/time.ts';
import type { Isolation } from '../jobs/isolation.ts';
import { amountOf, type Resources } from '../resources/resources.ts';
import type { PoolMachine } from './machine.ts';

/** The project of the secrets that the options of drivers name. */
export const POOL_SECRETS_PROJECT = 'pools';

export const DRIVER_KINDS = ['local', 'kubernetes', 'slurm', 'nomad', 'ec2', 'fleeting', 'command'] as const;
export type DriverKind = (typeof DRIVER_KINDS)[number];

/** A set of equal machines that the cluster starts and removes itself. */
export interface Pool {
  readonly name: string;
  readonly settings: PoolSettings;
  /** A number that grows with each change of the settings. */
  readonly revision: number;
  /** The JSON that the settings were made from. Absent if they were set without `writtenPoolSettings`. */
  readonly written?: string;
  /** The log index of the last change of the settings. Read it with `indexOfPool`. */
  readonly index?: number;
  /** A paused pool starts no machines. A deleted one drains its machines, and is removed after the last. */
  readonly state: 'active' | 'paused' | 'deleting';
  /**
   * Set if the pool was restored from a backup. It gets no manager until it is resumed, because a manager would stop
   * the machines of the original cluster as unknown.
   */
  readonly isHeld?: true;
  /** The only member whose changes to the machines are accepted. The epoch grows each time the manager changes. */
  readonly manager: { readonly node: NodeId; readonly epoch: number } | null;
  /**
   * The pool's last failure, or null once a machine has proved that the pool works. Users see the result of
   * `currentPoolProblem`.
   */
  readonly problem: PoolProblem | null;
  /** How its machines differ from its settings, while that keeps a job waiting. Other jobs can still use the pool. */
  readonly mismatch?: string;
  /** The recent time from a request to the first session of its worker. Null: no machine has joined yet. */
  readonly startMs: number | null;
  /** The total time of all machines whose records were removed. The default is 0. */
  readonly endedMachineMs?: number;
}

/** The settings of a pool with all defaults, in the units of the state. */
export interface PoolSettings {
  readonly driver: DriverSettings;
  readonly machine: PoolMachineSettings;
  /** The URLs at which workers reach the API. If absent, `workerUrlsOf` chooses them. */
  readonly urls?: readonly string[];
  /** The certificates that workers check members with, as PEM. */
  readonly ca?: string;
  /** The projects that the pool serves, as names and patterns such as `team-a/*`. If absent, it serves all. */
  readonly projects?: readonly string[];
  readonly min: number;
  readonly max: number;
  /** How many machines may be requested or starting at one time. */
  readonly maxStarting: number;
  /** Idle machines to keep in addition to the busy ones. */
  readonly spare: number;
  /** Other values of `spare` by time of day. The last period that matches applies. */
  readonly periods: readonly SparePeriod[];
  /** The free room to keep, in machines, is this factor times the square root of the load, which is in machines too. */
  readonly spareFactor: number;
  readonly idleMs: number;
  /** The time from a request within which its machine must join. */
  readonly startTimeoutMs: number;
  /** The time after its start at which a machine ends. Absent: none. */
  readonly lifetimeMs?: number;
  /** The attempts after which a machine is replaced. Absent: any number. */
  readonly jobsPerMachine?: number;
  /** The cost of one machine for an hour, in any unit that all pools share. */
  readonly cost: number;
}

/** What each machine offers. */
export interface PoolMachineSettings {
  /** The machine's resources, including its devices. */
  readonly total: Resources;
  /**
   * The machine's labels, including those that a worker sets itself: `os`, `arch`, and those of its isolations and
   * devices.
   */
  readonly labels: Readonly<Record<string, string>>;
  /** The values as the user wrote them, for the worker's flags `--label`, `--resource`, `--device` and so on. */
  readonly declared?: {
    readonly labels?: Readonly<Record<string, string>>;
    readonly resources?: Readonly<Record<string, number>>;
    readonly devices?: readonly string[];
    readonly isolation?: readonly Isolation[];
    readonly privileged?: true;
  };
}

export interface DriverSettings {
  readonly kind: DriverKind;
  /** The name of an engine in the configuration of members. Default: the kind. */
  readonly engine: string;
  /** The other fields of `driver`, which the schema of its kind has checked. */
  readonly options: Readonly<Record<string, unknown>>;
  /** The options that say where the engine keeps the machines. They cannot change while it has any. Absent: none. */
  readonly place?: Readonly<Record<string, unknown>>;
  /** The secrets that the options name. Absent: none. */
  readonly secrets?: readonly string[];
}

export interface SparePeriod {
  /** The days of the week on which the period begins; 0 is Sunday. */
  readonly days: readonly number[];
  /** Minutes after midnight. If `to` is not after `from`, the period ends on the next day. */
  readonly from: number;
  readonly to: number;
  readonly timeZone: string;
  readonly spare: number;
}

export const PROBLEM_KINDS = ['shortage', 'refused', 'unreachable', 'machine'] as const;

export interface PoolProblem {
  /** `shortage`: a quota or the engine's capacity. `machine`: machines do not join, work or stop. */
  readonly kind: (typeof PROBLEM_KINDS)[number];
  /** The description of the problem, which includes the engine's own words. */
  readonly message: string;
  readonly since: Timestamp;
  /** The number of consecutive failures. With 0, the problem is only shown, and delays no request. */
  readonly failures: number;
  /** Before this time the pool requests nothing, and other pools take its jobs. */
  readonly retryAt: Timestamp;
}

/** What the jobs of one project have used of a pool. */
export interface PoolUse {
  readonly pool: string;
  /** The project, or null for all projects for which `poolUseRecords` left no room. */
  readonly project: string | null;
  /**
   * The total duration of the project's attempts. Each duration is multiplied by the largest share of any resource of
   * its machine that the attempt requested.
   */
  readonly machineMs: number;
}

/**
 * Returns the log index of the last change of a pool's settings, which is unique even if the pool is recreated. A pool
 * that was set without the feature `conditionalChanges` has only its revision, which is below every later index.
 */
export function indexOfPool({ index, revision }: Pool): number {
  return index ?? revision;
}

/** Returns the time since the engine accepted the machine. */
export function machineAgeMs({ acceptedAt }: PoolMachine, now: Timestamp): number {
  return Math.max(0, now - (acceptedAt ?? now));
}

/** Returns the largest fraction of any one resource of a machine that a job requests. */
export function machineShare(demand: Resources, total: Resources): number {
  const part = (wanted: number, of: number): number => (of > 0 ? Math.min(1, wanted / of) : 0);
  return Math.max(
    ...(['cpuMilli', 'memoryBytes', 'gpu', 'diskBytes'] as const).map((name) => part(demand[name], total[name])),
    ...Object.entries(demand.custom).map(([name, wanted]) => part(wanted, amountOf(total.custom, name))),
  );
}
