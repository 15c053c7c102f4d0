import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode } from '../../../src/base/errors.ts';
import { repairDatabase } from '../fs/database.ts';
import { writeDurably } from '../fs/files.ts';
import { PINNED_SUFFIX } from './check-database.ts';
import { eraseDamagedFragments, logNames } from './log-file.ts';
import { damagedBlocks, invalidateBlock } from './table-file.ts';

/**
 * Makes a closed database from the intact blocks of a damaged one. Rows may then be missing or have an earlier value,
 * and damage that a compaction has copied remains.
 * LevelDB's repair verifies no checksum, so the damaged parts are first made unreadable.
 * @throws Fault; a system error
 */
export async function salvageDatabase(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    if (name.endsWith(PINNED_SUFFIX)) await rm(join(folder, name));
    if (name.endsWith('.ldb')) await salvageTable(join(folder, name));
  }
  for (const name of await logNames(folder)) await salvageLog(join(folder, name));
  await repairDatabase(folder);
  // LevelDB moves the files that it has replaced here.
  await rm(join(folder, 'lost'), { recursive: true, force: true });
}

async function salvageTable(path: string): Promise<void> {
  const table = await readOrEmpty(path);
  const blocks = damagedBlocks(table);
  if (blocks === 'all') return await rm(path);
  for (const block of blocks) invalidateBlock(table, block);
  if (blocks.length > 0) await writeDurably(path, table, 0o600);
}

async function salvageLog(path: string): Promise<void> {
  const log = await readOrEmpty(path);
  eraseDamagedFragments(log);
  await writeDurably(path, log, 0o600);
}

async function readOrEmpty(path: string): Promise<Buffer> {
  try {
    return await readFile(path);
  } catch (error) {
    if (errorCode(error) !== 'EIO') throw error;
    return Buffer.alloc(0);
  }
}
