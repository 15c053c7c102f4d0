import type { BlobName, WantedBlob } from '../../../src/content/cas/digest.ts';
import type { LogCall, LogPack } from './logs-port.ts';
import type { JobTreesOptions, TreeCall, TreeResults } from './trees-port.ts';
import type { ByteRange } from '../bytes/blob-bytes.ts';
import type { BlobMember } from '../peers/holders.ts';
import type { MirrorCall, MirroredRegistry } from '../peers/mirror-port.ts';
import type { NeededChange } from '../local/needed-blobs.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { Acknowledge } from '../local/local-store.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { PlainError } from '../../platform/threads/plain-error.ts';
import type { Address } from '../../platform/net/address.ts';
import type { TlsConfig } from '../../platform/net/tls-config.ts';
import type { StreamMessage } from '../../platform/threads/thread-streams.ts';
import type { MessagePort } from 'node:worker_threads';

/**
 * The interface of the blob store for the rest of the node, and the messages between the main thread and the blob
 * thread (`blob-thread.ts`), which are plain data.
 */
export interface BlobStore {
  /**
   * Accepts the bytes once they are verified and durable; on failure nothing is kept. The bytes of a blob that is
   * already present are verified but not written again.
   * @throws Rejection `hashMismatch`, `tooLarge`; Fault `diskFull`, `diskFailed`; and the errors of `source`
   */
  put(name: BlobName, source: AsyncIterable<Uint8Array>, options?: PutRequest): Promise<PutResult>;
  /**
   * Accepts a sequence of small blobs, each preceded by its length (`put-all.ts`), once all are durable.
   * @returns their names, in order
   * @throws as `putAll`
   */
  putAll(source: AsyncIterable<Uint8Array>): Promise<readonly BlobName[]>;
  /**
   * Accepts a file of this machine that is no longer written to, without copying its bytes where it is on the same
   * disk. The file stays.
   * @throws as `put`; Rejection `notFound`
   */
  putFile(name: BlobName, path: string, options?: Pick<PutRequest, 'keepUntil'>): Promise<PutResult>;
  /**
   * `end` of the range is exclusive, and the range is clamped to the size. A blob that is read completely is verified:
   * the stream ends normally only if the hash matches.
   * @throws Rejection `notFound`, `invalidRequest`; while reading Fault `corrupt`, `diskFailed`
   */
  open(name: BlobName, range?: ByteRange): Promise<Blob>;
  /** Null when no member has the blob. */
  stat(name: BlobName): Promise<{ readonly size: number } | null>;
  /** The blobs that no member has, in the given order. */
  missing(names: readonly WantedBlob[]): Promise<readonly BlobName[]>;
  /**
   * Copies the blobs that are not on this node to it, where they stay for at least a minute. Large ones arrive from
   * several members at once.
   * @throws Rejection `notFound`; Fault `blobUnavailable`, `peerUnreachable`, `diskFull`, `diskFailed`, `corrupt`
   */
  fetch(names: readonly BlobName[]): Promise<void>;
  readonly uploads: BlobUploads;
}

/**
 * Uploads of bytes whose hash is known only at the end. They are on this node, and end when it stops or when they are not
 * used for an hour (`blobUploadIdleMs`). One call at a time uses an upload; others wait a moment for it, and then throw
 * Rejection `conflict`.
 */
export interface BlobUploads {
  /** @returns the id of a new upload @throws Rejection `tooManyRequests`; Fault `diskFailed` */
  begin(): Promise<string>;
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
  finish(id: string, name: BlobName, options?: Pick<PutRequest, 'keepUntil'>): Promise<PutResult>;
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

/** The bytes of `appendUpload` arrive in the stream with the id of the call. */
export type UploadCall =
  | { readonly method: 'beginUpload' }
  | { readonly method: 'appendUpload'; readonly upload: string; readonly at: number | null }
  | { readonly method: 'uploadSize'; readonly upload: string }
  | {
      readonly method: 'finishUpload';
      readonly upload: string;
      readonly name: BlobName;
      readonly keepUntil: number | null;
    }
  | { readonly method: 'dropUpload'; readonly upload: string };

/** The bytes of `put` and `putAll` arrive in the stream with the id of the call; those of `open` are returned in it. */
export type BlobCall =
  | { readonly method: 'put'; readonly name: BlobName; readonly size: number | null; readonly keepUntil: number | null }
  | { readonly method: 'putAll' }
  | {
      readonly method: 'putFile';
      readonly name: BlobName;
      readonly path: string;
      readonly keepUntil: number | null;
      readonly acknowledge?: Acknowledge;
    }
  | { readonly method: 'open'; readonly name: BlobName; readonly range: ByteRange }
  | { readonly method: 'stat'; readonly name: BlobName }
  | { readonly method: 'missing'; readonly names: readonly WantedBlob[]; readonly acknowledge?: Acknowledge }
  | { readonly method: 'fetch'; readonly names: readonly BlobName[] }
  /** The trees that unfinished jobs need; `all` replaces the whole set. */
  | { readonly method: 'need'; readonly change: NeededChange }
  /** The other members. */
  | { readonly method: 'members'; readonly members: readonly BlobMember[]; readonly selfLeaves: boolean }
  | { readonly method: 'bulkAddresses' }
  | { readonly method: 'handOver' }
  | UploadCall
  | TreeCall
  /** The gRPC server runs in the blob thread, next to the bytes; its calls to the node go through `core`. */
  | { readonly method: 'serveGrpc'; readonly options: GrpcEdgeOptions; readonly core: MessagePort }
  | LogCall
  | MirrorCall
  | { readonly method: 'figures' }
  | { readonly method: 'close' };

/** The configuration of the gRPC server. */
export interface GrpcEdgeOptions extends LayerSettings {
  readonly listen: Address;
  readonly tls: TlsConfig | null;
}

/** What an administrator allows clients of other systems. */
export interface LayerSettings {
  /** Hosts from which files may be fetched for clients; empty to disable fetching. */
  readonly fetchHosts: readonly string[];
  /** Platform properties of actions that only separate cache entries. */
  readonly cacheProperties: readonly string[];
  /** Environment variables of clients that are kept in the events of their builds. */
  readonly clientEnv: readonly string[];
}

export interface BlobResults extends TreeResults {
  readonly put: PutResult;
  readonly putAll: readonly BlobName[];
  readonly putFile: PutResult;
  readonly open: { readonly size: number };
  readonly stat: { readonly size: number } | null;
  readonly missing: readonly BlobName[];
  readonly fetch: null;
  readonly beginUpload: string;
  readonly appendUpload: number;
  readonly uploadSize: number;
  readonly finishUpload: PutResult;
  readonly dropUpload: null;
  readonly need: null;
  readonly members: null;
  readonly bulkAddresses: BulkAddresses;
  readonly handOver: HandOver;
  readonly serveGrpc: { readonly port: number };
  readonly packLogs: LogPack;
  readonly resolveTag: BlobName;
  readonly provide: null;
  readonly figures: BlobFigures;
  readonly close: null;
}

export type ToThread = { readonly kind: 'call'; readonly id: number; readonly call: BlobCall } | StreamMessage;

export type FromThread =
  /** Sent once, when the store is open or failed to open. */
  | { readonly kind: 'opened'; readonly error: PlainError | null }
  | { readonly kind: 'answer'; readonly id: number; readonly result: BlobResults[keyof BlobResults] }
  | { readonly kind: 'failed'; readonly id: number; readonly error: PlainError }
  /** A log line as JSON. */
  | { readonly kind: 'log'; readonly line: string }
  | StreamMessage;

/** The data that the thread is started with. */
export interface BlobThreadData {
  readonly folder: string;
  readonly capacityBytes: number;
  /** The number of nodes that should have each blob. */
  readonly copies: number;
  readonly trees: Omit<JobTreesOptions, 'outputBytes'>;
  readonly logLevel: string;
  readonly network: BulkSettings;
  /** Other registries whose content may be fetched; left out: none. */
  readonly mirrors?: readonly MirroredRegistry[];
  /** Overrides for tests. */
  readonly limits?: Partial<BlobLimits>;
}

/** The configuration of the bulk network, which listens once there are other members. */
export interface BulkSettings {
  readonly self: NodeId;
  /** The node's private key, encoded by `encodeNodeKey`. */
  readonly privateKey: Uint8Array;
  readonly clusterKey: Uint8Array;
  readonly clusterId: string;
  readonly listen: { readonly host: string; readonly port: number };
  readonly advertise: readonly string[];
}
