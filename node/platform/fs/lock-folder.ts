import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Rejection } from '../../../src/base/errors.ts';
import { openDatabase } from './database.ts';
import { createFolder, readIfPresent } from './files.ts';

export interface FolderLock {
  close(): Promise<void>;
}

/**
 * Creates a data folder and locks it with an empty LevelDB. Its lock belongs to the operating system, so it is released
 * when the process dies.
 * @throws Rejection `conflict` when another process uses it; Fault; a system error
 */
export async function lockFolder(path: string, user: 'node' | 'worker'): Promise<FolderLock> {
  await createFolder(path, 0o700);
  const pidFile = join(path, 'lock.pid');
  try {
    const options = { keys: 'utf8', compression: 'none', writeBufferBytes: 64 * 1024, cacheBytes: 0 } as const;
    const lock = await openDatabase<string>(join(path, 'lock'), options);
    await writeFile(pidFile, `${process.pid}\n`, { mode: 0o600 });
    return {
      async close() {
        await rm(pidFile, { force: true });
        await lock.close();
      },
    };
  } catch (error) {
    if (!(error instanceof Rejection) || error.code !== 'conflict') throw error;
    const pid = (await readIfPresent(pidFile))?.toString().trim() ?? 'unknown';
    throw new Rejection('conflict', `another ${user} uses the data folder ${path}: process ${pid}`, {
      field: '--data',
    });
  }
}
