import { appendFileSync, mkdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { type LogArchive, STORE_LOGS_LIMITS, storeLogs } from '../../../node/blobs/log-archives.ts';
import { attemptLayout, type AttemptKey } from '../../../node/platform/attempts/attempt-layout.ts';
import type { LogOffsets, LogPiece } from '../../../node/runner/protocol/ports.ts';
import { ArchivedLogs } from '../../../node/server/logs/archived-logs.ts';
import { createLogReader } from '../../../node/worker/logs/log-reader.ts';
import type { LogLocationRecord } from '../../../src/state/tables/records.ts';
import { randomJob, tempDataDir } from '../runner/support.ts';
import { FakeBlobs } from '../server/http/fake-blobs.ts';

const never = new AbortController().signal;
const BEGINNING = { stdout: 0, stderr: 0 };

function setUp() {
  const dataDir = tempDataDir();
  const folder = join(dataDir, 'runner', 'attempts');
  const blobs = new FakeBlobs();
  function write(stdout: string | Buffer, stderr = '', times = ''): AttemptKey {
    const key = { job: randomJob(), attempt: 1 };
    const layout = attemptLayout(folder, key);
    mkdirSync(layout.root, { recursive: true });
    for (const [path, text] of [
      [layout.stdout, stdout],
      [layout.stderr, stderr],
      [layout.forgotten, ''],
    ] as const) {
      writeFileSync(path, text);
      utimesSync(path, 9, 9);
    }
    if (times !== '') writeFileSync(layout.times, times);
    return key;
  }
  const archive = (...keys: AttemptKey[]) => storeLogs(folder, keys, (digest, bytes) => blobs.put(digest, bytes));
  const reader = new ArchivedLogs(blobs);
  const read = async (log: LogLocationRecord, from: LogOffsets = BEGINNING, maxBytes: number | null = null) =>
    await Array.fromAsync(reader.read(log, { stream: 'both', from, maxBytes }, never));
  return { dataDir, folder, blobs, write, archive, reader, read };
}

/** The records that `apply` would create. */
function recordsOf({ blob, logs }: LogArchive): LogLocationRecord[] {
  let at = 0;
  return logs.map(({ times, stdout, stderr }) => {
    const record = { blob: blob ?? '', at, times, stdout, stderr };
    at += times + stdout + stderr;
    return record;
  });
}

const textOf = (pieces: readonly LogPiece[]): string =>
  pieces.map(({ data }) => Buffer.from(data).toString('latin1')).join('');

describe('an archive of logs', () => {
  it('returns each log as its machine would, with times and order', async () => {
    const { dataDir, write, archive, read } = setUp();
    const keys = [
      write('one three', 'two ', '1000 4 0\n2000 4 4\n3000 9 4\n'),
      write(Buffer.from(Array.from({ length: 200_000 }, (_, i) => i % 251)), 'x'.repeat(70_000), '5000 100 20\n'),
      write('', 'only errors'),
    ];
    const records = recordsOf(await archive(...keys));
    for (const [i, key] of keys.entries()) {
      const there = createLogReader(dataDir).read(key, { stream: 'both', follow: false, tail: null }, never);
      const expected = (await Array.fromAsync(there)).map((piece) => ({ ...piece, data: Buffer.from(piece.data) }));
      const found = (await read(records[i]!)).map((piece) => ({ ...piece, data: Buffer.from(piece.data) }));
      expect(found).toEqual(expected);
    }
  });

  it('can be read from any position and in parts', async () => {
    const { write, archive, read } = setUp();
    const key = write('0123456789', 'abcdef', '1000 5 3\n2000 10 6\n');
    const [log] = recordsOf(await archive(key));
    expect(textOf(await read(log!, { stdout: 3, stderr: 4 }))).toBe('3456789ef');
    expect(textOf(await read(log!, { stdout: 10, stderr: 6 }))).toBe('');
    // A reader that followed the log on a lost machine may have seen more than was archived.
    expect(textOf(await read(log!, { stdout: 99, stderr: 5 }))).toBe('f');
    const first = await read(log!, BEGINNING, 6);
    expect(textOf(first)).toBe('01234abc');
    expect(textOf(await read(log!, { stdout: 5, stderr: 3 }))).toBe('56789def');
  });

  it('finds the start of the last lines', async () => {
    const { write, archive, reader } = setUp();
    const log = recordsOf(await archive(write('other\n'), write('a\nb\nc\n', `${'x'.repeat(200_000)}\nlast`)))[1];
    expect(await reader.tail(log!, 1)).toEqual({ stdout: 4, stderr: 200_001 });
    expect(await reader.tail(log!, 9)).toEqual(BEGINNING);
  });

  it('skips attempts without output and those that are gone', async () => {
    const { write, archive, blobs } = setUp();
    const gone = { job: randomJob(), attempt: 3 };
    const key = write('here');
    expect((await archive(gone, write(''), key)).logs).toMatchObject([{ ...key, stdout: 4, stderr: 0 }]);
    blobs.stored.clear();
    expect(await archive(gone)).toEqual({ blob: null, logs: [], left: [], large: [] });
    expect(blobs.stored.size).toBe(0);
  });

  it('is closed when it is full, and accepts a larger log only alone', async () => {
    const { write, archive } = setUp();
    const half = Buffer.alloc(STORE_LOGS_LIMITS.archiveBytes / 2);
    const large = write(Buffer.alloc(STORE_LOGS_LIMITS.archiveBytes + 1));
    const keys = [write(half), large, write(half), write('more')];
    const first = await archive(...keys);
    expect(first.logs.map(({ job }) => job)).toEqual([keys[0]?.job, keys[2]?.job]);
    expect(first.left).toEqual([keys[3]]);
    expect(first.large).toEqual([large]);
    expect((await archive(large)).logs).toMatchObject([{ job: large.job, stdout: STORE_LOGS_LIMITS.archiveBytes + 1 }]);
  });

  it('is refused when a log changes meanwhile', async () => {
    const { folder, write, blobs } = setUp();
    const key = write(Buffer.alloc(100_000));
    const put: Parameters<typeof storeLogs>[2] = async (digest, bytes) => {
      writeFileSync(attemptLayout(folder, key).stdout, 'emptied');
      appendFileSync(attemptLayout(folder, key).stdout, Buffer.alloc(200_000));
      return await blobs.put(digest, bytes);
    };
    await expect(storeLogs(folder, [key], put)).rejects.toMatchObject({ code: 'hashMismatch' });
  });
});
