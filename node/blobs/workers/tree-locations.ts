import { LRUCache } from 'lru-cache';
import { SharedTasks } from '../../../src/async/shared-tasks.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type BlobName, type Digest, formatName } from '../../../src/content/cas/digest.ts';
import { decodeDirectory } from '../../../src/content/cas/directory.ts';
import type { TreeBlobs } from '../api/job-trees.ts';
import type { LocatedFiles } from '../api/worker-blobs.ts';
import { inBatches } from '../bytes/blob-batch.ts';
import { LOCATE_TREE_LIMITS } from './transfer-format.ts';

export interface TreeLocationsDependencies extends Pick<TreeBlobs, 'readFolder' | 'prefetchFolders'> {
  /** Returns the cluster's bucket, or null if it has none. */
  bucket(): { locate(files: readonly Digest[]): Promise<LocatedFiles> } | null;
}

const NO_BUCKET: LocatedFiles = { runs: [], large: [], hasBucket: false };
/** Memory for the answers of all trees. */
const CACHE_BYTES = 32 * 1024 * 1024;

/** Finds the files of whole trees in the bucket. New workers come in groups, so an answer is kept for the next ones. */
export class TreeLocations {
  readonly #dependencies: TreeLocationsDependencies;
  readonly #locating = new SharedTasks<Uint8Array>();
  readonly #answers = new LRUCache<string, Uint8Array>({
    maxSize: CACHE_BYTES,
    sizeCalculation: ({ length }) => length,
    ttl: LOCATE_TREE_LIMITS.keptMs,
    ttlAutopurge: true,
  });

  constructor(dependencies: TreeLocationsDependencies) {
    this.#dependencies = dependencies;
  }

  /** Returns where the bucket has the files of a tree: see `WorkerBlobs.locateTree`. */
  async locate(root: BlobName): Promise<Uint8Array> {
    const bucket = this.#dependencies.bucket();
    if (bucket === null) return encode(NO_BUCKET);
    const key = formatName(root);
    const compute = async (): Promise<Uint8Array> => {
      const answer = encode(await bucket.locate(await this.#filesOf(root)));
      this.#answers.set(key, answer);
      return answer;
    };
    return this.#answers.get(key) ?? (await this.#locating.run(key, compute));
  }

  /** Returns each file that is not empty once, or no files if the tree has too many entries. */
  async #filesOf(root: BlobName): Promise<readonly Digest[]> {
    const found = new Map<string, Digest>();
    const seen = new Set<string>();
    let next: Digest[] = [];
    let entries = 0;
    const visit = async (folder: BlobName): Promise<void> => {
      const { files, directories, symlinks } = decodeDirectory(
        await this.#dependencies.readFolder(folder),
        root.function,
      );
      entries += files.length + directories.length + symlinks.length;
      for (const { digest } of files) if (digest.size > 0) found.set(digest.hash, digest);
      for (const { digest } of directories) {
        if (!seen.has(digest.hash)) next.push(digest);
        seen.add(digest.hash);
      }
    };
    await visit(root);
    while (next.length > 0 && entries <= LOCATE_TREE_LIMITS.entries) {
      const level = next;
      next = [];
      for (const batch of inBatches(level, ({ size }) => size)) {
        await this.#dependencies.prefetchFolders?.(batch.filter(({ size }) => size <= LIMITS.batchedBlobBytes));
        for (const folder of batch) {
          await visit(folder);
          if (entries > LOCATE_TREE_LIMITS.entries) return [];
        }
      }
    }
    return entries > LOCATE_TREE_LIMITS.entries ? [] : [...found.values()];
  }
}

function encode(located: LocatedFiles): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(located));
}
