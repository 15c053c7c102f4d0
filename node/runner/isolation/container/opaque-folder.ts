import { createAllocator, createArena, loadLibrary } from '../../system/libc.ts';

/** The attribute of a folder that hides the same one in lower layers, as a user without root sets it. */
const ATTRIBUTE = 'user.overlay.opaque';

/** @throws Error where the call is not available */
export async function createIsOpaque(): Promise<(folder: string) => boolean> {
  const library = await loadLibrary();
  const read = library.getFunction('getxattr', { return: 'i64', arguments: ['pointer', 'pointer', 'pointer', 'u64'] });
  const arena = createArena(await createAllocator());
  return (folder) => {
    arena.reset(2, folder.length + ATTRIBUTE.length);
    // With no space for the value, it returns the size of that.
    return Number(read(arena.string(folder), arena.string(ATTRIBUTE), 0n, 0n)) > 0;
  };
}
