import { Semaphore } from '../../../src/async/semaphore.ts';
import { createFolder } from '../../platform/fs/files.ts';
import { storageError } from '../../platform/fs/storage-error.ts';
import { type Disk, systemDisk } from '../bytes/disk.ts';
import { BLOB_LIMITS, type BlobLimits } from '../bytes/limits.ts';
import { type BlobLayout, blobLayout } from './blob-files.ts';
import { BlobIndex } from './blob-index.ts';
import { LocalStore } from './local-store.ts';
import { PackFiles } from './pack-files.ts';

export interface OpenStoreOptions {
  readonly capacityBytes: number;
  readonly limits?: Partial<BlobLimits>;
  /** Milliseconds since the epoch; by default the system clock. */
  readonly now?: () => number;
  /** The file operations to use; tests replace them. */
  readonly disk?: Disk;
}

/**
 * Opens or creates the blob store in a folder of its own and removes incomplete files. `FolderCheck` compares the
 * folders with the index later.
 * @throws Fault `diskFull`, `diskFailed`
 */
export async function openLocalStore(folder: string, options: OpenStoreOptions): Promise<LocalStore> {
  const limits = { ...BLOB_LIMITS, ...options.limits };
  const disk = options.disk ?? systemDisk(new Semaphore(limits.diskOperations));
  const layout = blobLayout(folder);
  try {
    await createFolder(folder, 0o700);
    await makeFolders(disk, layout);
    const packFiles = new PackFiles({ layout, disk });
    const packsOnDisk = await packFiles.list();
    const now = options.now ?? Date.now;
    const index = await BlobIndex.open(layout.index, now);
    return new LocalStore(
      { layout, disk, index, packFiles, packsOnDisk, now },
      { capacityBytes: options.capacityBytes, limits },
    );
  } catch (error) {
    throw storageError(error, `opening the blobs in ${folder}`);
  }
}

async function makeFolders(disk: Disk, layout: BlobLayout): Promise<void> {
  for (const path of [layout.incoming, layout.damaged]) await disk.makeFolder(path);
  for (const { name } of await disk.list(layout.incoming)) await disk.remove(`${layout.incoming}/${name}`);
  await disk.syncFolder(layout.folder);
}

/** The content of the file that `checkDisk` writes. An empty file would need no block on the disk. */
const PROBE_BYTES = Buffer.alloc(4096, 1);

/**
 * Writes a small file in the same way as a blob, and removes it.
 * @param removable bytes that count as free
 * @throws Fault `diskFull`, `diskFailed` while this node cannot store blobs because of its disk
 */
export async function checkDisk(
  { disk, layout, space }: Pick<LocalStore, 'disk' | 'layout' | 'space'>,
  { spaceStepBytes }: Pick<BlobLimits, 'spaceStepBytes'>,
  removable = 0,
): Promise<void> {
  await space.expectDisk(spaceStepBytes - removable);
  const path = layout.newIncoming();
  try {
    const file = await disk.create(path);
    try {
      await file.write(PROBE_BYTES);
      await file.sync();
    } finally {
      await file.close();
    }
  } finally {
    // A failure here must not replace the result of the check. The folder `incoming` is emptied at the next start.
    await disk.remove(path).catch(() => undefined);
  }
}
