import type { NodeId } from '../../../src/base/ids.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import type { KeepOptions } from './job-trees.ts';

/**
 * One step from a folder to the entry in it that has this hash. The folder is given by its position: 0 is the root,
 * and n is the entry that the nth step has reached.
 */
export type ProofStep = readonly [folder: number, hash: string];

/**
 * A request for blobs below a root that the caller may read. The path from the root to each blob proves that the caller
 * may read the blob too.
 */
export interface ProvenRead {
  readonly root: BlobName;
  /**
   * What the root is. Steps are allowed only from a `tree`, so that a file whose bytes look like a folder grants no
   * access to other blobs.
   */
  readonly content: 'tree' | 'blob';
  readonly steps: readonly ProofStep[];
  /** The positions of the wanted blobs, numbered as in `ProofStep`. */
  readonly wanted: readonly number[];
  /** The byte offset at which the read of a single blob begins. */
  readonly offset: number;
  /** The id of the worker. */
  readonly reader: string;
  /** Set if the caller wants only the root of a tree, but accepts further blobs of that tree. */
  readonly ahead?: true | undefined;
  /** Set if the caller wants one whole blob, and accepts its address in the bucket instead of its bytes. */
  readonly direct?: true | undefined;
}

/** A blob that is an object of its own in the bucket. */
export interface AddressedBlob {
  /** A signed URL. The URL gives access to the blob until it expires, so it must not be logged. */
  readonly address: string;
  readonly size: number;
}

export interface AddressedBlobWithHash extends AddressedBlob {
  readonly hash: string;
}

/** Consecutive blobs in a pack. The address is valid only for the range of `size` bytes from `offset`. */
export interface AddressedRun extends AddressedBlob {
  readonly offset: number;
  readonly blobs: readonly { readonly hash: string; readonly size: number }[];
}

/** Where the bucket has files of a tree. Any file may be left out. */
export interface LocatedFiles {
  readonly runs: readonly AddressedRun[];
  readonly large: readonly AddressedBlobWithHash[];
  /** False if the cluster has no bucket, and otherwise absent. */
  readonly hasBucket?: false;
}

/** Bytes that pass between threads: whole if they are few, because a stream takes three more messages. */
export type BytesOrStream = Uint8Array | AsyncIterable<Uint8Array>;

/** What a worker needs to compute `wantedHolders`, according to the member `self`. */
export interface BlobPlacement {
  readonly self: NodeId;
  readonly holders: readonly NodeId[];
  readonly copies: number;
}

export interface WorkerPutOptions extends KeepOptions {
  /** The key with which the receipts of one attempt are computed. */
  readonly key: Uint8Array;
  /** The number of bytes that the attempt may still add to the store. */
  readonly maxBytes: number;
  /** Set if these blobs might be a whole tree with this root. If they are, `Receipt.tree` has the checked tree. */
  readonly root?: BlobName | undefined;
}

/**
 * The answer to a worker's put. The worker later presents the receipts to prove that it has stored all blobs of a tree.
 */
export interface Receipt {
  /** The XOR of the MACs of the blobs, in hexadecimal digits. */
  readonly receipt: string;
  readonly addedBytes: number;
  /** The checked tree if the blobs are the whole tree of `root`, and otherwise null. */
  readonly tree: CheckedTree | null;
}

/** A tree that a worker claims to have stored, with the proof of that claim. */
export interface ClaimedTree {
  readonly root: BlobName;
  /** A tree that is already stored and that the caller may read. Its blobs need no receipts. */
  readonly stored: BlobName | null;
  /** The XOR of the receipts for all other blobs of the tree, each of which was sent once. */
  readonly receipt: string;
  readonly key: Uint8Array;
  /** The path of the folder whose size is measured, as a list of names. */
  readonly path: readonly string[];
}

/** A folder of a tree whose receipts were verified, with its total size. */
export interface CheckedTree {
  readonly root: BlobName;
  readonly bytes: number;
}

/** What a member does with blobs for workers, in the blob thread. See docs/internals/formats.md#files-of-workers. */
export interface WorkerBlobs {
  placement(): Promise<BlobPlacement>;
  /**
   * Reads blobs for a worker. In the result, each wanted blob is preceded by its size, and each further blob by its
   * digest. Only a `direct` read may get an address instead.
   * @throws Rejection `forbidden` for a wrong step, `tooLarge`; as `BlobStore.open`
   */
  readProven(read: ProvenRead): Promise<BytesOrStream | AddressedBlob>;
  /**
   * Returns where the bucket has the files of a tree. The `LocatedFiles` are encoded as JSON here, so that the thread
   * that runs consensus only forwards bytes.
   * @param root the root of a tree that the caller may read
   * @throws as `TreeBlobs.readFolder`
   */
  locateTree(root: BlobName): Promise<Uint8Array>;
  /**
   * Stores a worker's blobs, each of which is preceded by its digest in `source`, and returns their receipt.
   * @throws Rejection `invalidRequest`, `tooLarge`; as `BlobStore.put`
   */
  putForWorker(source: BytesOrStream, put: WorkerPutOptions): Promise<Receipt>;
  /**
   * Verifies that the receipts cover a tree, and measures its folder at `path`. Returns null if there is no such
   * folder.
   * @throws Rejection `forbidden` if a blob has no receipt; as `walkTree`
   */
  checkTree(tree: ClaimedTree): Promise<CheckedTree | null>;
}
