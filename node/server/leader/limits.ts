import { JOBS_PER_PURGE } from '../../../src/state/member.ts';

export const LEADER_LIMITS = {
  /** Final jobs in one proposal to purge them. */
  purgesPerRound: JOBS_PER_PURGE,
  /** Placements in one proposal. */
  placementsPerRound: 512,
  /** Renewals of leases in one request to the leader. */
  renewalsPerRequest: 2_000,
  /** Lost runners, silent or overdue attempts, or expired leases of groups, in one proposal. */
  lossesPerRound: 256,
  /** Firings of schedules in one proposal. */
  firingsPerRound: 512,
  /**
   * Missed times of schedules that are counted in one round. If there are more, the count is reported as a minimum.
   */
  missedPerRound: 10_000,
  /** Membership changes in one review, made one after another. The next review makes the remaining ones. */
  changesPerReview: 32,
} as const;

export const LEADER_TIMES = {
  /** Interval of the reviews of leases and of the membership. */
  reviewMs: 500,
  /** Least time between two requests of a member to renew the leases of its workers and hosted runners. */
  renewalBatchMs: 100,
  /** How long a member waits for the answer to such a request. */
  renewalTimeoutMs: 2_000,
  /** How long the loss of workers and hosted runners may wait while the leases of further ones are expiring. */
  lossGatherMs: 3_000,
  /** The silence of a member after which its pools get another manager. */
  managerSilenceMs: 3_000,
  /** Between two searches for attempts that workers should have stopped. */
  overdueReviewMs: 60_000,
  /** Pause after a proposal of the leader that was not committed. */
  retryPauseMs: 100,
  /** Pause before jobs are considered that a round had to leave out, if nothing else happens. */
  leftOutPauseMs: 1000,
  /** Between two searches for deadlocks of nested jobs. */
  deadlockReviewMs: 1_000,
  /** Pause before due schedules are tried again while a node has no memory for their jobs. */
  roomPauseMs: 1000,
  /** How long cron lines are evaluated before the event loop may run. */
  cronSliceMs: 5,
  /**
   * How often the time is read while something waits for it: it may jump, and timers stop while the machine is
   * suspended.
   */
  clockPollMs: 1_000,
  /** How often a voter compares its clock with those of the others. */
  compareClocksMs: 5_000,
  /** How often a learner does. */
  learnersCompareMs: 60_000,
  /** Pause between two purge proposals. */
  purgePauseMs: 200,
  /** How often final jobs are counted again. */
  recountMs: 60 * 60 * 1000,
  /** When a new leader first has the members compare their states, and after an upgrade. */
  firstComparisonMs: 30_000,
  /** How often members are asked again while they compute the digests of their states, and for how long. */
  digestPollMs: 500,
  digestTimeoutMs: 5 * 60 * 1000,
} as const;
