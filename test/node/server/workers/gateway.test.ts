import { pino } from 'pino';
import { Registry } from 'prom-client';
import { describe, expect, it, onTestFinished } from 'vitest';
import { VERSION } from '../../../../node/platform/version.ts';
import { JobTokens } from '../../../../node/server/identity/job-tokens.ts';
import { WorkerCredentials } from '../../../../node/server/identity/worker-credentials.ts';
import type { PushedLogs } from '../../../../node/server/logs/pushed-logs.ts';
import { QuorumLost } from '../../../../node/server/replica/quorum-contact.ts';
import { Gateway } from '../../../../node/server/workers/gateway.ts';
import { Connection } from '../../../../node/worker/protocol/connection.ts';
import * as core from '../../../../node/worker/protocol/core.ts';
import { SessionHandlers } from '../../../../node/worker/protocol/handlers.ts';
import { type Principal, SYSTEM } from '../../../../src/access/auth.ts';
import { makeWorkerCredential } from '../../../../src/access/worker-credential.ts';
import type { Incarnation, NodeId, TokenId } from '../../../../src/base/ids.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import {
  amounts,
  assign,
  assignSuccessor,
  cancel,
  createToken,
  ended,
  ending,
  I1,
  jobId,
  LOCAL,
  START,
  submit,
  TestReplica,
} from '../../../src/builders.ts';
import { testMember } from '../../../support/test-member.ts';
import { socketPair } from '../../worker/protocol/socket-pair.ts';
import { WorkerLogs } from '../../../../node/server/workers/worker-logs.ts';
import { appendLogs } from '../../../../node/worker/protocol/streams.ts';
import { parseDuration } from '../../../../src/base/units.ts';

const POOL = 'pool' as TokenId;
const HOUR_MS = 3_600_000;
const HELLO = { protocol: 1, version: VERSION, index: 0, now: START };
const OFFER = { incarnation: I1, total: amounts(), labels: {}, ended: [] };
const EMPTY_LOGS: Pick<PushedLogs, 'self' | 'append' | 'sizes' | 'cuts'> = {
  self: 'member' as NodeId,
  append: async () => 'stored',
  sizes: () => ({ stdout: 0, stderr: 0 }),
  cuts: () => new Map(),
};
const logger = pino({ level: 'silent' });

function setUp(timing = { leaseMs: 10_000, lostAfterMs: 15_000 }) {
  const cluster = TestReplica.founded();
  cluster.system({ kind: 'raiseLevel', level: 2 }, { kind: 'raiseLevel', level: 3 });
  cluster.local({ ...createToken(POOL, []), workers: { pool: 'linux' } } as Command);
  const propose = (principal: Principal, commands: readonly Command[]) => {
    const results = cluster.propose(principal, commands);
    gateway.changed(cluster.last.events);
    return results;
  };
  const replica = {
    state: cluster.state,
    get applier() {
      return { applied: cluster.index };
    },
    barrier: async () => {},
    propose: async (principal: Principal, commands: readonly Command[]) => propose(principal, commands),
  };
  const quorum = { loss: (): QuorumLost | null => null };
  const registry = new Registry();
  const jobTokens = new JobTokens({ clusterKey: new Uint8Array(32), clusterId: 'cluster' });
  const member = testMember({ self: 'member' as NodeId, replica, registry, logger, now: () => cluster.at });
  const gateway: Gateway = new Gateway(
    member,
    {
      jobTokens,
      credentials: new WorkerCredentials(replica, { parse: () => null }),
      places: { admit: async () => {} },
      quorum,
      logs: new WorkerLogs(member, EMPTY_LOGS),
      ends: { withLogs: async (commands) => commands },
      checkOutputs: (_job, _outputs, seal) => seal === 'valid',
      renewals: { renew: async () => 'renewed' },
      sealer: { open: (_, sealed) => `opened ${sealed}` },
    },
    timing,
  );
  onTestFinished(() => gateway.stop());

  async function connect(n: number) {
    const { id, hash, token } = makeWorkerCredential(new Uint8Array(32).fill(n));
    propose(SYSTEM, [{ kind: 'admitWorker', token: POOL, hash, name: `worker ${n}` }]);
    const sockets = await socketPair();
    const updates: core.AssignmentUpdate[] = [];
    const handlers = new SessionHandlers<null>();
    handlers.onNotification(core.assignments, (update) => void updates.push(update));
    const connection = new Connection({ socket: sockets.worker, handlers, peer: null }, { side: 'worker' });
    await gateway.accept(token, async () => sockets.member);
    /** The changes since the last call. */
    const changes = async () => {
      await connection.call(core.catchUp, {});
      return updates.splice(0).flatMap((update) => update.changes);
    };
    return { id, token, connection, updates, changes };
  }

  async function join(n: number, now = START) {
    const worker = await connect(n);
    await worker.connection.call(core.hello, { ...HELLO, now });
    expect(await worker.connection.call(core.register, OFFER)).toEqual({ ok: true });
    return worker;
  }

  const place = (n: number, worker: NodeId, spec = {}): void => {
    expect([...propose(LOCAL, [submit(n, { spec })]), ...propose(SYSTEM, [assign(n, 1, worker)])]).toMatchObject([
      { ok: true },
      { ok: true },
    ]);
  };
  return { cluster, quorum, replica, gateway, registry, jobTokens, propose, connect, join, place };
}

function endOf(n: number, { incarnation = I1, at = START, end = ending() } = {}) {
  return {
    ends: [{ job: jobId(n), attempt: 1, incarnation, startedAt: at, endedAt: at, end }],
    ahead: 'none',
  } as const;
}

describe('the gateway', () => {
  it('ends the sessions with a temporary error when its member has lost the quorum', async () => {
    const { quorum, join } = setUp();
    const { connection } = await join(1);
    quorum.loss = () => new QuorumLost(5000);
    expect(await connection.closed).toMatchObject({ code: 'noLeader', retryable: true });
  });

  it('labels a worker of an earlier version, and makes it register again if its record lacks the label', async () => {
    const { cluster, propose, connect, join } = setUp();
    const { id, connection } = await connect(1);
    propose(SYSTEM, [{ kind: 'registerWorker', runner: id, incarnation: I1, total: amounts(), labels: {} }]);
    await connection.call(core.hello, { ...HELLO, version: '0.4.0' });
    expect(await connection.call(core.renew, { incarnation: I1 })).toBe('unknown');
    await connection.call(core.register, OFFER);
    expect(cluster.state.runners.get(id)?.labels).toMatchObject({ 'quorate.level': '4' });
    expect(await connection.call(core.renew, { incarnation: I1 })).toBe('renewed');

    const current = await join(2);
    expect(cluster.state.runners.get(current.id)?.labels).toEqual({ pool: 'linux', 'runner.id': current.id });
    expect(await current.connection.call(core.renew, { incarnation: I1 })).toBe('renewed');
  });

  it('fails an attempt whose outputs have no valid seal', async () => {
    const { join, place } = setUp();
    const { id, connection, changes } = await join(1);
    const outputs = { rootDigest: `sha256:${'a'.repeat(64)}`, entries: 1, bytes: 1 };
    for (const [n, seal] of ['valid', 'forged'].entries()) {
      place(n, id);
      const { ends, ahead } = endOf(n, { end: { ...ending(), outputs } });
      await connection.call(core.ended, { ends: [{ ...ends[0], seal }], ahead });
    }
    const ends = (await changes()).flatMap(({ kind, job }) => (kind === 'gone' ? job.past : []));
    expect(ends.map((end) => [end.outcome, end.outputs])).toEqual([
      ['succeeded', outputs],
      ['failed', undefined],
    ]);
  });

  it('sends a job, its token and its own secrets only to its worker, and then its changes in order', async () => {
    const { join, place, propose, jobTokens } = setUp();
    const first = await join(1);
    const second = await join(2);
    for (const name of ['KEY', 'OTHER'])
      propose(LOCAL, [{ kind: 'setSecret', project: 'default', name, sealed: name }]);
    place(1, first.id, { secrets: ['KEY'] });
    const [assigned] = await first.changes();
    expect(assigned).toMatchObject({ token: jobTokens.format({ id: jobId(1), attempt: 1, worker: first.id }) });
    expect(assigned).toHaveProperty('secrets', { KEY: { kind: 'ready', value: 'opened KEY' } });
    propose(LOCAL, [cancel(1)]);
    await first.connection.call(core.ended, endOf(1, { end: ending({ outcome: 'cancelled' }) }));
    expect(first.updates.flatMap(({ changes }) => changes)).toMatchObject([
      { kind: 'assigned', job: { cancel: { by: 'local' } } },
      { kind: 'gone', job: { state: 'cancelled' } },
    ]);
    expect(await second.changes()).toEqual([]);
  });

  it('assigns the next job in the entry that ends one', async () => {
    const { join, place, propose, cluster } = setUp();
    const { id, connection } = await join(1);
    place(1, id);
    propose(LOCAL, [submit(2)]);
    expect(await connection.call(core.ended, endOf(1))).toEqual([{ ok: true }]);
    expect(cluster.job(2)).toMatchObject({ current: { runner: id }, index: cluster.job(1).index });
  });

  it('replaces an older session, and sends the whole assignments after a connect and after a snapshot', async () => {
    const { join, connect, place, gateway, cluster } = setUp();
    const older = await join(1);
    place(1, older.id);
    const newer = await connect(1);
    expect(await older.connection.closed).toMatchObject({ code: 'conflict' });
    await newer.connection.call(core.hello, HELLO);
    gateway.restored();
    await newer.connection.call(core.catchUp, {});
    const whole = { scope: 'whole', index: cluster.index, changes: [{ job: { id: jobId(1) } }] };
    expect(newer.updates).toMatchObject([whole, whole]);
  });

  it('writes nothing for reports on the jobs of another worker, also with its incarnation', async () => {
    const { join, place, propose, cluster, registry } = setUp();
    const owner = await join(1);
    const liar = await join(2);
    place(1, owner.id);
    propose(LOCAL, [submit(2)]);
    propose(SYSTEM, [assignSuccessor(2, 1, 1, owner.id)]);
    const { index } = cluster;
    const start = { job: jobId(1), attempt: 1, incarnation: I1, at: START };
    const stale = [{ ok: false, code: 'staleAttempt' }];
    expect(await liar.connection.call(core.started, [start])).toMatchObject(stale);
    expect(await liar.connection.call(core.ended, endOf(1))).toMatchObject(stale);
    expect(await owner.connection.call(core.ended, endOf(1, { incarnation: 'x' as Incarnation }))).toMatchObject(stale);
    await liar.connection.call(core.handBack, [{ job: jobId(2), index }]);
    const log = { ...start, from: { stdout: 0, stderr: 0 }, pieces: [] };
    expect(await liar.connection.call(appendLogs, [log])).toEqual([{ kind: 'stale' }]);
    expect(cluster.index).toBe(index);
    expect(await registry.metrics()).toContain('quorate_worker_refusals_total{call="ended",code="staleAttempt"} 2');
    await owner.connection.call(core.handBack, [{ job: jobId(2), index }]);
    expect(cluster.job(2).state).toBe('queued');
  });

  it('does not apply reports to the attempt that another worker has got while they were proposed', async () => {
    const { join, place, propose, cluster, replica } = setUp();
    const first = await join(1);
    const second = await join(2);
    place(1, first.id);
    for (const n of [2, 3]) {
      propose(LOCAL, [submit(n)]);
      propose(SYSTEM, [assignSuccessor(n, 1, 1, first.id)]);
      replica.propose = async (principal, commands) => {
        propose(SYSTEM, [{ kind: 'handBack', job: jobId(n), index: cluster.job(n).index }, assign(n, 1, second.id)]);
        return propose(principal, commands);
      };
      const results = await (n === 2
        ? first.connection.call(core.ended, endOf(n))
        : first.connection.call(core.started, [{ job: jobId(n), attempt: 1, incarnation: I1, at: START }]));
      expect(results).toMatchObject([{ ok: false, code: 'staleAttempt' }]);
      expect(cluster.job(n)).toMatchObject({ state: 'assigned', current: { runner: second.id } });
      propose(SYSTEM, [ended(n, 1)]);
    }
  });

  it('writes a repeated start or stop once, and limits registrations', async () => {
    const { join, place, cluster } = setUp();
    const { id, connection } = await join(1);
    place(1, id);
    const { index } = cluster;
    for (const _ of [1, 2]) {
      await connection.call(core.started, [{ job: jobId(1), attempt: 1, incarnation: I1, at: START }]);
      await connection.call(core.stop, { incarnation: I1 });
    }
    expect(cluster.index).toBe(index + 2);
    const flood = Promise.all(Array.from({ length: 200 }, () => connection.call(core.register, OFFER)));
    await expect(flood).rejects.toMatchObject({ code: 'overloaded' });
  });

  it.each([
    { outcome: 'splendid' },
    { outputs: { rootDigest: 'sha256:x', entries: 1, bytes: 1 } },
    { logBytes: Number.MAX_SAFE_INTEGER },
  ])('refuses an end with %j', async (fields) => {
    const { join, place } = setUp();
    const { id, connection } = await join(1);
    place(1, id);
    const report = endOf(1, { end: Object.assign(ending(), fields) });
    await expect(connection.call(core.ended, report)).rejects.toMatchObject({ code: 'invalidRequest' });
  });

  it.each([
    ['is wrong', START + HOUR_MS, START + HOUR_MS + 20, START + 20],
    ['jumps forward', START, START + HOUR_MS, START + 50],
    ['jumps back', START, 0, START],
  ])('corrects the times of a worker whose clock %s', async (_, atHello, at, expected) => {
    const { join, place, cluster } = setUp();
    const { id, connection } = await join(1, atHello);
    place(1, id);
    cluster.pass(50);
    await connection.call(core.ended, endOf(1, { at }));
    expect(cluster.job(1).past).toMatchObject([{ startedAt: expected, endedAt: expected }]);
  });

  it('needs one hello of a supported version first', async () => {
    const { connection } = await setUp().connect(1);
    await expect(connection.call(core.register, OFFER)).rejects.toMatchObject({ code: 'wrongState' });
    await expect(connection.call(core.hello, { ...HELLO, protocol: 0 })).rejects.toMatchObject({
      code: 'wrongVersion',
    });
    expect(await connection.call(core.hello, { ...HELLO, protocol: 99 })).toMatchObject({ protocol: 1 });
    await expect(connection.call(core.hello, HELLO)).rejects.toMatchObject({ code: 'wrongState' });
  });

  it('queues the jobs of a worker that leaves, and refuses it when it returns', async () => {
    const { join, place, cluster, gateway } = setUp();
    const { id, token, connection } = await join(1);
    place(1, id);
    await connection.call(core.leave, {});
    expect(cluster.job(1).state).toBe('queued');
    expect(await connection.closed).toMatchObject({ code: 'unauthenticated' });
    const upgrade = () => Promise.reject(new Error('it was admitted'));
    await expect(gateway.accept(token, upgrade)).rejects.toMatchObject({ code: 'unauthenticated' });
  });

  it('removes the credential of a worker that leaves without having registered', async () => {
    const { connect, cluster } = setUp();
    const { connection } = await connect(1);
    await connection.call(core.hello, HELLO);
    await connection.call(core.leave, {});
    expect(cluster.state.workerCredentials.size).toBe(0);
    expect(cluster.state.tokens.get(POOL)?.workers?.present).toBe(0);
  });

  it('ends the sessions of a pool whose token is revoked', async () => {
    const { join, propose } = setUp();
    const { connection } = await join(1);
    propose(LOCAL, [{ kind: 'revokeToken', id: POOL }]);
    expect(await connection.closed).toMatchObject({ code: 'unauthenticated' });
  });
});

describe('a worker of a member with a long lease', () => {
  it.each([
    { lease: '30m', lostAfter: '45m', given: '6m40s', lost: '10m' },
    { lease: '10s', lostAfter: '1h', given: '10s', lost: '10m' },
    { lease: '9m', lostAfter: '10m', given: '9m', lost: '10m' },
  ])('registers with a lease of $given if the member has $lease and $lostAfter', async (times) => {
    const { cluster, connect } = setUp({
      leaseMs: parseDuration(times.lease),
      lostAfterMs: parseDuration(times.lostAfter),
    });
    const { id, connection } = await connect(1);
    const { leaseMs } = await connection.call(core.hello, HELLO);
    expect(await connection.call(core.register, { ...OFFER, leaseMs })).toEqual({ ok: true });
    expect(leaseMs).toBe(parseDuration(times.given));
    expect(cluster.state.runners.get(id)?.lostAfterMs).toBe(parseDuration(times.lost));
  });
});

describe('a worker that has its lease from another member', () => {
  it('is refused if its jobs would outlast the longest silence', async () => {
    const { connection } = await setUp().join(1);
    const answer = await connection.call(core.register, { ...OFFER, leaseMs: 600_000 });
    expect(answer).toMatchObject({ ok: false, code: 'tooLarge' });
  });

  it.each([
    [60_000, 65_000],
    [2_000, 15_000],
    [599_000, 600_000],
  ])('with %i ms is lost after %i ms', async (leaseMs, lostAfterMs) => {
    const { cluster, join } = setUp();
    const { id, connection } = await join(1);
    await connection.call(core.register, { ...OFFER, leaseMs });
    expect(cluster.state.runners.get(id)?.lostAfterMs).toBe(lostAfterMs);
  });
});
