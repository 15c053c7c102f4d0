import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { LogPiece, LogReader } from '../../../../node/runner/protocol/ports.ts';
import { PushedLogs } from '../../../../node/server/logs/pushed-logs.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { assign, ended, I1, jobId, registerHosted, submit, TestReplica } from '../../../src/builders.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';
import { testMember } from '../../../support/test-member.ts';

const KEY = { job: jobId(1), attempt: 1 };
const H1 = 'hosted-1' as NodeId;
const NEVER = new AbortController().signal;
const FOLLOW = { stream: 'both', follow: true, tail: null } as const;
const NOTHING = { stdout: 0, stderr: 0 };
const NO_OWN = {
  read: () => {
    throw new Fault('logUnavailable', 'this machine has no such attempt');
  },
} as unknown as LogReader;

const piece = (offset: number, text: string): LogPiece => {
  return { stream: 'stdout', at: '2030-01-01T00:00:00.000Z', offset, data: Buffer.from(text) };
};

async function setUp(logBytes = 2 ** 20) {
  const { path: dataDir, remove } = await makeTempFolder('hosted-logs');
  onTestFinished(remove);
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 2 }, registerHosted(H1));
  replica.local(submit(1, { spec: { constraints: ['executor == fleet'] } }));
  replica.system(assign(1, 1, H1));
  const archived: unknown[] = [];
  const disk = { free: 2 ** 40, total: 2 ** 40 };
  const lacking = new Set([KEY.job]);
  const open = (self: string): PushedLogs => {
    const archiver = {
      start: () => {},
      stop: () => {},
      ended: ({ job, attempt }: typeof KEY) => archived.push([job, attempt]),
    };
    return new PushedLogs(
      testMember({ self: self as NodeId, replica: { state: replica.state } }),
      {
        archiver,
        lacksLog: async ({ job }) => lacking.has(job),
        findJob: async () => replica.job(1),
      },
      { root: join(dataDir, self, 'hosted'), roomNow: () => disk, logBytes },
    );
  };
  const start = async (logs: PushedLogs): Promise<void> => {
    await logs.begin(KEY);
    replica.system({ kind: 'started', ...KEY, incarnation: I1, at: replica.at, via: logs.self });
  };
  return { replica, open, start, archived, lacking, disk };
}

async function textOf(pieces: AsyncIterable<LogPiece>): Promise<string> {
  let text = '';
  for await (const { data } of pieces) text += Buffer.from(data).toString();
  return text;
}

describe('the log of a hosted runner', () => {
  it('is followed while it arrives, and archived and removed at its end', async () => {
    const { replica, open, start, archived, lacking } = await setUp();
    const logs = open('a');
    await start(logs);
    const read = textOf(logs.readerWith(NO_OWN).read(KEY, FOLLOW, NEVER));
    await logs.append(KEY, [piece(0, 'one\n'), piece(4, 'two\n')], NOTHING);
    replica.system(ended(1, 1));
    logs.changed(replica.last.events);
    expect(await read).toBe('one\ntwo\n');
    await expect.poll(() => archived).toEqual([[KEY.job, 1]]);
    await logs.sweep();
    expect(existsSync(join(logs.folder, `${KEY.job}-1`))).toBe(true);
    lacking.clear();
    await logs.sweep();
    expect(existsSync(join(logs.folder, `${KEY.job}-1`))).toBe(false);
  });

  it('is closed if its attempt has ended inside a snapshot, and given up if it has moved there', async () => {
    const { replica, open, start, archived } = await setUp();
    const previous = open('a');
    const last = open('b');
    await start(previous);
    await start(last);
    await last.append(KEY, [piece(0, 'one\n')], NOTHING);
    const reads = Promise.allSettled(
      [previous, last].map((logs) => textOf(logs.readerWith(NO_OWN).read(KEY, FOLLOW, NEVER))),
    );
    last.restored();
    await last.append(KEY, [piece(4, 'two\n')], { stdout: 4, stderr: 0 });
    expect(archived).toEqual([]);
    replica.system(ended(1, 1));
    for (const logs of [previous, last]) logs.restored();
    await expect.poll(() => archived).toEqual([[KEY.job, 1]]);
    expect(await reads).toMatchObject([{ reason: { code: 'peerUnreachable' } }, { value: 'one\ntwo\n' }]);
  });

  it('is cut while the disk is nearly full, until the runner sends it again', async () => {
    const { open, start, disk } = await setUp();
    const logs = open('a');
    await start(logs);
    await logs.append(KEY, [piece(0, 'one\n')], NOTHING);
    disk.free = 0;
    expect(await logs.append(KEY, [], { stdout: 4, stderr: 0 })).toBe('stored');
    expect(logs.cuts(KEY).size).toBe(0);
    expect(await logs.append(KEY, [piece(4, 'two\n')], { stdout: 4, stderr: 0 })).toBe('stored');
    disk.free = disk.total;
    expect(await logs.append(KEY, [piece(8, 'three\n')], { stdout: 8, stderr: 0 })).toBe('stored');
    expect(logs.sizes(KEY).stdout).toBe(4);
    expect([...logs.cuts(KEY).keys()]).toEqual(['stdout']);
    await logs.append(KEY, [piece(0, 'one\ntwo\nthree\n')], NOTHING);
    expect(logs.sizes(KEY).stdout).toBe(14);
    expect(logs.cuts(KEY).size).toBe(0);
  });

  it('is truncated at the limit, and reports that', async () => {
    const { open, start } = await setUp(6);
    const logs = open('a');
    await start(logs);
    await logs.append(KEY, [piece(0, 'one\ntw')], NOTHING);
    expect(logs.cuts(KEY).size).toBe(0);
    expect(await logs.append(KEY, [piece(6, 'o\n')], { stdout: 6, stderr: 0 })).toBe('stored');
    expect(await logs.append(KEY, [piece(8, 'three\n')], { stdout: 8, stderr: 0 })).toBe('stored');
    expect(logs.sizes(KEY).stdout).toBe(6);
    expect([...logs.cuts(KEY)]).toEqual([['stdout', 'at 6 bytes']]);
  });

  it('has no duplicates when the runner resends it after a restart of the node', async () => {
    const { open, start } = await setUp();
    const before = open('a');
    await start(before);
    await before.append(KEY, [piece(0, 'one\ntw')], NOTHING);
    const after = open('a');
    await after.append(KEY, [piece(0, 'one\n'), piece(4, 'two\n')], NOTHING);
    expect(await textOf(after.readerWith(NO_OWN).read(KEY, { ...FOLLOW, follow: false }, NEVER))).toBe('one\ntwo\n');
  });

  it('continues for its readers at the member to which the runner has moved', async () => {
    const { replica, open, start } = await setUp();
    const a = open('a');
    const b = open('b');
    await start(a);
    await a.append(KEY, [piece(0, 'one\n')], NOTHING);
    const first = textOf(a.readerWith(NO_OWN).read(KEY, FOLLOW, NEVER));
    const lost = expect(first).rejects.toMatchObject({ code: 'peerUnreachable' });
    await start(b);
    a.changed(replica.last.events);
    await lost;
    const rest = textOf(b.readerWith(NO_OWN).read(KEY, { ...FOLLOW, from: { stdout: 4, stderr: 0 } }, NEVER));
    await b.append(KEY, [piece(0, 'one\n')], NOTHING);
    await b.append(KEY, [piece(4, 'two\n')], { stdout: 4, stderr: 0 });
    replica.system(ended(1, 1));
    b.changed(replica.last.events);
    expect(await rest).toBe('two\n');
    expect(replica.job(1).past[0]).toMatchObject({ via: 'b' });
  });

  it('is missing its beginning when the runner comes back, until it has sent it again', async () => {
    const { replica, open, start } = await setUp();
    const a = open('a');
    const b = open('b');
    await start(a);
    await a.append(KEY, [piece(0, 'one\n')], NOTHING);
    await start(b);
    a.changed(replica.last.events);
    await start(a);
    const after = { stdout: 4, stderr: 0 };
    expect(await a.append(KEY, [piece(4, 'two\n')], after)).toBe('gap');
    expect(await a.append(KEY, [], after)).toBe('gap');
    expect(await a.append(KEY, [piece(0, 'one\n'), piece(4, 'two\n')], NOTHING)).toBe('stored');
    expect(await textOf(a.readerWith(NO_OWN).read(KEY, { ...FOLLOW, follow: false }, NEVER))).toBe('one\ntwo\n');
  });
});
