import type { Isolation } from './isolation.ts';

/**
 * The maximum that may run at the same time, even if more is free; null: no limit. Every live attempt counts as
 * running.
 */
export interface QueueLimits {
  readonly running: number | null;
  readonly cpuMilli: number | null;
  readonly memoryBytes: number | null;
}

/**
 * How a queue chooses among runners with room. `spread` prefers the runner with the smallest share of its resources in
 * use, `pack` the one with the largest.
 */
export const STRATEGIES = ['spread', 'pack'] as const;
export type Strategy = (typeof STRATEGIES)[number];

/** How the jobs of one queue are scheduled. */
export interface QueueSettings {
  /**
   * Relative share of the cluster: of two queues with jobs of the same priority, one with twice the weight gets twice
   * the share.
   */
  readonly weight: number;
  /** `paused`: its queued jobs are not started. */
  readonly state: 'open' | 'paused';
  readonly strategy: Strategy;
  /** `requeue`: its jobs may be stopped and queued again, to make room for jobs of higher priority from any queue. */
  readonly preemption: 'off' | 'requeue';
  /** The limits for all jobs of the queue together. */
  readonly limits: QueueLimits;
  /** The limits for the jobs of each project in the queue. */
  readonly projectLimits: QueueLimits;
  /**
   * The isolations that the queue's jobs may use. Jobs that do not choose get the first one that needs no image. If
   * absent, all are allowed and the machine decides.
   */
  readonly isolation?: readonly Isolation[];
  /**
   * With `enforce`, the memory that a job requests is also its limit. With `reserve`, it is only kept free for the job.
   * If absent, the cluster's rule applies (memory-rule.ts).
   */
  readonly memory?: 'enforce' | 'reserve';
  /** The `retry.maxMemory` of the jobs that name none. If absent, they are not retried with more memory. */
  readonly retryMemoryBytes?: number;
}

/** A change of settings. Fields that are left out keep their value. */
export interface QueueChange extends Partial<
  Omit<QueueSettings, 'limits' | 'projectLimits' | 'isolation' | 'retryMemoryBytes'>
> {
  /** Null removes the setting. */
  readonly retryMemoryBytes?: number | null;
  readonly limits?: Partial<QueueLimits>;
  readonly projectLimits?: Partial<QueueLimits>;
  /** Null allows all isolations. */
  readonly isolation?: readonly Isolation[] | null;
}

const UNLIMITED: QueueLimits = { running: null, cpuMilli: null, memoryBytes: null };

/** The settings of a queue that was never configured. */
export const DEFAULT_QUEUE: QueueSettings = {
  weight: 1,
  state: 'open',
  strategy: 'spread',
  preemption: 'off',
  limits: UNLIMITED,
  projectLimits: UNLIMITED,
};

export function changeQueue(settings: QueueSettings, change: QueueChange): QueueSettings {
  const isolation = change.isolation === undefined ? settings.isolation : change.isolation;
  const memory = change.memory ?? settings.memory;
  const { retryMemoryBytes = settings.retryMemoryBytes ?? null } = change;
  return {
    weight: change.weight ?? settings.weight,
    state: change.state ?? settings.state,
    strategy: change.strategy ?? settings.strategy,
    preemption: change.preemption ?? settings.preemption,
    limits: changeLimits(settings.limits, change.limits),
    projectLimits: changeLimits(settings.projectLimits, change.projectLimits),
    ...(isolation === undefined || isolation === null ? {} : { isolation }),
    ...(memory === undefined ? {} : { memory }),
    ...(retryMemoryBytes === null ? {} : { retryMemoryBytes }),
  };
}

function changeLimits(limits: QueueLimits, change: Partial<QueueLimits> = {}): QueueLimits {
  const { running, cpuMilli, memoryBytes } = { ...limits, ...change };
  return { running, cpuMilli, memoryBytes };
}
