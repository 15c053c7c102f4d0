import { statfs } from 'node:fs/promises';
import { runTool } from '../run-tool.ts';

/** The file systems that count the space of a deleted file as free only later, by the type that `statfs` reports. */
const LATE_FILE_SYSTEMS = { xfs: 0x58465342, btrfs: 0x9123683e };
const SYNC_MS = 10_000;

/** Makes the file system of a folder count what was deleted as free. It never rejects. */
export async function settleFreeSpace(folder: string): Promise<void> {
  // A disk that cannot be measured fails the next write, which reports it.
  const found = await statfs(folder).catch(() => null);
  if (process.platform !== 'linux' || !Object.values(LATE_FILE_SYSTEMS).includes(found?.type ?? 0)) return;
  await runTool(['sync', '-f', folder], { timeoutMs: SYNC_MS });
}
