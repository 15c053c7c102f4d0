/**
 * The types of the consensus core. Names follow the Raft paper (Ongaro and Ousterhout 2014, extended version) and
 * Ongaro's dissertation (2014). Comments cite the section that a rule comes from.
 */

export type NodeId = string & { readonly __brand: 'NodeId' };
/** A log position, counted from 1; 0 is the position before the first entry. */
export type Index = number;
/** An election term, counted from 1; 0 is the term before the first election. */
export type Term = number;
/** Identifies a request to the core. Unique within the life of the process, and never reused. */
export type RequestId = number;

/** The voters and the learners. In a joint configuration (paper §6) `outgoing` contains the old voters. */
export interface Configuration {
  readonly voters: readonly NodeId[];
  /** The old voters in a joint configuration; otherwise empty. */
  readonly outgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Old voters that become learners when the joint configuration ends. */
  readonly learnersNext: readonly NodeId[];
}

export type Entry =
  | { readonly kind: 'data'; readonly index: Index; readonly term: Term; readonly data: Uint8Array }
  /** The entry that a new leader appends so that it can commit in its own term (paper §5.4.2, §8). */
  | { readonly kind: 'noop'; readonly index: Index; readonly term: Term }
  | {
      readonly kind: 'configuration';
      readonly index: Index;
      readonly term: Term;
      readonly configuration: Configuration;
    };

/** The state that must be durable before any response that depends on it (paper figure 2, "persistent state"). */
export interface HardState {
  readonly term: Term;
  readonly vote: NodeId | null;
  /** A lower bound of the commit index, which lets a restarted node apply entries sooner. Not needed for safety. */
  readonly commit: Index;
}

export interface SnapshotMeta {
  readonly index: Index;
  readonly term: Term;
  readonly configuration: Configuration;
}

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
}

export type Message =
  | (Envelope & {
      readonly kind: 'requestVote';
      readonly phase: 'preVote' | 'vote';
      readonly lastLogIndex: Index;
      readonly lastLogTerm: Term;
      /** `transfer` skips the lease check of the voters (dissertation §3.10, §4.2.3). */
      readonly reason: 'timeout' | 'transfer';
    })
  | (Envelope & {
      readonly kind: 'requestVoteResponse';
      readonly phase: 'preVote' | 'vote';
      readonly granted: boolean;
    })
  | (Envelope & {
      readonly kind: 'appendEntries';
      readonly prevLogIndex: Index;
      readonly prevLogTerm: Term;
      readonly entries: readonly Entry[];
      readonly leaderCommit: Index;
      /** The session of the follower that the leader knows; null before the first response. */
      readonly session: string | null;
    })
  | (Envelope & {
      readonly kind: 'appendEntriesResponse';
      readonly success: boolean;
      /**
       * With success: the last index that is known to match and is durable. Otherwise: the prevLogIndex that was
       * refused.
       */
      readonly index: Index;
      /** With a refusal: where the leader should continue (end of paper §5.3). */
      readonly hintIndex: Index;
      readonly hintTerm: Term;
      readonly session: string;
    })
  | (Envelope & {
      readonly kind: 'heartbeat';
      readonly commit: Index;
      /** The latest read round that a response to this heartbeat confirms; 0 for none. */
      readonly readRound: number;
      /**
       * The leader's tick when it sent the heartbeat. The lease starts then. With 0 here and in `readRound`, the
       * heartbeat only announces the commit index: a response would confirm nothing, and need not be sent.
       */
      readonly sentTick: number;
    })
  | (Envelope & {
      readonly kind: 'heartbeatResponse';
      readonly readRound: number;
      readonly sentTick: number;
      readonly session: string;
      /** The follower's last log index, so that the leader notices a lost log. */
      readonly lastIndex: Index;
    })
  /** Sent after the caller has transferred and verified the snapshot, which happens outside the core (paper §7). */
  | (Envelope & { readonly kind: 'installSnapshot'; readonly snapshot: SnapshotMeta })
  | (Envelope & { readonly kind: 'readIndex'; readonly id: RequestId; readonly session: string })
  | (Envelope & {
      readonly kind: 'readIndexResponse';
      readonly id: RequestId;
      readonly session: string;
      /**
       * The index at which the read may be served. Null refuses the read, because the receiver is not the leader or
       * does not know the commit index yet.
       */
      readonly index: Index | null;
    })
  | (Envelope & { readonly kind: 'timeoutNow'; readonly expectedLastIndex: Index });

export type MembershipChange =
  | { readonly kind: 'addLearner'; readonly node: NodeId }
  | { readonly kind: 'promote'; readonly node: NodeId }
  | { readonly kind: 'demote'; readonly node: NodeId }
  | { readonly kind: 'remove'; readonly node: NodeId }
  /** Replaces the whole configuration, through a joint one if necessary (paper §6). */
  | { readonly kind: 'replace'; readonly voters: readonly NodeId[]; readonly learners: readonly NodeId[] };
