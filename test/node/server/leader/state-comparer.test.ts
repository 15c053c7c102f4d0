import { pino } from 'pino';
import { Registry } from 'prom-client';
import { describe, expect, it } from 'vitest';
import type { TableDigests } from '../../../../node/server/cluster/state-comparison.ts';
import { StateComparer } from '../../../../node/server/leader/state-comparer.ts';
import type { Replica } from '../../../../node/server/replica/replica.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { ClusterState } from '../../../../src/state/tables/state.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';
import { testMember } from '../../../support/test-member.ts';

const INTERVAL_MS = 600_000;
const SOON_MS = 30_000;

/** The voters `a`, which leads, `b` and `c`; each comparison is at the next index. */
function setUp({ level = 2, voters = 'abc' } = {}) {
  const state = new ClusterState(STATE_LAYERS);
  state.cluster = { clusterId: 'c', auth: 'required', clock: 0, submissions: 0, level };
  const proposed: Command[] = [];
  const reported: [string, number, TableDigests][] = [];
  const answers = new Map<string, string[]>();
  const time = { now: 0 };
  const digests = { index: 0, next: '' };
  const replica = {
    state,
    digests,
    consensus: { configuration: { voters: Array.from(voters), outgoing: [], learners: [], learnersNext: [] } },
    propose: async (_by: unknown, commands: readonly Command[]) => {
      proposed.push(...commands);
      digests.index += 1;
      digests.next = `after ${digests.index}`;
      return [{ ok: true }];
    },
  } as unknown as Replica;
  const members = {
    ask: async (member: NodeId) => {
      const answer = answers.get(member)?.shift() ?? 'right';
      return answer === 'computing' || answer === 'none' ? answer : { job: answer };
    },
    report: async (member: NodeId, index: number, majority: TableDigests) => {
      reported.push([member, index, majority]);
    },
  };
  const logger = pino({ level: 'silent' });
  const registry = new Registry();
  const comparer = new StateComparer(testMember({ replica, logger, registry, monotonicNow: () => time.now }), members, {
    intervalMs: INTERVAL_MS,
    pollMs: 0,
  });
  comparer.start();
  const reviewAfter = async (ms: number): Promise<void> => {
    time.now += ms;
    await comparer.review();
  };
  const results = async () => {
    const [metric] = await registry.getMetricsAsJSON();
    return Object.fromEntries((metric?.values ?? []).map(({ labels, value }) => [labels['result'], value]));
  };
  return { comparer, state, proposed, reported, answers, reviewAfter, results };
}

describe('a leader', () => {
  it('compares the states soon after its election, then at intervals, and continues where it stopped', async () => {
    const { proposed, reported, reviewAfter } = setUp();
    await reviewAfter(SOON_MS - 1);
    expect(proposed).toEqual([]);
    await reviewAfter(1);
    await reviewAfter(INTERVAL_MS - 1);
    expect(proposed).toEqual([{ kind: 'compareState', from: '' }]);
    await reviewAfter(1);
    expect(proposed.slice(1)).toEqual([{ kind: 'compareState', from: 'after 1' }]);
    expect(reported).toEqual([]);
  });

  it('compares only at level 2 or higher, and soon after the cluster has reached it', async () => {
    const { state, proposed, reviewAfter } = setUp({ level: 1 });
    await reviewAfter(2 * INTERVAL_MS);
    state.cluster = { ...state.cluster!, level: 2 };
    await reviewAfter(SOON_MS - 1);
    expect(proposed).toEqual([]);
    await reviewAfter(1);
    expect(proposed).toHaveLength(1);
  });

  it('compares nothing in a cluster of one', async () => {
    const { proposed, reviewAfter } = setUp({ voters: 'a' });
    await reviewAfter(SOON_MS);
    expect(proposed).toEqual([]);
  });

  it('waits for members that still compute their digest, and reports to the one that differs', async () => {
    const { answers, reported, reviewAfter, comparer } = setUp();
    answers.set('b', ['computing', 'computing', 'wrong']);
    await reviewAfter(SOON_MS);
    expect(reported).toEqual([['b', 1, { job: 'right' }]]);
    expect(comparer.difference).toBeNull();
  });

  it('may be in the minority itself', async () => {
    const { answers, reported, reviewAfter } = setUp();
    answers.set('a', ['wrong']);
    await reviewAfter(SOON_MS);
    expect(reported).toEqual([['a', 1, { job: 'right' }]]);
  });

  it('ignores members that do not respond', async () => {
    const { answers, reported, reviewAfter, comparer, results } = setUp();
    answers.set('b', ['none']);
    answers.set('c', ['none']);
    await reviewAfter(SOON_MS);
    expect(reported).toEqual([]);
    expect(comparer.difference).toBeNull();
    expect(await results()).toEqual({ incomplete: 1 });
    await reviewAfter(INTERVAL_MS);
    expect(await results()).toEqual({ incomplete: 1, equal: 1 });
  });

  it('reports a difference without a majority, and compares the same records until it is gone', async () => {
    const { answers, proposed, reported, reviewAfter, comparer } = setUp();
    await reviewAfter(SOON_MS);
    answers.set('b', ['wrong']);
    answers.set('c', ['none']);
    await reviewAfter(INTERVAL_MS);
    expect(comparer.difference).toEqual({ index: 2, tables: ['job'], groups: [['a'], ['b']] });
    await reviewAfter(INTERVAL_MS);
    expect(comparer.difference).toBeNull();
    await reviewAfter(INTERVAL_MS);
    const from = proposed.map((command) => 'from' in command && command.from);
    expect(from).toEqual(['', 'after 1', 'after 1', 'after 3']);
    expect(reported).toEqual([]);
  });
});
