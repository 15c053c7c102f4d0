import { describe, expect, it } from 'vitest';
import { Upgrader } from '../../../../node/server/leader/upgrader.ts';
import type { Replica } from '../../../../node/server/replica/replica.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import type { RunnerRecord } from '../../../../src/state/tables/records.ts';
import { ClusterState } from '../../../../src/state/tables/state.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';
import { testMember } from '../../../support/test-member.ts';

const DAY = 24 * 60 * 60 * 1000;

/** A cluster of `a`, which leads, `b` and the learner `c`, all of the current version. */
function setUp() {
  const state = new ClusterState(STATE_LAYERS);
  const proposed: Command[] = [];
  const prepared: [string, number, string][] = [];
  const dead = new Set<string>();
  const reasons = new Map<string, string>();
  const time = { now: 0 };
  state.cluster = { clusterId: 'c', auth: 'required', clock: 0, submissions: 0 };
  const announce = (id: string, version: string): void => {
    state.nodes.set(id as NodeId, { id: id as NodeId, addresses: [], http: null, version });
  };
  for (const id of ['a', 'b', 'c']) announce(id, '0.2.0');
  const configuration = { voters: ['a', 'b'], outgoing: [], learners: ['c'], learnersNext: [] };
  const replica = {
    state,
    consensus: { configuration },
    propose: async (_by: unknown, commands: readonly Command[]) => {
      proposed.push(...commands);
      for (const command of commands) {
        if (command.kind === 'raiseLevel') state.cluster = { ...state.cluster!, level: command.level };
      }
      return commands.map(() => ({ ok: true }));
    },
  } as unknown as Replica;
  const upgrader = new Upgrader(
    testMember({ replica, monotonicNow: () => time.now }),
    (member) => !dead.has(member),
    async (member, level, mode) => {
      prepared.push([member, level, mode]);
      return reasons.get(member) ?? null;
    },
  );
  upgrader.start();
  return { upgrader, state, proposed, prepared, dead, reasons, time, announce, configuration };
}

describe('the upgrade of a cluster', () => {
  it('begins a day after the last member supports it, and asks each member first', async () => {
    const { upgrader, proposed, prepared, time, announce } = setUp();
    announce('c', '0.1.0');
    await upgrader.review();
    expect(upgrader.dueInMs).toBe(null);
    announce('c', '0.2.0');
    time.now = DAY;
    await upgrader.review();
    expect(upgrader.dueInMs).toBe(DAY);
    time.now = 2 * DAY - 1;
    await upgrader.review();
    expect(proposed).toEqual([]);
    time.now = 2 * DAY;
    await upgrader.review();
    expect(prepared).toEqual([
      ['a', 2, 'check'],
      ['b', 2, 'check'],
      ['c', 2, 'check'],
      ['a', 2, 'prepare'],
      ['b', 2, 'prepare'],
      ['c', 2, 'prepare'],
    ]);
    expect(proposed).toEqual([{ kind: 'raiseLevel', level: 2 }]);
    await upgrader.review();
    expect(upgrader.dueInMs).toBe(null);
    expect(proposed).toHaveLength(1);
  });

  it('restarts the delay when a member was unreachable, because it may return with an older version', async () => {
    const { upgrader, proposed, dead, time } = setUp();
    await upgrader.review();
    dead.add('b');
    time.now = DAY;
    await upgrader.review();
    dead.delete('b');
    await upgrader.review();
    expect(upgrader.dueInMs).toBe(DAY);
    expect(proposed).toEqual([]);
  });

  it('begins a day after the last worker that is too old has gone, unless it is requested', async () => {
    const { upgrader, state, proposed, time, announce } = setUp();
    for (const id of ['a', 'b', 'c']) announce(id, '0.5.0');
    const id = 'worker' as NodeId;
    const worker = { id, labels: { 'quorate.level': '4' }, worker: {} } as unknown as RunnerRecord;
    await upgrader.review();
    state.runners.set(id, worker);
    time.now = 2 * DAY;
    await upgrader.review();
    expect(upgrader.dueInMs).toBe(null);
    state.runners.delete(id);
    await upgrader.review();
    expect(upgrader.dueInMs).toBe(DAY);
    expect(proposed).toEqual([]);
    state.runners.set(id, worker);
    await upgrader.raise();
    expect(proposed).toEqual([{ kind: 'raiseLevel', level: 5 }]);
  });

  it('waits for a request when the policy says never', async () => {
    const { upgrader, state, proposed, time } = setUp();
    state.cluster = { ...state.cluster!, upgradePolicy: { after: 'never' } };
    await upgrader.review();
    time.now = 100 * DAY;
    await upgrader.review();
    expect(proposed).toEqual([]);
    await upgrader.raise();
    expect(proposed).toEqual([{ kind: 'raiseLevel', level: 2 }]);
  });

  it('is refused with the members that are too old, unreachable or not ready', async () => {
    const { upgrader, proposed, prepared, dead, reasons, announce } = setUp();
    announce('b', '0.1.0');
    await expect(upgrader.raise()).rejects.toMatchObject({
      code: 'needsUpgrade',
      message: expect.stringMatching(/b \(0\.1\.0\)/),
    });
    announce('b', '0.2.0');
    dead.add('c');
    await expect(upgrader.raise()).rejects.toMatchObject({
      code: 'memberUnreachable',
      message: expect.stringMatching(/unreachable: c;/),
    });
    dead.delete('c');
    reasons.set('b', 'is busy');
    await expect(upgrader.raise()).rejects.toMatchObject({
      code: 'needsUpgrade',
      message: expect.stringMatching(/b is busy/),
    });
    // So each member can still be downgraded.
    expect(prepared.map(([, , mode]) => mode)).not.toContain('prepare');
    expect(proposed).toEqual([]);
    upgrader.stop();
    await expect(upgrader.raise()).rejects.toMatchObject({ code: 'notLeader' });
  });

  it('waits for a member that joined while the others were asked', async () => {
    const { upgrader, proposed, configuration, announce } = setUp();
    const raising = upgrader.raise();
    announce('d', '0.2.0');
    configuration.learners.push('d');
    await raising;
    expect(proposed).toEqual([]);
    await upgrader.raise();
    expect(proposed).toHaveLength(1);
  });
});
