import { lstatSync, type Stats } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';

export type DiskUnit = 'bytes' | 'inodes';

/** Synchronous calls are many times faster. They are interrupted after this time. */
const TURN_MS = 2;

/**
 * What the files of a folder occupy, as far as they were found before the deadline.
 * @param deadline on the clock of `performance.now()`
 * @param onClosed called for each folder inside that this process may not read
 */
export async function diskUsage(
  folder: string,
  deadline: number,
  unit: DiskUnit = 'bytes',
  onClosed: (folder: string) => void = () => {},
): Promise<number> {
  let used = 0;
  const folders = [folder];
  for (let at = folders.pop(); at !== undefined && performance.now() < deadline; at = folders.pop()) {
    const names = await readdir(at).catch((error: NodeJS.ErrnoException) => {
      // The job may remove folders meanwhile.
      if (error.code === 'EACCES') onClosed(at);
      return [];
    });
    let turnEnd = performance.now() + TURN_MS;
    for (const name of names) {
      const stats = statsOf(`${at}/${name}`);
      if (stats === undefined) continue;
      if (stats.isDirectory()) folders.push(`${at}/${name}`);
      // A file with other links, such as a blob, stays on the disk.
      used += (unit === 'bytes' ? stats.blocks * 512 : 1) / (stats.isDirectory() ? 1 : Math.max(stats.nlink, 1));
      if (performance.now() < turnEnd) continue;
      if (turnEnd >= deadline) break;
      await nextTurn();
      turnEnd = performance.now() + TURN_MS;
    }
  }
  return used;
}

function statsOf(path: string): Stats | undefined {
  try {
    return lstatSync(path, { throwIfNoEntry: false });
  } catch {
    return undefined;
  }
}
