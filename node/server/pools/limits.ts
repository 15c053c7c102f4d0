import type { BackoffLimits } from '../../../src/base/backoff.ts';
import type { PoolProblem } from '../../../src/pools/pool.ts';

export const MANAGER_LIMITS = {
  /**
   * The maximum number of concurrent engine calls of one pool. Each kind of call has its own limit, so that no kind
   * blocks another.
   */
  starts: 16,
  stops: 8,
  /** The most commands of one pool in one proposal. */
  commandsPerRound: 128,
  /** The most entries in an engine's list. */
  listed: 50_000,
  /** The most characters of an engine's message. The state has room for more, so the manager can add its own words. */
  messageLength: 500,
  /** The number of pauses of a worker within `pausesWithinMs` after which its machine is replaced. */
  pauses: 3,
  /** If dying machines could only be explained by this many different bad jobs, the pool is blamed instead. */
  badJobs: 3,
  /** The number of random bytes in a machine's name. */
  nameBytes: 10,
  /** The pause after a round, as a multiple of the round's duration. It is capped at `tickMs`. */
  restPerWork: 20,
} as const;

export const MANAGER_TIMES = {
  /** The time between two rounds when the state does not change. */
  tickMs: 1_000,
  /** The least time between two rounds. */
  roundGapMs: 50,
  /** The timeout of one call of a driver. */
  callMs: 60_000,
  /** A stop, or the start of a worker, that takes longer no longer counts for the limit of such calls. */
  slowCallMs: 5_000,
  /** The timeout of a dry run, which a client waits for. */
  checkMs: 20_000,
  /** The additional time that a member waits when another member makes the dry run. */
  checkMarginMs: 5_000,
  /** How long a driver has to release what it holds. */
  closeMs: 5_000,
  /** The pause after a refused change. */
  refusalPauseMs: 250,
  /** The time between two lists while machines start or stop. */
  busyListMs: 1_000,
  /** The time between two lists otherwise. */
  quietListMs: 30_000,
  /** A request of unknown outcome is repeated when the lists have lacked its machine for this time. */
  repeatMs: 10_000,
  /** How long a machine may be missing from the list of its engine although it exists. */
  listLagMs: 60_000,
  /**
   * How long a `local` machine that another member started has to join. This manager cannot ask that member's engine.
   */
  foreignStartMs: 15_000,
  /** How long a lost worker has to return while its machine runs. */
  lostMs: 60_000,
  /** How long a worker may be paused. */
  pausedMs: 60_000,
  pausesWithinMs: 10 * 60_000,
  /** How long an engine has to notice the end of a worker, and to say why its machine has ended. */
  lastWordsMs: 10_000,
  /** How long lists are frequent after a worker has begun to leave. */
  leavingMs: 2 * 60_000,
  /** How long an engine with anonymous machines may still deliver one for a request that the pool has given up. */
  owedMs: 24 * 3_600_000,
  /** A pool's problem is cleared this long after its backoff has ended, if nothing has failed again. */
  problemKeptMs: 10 * 60_000,
  /**
   * The value of a worker's `--unreachable-exit`, and the margin that its `--idle-exit` adds to twice the pool's idle
   * time.
   */
  selfExitMs: 5 * 60_000,
} as const;

/** The backoff during which a pool requests no machines after consecutive failures, by the kind of problem. */
export const PROBLEM_BACKOFFS: Readonly<Record<PoolProblem['kind'], BackoffLimits>> = {
  shortage: { minMs: 10_000, maxMs: 3 * 60_000 },
  refused: { minMs: 5_000, maxMs: 5 * 60_000 },
  unreachable: { minMs: 2_000, maxMs: 60_000 },
  machine: { minMs: 5_000, maxMs: 10 * 60_000 },
};

/** The backoff for retrying the stop of a machine that is still listed, and for retrying the start of its worker. */
export const ENGINE_CALL_BACKOFF: BackoffLimits = { minMs: 500, maxMs: 15_000 };
