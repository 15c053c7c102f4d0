// The interfaces of the blob store, and the formats that its users share with it. The store runs in `blob-thread.ts`.
export {
  type BlobFigures,
  type BlobPart,
  type BlobStore,
  type BulkAddresses,
  type BufferedBlob,
  NO_RETENTION,
  type PartResult,
  type PutRequest,
} from './api/blob-store.ts';
export type {
  BucketAccess,
  DeletionPause,
  BucketLog,
  BucketSettings,
  BucketStatus,
  OwnedContent,
  OwnerPage,
  VerifyOptions,
} from './api/bucket.ts';
export type {
  FileOwner,
  CopyTerms,
  InputSharing,
  JobTreesOptions,
  JobTreeStore,
  KeepOptions,
  LoanTerms,
  OutputLocations,
  OverlayFolders,
  TreeBlob,
  TreeBlobs,
  TreePart,
} from './api/job-trees.ts';
export {
  type Arrival,
  type MirroredRegistry,
  parseMirroredRegistry,
  type RegistryMirror,
} from './api/registry-mirror.ts';
export type { ReadDiscards, ResultLookUp, ResultName, ResultStore } from './api/result-store.ts';
export type { ReuseContent } from './api/reuse-content.ts';
export type {
  AddressedBlob,
  AddressedRun,
  CheckedTree,
  LocatedFiles,
  BlobPlacement,
  ProvenRead,
  ProofStep,
  BytesOrStream,
  WorkerBlobs,
} from './api/worker-blobs.ts';
export type { BlobHost } from './blob-host.ts';
export type { BlobMembership } from './blob-membership.ts';
export type { BlobSpace } from './blob-space.ts';
export type { BucketControl } from './bucket-control.ts';
export type { ClientBlobs } from './client-blobs.ts';
export { reservedDiskBytes } from './bytes/space.ts';
export { readExportHeader } from './export-blobs.ts';
export { logsAccount } from './local/stored-keeping.ts';
export { blobLayout } from './local/blob-files.ts';
export type { FreeIdle } from './local/bounded-release.ts';
export type { ReleaseNames } from './local/eviction.ts';
export { type LogArchive, type LogArchives, type LogTerms, readShortLog } from './log-archives.ts';
export {
  mayUseAllBlobSpace,
  keyOfNeed,
  type ContentNeed,
  type NeededChange,
  type NeededSize,
  type MeasurementMode,
  refuseOverSpace,
  type StorageLimits,
} from './needed/needs.ts';
export type { SentChange } from './needed/staged-needs.ts';
export { BulkConnections } from './network/bulk-connections.ts';
export type { BlobMember, BlobMembers } from './peers/holders.ts';
export type { ProjectResults } from './results/project-results.ts';
export type { BlobAhead } from './workers/read-ahead.ts';
export { receiptFor } from './workers/receipts.ts';
export {
  WORKER_BATCH_LIMITS,
  combineReceipts,
  digestHeader,
  LOCATE_TREE_LIMITS,
  NO_RECEIPT,
  READ_AHEAD_LIMITS,
  readDigestHeader,
  SIZE_BYTES,
  tooLargeForNode,
} from './workers/transfer-format.ts';
