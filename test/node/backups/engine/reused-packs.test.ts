import { readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type Backup, encodeManifest } from '../../../../node/backups/format/manifest.ts';
import { listBackupIds, readIndex, retirePack } from '../../../../node/backups/format/repository.ts';
import { verifyBackup } from '../../../../node/backups/restore/verify-backup.ts';
import { FolderTarget } from '../../../../node/backups/targets/folder-target.ts';
import { storageError } from '../../../../node/platform/fs/storage-error.ts';
import type { Digest } from '../../../../src/content/cas/digest.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';
import { BackedUpCluster } from './backed-up-cluster.ts';

async function alter(path: string): Promise<void> {
  const bytes = await readFile(path);
  await writeFile(path, bytes.with(0, bytes.readUInt8(0) ^ 1));
}

async function packOf({ target }: BackedUpCluster, { packs }: Backup, blob: Digest): Promise<string> {
  for (const { id } of packs) if ((await readIndex(target, id)).some(({ hash }) => hash === blob.hash)) return id;
  return expect.fail();
}

/** A target with three packs of six bytes. */
async function threePacks() {
  const cluster = await BackedUpCluster.create();
  let packs: Backup['packs'] = [];
  for (const name of ['blob 1', 'blob 2', 'blob 3']) {
    cluster.names.set(name, { content: 'blob', digest: cluster.add(name) });
    ({ packs } = (await cluster.backUp()).backup);
  }
  const ids = packs.map(({ id }) => id).toSorted();
  return { cluster, ids, alterPack: (at: number) => alter(join(cluster.target.name, 'packs', ids[at] ?? '')) };
}

/** Awaits `hook` before each object is read. */
function beforeReads(target: FolderTarget, hook: (key: string) => unknown): FolderTarget {
  const hooked = new FolderTarget(target.name);
  hooked.get = async (key, range) => (await hook(key), target.get(key, range));
  return hooked;
}

function unreadable(target: FolderTarget, id: string | undefined, code: string): FolderTarget {
  return beforeReads(target, (key) => {
    if (key === `packs/${id}`) throw storageError(Object.assign(new Error(code), { code }), `cannot read ${key}`);
  });
}

describe('a backup that reuses packs', () => {
  test.each<[string, string, (path: string) => Promise<void>]>([
    ['packs', 'altered', alter],
    ['packs', 'gone', (path) => rm(path)],
    ['packs', 'truncated', (path) => truncate(path, 1)],
    ['indexes', 'altered', alter],
  ])('sends the blobs again, once, if one of the %s is %s', async (folder, _, damage) => {
    const cluster = await BackedUpCluster.create();
    const file = cluster.add('file');
    cluster.names.set('tree', { content: 'tree', digest: cluster.addFolder([file]) });
    const id = await packOf(cluster, (await cluster.backUp()).backup, file);
    await damage(join(cluster.target.name, folder, id));
    cluster.names.set('new', { content: 'blob', digest: cluster.add('new') });
    const { backup, ...made } = await cluster.backUp();
    const bytes = backup.content.bytes - 7;
    expect(made).toEqual({ damagedPacks: [id], sent: { blobs: 2, bytes: 7 }, reused: { bytes, checkedBytes: bytes } });
    await verifyBackup(cluster.target, backup, STATE_LAYERS);
    expect(await cluster.backUp()).toMatchObject({ damagedPacks: [], sent: { blobs: 0 } });
  });

  test('reads them in turns if they exceed its budget', async () => {
    const { cluster, ids, alterPack } = await threePacks();
    const backUp = () => cluster.backUp({ checkBytes: 1 });
    const partly = { damagedPacks: [], reused: { bytes: 18, checkedBytes: 6 } };
    await alterPack(2);
    expect(await backUp()).toMatchObject(partly);
    expect(await backUp()).toMatchObject(partly);
    expect(await backUp()).toMatchObject({ damagedPacks: [ids[2]] });
  });

  test('begins with the first again after the last', async () => {
    const { cluster, ids, alterPack } = await threePacks();
    for (const checkBytes of [12, 6]) await cluster.backUp({ checkBytes });
    await alterPack(0);
    expect(await cluster.backUp({ checkBytes: 1 })).toMatchObject({ damagedPacks: [ids[0]] });
  });

  test('reads all of them once one is damaged', async () => {
    const { cluster, ids, alterPack } = await threePacks();
    await Promise.all([alterPack(0), alterPack(2)]);
    const { backup, ...made } = await cluster.backUp({ checkBytes: 1 });
    expect(made).toMatchObject({ damagedPacks: [ids[0], ids[2]], reused: { bytes: 6, checkedBytes: 6 } });
    await verifyBackup(cluster.target, backup, STATE_LAYERS);
  });

  test('does not use one that another backup retires meanwhile', async () => {
    const { cluster, ids, alterPack } = await threePacks();
    await alterPack(0);
    const overtaken = beforeReads(
      cluster.target,
      (key) => key.startsWith('checked/') && cluster.backUp({ checkBytes: 1 }),
    );
    const { backup, damagedPacks } = await cluster.backUp({ checkBytes: 1 }, overtaken);
    expect(damagedPacks).toEqual([ids[0]]);
    await verifyBackup(cluster.target, backup, STATE_LAYERS);
  });

  test.each(['intact', 'altered'])(
    'continues after the damage that an interrupted one found, with an %s manifest',
    async (manifest) => {
      const { cluster, ids, alterPack } = await threePacks();
      const { target } = cluster;
      await Promise.all([alterPack(0), alterPack(2)]);
      const interrupted = beforeReads(target, (key) => expect(key).not.toBe(`packs/${ids[2]}`));
      await expect(cluster.backUp({ checkBytes: 1 }, interrupted)).rejects.toThrow('packs/');
      if (manifest === 'altered') await alter(join(target.name, 'backups', (await listBackupIds(target)).at(-1) ?? ''));
      const { backup, damagedPacks } = await cluster.backUp({ checkBytes: 1 });
      expect(damagedPacks).toEqual([ids[0], ids[2]]);
      await verifyBackup(target, backup, STATE_LAYERS);
      expect(await cluster.backUp()).toMatchObject({ damagedPacks: [] });
    },
  );

  test('reports such damage once, also if another cluster has made a backup since', async () => {
    const { cluster, ids } = await threePacks();
    const { id: _, ...manifest } = (await cluster.backUp()).backup;
    const madeAt = new Date(Date.parse(manifest.madeAt) + 1).toISOString();
    const foreign = encodeManifest({ ...manifest, clusterId: 'other', madeAt, packs: [] });
    await cluster.target.put(`backups/${foreign.id}`, foreign.bytes);
    await retirePack(cluster.target, ids[0] ?? '');
    expect(await cluster.backUp()).toMatchObject({ damagedPacks: [ids[0]] });
    expect(await cluster.backUp()).toMatchObject({ damagedPacks: [] });
  });

  test('takes a bad sector for damage, but no other error of the disk', async () => {
    const { cluster, ids } = await threePacks();
    await expect(cluster.backUp({}, unreadable(cluster.target, ids[0], 'EACCES'))).rejects.toThrow('EACCES');
    const { backup: earlier } = await cluster.backUp();
    const target = unreadable(cluster.target, ids[0], 'EIO');
    const { backup, damagedPacks } = await cluster.backUp({}, target);
    expect(damagedPacks).toEqual([ids[0]]);
    await verifyBackup(target, backup, STATE_LAYERS);
    await expect(verifyBackup(target, earlier, STATE_LAYERS)).rejects.toThrow(
      new RegExp(`is damaged: cannot read packs/${ids[0]}.*verify again$`),
    );
  });

  test('lists a folder as missing that the cluster has evicted and whose pack is damaged', async () => {
    const cluster = await BackedUpCluster.create();
    const digest = cluster.addFolder([cluster.add('file')]);
    cluster.names.set('tree', { content: 'tree', digest });
    const id = await packOf(cluster, (await cluster.backUp()).backup, digest);
    await alter(join(cluster.target.name, 'packs', id));
    cluster.blobs.delete(digest.hash);
    const { backup, damagedPacks } = await cluster.backUp();
    expect({ damagedPacks, missing: backup.missing?.blobs }).toEqual({ damagedPacks: [id], missing: 1 });
    await verifyBackup(cluster.target, backup, STATE_LAYERS);
  });
});
