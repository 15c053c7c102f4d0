import type { Logger } from 'pino';
import { describe, expect, it, vi } from 'vitest';
import { Leases } from '../../../../node/server/leader/leases.ts';
import { LEADER_LIMITS, LEADER_TIMES } from '../../../../node/server/leader/limits.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { ZERO } from '../../../../src/resources/resources.ts';
import { LOST_PER_COMMAND } from '../../../../src/state/jobs/lost-attempts.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { ClusterState } from '../../../../src/state/tables/state.ts';
import { I1, jobId } from '../../../src/builders.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';

const LOST_AFTER_MS = 15_000;
const MEMBER = 'member' as NodeId;

/** A leader with these runners, whose proposals wait until the test settles them. */
async function lead(count: number, jobsEach = 0) {
  const state = new ClusterState(STATE_LAYERS);
  const ids = Array.from({ length: count }, (_, n) => `w${n}` as NodeId);
  const jobs = new Set(Array.from({ length: jobsEach }, (_, n) => jobId(n)));
  for (const id of ids) {
    const record = { id, incarnation: I1, total: ZERO, labels: {}, state: 'ready', registeredAt: 0 } as const;
    state.runners.set(id, record);
    state.allocations.set(id, { record, jobs } as never);
  }
  const proposals: (readonly Command[])[] = [];
  let commit = Promise.withResolvers<void>();
  const propose = async (_by: unknown, commands: readonly Command[]) => {
    proposals.push(commands);
    await commit.promise;
    for (const command of commands) if (command.kind === 'loseRunner') state.runners.delete(command.runner);
    return [];
  };
  const warn = vi.fn<(fields: object, message: string) => void>();
  let now = 0;
  const logger = { warn } as unknown as Logger;
  const leases = new Leases({ state, propose }, logger, { lostAfterMs: LOST_AFTER_MS }, { now: () => now });
  const pass = async (ms: number): Promise<void> => {
    for (const until = now + ms; now < until; await new Promise(setImmediate)) {
      now += LEADER_TIMES.reviewMs;
      void leases.review();
    }
  };
  const renew = (runners: readonly NodeId[]) =>
    leases.renewAll(
      MEMBER,
      runners.map((runner) => ({ runner, incarnation: I1 })),
    );
  const fail = (): void => {
    commit.reject(new Error('no result arrived in time'));
    commit = Promise.withResolvers();
  };
  leases.start();
  await pass(1);
  return { leases, state, ids, proposals, warn, pass, renew, fail, commit: () => commit.resolve() };
}

describe('a leader with many runners', () => {
  it('reads no record in a review while nothing changes or expires', async () => {
    const { state, ids, pass, renew } = await lead(1_000);
    await pass(LOST_AFTER_MS / 2);
    renew(ids);
    const reads = (['get', 'values', 'keys'] as const).map((name) => vi.spyOn(state.runners, name));
    await pass(LOST_AFTER_MS);
    expect(reads.map(({ mock }) => mock.calls.length)).toEqual([0, 0, 0]);
  });

  it('loses those that disappear together with one log line, and proposes each loss once', async () => {
    const { ids, proposals, warn, pass, renew, commit } = await lead(1_000);
    for (let first = 0; first < 600; first += 150) {
      renew(ids.slice(first, first + 150));
      await pass(LEADER_TIMES.reviewMs);
    }
    for (let n = 0; n < 6; n += 1) {
      renew(ids.slice(600));
      await pass(LOST_AFTER_MS / 3);
    }
    expect(proposals).toHaveLength(1);
    commit();
    await pass(2 * LEADER_TIMES.reviewMs);
    expect(proposals.map(({ length }) => length)).toEqual([LEADER_LIMITS.lossesPerRound, 256, 88]);
    expect(proposals.flat()).toEqual(
      ids.slice(0, 600).map((runner) => ({ kind: 'loseRunner', runner, incarnation: I1 })),
    );
    expect(warn.mock.calls).toEqual([[{ count: 600, runners: ids.slice(0, 10) }, expect.stringMatching(/are lost/)]]);
  });

  it('does not wait without end for further losses', async () => {
    const { ids, proposals, pass, renew } = await lead(30);
    for (let n = 0; n < ids.length; n += 1) {
      renew(ids.slice(n));
      await pass(LEADER_TIMES.reviewMs);
    }
    await pass(LEADER_TIMES.lossGatherMs);
    expect(proposals).toHaveLength(1);
  });

  it('limits the attempts that one proposal loses', async () => {
    const { proposals, pass, commit } = await lead(5, LOST_PER_COMMAND / 2);
    commit();
    await pass(LOST_AFTER_MS + 1);
    expect(proposals.map(({ length }) => length)).toEqual([2, 2, 1]);
  });

  it('renews no lease whose loss may still be committed', async () => {
    const { ids, proposals, pass, renew, fail, commit } = await lead(1);
    await pass(LOST_AFTER_MS + 1);
    expect(renew(ids)).toEqual(['notLeader']);
    fail();
    await pass(2 * LEADER_TIMES.reviewMs);
    expect(renew(ids)).toEqual(['notLeader']);
    expect(proposals.length).toBe(2);
    commit();
    await pass(1);
    expect(renew(ids)).toEqual(['unknown']);
  });
});
