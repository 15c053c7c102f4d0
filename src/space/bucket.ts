// What the replicated state knows about the cluster's bucket (docs/internals/formats.md#the-bucket). The state does not
// list blobs. It orders the objects that describe the catalog, so that every member builds the same catalog.
import type { Timestamp } from '../base/time.ts';

/** The project and name under which the bucket's credentials are encrypted. No real project begins with a blank. */
export const BUCKET_SECRETS_NAME = { project: ' storage', name: 'bucket' } as const;
/** The default of `spaceBytes`. `apply` uses this value, so it can change only with the level of the cluster. */
export const DEFAULT_BUCKET_SPACE_BYTES = 10 * 1024 ** 4;
/**
 * The minimum of `spaceBytes`. A smaller value is probably a number that lacks its unit, and would make nearly all
 * content give way.
 */
export const LEAST_BUCKET_SPACE_BYTES = 1024 ** 3;
export const TOO_LITTLE_BUCKET_SPACE = 'must be at least 1GiB; write it with its unit, such as 5TiB';

/** During a move, the table of buckets has the earlier record under this key. Only its way of access is used. */
export const PREVIOUS_BUCKET_KEY = 'previous';

export interface BucketRecord extends Pick<JournalView, 'movedIn' | 'releasedIn' | 'isHeld' | 'completeSince'> {
  /** `s3://BUCKET/PREFIX?OPTIONS`. Only a move changes the bucket and the prefix. */
  readonly address: string;
  /** The encrypted JSON of `StoredCredentials`, or null if each member uses the credentials of its machine. */
  readonly sealed: string | null;
  /** The maximum total size of the blobs in the bucket. */
  readonly spaceBytes: number;
  /** The id of the cluster that was first given the bucket. */
  readonly origin: string;
  /** The cluster that may write. A recovered cluster has another id, and only reads until the bucket is set again. */
  readonly clusterId: string;
  /** When the latest round of garbage collection began: see `JournalView`. The value never decreases. */
  readonly round: Timestamp;
  /** The position of the latest segment, or 0. */
  readonly position: number;
  readonly checkpoint: Checkpoint | null;
}

/** The outputs of a deleted job, which the bucket still keeps for their retention. */
export interface DeletedOutputs {
  readonly job: string;
  /** The root of each attempt's outputs, such as `sha256:…`. */
  readonly trees: readonly string[];
  readonly deletedAt: Timestamp;
}

/** An object in the bucket that lists changes of the catalog. */
export interface CatalogObject {
  readonly id: string;
  readonly sha256: string;
  readonly bytes: number;
}

/** One step of the journal. Applying all segments in the order of their positions gives the catalog. */
export interface Segment extends CatalogObject {
  /** The first segment has position 1, and there are no gaps. */
  readonly position: number;
  /** The time of the cluster when the segment was committed. */
  readonly at: Timestamp;
}

/** The whole catalog at one position of the journal. It replaces the segments up to that position. */
export interface Checkpoint {
  readonly position: number;
  /** The id of the segment at that position. */
  readonly segment: string;
  readonly parts: readonly CatalogObject[];
}

/** The journal as a member reads it from the state. */
export interface JournalView {
  /**
   * When the latest round of garbage collection began. The id of each object contains the round in which its upload
   * began. The state refuses new references to an object whose round is more than `bucketUploadMs` before the latest
   * round. An unreferenced object of that age can therefore be deleted safely.
   */
  readonly round: Timestamp;
  /** The round with which the latest move began. The state refuses references to objects of earlier rounds. */
  readonly movedIn?: Timestamp;
  /**
   * The round in which the leader has ended the retention of deleted jobs' outputs. Other jobs may have the same blobs,
   * so none is dropped until the leader has recorded the retention of all jobs again, which removes this field.
   */
  readonly releasedIn?: Timestamp;
  /** Set while a rebuilt catalog awaits its verification. The bucket has a mark for that too, but may be rolled back. */
  readonly isHeld?: true;
  /**
   * Outputs and logs of attempts that ended before this time may have given way, or their loss was accepted. Later ones
   * are lost if they are absent during their retention. Absent below level 6.
   */
  readonly completeSince?: Timestamp;
  readonly checkpoint: Checkpoint | null;
  /** The segments after the checkpoint, in order, without those before the position that was asked for. */
  readonly segments: readonly Segment[];
}
