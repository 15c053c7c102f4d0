import { describe, expect, it } from 'vitest';
import { adoptBucket } from '../../../../../node/blobs/bucket/adopt-bucket.ts';
import { BucketCredentials } from '../../../../../node/server/blobs/bucket-credentials.ts';
import { SecretSealer } from '../../../../../node/server/secrets/sealer.ts';
import { type BucketRequest, BucketService } from '../../../../../node/server/service/storage/bucket-service.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { bucketOf } from '../../../../../src/state/index.ts';
import { LOCAL, R1, type TestReplica } from '../../../../src/builders.ts';
import { ADDRESS, replicaAtLevel } from '../../../../support/bucket/bucket-state.ts';
import { MemoryBucket, type RequestHook } from '../../../../support/bucket/memory-target.ts';
import { testMember } from '../../../../support/test-member.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

const KEY = { accessKeyId: 'id', secretAccessKey: 'the-secret', endpoint: 'http://127.0.0.1:1' };
const OTHER_ENDPOINT = 'http://127.0.0.1:2';

function setUp(log: TestReplica = replicaAtLevel()) {
  const buckets = { first: new MemoryBucket(), other: new MemoryBucket() };
  const credentials = new BucketCredentials(new SecretSealer({ clusterKey: new Uint8Array(32) }), {});
  const member = testMember({
    replica: {
      state: log.state,
      barrier: async () => {},
      propose: async (principal, commands) => log.propose(principal, commands),
    },
  });
  const service = new BucketService(member, {
    credentials,
    blobs: { verifyBucket: () => expect.unreachable() },
    connect: async ({ env }) => (env['AWS_ENDPOINT_URL'] === OTHER_ENDPOINT ? buckets.other : buckets.first).target(),
  });
  const set = (some: Partial<BucketRequest> = {}) =>
    service.set({ principal: LOCAL }, { address: ADDRESS, credentials: KEY, spaceBytes: null, move: false, ...some });
  return { log, buckets, credentials, set };
}

function ownerIn({ objects }: MemoryBucket): unknown {
  return JSON.parse(Buffer.from(objects.get('quorate-storage.json') ?? []).toString());
}

describe('setting the bucket', () => {
  it('claims the prefix, and stores the credentials encrypted', async () => {
    const { log, buckets, credentials, set } = setUp();
    expect(await set()).toMatchObject({ state: 'active', hasCredentials: true, isBackupTarget: false });
    const clusterId = log.state.cluster?.clusterId;
    expect(ownerIn(buckets.first)).toEqual({ origin: clusterId, clusterId });
    const record = bucketOf(log.state);
    expect(JSON.stringify(record)).not.toContain(KEY.secretAccessKey);
    expect(credentials.open(record?.sealed ?? null)).toMatchObject({ AWS_SECRET_ACCESS_KEY: KEY.secretAccessKey });
  });

  it('reports a refusal or failure of the service as a mistake in the request, and stores nothing', async () => {
    const { log, buckets, set } = setUp();
    buckets.first.isDown = true;
    await expect(set()).rejects.toMatchObject({ code: 'invalidRequest' });
    buckets.first.beforeRequest = () => Promise.reject(new Rejection('forbidden', 'wrong key'));
    await expect(set()).rejects.toMatchObject({
      code: 'invalidRequest',
      message: expect.stringContaining('wrong key'),
    });
    expect(bucketOf(log.state)).toBeNull();
  });

  it('claims nothing with a key that cannot read, and only warns about one that cannot list', async () => {
    const { buckets, set } = setUp();
    const deny =
      (denied: string): RequestHook =>
      ({ method, key }) => {
        if (method === denied && key !== 'quorate-storage.json') throw new Rejection('forbidden', 'AccessDenied');
      };
    buckets.first.beforeRequest = deny('get');
    await expect(set()).rejects.toMatchObject({ code: 'invalidRequest' });
    expect(buckets.first.keys()).toEqual([]);
    buckets.first.beforeRequest = deny('list');
    expect(await set()).toMatchObject({ state: 'active', warnings: [expect.stringContaining('cannot list')] });
  });

  it('keeps the encryption when it is repeated', async () => {
    const { set } = setUp();
    await set({ address: `${ADDRESS}?sse=AES256` });
    expect(await set()).toMatchObject({ address: `${ADDRESS}?sse=AES256` });
  });

  it('keeps the encryption of the previous bucket on the way back of a move', async () => {
    const { set } = setUp();
    await set({ address: `${ADDRESS}?sse=AES256` });
    await set({ address: 's3://other?sse=none', credentials: { ...KEY, endpoint: OTHER_ENDPOINT }, move: true });
    expect(await set({ move: true })).toMatchObject({ address: `${ADDRESS}?sse=AES256` });
  });

  it('stores the largest bundle of certificates', async () => {
    const { log, credentials, set } = setUp();
    const caBundle = '\n'.repeat(LIMITS.s3CaBundleLength);
    await set({ credentials: { ...KEY, caBundle } });
    expect(Object.values(credentials.open(bucketOf(log.state)?.sealed ?? null) ?? {})).toContain(caBundle);
  });

  it("refuses another cluster's prefix", async () => {
    const { log, buckets, set } = setUp();
    buckets.first.objects.set('quorate-storage.json', Buffer.from('{"origin":"other","clusterId":"other"}'));
    await expect(set()).rejects.toMatchObject({ code: 'conflict' });
    expect(bucketOf(log.state)).toBeNull();
  });

  it('leaves no owner behind if the state would refuse the request', async () => {
    const old = setUp(replicaAtLevel(4));
    await expect(old.set()).rejects.toMatchObject({ code: 'needsUpgrade' });
    expect(old.buckets.first.keys()).toEqual([]);

    const { buckets, set } = setUp();
    await set();
    buckets.first.objects.clear();
    await expect(set({ address: 's3://bucket/other' })).rejects.toMatchObject({ code: 'conflict' });
    expect(buckets.first.keys()).toEqual([]);
  });

  it('accepts another endpoint only if the prefix has the owner there', async () => {
    const { buckets, set } = setUp();
    await set();
    const moved = { credentials: { ...KEY, endpoint: OTHER_ENDPOINT } };
    await expect(set(moved)).rejects.toThrow('lacks the content of the cluster');
    for (const [key, bytes] of buckets.first.objects) buckets.other.objects.set(key, bytes);
    await expect(set(moved)).resolves.toMatchObject({ state: 'active' });
  });

  it('copies what another endpoint lacks, or refuses an outdated copy in a cluster that cannot move', async () => {
    const switchAfterCopy = async (level: number) => {
      const { log, buckets, set } = setUp(replicaAtLevel(level));
      await set();
      for (const [key, bytes] of buckets.first.objects) buckets.other.objects.set(key, bytes);
      const round = bucketOf(log.state)?.round ?? 0;
      log.system({ kind: 'appendBucketSegment', segment: { id: 'later', sha256: 'h', bytes: 1 }, round });
      return await set({ credentials: { ...KEY, endpoint: OTHER_ENDPOINT } });
    };
    const warnings = [expect.stringContaining('moves its content there')];
    expect(await switchAfterCopy(6)).toMatchObject({ movingFrom: ADDRESS, warnings });
    await expect(switchAfterCopy(5)).rejects.toThrow('has written more since');
  });

  it('compares the objects of a copy in a cluster that cannot move, or says that it could not', async () => {
    const { log, buckets, set } = setUp(replicaAtLevel(5));
    await set();
    for (const [key, bytes] of buckets.first.objects) buckets.other.objects.set(key, bytes);
    const key = `${bucketOf(log.state)?.origin}/content/object`;
    buckets.first.objects.set(key, new Uint8Array(2));
    const other = { credentials: { ...KEY, endpoint: OTHER_ENDPOINT } };
    await expect(set(other)).rejects.toThrow('missing or cut short');
    buckets.other.objects.set(key, new Uint8Array(1));
    await expect(set(other)).rejects.toThrow('missing or cut short');
    buckets.other.objects.set(key, new Uint8Array(2));
    expect(await set(other)).not.toHaveProperty('warnings');
    buckets.other.isDown = true;
    expect(await set()).toMatchObject({ warnings: [expect.stringContaining('could not be compared')] });
  });

  it('refuses an incomplete replica that shows the objects of the present bucket', async () => {
    const { log, buckets, set } = setUp();
    await set();
    for (const [key, bytes] of buckets.first.objects) buckets.other.objects.set(key, bytes);
    buckets.first.objects.set(`${bucketOf(log.state)?.origin}/content/object`, Uint8Array.of(1));
    buckets.other.beforeRequest = ({ method, key }) => {
      if (method === 'put' && key.includes('/trial/')) buckets.first.objects.set(key, Uint8Array.of(0));
    };
    await expect(set({ credentials: { ...KEY, endpoint: OTHER_ENDPOINT } })).rejects.toThrow('incomplete replica');
  });

  it('moves only if asked to, and during a move only back', async () => {
    const { buckets, set } = setUp();
    await set();
    const other = { address: 's3://other/prefix', credentials: { ...KEY, endpoint: OTHER_ENDPOINT } };
    await expect(set(other)).rejects.toThrow('add --move');
    expect(buckets.other.keys()).toEqual([]);
    expect(await set({ ...other, move: true })).toMatchObject({ address: other.address, movingFrom: ADDRESS });
    expect(await set({ ...other, move: true })).toMatchObject({ address: other.address, movingFrom: ADDRESS });
    await expect(set({ address: 's3://third', move: true })).rejects.toThrow('still moving');
    expect(await set({ move: true })).toMatchObject({ address: ADDRESS, movingFrom: other.address });
  });

  it('refuses a move to the present bucket, unless that move is running', async () => {
    const { set } = setUp();
    await set();
    await expect(set({ move: true })).rejects.toThrow('nothing is moved');
  });

  it('refuses to go on after the profile of the member has got another endpoint', async () => {
    const { path, write } = await projectFolder({ config: '[default]\nendpoint_url = http://127.0.0.1:1\n' });
    const { credentials, set } = setUp();
    credentials.noteInUse({ address: `${ADDRESS}?endpoint=profile`, env: { AWS_CONFIG_FILE: `${path}/config` } });
    await set();
    write({ config: `[default]\nendpoint_url = ${OTHER_ENDPOINT}\n` });
    await expect(set()).rejects.toThrow('names another endpoint');
  });

  it('does not move away from a deletion pause', async () => {
    const { log, buckets, set } = setUp();
    await set();
    buckets.first.objects.set(`${bucketOf(log.state)?.origin}/marks/hold-rebuilt`, new Uint8Array());
    await expect(set({ address: 's3://other', move: true })).rejects.toThrow('storage verify');
  });

  it('takes a deletion pause along if the present bucket does not answer', async () => {
    const { buckets, set } = setUp();
    await set();
    buckets.first.isDown = true;
    await set({ address: 's3://other', credentials: { ...KEY, endpoint: OTHER_ENDPOINT }, move: true });
    expect(buckets.other.keys('/marks/hold-rebuilt')).toHaveLength(1);
  });

  it.each([0, 1])(
    'pauses deletions in a new prefix only if it already has content of the cluster: %d objects',
    async (objects) => {
      const { log, buckets, set } = setUp();
      await set();
      if (objects > 0) buckets.other.objects.set(`${bucketOf(log.state)?.origin}/content/newer`, Uint8Array.of(1));
      await set({ address: 's3://other', credentials: { ...KEY, endpoint: OTHER_ENDPOINT }, move: true });
      expect(buckets.other.keys('/marks/hold-rebuilt')).toHaveLength(objects);
    },
  );

  it('pauses deletions in a copy at another endpoint if the present bucket does not answer', async () => {
    const { buckets, set } = setUp();
    await set();
    for (const [key, bytes] of buckets.first.objects) buckets.other.objects.set(key, bytes);
    buckets.first.isDown = true;
    await set({ credentials: { ...KEY, endpoint: OTHER_ENDPOINT } });
    expect(buckets.other.keys('/marks/hold-rebuilt')).toHaveLength(1);
  });

  it.each([
    ['its own', 'a', 0],
    ['another', 'b', 1],
  ])(
    'after an earlier move, pauses deletions in a copy only if needed: it ends with %s segment',
    async (_, digit, pauses) => {
      const { log, buckets, set } = setUp();
      await set();
      await set({ credentials: { ...KEY, endpoint: OTHER_ENDPOINT }, move: true });
      const { origin, movedIn = 0 } = bucketOf(log.state) ?? {};
      log.system({ kind: 'endBucketMove', movedIn });
      buckets.first.objects.set(`${origin}/catalog/${movedIn.toString(16).padStart(12, '0')}`, Uint8Array.of(0));
      const id = (last: string): string => movedIn.toString(16).padStart(12, '0') + last.repeat(20);
      log.system({ kind: 'appendBucketSegment', segment: { id: id('a'), sha256: 'h', bytes: 1 }, round: movedIn });
      buckets.first.objects.set(`${origin}/marks/1-${id(digit)}`, new Uint8Array());
      await set();
      expect(buckets.first.keys('/marks/hold-rebuilt')).toHaveLength(pauses);
    },
  );

  it('refuses another endpoint whose prefix belongs to another cluster of the same origin', async () => {
    const { log, buckets, set } = setUp();
    await set();
    const owner = { origin: bucketOf(log.state)?.origin, clusterId: 'production' };
    buckets.other.objects.set('quorate-storage.json', Buffer.from(JSON.stringify(owner)));
    const other = { credentials: { ...KEY, endpoint: OTHER_ENDPOINT } };
    await expect(set(other)).rejects.toThrow('belongs to the cluster production');
    expect(ownerIn(buckets.other)).toEqual(owner);
  });

  it('goes back in spite of that deletion pause, and takes it along', async () => {
    const { buckets, set } = setUp();
    await set();
    buckets.first.isDown = true;
    await set({ address: 's3://other', credentials: { ...KEY, endpoint: OTHER_ENDPOINT }, move: true });
    buckets.first.isDown = false;
    expect(await set({ move: true })).toMatchObject({ address: ADDRESS });
    expect(buckets.first.keys('/marks/hold-rebuilt')).toHaveLength(1);
  });

  it('returns to the endpoint that it has left only if asked to move', async () => {
    const { log, set } = setUp();
    await set();
    await set({ credentials: { ...KEY, endpoint: OTHER_ENDPOINT }, move: true });
    log.system({ kind: 'endBucketMove', movedIn: bucketOf(log.state)?.movedIn ?? 0 });
    await expect(set()).rejects.toThrow('from before the last move');
    expect(await set({ move: true })).toMatchObject({ movingFrom: ADDRESS });
  });

  it('does not move into its own prefix while the stored key is refused', async () => {
    const { buckets, set } = setUp();
    await set();
    buckets.first.beforeRequest = ({ key }) => {
      if (key.startsWith('inner/')) throw new Rejection('forbidden', 'InvalidAccessKeyId');
    };
    await expect(set({ address: `${ADDRESS}/inner`, move: true })).rejects.toThrow('lies within it');
  });

  it('does not move to another name of the same objects', async () => {
    const { buckets, set } = setUp();
    await set();
    const alias = { credentials: { ...KEY, endpoint: 'http://localhost:1' } };
    await expect(set({ ...alias, move: true })).rejects.toThrow('is the present prefix');
    expect(await set(alias)).not.toHaveProperty('movingFrom');
    expect(buckets.first.keys()).toEqual(['quorate-storage.json']);
  });

  it.each(['fails', 'is empty'])(
    'does not move to another name of the same objects while the present one %s',
    async (how) => {
      const { log, buckets, set } = setUp();
      await set();
      const { round = 0, origin } = bucketOf(log.state) ?? {};
      log.system({ kind: 'appendBucketSegment', segment: { id: 'last', sha256: 'h', bytes: 1 }, round });
      const key = `${origin}/catalog/last`;
      buckets.other.objects.set(key, Uint8Array.of(0));
      if (how === 'fails') buckets.first.isDown = true;
      else buckets.first.objects.clear();
      const inner = { address: `${ADDRESS}/v2`, credentials: { ...KEY, endpoint: OTHER_ENDPOINT }, move: true };
      await expect(set(inner)).rejects.toThrow('may lie within the present prefix');
      buckets.other.objects.delete(key);
      expect(await set(inner)).toMatchObject({ movingFrom: ADDRESS });
    },
  );

  it('does not take back a bucket that a restored cluster has adopted, even after a recovery', async () => {
    const { log, buckets, set } = setUp();
    await set();
    await adoptBucket(buckets.first.target(), bucketOf(log.state) ?? expect.unreachable(), 'restored');
    await expect(set()).rejects.toThrow('has adopted');
    log.system({ kind: 'forkCluster', clusterId: 'recovered', keep: R1 });
    await expect(set()).rejects.toThrow('has adopted');
    expect(ownerIn(buckets.first)).toMatchObject({ clusterId: 'restored' });
  });

  it('counts an adoption as a move, so that a prefix from before it is refused', async () => {
    const { log, buckets, set } = setUp();
    await set();
    const adopted = await adoptBucket(buckets.first.target(), bucketOf(log.state) ?? expect.unreachable(), 'restored');
    expect(adopted.movedIn).toBe(adopted.round);
  });

  it('takes the prefix over after a recovery', async () => {
    const { log, buckets, set } = setUp();
    await set();
    const origin = log.state.cluster?.clusterId;
    log.system({ kind: 'forkCluster', clusterId: 'recovered', keep: R1 });
    expect(await set()).toMatchObject({ state: 'active' });
    expect(ownerIn(buckets.first)).toEqual({ origin, clusterId: 'recovered' });
  });

  it('says if the backups have the same prefix', async () => {
    const { log, set } = setUp();
    log.local({ kind: 'noteBackup', scope: 'full', target: `${ADDRESS}/`, id: 'id', error: null });
    expect(await set()).toMatchObject({ isBackupTarget: true });
  });
});
