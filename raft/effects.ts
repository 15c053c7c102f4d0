import type {
  Entry,
  HardState,
  Index,
  MembershipChange,
  Message,
  NodeId,
  RequestId,
  Role,
  SnapshotMeta,
  Term,
} from './types.ts';

/** Everything that can happen to the core. The caller owns the disk, the network and time. */
export type Input =
  /** One tick of the caller's clock. After a stall the caller sends a single tick, not the missed ones. */
  | { readonly kind: 'tick' }
  /** The caller noticed that ticks were late: leases that were held or granted before no longer count. */
  | { readonly kind: 'stalled' }
  | { readonly kind: 'message'; readonly message: Message }
  /** `data` becomes one entry. It is appended or refused as a whole. */
  | { readonly kind: 'propose'; readonly id: RequestId; readonly data: Uint8Array }
  | { readonly kind: 'changeMembership'; readonly id: RequestId; readonly change: MembershipChange }
  | { readonly kind: 'read'; readonly id: RequestId }
  | { readonly kind: 'transfer'; readonly to: NodeId }
  /** The `PersistRequest` with this seq and all earlier ones are durable. */
  | { readonly kind: 'persisted'; readonly seq: number }
  /** The state machine has applied all entries up to and including `index`. */
  | { readonly kind: 'applied'; readonly index: Index }
  | { readonly kind: 'unreachable'; readonly peer: NodeId }
  | { readonly kind: 'snapshotResult'; readonly peer: NodeId; readonly result: 'delivered' | 'failed' }
  /** The log up to `index` is no longer needed, because the state machine is durable up to there. */
  | { readonly kind: 'compact'; readonly index: Index }
  /** A sync has taken another election timeout. A leader may then step down. */
  | { readonly kind: 'diskStalled' };

/**
 * One atomic, synced write. Its parts are applied in this order: truncate, append, then hard state and snapshot. The
 * storage may merge consecutive requests into one batch, but must keep their order. With a `snapshot` all entries are
 * dropped, and the log continues after `snapshot.index`.
 */
export interface PersistRequest {
  readonly seq: number;
  readonly hardState: HardState | null;
  /** Entries from this index on are deleted first; null when there is no conflict. */
  readonly truncateFrom: Index | null;
  readonly entries: readonly Entry[];
  readonly snapshot: SnapshotMeta | null;
  /** Messages to send only after this request is durable: votes, vote requests, append acknowledgements. */
  readonly messages: readonly Message[];
}

export type RefusalReason =
  | 'notLeader'
  | 'leadershipTransfer'
  | 'uncommittedLimit'
  | 'readLimit'
  | 'changeInProgress'
  | 'noCommitInTerm'
  | 'invalidChange';

export interface Refusal {
  readonly id: RequestId;
  readonly reason: RefusalReason;
  readonly leader: NodeId | null;
}

export interface RoleChange {
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | null;
}

/** What the caller has to do after a step. Parts without content are empty arrays or null. */
export interface Effects {
  readonly persist: readonly PersistRequest[];
  /** Messages to send immediately, in parallel with the disk write: appends and heartbeats. */
  readonly messages: readonly Message[];
  /** Newly committed entries in index order, including noop and configuration entries. */
  readonly committed: readonly Entry[];
  /**
   * Accepted proposals and their positions in the log. A proposal is committed only if the entry at `index` still has
   * this `term` then.
   */
  readonly accepted: readonly { readonly id: RequestId; readonly index: Index; readonly term: Term }[];
  readonly refused: readonly Refusal[];
  /** A read may be served once the state machine has applied `index`. Each id is answered here or in `refused`. */
  readonly reads: readonly { readonly id: RequestId; readonly index: Index }[];
  /** Peers that need a snapshot. The caller reports the result with a `snapshotResult`. */
  readonly snapshots: readonly { readonly to: NodeId; readonly term: Term }[];
  /**
   * The state machine must be replaced by the snapshot with this meta, after its `persist`. In the first step after a
   * start, `persist` may have no snapshot: the disk already has the meta, but the node stopped before it restored the
   * state machine. No committed entries are returned until an `applied` input confirms the restore.
   */
  readonly restore: SnapshotMeta | null;
  readonly roleChange: RoleChange | null;
}
