import { expect, it, vi } from 'vitest';
import { LEADER_TIMES } from '../../../../node/server/leader/limits.ts';
import { OverdueAttempts } from '../../../../node/server/leader/overdue-attempts.ts';
import { makeWorkerCredential } from '../../../../src/access/worker-credential.ts';
import type { TokenId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { amounts, assign, cancel, createToken, I1, R1, started, submit, TestReplica } from '../../../src/builders.ts';
import { testMember } from '../../../support/test-member.ts';

const POOL = 'pool' as TokenId;
const WORKER = makeWorkerCredential(new Uint8Array(32));
const STEP_MS = LEADER_TIMES.overdueReviewMs;
const HOUR_MS = 3_600_000;

function setUp(spec: object, runner = WORKER.id) {
  const cluster = TestReplica.withRunner();
  const results = [
    ...cluster.system({ kind: 'raiseLevel', level: 2 }, { kind: 'raiseLevel', level: 3 }),
    ...cluster.local({ ...createToken(POOL, []), workers: { pool: 'ci' } } as Command, submit(1, { spec })),
    ...cluster.system(
      { kind: 'admitWorker', token: POOL, hash: WORKER.hash, name: 'worker' },
      { kind: 'registerWorker', runner: WORKER.id, incarnation: I1, total: amounts(), labels: {} },
      assign(1, 1, runner),
    ),
  ];
  expect(results.filter(({ ok }) => !ok)).toEqual([]);
  let now = 0;
  const clock = { now: vi.fn(() => cluster.at) };
  const overdue = new OverdueAttempts(
    testMember({
      replica: { state: cluster.state, propose: async (by, commands) => cluster.propose(by, commands) },
      clock,
      monotonicNow: () => now,
    }),
  );
  overdue.start();
  async function stateAfter(ms: number, stepMs: number = STEP_MS): Promise<string> {
    for (const until = now + ms; now < until;) {
      now += stepMs;
      cluster.pass(stepMs);
      await overdue.review();
    }
    return cluster.job(1).state;
  }
  return { cluster, clock, overdue, stateAfter };
}

it('ends an attempt that a worker holds long after its timeout', async () => {
  const { cluster, stateAfter } = setUp({ timeout: '1h' });
  cluster.system(started(1, 1));
  expect(await stateAfter(HOUR_MS + LIMITS.workerOverdueMs - STEP_MS)).toBe('running');
  expect(await stateAfter(2 * STEP_MS)).toBe('timedOut');
});

it.each(['assigned', 'running'])('ends a cancelled attempt that is %s long after its grace period', async (state) => {
  const { cluster, stateAfter } = setUp({ cancelGracePeriod: '1h' });
  if (state === 'running') cluster.system(started(1, 1));
  cluster.local(cancel(1));
  expect(await stateAfter(HOUR_MS + LIMITS.workerOverdueMs - STEP_MS)).toBe(state);
  expect(await stateAfter(2 * STEP_MS)).toBe('cancelled');
});

it('leaves alone the runners of members, and attempts that may still run', async () => {
  const ofMember = setUp({ timeout: '1s' }, R1);
  const unlimited = setUp({});
  for (const { cluster } of [ofMember, unlimited]) cluster.system(started(1, 1));
  ofMember.cluster.local(cancel(1));
  for (const { stateAfter } of [ofMember, unlimited])
    expect(await stateAfter(2 * LIMITS.workerOverdueMs)).toBe('running');
});

it('gives the full time again as a new leader', async () => {
  const { cluster, overdue, stateAfter } = setUp({});
  cluster.local(cancel(1));
  await stateAfter(STEP_MS);
  overdue.stop();
  await stateAfter(2 * LIMITS.workerOverdueMs);
  overdue.start();
  expect(await stateAfter(LIMITS.workerOverdueMs)).toBe('assigned');
  expect(await stateAfter(STEP_MS)).toBe('cancelled');
});

it('compares deadlines with the clock only once in many reviews', async () => {
  const { clock, stateAfter } = setUp({});
  await stateAfter(STEP_MS, LEADER_TIMES.reviewMs);
  expect(clock.now).toHaveBeenCalledTimes(1);
});
