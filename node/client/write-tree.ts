import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { checkName } from '../../src/content/cas/directory.ts';

export interface TreeItem {
  readonly path: string;
  readonly kind: 'file' | 'directory' | 'symlink';
  readonly target?: string;
}

/** Files that are read at the same time. */
const READ_AT_ONCE = 8;

/**
 * Writes files, folders and links into an empty folder. Links are written last, so that nothing is written through one.
 * @param items each folder before what is in it
 * @param read the content and the permissions of a file
 */
export async function writeTree<Item extends TreeItem>(
  folder: string,
  items: AsyncIterable<Item>,
  read: (item: Item) => Promise<{ readonly bytes: AsyncIterable<Uint8Array>; readonly mode: number }>,
  onWritten: () => void,
): Promise<void> {
  const links: TreeItem[] = [];
  async function* files(): AsyncGenerator<Item, void> {
    for await (const item of items) {
      // Paths from the cluster must not escape the folder.
      for (const name of item.path.split('/')) checkName(name);
      if (item.kind === 'file') yield item;
      else if (item.kind === 'symlink') links.push(item);
      else await mkdir(join(folder, item.path), { recursive: true });
      if (item.kind !== 'file') onWritten();
    }
  }
  const write = async (item: Item): Promise<void> => {
    const { bytes, mode } = await read(item);
    await writeFile(join(folder, item.path), bytes, { flag: 'wx', mode });
    onWritten();
  };
  await Readable.from(files()).forEach(write, { concurrency: READ_AT_ONCE });
  for (const { path, target = '' } of links) await symlink(target, join(folder, path));
}

/** The permissions of a new file, of which the system removes the bits of the umask. @param mode null for the default */
export function permissionsOf(executable: boolean, mode: number | null): number {
  if (mode !== null) return mode & 0o777;
  return executable ? 0o777 : 0o666;
}
