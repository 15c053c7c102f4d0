import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { type Database, openDatabase } from './database.ts';
import { createFolder, readIfPresent } from './files.ts';

const OPTIONS = { keys: 'utf8', compression: 'none', writeBufferBytes: 64 * 1024, cacheBytes: 0 } as const;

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
    const lock = await openLock(join(path, 'lock'));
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

/**
 * Opens the database that serves as the lock. It holds no data, so it is recreated if it is damaged. Its file `LOCK`
 * is kept, because another process may have locked that file by now.
 */
async function openLock(location: string): Promise<Database<string>> {
  try {
    return await openDatabase<string>(location, OPTIONS);
  } catch (error) {
    if (!(error instanceof Fault) || error.causedBy === 'machine') throw error;
    try {
      for (const name of await readdir(location)) if (name !== 'LOCK') await rm(join(location, name), { force: true });
    } catch {
      // The failure to open the database says more than the failure to clear it.
      throw error;
    }
    return await openDatabase<string>(location, OPTIONS);
  }
}
