import type { RaftOptions } from '../../../raft/index.ts';
import type { TimingConfig } from '../config/config.ts';

/** Internal limits of the replica. Exceeding `proposalBytes` gives `tooLarge`; a full backlog gives `overloaded`. */
export const REPLICA_LIMITS = {
  /** The limits for packing proposals into one log entry. A larger proposal gets an entry of its own. */
  entryBytes: 256 * 1024,
  entryProposals: 4096,
  /**
   * The most bytes of one encoded proposal. An entry that is larger than a frame between members could never be
   * replicated.
   */
  proposalBytes: 16 * 1024 * 1024,
  /** The number and total size of this node's proposals that may wait for their result. */
  pendingProposals: 20_000,
  pendingProposalBytes: 64 * 1024 * 1024,
  /** The number of reads that may wait for a confirmed index. */
  pendingReads: 20_000,
  /** The number and total size of entries that may be applied in memory but not yet written to the state's database. */
  unwrittenEntries: 4096,
  unwrittenBytes: 16 * 1024 * 1024,
  /** The log is compacted when it exceeds this many entries or bytes, including what the last compaction kept. */
  compactEntries: 10_000,
  compactBytes: 64 * 1024 * 1024,
  /** A compaction keeps this many entries for slow followers. */
  keptEntries: 5_000,
  /** The log may grow to this size while an active follower lacks older entries. */
  retainedEntries: 100_000,
  retainedBytes: 256 * 1024 * 1024,
  /**
   * The factor on `retainedEntries` and `retainedBytes` while a follower fetches a snapshot and catches up, which
   * can take many minutes.
   */
  retainedForSnapshot: 8,
} as const;

export const REPLICA_TIMES = {
  /** A proposal without a result is sent again after this time, because its leader may have failed. */
  reproposeMs: 1_000,
  /** The limit for `reproposeMs`, which doubles with each attempt. */
  reproposeMaxMs: 8_000,
  /** The caller receives `timedOut` after this time. */
  proposalDeadlineMs: 30_000,
  /** A proposal that could not be sent to any leader within this time fails. It has certainly not been applied. */
  leaderlessMs: 10_000,
  /**
   * A membership change fails with `timedOut` after this time. It is shorter than `proposalDeadlineMs`, because a node
   * that forwarded the change waits that long for the response.
   */
  changeDeadlineMs: 10_000,
  readDeadlineMs: 10_000,
  forwardTimeoutMs: 5_000,
  /** The pause between attempts while no leader is known or after the leader refused. */
  retryPauseMs: 20,
  /** A follower gives up a snapshot when nothing has arrived for this long. */
  snapshotStallMs: 5 * 60_000,
  /** The leader waits this long for the follower to report the end of the transfer. */
  snapshotTimeoutMs: 12 * 60 * 60_000,
  /** After a snapshot, the log is kept for the follower for as long as the transfer took, and at least this long. */
  snapshotCatchUpMs: 10_000,
  /** A follower that could not fetch a snapshot is asked again after this time. It doubles with each failure. */
  snapshotRetryMs: 250,
  snapshotRetryMaxMs: 30_000,
} as const;

export type ReplicaLimits = Readonly<Record<keyof typeof REPLICA_LIMITS, number>>;
export type ReplicaTimes = Readonly<Record<keyof typeof REPLICA_TIMES, number>>;

/**
 * Returns the options of the Raft core, with times converted to ticks. An append is small enough for one disk sync and
 * one network frame.
 */
export function raftOptions(timing: TimingConfig): RaftOptions {
  return {
    electionTicks: Math.max(2, Math.round(timing.electionMs / timing.tickMs)),
    heartbeatTicks: Math.max(1, Math.round(timing.heartbeatMs / timing.tickMs)),
    maxUncommittedBytes: 64 * 1024 * 1024,
    maxAppendBytes: 1024 * 1024,
    maxInflightAppends: 64,
    maxInflightBytes: 16 * 1024 * 1024,
    // Applying blocks the event loop, so one batch is limited to the same size as `entryBytes`.
    maxApplyBytes: 256 * 1024,
    reads: 'readIndex',
  };
}
