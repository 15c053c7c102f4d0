import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { logNames, readLogFile } from '../../platform/leveldb/log-file.ts';

/** Each record is a write batch: sequence u64 · count of operations u32 · operations. */
const BATCH_HEADER_BYTES = 12;

/**
 * LevelDB recovers from a damaged write-ahead log by skipping damaged records, which can leave a later write without an
 * earlier one. If writes are not synced, a power failure can cause that. So before LevelDB opens such a database, the
 * log is truncated at the first record that is damaged, incomplete or does not follow its predecessor. The result is a
 * consistent older state.
 */
export async function trimToPrefix(folder: string): Promise<void> {
  let expected: bigint | null = null;
  let state: 'whole' | 'cut' = 'whole';
  for (const name of await logNames(folder)) {
    const path = join(folder, name);
    if (state === 'cut') {
      // The empty file stays, because a missing log before a later one counts as damage.
      await truncate(path, 0);
      continue;
    }
    const bytes = await readFile(path);
    const prefix = goodPrefix(bytes, expected);
    if (prefix.bytes < bytes.length) {
      await truncate(path, prefix.bytes);
      state = 'cut';
    }
    // An empty older log may have lost all its records, so the records of newer logs have no valid predecessor.
    if (prefix.next === null) state = 'cut';
    expected = prefix.next;
  }
}

async function truncate(path: string, bytes: number): Promise<void> {
  const file = await open(path, 'r+');
  try {
    await file.truncate(bytes);
    await file.sync();
  } finally {
    await file.close();
  }
}

interface Prefix {
  /** The size of the valid part of the file. */
  readonly bytes: number;
  /** The sequence that the next batch must have, or null if there was no batch yet. */
  readonly next: bigint | null;
}

function goodPrefix(bytes: Buffer, expected: bigint | null): Prefix {
  let good: Prefix = { bytes: 0, next: expected };
  for (const { content, end } of readLogFile(bytes).records) {
    if (content.length < BATCH_HEADER_BYTES) break;
    const sequence = content.readBigUInt64LE(0);
    if (good.next !== null && sequence !== good.next) break;
    good = { bytes: end, next: sequence + BigInt(content.readUInt32LE(8)) };
  }
  return good;
}
