import { pino } from 'pino';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Leases } from '../../../../node/server/leader/leases.ts';
import { LEADER_TIMES } from '../../../../node/server/leader/limits.ts';
import type { Incarnation, NodeId } from '../../../../src/base/ids.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import type { RunnerRecord } from '../../../../src/state/tables/records.ts';
import { ClusterState } from '../../../../src/state/tables/state.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';

const RUNNER = 'r' as NodeId;
const FIRST = 'i1' as Incarnation;
const SECOND = 'i2' as Incarnation;
const LOST_AFTER_MS = 1_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function recordOf(incarnation: Incarnation, more: Partial<RunnerRecord> = {}): RunnerRecord {
  const total = { cpuMilli: 1000, memoryBytes: 0, gpu: 0, diskBytes: 0, custom: {} };
  return { id: RUNNER, incarnation, total, labels: {}, state: 'ready', registeredAt: 0, ...more };
}

function setUp() {
  const state = new ClusterState(STATE_LAYERS);
  const proposed: Command[] = [];
  const propose = async (_by: unknown, commands: readonly Command[]) => {
    proposed.push(...commands);
    return commands.map(() => ({ ok: true as const }));
  };
  const warnings: string[] = [];
  const logger = pino({ level: 'warn' }, { write: (line) => void warnings.push(line) });
  const leases = new Leases({ state, propose }, logger, { lostAfterMs: LOST_AFTER_MS });
  const register = (incarnation: Incarnation, more: Partial<RunnerRecord> = {}): void => {
    const runner = recordOf(incarnation, more);
    state.runners.set(runner.id, runner);
    leases.changed([{ kind: 'runner', id: runner.id, runner }]);
  };
  register(FIRST);
  const pass = async (ms: number): Promise<void> => {
    vi.advanceTimersByTime(ms);
    await leases.review();
  };
  return { leases, register, proposed, pass, warnings };
}

describe('Leases', () => {
  it('declares a runner lost that does not renew, with the incarnation that was silent', async () => {
    const { leases, proposed, pass } = setUp();
    leases.start();
    await pass(0);
    await pass(LOST_AFTER_MS - 1);
    expect(proposed).toEqual([]);
    await pass(2);
    expect(proposed).toEqual([{ kind: 'loseRunner', runner: RUNNER, incarnation: FIRST }]);
  });

  it.each([
    [{}, 1],
    [{ stopped: { since: 0 } }, 0],
  ])('warns of a loss unless the runner has stopped as planned: %j', async (more, count) => {
    const { leases, register, proposed, pass, warnings } = setUp();
    register(FIRST, more);
    leases.start();
    for (const ms of [0, LOST_AFTER_MS - 1, 2]) await pass(ms);
    expect(proposed.length).toBe(1);
    expect(warnings.length).toEqual(count);
  });

  it('keeps a runner that renews', async () => {
    const { leases, proposed, pass } = setUp();
    leases.start();
    await pass(0);
    for (let i = 0; i < 5; i += 1) {
      await pass(LOST_AFTER_MS / 2);
      expect(leases.renew(RUNNER, FIRST)).toBe('renewed');
    }
    expect(proposed).toEqual([]);
  });

  it('gives every runner the full time when it becomes the leader', async () => {
    const { leases, proposed, pass } = setUp();
    leases.start();
    await pass(0);
    await pass(LOST_AFTER_MS - 1);
    leases.stop();
    leases.start();
    await pass(0);
    await pass(LOST_AFTER_MS - 1);
    expect(proposed).toEqual([]);
  });

  it.each(['registration', 'renewal'])(
    'waits as long as the %s of a runner with a longer lease says',
    async (source) => {
      const { leases, register, proposed, pass } = setUp();
      const lostAfterMs = 8 * LOST_AFTER_MS;
      if (source === 'registration') register(FIRST, { lostAfterMs });
      leases.start();
      await pass(0);
      if (source === 'renewal') leases.renew(RUNNER, FIRST, [], lostAfterMs);
      await pass(lostAfterMs);
      expect(proposed).toEqual([]);
      await pass(1);
      expect(proposed).toHaveLength(1);
    },
  );

  it('begins a lease with each registration, and shortens it only with a renewal', async () => {
    const { leases, register, proposed, pass } = setUp();
    register(FIRST, { lostAfterMs: 8 * LOST_AFTER_MS });
    leases.start();
    await pass(0);
    await pass(7 * LOST_AFTER_MS);
    register(FIRST, { lostAfterMs: LOST_AFTER_MS, registeredAt: 1 });
    await pass(0);
    await pass(7 * LOST_AFTER_MS);
    await pass(0);
    expect(leases.renew(RUNNER, FIRST)).toBe('renewed');
    expect(proposed).toEqual([]);
    await pass(LOST_AFTER_MS + 1);
    expect(proposed).toHaveLength(1);
  });

  it('gives a new incarnation the full time', async () => {
    const { leases, register, proposed, pass } = setUp();
    leases.start();
    await pass(0);
    await pass(LOST_AFTER_MS - 1);
    register(SECOND);
    await pass(LOST_AFTER_MS - 1);
    expect(proposed).toEqual([]);
  });

  it('renews only the current incarnation, and only while it is the leader', () => {
    const { leases } = setUp();
    expect(leases.renew(RUNNER, FIRST)).toBe('notLeader');
    leases.start();
    expect(leases.renew(RUNNER, SECOND)).toBe('unknown');
    expect(leases.renew('stranger' as NodeId, FIRST)).toBe('unknown');
  });

  it('renews nothing after a suspension until a review is on time again', async () => {
    const { leases, pass } = setUp();
    leases.start();
    await pass(LEADER_TIMES.reviewMs);
    expect(leases.renew(RUNNER, FIRST)).toBe('renewed');
    vi.advanceTimersByTime(2 * LEADER_TIMES.reviewMs + 1);
    expect(leases.renew(RUNNER, FIRST)).toBe('notLeader');
    await pass(0);
    expect(leases.renew(RUNNER, FIRST)).toBe('notLeader');
    await pass(LEADER_TIMES.reviewMs);
    expect(leases.renew(RUNNER, FIRST)).toBe('renewed');
  });
});
