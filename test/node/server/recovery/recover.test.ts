import { chown, mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { openSurvivor } from '../../../../node/server/recovery/recover.ts';
import { openDataFolder } from '../../../../node/server/storage/data-folder.ts';
import { openLogStore } from '../../../../node/server/storage/log-store.ts';
import type { Entry } from '../../../../raft/types.ts';
import { decodeEntry } from '../../../../src/state/codec.ts';
import { configuration } from '../storage/log-builders.ts';
import { survivorFolder } from './survivor-folder.ts';
import { needs } from '../../../support/needs/needs.ts';

async function logOf(path: string) {
  const folder = await openDataFolder(path);
  const log = await openLogStore(folder.parts.log);
  const { hardState: kept, entries } = log.loaded;
  const names = ['removed.json', 'wrong-state.json', 'introduction.json'] as const;
  const secrets = await Promise.all(names.map(folder.readSecret));
  await log.close();
  await folder.close();
  return { format: folder.format, kept, entries, secrets };
}

async function recover(path: string): Promise<string> {
  const survivor = await openSurvivor(path);
  try {
    return await survivor.recover();
  } finally {
    await survivor.close();
  }
}

function forkCommands(entries: readonly Entry[]): unknown[] {
  const written = entries.flatMap((entry) => (entry.index > 12 && entry.kind === 'data' ? [entry.data] : []));
  return written.flatMap((bytes) => decodeEntry(bytes).proposals.flatMap(({ commands }) => commands));
}

describe('a recovery', () => {
  test('continues with the whole log as a new cluster with the node as its only voter', async () => {
    const { path, nodeId } = await survivorFolder();
    const clusterId = await recover(path);
    const { format, kept, entries, secrets } = await logOf(path);
    expect(format).toMatchObject({ clusterId, nodeId });
    expect(kept).toEqual({ term: 4, vote: nodeId, commit: 10 });
    expect(entries.map(({ index, term, kind }) => [index, term, kind])).toEqual([
      [11, 2, 'data'],
      [12, 2, 'data'],
      [13, 4, 'configuration'],
      [14, 4, 'data'],
    ]);
    expect(entries[2]).toMatchObject({ configuration: configuration(nodeId) });
    expect(forkCommands(entries)).toEqual([{ kind: 'forkCluster', clusterId, keep: nodeId }]);
    expect(secrets).toEqual([null, null, null]);
  });

  test('removes the cached results, which may belong to lost entries of the log', async () => {
    const { path } = await survivorFolder();
    await mkdir(join(path, 'blobs', 'results'), { recursive: true });
    await recover(path);
    expect(await readdir(join(path, 'blobs'))).not.toContain('results');
  });

  test('changes nothing before it is confirmed, and can be repeated', async () => {
    const { path } = await survivorFolder();
    const before = await logOf(path);
    const survivor = await openSurvivor(path);
    expect(survivor).toMatchObject({ lastIndex: 12, lastTerm: 2, commitIndex: 10, clusterId: 'cluster' });
    await survivor.close();
    expect(await logOf(path)).toEqual(before);
    await recover(path);
    const clusterId = await recover(path);
    const { format, entries } = await logOf(path);
    expect(format.clusterId).toBe(clusterId);
    expect(forkCommands(entries).at(-1)).toMatchObject({ clusterId });
  });

  test('can be repeated if it was interrupted before the log was written', async () => {
    const { path, nodeId } = await survivorFolder();
    const folder = await openDataFolder(path);
    await folder.rebind('halfway', nodeId);
    await folder.close();
    const clusterId = await recover(path);
    expect(await logOf(path)).toMatchObject({ format: { clusterId, nodeId }, kept: { term: 4, vote: nodeId } });
  });

  test('is refused if the state before the start of the log is missing', async () => {
    const { path } = await survivorFolder();
    await rm(join(path, 'state'), { recursive: true });
    const before = await logOf(path);
    await expect(openSurvivor(path)).rejects.toMatchObject({
      code: 'corrupt',
      message: expect.stringMatching(/another data folder/),
    });
    expect(await logOf(path)).toEqual(before);
  });

  test('is refused for the folder of another user', needs('root'), async () => {
    const { path } = await survivorFolder();
    await chown(join(path, 'format.json'), 12345, 12345);
    await expect(openSurvivor(path)).rejects.toMatchObject({
      code: 'forbidden',
      message: expect.stringMatching(/user 12345/),
    });
  });
});
