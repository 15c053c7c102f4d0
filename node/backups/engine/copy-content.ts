import { LIMITS } from '../../../src/base/limits.ts';
import type { BlobName, Digest, WantedBlob } from '../../../src/content/cas/digest.ts';
import type { StateLayer } from '../../../src/state/layer.ts';
import { concat } from '../../blobs/bytes/index.ts';
import { singleChunk } from '../../platform/streams/single-chunk.ts';
import { type BackupCatalog, expectBlobCountWithinLimit } from '../format/catalog.ts';
import { compactName } from '../format/pack-index.ts';
import { FOLDER_PACK_BYTES, PackReader } from '../format/pack-reader.ts';
import { blobsOfState, type ReadFolders } from '../format/state-content.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';
import { type BackupClient, readFromCluster, type ClusterReadOptions, type SentBlob } from './cluster-blobs.ts';
import { PackWriter } from './pack-writer.ts';
import { type ReusedTotals, ReusedPacks } from './reused-packs.ts';
import type { StateTempFile } from './take-state.ts';

const FILE_PACK_BYTES = 16 * 1024 * 1024;
const FILES_PER_REQUEST = 1024;

export interface BackupDependencies {
  /** A client whose token has the scope `admin`. */
  readonly client: BackupClient;
  /** The layers of the state, whose records refer to content too. */
  readonly layers: readonly StateLayer[];
  readonly target: StorageTarget;
}

/** The number and total size of the blobs that a backup has written to its target. */
export interface SentTotals {
  readonly blobs: number;
  readonly bytes: number;
}

export interface CopyOptions extends ClusterReadOptions {
  readonly onProgress?: ((sent: SentTotals) => void) | undefined;
  /** Replaces the limit `backupCheckBytes`. */
  readonly checkBytes?: number;
}

export interface CopiedContent {
  readonly catalog: BackupCatalog;
  /** The blobs that the state refers to and the cluster no longer has. Their sizes are 0. */
  readonly missing: readonly Digest[];
  readonly sent: SentTotals;
  readonly reused: ReusedTotals;
  /** The IDs of earlier packs that are missing or damaged, and were not used. */
  readonly damagedPacks: readonly string[];
}

/**
 * Copies the blobs that the downloaded state refers to. A blob is skipped if the target already has it in a pack that
 * is not known to be damaged.
 */
export async function copyContent(
  dependencies: BackupDependencies,
  state: Pick<StateTempFile, 'head' | 'read'>,
  options: CopyOptions,
): Promise<CopiedContent> {
  const { checkBytes = LIMITS.backupCheckBytes } = options;
  const packs = new ReusedPacks(dependencies.target, { clusterId: state.head.clusterId, checkBytes });
  const sent = { blobs: 0, bytes: 0 };
  const onSent = ({ size }: Digest): void => {
    sent.blobs += 1;
    sent.bytes += size;
    options.onProgress?.(sent);
  };
  // Which packs are reused is known only after the content was walked. If one of them proves damaged, the walk is
  // repeated without it, so each further walk has fewer packs to reuse.
  for (;;) {
    const { catalog, missing } = await copyAbsent({ ...dependencies, packs }, state.read(), { ...options, onSent });
    const reused = await packs.check(catalog);
    if (reused !== null) return { catalog, missing, sent, reused, damagedPacks: [...packs.damaged].toSorted() };
  }
}

async function copyAbsent(
  { client, target, layers, packs }: BackupDependencies & { readonly packs: ReusedPacks },
  state: AsyncGenerator<Uint8Array, void>,
  options: ClusterReadOptions & { readonly onSent: (blob: Digest) => void },
): Promise<Pick<CopiedContent, 'catalog' | 'missing'>> {
  const catalog = await packs.load();
  await using files = new PackWriter({ target, catalog }, FILE_PACK_BYTES);
  await using folders = new PackWriter({ target, catalog }, FOLDER_PACK_BYTES);
  const earlier = new PackReader(target, catalog);
  const missing = new Map<string, Digest>();
  const wanted = new Map<string, WantedBlob>();
  // Marks a blob as used by this backup, and returns whether it is in a pack or waits to be written to one.
  const use = (name: BlobName, key = compactName(name)): boolean =>
    catalog.use(name) || files.has(key) || folders.has(key);

  async function store(writer: PackWriter, name: BlobName, blob: SentBlob | null): Promise<void> {
    const digest = { function: name.function, hash: name.hash, size: blob?.size ?? 0 };
    if (use(name)) {
      for await (const _ of blob?.bytes ?? []);
    } else if (blob === null) {
      expectBlobCountWithinLimit(missing.set(compactName(name), digest).size);
    } else {
      await writer.add(digest, blob.bytes);
      missing.delete(compactName(name));
      options.onSent(digest);
    }
  }

  async function copyWanted(): Promise<void> {
    const names = [...wanted].flatMap(([key, name]) => (use(name, key) || missing.has(key) ? [] : [name]));
    wanted.clear();
    await readFromCluster(client, names, (name, blob) => store(files, name, blob), options);
  }

  async function readEarlier(name: BlobName): Promise<Uint8Array | null> {
    const found = catalog.find(name);
    return found === null ? null : await packs.unlessDamaged(found.pack, () => earlier.read(name));
  }

  const readFolders: ReadFolders = async (names, maxBytes) => {
    const all: (Uint8Array | null | 'larger')[] = [];
    const onFolder = async (name: BlobName, blob: SentBlob | null): Promise<void> => {
      // The cluster may have evicted a folder that this backup already has, so it is read from the target once its pack
      // is written.
      const isEvicted = blob === null && use(name);
      if (isEvicted) await Promise.all([files, folders].map((writer) => writer.settle(compactName(name))));
      const isLarger = (blob?.size ?? catalog.find(name)?.size ?? 0) > maxBytes;
      let bytes: Uint8Array | null = null;
      if (!isLarger) bytes = blob === null ? await readEarlier(name) : await concat(blob.bytes);
      await store(folders, name, blob === null || bytes === null ? blob : { ...blob, bytes: singleChunk(bytes) });
      all.push(isLarger ? 'larger' : bytes);
    };
    await readFromCluster(client, names, onFolder, options);
    return all;
  };

  for await (const { kind, name } of blobsOfState(state, readFolders, layers)) {
    if (kind === 'folder') continue;
    const key = compactName(name);
    if (use(name, key) || missing.has(key)) continue;
    wanted.set(key, name);
    if (wanted.size === FILES_PER_REQUEST) await copyWanted();
  }
  await copyWanted();
  await Promise.all([files.finish(), folders.finish()]);
  return { catalog, missing: [...missing.values()] };
}
