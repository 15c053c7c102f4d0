import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { applyChange } from '../../../../node/blobs/bucket/apply-change.ts';
import type { CatalogChange, CatalogEntry } from '../../../../node/blobs/bucket/catalog-format.ts';
import { LevelCatalogTable } from '../../../../node/blobs/bucket/catalog-table.ts';
import { BucketCatalog } from '../../../../node/blobs/bucket/bucket-catalog.ts';
import { blobKey } from '../../../../node/blobs/local/index-format.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { MemoryTable } from '../../../support/bucket/memory-table.ts';
import { nameOf } from '../support.ts';
import { blobOf, blobsOf, BucketCluster, DAY_MS, expectReadable, KIB, statusOf } from './start-cluster.ts';

const BLOBS = blobsOf(5, KIB);
const NAMES = BLOBS.map(({ name }) => name);

describe('the journal of the bucket', () => {
  it('is replaced by a checkpoint, from which a new member loads the catalog', async () => {
    const cluster = await BucketCluster.start({ limits: { bucketCheckpointPartBlobs: 2 } });
    for (const blob of BLOBS.slice(0, 4)) await cluster.store([blob]);
    await cluster.collect(2 * DAY_MS);
    const { checkpoint, segments } = cluster.log.view;
    expect(segments).toEqual([]);
    expect(cluster.bucket.keys('/catalog/')).toHaveLength(checkpoint?.parts.length ?? 0);
    await cluster.store(BLOBS.slice(4));
    await cluster.loseDisks();
    await expectReadable(cluster.a, BLOBS);
  });

  it('is written again if the bucket has lost its objects', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(BLOBS);
    await cluster.collect();
    for (const key of cluster.bucket.keys('/catalog/')) cluster.bucket.objects.delete(key);
    await cluster.collect();
    await cluster.loseDisks();
    await expectReadable(cluster.a, BLOBS);
  });

  it('is shortened between two rounds if it is long', async () => {
    const cluster = await BucketCluster.start({ limits: { bucketJournalSegments: 3 } });
    cluster.log.leader = 'a';
    for (const blob of BLOBS) await cluster.store([blob]);
    await expect.poll(() => cluster.log.view.segments.length).toBeLessThan(3);
  });

  it('is loaded again by a member that has missed the segments of a checkpoint', async () => {
    const cluster = await BucketCluster.start({ members: ['a', 'b', 'c'], limits: { bucketTakeOverMs: 0 } });
    await cluster.store(BLOBS.slice(0, 2));
    await cluster.stop('c');
    await cluster.store(BLOBS.slice(2));
    await cluster.collect();
    await cluster.start('c');
    await cluster.uploaded();
    expect((await statusOf(cluster.host('c'))).blobs).toBe(BLOBS.length);
  });

  it('reaches the other members without requests to the bucket', async () => {
    const cluster = await BucketCluster.start({ members: ['a', 'b', 'c'] });
    const keys: string[] = [];
    cluster.bucket.beforeRequest = ({ method, key }) => {
      if (method === 'get') keys.push(key);
    };
    await cluster.store(BLOBS);
    expect(keys.filter((key) => key.includes('/catalog/'))).toEqual([]);
  });

  it('makes a new member call nothing absent while it cannot be loaded', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(BLOBS);
    const [segment = ''] = cluster.bucket.keys('/catalog/');
    cluster.bucket.damage(segment);
    await cluster.loseDisks();
    await expect(cluster.a.store.missing(NAMES)).rejects.toMatchObject({ code: 'bucketUnavailable' });
    await expect(cluster.a.store.stat(blobOf(0, KIB).name)).rejects.toMatchObject({ code: 'bucketUnavailable' });
  });

  it('is not needed to read a known blob while the cluster has no leader', async () => {
    const cluster = await BucketCluster.start({ limits: { bucketSettleMs: 0 } });
    await cluster.store(BLOBS);
    await cluster.loseDisks();
    await cluster.uploaded();
    cluster.log.beforeCall = () => {
      throw new Fault('noLeader', 'there is no leader');
    };
    await expectReadable(cluster.a, BLOBS);
    await expect(cluster.a.store.stat(blobOf(99, KIB).name)).rejects.toMatchObject({ code: 'noLeader' });
  });
});

describe("a member's damaged catalog", () => {
  async function changeRow(folder: string, value: Uint8Array | null): Promise<void> {
    const table = new LevelCatalogTable(folder);
    const key = blobKey(blobOf(0, KIB).name);
    await table.write([value === null ? { type: 'del', key } : { type: 'put', key, value }]);
    await table.close();
  }

  async function restartedAfter(damage: (folder: string) => Promise<void>): Promise<BucketCluster> {
    const cluster = await BucketCluster.start();
    await cluster.store(BLOBS);
    await cluster.loseDisks();
    await cluster.uploaded();
    await cluster.stop('a');
    await damage(cluster.catalogFolder('a'));
    await cluster.start('a');
    return cluster;
  }

  it.each<{ what: string; damage: (folder: string) => Promise<void> }>([
    { what: 'a changed row', damage: (folder) => changeRow(folder, Buffer.from('nonsense')) },
    { what: 'a changed file', damage: (folder) => writeFile(join(folder, 'CURRENT'), 'nonsense') },
    {
      what: 'a missing file',
      damage: async (folder) => {
        for (const name of await readdir(folder)) if (name.startsWith('MANIFEST')) await rm(join(folder, name));
      },
    },
  ])('is loaded again without a failed read: $what', async ({ damage }) => {
    await expectReadable((await restartedAfter(damage)).a, BLOBS);
  });

  it('is loaded again soon after a start if it has lost a row', async () => {
    const { a } = await restartedAfter((folder) => changeRow(folder, null));
    await expect.poll(() => a.store.missing(NAMES)).toEqual([]);
  });
});

describe('changes of the catalog', () => {
  const name = nameOf(Buffer.from('blob'));
  const location = { object: 'first', offset: 0, checksums: null };
  const blob = { name, size: 4, lastUse: 100, account: null, ...location, condemnedAt: null, isDamaged: false };
  const entry: CatalogEntry = { ...blob, position: 1 };
  const move: CatalogChange = { kind: 'move', name, from: 'first', to: { ...location, object: 'second' } };
  const segmentAt = (position: number) => ({ position, at: 500, id: `id${position}`, sha256: '', bytes: 0 });

  it.each<CatalogChange>([
    { kind: 'add', ...blob, object: 'duplicate' },
    { kind: 'use', name, lastUse: 99, account: 'team' },
    { kind: 'condemn', name, lastUse: 99 },
    { kind: 'drop', name, condemnedAt: 400 },
    { ...move, from: 'earlier' },
    { kind: 'check', name, object: 'earlier', isDamaged: true },
  ])('have no effect if they were decided on an earlier state: $kind', (change) => {
    expect(applyChange(entry, change, segmentAt(2))).toEqual(entry);
  });

  it('are checked by a scan, which notices that the database has lost one', async () => {
    const table = new MemoryTable();
    const catalog = new BucketCatalog(table);
    const key = blobKey(name).toString('hex');
    await catalog.apply(segmentAt(1), [{ kind: 'add', ...blob }]);
    const outdated = table.rows.get(key) ?? expect.unreachable();
    await catalog.apply(segmentAt(2), [move]);
    await catalog.verify();
    table.rows.set(key, outdated);
    await expect(catalog.verify()).rejects.toMatchObject({ code: 'corrupt' });
    expect(catalog.isDamaged).toBe(true);
  });
});
