import { readFile, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { type Backup, encodeManifest, neededObjects } from '../../../../node/backups/format/manifest.ts';
import { findBackups, listBackupIds, readManifest } from '../../../../node/backups/format/repository.ts';
import { verifyBackup } from '../../../../node/backups/restore/verify-backup.ts';
import { backUp, type BackUpOptions } from '../../../../node/backups/retention/back-up.ts';
import { Lock, LOCK_TIMES } from '../../../../node/backups/retention/lock.ts';
import { prune, pruneWithoutLock } from '../../../../node/backups/retention/prune.ts';
import { removeOld } from '../../../../node/backups/retention/remove-old.ts';
import type { StorageTarget } from '../../../../node/platform/object-storage/target.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { keysIn } from '../../../support/backups/target-contract.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { BackedUpCluster } from '../engine/backed-up-cluster.ts';

const times = { ...LOCK_TIMES, pollMs: 1 };
const { signal } = new AbortController();

async function setUp() {
  const cluster = await BackedUpCluster.create();
  const { client, target, folder } = cluster;
  /** The cluster has only this content, so that earlier packs are unused. */
  const make = (content: string, options: Partial<BackUpOptions> = {}, to: StorageTarget = target) => {
    cluster.names.set('name', { content: 'blob', digest: cluster.add(content) });
    return backUp(
      { client, target: to, layers: STATE_LAYERS },
      { passphrase: null, tempDir: folder, keep: null, signal, times, ...options },
    );
  };
  const keepOnly = (newest: Backup, from: StorageTarget = target, now = Date.now) =>
    removeOld(from, { newest, keep: 1, times: { ...times, now }, signal });
  const intactBackups = async (): Promise<string[]> => {
    const ids = await listBackupIds(target);
    for (const id of ids) await verifyBackup(target, await readManifest(target, id), STATE_LAYERS, () => {});
    return ids;
  };
  return { cluster, target, make, keepOnly, intactBackups };
}

async function moveTime(target: StorageTarget, key: string, byMs: number): Promise<void> {
  const at = new Date(Date.now() + byMs);
  await utimes(join(target.name, key), at, at);
}

/** Calls `hook` before each write or deletion, and after each write. */
function hooked(target: StorageTarget, hook: (change: string) => unknown): StorageTarget {
  return {
    name: target.name,
    get: (...given) => target.get(...given),
    list: (prefix) => target.list(prefix),
    create: (...given) => target.create(...given),
    removeUnfinished: (...given) => target.removeUnfinished(...given),
    until: (until) => hooked(target.until(until), hook),
    async put(key, content) {
      await hook(`put ${key}`);
      await target.put(key, content);
      await hook(`stored ${key}`);
    },
    delete: async (key) => (await hook(`delete ${key}`), target.delete(key)),
  };
}

describe('keeping the last backups', () => {
  it('removes older ones and what only they need, and nothing else', async () => {
    const { target, make, intactBackups } = await setUp();
    const first = await make('a');
    const second = await make('b');
    const third = await make('c');
    await target.put('packs/notes.txt', Buffer.from('of the operator'));
    const last = await make('a', { keep: 2 });
    expect(last.removal).toMatchObject({ kind: 'done', backups: [second.backup.id, first.backup.id] });
    expect(await intactBackups()).toEqual([third.backup.id, last.backup.id]);
    const kept = [third, last].flatMap(({ backup }) => [`backups/${backup.id}`, ...neededObjects(backup)]);
    expect(await keysIn(target)).toEqual([...kept, 'packs/notes.txt', 'quorate-backups.json'].toSorted());
  });

  it('keeps the last one with secrets until another has them', async () => {
    const { make, intactBackups } = await setUp();
    const withSecrets = await make('a', { passphrase: 'a passphrase' });
    const without = await make('b', { keep: 1 });
    expect(await intactBackups()).toEqual([withSecrets.backup.id, without.backup.id]);
    const last = await make('c', { keep: 1, passphrase: 'a passphrase' });
    expect(await intactBackups()).toEqual([last.backup.id]);
  });

  it.each([
    ['one that has lost its lock', 1, []],
    ['two that hold locks', 2, ['locks/backup-0000000000000000', 'locks/backup-0000000000000001']],
  ])('keeps one with secrets beside %s and may yet withdraw', async (_, running, locks) => {
    const { target, make, keepOnly } = await setUp();
    const { id, ...manifest } = (await make('a')).backup;
    const withSecrets = [0, 1, 2].map((index) =>
      encodeManifest({ ...manifest, state: { ...manifest.state, index }, keys: 'keys' }),
    );
    for (const other of withSecrets) await target.put(`backups/${other.id}`, other.bytes);
    for (const key of locks) await target.put(key, Buffer.alloc(0));
    await keepOnly({ id, ...manifest });
    const kept = withSecrets.slice(-running - 1).map((other) => other.id);
    expect(await listBackupIds(target)).toEqual([id, ...kept].toSorted());
  });

  it('keeps those of other clusters, and the new one even if the clock was wrong', async () => {
    const { target, make, intactBackups } = await setUp();
    const { id: ownId, ...manifest } = (await make('a')).backup;
    const foreign = encodeManifest({ ...manifest, clusterId: 'other' });
    const future = encodeManifest({ ...manifest, madeAt: '2999-01-01T00:00:00.000Z' });
    for (const { id, bytes } of [foreign, future]) await target.put(`backups/${id}`, bytes);
    const { backup, removal } = await make('b', { keep: 1 });
    expect(removal).toMatchObject({ backups: [future.id, ownId] });
    expect(await intactBackups()).toEqual([foreign.id, backup.id]);
  });

  it('orders them by their states, and keeps a later one that another process has made', async () => {
    const { target, make, keepOnly } = await setUp();
    const { id, ...manifest } = (await make('a')).backup;
    const at = (index: number, year: number) =>
      encodeManifest({ ...manifest, state: { ...manifest.state, index }, madeAt: `${year}-01-01T00:00:00.000Z` });
    const earlier = at(manifest.state.index - 1, 2999);
    const later = at(manifest.state.index + 1, 1969);
    for (const other of [earlier, later]) await target.put(`backups/${other.id}`, other.bytes);
    expect(await keepOnly({ id, ...manifest })).toMatchObject({ backups: [earlier.id] });
    expect(await listBackupIds(target)).toEqual([later.id, id]);
  });

  it('removes its own unfinished objects, but not those of a target inside it', async () => {
    const { target, make } = await setUp();
    const { id } = (await make('a')).backup;
    const names = [`backups/${id}`, `packs/${'0'.repeat(64)}`, `backups/packs/${'0'.repeat(64)}`, 'backups/database'];
    const keys = names.map((name) => `${name}.0123456789ab.tmp`);
    for (const key of keys) await target.put(key, Buffer.from('x'));
    await make('a', { keep: 1 });
    const left = await Promise.all(keys.map((key) => readFile(join(target.name, key), 'utf8').catch(() => null)));
    expect(left).toEqual([null, null, 'x', 'x']);
  });

  it('removes nothing if a manifest cannot be read, and reports that', async () => {
    const { target, make } = await setUp();
    await target.put(`backups/${(await make('a')).backup.id}`, Buffer.from('{}'));
    await make('b');
    const before = await keysIn(target);
    const { removal } = await make('c', { keep: 1 });
    expect(removal).toEqual({ kind: 'failed', error: expect.stringMatching(/is complete, but .*wrong checksum/) });
    expect(await keysIn(target)).toEqual(expect.arrayContaining(before));
  });

  it.each(['backups', 'indexes', 'packs', 'retired', 'states'])(
    'leaves complete backups if it ends at %s',
    async (folder) => {
      const { target, make, keepOnly, intactBackups } = await setUp();
      await make('a');
      const { backup } = await make('b');
      const failing = hooked(target, (change) => expect(change).not.toContain(`delete ${folder}/`));
      await expect(keepOnly(backup, failing)).rejects.toThrow(folder);
      expect(await intactBackups()).toContain(backup.id);
      const again = await make('a', { keep: 1 });
      expect(again.damagedPacks).toEqual([]);
      expect(await intactBackups()).toEqual([again.backup.id]);
      expect(await keysIn(target, 'packs/')).toHaveLength(1);
      expect(await keysIn(target, 'retired/')).toEqual([]);
    },
  );

  it('keeps a damaged pack retired while a backup has it', async () => {
    const { target, make } = await setUp();
    const [{ id } = expect.fail()] = (await make('a')).backup.packs;
    await target.put(`packs/${id}`, Buffer.from('x'));
    expect((await make('a', { keep: 2 })).damagedPacks).toEqual([id]);
    expect(await keysIn(target, 'retired/')).toEqual([`retired/${id}`]);
    await make('a', { keep: 2 });
    expect((await keysIn(target)).filter((key) => key.endsWith(id))).toEqual([]);
  });

  it.each([
    [403, 'forbidden', 'as the node says'],
    [404, 'notFound', 'needs version 0.3.0'],
  ] as const)('writes nothing if the node answers %i', async (status, code, message) => {
    const { cluster, target, make } = await setUp();
    const problem = { type: '', title: '', status, code, detail: 'as the node says' };
    cluster.client.cluster.backupBlobs = () => Promise.reject(new ApiError(problem, 'http://node'));
    await expect(make('a')).rejects.toThrow(message);
    expect(await keysIn(target)).toEqual([]);
  });

  it('writes nothing into a target with other files', async () => {
    const { target, make } = await setUp();
    await target.put('photo', Buffer.from('x'));
    const changes: string[] = [];
    await expect(
      make(
        'a',
        { keep: 1 },
        hooked(target, (change) => changes.push(change)),
      ),
    ).rejects.toThrow(/empty/);
    expect(changes).toEqual([]);
  });
});

describe('the locks of a target', () => {
  it('let a removal delete only manifests while a backup reuses an old pack', async () => {
    const { target, make, keepOnly, intactBackups } = await setUp();
    const first = await make('a');
    const { backup } = await make('b');
    const removals: unknown[] = [];
    await make(
      'a',
      {},
      hooked(target, async (change) => change.startsWith('put backups/') && removals.push(await keepOnly(backup))),
    );
    expect(removals).toEqual([{ kind: 'postponed', backups: [first.backup.id] }]);
    expect(await intactBackups()).toHaveLength(2);
  });

  it('let a removal delete nothing beside another one', async () => {
    const { target, make, intactBackups } = await setUp();
    await make('a');
    const other = hooked(target, (change) => {
      return change.startsWith('stored backups/') && target.put('locks/removal-0000000000000000', Buffer.alloc(0));
    });
    expect((await make('b', { keep: 1 }, other)).removal).toEqual({ kind: 'postponed', backups: [] });
    expect(await intactBackups()).toHaveLength(2);
  });

  it('make a backup wait for a removal', async () => {
    const { target, make, keepOnly, intactBackups } = await setUp();
    await make('a');
    const { backup } = await make('b');
    const waiting = Promise.withResolvers<void>();
    let next: ReturnType<typeof make> | undefined;
    const slow = hooked(target, async (change) => {
      if (!change.startsWith('delete indexes/')) return;
      next = make('a', { onWait: waiting.resolve });
      await Promise.race([waiting.promise, next]);
    });
    await keepOnly(backup, slow);
    expect(await next).toMatchObject({ sent: { blobs: 1 } });
    expect(await intactBackups()).toHaveLength(2);
  });

  it.each([-2, 2])('expire by the clock of the storage, also if it was set back: %i', async (periods) => {
    const { target, make } = await setUp();
    await make('a');
    for (const key of ['locks/backup-0000000000000000', 'locks/removal-0000000000000000']) {
      await target.put(key, Buffer.alloc(0));
      await moveTime(target, key, periods * times.expiryMs);
    }
    const onWait = (): never => expect.unreachable();
    expect(await make('b', { keep: 1, onWait, times: { ...times, now: () => 0 } })).toMatchObject({
      removal: { kind: 'done' },
    });
    expect(await keysIn(target, 'locks/')).toEqual([]);
  });

  it('are renewed', async () => {
    const { target } = await setUp();
    let now = 0;
    let writes = 0;
    const slow = hooked(target, () => {
      now += times.expiryMs / 10;
      writes += 1;
    });
    await using lock = await Lock.announce(slow, 'backup', { ...times, renewMs: 1, now: () => now }, signal);
    await waitUntil('renewals', () => (writes > 10 || lock.signal.aborted ? true : null), { everyMs: 1 });
    expect(lock.isHeld()).toBe(true);
  });

  it('withdraw a backup whose process was suspended for too long', async () => {
    const { target, make } = await setUp();
    let now = 0;
    const suspended = hooked(target, (change) => change.startsWith('put backups/') && (now += times.expiryMs));
    await expect(make('a', { times: { ...times, now: () => now } }, suspended)).rejects.toThrow(/not renewed in time/);
    expect(await listBackupIds(target)).toEqual([]);
  });

  it('withdraw a backup whose manifest was stored although that failed', async () => {
    const { target, make } = await setUp();
    const failing = hooked(target, (change) => expect(change).not.toContain('stored backups/'));
    await expect(make('a', {}, failing)).rejects.toThrow('stored backups/');
    expect(await listBackupIds(target)).toEqual([]);
  });

  it.each(['put states/', 'put backups/'])('fail a backup if the clock of the storage jumps at %s', async (step) => {
    const { target, make, keepOnly, intactBackups } = await setUp();
    await make('a');
    const { backup } = await make('b');
    const jumping = hooked(target, async (change) => {
      if (!change.startsWith(step)) return;
      for (const key of await keysIn(target, 'locks/')) await moveTime(target, key, -2 * times.expiryMs);
      await keepOnly(backup);
    });
    await expect(make('a', {}, jumping)).rejects.toThrow(/lock .* was removed/);
    expect(await intactBackups()).toEqual([backup.id]);
  });

  it('end a removal if the clock of the storage jumps', async () => {
    const { target, make, keepOnly, intactBackups } = await setUp();
    await make('a');
    const { backup } = await make('b');
    const jumping = hooked(target, async (change) => {
      if (!change.startsWith('delete backups/')) return;
      for (const key of await keysIn(target, 'locks/')) await moveTime(target, key, -2 * times.expiryMs);
      await make('a');
    });
    await expect(keepOnly(backup, jumping)).rejects.toThrow(/lock .* was removed/);
    expect(await intactBackups()).toHaveLength(2);
  });

  it.each([
    ['put retired/', 'is still there'],
    ['delete indexes/', 'is still there'],
    ['delete packs/', 'is still there'],
    ['delete missing/', 'is still there'],
    ['delete indexes/', 'was removed by another'],
  ])('let no removal that wakes up at %s damage a backup of content that %s', async (step, content) => {
    const { cluster, target, make, keepOnly, intactBackups } = await setUp();
    const evicted = { content: 'blob', digest: digestOf(Buffer.from('evicted')) } as const;
    cluster.names.set('evicted', evicted);
    await make('a');
    cluster.names.delete('evicted');
    const { backup } = await make('b');
    let later: Backup | undefined;
    const suspended = hooked(target, async (change) => {
      if (!change.startsWith(step)) return;
      for (const key of await keysIn(target, 'locks/')) await moveTime(target, key, -2 * times.expiryMs);
      if (content === 'was removed by another') await keepOnly(backup);
      cluster.names.set('evicted', evicted);
      later = (await make('a')).backup;
    });
    await keepOnly(backup, suspended).catch((error: unknown) => expect(String(error)).toMatch(/lock .* was removed/));
    expect(await intactBackups()).toEqual([backup.id, later?.id]);
    const { backup: last } = await make('c', { keep: 1 });
    const kept = [`backups/${last.id}`, ...neededObjects(last), 'quorate-backups.json'];
    expect(await keysIn(target)).toEqual(kept.toSorted());
  });

  it('are not renewed once they were removed', async () => {
    const { target } = await setUp();
    const removing = hooked(target, (change) => change.startsWith('stored ') && target.delete(change.slice(7)));
    await using lock = await Lock.announce(removing, 'backup', { ...times, renewMs: 1 }, signal);
    await waitUntil('its loss', () => (lock.isHeld() ? null : true), { everyMs: 1 });
    expect(() => lock.expectHeld()).toThrow(/was removed/);
  });

  it('end a removal whose process was suspended for too long', async () => {
    const { target, make, keepOnly } = await setUp();
    await make('a');
    const { backup } = await make('b');
    let now = 0;
    const suspended = hooked(target, (change) => change.startsWith('delete backups/') && (now += times.expiryMs));
    await expect(keepOnly(backup, suspended, () => now)).rejects.toThrow(/not renewed in time/);
    expect(await keysIn(target, 'indexes/')).toHaveLength(2);
  });
});

describe('a target with backups of two clusters', () => {
  async function setUpShared() {
    const parts = await setUp();
    const first = (await parts.make('a')).backup;
    const { id, ...manifest } = (await parts.make('b')).backup;
    const foreign = encodeManifest({ ...manifest, clusterId: 'other', madeAt: '2999-01-01T00:00:00.000Z' });
    await parts.target.put(`backups/${foreign.id}`, foreign.bytes);
    return { ...parts, first: first.id, last: id, foreign: foreign.id };
  }

  it('is read for each cluster, and pruned only for a chosen one', async () => {
    const { target, first, last, foreign, intactBackups } = await setUpShared();
    expect((await findBackups(target, {})).map(({ id }) => id)).toEqual([foreign, last]);
    await expect(findBackups(target, { cluster: 'c', backup: foreign })).rejects.toThrow(/only of other/);
    expect(await findBackups(target, { cluster: 'c' })).toMatchObject([{ id: last }]);
    expect(await findBackups(target, { backup: first })).toMatchObject([{ id: first }]);
    await expect(prune(target, { keep: 1, signal })).rejects.toThrow(/--cluster/);
    await expect(prune(target, { keep: 1, cluster: 'typo', signal })).rejects.toThrow(/no such backup/);
    await prune(target, { keep: 1, cluster: 'c', signal });
    expect(await intactBackups()).toEqual([last, foreign]);
  });

  it('does not pass over a damaged manifest that may be the wanted one', async () => {
    const { target, last, foreign } = await setUpShared();
    await target.put(`backups/${last}`, Buffer.from('{}'));
    await expect(findBackups(target, {})).rejects.toThrow(/its cluster is unknown/);
    await expect(findBackups(target, { cluster: 'c' })).rejects.toThrow(/wrong checksum/);
    expect(await findBackups(target, { cluster: 'other' })).toMatchObject([{ id: foreign }]);
  });
});

describe.each([
  ['with a lock', prune, 0],
  ['without a lock', pruneWithoutLock, -1],
])('pruning %s', (_, run, freeBytes) => {
  const full = (target: StorageTarget): StorageTarget => ({
    ...hooked(target, () => {}),
    until: (until) => full(target.until(until)),
    put: (key, content) =>
      content instanceof Uint8Array && content.length <= freeBytes
        ? target.put(key, content)
        : Promise.reject(new Error('full')),
  });

  it('makes room in a full target, and keeps the secrets', async () => {
    const { target, make } = await setUp();
    const first = await make('a', { passphrase: 'a passphrase' });
    const second = await make('b');
    const last = await make('c');
    expect(await run(full(target), { signal })).toEqual({ backups: [], bytes: 0 });
    expect(await run(full(target), { keep: 1, signal })).toMatchObject({
      backups: [second.backup.id],
      keptForSecrets: [first.backup.id],
    });
    const kept = [first, last].flatMap(({ backup }) => [`backups/${backup.id}`, ...neededObjects(backup)]);
    expect(await keysIn(target)).toEqual([...kept, 'quorate-backups.json'].toSorted());
  });

  it('removes what a first backup has left, but nothing in a folder of another program', async () => {
    const { target, make } = await setUp();
    await target.delete(`backups/${(await make('a')).backup.id}`);
    await run(full(target), { keep: 1, signal });
    expect(await keysIn(target)).toEqual(['quorate-backups.json']);
    await target.delete('quorate-backups.json');
    await expect(run(target, { signal })).rejects.toMatchObject({ code: 'notFound' });
  });

  it('removes nothing while a backup runs, or if the last one lacks an object', async () => {
    const { target, make } = await setUp();
    await make('a');
    await target.delete(neededObjects((await make('b')).backup).at(-1)!);
    const lock = 'locks/backup-0000000000000000';
    await target.put(lock, Buffer.alloc(0));
    await expect(run(target, { keep: 1, signal })).rejects.toThrow(/has locked/);
    await moveTime(target, lock, -2 * times.expiryMs);
    await expect(run(target, { keep: 1, signal })).rejects.toThrow(/missing from the last backup/);
    expect(await listBackupIds(target)).toHaveLength(2);
  });
});
