import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * The bytes that the files of a folder occupy, as far as they were found before the deadline.
 * @param deadline on the clock of `performance.now()`
 * @param onClosed called for each folder inside that this process may not read
 */
export async function diskUsage(
  folder: string,
  deadline: number,
  onClosed: (folder: string) => void = () => {},
): Promise<number> {
  let bytes = 0;
  const folders = [folder];
  for (let at = folders.pop(); at !== undefined && performance.now() < deadline; at = folders.pop()) {
    const names = await readdir(at).catch((error: NodeJS.ErrnoException) => {
      // The job may remove folders meanwhile.
      if (error.code === 'EACCES') onClosed(at);
      return [];
    });
    for (const name of names) {
      const path = join(at, name);
      const stats = await lstat(path).catch(() => null);
      if (stats === null) continue;
      if (stats.isDirectory()) folders.push(path);
      // A file with other links, such as a blob, stays on the disk.
      else bytes += (stats.blocks * 512) / stats.nlink;
      if (performance.now() >= deadline) break;
    }
  }
  return bytes;
}
