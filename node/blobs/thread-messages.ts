import type { BlobName, DigestFunction, WantedBlob } from '../../src/content/cas/digest.ts';
import type { BulkSettings } from './network/start-network.ts';
import type { LogCall, LogPack } from './api/log-packs.ts';
import type { BlobFigures, BlobPart, BulkAddresses, HandOver, PartResult, PutResult } from './api/blob-store.ts';
import type { JobTreesOptions, TreeCall, TreeResults } from './api/job-trees.ts';
import type { CheckedTree, Receipt, WorkerBlobCall } from './api/worker-blobs.ts';
import type { ByteRange } from './bytes/blob-bytes.ts';
import type { BlobMembers } from './peers/holders.ts';
import type { Arrival, MirrorCall, MirroredRegistry } from './api/registry-mirror.ts';
import type { NeededChange, NeededSize, Precision } from './needed/needs.ts';
import type { Acknowledge } from './local/local-store.ts';
import type { BlobLimits } from './bytes/limits.ts';
import type { PlainError } from '../platform/threads/plain-error.ts';
import type { NetworkKeys } from '../platform/libp2p/cluster-key.ts';
import type { Address } from '../platform/net/address.ts';
import type { TlsConfig } from '../platform/net/tls-config.ts';
import type { StreamMessage } from '../platform/threads/thread-streams.ts';
import type { MessagePort } from 'node:worker_threads';

// The messages between the main thread and the blob thread (`blob-thread.ts`). They are plain data.

/** The bytes of `appendUpload` arrive in the stream with the id of the call. */
export type UploadCall =
  | { readonly method: 'beginUpload'; readonly project: string | undefined }
  | { readonly method: 'appendUpload'; readonly upload: string; readonly at: number | null }
  | { readonly method: 'uploadSize'; readonly upload: string }
  | {
      readonly method: 'finishUpload';
      readonly upload: string;
      readonly name: BlobName;
      readonly keepUntil: number | null;
    }
  | { readonly method: 'dropUpload'; readonly upload: string };

/** The bytes of puts arrive in the stream with the id of the call; those of `open` are returned in it. */
export type BlobCall =
  | {
      readonly method: 'put';
      readonly name: BlobName;
      readonly size: number | null;
      readonly keepUntil: number | null;
      readonly project: string | undefined;
    }
  | { readonly method: 'putAll' }
  | { readonly method: 'putPart'; readonly part: BlobPart }
  | {
      readonly method: 'putFile';
      readonly name: BlobName;
      readonly path: string;
      readonly keepUntil: number | null;
      readonly project?: string | undefined;
      readonly acknowledge?: Acknowledge;
    }
  | { readonly method: 'open'; readonly name: BlobName; readonly range: ByteRange }
  | { readonly method: 'exportAll'; readonly names: readonly WantedBlob[] }
  | { readonly method: 'stat'; readonly name: BlobName }
  | { readonly method: 'missing'; readonly names: readonly WantedBlob[]; readonly acknowledge?: Acknowledge }
  /** Like `missing`, with a list for each field. The answer has the positions of the missing blobs. */
  | {
      readonly method: 'missingAt';
      readonly functions: readonly DigestFunction[];
      readonly hashes: readonly string[];
      readonly sizes: readonly (number | null)[];
    }
  | { readonly method: 'need'; readonly change: NeededChange }
  | { readonly method: 'measure'; readonly project: string; readonly precision: Precision }
  /** The other members. */
  | ({ readonly method: 'members' } & BlobMembers)
  /** The level of the cluster, once the data folder is prepared for it. */
  | { readonly method: 'level'; readonly level: number }
  | { readonly method: 'keys'; readonly keys: NetworkKeys }
  | { readonly method: 'bulkAddresses' }
  | { readonly method: 'handOver' }
  | UploadCall
  | TreeCall
  | WorkerBlobCall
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
  readonly putAll: readonly string[];
  readonly putPart: PartResult;
  readonly putFile: PutResult;
  readonly open: { readonly size: number };
  readonly stat: { readonly size: number } | null;
  readonly missing: readonly BlobName[];
  readonly missingAt: readonly number[];
  readonly exportAll: null;
  readonly beginUpload: string;
  readonly appendUpload: number;
  readonly uploadSize: number;
  readonly finishUpload: PutResult;
  readonly dropUpload: null;
  readonly need: null;
  readonly measure: NeededSize;
  readonly members: null;
  readonly level: null;
  readonly keys: null;
  readonly bulkAddresses: BulkAddresses;
  readonly handOver: HandOver;
  readonly serveGrpc: { readonly port: number };
  readonly readProven: null;
  readonly putForWorker: Receipt;
  readonly checkTree: CheckedTree | null;
  readonly packLogs: LogPack;
  readonly resolveTag: BlobName;
  readonly provide: null;
  readonly beginFetch: Arrival | null;
  readonly openArrival: null;
  readonly figures: BlobFigures;
  readonly close: null;
}

export type ToThread =
  /** Changes of what is needed, in order. They get no answer. */
  | { readonly kind: 'need'; readonly changes: readonly NeededChange[] }
  | { readonly kind: 'call'; readonly id: number; readonly call: BlobCall }
  | StreamMessage;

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
  /** Other registries whose content may be fetched; default: none. */
  readonly mirrors?: readonly MirroredRegistry[];
  /** Overrides for tests. */
  readonly limits?: Partial<BlobLimits>;
}
