// Hashes, verifies and batches the bytes of blobs.
export { BlobBatch, inBatches } from './blob-batch.ts';
export { type BlobRange, concat, readSmallBlob, verified } from './blob-bytes.ts';
export { areIntact, type BlobHash, blobHash, digester, nodeHash } from './blob-hash.ts';
export { type Disk, systemDisk } from './disk.ts';
export { BLOB_LIMITS } from './limits.ts';
