import { z } from 'zod';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type BlobName, parseName } from '../../../src/content/cas/digest.ts';
import { bytes, count, defineCall, defineStream, nodeId, text } from '../../platform/messages/declarations.ts';
import { answerCodec, MemberProtocol } from '../../platform/messages/member-protocol.ts';
import { BLOB_LIMITS } from '../bytes/limits.ts';

/** The maximum number of names in one request. */
export const NAMES_MAX = 1024;

/** A blob name, which is sent in the form that `formatName` returns. */
const blobName = text.transform((written, context): BlobName => {
  try {
    return parseName(written);
  } catch (error) {
    context.addIssue(error instanceof Rejection ? error.message : 'not a blob name');
    return z.NEVER;
  }
});

const acknowledge = z.enum(['durable', 'written']);
const resultKey = z.string().regex(/^[0-9a-f]{64}$/);
const mirrored = {
  repository: z.object({ registry: text, path: text }),
  content: z.enum(['manifest', 'blob']),
  name: blobName,
};

/**
 * What a member has of a blob. `full` means that the blob is absent and there is no room for it. Only the position in
 * this list is sent, so the order must not change.
 */
export const HOLDINGS = ['none', 'here', 'full'] as const;
export type BlobHolding = (typeof HOLDINGS)[number];

/** The store id of each member that a node knows, including itself, or null if the member has not reported one. */
const view = z.record(text, text.nullable());
export type MemberStoreIds = Readonly<z.output<typeof view>>;

/**
 * What a member says about itself with each answer to `have`. Versions before 0.4 send no report, and are trusted to
 * have made their copies.
 */
const holderReport = z.object({
  /** Whether the member is handing over its blobs, so that no other member may rely on its copies. */
  leaving: z.boolean().default(false),
  /**
   * A lower bound on the number of copies of each blob on the member, including blobs that it will acknowledge later.
   */
  leastCopies: count.default(Number.MAX_SAFE_INTEGER),
});
export type HolderReport = z.output<typeof holderReport>;

/**
 * Asks which blobs the receiver has. The answer has a `BlobHolding` for each name. Blobs that are present are pinned
 * for `keepMs`. If `sizes` lists a size for each name, the blobs of those sizes are marked as used instead.
 */
const have = defineCall(
  'have',
  z.object({
    names: z.array(blobName).max(NAMES_MAX).readonly(),
    keepMs: count,
    sizes: z.array(count.nullable()).max(NAMES_MAX).readonly().optional(),
    /** With `written`, the blobs that are marked as used need not be durable. Versions before 0.3 ignore this field. */
    acknowledge: acknowledge.optional(),
    /** A retention that the blobs which are marked as used get at least. Versions before 0.6 ignore this field. */
    retention: z.object({ keepUntil: count, project: text }).optional(),
    /** The `MemberStoreIds` of the sender. Versions before 0.4 ignore it. */
    view: view.optional(),
  }),
  holderReport.extend({
    /** Positions in `HOLDINGS`, in the order of the names. */
    holdings: bytes,
    /** Whether the receiver knows of a member or a store that is not in the view of the request. */
    disagrees: z.boolean().default(false),
    /**
     * Whether the receiver is nearly full, and so may have evicted the blobs that it lacks. Only a request without
     * `sizes` gets this flag.
     */
    nearlyFull: z.boolean().default(false),
    /**
     * The members whose address for blobs the receiver lacks, if there are any. Only a request with a `view` gets this
     * list.
     */
    unlocated: z.array(text).readonly().optional(),
    /**
     * Set if the receiver uses a bucket, to which it may have moved the blobs that it lacks. Only a request with a
     * `view` gets this flag.
     */
    hasBucket: z.literal(true).optional(),
  }),
);

/**
 * Requests between members that have a stream of their own on the bulk network
 * (docs/internals/formats.md#blob-requests).
 */
export const BULK_PROTOCOL = new MemberProtocol([
  /**
   * Reads a range of a blob, whose `end` is exclusive. The first chunk of the answer is a `BLOB_HEAD`, and the others
   * are the bytes.
   */
  defineStream('read', z.object({ name: blobName, start: count, end: count })),
  /** The answer is one chunk. */
  have,
  /**
   * Asks the receiver to fetch the blob from the sender and keep it. Each chunk of the answer is a `COPY_PROGRESS`; the
   * last one says `durable`.
   */
  defineStream(
    'take',
    z.object({
      name: blobName,
      size: count,
      /** Milliseconds since the epoch. */
      keepUntil: count.nullable().optional(),
      /** The project that keeps the blob until `keepUntil`. Versions before 0.3 ignore it. */
      project: text.optional(),
      /** This field is ignored, but earlier versions require a list here. */
      pins: z.unknown().optional(),
    }),
  ),
  /**
   * Asks the receiver to fetch content from another registry (`Mirror`). The answer is as for `take`. Versions before
   * 0.2 do not know it.
   */
  defineStream(
    'mirror',
    z.object({
      ...mirrored,
      /** The project that the content is charged to. Versions before 0.5 ignore it. */
      project: text.optional(),
    }),
  ),
  /**
   * Reads as `read` does, but from content that the receiver may still be fetching for `mirror`. The size in the head
   * is 0 if the registry did not name one. Versions before 0.3 do not know this request.
   */
  defineStream('readArriving', z.object({ ...mirrored, start: count, end: count })),
]);
export type BulkRequest = ReturnType<typeof BULK_PROTOCOL.decode>;

/** The first chunk of the answer to a read, with the size of the whole blob. */
export const BLOB_HEAD = answerCodec(z.object({ size: count }));
/** A chunk of the answer to `take` or `mirror`, which says whether the copy is still in progress. */
export const COPY_PROGRESS = answerCodec(z.object({ state: z.enum(['underWay', 'durable']) }));

/** `size` is that of the whole blob; `bytes` is null when they do not fit into a message. */
const shortBlob = z.object({ size: count, bytes: bytes.nullable() });
export type ShortBlob = z.output<typeof shortBlob>;

const append = z.object({
  id: z.string(),
  name: blobName,
  size: count,
  offset: count,
  bytes,
  keepUntil: count.nullable(),
  project: z.string(),
});
export type Append = z.output<typeof append>;

/** The state of an upload after an `append`, or null if the member has no such upload. */
const appended = z.object({ offset: count, stored: z.boolean() }).nullable();
export type Appended = z.output<typeof appended>;

/** An answer of zero bytes, which is neither encoded nor decoded. */
const empty = z.never();

/** Requests that share one stream, and may contain the bytes of small blobs. */
export const SHORT_PROTOCOL = new MemberProtocol([
  /** Reads a range of a small blob. `end` is exclusive. */
  defineCall('read', z.object({ name: blobName, start: count, end: count }), shortBlob),
  /**
   * Reads small blobs with these sizes. The answer has the bytes of each, or null. Versions before 0.3 answer
   * `invalidRequest`.
   */
  defineCall(
    'readMany',
    z
      .object({ names: z.array(blobName), sizes: z.array(count) })
      .refine(({ names, sizes }) => names.length === sizes.length && names.length <= BLOB_LIMITS.batchBlobs)
      .refine(({ sizes }) => sizes.reduce((sum, size) => sum + size, 0) <= BLOB_LIMITS.batchBytes),
    z.object({ blobs: z.array(bytes.nullable()).readonly() }),
  ),
  /** Asks the receiver to store the blob. The answer arrives when the blob is durable. */
  defineCall(
    'give',
    z.object({
      name: blobName,
      bytes,
      keepUntil: count.nullable(),
      /** The project that keeps the blob until `keepUntil`. Versions before 0.3 ignore it. */
      project: z.string().optional(),
      /** With `written`, the answer arrives before the blob is durable. */
      acknowledge: acknowledge.optional(),
    }),
    empty,
  ),
  /** Asks the receiver to store a batch of blobs. This request needs the feature `packs`. */
  defineCall(
    'giveMany',
    z.object({
      names: z.array(blobName),
      bytes: z.array(bytes),
      keepUntil: count.nullable(),
      project: z.string().optional(),
      acknowledge,
    }),
    empty,
  ),
  /** The same request as in `BULK_PROTOCOL`. Versions before 0.3 answer `invalidRequest` here. */
  have,
  /** Appends bytes to an upload that the receiver has begun. No version before 0.4 begins such uploads. */
  defineCall('append', append, z.object({ upload: appended })),
  /** Reads the cached result of an action. The bytes are null if there is none. */
  defineCall(
    'readResult',
    z.object({ key: resultKey }),
    // Versions before 0.6 send only the bytes. `LocalResult` explains the other fields.
    z.object({ bytes: bytes.nullable(), isCurrent: z.boolean().optional(), isNearlyFull: z.boolean().optional() }),
  ),
  defineCall('giveResult', z.object({ key: resultKey, bytes }), empty),
  /** Reports the holders that a write of a result has missed. This request needs the feature `missedResults`. */
  defineCall('noteMissedResult', z.object({ members: z.array(nodeId).max(LIMITS.members).readonly() }), empty),
  /** Reads the receiver's mark for a member (`MissedWrites`). This request needs the feature `missedResults`. */
  defineCall('readMissedMark', z.object({ member: nodeId }), z.object({ mark: text })),
  /**
   * Reads a segment of the bucket's journal. The bytes are null if the member does not have it in memory. This request
   * needs the feature `bucket`.
   */
  defineCall('readSegment', z.object({ id: text }), z.object({ bytes: bytes.nullable() })),
  /**
   * Asks a member to write the bucket's journal again, because this object of it is lost. The answer says whether the
   * member has the whole catalog. Versions before 0.6 answer with `invalidRequest`.
   */
  defineCall('rewriteJournal', z.object({ lost: text }), z.object({ isAble: z.boolean() })),
  // Versions 0.2 and 0.3 also send `assignPieces`, and accept `invalidRequest`.
]);
export type ShortRequest = ReturnType<typeof SHORT_PROTOCOL.decode>;
