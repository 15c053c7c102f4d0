import { randomBytes } from 'node:crypto';
import { mkdir, readdir, readFile, rm, symlink, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { BackupCatalog, expectBlobCountWithinLimit } from '../../../../node/backups/format/catalog.ts';
import { MARKER_KEY } from '../../../../node/backups/format/layout.ts';
import { type Backup, encodeManifest, neededObjects } from '../../../../node/backups/format/manifest.ts';
import { listBackupIds, readIndex, readMissing } from '../../../../node/backups/format/repository.ts';
import { openKeys } from '../../../../node/backups/format/sealed-keys.ts';
import { backupSource } from '../../../../node/backups/restore/backup-source.ts';
import { verifyBackup } from '../../../../node/backups/restore/verify-backup.ts';
import { FolderTarget } from '../../../../node/backups/targets/folder-target.ts';
import { concat } from '../../../../node/blobs/bytes/blob-bytes.ts';
import { digester } from '../../../../node/blobs/bytes/blob-hash.ts';
import { openLocalStore } from '../../../../node/blobs/local/open-local-store.ts';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import { restoreToDisk } from '../../../../node/server/recovery/restore-content.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type Digest, formatName } from '../../../../src/content/cas/digest.ts';
import { archiveLogs, assign, ended, ending, I1, R1, register, submit, TestReplica } from '../../../src/builders.ts';
import { startHere } from '../../../support/command-line/command-here.ts';
import { freeAddress } from '../../../support/free-address.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';
import { BackedUpCluster } from './backed-up-cluster.ts';

const MIB = 1024 * 1024;

/** A tree of two folders and two files, and a blob. */
async function setUp() {
  const cluster = await BackedUpCluster.create();
  const top = cluster.add('top');
  const deep = cluster.add('deep');
  const single = cluster.add('single');
  const folder = cluster.addFolder([deep]);
  cluster.names.set('tree', { content: 'tree', digest: cluster.addFolder([top, top], [folder]) });
  cluster.names.set('blob', { content: 'blob', digest: single });
  const { target } = cluster;
  const quorate = (args: readonly string[], env = {}) => startHere(args, env).ended;
  const restore = (flags: readonly string[] = [], env = {}) =>
    quorate(['restore', target.name, '--data', join(cluster.folder, 'new/data'), ...flags], env);
  const expectNoFolder = async () => expect(await readdir(join(cluster.folder, 'new')).catch(() => [])).toEqual([]);
  return { cluster, target, top, deep, single, folder, quorate, restore, expectNoFolder };
}

/** Restores the backup and returns the given digests whose blobs were written. These blobs must be intact. */
async function restored(cluster: BackedUpCluster, backup: Backup, digests: readonly Digest[]): Promise<Digest[]> {
  const folder = join(cluster.folder, `blobs-${backup.id}`);
  const { writeContent } = backupSource(cluster.target, backup, { keys: null });
  await restoreToDisk(writeContent, { folder, level: 3, keepUntil: 0 });
  const store = await openLocalStore(folder, { capacityBytes: Infinity });
  const found: Digest[] = [];
  for (const digest of digests) {
    const blob = await store.openIfHere(digest, { start: 0, end: Number.MAX_SAFE_INTEGER });
    if (blob !== null && (await concat(blob.stream)).length === digest.size) found.push(digest);
  }
  await store.close();
  return found;
}

describe('a complete backup', () => {
  test('has blobs of all sizes and hash functions, and not those that nothing refers to', async () => {
    const { cluster, target, top, deep, single, folder } = await setUp();
    const unused = cluster.add('unused');
    const large = [300_000, 9 * MIB].map((size) => cluster.add(randomBytes(size)));
    const bytes = Buffer.from('other');
    const others = [(await digester('blake3'))(bytes), (await digester('sha512'))(bytes)];
    for (const { hash } of others) cluster.blobs.set(hash, bytes);
    for (const digest of [...large, ...others]) cluster.names.set(digest.hash, { content: 'blob', digest });
    const { backup, sent } = await cluster.backUp();
    expect(backup).toMatchObject({ content: { blobs: 9 }, missing: null, keys: null, state: { records: 6 } });
    expect(sent).toEqual(backup.content);
    await verifyBackup(target, backup, STATE_LAYERS);
    const all = [top, deep, single, folder, ...large, ...others];
    expect(await restored(cluster, backup, [...all, unused])).toEqual(all);
  });

  test('costs few requests and objects for many small blobs, also in a very large folder', async () => {
    const { cluster, target } = await setUp();
    const files = Array.from({ length: 17_000 }, (_, at) => cluster.add(String(at)));
    const digest = cluster.addFolder(files);
    expect(digest.size).toBeGreaterThan(MIB);
    cluster.names.set('many', { content: 'tree', digest });
    const { backup } = await cluster.backUp();
    expect(backup.content.blobs).toBe(17_006);
    expect(cluster.requests.length).toBeLessThan(25);
    expect(backup.packs).toHaveLength(4);
    await verifyBackup(target, backup, STATE_LAYERS);
  });

  test('sends only what is new, and restores only what it refers to', async () => {
    const { cluster, target, top, single } = await setUp();
    const first = await cluster.backUp();
    expect((await cluster.backUp()).sent).toEqual({ blobs: 0, bytes: 0 });
    const added = cluster.add('added');
    cluster.names.set('blob', { content: 'blob', digest: added });
    const { backup, sent } = await cluster.backUp();
    expect(sent).toEqual({ blobs: 1, bytes: 5 });
    await verifyBackup(target, backup, STATE_LAYERS);
    expect(await restored(cluster, backup, [top, single, added])).toEqual([top, added]);
    expect(await restored(cluster, first.backup, [top, single, added])).toEqual([top, single]);
  });

  test('lists what the cluster no longer has, unless the target still has it', async () => {
    const { cluster, target, single, folder, deep } = await setUp();
    const earlier = new FolderTarget(join(cluster.folder, 'earlier'));
    await cluster.backUp({}, earlier);
    for (const { hash } of [single, folder, deep]) cluster.blobs.delete(hash);
    const { backup } = await cluster.backUp();
    expect((await readMissing(target, backup)).map(({ hash }) => hash)).toEqual([folder.hash, single.hash]);
    await verifyBackup(target, backup, STATE_LAYERS);
    const complete = await cluster.backUp({}, earlier);
    expect(complete.backup).toMatchObject({ missing: null, content: { blobs: 5 } });
    await verifyBackup(earlier, complete.backup, STATE_LAYERS);
  });

  test('fails if a blob may be on an unreachable member', async () => {
    const { cluster, target, single } = await setUp();
    cluster.blobs.delete(single.hash);
    cluster.store.expectAllAsked = () => {
      throw new Fault('blobUnavailable', 'a member is away');
    };
    await expect(cluster.backUp()).rejects.toThrow(`${single.hash} cannot be read from the cluster: a member is away`);
    expect(await listBackupIds(target)).toEqual([]);
  });

  test('has a blob that a repair moves while the members are asked', async () => {
    const { cluster } = await setUp();
    cluster.names.set('large', { content: 'blob', digest: cluster.add(randomBytes(MIB)) });
    const { open } = cluster.store;
    cluster.store.open = async () => {
      cluster.store.open = open;
      throw new Rejection('notFound', 'no member has it');
    };
    expect((await cluster.backUp()).backup).toMatchObject({ missing: null, content: { blobs: 6 } });
  });

  test.each([300_000, 9 * MIB])('reads a blob of %i bytes again that arrived altered', async (size) => {
    const { cluster, target } = await setUp();
    cluster.names.set('large', { content: 'blob', digest: cluster.add(randomBytes(size)) });
    const { open } = cluster.store;
    cluster.store.open = async () => {
      cluster.store.open = open;
      return { size, stream: singleChunk(Buffer.alloc(size)) };
    };
    const { backup } = await cluster.backUp();
    expect(backup.content.blobs).toBe(6);
    await verifyBackup(target, backup, STATE_LAYERS);
  });

  test('is not listed if any write fails, and leaves earlier ones intact', async () => {
    const { cluster, target } = await setUp();
    const { backup: first } = await cluster.backUp();
    for (let writes = 0; writes < 6; writes += 1) {
      cluster.names.set('new', { content: 'tree', digest: cluster.addFolder([cluster.add(`new ${writes}`)]) });
      let left = writes;
      const failing = new FolderTarget(target.name);
      failing.put = (key, content) =>
        (left -= 1) === -1 ? Promise.reject(new Fault('diskFull', 'no room')) : target.put(key, content);
      await expect(cluster.backUp({}, failing)).rejects.toThrow('no room');
      expect(await listBackupIds(target)).toEqual([first.id]);
    }
    await verifyBackup(target, first, STATE_LAYERS);
    const { backup, sent } = await cluster.backUp();
    expect(sent.blobs).toBe(0);
    await verifyBackup(target, backup, STATE_LAYERS);
  });

  test('refuses a folder with other files', async () => {
    const { cluster, target } = await setUp();
    await mkdir(join(target.name, 'packs'), { recursive: true });
    await writeFile(join(target.name, 'packs/mine'), '');
    await expect(cluster.backUp()).rejects.toThrow('contains packs/mine');
  });

  test('refuses more blobs than the limit', () => {
    expectBlobCountWithinLimit(LIMITS.backupBlobs);
    expect(() => expectBlobCountWithinLimit(LIMITS.backupBlobs + 1)).toThrow('keep fewer backups');
  });
});

describe.each([1, 3])('a log that is not archived yet at level %i', (level) => {
  /** Before each state is read, one more job ends. */
  async function withJobs(beforeState: (replica: TestReplica, n: number, pack: string) => void = () => {}) {
    const parts = await setUp();
    const replica = new TestReplica();
    const pack = formatName(parts.cluster.add('logs'));
    const states = { read: 0 };
    replica.system({ kind: 'createCluster', clusterId: 'c', auth: 'loopbackOpen' }, register(R1, I1));
    for (let next = 2; next <= level; next += 1) replica.system({ kind: 'raiseLevel', level: next });
    parts.cluster.records = () => {
      const n = (states.read += 1);
      replica.local(submit(n));
      replica.system(assign(n, 1), ended(n, 1, ending({ logBytes: 3 })));
      beforeState(replica, n, pack);
      return replica.disk.values();
    };
    return { ...parts, states };
  }

  test('is waited for, unless its attempt ended after the backup began', async () => {
    const { cluster, states } = await withJobs((replica, n, pack) => {
      if (n === 2) replica.system(archiveLogs(pack, 1, 1));
    });
    const { backup } = await cluster.backUp({ retryMs: [0, 0, 0] });
    expect(backup).toMatchObject({ missingLogs: 0, content: { blobs: 6 } });
    expect(states.read).toBe(2);
  });

  test('is reported if it does not arrive', async () => {
    const { cluster, quorate, target, states } = await withJobs();
    expect((await cluster.backUp({ retryMs: [0, 0] })).backup.missingLogs).toBe(1);
    expect(states.read).toBe(3);
    expect((await quorate(['backup', 'verify', target.name])).stdout).toContain('It lacks 1 log');
  });
});

describe('a damaged backup', () => {
  const DAMAGES: Readonly<Record<string, (path: string, bytes: Buffer) => Promise<void>>> = {
    truncated: (path, bytes) => writeFile(path, bytes.subarray(0, -1)),
    extended: (path, bytes) => writeFile(path, Buffer.concat([bytes, Buffer.of(0)])),
    altered: (path, bytes) => writeFile(path, bytes.with(bytes.length >> 1, bytes.readUInt8(bytes.length >> 1) ^ 1)),
    deleted: (path) => rm(path),
  };

  test.each(Object.keys(DAMAGES))('is refused by verify and restore if any object is %s', async (how) => {
    const { cluster, target, single, quorate, restore, expectNoFolder } = await setUp();
    cluster.blobs.delete(single.hash);
    const { backup } = await cluster.backUp();
    expect(neededObjects(backup)).toHaveLength(6);
    for (const key of [...neededObjects(backup), ...(how === 'deleted' ? [] : [`backups/${backup.id}`])]) {
      const path = join(target.name, key);
      const bytes = await readFile(path);
      await DAMAGES[how]?.(path, bytes);
      const verified = await quorate(['backup', 'verify', target.name]);
      expect(verified.stderr.includes('delete the pack'), key).toBe(key.startsWith('packs/'));
      expect(verified, key).toMatchObject({
        code: 1,
        stdout: '',
        stderr: expect.stringContaining(key.split('/')[1] ?? ''),
      });
      expect(await restore(), key).toMatchObject({ code: 1, stderr: expect.stringContaining('(corrupt)') });
      await expectNoFolder();
      await writeFile(path, bytes);
    }
    expect(await quorate(['backup', 'verify', target.name])).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('lacks 1 blob'),
    });
  });

  test('is found by verify if it lacks content of its state', async () => {
    const { cluster, target, deep } = await setUp();
    const { backup } = await cluster.backUp();
    const catalog = new BackupCatalog();
    for (const { id } of backup.packs) {
      const blobs = await readIndex(target, id);
      catalog.add(id, blobs);
      for (const blob of blobs) if (blob.hash !== deep.hash) catalog.use(blob);
    }
    await expect(verifyBackup(target, { ...backup, packs: catalog.usedPacks() }, STATE_LAYERS)).rejects.toThrow(
      deep.hash,
    );
  });

  test.each(['backups/', 'packs/'])('in %s suggests another backup', async (prefix) => {
    const { cluster, target, quorate, restore } = await setUp();
    cluster.names.set('name', { content: 'blob', digest: cluster.add('content') });
    await cluster.backUp();
    for await (const { key } of target.list(prefix)) await truncate(join(target.name, key), 1);
    const failed = { code: 1, stderr: expect.stringMatching(/backup list.*--backup ID/) };
    expect(await quorate(['backup', 'verify', target.name])).toMatchObject(failed);
    expect(await restore()).toMatchObject(failed);
  });

  test('does not hide the others in the list', async () => {
    const { cluster, target, quorate } = await setUp();
    const { backup: bad } = await cluster.backUp();
    const { backup: good } = await cluster.backUp();
    await truncate(join(target.name, 'backups', bad.id), 10);
    expect(await quorate(['backup', 'list', target.name])).toMatchObject({
      code: 1,
      stdout: expect.stringContaining(good.id),
      stderr: expect.stringContaining(bad.id),
    });
  });
});

describe('the commands', () => {
  test('refuse a backup or a target of a newer version', async () => {
    const { cluster, target, quorate, restore } = await setUp();
    const { backup } = await cluster.backUp();
    const { id, bytes } = encodeManifest({ ...backup, madeAt: '2030-01-01T00:00:00.000Z', format: 2 as 1 });
    await target.put(`backups/${id}`, bytes);
    const refused = { code: 4, stderr: expect.stringContaining('has format 2') };
    expect(await restore()).toMatchObject(refused);
    expect(await quorate(['backup', 'verify', target.name, '--backup', backup.id])).toMatchObject({ code: 0 });
    await target.put(MARKER_KEY, Buffer.from('{"format":2}'));
    expect(await quorate(['backup', 'list', target.name])).toMatchObject(refused);
    await expect(cluster.backUp()).rejects.toMatchObject({ code: 'wrongVersion' });
  });

  test('need the right passphrase, or the decision to go without secrets', async () => {
    const { cluster, quorate, restore, expectNoFolder, target } = await setUp();
    const plain = await cluster.backUp();
    const made = cluster.backUp({ passphrase: 'caf\u00e9' });
    const { backup: download } = cluster.client.cluster;
    cluster.client.cluster.backup = () => {
      cluster.keys = ['a rotated key'];
      return download();
    };
    const { backup } = await made;
    expect(await openKeys(backup.keys ?? '', 'cafe\u0301')).toEqual(['a key', 'a rotated key']);
    const wrong = { QUORATE_BACKUP_PASSPHRASE: 'cafe' };
    expect(await restore([], wrong)).toMatchObject({ code: 4, stderr: expect.stringContaining('passphrase is not') });
    expect(await restore()).toMatchObject({ code: 2, stderr: expect.stringContaining('--without-secrets') });
    expect(await restore([], { QUORATE_BACKUP_PASSPHRASE: '' })).toMatchObject({ code: 2 });
    // No node listens there, and the passphrase is refused before one is asked.
    const create = ['backup', '--full', target.name, '--url', `http://${await freeAddress()}`];
    expect(await quorate(create, wrong)).toMatchObject({ code: 2, stderr: expect.stringContaining('at least 8') });
    expect(await quorate(['backup', 'verify', target.name, '--backup', plain.backup.id], wrong)).toMatchObject({
      code: 4,
      stderr: expect.stringMatching(/has no secrets.*backup list.*--backup ID/s),
    });
    await expectNoFolder();
    expect(await restore(['--without-secrets'], wrong)).toMatchObject({ code: 0 });
  });

  test('say why a target cannot be read, instead of taking it for a file', async () => {
    const { target, restore } = await setUp();
    await symlink(target.name, target.name);
    expect(await restore(['--backup', 'id'])).toMatchObject({ code: 1, stderr: expect.stringContaining('ELOOP') });
  });

  test('verify a single file', async () => {
    const { cluster, quorate } = await setUp();
    const file = join(cluster.folder, 'file');
    const bytes = await concat(await cluster.client.cluster.backup());
    await writeFile(file, bytes);
    expect(JSON.parse((await quorate(['backup', 'verify', file, '--json'])).stdout)).toMatchObject({
      records: 2,
      bytes: bytes.length,
    });
    await truncate(file, bytes.length - 1);
    expect(await quorate(['backup', 'verify', file])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('(corrupt)'),
    });
  });

  test.each([
    [['backup', 'verify'], 'quorate backup ./verify'],
    [['backup', 'list'], 'quorate backup ./list'],
    [['backup', 'schedule'], 'quorate backup ./schedule'],
    [['backup', 's3://bucket/x'], 'needs --full'],
    [['backup', 'file', '--passphrase-file', 'x'], 'needs --full'],
    [['restore', 'file', '--data', 'x', '--backup', 'y'], 'made with --full'],
    [['restore', 'file', '--data', 'x', '--space', '1TiB'], 'only for --storage'],
    [['restore', 'file', '--data', 'x', '--storage', 'folder'], 'must be s3://BUCKET/PREFIX'],
  ])('refuse %j', async (args, reason) => {
    expect(await startHere(args).ended).toMatchObject({ code: 2, stderr: expect.stringContaining(reason) });
  });
});
