import { createHash, randomUUID } from 'node:crypto';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { sleep } from '../../../src/async/sleep.ts';
import { storageError, withStorageErrors } from '../../platform/fs/storage-error.ts';
import { checkState, type CheckedState, unarchivedLogs } from '../format/state-content.ts';
import type { BackupClient, ClusterReadOptions } from './cluster-blobs.ts';

const READ_BYTES = 1024 * 1024;
/** The delays before the state is read again. A member gathers logs for a second before it archives them. */
const ARCHIVE_WAIT_MS = [1500, 4000, 10_000];
/** A log that is still not archived after this time is not waited for, because its machine may never return. */
const RECENT_LOG_MS = 60_000;

export interface StateDownloadOptions extends ClusterReadOptions {
  /** The folder for a copy of the state while the backup runs, so that the node can release its snapshot. */
  readonly tempDir: string;
}

export interface DownloadedState extends CheckedState {
  readonly bytes: number;
  readonly sha256: string;
}

export interface StateTempFile extends DownloadedState, AsyncDisposable {
  /** The number of attempts that had ended when the backup began, and whose logs were not archived. */
  readonly missingLogs: number;
  read(): AsyncGenerator<Uint8Array, void>;
}

/**
 * Downloads the state to a temporary file. If recently ended attempts have no archived log yet, it waits and downloads
 * again, a limited number of times. Attempts that end after the first download are not waited for.
 */
export async function takeState(
  client: Pick<BackupClient, 'cluster'>,
  { tempDir, signal, retryMs = ARCHIVE_WAIT_MS }: StateDownloadOptions,
): Promise<StateTempFile> {
  let before: ReadonlyMap<string, number> | null = null;
  for (let retries = 0; ; retries += 1) {
    await using stack = new AsyncDisposableStack();
    const file = stack.use(await openUnnamed(tempDir));
    const state = await withStorageErrors(`writing the state to ${tempDir}`, () => downloadState(client, file, signal));
    const logs = await unarchivedLogs(chunksOf(file));
    for (const key of logs.keys()) if (before?.has(key) === false) logs.delete(key);
    const recently = Date.parse(state.head.madeAt) - RECENT_LOG_MS;
    const delay = logs.values().some((endedAt) => endedAt > recently) ? retryMs[retries] : undefined;
    if (delay === undefined)
      return Object.assign(stack.move(), state, { missingLogs: logs.size, read: () => chunksOf(file) });
    before = logs;
    await sleep(delay, { signal });
  }
}

/** Writes the state of the cluster to a file, and verifies it on the way. */
export async function downloadState(
  client: Pick<BackupClient, 'cluster'>,
  file: FileHandle,
  signal?: AbortSignal,
): Promise<DownloadedState> {
  const sum = createHash('sha256');
  let bytes = 0;
  async function* copied(): AsyncGenerator<Uint8Array, void> {
    for await (const chunk of await client.cluster.backup(signal === undefined ? {} : { signal })) {
      await file.writeFile(chunk);
      sum.update(chunk);
      bytes += chunk.length;
      yield chunk;
    }
  }
  const checked = await checkState(copied());
  return { ...checked, bytes, sha256: sum.digest('hex') };
}

/** Creates a file and removes its name, so that nothing is left behind if the process is killed. */
async function openUnnamed(folder: string): Promise<FileHandle> {
  const path = join(folder, `quorate-state-${randomUUID()}`);
  const file = await open(path, 'wx+', 0o600).catch((error: unknown) => {
    throw storageError(error, `creating a file in ${folder}`);
  });
  await rm(path);
  return file;
}

async function* chunksOf(file: FileHandle): AsyncGenerator<Uint8Array, void> {
  for (let at = 0; ;) {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafeSlow(READ_BYTES), 0, READ_BYTES, at);
    if (bytesRead === 0) return;
    at += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}
