import type { BackoffLimits } from '../../../src/base/backoff.ts';
import type { PoolProblem } from '../../../src/pools/pool.ts';

export const MANAGER_LIMITS = {
  /** The most concurrent calls of one pool. Each kind has its own limit, so that none waits for another. */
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
  /** If it takes this many bad jobs to explain why machines end, their pool is blamed instead. */
  badJobs: 3,
  /** The number of random bytes in a machine's name. */
  nameBytes: 10,
  /** After a round the next one waits this many times as long as it took. */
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
  /** How long a process that another member started has to join: its engine cannot be asked. */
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
  /** How long a group of anonymous machines is expected to fulfil a request that the pool has given up. */
  owedMs: 24 * 3_600_000,
  /** A problem ends this long after its pause if nothing has failed again. */
  problemKeptMs: 10 * 60_000,
  /**
   * The value of a worker's `--unreachable-exit`, and the margin that its `--idle-exit` adds to twice the pool's idle
   * time.
   */
  selfExitMs: 5 * 60_000,
} as const;

/** How long a pool requests nothing after failures in a row. */
export const PAUSES: Readonly<Record<PoolProblem['kind'], BackoffLimits>> = {
  shortage: { minMs: 10_000, maxMs: 3 * 60_000 },
  refused: { minMs: 5_000, maxMs: 5 * 60_000 },
  unreachable: { minMs: 2_000, maxMs: 60_000 },
  machine: { minMs: 5_000, maxMs: 10 * 60_000 },
};

/** The delays between two stops of a machine that is still listed, and between two tries to start its worker. */
export const REPEATS: BackoffLimits = { minMs: 500, maxMs: 15_000 };
