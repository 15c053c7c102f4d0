import { randomBytes } from 'node:crypto';
import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { BucketImport } from '../../../../node/blobs/bucket/bucket-import.ts';
import { type CatalogedBlob, decodeChanges } from '../../../../node/blobs/bucket/catalog-format.ts';
import { claimPrefix, readOwner } from '../../../../node/blobs/bucket/prefix-owner.ts';
import { openLocalStore } from '../../../../node/blobs/local/open-local-store.ts';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import {
  fileSource,
  restore,
  type RestoreOptions,
  type RestoreSource,
} from '../../../../node/server/recovery/index.ts';
import { loadState } from '../../../../node/server/replica/applier.ts';
import { readKeys } from '../../../../node/server/secrets/key-ring.ts';
import { SecretSealer } from '../../../../node/server/secrets/sealer.ts';
import { encodeBackup } from '../../../../node/server/storage/backup-codec.ts';
import { openDataFolder } from '../../../../node/server/storage/data-folder.ts';
import { openStateStore } from '../../../../node/server/storage/state-store.ts';
import { BUCKET_SECRETS_NAME, type Checkpoint } from '../../../../src/space/bucket.ts';
import { bucketOf } from '../../../../src/state/cluster/bucket.ts';
import { LATEST_LEVEL } from '../../../../src/state/tables/cluster-level.ts';
import { submit, TestReplica } from '../../../src/builders.ts';
import { MemoryBucket, serviceFailure } from '../../../support/bucket/memory-target.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';
import { meta } from '../storage/log-builders.ts';
import { collect } from '../storage/state-builders.ts';
import { tempFolder } from '../storage/temp-folder.ts';

const DAY_MS = 24 * 60 * 60 * 1000;
const ORIGINAL = 's3://builds/original';
const CREDENTIALS = { accessKeyId: 'key', secretAccessKey: 'secret' };
const BLOBS = [Buffer.from('small'), Buffer.from('other'), randomBytes(1024 * 1024 + 1)];

/** The backup of a cluster with a bucket, a segment in its journal, and a job that is kept for 200 days. */
async function setUp({ level = LATEST_LEVEL, hasBucket = true } = {}) {
  const replica = new TestReplica();
  replica.system({ kind: 'createCluster', clusterId: 'original', auth: 'loopbackOpen' });
  replica.system({ kind: 'raiseLevel', level: LATEST_LEVEL });
  if (hasBucket) {
    replica.local({ kind: 'setBucket', address: ORIGINAL, sealed: 'sealed', spaceBytes: null });
    const round = bucketOf(replica.state)?.round ?? 0;
    replica.system({ kind: 'appendBucketSegment', segment: { id: 'a', sha256: 'b', bytes: 1 }, round });
    expect(replica.state.bucketSegments.size).toBe(1);
  }
  replica.local(submit(1, { spec: { retention: '200d' } }));

  const base = await tempFolder();
  const file = join(base, 'backup');
  const original = await openStateStore(join(base, 'original'));
  await original.write([...replica.disk.values()], 10);
  const dump = await original.dump();
  const head = { level, clusterId: 'original', node: 'n', version: '1', madeAt: '2030-01-01T00:00:00Z' };
  await writeFile(file, await collect(encodeBackup({ ...head, snapshot: meta(10) }, dump.chunks)));
  await dump.close();
  await original.close();

  const writeContent: RestoreSource['writeContent'] = async (put) => {
    await Promise.all(BLOBS.map((bytes) => put(digestOf(bytes), singleChunk(bytes))));
    return { missing: [], readBlob: async () => null };
  };
  const dataDir = join(base, 'new', 'data');
  const bucket = new MemoryBucket();
  const storage = { address: 's3://builds/new', spaceBytes: 1e9, credentials: CREDENTIALS, target: bucket.target() };
  const run = (options: Partial<RestoreOptions>, source: Partial<RestoreSource> = { writeContent }) =>
    restore({ ...fileSource(file), ...source }, dataDir, { original: 'mayRun', layers: STATE_LAYERS, ...options });
  return { dataDir, bucket, storage, run };
}

async function openRestored(dataDir: string) {
  const folder = await openDataFolder(dataDir);
  const store = await openStateStore(folder.parts.state, 10);
  const state = await loadState(store, STATE_LAYERS);
  const sealer = new SecretSealer(await readKeys(folder));
  await store.close();
  await folder.close();
  return { record: bucketOf(state), segments: state.bucketSegments.size, sealer };
}

/** The blobs that a checkpoint lists, with the bytes at their locations. */
function listedIn(bucket: MemoryBucket, checkpoint: Checkpoint | null | undefined) {
  const objectOf = (id: string): Buffer => Buffer.from(bucket.objects.get(bucket.keys(id)[0] ?? '') ?? []);
  const entries = (checkpoint?.parts ?? []).flatMap(({ id }) => decodeChanges(objectOf(id))) as CatalogedBlob[];
  return entries.map(({ name, lastUse, object, offset, size }) => ({
    hash: name.hash,
    storedHash: digestOf(objectOf(object).subarray(offset, offset + size)).hash,
    lastUse,
  }));
}

function expectBlobs(listed: ReturnType<typeof listedIn>, blobs: readonly Uint8Array[]): void {
  expect(listed.map(({ hash }) => hash).toSorted()).toEqual(blobs.map((bytes) => digestOf(bytes).hash).toSorted());
  expect(listed.filter(({ hash, storedHash }) => hash !== storedHash)).toEqual([]);
}

describe('a restore of a cluster with a bucket', () => {
  it.each([
    ['mayRun', null],
    ['gone', null],
    ['gone', []],
  ] as const)('forgets that bucket if the original is %s and the keys are %j', async (original, keys) => {
    const { dataDir, run } = await setUp();
    const onBucketToDisk = vi.fn<() => Promise<void>>();
    const { detached } = await run({ original, onBucketToDisk }, { keys });
    expect(detached.bucket).toBe(ORIGINAL);
    expect(onBucketToDisk).toHaveBeenCalledOnce();
    expect(await openRestored(dataDir)).toMatchObject({ record: null, segments: 0 });
  });
});

describe('a restore of a cluster without a bucket', () => {
  it('keeps the blobs for the longest retention of its jobs, which a later bucket follows', async () => {
    const { dataDir, run } = await setUp({ hasBucket: false });
    const began = Date.now();
    await run({});
    const folder = await openDataFolder(dataDir);
    const store = await openLocalStore(folder.parts.blobs, { capacityBytes: 1e9 });
    const rows = await store.index.rows(BLOBS.map((bytes) => digestOf(bytes)));
    await store.close();
    await folder.close();
    expect(Math.min(...rows.map((row) => row?.lastUse ?? 0))).toBeGreaterThanOrEqual(began + 200 * DAY_MS);
  });
});

describe('a restore into a bucket', () => {
  it('gives the new cluster the prefix, its credentials and a checkpoint with all blobs', async () => {
    const { dataDir, bucket, storage, run } = await setUp();
    const { clusterId } = await run({ storage });
    const { record, segments, sealer } = await openRestored(dataDir);
    expect(record).toMatchObject({
      address: storage.address,
      spaceBytes: 1e9,
      origin: clusterId,
      clusterId,
      position: 1,
    });
    expect(segments).toBe(0);
    expect(JSON.parse(sealer.open(BUCKET_SECRETS_NAME, record?.sealed ?? ''))).toEqual(CREDENTIALS);
    expect(await readOwner(bucket.target())).toEqual({ origin: clusterId, clusterId });
    expectBlobs(listedIn(bucket, record?.checkpoint), BLOBS);
    expect(bucket.keys(`${clusterId}/content/`)).toHaveLength(2);
  });

  it('keeps the blobs for the longest retention of its jobs', async () => {
    const { dataDir, bucket, storage, run } = await setUp();
    const began = Date.now();
    await run({ storage });
    const listed = listedIn(bucket, (await openRestored(dataDir)).record?.checkpoint);
    expect(Math.min(...listed.map(({ lastUse }) => lastUse))).toBeGreaterThanOrEqual(began + 200 * DAY_MS);
  });

  it('begins with an empty journal if the backup has only the state', async () => {
    const { dataDir, storage, run } = await setUp();
    await run({ storage: { ...storage, credentials: undefined } }, {});
    expect((await openRestored(dataDir)).record).toMatchObject({ position: 0, checkpoint: null, sealed: null });
  });

  it('refuses the prefix of a cluster, and changes nothing', async () => {
    const { dataDir, bucket, storage, run } = await setUp();
    await claimPrefix(bucket.target(), { origin: 'original', clusterId: 'original' });
    const before = new Map(bucket.objects);
    await expect(run({ storage, original: 'gone' })).rejects.toThrow('belongs to the cluster original');
    expect(bucket.objects).toEqual(before);
    expect(await readdir(join(dataDir, '..'))).toEqual([]);
  });

  it('refuses a backup whose level has no buckets', async () => {
    const { bucket, storage, run } = await setUp({ level: 4 });
    await expect(run({ storage })).rejects.toMatchObject({ code: 'needsUpgrade' });
    expect(bucket.keys()).toEqual([]);
  });

  it.each([1, 2, 3, 4])(
    'can be repeated after write %i has failed, and leaves its objects to the collector',
    async (failing) => {
      const { dataDir, bucket, storage, run } = await setUp();
      bucket.beforeRequest = ({ method }) => {
        if (method === 'put' && bucket.requests.put === failing) throw serviceFailure();
      };
      await expect(run({ storage })).rejects.toThrow('does not answer');
      expect(await readdir(join(dataDir, '..'))).toEqual([]);

      const { clusterId } = await run({ storage });
      const { record } = await openRestored(dataDir);
      expectBlobs(listedIn(bucket, record?.checkpoint), BLOBS);
      expect(await readOwner(bucket.target())).toEqual({ origin: record?.origin, clusterId });
      expect(bucket.keys().filter((key) => !key.startsWith(`${record?.origin}/`))).toEqual(['quorate-storage.json']);
    },
  );
});

describe('an import into a bucket', () => {
  const options = { clusterId: 'first', round: 1, keepUntil: 2 };

  it('writes packs and parts of the checkpoint as they fill', async () => {
    const bucket = new MemoryBucket();
    const limits = { bucketPackBytes: 40, bucketCheckpointPartBlobs: 8 };
    const bucketImport = await BucketImport.begin(bucket.target(), { ...options, limits });
    const blobs = Array.from({ length: 21 }, () => randomBytes(10));
    await Promise.all(blobs.map((bytes) => bucketImport.put(digestOf(bytes), singleChunk(bytes))));
    expect(bucket.keys('/content/')).toHaveLength(5);
    expect(bucket.keys('/catalog/')).toHaveLength(2);
    expectBlobs(listedIn(bucket, (await bucketImport.finish()).checkpoint), blobs);
  });

  it('fails if another one has taken over its prefix, which no later one can do after the end', async () => {
    const target = new MemoryBucket().target();
    const first = await BucketImport.begin(target, options);
    const second = await BucketImport.begin(target, { ...options, clusterId: 'second' });
    await expect(first.handOver()).rejects.toThrow('another restore has taken over');
    await second.handOver();
    await expect(BucketImport.begin(target, { ...options, clusterId: 'third' })).rejects.toThrow('cluster second');
  });
});
