import type { Timestamp } from '../../../src/base/time.ts';
import type { CatalogObject, Checkpoint, JournalView } from '../../../src/space/bucket.ts';

/** The cluster's bucket, as the main thread reports it whenever its record in the state changes. */
export interface BucketSettings {
  /** `s3://BUCKET/PREFIX?OPTIONS`. The bucket and the prefix never change. */
  readonly address: string;
  /** The environment variables `AWS_*`, and those that configure proxies. */
  readonly env: Readonly<Record<string, string | undefined>>;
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
  /** The number of requests of each kind. A multipart upload and a listing of several pages each count once. */
  readonly requests: BucketRequests;
  readonly bytesWritten: number;
  readonly bytesRead: number;
}
