import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import {
  attemptLayout,
  attemptName,
  runnerLayout,
  runnerRoot,
} from '../../../../node/platform/attempts/attempt-layout.ts';
import { NETWORK_LIMITS } from '../../../../node/platform/libp2p/limits.ts';
import { LogMirror, readGrowth } from '../../../../node/server/logs/log-mirror.ts';
import { createLogReader } from '../../../../node/worker/logs/log-reader.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import type { LogLocationRecord } from '../../../../src/state/tables/records.ts';
import { assign, I1, jobId, R1, started, submit, TestReplica } from '../../../src/builders.ts';
import { tempDataDir } from '../../runner/support.ts';
import { OPEN } from '../../../../node/server/p2p/open-messages.ts';
import { testMember } from '../../../support/test-member.ts';

const SELF = 'self' as NodeId;
const KEY = { job: jobId(1), attempt: 1 };

const open: LogMirror[] = [];
afterEach(() => {
  for (const mirror of open.splice(0)) mirror.stop();
});

/** A job runs on another machine, whose files are real. */
function setUp() {
  const replica = TestReplica.withRunner();
  for (const node of [SELF, R1]) {
    replica.system({ kind: 'announceNode', node, addresses: [], http: null, version: '1' });
  }
  replica.local(submit(1, { spec: { retry: 'never' } }));
  replica.system(assign(1, 1), started(1, 1, I1, Date.now() - 10_000));
  const dataDir = tempDataDir();
  const there = attemptLayout(runnerLayout(runnerRoot(dataDir)).attempts, KEY);
  mkdirSync(there.root, { recursive: true });
  const folder = join(tempDataDir(), 'mirrored');
  const here = attemptLayout(folder, KEY);
  const reader = createLogReader(dataDir);
  const archived: string[] = [];
  const known = { log: null as LogLocationRecord | null, free: 1e12, asked: 0, requestBytes: 0 };
  const create = (): LogMirror => {
    const mirror = new LogMirror(
      testMember({
        self: SELF,
        replica: { state: replica.state },
        network: {
          connected: () => [R1],
          open: (_to, body, signal) => {
            known.requestBytes = body.length;
            const request = OPEN.decode(body);
            if (request.kind !== 'logGrowth') throw new Error('something else was asked');
            return readGrowth(reader, request.logs, request.maxBytes, signal);
          },
        },
      }),
      {
        jobs: { find: async (id) => replica.state.jobs.get(id) ?? replica.job(1), findLog: async () => known.log },
        archiver: { ended: (attempt) => void archived.push(attemptName(attempt)), stop: () => undefined },
        disk: {
          room: async () => {
            known.asked += 1;
            return { free: known.free, total: 1e12 };
          },
        },
      },
      { folder, limits: { copyEveryMs: 10 } },
    );
    open.push(mirror);
    mirror.start();
    return mirror;
  };
  const copied = (): string => (existsSync(here.stdout) ? readFileSync(here.stdout, 'utf8') : '');
  return { replica, there, here, archived, known, create, copied };
}

describe('the log of a job on another machine', () => {
  it('is copied as it grows, and the next process of this node continues', async () => {
    const { there, create, copied } = setUp();
    writeFileSync(there.stdout, 'one ');
    const mirror = create();
    await expect.poll(copied).toBe('one ');
    appendFileSync(there.stdout, 'two ');
    await expect.poll(copied).toBe('one two ');
    mirror.stop();
    create();
    appendFileSync(there.stdout, 'three');
    await expect.poll(copied).toBe('one two three');
  });

  it('is not copied while the free space is reserved for the consensus log', async () => {
    const { there, known, create, copied } = setUp();
    writeFileSync(there.stdout, 'one');
    const nextRounds = async (count: number): Promise<void> => {
      const asked = known.asked;
      await expect.poll(() => known.asked).toBeGreaterThanOrEqual(asked + count);
    };
    create();
    await expect.poll(copied).toBe('one');
    known.free = 1e6;
    // A round that has begun with enough room may still copy.
    await nextRounds(1);
    appendFileSync(there.stdout, ' two');
    await nextRounds(2);
    expect(copied()).toBe('one');
    known.free = 1e12;
    await expect.poll(copied).toBe('one two');
  });

  it('is copied even if more jobs run there than fit in one request', async () => {
    const { replica, there, known, create, copied } = setUp();
    const numbers = Array.from({ length: 3500 }, (_, n) => n + 2);
    replica.local(...numbers.map((n) => submit(n, { spec: { resources: { cpu: 0 } } })));
    replica.system(...numbers.map((n) => assign(n, 1)));
    replica.system(...numbers.map((n) => started(n, 1, I1, Date.now() - 10_000)));
    expect(replica.state.counts.running).toBe(3501);
    writeFileSync(there.stdout, 'one');
    create();
    await expect.poll(copied).toBe('one');
    expect(known.requestBytes).toBeLessThanOrEqual(NETWORK_LIMITS.openRequestBytes);
  });

  it('is copied from the start when the job truncates it', async () => {
    const { there, create, copied } = setUp();
    writeFileSync(there.stdout, 'a long first line');
    create();
    await expect.poll(copied).toBe('a long first line');
    writeFileSync(there.stdout, 'again');
    await expect.poll(copied).toBe('again');
  });

  it('is archived from the copy when its machine is lost, and then the copy is deleted', async () => {
    const { replica, there, here, archived, known, create, copied } = setUp();
    writeFileSync(there.stdout, 'last words');
    create();
    await expect.poll(copied).toBe('last words');
    expect(archived).toEqual([]);
    replica.system({ kind: 'loseRunner', runner: R1, incarnation: I1 });
    await expect.poll(() => archived[0]).toBe(attemptName(KEY));
    expect(copied()).toBe('last words');
    known.log = { blob: 'sha256:00', at: 0, times: 0, stdout: 10, stderr: 0 };
    await expect.poll(() => existsSync(here.root)).toBe(false);
  });
});
