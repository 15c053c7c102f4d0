import { type BlobName, formatName, type WantedBlob } from '../../../src/content/cas/digest.ts';
import { type ContentRoot, type FoundContent, walkContent } from '../../../src/content/cas/walk-content.ts';
import type { EndedAttempt } from '../../../src/jobs/job.ts';
import { contentOf, copiedLogKey, logKey, type StateRecord } from '../../../src/state/member.ts';
import type { StateLayer } from '../../../src/state/layer.ts';
import { DIRECTORY_BYTES_MAX } from '../../blobs/trees/index.ts';
import { ALL_RECORDS, type BackupHead, readBackup, readDump, recordOf } from '../../server/storage/index.ts';
import { expectBlobCountWithinLimit } from './catalog.ts';

/** Folders above this size are read one at a time, which bounds the memory. */
const BATCHED_FOLDER_BYTES = 1024 * 1024;
const NO_ENTRIES = new Uint8Array(0);

/** Returns the bytes of each folder, null for one that is missing, or `larger` for one of more than `maxBytes`. */
export type ReadFolders = (
  folders: readonly WantedBlob[],
  maxBytes: number,
) => Promise<readonly (Uint8Array | null | 'larger')[]>;

export interface CheckedState {
  readonly head: BackupHead;
  readonly records: number;
}

/**
 * Reads a backup file to its end, which checks its framing, counts and checksums.
 * @throws the errors of `readBackup`
 */
export async function checkState(file: AsyncGenerator<Uint8Array, void>): Promise<CheckedState> {
  await using chunks = file;
  const { head, dump } = await readBackup(chunks);
  let records = 0;
  for await (const rows of (await readDump(dump)).frames) records += rows.length;
  return { head, records };
}

/**
 * Yields every blob that a backup file refers to, some of them repeatedly. A folder is yielded only after `readFolders`
 * has read it.
 */
export async function* blobsOfState(
  file: AsyncGenerator<Uint8Array, void>,
  readFolders: ReadFolders,
  layers: readonly StateLayer[],
): AsyncGenerator<FoundContent, void> {
  const visited = new Set<string>();
  const postponed: BlobName[] = [];
  const read = async (folders: readonly WantedBlob[]): Promise<readonly (Uint8Array | null)[]> => {
    expectBlobCountWithinLimit(visited.size);
    const isAlone = folders.length === 1;
    const all = await readFolders(folders, isAlone ? DIRECTORY_BYTES_MAX : BATCHED_FOLDER_BYTES);
    if (!isAlone) postponed.push(...folders.filter((_, at) => all[at] === 'larger'));
    return all.map((bytes) => (bytes === 'larger' ? NO_ENTRIES : bytes));
  };
  yield* walkContent(rootsOf(file, layers), { read, visited });
  for (let folder = postponed.pop(); folder !== undefined; folder = postponed.pop()) {
    const digest = formatName(folder);
    visited.delete(digest);
    yield* walkContent([{ content: 'tree', digest }], { read, visited });
  }
}

/** Maps the `logKey` of each attempt whose log is not archived to the time at which the attempt ended. */
export async function unarchivedLogs(file: AsyncGenerator<Uint8Array, void>): Promise<Map<string, number>> {
  const archived = new Set<string>();
  const unarchived = new Map<string, number>();
  for await (const records of recordsOf(file)) {
    // The records of archived logs precede those of the jobs, so one pass is enough.
    for (const { table, key, value } of records) {
      if (table === 'log') archived.add(key);
      if (table !== 'job' || value === null) continue;
      for (const { attempt, endedAt } of value.past.filter(wroteLog)) {
        const own = logKey(value.id, attempt);
        const copied = copiedLogKey(value.id, attempt);
        if (!archived.has(own) && !archived.has(copied)) unarchived.set(own, endedAt);
      }
    }
  }
  return unarchived;
}

/** Returns whether an attempt wrote a log. At level 1 attempts have no `logBytes`, so their outcome decides. */
function wroteLog({ logBytes, exitCode, signal, silent, logLost }: EndedAttempt): boolean {
  return logBytes === undefined ? (exitCode ?? signal) !== null && !silent && !logLost : logBytes > 0;
}

async function* rootsOf(
  file: AsyncGenerator<Uint8Array, void>,
  layers: readonly StateLayer[],
): AsyncGenerator<ContentRoot, void> {
  for await (const records of recordsOf(file)) yield* records.flatMap((record) => contentOf(layers, record));
}

async function* recordsOf(file: AsyncGenerator<Uint8Array, void>): AsyncGenerator<readonly StateRecord[], void> {
  await using chunks = file;
  const { dump } = await readBackup(chunks);
  for await (const rows of (await readDump(dump)).frames)
    yield rows.filter(([key]) => key >= ALL_RECORDS.gte).map(recordOf);
}
