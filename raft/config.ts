import type { Configuration, Entry, HardState, Index, NodeId, SnapshotMeta } from './types.ts';

/** The core measures time only in ticks. The caller chooses their length (10 ms on a LAN). */
export interface RaftOptions {
  /** Lower bound of the random election timeout, in ticks; the upper bound is twice this (paper §5.2, §9.3). */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** The maximum size of uncommitted entries; beyond it proposals are refused. */
  readonly maxUncommittedBytes: number;
  /** The maximum size of the entries in one appendEntries. */
  readonly maxAppendBytes: number;
  /** The maximum number and size of unacknowledged appendEntries for one follower. */
  readonly maxInflightAppends: number;
  readonly maxInflightBytes: number;
  /** The maximum size of the entries in one `Effects.committed`. */
  readonly maxApplyBytes: number;
  /** `lease`: reads need no round of heartbeats while a quorum has responded within the lease. */
  readonly reads: 'readIndex' | 'lease';
}

/** The state on disk when the node started. */
export interface StoredState {
  readonly hardState: HardState;
  readonly snapshot: SnapshotMeta | null;
  /** All entries after the snapshot, in order and without gaps. */
  readonly entries: readonly Entry[];
  /** The last index that the state machine has applied. */
  readonly applied: Index;
  /** The initial configuration, used when there is neither a snapshot nor a configuration entry. */
  readonly initial: Configuration;
}

export interface RaftDependencies {
  readonly id: NodeId;
  /** Identifies this start of the node, and is different for every start. */
  readonly session: string;
  /** Uniform in [0, 1). */
  readonly random: () => number;
}
