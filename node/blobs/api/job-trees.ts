import type { BlobName, Digest, DigestFunction } from '../../../src/content/cas/digest.ts';
import type { AttemptOutputTree } from '../../../src/jobs/job.ts';
import type { Acknowledge } from './blob-store.ts';

/** A tree and the folder in which it is placed; an empty path is the root. */
export interface TreePart {
  readonly root: BlobName;
  readonly at: string;
  /** The folder of the tree that is used instead of its root. */
  readonly subtree?: string;
  /** Set if the part is left out when the tree lacks that folder. */
  readonly isOptional?: true;
}

/**
 * How a job gets its files.
 * - `shared`: read-only hard links to files that other jobs use too.
 * - `own`: read-only copies, for an isolated job. It could change or lock shared files.
 * - `writable`: copies that the job may change.
 * - `cache`: writable copies that are older than all inputs.
 */
export type InputSharing = 'shared' | 'own' | 'writable' | 'cache';

export interface FileOwner {
  readonly uid: number;
  readonly gid: number;
}

/** The settings for inputs that are copies. */
export interface CopyTerms {
  /** Gives the files the present time instead of the fixed one, as `JobTreeStore.dateInputs` does. */
  readonly isDated?: boolean | undefined;
  /**
   * Set if the job can do with shared files, so that copies are refused unless they leave ample room. The value is the
   * size of what the machine can remove, besides input files.
   */
  readonly optionalBeside?: number | undefined;
}

/** How an attempt borrows a folder with its inputs. */
export interface LoanTerms extends CopyTerms {
  /** Identifies the loan until the folder is taken back. */
  readonly loan: string;
  /** Names the jobs that trust each other. A folder passes only between jobs with the same value. */
  readonly borrowers: string;
  /** A kept folder has copies, because links would share their ctime and their locks with other jobs. */
  readonly sharing: Extract<InputSharing, 'own' | 'writable'>;
  /** The owner of the files and folders. Null means the user of this process. */
  readonly owner: FileOwner | null;
}

/** The layers of a work folder that version 0.5 has mounted as an overlay. */
export interface OverlayFolders {
  /** The upper layer, with what the job has created or changed. */
  readonly work: string;
  readonly inputs: string;
}

/** The locations of a job's outputs. */
export interface OutputLocations {
  /** The work folder of the job; `patterns` select the files to keep. */
  readonly work: string;
  /** The lower layer, if the job saw its work folder as an overlay. */
  readonly inputs?: string;
  /** Set if the job saw its folders at `ISOLATED_PATHS`. */
  readonly isIsolated?: true;
  /**
   * The folder that the job received as QUORATE_OUTPUTS; everything in it is kept. If null, only `patterns` select
   * outputs.
   */
  readonly outputs: string | null;
  /** Paths relative to the work folder, which include all their contents, or glob patterns such as `reports/*.xml`. */
  readonly patterns: readonly string[];
  /** The end of the retention of the outputs, in milliseconds since the epoch. */
  readonly keepUntil: number;
  /** The project that the outputs are charged to. */
  readonly project?: string | undefined;
  /** The digest function for the names; SHA-256 by default. */
  readonly digestFunction?: DigestFunction;
  /** `written` does not wait until the outputs are durable, for outputs that can be produced again. */
  readonly acknowledge: Acknowledge;
  /** A tree that the cluster keeps anyway. What the outputs have in common with it is not stored again. */
  readonly stored?: BlobName;
  /** The job that the blobs belong to. A worker must name it, because it may store blobs only for its own jobs. */
  readonly owner?: { readonly job: string; readonly kind: 'outputs' | 'cache' } | undefined;
}

/** Copies the files of jobs between the blob store and the folders of the jobs, in the blob thread. */
export interface JobTreeStore {
  /**
   * Creates a folder that contains these trees; it must not exist yet. Nothing is left after a failure or an abort.
   * @param sharing `shared` by default
   * @throws Rejection `notFound` for a blob that no member has, `invalidTree`, `tooLarge`; Fault, with `causedBy` if
   *   this machine cannot write files
   */
  materialise(
    parts: readonly TreePart[],
    folder: string,
    signal: AbortSignal,
    sharing?: InputSharing,
    terms?: CopyTerms,
  ): Promise<void>;
  /**
   * Dates the copies in a folder that is not lent, after its caches were restored. It takes up to a second.
   * @param caches the paths of the caches in the folder, without empty names and `.`
   * @throws Fault `diskFull`, `diskFailed`
   */
  dateInputs(folder: string, caches: readonly string[]): Promise<void>;
  /**
   * Creates the folder as `materialise` does, but reuses the folder of an earlier job and writes only the difference.
   * The file system must show all changes: see `showsAllChanges`.
   * @returns false if the inputs are too small for reuse. The folder is then not taken back
   */
  lendInputs(parts: readonly TreePart[], folder: string, signal: AbortSignal, terms: LoanTerms): Promise<boolean>;
  /**
   * Ends a loan, and keeps for later jobs what is unchanged in its folder.
   * @param returned the path of the folder, which no process can change any more. The rest of its contents stays
   *   there. Null abandons the folder
   * @throws Fault `diskFull`, `diskFailed`
   */
  takeBackInputs(loan: string, returned: string | null): Promise<void>;
  /**
   * Makes folders in the upper layer of an ended job independent of the lower layer, so that they can be moved
   * elsewhere.
   * @param paths relative to the work folder
   * @throws Fault `diskFull`, `diskFailed`
   */
  detachFolders(overlay: OverlayFolders, paths: readonly string[]): Promise<void>;
  /**
   * Stores a job's outputs as blobs.
   * @returns null when there are none
   * @throws Rejection `invalidTree`, `tooLarge`; Fault `diskFull`, `diskFailed`, with `causedBy` if this machine cannot
   *   store files, and without if the blobs of this node have reached their limit
   */
  keep(places: OutputLocations): Promise<AttemptOutputTree | null>;
  /**
   * Removes kept folders, and then cached input files, until this many bytes of the disk are free.
   * @throws Fault `diskFailed`
   */
  giveWay(freeBytes: number): Promise<void>;
  /**
   * Checks that this machine can write inputs and store outputs.
   * @param removable folders whose space counts as free
   * @returns the bytes that these folders occupy
   * @throws Fault `diskFull`, `diskFailed` while this machine cannot write inputs or store outputs
   */
  checkDisk(removable?: readonly string[]): Promise<number>;
}

/** For whom and for how long the blobs of a tree are stored, and when their puts are acknowledged. */
export type KeepOptions = Pick<OutputLocations, 'keepUntil' | 'project' | 'acknowledge' | 'owner'>;

/** A file or folder in memory, whose bytes match its name. */
export interface TreeBlob {
  readonly name: Digest;
  readonly bytes: Uint8Array;
  readonly kind: 'file' | 'folder';
}

/** The blobs of the cluster as `JobTreeStore` uses them, in the blob thread. */
export interface TreeBlobs {
  /** @throws Rejection `notFound` when no member has the blob; Fault while reading */
  open(digest: Digest): Promise<{ readonly size: number; readonly stream: AsyncIterable<Uint8Array> }>;
  /** Stores a batch of small files and of folders, or one large folder. */
  putMany(blobs: readonly TreeBlob[], options: KeepOptions): Promise<unknown>;
  /**
   * Returns the verified bytes of the blobs of a `BlobBatch`, in its order. The results may share buffers.
   * @throws as `readListed`
   */
  readMany(digests: readonly Digest[]): Promise<readonly Uint8Array[]>;
  /** Returns for each blob whether it can be read without the network. If the method is absent, none can. */
  areHere?(digests: readonly Digest[]): Promise<readonly boolean[]>;
  /**
   * Prepares `readFolder` for a `BlobBatch` of folders.
   * @throws as `readMany`
   */
  prefetchFolders?(digests: readonly Digest[]): Promise<void>;
  /**
   * Returns the verified bytes of a folder. Recently read or stored folders are cached.
   * @throws as `readDirectory`
   */
  readFolder(name: BlobName): Promise<Uint8Array>;
  /** Stores a file that is no longer written to. */
  putFile(digest: Digest, path: string, options: KeepOptions): Promise<unknown>;
  /** Protects the blobs of a tree that is being stored from eviction, until the result is disposed. */
  protect?(digests: readonly Digest[]): Disposable;
  /**
   * @param removable bytes that count as free
   * @throws Fault `diskFull`, `diskFailed` while this node cannot store blobs because of its disk
   */
  checkDisk(removable: number): Promise<void>;
}

export interface JobTreesOptions {
  /** The folder that caches input files between jobs, on the same file system as the folders of the jobs. */
  readonly filesFolder: string;
  /** Maximum total size of the cached files, and of the input folders that are kept beside that folder. */
  readonly filesBytes: number;
  /** The space that input files may use, if that is less than their file system shows. */
  readonly spaceBytes?: number | undefined;
  /** Maximum total size of the outputs of one job: the blob capacity of this node. */
  readonly outputBytes: number;
}
