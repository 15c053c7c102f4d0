import { appendFileSync, existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { pino } from 'pino';
import { describe, expect, it, onTestFinished } from 'vitest';
import { attemptLayout, runnerLayout, runnerRoot } from '../../../../node/platform/attempts/attempt-layout.ts';
import { answerOpen } from '../../../../node/server/answer-peers.ts';
import { PushedLogs } from '../../../../node/server/logs/pushed-logs.ts';
import { AttemptReports, proposeDirectly } from '../../../../node/server/replica/attempt-reports.ts';
import type { Replica } from '../../../../node/server/replica/replica.ts';
import { JobWatch } from '../../../../node/server/service/jobs/job-watch.ts';
import {
  type JobLogQuery,
  LogService,
  type LogServiceDependencies,
} from '../../../../node/server/service/logs/log-service.ts';
import { WorkerLogs } from '../../../../node/server/workers/worker-logs.ts';
import type { EndedEvent } from '../../../../node/worker/control/control.ts';
import { createLogReader } from '../../../../node/worker/logs/log-reader.ts';
import { LogSender } from '../../../../node/worker/logs/log-sender.ts';
import type { Connection } from '../../../../node/worker/protocol/connection.ts';
import { appendLogs, LOG_CALL_LIMITS, type SentLog } from '../../../../node/worker/protocol/streams.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import type { AttemptEnd, LiveJob } from '../../../../src/jobs/job.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { isLive } from '../../../../src/state/tables/state.ts';
import {
  assign,
  assignSuccessor,
  ending,
  I1,
  jobId,
  R1,
  register,
  START,
  started,
  submit,
  TestReplica,
} from '../../../src/builders.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';
import { testMember } from '../../../support/test-member.ts';

const WORKER = 'w-1' as NodeId;
const KEY = { job: jobId(1), attempt: 1 };
const FOLLOW: JobLogQuery = { stream: 'both', follow: true, tail: null, attempt: null };
const NOTHING = { stdout: 0, stderr: 0 };
const logger = pino({ level: 'silent' });

/** Members that share one state, and a worker that has job 1. Job 2 runs elsewhere. */
async function setUp({ logBytes = 2 ** 30 } = {}) {
  const { path, remove } = await makeTempFolder('worker-logs');
  const replica = TestReplica.withRunner();
  replica.system({ kind: 'raiseLevel', level: 2 }, { kind: 'raiseLevel', level: 3 }, register(WORKER, I1));
  replica.local(submit(1), submit(2));
  replica.system(assign(1, 1, WORKER), assign(2, 1, R1), started(2, 1));
  const watch = new JobWatch();
  const members = new Map<string, ReturnType<typeof addMember>>();
  const commit = (...commands: readonly Command[]) => {
    const results = replica.system(...commands);
    watch.changed(replica.last.events);
    for (const { logs } of members.values()) logs.changed(replica.last.events);
    return results;
  };

  const propose: Replica['propose'] = async (_by, commands) => commit(...commands);

  function addMember(self: string) {
    const disk = { free: 2 ** 40, total: 2 ** 40 };
    const archived: unknown[] = [];
    const logs = new PushedLogs(
      testMember({ self: self as NodeId, replica: { state: replica.state } }),
      {
        archiver: { start() {}, stop() {}, ended: ({ job }) => archived.push(job) },
        lacksLog: async () => true,
        findJob: async () => null,
      },
      { root: join(path, self, 'hosted'), roomNow: () => disk, logBytes },
    );
    const workerLogs = new WorkerLogs(
      testMember({ replica: { state: replica.state, propose }, logger, now: Date.now }),
      logs,
    );
    const session = { id: WORKER };
    const calls: SentLog[][] = [];
    const append = (sent: SentLog[]) => workerLogs.append(session, appendLogs.request.parse(sent));
    const call = (_call: unknown, sent: SentLog[]) => (calls.push(sent), append(sent));
    const reader = logs.readerWith(createLogReader(join(path, self)));
    return {
      logs,
      disk,
      archived,
      workerLogs,
      calls,
      append,
      reader,
      connection: { call } as Pick<Connection, 'call'>,
    };
  }

  const link = { current: null as Pick<Connection, 'call'> | null };
  let member: ReturnType<typeof addMember>;
  /** A member of the same name is restarted. */
  const connect = (name: string) => {
    members.set(name, (member = addMember(name)));
    link.current = member.connection;
    return member;
  };
  const dataDir = join(path, 'worker');
  const layout = attemptLayout(runnerLayout(runnerRoot(dataDir)).attempts, KEY);
  mkdirSync(layout.root, { recursive: true });
  const list = () => [replica.job(1)].filter(isLive);
  const sender = new LogSender(
    { link, assignments: { list }, reader: createLogReader(dataDir), logger },
    { everyMs: 5 },
  );
  sender.start();
  const attempts = new AttemptReports({ replica, propose: proposeDirectly({ propose }) });
  const report = async (ends: readonly EndedEvent[]) =>
    attempts.ended(ends.map((end) => member.workerLogs.complete(replica.job(1) as LiveJob, end)));
  const eventOf = (end: Partial<AttemptEnd> = {}): EndedEvent => {
    return { kind: 'ended', ...KEY, incarnation: I1, startedAt: START, endedAt: START, end: ending(end) };
  };

  const stopped = new AbortController();
  const find = async () => replica.job(1);
  const service = new LogService(
    testMember({
      self: 'reader' as NodeId,
      replica: { barrier: async () => undefined },
      network: {
        async *open(to: string, body: Uint8Array, signal: AbortSignal) {
          const reader = members.get(to)?.reader;
          if (reader === undefined) throw new Fault('peerUnreachable', 'it is down');
          yield* answerOpen({ replica: {} as Replica, reader }, body, signal);
        },
      },
    }),
    {
      jobs: { get: find, find, findLog: async () => null },
      watch,
    } as unknown as LogServiceDependencies,
  );
  const read = async (query: Partial<JobLogQuery> = {}) => {
    const got = { stdout: '', stderr: '' };
    const events = await service.read(KEY.job, { ...FOLLOW, ...query }, stopped.signal);
    const done = (async () => {
      for await (const { stream, data } of events) got[stream] += Buffer.from(data).toString();
      return got;
    })();
    return { got, done };
  };
  onTestFinished(async () => {
    sender.stop();
    stopped.abort();
    await remove();
  });
  return {
    replica,
    members,
    link,
    commit,
    connect,
    read,
    eventOf,
    write: (text: string, stream: 'stdout' | 'stderr' = 'stdout') => appendFileSync(layout[stream], text),
    end: (end?: Partial<AttemptEnd>) => sender.reportAfterLogs([eventOf(end)], report),
    via: () => (replica.job(1) as LiveJob).current.via,
  };
}

describe('the log of a job on a worker', () => {
  it('costs no call, file or command without output', async () => {
    const { replica, commit, connect, read, end } = await setUp();
    const { calls, logs } = connect('a');
    commit(started(1, 1));
    expect(await (await read({ follow: false })).done).toEqual({ stdout: '', stderr: '' });
    const { done } = await read();
    const { index } = replica;
    await end();
    expect(await done).toEqual({ stdout: '', stderr: '' });
    expect(calls).toEqual([]);
    expect(existsSync(logs.folder)).toBe(false);
    expect(replica.index).toEqual(index + 1);
    expect(replica.job(1).past).toMatchObject([{ silent: true }]);
  });

  it('is whole when the end of a short job is committed, in the same entry', async () => {
    const { replica, connect, read, write, end } = await setUp();
    const { archived } = connect('a');
    write('out');
    write('err', 'stderr');
    const { index } = replica;
    await end();
    expect(replica.index).toBe(index + 1);
    expect(replica.job(1).past).toMatchObject([{ via: 'a', logBytes: 6 }]);
    expect(await (await read({ follow: false })).done).toEqual({ stdout: 'out', stderr: 'err' });
    await expect.poll(() => archived).toEqual([KEY.job]);
  });

  it('shows all later output to a reader that follows the last lines of an empty log', async () => {
    const { commit, connect, read, write, end } = await setUp();
    connect('a');
    commit(started(1, 1));
    const { done } = await read({ tail: 1 });
    write('1\n2\n3\n');
    await end();
    expect((await done).stdout).toBe('1\n2\n3\n');
  });

  it('continues without gaps or repeats when the worker moves, also with its end', async () => {
    const { commit, connect, read, write, end, via, link } = await setUp();
    const first = connect('a');
    commit(started(1, 1));
    const { got, done } = await read();
    const long = Array.from({ length: 200_000 }, (_, line) => `${line}\n`).join('');
    write(long);
    await expect.poll(() => got.stdout.length).toBe(long.length);
    const second = connect('b');
    write('two', 'stderr');
    await expect.poll(() => got.stderr).toBe('two');
    expect(via()).toBe('b');
    const sizes = second.calls.map((logs) => logs[0]?.pieces.reduce((sum, { data }) => sum + data.length, 0) ?? 0);
    expect(Math.max(...sizes)).toBeLessThan(LOG_CALL_LIMITS.bytes + 64 * 1024);
    await expect.poll(() => readdirSync(first.logs.folder)).toEqual([]);
    link.current = null;
    write('three');
    const reported = end();
    connect('c');
    await reported;
    expect(await done).toEqual({ stdout: `${long}three`, stderr: 'two' });
  });

  it('stays at its member until the next one has as much', async () => {
    const { commit, connect, write, via, link } = await setUp();
    connect('a');
    commit(started(1, 1));
    write('12345');
    await expect.poll(via).toBe('a');
    const { append } = connect('b');
    link.current = null;
    const part = (from: number, text: string): SentLog[] => {
      const pieces = [{ stream: 'stdout' as const, ageMs: 0, data: Buffer.from(text) }];
      return [{ ...KEY, from: { stdout: from, stderr: 0 }, pieces, readableAt: { stdout: 5, stderr: 0 } }];
    };
    await append(part(0, '123'));
    expect(via()).toBe('a');
    await append(part(3, '45'));
    expect(via()).toBe('b');
  });

  it('ends for readers and is archived when the worker is lost after a restart of its member', async () => {
    const { commit, connect, read, write, via, link, eventOf } = await setUp();
    connect('a');
    commit(started(1, 1));
    write('so far');
    await expect.poll(via).toBe('a');
    const { archived } = connect('a');
    link.current = null;
    const { done } = await read({ attempt: 1 });
    commit(eventOf({ outcome: 'lost', exitCode: null }));
    expect((await done).stdout).toBe('so far');
    await expect.poll(() => archived).toEqual([KEY.job]);
  });

  it.each([
    ['at 4 bytes', { logBytes: 4, free: 2 ** 40, kept: '1234' }],
    ['because the disk of its node was nearly full', { logBytes: 100, free: 0, kept: '' }],
  ])('is cut %s, and the end says so', async (why, { logBytes, free, kept }) => {
    const { replica, connect, read, write, end } = await setUp({ logBytes });
    connect('a').disk.free = free;
    write('123456');
    await end();
    expect(replica.job(1).past).toMatchObject([{ outcome: 'succeeded', cut: ['stdout'], reason: `stdout cut ${why}` }]);
    expect((await (await read({ follow: false })).done).stdout).toBe(kept);
  });
});

describe('a member', () => {
  const pieces = [{ stream: 'stdout' as const, ageMs: Number.MAX_SAFE_INTEGER, data: Buffer.from('x') }];

  it('stores nothing for the attempts of others, or after a gap', async () => {
    const { connect } = await setUp();
    const { append, logs } = connect('a');
    const others = [
      { job: jobId(2), attempt: 1 },
      { ...KEY, attempt: 2 },
      { job: jobId(3), attempt: 1 },
    ];
    const receipts = await append(others.map((key) => ({ ...key, from: NOTHING, pieces, readableAt: NOTHING })));
    expect(receipts).toEqual(others.map(() => ({ kind: 'stale' })));
    expect(existsSync(logs.folder)).toBe(false);
    const afterGap = await append([{ ...KEY, from: { stdout: 1, stderr: 0 }, pieces }]);
    expect(afterGap).toEqual([{ kind: 'held', sizes: NOTHING, full: [] }]);
  });

  it('keeps nothing of a job that is handed back, whose attempt another worker will have', async () => {
    const { replica, commit, connect } = await setUp();
    const { append, logs } = connect('a');
    const key = { job: jobId(3), attempt: 1 };
    replica.local(submit(3));
    commit(assignSuccessor(3, 1, 1, WORKER));
    expect(await append([{ ...key, from: NOTHING, pieces }])).toMatchObject([{ sizes: { stdout: 1 } }]);
    expect(commit({ kind: 'handBack', job: key.job, index: replica.job(3).index })).toMatchObject([{ ok: true }]);
    await logs.begin(key);
    expect(logs.sizes(key)).toEqual(NOTHING);
  });

  it('handles one call of a worker at a time, of limited size', async () => {
    const { connect } = await setUp();
    const { append } = connect('a');
    const log = { ...KEY, from: NOTHING, pieces };
    const first = append([log]);
    await expect(append([log])).rejects.toMatchObject({ code: 'overloaded' });
    expect(await first).toMatchObject([{ sizes: { stdout: 1 } }]);
    const many = { ...log, pieces: Array.from({ length: LOG_CALL_LIMITS.pieces }, () => pieces).flat() };
    expect(appendLogs.request.safeParse([many, log]).success).toBe(false);
  });

  it('accepts no end whose log it lacks', async () => {
    const { replica, connect, eventOf } = await setUp();
    const complete = () => connect('a').workerLogs.complete(replica.job(1) as LiveJob, eventOf({ logBytes: 1 }));
    expect(complete).toThrow('does not have the whole log');
  });
});
