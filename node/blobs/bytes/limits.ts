import { LIMITS } from '../../../src/base/limits.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

/** Internal limits of the blob store and its replication. Tests use other values for some. */
export const BLOB_LIMITS = {
  /** The maximum size of one blob. Apart from the limits of uploads, this is the only limit here that users see. */
  blobBytes: LIMITS.blobBytes,
  /** The number of bytes that are read, hashed and passed on at a time. */
  chunkBytes: 256 * KIB,
  /** Blobs up to this size are stored in the index. Above it, a file costs less CPU time. */
  inlineBytes: 8 * KIB,
  /**
   * Blobs up to this size are sent between members in one message of a shared stream, larger ones in a stream of their
   * own.
   */
  shortBytes: 256 * KIB,
  /** Small blobs are stored and copied in batches of at most this size and number. */
  batchBytes: 2 * MIB,
  batchBlobs: 2048,
  /** A batch with this many new bytes becomes a pack. */
  packMinBytes: 256 * KIB,
  /** Removed blobs that are still in packs may occupy this fraction of the capacity, in addition to the capacity. */
  wastedPart: 1 / 16,
  /**
   * Blobs are synced in steps of this size, so that a sync of the consensus log never waits for many unsynced bytes.
   */
  syncEveryBytes: 2 * MIB,
  /** The maximum size of one write to the file of a new blob. The same number of bytes can arrive during that write. */
  writeBytes: MIB,
  /**
   * The number of concurrent disk operations. They run on the thread pool that also syncs the consensus log, which has
   * four threads per process.
   */
  diskOperations: 2,
  /** While a blob of unknown size is written, space is reserved in steps of this size. */
  spaceStepBytes: 8 * MIB,
  /** This fraction of the disk stays free, up to `reservedBytes`: a node stops when it cannot write its log. */
  reservedPart: 0.05,
  reservedBytes: 512 * MIB,
  /**
   * If evicting what a disk lacks was not enough, this much more is evicted. An eviction itself writes to the index
   * and rewrites packs, which can take more room than a few small blobs give.
   */
  diskMarginBytes: 2 * MIB,
  /** When there is no room, this fraction of the capacity, up to `evictedBytes`, is evicted at once while puts wait. */
  evictedPart: 1 / 64,
  evictedBytes: 256 * MIB,
  /**
   * Named content, such as caches, is deleted in steps of at least this fraction of a project's bytes of that kind,
   * because the needed blobs must be found again after each step.
   */
  releasedPart: 1 / 8,
  /** An eviction waits this long for named content, such as caches, to be deleted. */
  releaseMs: 10_000,
  /** On a full disk, an eviction waits this long for the machine to remove idle inputs, caches and images. */
  freeIdleMs: 30_000,
  /** A machine that had no idle content is not asked for room again for this long. */
  freeIdlePauseMs: 10_000,
  /** Blobs that were stored or used within this time give way last. */
  recentMs: 10 * 60_000,
  /**
   * Blobs that were stored or used within this time give way even later than other recent ones. It usually suffices for
   * a put to make its copies, and for the end of a job to be committed.
   */
  arrivingMs: 60_000,
  /** For at least this many of the newest outputs and logs, the time at which they were stored is remembered. */
  recentBlobs: 100_000,
  /** A store with at most this many blobs is surveyed (counted by `Surveyor`) before each eviction. */
  quickSurveyBlobs: 10_000,
  /** A larger store is surveyed again once this fraction of its capacity has been written. */
  surveyPart: 1 / 32,
  /** The number of blobs that a survey counts in one step. */
  surveyBatch: 1024,
  /** The number of blobs that an eviction examines in one step. */
  evictionBatch: 256,
  /** After an attempt that evicted nothing, the next one waits this long. */
  evictionPauseMs: 1000,
  /** Memory for cached folders of trees. */
  folderBytes: 24 * MIB,
  /**
   * The size of the Bloom filter of needed blobs. A smaller filter has more false positives, which keeps more unneeded
   * blobs.
   */
  neededMarksBytes: 8 * MIB,
  /** Maximum number of folders in the trees of unfinished jobs; beyond it nothing is evicted. */
  neededFolders: 4_000_000,
  /**
   * The maximum numbers of needed folders and files of one top-level project. What its jobs need beyond them may be
   * evicted.
   */
  projectFolders: 2_000_000,
  projectFiles: 20_000_000,
  /** The fraction of the space that one top-level project may keep from eviction or reserve for uploads. */
  projectPart: 1 / 2,
  /** Folders that jobs need and that were missing are looked up again after this time. */
  neededRetryMs: 10_000,
  /**
   * The folders that were read for a project are remembered for this long after its last job, so the next job can reuse
   * them.
   */
  neededIdleMs: 5 * 60_000,
  /** Unless a blob is stored again, its use is recorded only when the last recorded use is at least this old. */
  touchEveryMs: 60_000,
  /** The number of uses that are recorded in one write. */
  usesAtOnce: 4096,
  /** A put waits at most this long for another put of the same blob to finish. */
  sharedPutMs: 5000,
  /** The maximum number of unfinished uploads, and how long an unused upload is kept. */
  uploads: LIMITS.blobUploads,
  uploadIdleMs: LIMITS.blobUploadIdleMs,
  /** A call for an upload waits at most this long for another one to finish. */
  uploadWaitMs: 2000,
  /** How long an upload in parts is kept when it is not used. Clients give up sooner. */
  partIdleMs: 10 * 60_000,
  /** The approximate number of bytes of a part that are written, or passed to another member, at a time. */
  appendBytes: MIB,
  /** The number of concurrent fetches from other registries on one node, and how long one fetch may take. */
  mirrorFetches: LIMITS.mirrorFetches,
  mirrorFetchMs: 60 * 60_000,
  /** The number of members that are asked to fetch content before this node fetches it itself. */
  mirrorMembers: 2,
  /** A member that could not reach a registry is not asked again for this long. */
  mirrorAvoidMs: 5 * 60_000,
  /** A request to another registry fails when the registry sends nothing for this long. */
  mirrorStallMs: 30_000,
  /** The time that another registry may take to resolve a tag. */
  mirrorTagMs: 5000,
  /**
   * An image layer whose fetch takes longer than this is forwarded while it arrives. If a fetch fails sooner, clients
   * get the reason.
   */
  mirrorForwardAfterMs: 1000,
  /** Data that was written this long ago counts as synced by the operating system: Linux does so within 35 s. */
  unsyncedMs: 120_000,
  /**
   * For this long after a blob was lost, the file of any blob is checked before the blob is reported as present.
   */
  checkAfterLossMs: 10 * 60_000,
  /** The maximum number of damaged files that are kept for an operator to inspect. */
  damagedFiles: 16,
  /** The folder check yields to other work after this many files. */
  checkedFiles: 256,

  /**
   * The maximum number and total size of the action results on one node. They do not count towards the space for blobs.
   */
  results: 4_000_000,
  resultBytes: 2048 * MIB,
  /** Each action result is stored on this many members, which means all members in most clusters. */
  resultCopies: 5,
  /** A node that was left out of the write of a result stops returning the earlier result within this time. */
  resultLeaseMs: 1000,
  /** Blobs of builds up to this size get copies beyond the configured number, so that more look-ups are local. */
  spareCopyBytes: 64 * KIB,
  /** The follow-up work for the blobs of cache hits is collected for this long, and for at most `followUps` blobs. */
  followUpMs: 1000,
  followUps: 16_384,

  scrubBytesPerSecond: 8 * MIB,
  /** Minimum time between the starts of two scrubbing rounds. */
  scrubEveryMs: 24 * 60 * 60 * 1000,
  scrubPauseMs: 60_000,

  /** A member that is disconnected for this long no longer counts as a holder, and its blobs are copied elsewhere. */
  goneAfterMs: 20_000,
  /** A write waits this long for enough members to be connected. */
  holdersWaitMs: 3000,
  /** How often a member is asked whether it still leaves, or still has blobs that lack copies. */
  reportEveryMs: 500,
  /** A leaving node hands over for this long before it reports how many blobs are left, and then continues. */
  handOverMs: 15_000,
  /**
   * A node that was asked to hand over does not count as a holder for this long, in case it does not leave after all.
   */
  leavingMs: 10 * 60_000,
  /** A request fails when the member sends nothing for this long. */
  stallMs: 10_000,
  /** While it fetches a copy, a member reports progress at this interval. */
  progressMs: 1000,
  /** An action that is executed within this time after a cache miss is not looked up at other members again. */
  missMs: 2000,
  misses: 10_000,
  /** Replaces `keepMs` for a blob that was reported as present to a client or a leaving member. */
  foundMs: 60_000,
  /**
   * A blob that was reported as present to another member is not removed as a surplus copy for this long, since that
   * member may remove its own.
   */
  keepMs: 15 * 60_000,

  /** The number of large blobs that get their missing copies concurrently, before they are reported as present. */
  fetchesAtOnce: 3,
  /** The number of small blobs that get their missing copies concurrently. */
  smallCopiesAtOnce: 64,

  /** The number of concurrent repair copies of large blobs, and of batches of small ones. */
  repairsAtOnce: 2,
  repairBatchesAtOnce: 8,
  /**
   * A repair copy that overlapped with client puts or reads is followed by a pause of this many times its duration, up
   * to `repairYieldMs`.
   */
  repairYieldFactor: 2,
  repairYieldMs: 10_000,
  /** The number of blobs whose holders are queried together. */
  reviewBatch: 512,
  reviewEveryMs: 10 * 60_000,
  /** The review after a loss is repeated after this time: a member that did not know of it may have removed a copy. */
  reviewAgainMs: 30_000,
  /** Delay after a change of the members, since more changes may follow. */
  reviewDelayMs: 500,
  retryMs: 5000,
  /** Maximum number of blobs in the list of known misplaced copies, which are reviewed first. */
  noted: 10_000,
  /** A surplus copy is removed when it was not used for this long. */
  surplusAfterMs: 10 * 60_000,

  bucketIdleMs: LIMITS.bucketIdleMs,
  bucketGraceMs: LIMITS.bucketGraceMs,
  bucketUploadMs: LIMITS.bucketUploadMs,
  /**
   * New blobs are gathered for this long before they go to the bucket, or until they have `bucketBatchBytes`.
   * Their upload then gives way to clients for at most as long.
   */
  bucketDelayMs: 15_000,
  bucketBatchBytes: 64 * MIB,
  /** How often a member checks whether an upload is due. */
  bucketTickMs: 200,
  /** How often all blobs of the disk are compared with the catalog, and not only the new ones. */
  bucketFullSweepMs: 60 * 60_000,
  /**
   * A member waits this long for another member to upload a blob, and then uploads it itself. The second limit applies
   * while a put waits for room.
   */
  bucketTakeOverMs: 60_000,
  bucketHurriedTakeOverMs: 2000,
  /** The maximum number of blobs for which a member remembers when it left them to another member. */
  bucketLeftBlobs: 100_000,
  /** The maximum size of a pack. */
  bucketPackBytes: 8 * MIB,
  /** The number of objects that a member uploads concurrently. */
  bucketUploadsAtOnce: 3,
  /** A blob may be removed from a disk only this long after its entry has reached the catalog: see `Journal`. */
  bucketSettleMs: 2000,
  /** A read of an object's end counts as evidence for this long. Several evictions from one pack can then share it. */
  bucketEvidenceMs: 10_000,
  /** The number of objects for which a member remembers its evidence, and how many it reads concurrently. */
  bucketEvidenceObjects: 200_000,
  bucketProbesAtOnce: 32,
  /** An eviction waits this long for evidence. If the reads fail, the bucket is not asked again for `retryMs`. */
  bucketProbeMs: 2000,
  /** An eviction that has to ask the bucket ends after about this time, because puts are waiting for it. */
  bucketEvictionMs: 500,
  /** A blob whose upload has failed although others succeed is retried after growing pauses, of at most this time. */
  bucketRefusedMs: 10 * 60_000,
  /**
   * If an object of the journal is lost, the leader rebuilds the catalog after the first time if no member has it, and
   * after the second if some members do not answer.
   */
  bucketGapMs: 10_000,
  bucketUnansweredGapMs: 10 * 60_000,
  /** A put waits this long for uploads that make room. Other members wait `stallMs` for its answer. */
  bucketRoomMs: 8000,
  /** A read waits this long for the bucket to begin its answer, or for the catalog to be loaded. */
  bucketAnswerMs: 20_000,
  /** How long clients' reads skip a damaged object after one of them has failed. */
  bucketBrokenMs: 60_000,
  /** The rest of an answer may take `bucketAnswerMs` for each part of this size, including all retries. */
  bucketPaceBytes: 256 * KIB,
  bucketAddressMs: LIMITS.bucketAddressMs,
  /** A worker gets the bytes of a blob instead of its address if the member's credentials take longer than this. */
  bucketSignMs: 1000,
  /** A tree gets addresses for at most this many runs (adjacent files in one object), the longest first. */
  bucketTreeAddresses: 2048,
  /** A run with fewer bytes than this gets no address. */
  bucketRunBytes: 64 * KIB,
  /** Packs get no addresses if the service takes longer than this to show that it enforces their ranges. */
  bucketRangeTestMs: 5000,
  /** After that test has failed or timed out, it is not repeated for this long. */
  bucketRangePauseMs: 60_000,
  /** The catalog learns of a use only if the last one that it knows is this much earlier. */
  bucketUseEveryMs: 6 * 60 * 60_000,
  /** The maximum number of uses and damage reports that wait for the next segment. */
  bucketObservations: 100_000,
  /** The maximum number of changes in a segment of the journal. */
  bucketSegmentChanges: 4096,
  /**
   * Memory for the latest segments, for packs that were read, and for blobs on their way from the bucket to the disk.
   */
  bucketSegmentCacheBytes: 8 * MIB,
  bucketPackCacheBytes: 32 * MIB,
  bucketFillBytes: 32 * MIB,
  /**
   * How often a member checks that the bucket still belongs to its cluster. The leader also does so before it deletes.
   */
  bucketOwnerCheckMs: 10 * 60_000,
  /** Before a client relies on a blob that no disk has, the owner is checked if this time has passed since the last such check. */
  bucketRelianceMs: 5000,
  /** How long the client waits for that check. */
  bucketRelianceWaitMs: 1000,
  /** The time between two rounds of collection, and how often the leader checks whether one is due. */
  bucketRoundMs: 3 * 60 * 60_000,
  bucketCollectEveryMs: 60_000,
  /** A journal with this many segments is replaced by a checkpoint, whose parts each have about this many blobs. */
  bucketJournalSegments: 4096,
  bucketCheckpointPartBlobs: 50_000,
  /**
   * One scan of the catalog gathers the entries of at most this many objects and blobs. A round rewrites as many sparse
   * packs.
   */
  bucketRepackedPacks: 4096,
  bucketRepackedBlobs: 200_000,
  /** One round writes at most this many missing indexes. */
  bucketIndexesPerRound: 65_536,
} as const;

export type BlobLimits = { readonly [Name in keyof typeof BLOB_LIMITS]: number };
