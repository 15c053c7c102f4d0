import { JOBS_PER_PURGE } from '../../../src/state/member.ts';

export const LEADER_LIMITS = {
  /** The number of final jobs that one proposal purges. */
  purgesPerRound: JOBS_PER_PURGE,
  /** The number of placements in one proposal. */
  placementsPerRound: 512,
  /** The number of lease renewals in one request to the leader. */
  renewalsPerRequest: 2_000,
  /** The number of lost runners, of silent or overdue attempts, or of expired leases of groups in one proposal. */
  lossesPerRound: 256,
  /** The number of firings of schedules in one proposal. */
  firingsPerRound: 512,
  /**
   * The number of missed times of schedules that one round counts. If there are more, the count is reported as a
   * minimum.
   */
  missedPerRound: 10_000,
  /** The number of membership changes that one review makes, one after another. The next review makes the rest. */
  changesPerReview: 32,
} as const;

export const LEADER_TIMES = {
  /** The interval between reviews of the leases and of the membership. */
  reviewMs: 500,
  /** The least time between two requests of a member to renew the leases of its workers and hosted runners. */
  renewalBatchMs: 100,
  /** How long a member waits for the leader to answer a request to renew leases. */
  renewalTimeoutMs: 2_000,
  /** How long the leader may delay declaring workers and hosted runners lost, to batch them with further expiries. */
  lossGatherMs: 3_000,
  /** The silence of a member after which its pools get another manager. */
  managerSilenceMs: 3_000,
  /** The interval between searches for attempts that workers should have stopped. */
  overdueReviewMs: 60_000,
  /** The pause after a proposal of the leader that was not committed. */
  retryPauseMs: 100,
  /** The pause before the jobs that a round had to leave out are considered, if nothing else happens. */
  leftOutPauseMs: 1000,
  /** The interval between searches for deadlocks of nested jobs. */
  deadlockReviewMs: 1_000,
  /** The pause before due schedules are tried again while a node has no memory for their jobs. */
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
  /** How often a learner compares its clock with those of the voters. */
  learnersCompareMs: 60_000,
  /** The pause between two proposals to purge jobs. */
  purgePauseMs: 200,
  /** How often final jobs are counted again. */
  recountMs: 60 * 60 * 1000,
  /** The delay of the first comparison of the members' states after an election or an upgrade. */
  firstComparisonMs: 30_000,
  /** How often members are asked again while they compute the digests of their states, and for how long. */
  digestPollMs: 500,
  digestTimeoutMs: 5 * 60 * 1000,
} as const;
