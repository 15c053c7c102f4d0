import type { BlobName, Digest, WantedBlob } from '../../../src/content/cas/digest.ts';
import type { BlobRange } from '../bytes/blob-bytes.ts';

/** A blob in memory. Its bytes have been checked against its name. */
export interface BufferedBlob {
  readonly name: BlobName;
  readonly bytes: Uint8Array;
}

export interface BlobPutOptions {
  /** The announced size in bytes; null when it is not known. */
  readonly size: number | null;
  /**
   * The end of the retention of an output or a log, in milliseconds since the epoch, or null if the blob is part of the
   * build cache.
   */
  readonly keepUntil: number | null;
  /**
   * The project that the blob is charged to, or the `logsAccount` of that project. Absent if the project is unknown.
   */
  readonly project?: string | undefined;
  readonly acknowledge?: Acknowledge;
  /** Called as bytes are written to a temporary file, if the put uses one. The bytes are not verified yet. */
  readonly onWritten?: (file: WrittenFile) => void;
}

/**
 * A `keepUntil` in the past. Like null, it makes a blob a part of the build cache. Unlike with null, the put does not
 * count among the unfinished uploads of its project, so use this only for bytes that no client can delay.
 */
export const NO_RETENTION = 0;

export type BatchPutOptions = Pick<BlobPutOptions, 'keepUntil' | 'project' | 'acknowledge'>;

/** The time until which a blob is kept, and the project or account that it is charged to. */
export interface Retention {
  readonly keepUntil: number;
  readonly project: string;
}

export interface WrittenFile {
  readonly path: string;
  /** The number of bytes that have been written so far. */
  readonly size: number;
}

/**
 * When a put is acknowledged: once the bytes are durable, or once they are `written`, for data that can be produced
 * again. `written` affects only small blobs. If the disk loses one, the next reader notices and the blob counts as
 * absent.
 */
export type Acknowledge = 'durable' | 'written';

/** The result of storing a blob. */
export interface Stored {
  readonly size: number;
  /** Whether the blob was present before the put. */
  readonly existed: boolean;
}

export interface OpenBlob {
  /** The size of the whole blob, even when only a range is read. */
  readonly size: number;
  /** A blob that is read completely is verified; the stream fails at its end when the hash is wrong. */
  readonly stream: AsyncIterable<Uint8Array<ArrayBuffer>>;
}

/** The blob store as the rest of the node uses it. */
export interface BlobStore {
  /**
   * Accepts the bytes once they are verified and durable; on failure nothing is kept. The bytes of a blob that is
   * already present are verified but not written again.
   * @throws Rejection `hashMismatch`, `tooLarge`, `storageFull`; Fault `diskFull`, `diskFailed`; and the errors of
   *   `source`
   */
  put(name: BlobName, source: AsyncIterable<Uint8Array>, options?: PutRequest): Promise<PutResult>;
  /**
   * Accepts a sequence of small blobs, each preceded by its length (`put-all.ts`), once all are durable.
   * @param project the project that the blobs are charged to
   * @returns the names of the blobs in order, as `sha256:…`
   * @throws as `putAll`
   */
  putAll(source: AsyncIterable<Uint8Array>, project: string): Promise<readonly string[]>;
  /**
   * Accepts a tar archive, which may be compressed with gzip, as a tree, once all its blobs are durable.
   * @param project the project that the blobs are charged to
   * @returns the name of the root folder, as `sha256:…`
   * @throws as `put`; Rejection `invalidTree`, `tooManyRequests`. Some of the files may remain stored after a failure
   */
  putArchive(source: AsyncIterable<Uint8Array>, project: string): Promise<string>;
  /**
   * Stores bytes whose hash the caller does not know. They become a part of the project's build cache, and are
   * acknowledged once they are `written`.
   * @throws as `put`; Rejection `tooManyRequests`
   */
  putUnnamed(source: AsyncIterable<Uint8Array>, request: UnnamedPut): Promise<Digest>;
  /**
   * Adds bytes to an upload on any member, which becomes a blob as with `put` once it is complete. It is safe to
   * repeat. If the upload is unknown or its member is unreachable, an empty one begins on this node.
   * @throws as `put`; Rejection `invalidRequest`, `tooManyRequests`
   */
  putPart(part: BlobPart, source: AsyncIterable<Uint8Array>): Promise<PartResult>;
  /**
   * Opens a blob for reading. The `end` of the range is exclusive, and the range is clamped to the size. A blob that is
   * read completely is verified: the stream ends normally only if the hash matches.
   * @throws Rejection `notFound`, `invalidRequest`; while reading Fault `corrupt`, `diskFailed`
   */
  open(name: BlobName, range?: BlobRange): Promise<Blob>;
  /** Returns the size of a blob, or null if no member has it. */
  stat(name: BlobName): Promise<{ readonly size: number } | null>;
  /**
   * Keeps a stored blob like a log of the project until `keepUntil`, in milliseconds since the epoch.
   * @throws as `open` and `put`
   */
  keepAsLog(name: BlobName, project: string, keepUntil: number): Promise<void>;
  /** Returns the blobs that no member has, in the given order. */
  missing(names: readonly WantedBlob[]): Promise<readonly BlobName[]>;
  /** Streams the blobs for a backup, in the format of `node/blobs/export-blobs.ts`. */
  exportAll(names: readonly WantedBlob[]): Promise<AsyncIterable<Uint8Array>>;
  readonly uploads: BlobUploads;
  readonly resultBlobs: {
    /**
     * Returns the missing blobs of a cached result. For a blob that is on this node, no other member is asked; its
     * other holders learn of the use later.
     * @param project the project that is charged for any copies that this call causes
     */
    missing(digests: readonly Digest[], project: string): Promise<readonly Digest[]>;
  };
}

/**
 * Uploads of bytes whose hash is known only at the end. An upload exists only on this node, and ends when the node
 * stops or after an hour without use (`blobUploadIdleMs`). One call at a time can use an upload; other calls wait a
 * moment for it, and then throw Rejection `conflict`.
 */
export interface BlobUploads {
  /**
   * Begins an upload and returns its id.
   * @param project the project whose share of `blobUploads` the upload uses
   * @throws Rejection `tooManyRequests`; Fault `diskFailed`
   */
  begin(project?: string): Promise<string>;
  /**
   * Appends bytes. If the source fails, the bytes that have arrived are kept, so that the client can resume after them.
   * @param at the expected size so far; null to append at the end
   * @returns the size afterwards
   * @throws Rejection `notFound`, `tooLarge`, `conflict` also when the size is not `at`; Fault `diskFull`; the errors
   *   of `source`; Fault `diskFailed`: the upload has ended
   */
  append(id: string, at: number | null, source: AsyncIterable<Uint8Array>): Promise<number>;
  /**
   * Returns the number of bytes that have been uploaded so far.
   * @throws Rejection `notFound`
   */
  size(id: string): Promise<number>;
  /**
   * Turns the upload into a blob, as `put` does. The upload ends even if this fails.
   * @throws Rejection `hashMismatch`, `notFound`, `conflict`
   */
  finish(id: string, name: BlobName): Promise<PutResult>;
  /**
   * Removes the upload.
   * @throws Rejection `notFound`
   */
  drop(id: string): Promise<void>;
}

export interface PutRequest {
  /** The announced size in bytes. */
  readonly size?: number;
  /**
   * The end of the blob's retention, in milliseconds since the epoch, such as the time until which the job that made it
   * is kept. Until then, other blobs are evicted first. Blobs that unfinished jobs need are never evicted, whatever
   * their retention.
   */
  readonly keepUntil?: number;
  /** The project that keeps the blob until `keepUntil`, or whose token uploads it: see `shareHolder`. */
  readonly project?: string;
}

export interface UnnamedPut {
  /** The announced size in bytes; null when it is not known. */
  readonly size: number | null;
  readonly project: string;
}

export interface BlobPart {
  readonly digest: Digest;
  /** Only the same owner can continue the upload. */
  readonly owner: string;
  readonly upload?: string | undefined;
  readonly offset: number;
  /** The end of the blob's retention, as in `PutRequest`. */
  readonly keepUntil: number | null;
  /** The project that the blob is charged to, as in `PutRequest`. */
  readonly project: string;
}

/** The upload and the offset at which the caller sends the next part. */
export interface PartResult {
  readonly upload: string;
  readonly offset: number;
  /** Whether the blob is complete, verified and replicated. */
  readonly stored: boolean;
}

export interface PutResult {
  readonly size: number;
  /** Whether the blob was present before the put. */
  readonly existed: boolean;
  /** The number of nodes with a durable copy; fewer than configured when no more were reachable. */
  readonly copies: number;
}

export interface Blob {
  /** The size of the whole blob, even when only a range is read. */
  readonly size: number;
  readonly stream: AsyncIterable<Uint8Array>;
}

/**
 * Counters since the start of the node, except for `blobs`, `bytes`, `capacityBytes` and `copiesMissing`, which are
 * current values.
 */
export interface BlobFigures {
  readonly blobs: number;
  readonly bytes: number;
  readonly capacityBytes: number;
  readonly evicted: number;
  readonly damaged: number;
  readonly scrubbedBytes: number;
  /** The number of copies of new blobs that were made on other members. */
  readonly copied: number;
  /** The number of copies that repair has made on other members. */
  readonly repaired: number;
  /** The number of lost or damaged blobs of this node that were restored. */
  readonly restored: number;
  /** The number of copies that were removed because this node is not one of their holders. */
  readonly surplusRemoved: number;
  /** The number of blobs on this node that lacked a copy elsewhere at the last review. */
  readonly copiesMissing: number;
  /** The number of reads that another member answered. */
  readonly readElsewhere: number;
  readonly bytesSent: number;
  readonly bytesReceived: number;
}

/** The progress of a leaving node: `left` is the number of blobs that would lack copies without it. */
export interface HandOver {
  readonly left: number;
}

/** The addresses of a node's bulk network, and the id of its store. */
export interface BulkAddresses {
  readonly addresses: readonly string[];
  readonly store: string;
}
