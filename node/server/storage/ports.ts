import type { AuditEntry } from '../../../src/access/audit/entry.ts';
import type { JobListFilter } from '../../../src/api/endpoints/jobs.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { Entry, HardState, Index, PersistRequest, SnapshotMeta } from '../../../raft/index.ts';
import type { GroupId, JobId } from '../../../src/base/ids.ts';
import type { FinalState, Job } from '../../../src/jobs/job.ts';
import type { StateRecord, StateTable } from '../../../src/state/member.ts';

/** The Raft log and hard state on disk: one LevelDB, with one synced batch per write. */
export interface LogStore {
  /** The verified content of the disk, read once when the store is opened. */
  readonly loaded: {
    readonly hardState: HardState;
    readonly snapshot: SnapshotMeta | null;
    readonly entries: readonly Entry[];
  };
  /** Releases the entries of `loaded` once the core has copied them; otherwise they would stay in memory. */
  forgetEntries(): void;
  /**
   * Makes a request durable. Calls made during a sync share the next one, and complete in order. `request.snapshot`
   * replaces the log.
   * @throws Fault `diskFull`, `diskFailed`, after which the store accepts no more writes
   */
  persist(request: PersistRequest): Promise<void>;
  /** Deletes entries up to `meta.index`. The caller must have made the state durable up to that index. */
  compact(meta: SnapshotMeta): Promise<void>;
  /** Reports each sync for metrics: its duration in milliseconds, and the entries and bytes written. */
  onSync(listener: (sync: { readonly ms: number; readonly entries: number; readonly bytes: number }) => void): void;
  close(): Promise<void>;
}

/** A property by which jobs are found through the index, without reading other jobs. */
export type JobsAmong =
  | { readonly by: 'finalState'; readonly value: FinalState }
  | { readonly by: 'group'; readonly value: GroupId }
  | { readonly by: 'parent' | 'awaitedBy'; readonly value: JobId }
  | { readonly by: 'schedule'; readonly value: string }
  /** The value of the label `invocation`, which the actions of a build have. */
  | { readonly by: 'invocation'; readonly value: string }
  /** Any project or queue except the default one. */
  | { readonly by: 'project' | 'queue'; readonly value: string };

export interface StoredJobSearch {
  readonly filter: JobListFilter;
  /** The projects to search, written as in a grant. If this is absent, all are searched. */
  readonly projects?: readonly string[];
  /** The live jobs in memory. They are newer than the stored ones, and need not be decoded. */
  readonly live: ReadonlyMap<JobId, Job>;
}

/** A job that a search has visited, and that may match it. */
export interface SearchCandidate {
  readonly id: JobId;
  /** The job, or null if the search has excluded it without decoding it. */
  readonly job: Job | null;
}

/** The index data of a final job, which is known without reading the job. */
export interface KeptJob {
  readonly id: JobId;
  /** The log index of the job's record. */
  readonly index: Index;
  /** When the job's retention ends. */
  readonly until: Timestamp;
}

/**
 * The state machine's records on disk, in a separate LevelDB. Writes are not synced, because the log is durable: the
 * applied index in the same batch shows from where to replay it.
 */
export interface StateStore {
  readonly applied: Index;
  /**
   * Returns all records except final jobs, to load the state into memory at the start. They come in batches, because
   * single records would take a tenth longer.
   */
  load(): AsyncIterable<readonly StateRecord[]>;
  /** Writes changes and the applied index in one atomic batch. Calls complete in order. */
  write(records: readonly StateRecord[], applied: Index): Promise<void>;
  get<Table extends StateTable>(table: Table, key: string): Promise<StateRecord<Table>['value']>;
  /** Returns the entries of the audit log with these keys, with null for each one that is missing. */
  auditEntries(keys: readonly string[]): Promise<readonly (AuditEntry | null)[]>;
  /** Returns live and final jobs, newest ID first, only with IDs below `before`. */
  jobs(before: string | null): AsyncIterable<Job>;
  /**
   * Returns the jobs with this property, in the order of `jobs`. The cost does not depend on the number of other jobs.
   */
  jobsAmong(among: JobsAmong, before: string | null): AsyncIterable<Job>;
  /**
   * Returns all jobs that a search wants, in the same order, and some that the caller must filter out. Each candidate
   * takes a small amount of work, so the caller can limit the work by counting them.
   */
  candidates(search: StoredJobSearch, before: string | null): AsyncIterable<SearchCandidate>;
  /** Returns the final jobs whose retention time ends first, in that order, or those that follow `after`. */
  firstToExpire(limit: number, after?: KeptJob | null): Promise<readonly KeptJob[]>;
  /** Counts final jobs by reading all their index rows in steps, at some hundred thousand per second. */
  countFinal(): Promise<number>;
  /** Counts the live and final jobs of each project except the default one, at the same speed. */
  countByProject(): Promise<ReadonlyMap<string, number>>;
  /** Makes everything written so far durable. */
  flush(): Promise<void>;
  /** Returns a consistent view of all records for a snapshot: its applied index, and its bytes in chunks. */
  dump(): Promise<{ readonly applied: Index; readonly chunks: AsyncIterable<Uint8Array>; close(): Promise<void> }>;
  /**
   * Computes a digest of the records as they are after the writes requested so far, without later ones. It takes
   * seconds, and pauses often so that it does not block the event loop.
   * @param from the first key to include; see `StateDigest.next`
   * @param signal aborts the computation, which then rejects
   */
  digest(from: string, signal: AbortSignal): Promise<StateDigest>;
  close(): Promise<void>;
}

/** A digest of a limited part of the state. It is equal on all members whose records are equal. */
export interface StateDigest {
  /** The SHA-256 of the included records of each table. */
  readonly tables: Readonly<Record<string, string>>;
  /** The first key that was not included; empty when there are no more. */
  readonly next: string;
}

/**
 * Receives snapshots. They are written next to the live state, verified, made durable and then activated by one rename.
 */
export interface SnapshotInbox {
  /**
   * Stores a snapshot next to the live state.
   * @throws Fault `corrupt` when the checksum or the framing is wrong, `diskFull`
   */
  receive(chunks: AsyncIterable<Uint8Array>): Promise<ReceivedSnapshot>;
}

export interface ReceivedSnapshot {
  readonly applied: Index;
  /** Replaces the state on disk, and returns a store for the new one. The previous store must be closed first. */
  install(): Promise<StateStore>;
  discard(): Promise<void>;
}
