import type { Timestamp } from '../base/time.ts';
import type { Resources } from '../resources/resources.ts';
import type { PoolMachine } from './machine.ts';
import type { Pool, PoolProblem } from './pool.ts';

/** The input of `decideScaling`. `buildPoolInput` builds it from the state. */
export interface PoolInput {
  readonly now: Timestamp;
  readonly pools: readonly Pool[];
  readonly machines: readonly MachineInput[];
  /** The runners that take jobs and are not machines of a pool. */
  readonly runners: readonly RunnerRoom[];
  readonly waiting: readonly WaitingClass[];
  /** The last edit of each pool's settings, by the name of the pool. */
  readonly edits?: ReadonlyMap<string, SettingsEdit>;
}

/** What is known about the present settings of a pool. */
export interface SettingsEdit {
  readonly at: Timestamp;
  /** Whether a machine has worked with these settings. */
  readonly isProven: boolean;
  /** When an outdated machine was last stopped. */
  readonly stoppedAt?: Timestamp;
}

export interface RunnerRoom {
  readonly id: string;
  readonly free: Resources;
  /** How many more attempts it accepts. */
  readonly attemptsLeft: number;
}

export interface MachineInput extends Pick<
  PoolMachine,
  'name' | 'pool' | 'revision' | 'state' | 'requestedAt' | 'message'
> {
  readonly changedAt?: Timestamp;
  /** The machine's runner. Absent if its worker has not registered yet, or has left. */
  readonly runner?: MachineRunner;
}

export interface MachineRunner extends RunnerRoom {
  readonly jobs: number;
  /** When it last had a job, or joined. */
  readonly idleSince: Timestamp;
  /** When the runner's oldest job was assigned. Only an outdated machine has this field. */
  readonly busySince?: Timestamp;
  /** `usable`: it takes jobs, or would without the pool's drain. `usedUp`: it has run `jobsPerMachine` jobs. */
  readonly condition: 'usable' | 'unusable' | 'usedUp';
}

/** A class: queued jobs with equal requirements. Jobs that wait for a time, a job or a semaphore are not queued. */
export interface WaitingClass {
  readonly key: string;
  readonly demand: Resources;
  /** The number of these jobs that their limits allow to start now. It is 0 if a pause or a limit blocks them all. */
  readonly jobs: number;
  /** When the first of them was queued. */
  readonly since: Timestamp;
  /** The pools whose new machines would take such a job. */
  readonly pools: readonly string[];
  /** The pools that declare a suitable machine, but whose real machines do not suit these jobs. */
  readonly mismatches: readonly { readonly pool: string; readonly message: string }[];
  /** Whether this runner would accept such a job if it had room and were not draining. */
  readonly runsOn: (runner: string) => boolean;
  /** Set if each of these jobs needs a machine that no other waiting job gets. */
  readonly isApart?: true;
  /** The usual duration of such jobs, and how many of them are running. Absent: not known. */
  readonly pace?: { readonly durationMs: number; readonly running: number };
}

/** The result of `decideScaling`. */
export interface ScalingDecision {
  /** The decision for each pool, by its name. */
  readonly pools: ReadonlyMap<string, PoolDecision>;
  /** What the pools do for each class of waiting jobs, by the key of the class. */
  readonly waiting: ReadonlyMap<string, ClassOutlook>;
  /** When to decide again if the input does not change before. Null means only after a change. */
  readonly decideAt: Timestamp | null;
}

export interface PoolDecision {
  /** The number of machines to request now. */
  readonly request: number;
  /** Running machines that shall get no more jobs. */
  readonly drain: readonly MachineRemoval[];
  /** The names of draining machines that are needed again. */
  readonly undrain: readonly string[];
  /** The machines to stop. They have no jobs, and are either draining or have not joined. */
  readonly stop: readonly MachineRemoval[];
  /** The waiting jobs that are meant for this pool, and what they request together. Each job counts for one pool. */
  readonly queued: { readonly jobs: number; readonly resources: Resources };
  /**
   * How the pool's machines differ from its settings, if that keeps a job waiting. Other jobs can still use the pool.
   */
  readonly mismatch: string | null;
}

export interface MachineRemoval {
  readonly machine: string;
  readonly reason: string;
}

/** What the pools do for a class of jobs. */
export interface ClassOutlook {
  /**
   * The prospect of the jobs:
   * - `held`: a pause or a limit blocks them.
   * - `room`: all fit on present runners.
   * - `soon`: running jobs end before a machine could start.
   * - `coming`: machines are starting or planned for at least some of them.
   * - `blocked`: only `obstacles` keep pools from adding machines.
   * - `noPool`: no pool suits them.
   */
  readonly kind: 'held' | 'room' | 'soon' | 'coming' | 'blocked' | 'noPool';
  /** The machines that are starting or planned for these jobs. `machine` is null before the request. */
  readonly coming: readonly { readonly pool: string; readonly machine: string | null }[];
  /** Why suitable pools add no machine for the remaining jobs. */
  readonly obstacles: readonly GrowthObstacle[];
}

/** The reason why a pool adds no machine. */
export type GrowthObstacle = { readonly pool: string } & (
  | { readonly kind: 'paused' }
  | { readonly kind: 'unmanaged' }
  /** The pool waits for machines that are late. */
  | { readonly kind: 'late' }
  | { readonly kind: 'atMax'; readonly max: number }
  | { readonly kind: 'backingOff'; readonly problem: PoolProblem }
  | { readonly kind: 'mismatch'; readonly message: string }
);
