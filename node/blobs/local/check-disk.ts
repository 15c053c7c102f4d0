import type { BlobLimits } from '../bytes/limits.ts';
import type { LocalStore } from './local-store.ts';

/** Not empty, because an empty file needs no block on the disk. */
const BYTES = Buffer.alloc(4096, 1);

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
      await file.write(BYTES);
      await file.sync();
    } finally {
      await file.close();
    }
  } finally {
    await disk.remove(path).catch(() => undefined);
  }
}
