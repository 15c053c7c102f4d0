import type { Index, Term } from '../../../raft/types.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { NodeWarning } from '../../platform/node-warnings.ts';

/** What the leader knows about the other members. */
export interface MemberReport {
  readonly term: Term;
  readonly lastIndex: Index;
  readonly commitIndex: Index;
  readonly members: readonly ReportedMember[];
  /** Time until the level of the cluster is raised without a request; null when that is not planned. */
  readonly upgradeInMs: number | null;
  /** Null: there is none, or a majority agreed and the others had to stop. */
  readonly stateDifference: StateDifference | null;
}

/** The members have different states, and no majority has the same. */
export interface StateDifference {
  /** The log index at which they were compared. */
  readonly index: Index;
  /** The tables whose records differ. */
  readonly tables: readonly string[];
  /** Members with equal states. */
  readonly groups: readonly (readonly NodeId[])[];
}

export interface ReportedMember {
  readonly id: NodeId;
  /** The member has durably stored the log up to this index. */
  readonly matchIndex: Index;
  /** Whether it has responded within an election timeout. */
  readonly isAlive: boolean;
  /** Whether its log is close enough to the leader's to vote. */
  readonly isCaughtUp: boolean;
  /** Time since its last response; null if it has not responded since this leader was elected. */
  readonly heardMsAgo: number | null;
}

/** `check`: whether a member could accept data of a level. `prepare`: it commits to that level permanently. */
export type LevelRequest = 'check' | 'prepare';

/** The digest of a member's state at the index that it was asked for. */
export interface ReportedDigest {
  /** Of the program: only equal versions are compared. */
  readonly version: string;
  /** By table. `computing`: ask again. `none`: the member did not compute it at this index. */
  readonly digest: Readonly<Record<string, string>> | 'computing' | 'none';
}

/** The progress that a member reports about itself. */
export interface MemberPosition {
  readonly commitIndex: Index;
  readonly appliedIndex: Index;
  /**
   * The time of its system clock, minus the monotonic time of the receiver when that read it, so that clocks can be
   * compared. Null: its version does not report it.
   */
  readonly clock: number | null;
  /**
   * Whether its jobs run as root because its operator configured no user. False: also if its version does not report
   * it.
   */
  readonly rootJobs: boolean;
  /** Those that should be the same on all members, by their flags. Absent if its version does not report them. */
  readonly settings?: Readonly<Record<string, string>> | undefined;
  /** Empty also if its version does not report them. */
  readonly warnings: readonly NodeWarning[];
}
