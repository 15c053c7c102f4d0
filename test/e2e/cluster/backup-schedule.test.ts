import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { FolderTarget } from '../../../node/backups/targets/folder-target.ts';
import { S3_RETRIES, S3Api } from '../../../node/platform/object-storage/s3-api.ts';
import { readS3Settings } from '../../../node/platform/object-storage/s3-settings.ts';
import { S3Target } from '../../../node/platform/object-storage/s3-target.ts';
import type { BackupScheduleView } from '../../../src/api/views/backup-view.ts';
import { BUCKET, type S3Server, startS3Server } from '../../support/backups/s3-server.ts';
import { itIsATarget, keysIn, SMALLEST_PART } from '../../support/backups/target-contract.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { digestOf } from '../../support/digest-of.ts';
import { listFilesInUse } from '../../support/files-in-use.ts';
import { needs } from '../../support/needs/needs.ts';
import { STEADY_LEADER } from '../../support/nodes/cluster.ts';
import { expectStatus } from '../../support/nodes/node-api.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

const PASSPHRASE = 'passphrase of the schedule';
const SET = ['backup', 'schedule', 'set'];
const YEARLY = ['--cron', '@yearly'];

describe('backups in S3', needs('s3'), () => {
  let s3: Promise<S3Server>;
  // The S3 server starts at the same time as the cluster.
  beforeAll(() => void (s3 = startS3Server()).catch(() => {}));
  afterAll(async () => (await s3)[Symbol.asyncDispose]());
  const cluster = useCluster({ size: 3, flags: STEADY_LEADER });

  async function quorate(args: readonly string[], env: Readonly<Record<string, string>> = {}) {
    const files = await Promise.all(cluster().nodes.flatMap((node) => (node.running ? [node.requireFile()] : [])));
    const QUORATE_URL = files.map(({ http }) => `http://${http}`).join(',');
    expect(QUORATE_URL).not.toBe('');
    const access = { QUORATE_URL, QUORATE_TOKEN: await cluster().adminToken(), QUORATE_BACKUP_PASSPHRASE: PASSPHRASE };
    return await startHere(args, { ...(await s3).env, ...access, ...env }).ended;
  }

  async function json<Value>(args: readonly string[], env = {}): Promise<Value> {
    const { code, stdout, stderr } = await quorate([...args, '--json'], env);
    expect(code, stderr + stdout).toBe(0);
    return JSON.parse(stdout) as Value;
  }

  it('refuses a wrong schedule, and reports the failure of its first backup', async () => {
    const target = `s3://${BUCKET}/refused`;
    expect((await quorate([...SET, target, '--cron', 'never'])).stderr).toContain('not a valid cron expression');
    expect((await quorate([...SET, 'folder', ...YEARLY])).stderr).toContain('absolute path');
    expect((await quorate([...SET, target, ...YEARLY], { AWS_SESSION_TOKEN: 'x' })).stderr).toContain('expire');
    expect((await quorate(['backup', 'schedule', 'show'])).stderr).toContain('no schedule');
    const failed = await quorate([...SET, target, ...YEARLY], { AWS_SECRET_ACCESS_KEY: 'wrong' });
    expect(failed).toMatchObject({ code: 1, stdout: expect.stringContaining('SignatureDoesNotMatch') });
  });

  it('completes a scheduled backup whose leader is killed', async () => {
    const target = new FolderTarget(join(cluster().folder, 'scheduled'));
    // The backup waits while this lock exists.
    const lock = 'locks/removal-0000000000000000';
    await target.put(lock, Buffer.alloc(0));
    await json([...SET, target.name, ...YEARLY, '--keep', '1', '--detach']);
    await waitUntil('its lock', async () => (await keysIn(target, 'locks/')).find((key) => /backup/.test(key)) ?? null);
    await (await cluster().leader()).killNode();
    await target.delete(lock);
    const { last } = await waitUntil('the next leader to complete it', async () => {
      const view = await json<BackupScheduleView>(['backup', 'schedule', 'show']);
      return typeof view.last?.id === 'string' ? view : null;
    });
    expect(await json(['backup', 'verify', target.name])).toMatchObject({ id: last?.id, passphraseChecked: true });
    expect(await json(['cluster', 'status'])).toMatchObject({
      backups: {
        lastSuccess: { target: target.name, id: last?.id },
        lastFailure: { error: expect.stringContaining('stopped leading') },
        schedule: { state: 'waiting', nextAt: expect.stringContaining('-01-01T00:00') },
      },
    });
  });

  it('keeps the last ones of the schedule and the command, and stores secrets only encrypted', async () => {
    const leader = await cluster().leader();
    const content = 'content';
    const { hash } = digestOf(Buffer.from(content));
    expectStatus(await leader.api.http.send('PUT', `/v1/blobs/sha256/${hash}`, { body: content }), 200, 201);
    const name = { space: 'files', project: 'default', name: 'file', digest: `sha256:${hash}`, content: 'blob' };
    expectStatus(await leader.api.http.post('/v1/names', name), 200, 201);
    const target = `s3://${BUCKET}/kept`;
    const first = await json<BackupScheduleView>([...SET, `${target}?addressing=path`, ...YEARLY]);
    const second = await json<{ id: string }>(['backup', '--full', target, '--keep', '1']);
    expect(second).toMatchObject({
      content: { blobs: 1 },
      sent: { blobs: 0 },
      removal: { kind: 'done', backups: [first.last?.id] },
    });
    expect(await json(['backup', 'prune', target, '--keep', '1'])).toEqual({ target, backups: [], bytes: 0 });
    await json(['restore', target, '--data', join(cluster().folder, 'restored')]);

    const refused = await quorate(['backup', '--full', target], { AWS_SECRET_ACCESS_KEY: 'wrong' });
    expect(refused.stderr).toContain('SignatureDoesNotMatch');
    expect((await leader.api.cluster()).backups?.lastSuccess).toMatchObject({ scope: 'full', target, id: second.id });
    expect((await quorate(['cluster', 'status'])).stdout).toMatch(/last backup .* to s3:.*\nfailed backup .*403/);

    const files = listFilesInUse(leader.dataDir);
    const stored = Buffer.concat(await Promise.all(files.map((file) => readFile(file).catch(() => Buffer.alloc(0)))));
    const texts = [target, PASSPHRASE, (await s3).env.AWS_SECRET_ACCESS_KEY];
    expect(texts.filter((text) => stored.includes(text))).toEqual([target]);
    expect(await json(['backup', 'schedule', 'delete'])).toEqual({ deleted: true });
  });

  let targets = 0;
  itIsATarget(async () => {
    const api = new S3Api(await readS3Settings((await s3).env), { bucket: BUCKET, retries: S3_RETRIES });
    const { signal } = new AbortController();
    return new S3Target(api, { bucket: BUCKET, prefix: `t/${(targets += 1)}/`, partBytes: SMALLEST_PART, signal });
  });
});
