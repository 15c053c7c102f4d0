import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { fileSource, restore } from '../../../../node/server/recovery/restore.ts';
import { encodeBackup } from '../../../../node/server/storage/backup-codec.ts';
import { openDataFolder } from '../../../../node/server/storage/data-folder.ts';
import { openLogStore } from '../../../../node/server/storage/log-store.ts';
import { openStateStore } from '../../../../node/server/storage/state-store.ts';
import { decodeEntry } from '../../../../src/state/codec.ts';
import { LATEST_LEVEL, levelOf } from '../../../../src/state/tables/cluster-level.ts';
import { R1, TestReplica } from '../../../src/builders.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';
import { meta } from '../storage/log-builders.ts';
import { collect, jobId, jobRecord } from '../storage/state-builders.ts';
import { tempFolder } from '../storage/temp-folder.ts';

const OPTIONS = { original: 'mayRun', layers: STATE_LAYERS } as const;

/** A backup at 10, of one job. */
async function setUp(level = 2) {
  const base = await tempFolder();
  const state = await openStateStore(join(base, 'source'));
  await state.write([jobRecord(jobId(1), 'queued')], 10);
  const dump = await state.dump();
  const head = {
    level,
    clusterId: 'c',
    node: 'n',
    version: '1',
    madeAt: '2030-01-01T00:00:00Z',
    snapshot: meta(10),
  };
  const bytes = Buffer.concat(await collect(encodeBackup(head, dump.chunks)));
  await dump.close();
  await state.close();
  const file = join(base, 'backup');
  await writeFile(file, bytes);
  return { base, file, bytes, dataDir: join(base, 'new', 'data') };
}

describe('a restore', () => {
  test('creates the data folder of the only voter of a new cluster', async () => {
    const { file, dataDir } = await setUp();
    await mkdir(dataDir, { recursive: true });
    const { clusterId, nodeId } = await restore(fileSource(file), dataDir, OPTIONS);
    const folder = await openDataFolder(dataDir);
    expect(folder.format).toMatchObject({ clusterId, nodeId });
    const log = await openLogStore(folder.parts.log, { expected: 'existing' });
    expect(log.loaded.snapshot).toMatchObject({ index: 10, configuration: { voters: [nodeId], learners: [] } });
    expect(log.loaded.entries.map(({ index, kind }) => [index, kind])).toEqual([
      [11, 'configuration'],
      [12, 'data'],
    ]);
    const state = await openStateStore(folder.parts.state, 10);
    expect(state.applied).toBe(10);
    expect(await state.get('job', jobId(1))).toMatchObject({ state: 'queued' });
    for (const part of [state, log, folder]) await part.close();
    expect(await readdir(join(dataDir, '..'))).toEqual(['data']);
  });

  test.each([
    [LATEST_LEVEL, null, LATEST_LEVEL],
    [3, [], 3],
    [2, null, 3],
    [1, [], 3],
    [1, null, 1],
  ])('of level %i with the keys %j has level %i, which understands what it writes', async (from, keys, level) => {
    const { file, dataDir } = await setUp(from);
    expect(await restore({ ...fileSource(file), keys }, dataDir, OPTIONS)).toMatchObject({ level });
    const folder = await openDataFolder(dataDir);
    const log = await openLogStore(folder.parts.log, { expected: 'existing' });
    for (const part of [log, folder]) await part.close();
    const replica = TestReplica.founded();
    replica.system({ kind: 'announceNode', node: R1, addresses: [], http: null, version: '0.2.0' });
    for (const entry of log.loaded.entries)
      if (entry.kind === 'data')
        for (const { commands } of decodeEntry(entry.data).proposals) replica.system(...commands);
    expect(levelOf(replica.state)).toEqual(level);
    expect(folder.format.version).toEqual(level);
  });

  test('is refused for a missing file and for a folder that is not empty', async () => {
    const { base, file, dataDir } = await setUp();
    await expect(restore(fileSource(join(base, 'none')), dataDir, OPTIONS)).rejects.toMatchObject({ code: 'notFound' });
    await expect(restore(fileSource(file), base, OPTIONS)).rejects.toMatchObject({
      code: 'conflict',
      message: expect.stringMatching(/not empty/),
    });
    expect((await readdir(base)).toSorted()).toEqual(['backup', 'source']);
  });

  test('leaves no files if the backup is damaged', async () => {
    const { file, bytes, dataDir } = await setUp();
    bytes[bytes.length - 1]! ^= 1;
    await writeFile(file, bytes);
    await expect(restore(fileSource(file), dataDir, OPTIONS)).rejects.toMatchObject({ code: 'corrupt' });
    expect(await readdir(join(dataDir, '..'))).toEqual([]);
  });

  test('fills a volume, in which no node starts until that has succeeded', async () => {
    const { file, dataDir } = await setUp();
    await mkdir(join(dataDir, 'lost+found'), { recursive: true });
    const writeContent = async (): Promise<never> => {
      await (await openDataFolder(dataDir)).close();
      throw new Error('a node has started');
    };
    await expect(restore({ ...fileSource(file), writeContent }, dataDir, OPTIONS)).rejects.toThrow(/has not finished/);
    expect(await readdir(dataDir)).toEqual(['lost+found']);
    // As a killed restore leaves it.
    await (await openDataFolder(join(dataDir, '.restoring'))).close();
    const { clusterId } = await restore(fileSource(file), dataDir, OPTIONS);
    await expect(restore(fileSource(file), dataDir, OPTIONS)).rejects.toThrow(/not empty/);
    const folder = await openDataFolder(dataDir);
    await folder.close();
    expect(folder.format.clusterId).toBe(clusterId);
    expect(await readdir(dataDir)).toEqual(expect.arrayContaining(['lost+found', 'log', 'state', 'cluster.key']));
  });

  test('removes the files of a killed restore', async () => {
    const { file, dataDir } = await setUp();
    const left = await openDataFolder(`${dataDir}.restoring`);
    await left.bindCluster('halfway');
    await left.close();
    const { clusterId } = await restore(fileSource(file), dataDir, OPTIONS);
    const folder = await openDataFolder(dataDir);
    expect(folder.format.clusterId).toBe(clusterId);
    await folder.close();
  });

  test('is refused while another restore creates the same folder, and does not change it', async () => {
    const { file, dataDir } = await setUp();
    const other = await openDataFolder(`${dataDir}.restoring`);
    await writeFile(join(other.path, 'half'), '');
    await expect(restore(fileSource(file), dataDir, OPTIONS)).rejects.toMatchObject({ code: 'conflict' });
    expect(await readdir(other.path)).toContain('half');
    await other.close();
  });

  test('creates a complete folder if two run at the same time', async () => {
    const { file, dataDir } = await setUp();
    const outcomes = await Promise.allSettled([
      restore(fileSource(file), dataDir, OPTIONS),
      restore(fileSource(file), dataDir, OPTIONS),
    ]);
    const made = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value.clusterId] : []));
    expect(made).toHaveLength(1);
    const folder = await openDataFolder(dataDir);
    expect(folder.format.clusterId).toBe(made[0]);
    const log = await openLogStore(folder.parts.log, { expected: 'existing' });
    await log.close();
    await folder.close();
  });
});
