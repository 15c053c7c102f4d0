import { open, rename, rm, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { Rejection } from '../../../../src/base/errors.ts';
import { formatCount, formatSize } from '../../../client/format.ts';
import { syncFolder } from '../../../platform/fs/durable-file.ts';
import { type BackupHead, readBackup } from '../../../server/storage/backup-codec.ts';
import { readDump } from '../../../server/storage/dump-codec.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import type { Result } from '../../terminal/result.ts';
import type { BACKUP } from './cluster-commands.ts';

interface Written {
  readonly head: BackupHead;
  readonly records: number;
  readonly bytes: number;
}

/** The file appears only when it is complete, verified and synced. */
export const backup: Action<typeof BACKUP> = async (context, { file: name }, options) => {
  const file = resolve(name);
  await expectAbsent(file);
  const part = `${file}.${process.pid}.part`;
  try {
    const chunks = await connect(context, options).cluster.backup();
    const written = await write(chunks, part);
    await expectAbsent(file);
    await rename(part, file);
    await syncFolder(dirname(file));
    return backupResult(file, written);
  } finally {
    await rm(part, { force: true });
  }
};

async function expectAbsent(file: string): Promise<void> {
  const found = await stat(file).catch((error: unknown) => {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return null;
    throw error;
  });
  if (found !== null) throw new Rejection('conflict', `${file} already exists; choose another name`);
}

/** Reads the backup as it is written, which checks its framing, its counts and its checksums. */
async function write(chunks: AsyncIterable<Uint8Array>, part: string): Promise<Written> {
  const file = await open(part, 'wx', 0o600);
  let bytes = 0;
  async function* copied(): AsyncGenerator<Uint8Array, void> {
    for await (const chunk of chunks) {
      await file.writeFile(chunk);
      bytes += chunk.length;
      yield chunk;
    }
  }
  try {
    const { head, dump } = await readBackup(copied());
    let records = 0;
    for await (const rows of (await readDump(dump)).frames) records += rows.length;
    await file.sync();
    return { head, records, bytes };
  } finally {
    await file.close();
  }
}

function backupResult(file: string, { head, records, bytes }: Written): Result {
  const { clusterId, node, snapshot, madeAt } = head;
  const content = `${formatCount(records, 'record')} at index ${snapshot.index}, ${formatSize(bytes)}`;
  return {
    value: { file, clusterId, node, index: snapshot.index, madeAt, records, bytes },
    text: `${file}: cluster ${clusterId}, ${content}`,
  };
}
