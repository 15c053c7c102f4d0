import type { BlobName, Digest, WantedBlob } from '../../../src/content/cas/digest.ts';
import type { ByteRange } from '../bytes/blob-bytes.ts';

/** A blob in memory. Its bytes have been checked against its name. */
export interface HeldBlob {
  readonly name: BlobName;
  readonly bytes: Uint8Array;
}

export interface PutOptions {
  /** The announced size in bytes; null when it is not known. */
  readonly size: number | null;
  /** The end of the retention of an output or a log, in milliseconds since the epoch. Null: it is part of the build cache. */
  readonly keepUntil: number | null;
  /** The project that the blob is charged to, or the `logsAccount` of that project. Absent: it is not known. */
  readonly project?: string | undefined;
  readonly acknowledge?: Acknowledge;
  /** Called while the bytes are written to a temporary file, if they are. They are not verified yet. */
  readonly onWritten?: (file: WrittenFile) => void;
}

/**
 * A `keepUntil` in the past. Like null, it makes a blob a part of the build cache. The put does not count among the
 * unfinished uploads of its project, so it suits bytes that no client can delay.
 */
export const NO_RETENTION = 0;

export type BatchOptions = Pick<PutOptions, 'keepUntil' | 'project' | 'acknowledge'>;

export interface WrittenFile {
  readonly path: string;
  /** Its bytes so far. */
  readonly size: number;
}

/**
 * When a put is acknowledged: once the bytes are durable, or once they are `written`, for data that can be produced
 * again. `written` affects only small blobs. If the disk loses one, the next reader notices and the blob counts as
 * absent.
 */
export type Acknowledge = 'durable' | 'written';

export interface Stored {
  readonly size: number;
  /** The blob was present before the put. */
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
   * @throws Rejection `hashMismatch`, `tooLarge`, `storageFull`; Fault `diskFull`, `diskFailed`; and the errors of `source`
   */
  put(name: BlobName, source: AsyncIterable<Uint8Array>, options?: PutRequest): Promise<PutResult>;
  /**
   * Accepts a sequence of small blobs, each preceded by its length (`put-all.ts`), once all are durable.
   * @param project that they are charged to
   * @returns their names in order, as `sha256:…`
   * @throws as `putAll`
   */
  putAll(source: AsyncIterable<Uint8Array>, project: string): Promise<readonly string[]>;
  /**
   * Accepts a tar archive, which may be compressed with gzip, as a tree, once all its blobs are durable.
   * @param project that they are charged to
   * @returns the name of the root folder, as `sha256:…`
   * @throws as `put`; Rejection `invalidTree`, `tooManyRequests`. Some of the files may be stored then
   */
  putArchive(source: AsyncIterable<Uint8Array>, project: string): Promise<string>;
  /**
   * Like `put`, for bytes whose hash the caller does not know. They become a part of the project's build cache, and are
   * acknowledged once they are `written`.
   * @throws as `put`; Rejection `tooManyRequests`
   */
  putUnnamed(source: AsyncIterable<Uint8Array>, request: UnnamedPut): Promise<Digest>;
  /**
   * Adds bytes to an upload on any member, which becomes a blob as with `put` once it is complete. It is safe to repeat.
   * If the upload is unknown or its member is unreachable, an empty one begins on this node.
   * @throws as `put`; Rejection `invalidRequest`, `tooManyRequests`
   */
  putPart(part: BlobPart, source: AsyncIterable<Uint8Array>): Promise<PartResult>;
  /**
   * `end` of the range is exclusive, and the range is clamped to the size. A blob that is read completely is verified:
   * the stream ends normally only if the hash matches.
   * @throws Rejection `notFound`, `invalidRequest`; while reading Fault `corrupt`, `diskFailed`
   */
  open(name: BlobName, range?: ByteRange): Promise<Blob>;
  /** Null when no member has the blob. */
  stat(name: BlobName): Promise<{ readonly size: number } | null>;
  /** Keeps a stored blob like a log of the project, until this time in milliseconds. @throws as `open` and `put` */
  keepAsLog(name: BlobName, project: string, keepUntil: number): Promise<void>;
  /** The blobs that no member has, in the given order. */
  missing(names: readonly WantedBlob[]): Promise<readonly BlobName[]>;
  /** The blobs in the format of `node/blobs/export-blobs.ts`, for a backup. */
  exportAll(names: readonly WantedBlob[]): Promise<AsyncIterable<Uint8Array>>;
  readonly uploads: BlobUploads;
  readonly resultBlobs: {
    /**
     * Like `missing`, for the blobs that a cached result names. No other member is asked for a blob that is here, but its
     * other holders learn of the use later.
     * @param project that is charged for the copies which this causes
     */
    missing(digests: readonly Digest[], project: string): Promise<readonly Digest[]>;
  };
}

/**
 * Uploads of bytes whose hash is known only at the end. They are on this node, and end when it stops or when they are not
 * used for an hour (`blobUploadIdleMs`). One call at a time uses an upload; others wait a moment for it, and then throw
 * Rejection `conflict`.
 */
export interface BlobUploads {
  /**
   * @param project whose share of `blobUploads` it uses
   * @returns the id of a new upload
   * @throws Rejection `tooManyRequests`; Fault `diskFailed`
   */
  begin(project?: string): Promise<string>;
  /**
   * Appends bytes. What arrived stays when the source fails, so that the client can continue there.
   * @param at the expected size so far; null to append at the end
   * @returns the size afterwards
   * @throws Rejection `notFound`, `tooLarge`, `conflict` also when the size is not `at`; Fault `diskFull`; the errors of
   *   `source`; Fault `diskFailed`: the upload has ended
   */
  append(id: string, at: number | null, source: AsyncIterable<Uint8Array>): Promise<number>;
  /** In bytes. @throws Rejection `notFound` */
  size(id: string): Promise<number>;
  /**
   * Makes the upload a blob, like `put`. The upload has ended then, also when this fails.
   * @throws Rejection `hashMismatch`, `notFound`, `conflict`
   */
  finish(id: string, name: BlobName): Promise<PutResult>;
  /** Removes the upload. @throws Rejection `notFound` */
  drop(id: string): Promise<void>;
}

export interface PutRequest {
  /** The announced size in bytes. */
  readonly size?: number;
  /**
   * Milliseconds since the epoch: until then, for example while the job that made it is kept, other blobs are evicted
   * first. Blobs that unfinished jobs need are never evicted, with or without this.
   */
  readonly keepUntil?: number;
  /** The project that keeps the blob until then, or whose token uploads it: see `shareHolder`. */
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
  /** These two are as in `PutRequest`. */
  readonly keepUntil: number | null;
  readonly project: string;
}

/** Where the caller continues. */
export interface PartResult {
  readonly upload: string;
  readonly offset: number;
  /** The blob is verified, and has its copies. */
  readonly stored: boolean;
}

export interface PutResult {
  readonly size: number;
  /** The blob was present before the put. */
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
  /** Copies of new blobs made at other members. */
  readonly copied: number;
  /** Copies made on other members by repair. */
  readonly repaired: number;
  /** Lost or damaged blobs of this node that were restored. */
  readonly restored: number;
  /** Copies removed because this node is not one of their holders. */
  readonly surplusRemoved: number;
  /** Blobs on this node that lacked a copy elsewhere at the last review. */
  readonly copiesMissing: number;
  /** Reads that another member answered. */
  readonly readElsewhere: number;
  readonly bytesSent: number;
  readonly bytesReceived: number;
}

/** For a leaving node: the number of blobs that would lack copies without it. */
export interface HandOver {
  readonly left: number;
}

/** The addresses of a node's bulk network, and the id of its store. */
export interface BulkAddresses {
  readonly addresses: readonly string[];
  readonly store: string;
}
