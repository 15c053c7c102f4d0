import type { BlobName } from '../../../src/content/cas/digest.ts';
import type { TreeSelection } from '../../../src/jobs/select-tree.ts';

/** The stored content of a job's result. */
export interface ResultContent {
  readonly project: string;
  /** The root of the outputs, or null if there are none. */
  readonly outputs: BlobName | null;
  /** The archive with the log, or null if the log is empty or in the state. */
  readonly log: BlobName | null;
  /** The new ends of their retention, in milliseconds since the epoch. Null leaves them as they are. */
  readonly keepUntil: { readonly outputs: number; readonly log: number } | null;
}

/** Selects and compares the files of jobs for `inputs.only` and `reuse`. All methods throw as `TreeBlobs.readFolder`. */
export interface ReuseContent {
  /**
   * Stores the tree of the selected files, and returns its root.
   * @throws as `selectTree` and `BlobStore.put`
   */
  select(selection: TreeSelection, project: string): Promise<BlobName>;
  /** Returns the folder at a path of a tree, or null if there is none. */
  findFolder(root: BlobName, path: string): Promise<BlobName | null>;
  /** Returns up to `limit` paths at which two trees differ. Null stands for an empty tree. */
  changedPaths(before: BlobName | null, after: BlobName | null, limit: number): Promise<readonly string[]>;
  /** Returns whether all blobs of a result exist, and keeps them for another job if they do. */
  keepResult(content: ResultContent): Promise<boolean>;
}
