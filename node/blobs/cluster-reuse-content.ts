import { changedPaths } from '../../src/content/cas/changed-paths.ts';
import { type BlobName, type Digest, formatName, isEmptyBlob } from '../../src/content/cas/digest.ts';
import { type Directory, encodeDirectory } from '../../src/content/cas/directory.ts';
import { TreeFolders } from '../../src/content/cas/tree.ts';
import { walkContent } from '../../src/content/cas/walk-content.ts';
import { namesOfPath } from '../../src/jobs/caches.ts';
import { selectTree, type TreeSelection } from '../../src/jobs/select-tree.ts';
import { NO_RETENTION } from './api/blob-store.ts';
import type { TreeBlob, TreeBlobs } from './api/job-trees.ts';
import type { ResultContent, ReuseContent } from './api/reuse-content.ts';
import { inBatches } from './bytes/blob-batch.ts';
import { digester } from './bytes/blob-hash.ts';
import type { ClusterStore } from './cluster/cluster-store.ts';
import { logsAccount } from './local/stored-keeping.ts';
import type { ResultBlobs } from './results/result-blobs.ts';

export interface ReuseContentDependencies {
  readonly trees: Pick<TreeBlobs, 'readFolder' | 'putMany'>;
  readonly cluster: Pick<ClusterStore, 'retain' | 'stat'>;
  readonly resultBlobs: Pick<ResultBlobs, 'missing'>;
}

/** Implements `ReuseContent` with the blobs of the cluster. */
export class ClusterReuseContent implements ReuseContent {
  readonly #dependencies: ReuseContentDependencies;

  constructor(dependencies: ReuseContentDependencies) {
    this.#dependencies = dependencies;
  }

  async select(selection: TreeSelection, project: string): Promise<BlobName> {
    const digestOf = await digester(selection.root.function);
    const written = new Map<string, TreeBlob>();
    const write = (folder: Directory): Digest => {
      const bytes = encodeDirectory(folder);
      const name = digestOf(bytes);
      if (!isEmptyBlob(name)) written.set(name.hash, { name, bytes, kind: 'folder' });
      return name;
    };
    const root = await selectTree({ folders: this.#openFolders(), write }, selection);
    // The folders must be durable, because the spec of an acknowledged job will name them.
    for (const batch of inBatches(written.values(), ({ bytes }) => bytes.length))
      await this.#dependencies.trees.putMany(batch, { keepUntil: NO_RETENTION, project, acknowledge: 'durable' });
    return root;
  }

  async findFolder(root: BlobName, path: string): Promise<BlobName | null> {
    return await this.#openFolders().find(root, namesOfPath(path));
  }

  async changedPaths(before: BlobName | null, after: BlobName | null, limit: number): Promise<readonly string[]> {
    const paths: string[] = [];
    for await (const path of changedPaths(this.#openFolders(), before, after)) if (paths.push(path) === limit) break;
    return paths;
  }

  async keepResult({ project, outputs, log, keepUntil }: ResultContent): Promise<boolean> {
    const { cluster, resultBlobs } = this.#dependencies;
    const archive = log === null ? [] : await this.#withSize(log);
    if (archive === null) return false;
    const files = outputs === null ? [] : await this.#blobsOf(outputs);
    if ((await resultBlobs.missing([...files, ...archive], project)).length > 0) return false;
    if (keepUntil === null) return true;
    await Promise.all([
      cluster.retain(files, { keepUntil: keepUntil.outputs, project }),
      cluster.retain(archive, { keepUntil: keepUntil.log, project: logsAccount(project) }),
    ]);
    return true;
  }

  async #withSize(name: BlobName): Promise<readonly Digest[] | null> {
    const found = await this.#dependencies.cluster.stat(name);
    return found && [{ ...name, size: found.size }];
  }

  /** Returns the files and folders of a tree, each once. */
  async #blobsOf(root: BlobName): Promise<readonly Digest[]> {
    const { trees } = this.#dependencies;
    const blobs = new Map<string, Digest>();
    const read = (folders: readonly BlobName[]) => Promise.all(folders.map((name) => trees.readFolder(name)));
    const roots = [{ content: 'tree', digest: formatName(root) }] as const;
    for await (const found of walkContent(roots, { read, visited: new Set() })) {
      const size = found.kind === 'file' ? found.name.size : found.bytes?.length;
      blobs.set(found.name.hash, { ...found.name, size: size ?? 0 });
    }
    return [...blobs.values()];
  }

  #openFolders(): TreeFolders {
    return new TreeFolders((name) => this.#dependencies.trees.readFolder(name));
  }
}
