import { open, rename, rm, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { formatCount, formatSize } from '../../../../src/api/wording/format.ts';
import { errorCode, Rejection } from '../../../../src/base/errors.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { type DownloadedState, downloadState } from '../../../backups/index.ts';
import { syncFolder } from '../../../platform/fs/files.ts';
import type { Result } from '../../terminal/result.ts';

/** Writes the state to a file, which appears only when it is complete, verified and synced. */
export async function backupToFile(client: QuorateClient, name: string): Promise<Result> {
  const file = resolve(name);
  await expectAbsent(file);
  const part = `${file}.${process.pid}.part`;
  try {
    const written = await write(client, part);
    await expectAbsent(file);
    await rename(part, file);
    await syncFolder(dirname(file));
    return fileResult(file, written);
  } finally {
    await rm(part, { force: true });
  }
}

async function expectAbsent(file: string): Promise<void> {
  const found = await stat(file).catch((error: unknown) => {
    if (errorCode(error) === 'ENOENT') return null;
    throw error;
  });
  if (found === null) return;
  const next = found.isDirectory() ? 'for a complete backup in this folder, add --full' : 'choose another name';
  throw new Rejection('conflict', `${file} already exists; ${next}`);
}

async function write(client: QuorateClient, part: string): Promise<DownloadedState> {
  await using file = await open(part, 'wx', 0o600);
  const written = await downloadState(client, file);
  await file.sync();
  return written;
}

/** Returns the result that describes a backup file. */
export function fileResult(
  file: string,
  { head, records, bytes }: Omit<DownloadedState, 'sha256'>,
): Result & { text: string } {
  const { clusterId, node, snapshot, madeAt } = head;
  const content = `${formatCount(records, 'record')} at index ${snapshot.index}, ${formatSize(bytes)}`;
  return {
    value: { file, clusterId, node, index: snapshot.index, madeAt, records, bytes },
    text: `${file}: cluster ${clusterId}, ${content}`,
  };
}
