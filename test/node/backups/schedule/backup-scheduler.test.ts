import { devNull } from 'node:os';
import { pino } from 'pino';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { BackupContext } from '../../../../node/backups/schedule/backup-context.ts';
import { type BackupResult, BackupScheduler } from '../../../../node/backups/schedule/backup-scheduler.ts';
import { environmentFor } from '../../../../node/platform/object-storage/s3-settings.ts';
import { toBackupsView } from '../../../../src/api/views/backup-view.ts';
import { COMPLETE_BACKUP_MS, ONLY_RECORD_KEY } from '../../../../src/backups/backups.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { R1, TestReplica } from '../../../src/builders.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const MINUTE = 60_000;
const SETTINGS = { cron: '@yearly', timeZone: 'UTC', keep: 2, sealed: '', hasPassphrase: false, hasCredentials: false };

interface Started extends PromiseWithResolvers<BackupResult> {
  readonly node: string;
  readonly target: string;
  readonly hasBackup: boolean;
  readonly signal: AbortSignal;
}

/** Members that share one state, and whose backups end as the test says. */
class Cluster {
  readonly replica = TestReplica.founded();
  readonly started: Started[] = [];
  readonly #schedulers: BackupScheduler[] = [];
  #leader = 'a';

  constructor() {
    this.replica.system({ kind: 'raiseLevel', level: 2 });
    this.replica.system({ kind: 'raiseLevel', level: 3 });
    for (const node of ['a', 'b']) this.#schedulers.push(this.#schedulerOf(node));
    onTestFinished(async () => {
      const stopped = this.#schedulers.map((scheduler) => scheduler.stop());
      for (const { reject } of this.started) reject(new Error('stopped'));
      await Promise.all(stopped);
    });
  }

  get view(): ReturnType<typeof toBackupsView> {
    return toBackupsView(this.replica.state);
  }

  set(target = '/backups'): void {
    expect(this.replica.local({ kind: 'setBackupSchedule', ...SETTINGS, target })).toEqual([{ ok: true }]);
    this.review();
  }

  /** A new leader also looks at the clock. */
  elect(node: string): void {
    this.#leader = node;
    this.review();
  }

  review(): void {
    for (const scheduler of this.#schedulers) scheduler.review();
  }

  backup(number: number): Promise<Started> {
    return waitUntil(`backup ${number}`, () => this.started[number - 1] ?? null, { everyMs: 1 });
  }

  /** @returns the time until the next backup */
  async idle(): Promise<number> {
    await waitUntil('its end', () => (this.view.schedule?.state === 'waiting' ? true : null), { everyMs: 1 });
    return Date.parse(this.view.schedule?.nextAt ?? '') - this.replica.at;
  }

  #schedulerOf(node: string): BackupScheduler {
    const isLeader = (): boolean => this.#leader === node;
    const replica = {
      get isLeader() {
        return isLeader();
      },
      state: this.replica.state,
      barrier: () => new Promise((resolve) => setImmediate(resolve)),
      propose: async (_: unknown, commands: Command[]) => this.replica.system(...commands),
    };
    return new BackupScheduler({
      self: node as NodeId,
      replica: replica as unknown as BackupContext['replica'],
      logger: pino({ enabled: false }),
      now: () => this.replica.at,
      backUp: ({ target, hasBackup }, signal) => {
        const result = Promise.withResolvers<BackupResult>();
        this.started.push({ ...result, node, target, hasBackup, signal });
        return result.promise;
      },
    });
  }
}

describe('the schedule for backups', () => {
  it('makes one at once, and the next at its time', async () => {
    const cluster = new Cluster();
    cluster.set();
    (await cluster.backup(1)).resolve({ id: 'first', error: null });
    cluster.replica.at += await cluster.idle();
    expect(new Date(cluster.replica.at).toISOString()).toContain('-01-01T00:00:00');
    expect(cluster.view).toMatchObject({ lastSuccess: { id: 'first', target: '/backups' }, lastFailure: null });
    expect(cluster.started).toHaveLength(1);
    cluster.elect('b');
    expect(await cluster.backup(2)).toMatchObject({ node: 'b' });
  });

  it('repeats a failed one after growing delays, but not one that only failed to remove others', async () => {
    const cluster = new Cluster();
    cluster.set();
    for (const [number, delayMs] of [MINUTE, 2 * MINUTE].entries()) {
      (await cluster.backup(number + 1)).reject(new Error('x'.repeat(5000)));
      expect(await cluster.idle()).toBe(delayMs);
      cluster.replica.at += delayMs;
      cluster.elect(number === 0 ? 'b' : 'a');
    }
    expect(cluster.view).toMatchObject({ lastSuccess: null, lastFailure: { error: 'x'.repeat(1000) } });
    (await cluster.backup(3)).resolve({ id: 'third', error: 'not removed' });
    expect(await cluster.idle()).toBeGreaterThan(60 * MINUTE);
    expect(cluster.view).toMatchObject({ lastSuccess: { id: 'third' }, lastFailure: { error: 'not removed' } });
  });

  it.each([null, 'not removed'])('records damage in earlier backups, also beside the error %j', async (error) => {
    const cluster = new Cluster();
    cluster.set();
    (await cluster.backup(1)).resolve({ id: 'first', error, damagedPacks: ['pack'] });
    expect(await cluster.idle()).toBeGreaterThan(60 * MINUTE);
    expect(cluster.view.lastSuccess?.id).toBe('first');
    expect(cluster.view.lastFailure?.error).toMatch(new RegExp(`earlier backups are damaged.*${error ?? ''}`));
  });

  it('remembers that its target has a backup, until it is set again', async () => {
    const cluster = new Cluster();
    cluster.set();
    for (const [at, id] of [null, 'second', null].entries()) {
      (await cluster.backup(at + 1)).resolve({ id, error: id === null ? 'failed' : null });
      cluster.replica.at += await cluster.idle();
      cluster.elect(at % 2 === 0 ? 'b' : 'a');
    }
    (await cluster.backup(4)).resolve({ id: 'fourth', error: null });
    cluster.set();
    await cluster.backup(5);
    expect(cluster.started.map(({ hasBackup }) => hasBackup)).toEqual([false, false, true, true, false]);
  });

  it('is continued by the next leader, at once only the first time', async () => {
    const cluster = new Cluster();
    cluster.set();
    const first = await cluster.backup(1);
    cluster.elect('b');
    expect(first.signal.aborted).toBe(true);
    first.reject(new Error('aborted'));
    expect(await cluster.backup(2)).toMatchObject({ node: 'b' });
    expect(cluster.view.lastFailure?.error).toContain('a stopped leading');
    cluster.elect('a');
    expect(await cluster.idle()).toBe(2 * MINUTE);
  });

  it('starts with new settings only after the running backup has stopped', async () => {
    const cluster = new Cluster();
    cluster.set();
    const first = await cluster.backup(1);
    cluster.set('/other');
    for (let turn = 0; turn < 5; turn += 1) await new Promise((resolve) => setImmediate(resolve));
    expect(first.signal.aborted).toBe(true);
    expect(cluster.started.length).toBe(1);
    first.reject(new Error('aborted'));
    const second = await cluster.backup(2);
    cluster.replica.local({ kind: 'deleteBackupSchedule' });
    cluster.review();
    expect(second).toMatchObject({ target: '/other', signal: { aborted: true } });
    expect(cluster.view).toEqual({ lastSuccess: null, lastFailure: null, schedule: null });
  });

  it('does not wait for a time that a wrong clock has computed', async () => {
    const cluster = new Cluster();
    cluster.set();
    await cluster.backup(1);
    const run = cluster.replica.state.backupSchedules.get(ONLY_RECORD_KEY)?.run?.id ?? '';
    cluster.replica.system({ kind: 'endBackup', run, id: 'first', error: null, dueAt: Date.UTC(2999, 0) });
    cluster.elect('b');
    expect(await cluster.backup(2)).toMatchObject({ node: 'b' });
  });

  it('refuses a second start, the end of another run, and any start in a restored cluster', async () => {
    const cluster = new Cluster();
    const { replica } = cluster;
    cluster.elect('none');
    cluster.set();
    const start = { kind: 'startBackup', revision: replica.index, dueAt: replica.at, run: 'one', node: R1 } as const;
    const end = { kind: 'endBackup', run: 'one', id: 'id', error: null, dueAt: replica.at } as const;
    const results = replica.system(start, { ...start, run: 'two' }, { ...end, run: 'two' }, end, end);
    expect(results.map(({ ok }) => ok)).toEqual([true, false, false, true, false]);
    replica.system({ kind: 'forkCluster', clusterId: 'restored', keep: R1 });
    expect(replica.system(start)).toMatchObject([{ ok: false }]);
    expect(cluster.view).toMatchObject({ lastSuccess: null, schedule: { state: 'paused', nextAt: null } });
  });

  it('never mixes its credentials with those of the member', () => {
    const own = { AWS_SESSION_TOKEN: 'own', AWS_ENDPOINT_URL_S3: 'own', https_proxy: 'proxy' };
    expect(environmentFor(undefined, own)).toEqual({ ...own, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' });
    expect(environmentFor({ accessKeyId: 'id', secretAccessKey: 'key' }, own)).toEqual({
      https_proxy: 'proxy',
      AWS_ACCESS_KEY_ID: 'id',
      AWS_SECRET_ACCESS_KEY: 'key',
      AWS_CONFIG_FILE: devNull,
      AWS_SHARED_CREDENTIALS_FILE: devNull,
    });
  });
});

describe('a backup without content', () => {
  const file = { kind: 'noteBackup', scope: 'state', target: '/file', id: null, error: null } as const;
  const full = { ...file, scope: 'full', target: '/backups' } as const;

  it.each([
    { ...full, id: 'id' },
    { ...full, error: 'no room' },
  ])('does not replace the record of a recent complete one: %j', (complete) => {
    const cluster = new Cluster();
    cluster.replica.local(file, complete);
    const before = cluster.view;
    cluster.replica.at += COMPLETE_BACKUP_MS - MINUTE;
    cluster.replica.local(file, { ...file, error: 'refused' });
    expect(cluster.view).toEqual(before);
    cluster.replica.at += 2 * MINUTE;
    cluster.replica.local(file);
    expect(Date.parse(cluster.view.lastSuccess?.at ?? '')).toBe(cluster.replica.at);
  });

  it('is not recorded while there is a schedule', () => {
    const cluster = new Cluster();
    cluster.elect('none');
    cluster.set();
    expect(cluster.replica.local(file)).toEqual([{ ok: true }]);
    expect(cluster.view.lastSuccess).toBeNull();
  });
});

it('accepts options for S3 only once every leader understands them', () => {
  const cluster = new Cluster();
  const target = 's3://b?sse=AES256';
  expect(cluster.replica.local({ kind: 'setBackupSchedule', ...SETTINGS, target })).toMatchObject([{ ok: false }]);
  cluster.replica.system({ kind: 'raiseLevel', level: 4 });
  cluster.set(target);
});
