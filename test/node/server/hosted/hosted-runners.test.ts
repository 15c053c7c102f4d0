import { pino } from 'pino';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { HostedRunners, type HostedRegistration } from '../../../../node/server/hosted/hosted-runners.ts';
import { Leases } from '../../../../node/server/leader/leases.ts';
import type { Incarnation, NodeId, TokenId } from '../../../../src/base/ids.ts';
import { ZERO } from '../../../../src/resources/resources.ts';
import { createToken, ended, ending, I1, jobId, submit, TestReplica } from '../../../src/builders.ts';
import { testMember } from '../../../support/test-member.ts';
import { hostingParts, hostingReplica } from './hosting-replica.ts';

const H1 = 'hosted-1' as NodeId;
const AT = { runner: H1, incarnation: I1 };
const REGISTRATION: HostedRegistration = {
  ...AT,
  total: ZERO,
  labels: { executor: 'fleet' },
  hosted: { name: 'one', token: 't' as TokenId, maxJobs: 2, resources: 'uncounted', silenceMs: 60_000 },
};
const ASKS = { spec: { constraints: ['executor == fleet'] } };
const NEVER = new AbortController().signal;
const LONG_MS = 60_000;

/** Two nodes of a cluster, the first of which leads. */
async function setUp(silenceMs = REGISTRATION.hosted.silenceMs) {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 2 });
  replica.local(createToken('t', ['jobs:read']));
  const renewed: unknown[] = [];
  const network = { isCut: false };
  const parts = hostingParts();
  const makeNode = (self: string) =>
    new HostedRunners(
      testMember({ self: self as NodeId, replica: hostingReplica(() => replica), now: () => replica.at }),
      {
        renewals: {
          renew: async (renewal) => {
            if (network.isCut) return 'unreachable';
            renewed.push(renewal);
            return 'renewed';
          },
        },
        ...parts,
      },
    );
  const nodes = [makeNode('node'), makeNode('other')] as const;
  const submitted = (n: number): void => {
    replica.local(submit(n, ASKS));
    for (const node of nodes) node.changed(replica.last.events);
  };
  await nodes[0].register({ ...REGISTRATION, hosted: { ...REGISTRATION.hosted, silenceMs } });
  return { replica, nodes, renewed, submitted, network, parts };
}

describe('a node with hosted runners', () => {
  it('assigns a job to a runner, whose start and end another node may receive', async () => {
    const { replica, nodes, submitted } = await setUp();
    submitted(1);
    const job = await nodes[0].nextJob(REGISTRATION, 0, NEVER);
    expect(job).toMatchObject({ id: jobId(1), state: 'assigned', current: { attempt: 1, runner: H1 } });
    const attempt = { job: jobId(1), attempt: 1, incarnation: I1 };
    await nodes[1].started(attempt);
    await nodes[1].ended(attempt, ending({ outcome: 'failed', exitCode: 3 }));
    await expect(nodes[0].ended(attempt, ending())).rejects.toMatchObject({ code: 'alreadyFinal' });
    expect(replica.job(1)).toMatchObject({ state: 'failed', past: [{ exitCode: 3, startedAt: replica.at }] });
  });

  it('reports at the end of a job which outputs were truncated, and why', async () => {
    const { replica, nodes, submitted, parts } = await setUp();
    submitted(1);
    await nodes[0].nextJob(REGISTRATION, 0, NEVER);
    parts.logs.cuts = () => new Map([['stdout', 'at 9 bytes']]);
    await nodes[0].ended({ job: jobId(1), attempt: 1, incarnation: I1 }, ending({ reason: 'it ended' }));
    const [end] = replica.job(1).past;
    expect(end).toMatchObject({ cut: ['stdout'], reason: 'it ended; stdout cut at 9 bytes' });
    expect(end).not.toHaveProperty('silent');
  });

  it('writes nothing to the log when there is no job for a runner', async () => {
    const { replica, nodes } = await setUp();
    const { index } = replica;
    await nodes[1].register(REGISTRATION);
    expect(await nodes[1].nextJob(REGISTRATION, 0, NEVER)).toBeNull();
    expect(replica.index).toEqual(index);
    await nodes[1].register({ ...REGISTRATION, labels: { executor: 'fleet', os: 'linux' } });
    expect(replica.state.runners.get(H1)?.labels).toEqual({ executor: 'fleet', os: 'linux' });
  });

  it('lets runners wait for a job, and gives each job to one of them', async () => {
    const { nodes, submitted } = await setUp();
    const waiting = [nodes[0].nextJob(REGISTRATION, LONG_MS, NEVER), nodes[1].nextJob(REGISTRATION, LONG_MS, NEVER)];
    submitted(1);
    submitted(2);
    const jobs = await Promise.all(waiting);
    expect(new Set(jobs.map((job) => job?.id))).toEqual(new Set([jobId(1), jobId(2)]));
  });

  it('searches once for all runners with the same labels until something changes', async () => {
    const { replica, nodes, submitted } = await setUp();
    const [node] = nodes;
    const ids = ['hosted-2', 'hosted-3'] as NodeId[];
    for (const runner of ids) await node.register({ ...REGISTRATION, runner });
    const search = vi.spyOn(replica.state.queue, 'mayHaveClass');
    for (const runner of [H1, ...ids]) expect(await node.nextJob({ ...REGISTRATION, runner }, 0, NEVER)).toBeNull();
    expect(search).toHaveBeenCalledTimes(1);
    submitted(1);
    expect(await node.nextJob(REGISTRATION, 0, NEVER)).toMatchObject({ id: jobId(1) });
  });

  it('assigns nothing to a runner that is gone', async () => {
    const { replica, nodes, submitted } = await setUp();
    const client = new AbortController();
    const waiting = nodes[0].nextJob(REGISTRATION, LONG_MS, client.signal);
    client.abort();
    expect(await waiting).toBeNull();
    submitted(1);
    expect(await nodes[0].nextJob({ ...REGISTRATION, incarnation: 'old' as Incarnation }, 0, NEVER)).toBeNull();
    expect(replica.job(1).state).toBe('queued');
  });

  it.each([
    { kind: 'revokeToken', id: 't' as TokenId },
    { kind: 'rotateToken', id: 't' as TokenId, newId: 'u' as TokenId, hash: 'h' },
  ] as const)('gives no job to a request that was waiting before $kind', async (command) => {
    const { replica, nodes, submitted } = await setUp();
    replica.system({ kind: 'raiseLevel', level: 3 });
    const waiting = nodes[0].nextJob(REGISTRATION, LONG_MS, NEVER);
    replica.local(command);
    submitted(1);
    expect(await waiting).toBeNull();
    expect(replica.job(1).state).toBe('queued');
  });

  it('refuses reports about a job that the runner does not hold', async () => {
    const { replica, nodes, submitted } = await setUp();
    submitted(1);
    const attempt = { job: jobId(1), attempt: 1, incarnation: I1 };
    await expect(nodes[0].started(attempt)).rejects.toMatchObject({ code: 'staleAttempt' });
    await expect(nodes[0].ended(attempt, ending())).rejects.toMatchObject({ code: 'staleAttempt' });
    expect(replica.job(1).state).toBe('queued');
  });

  it('queues the jobs of a runner that leaves', async () => {
    const { replica, nodes, submitted } = await setUp();
    submitted(1);
    await nodes[0].nextJob(REGISTRATION, 0, NEVER);
    await nodes[1].leave(AT);
    await nodes[0].leave(AT);
    expect(replica.job(1).state).toBe('queued');
    expect(replica.state.runners.size).toBe(0);
  });

  it('renews leases at the leader, once for many requests', async () => {
    const { nodes, renewed } = await setUp();
    expect(renewed).toEqual([{ ...AT, jobs: [] }]);
    for (let request = 0; request < 5; request += 1) for (const node of nodes) node.heard(AT, [jobId(1)]);
    expect(renewed.slice(1)).toEqual([
      { ...AT, jobs: [jobId(1)] },
      { ...AT, jobs: [jobId(1)] },
    ]);
  });
});

describe('the leases of hosted runners', () => {
  const SILENCE_MS = 400;
  beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }));
  afterEach(() => void vi.useRealTimers());

  /** The leader, whose reviews come in time. */
  async function lead() {
    const { replica, nodes, submitted } = await setUp(SILENCE_MS);
    const leases = new Leases(
      hostingReplica(() => replica),
      pino({ level: 'silent' }),
      { lostAfterMs: 10 },
    );
    const pass = async (ms: number): Promise<void> => {
      vi.advanceTimersByTime(ms);
      await leases.review();
      leases.changed(replica.last.events);
    };
    leases.start();
    await pass(0);
    submitted(1);
    await nodes[0].nextJob(REGISTRATION, 0, NEVER);
    await pass(0);
    const renew = (...jobs: number[]): void => {
      expect(leases.renew(H1, I1, jobs.map(jobId))).toBe('renewed');
    };
    return { replica, nodes, pass, renew };
  }

  it('end at a node that cannot renew them, before the others run the job again', async () => {
    const { nodes, network } = await setUp(SILENCE_MS);
    const [, other] = nodes;
    const hear = async (times: number): Promise<boolean> => {
      for (let n = 0; n < times; n += 1) {
        vi.advanceTimersByTime(SILENCE_MS / 10);
        other.heard(AT, [jobId(1)]);
        await new Promise(setImmediate);
      }
      return other.isEnding(jobId(1));
    };
    expect(await hear(20)).toBe(false);
    network.isCut = true;
    expect(await hear(6)).toBe(false);
    expect(await hear(3)).toBe(true);
    network.isCut = false;
    expect(await hear(1)).toBe(false);
    network.isCut = true;
    vi.advanceTimersByTime(2 * SILENCE_MS);
    expect(await hear(1)).toBe(false);
  });

  it('end when no node has heard from the runner for its registered timeout', async () => {
    const { replica, pass } = await lead();
    await pass(SILENCE_MS);
    expect(replica.state.runners.get(H1)?.state).toBe('ready');
    await pass(1);
    expect(replica.state.runners.get(H1)?.state).toBe('lost');
    expect(replica.job(1).state).toBe('queued');
  });

  it('end for a job that the runner never started, which does not count as lost', async () => {
    const { replica, pass, renew } = await lead();
    await pass(SILENCE_MS);
    renew();
    await pass(1);
    expect(replica.state.runners.get(H1)?.state).toBe('ready');
    expect(replica.job(1)).toMatchObject({
      state: 'queued',
      past: [{ outcome: 'lost', causedBy: 'preparation', startedAt: null, reason: 'its runner did not start it' }],
    });
  });

  it('end for a job that the runner has forgotten, and last while it reports on the job', async () => {
    const { replica, nodes, pass, renew } = await lead();
    await nodes[0].started({ job: jobId(1), attempt: 1, incarnation: I1 });
    for (let n = 0; n < 3; n += 1) {
      await pass(SILENCE_MS);
      renew(1);
    }
    expect(replica.job(1).state).toBe('running');
    await pass(SILENCE_MS);
    renew();
    await pass(1);
    expect(replica.job(1)).toMatchObject({ state: 'queued', past: [{ outcome: 'lost' }] });
    expect(replica.system(ended(1, 1))).toMatchObject([{ ok: false, code: 'staleAttempt' }]);
  });
});
