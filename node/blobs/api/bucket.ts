import type { Timestamp } from '../../../src/base/time.ts';
import type { ContentRoot } from '../../../src/content/cas/walk-content.ts';
import type { CatalogObject, Checkpoint, DeletedOutputs, JournalView } from '../../../src/space/bucket.ts';

/** How a bucket is reached. */
export interface BucketAccess {
  /** `s3://BUCKET/PREFIX?OPTIONS`. */
  readonly address: string;
  /** The environment variables `AWS_*`, and those that configure proxies. */
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** The cluster's bucket, as the main thread reports it whenever its record in the state changes. */
export interface BucketSettings extends BucketAccess, Pick<JournalView, 'movedIn'> {
  /** During a move, the bucket that still has the older objects. */
  readonly previous?: BucketAccess;
  /** The id of the cluster that was first given the bucket. A recovery changes `clusterId`, but not this. */
  readonly origin: string;
  readonly clusterId: string;
  /** The maximum total size of the blobs in the bucket. */
  readonly spaceBytes: number;
  /** The position of the latest segment of the journal, or 0. */
  readonly position: number;
}

/** The replicated state, as the blob thread uses it for the bucket. All methods throw the errors of proposals. */
export interface BucketLog {
  /**
   * Reads the journal. The result includes everything that was committed before the call.
   * @param from the first position that is wanted
   */
  read(from: number): Promise<JournalView>;
  /**
   * Commits a segment at the next position.
   * @param round the `JournalView.round` in the ids of the segment and of all objects that it adds
   * @throws Rejection if that round is too old, the journal is full or the bucket belongs to another cluster
   */
  append(segment: CatalogObject, round: Timestamp): Promise<void>;
  /**
   * Replaces the segments up to the checkpoint's position.
   * @throws Rejection as `append`, and if a later checkpoint exists
   */
  checkpoint(checkpoint: Checkpoint, round: Timestamp): Promise<void>;
  /**
   * Commits a segment and a checkpoint at its position in one step, so that every member loads the checkpoint.
   * @throws Rejection as `append`, and if another segment has taken that position
   */
  replaceJournal(segment: CatalogObject, checkpoint: Checkpoint, round: Timestamp): Promise<void>;
  /** Ends the move that began in this round. */
  endMove(movedIn: Timestamp): Promise<void>;
  /**
   * Removes and returns some records of deleted outputs, and sets `JournalView.releasedIn` if there are any.
   * @throws Rejection unless `round` is the current round
   */
  beginRelease(round: Timestamp): Promise<readonly DeletedOutputs[]>;
  /** Changes `JournalView.isHeld`, if the level of the cluster has it. */
  setDeletionPause(isPaused: boolean): Promise<void>;
  /** Advances `JournalView.completeSince` to the present, if the level of the cluster has it. */
  acceptGaps(): Promise<void>;
  /** Clears `JournalView.releasedIn`, if it is still this round. */
  endRelease(round: Timestamp): Promise<void>;
  /**
   * Returns a page of the jobs, or of the names and schedules, with their content.
   * @param after the `next` of the previous page, or null for the first one
   */
  owners(kind: 'jobs' | 'names', after: string | null): Promise<OwnerPage>;
  /**
   * Begins a round of garbage collection, by advancing `JournalView.round` to the time of the cluster. The round never
   * moves backwards.
   */
  beginRound(): Promise<void>;
  /**
   * Returns whether this member is the leader. If it is, the blob thread knows all blobs that the committed state
   * needs.
   */
  leads(): Promise<boolean>;
}

/** A part of what a job or a name refers to. */
export interface OwnedContent {
  /** `job`, `schedule`, or the space of a name, such as `image` or `cache`. */
  readonly kind: string;
  readonly project: string;
  /** The id of the job, or the name. */
  readonly name: string;
  readonly part: 'inputs' | 'outputs' | 'log' | 'content';
  readonly roots: readonly ContentRoot[];
  /** The end of the retention, or null for content that is needed for as long as it is listed here. */
  readonly keepUntil: Timestamp | null;
  /** Whether unfinished work needs these outputs, so that they must outlast `keepUntil`. */
  readonly isNeeded?: boolean;
  /** Whether these outputs were stored with an earlier `keepUntil`, because their job had not ended. */
  readonly isExtended?: boolean;
  /** For outputs and logs, when their attempt ended. */
  readonly endedAt?: Timestamp;
}

export interface OwnerPage {
  readonly owned: readonly OwnedContent[];
  /** Null on the last page. */
  readonly next: string | null;
}

/**
 * Why nothing is deleted from the bucket until an operator has verified it.
 * - `secondWriter`: the bucket has a journal that this cluster did not write.
 * - `rebuilt`: the catalog was rebuilt from the objects, so it may lack blobs and retentions. A move from a bucket
 *   whose deletion pauses could not be read counts as that too.
 */
export const DELETION_PAUSES = ['secondWriter', 'rebuilt'] as const;
export type DeletionPause = (typeof DELETION_PAUSES)[number];

export interface VerifyOptions {
  /** Whether to read every byte, instead of comparing only the sizes of the objects. */
  readonly readsAll: boolean;
  /** Whether the operator has declared that a second writer is gone for good. */
  readonly takesOver: boolean;
  /** Whether to give up what a move cannot copy, what the catalog lacks, and what exceeds the space. */
  readonly acceptsLoss: boolean;
}

/** The result of comparing the catalog with the bucket. */
export interface VerifyReport {
  readonly objects: number;
  readonly blobs: number;
  /** The blobs that were missing from the catalog or counted as damaged, and were found intact in the bucket. */
  readonly recoveredBlobs: number;
  /** The damaged blobs that a member still has, and uploads again or has uploaded during the verification. */
  readonly blobsOnDisks: number;
  /** The damaged blobs of which there is no other copy. */
  readonly lostBlobs: number;
  /** The objects that can be read although the bucket does not list them, so that they may be another service's. */
  readonly unlistedObjects: number;
  /** The first of the `affectedCount` parts of jobs and names that lack a blob. */
  readonly affected: readonly Pick<OwnedContent, 'kind' | 'project' | 'name' | 'part'>[];
  readonly affectedCount: number;
  /** Whether the bucket still has the journal of a second writer, so that nothing is deleted. */
  readonly hasSecondWriter: boolean;
  /** Whether a rebuilt catalog lacks content, so that nothing is deleted until that is back or given up. */
  readonly awaitsContent: boolean;
  /** Whether a rebuilt catalog exceeds the bucket's space, so that nothing is deleted until an operator has decided. */
  readonly awaitsSpace: boolean;
  /** Whether some of the content may have been only in the previous bucket of a move. */
  readonly isMoving: boolean;
}

export interface BucketFailure {
  /** Milliseconds since the epoch. */
  readonly since: number;
  readonly message: string;
}

export interface BucketRequests {
  readonly get: number;
  readonly put: number;
  readonly list: number;
  readonly delete: number;
}

/** How one member sees the bucket. Counters begin at the start of the member. */
export interface BucketStatus {
  /** The number of blobs in this member's catalog, excluding those that are about to be deleted. */
  readonly blobs: number;
  readonly bytes: number;
  readonly spaceBytes: number;
  /** The number of blobs whose objects were found missing or damaged. */
  readonly damagedBlobs: number;
  /**
   * When the latest sweep (a pass that uploads the blobs of this member's disk) began that left nothing to upload, or
   * null if there was no such sweep.
   */
  readonly uploadedUntil: number | null;
  /** The current failure, or null while the bucket works. */
  readonly failure: BucketFailure | null;
  /** Why nothing is deleted, as far as this member has looked. The leader looks regularly. */
  readonly deletionPauses: readonly DeletionPause[];
  /** The number of requests of each kind. A multipart upload and a listing of several pages each count once. */
  readonly requests: BucketRequests;
  readonly bytesWritten: number;
  readonly bytesRead: number;
}
