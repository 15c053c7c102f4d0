import { pino } from 'pino';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { encodeVersioned } from '../../../../node/platform/messages/member-protocol.ts';
import { NodeWarnings } from '../../../../node/platform/node-warnings.ts';
import { REMOVAL_WATCH_TIMES, RemovalWatch } from '../../../../node/server/cluster/removal.ts';
import type { Configuration } from '../../../../raft/types.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { testMember } from '../../../support/test-member.ts';

const SELF = 'self' as NodeId;
const LEADER = 'leader' as NodeId;
const LONG = 10 * REMOVAL_WATCH_TIMES.pollMs;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function configuration(...voters: NodeId[]): Configuration {
  return { voters, outgoing: [], learners: [], learnersNext: [] };
}

function setUp() {
  const seen = { leader: null as NodeId | null, connected: [] as NodeId[], asked: 0, removed: 0 };
  let standing: 'member' | 'none' | 'silent' = 'silent';
  const refusing: NodeId[] = [];
  const warnings = new NodeWarnings(pino({ level: 'silent' }));
  const watch = new RemovalWatch(
    testMember({
      self: SELF,
      replica: {
        get leader() {
          return seen.leader;
        },
      },
      network: {
        connected: () => seen.connected,
        refusingKey: () => refusing,
        async join() {
          seen.asked += 1;
          if (standing === 'silent') throw new Fault('peerUnreachable', 'nobody is there');
          return encodeVersioned({ standing });
        },
      },
      warnings,
    }),
    () => ['/ip4/127.0.0.1/tcp/1'],
    () => {
      seen.removed += 1;
    },
  );
  watch.start();
  const answer = (next: typeof standing) => (standing = next);
  return { watch, seen, answer, refusing, warnings };
}

describe('a node that was removed', () => {
  it('detects the removal in the log, but only after the log contained it', () => {
    const { watch, seen } = setUp();
    watch.configurationChanged(configuration(LEADER));
    watch.configurationChanged(configuration(LEADER, SELF));
    expect(seen.removed).toBe(0);
    watch.configurationChanged(configuration(LEADER));
    watch.configurationChanged(configuration(LEADER));
    expect(seen.removed).toBe(1);
  });

  it('asks the members without a leader until one responds', async () => {
    const { seen, answer } = setUp();
    await vi.advanceTimersByTimeAsync(LONG);
    expect(seen.asked).toBeGreaterThan(2);
    expect(seen.removed).toBe(0);
    answer('none');
    await vi.advanceTimersByTimeAsync(LONG);
    expect(seen.removed).toBe(1);
  });

  it('asks the members when its last known leader is unreachable', async () => {
    const { seen, answer } = setUp();
    seen.leader = LEADER;
    answer('none');
    await vi.advanceTimersByTimeAsync(LONG);
    expect(seen.removed).toBe(1);
  });
});

describe('a node whose key is refused', () => {
  it('only warns, and only while it reaches no leader', async () => {
    const { seen, refusing, warnings } = setUp();
    await vi.advanceTimersByTimeAsync(LONG);
    expect(warnings.list()).toEqual([]);
    refusing.push('other' as NodeId);
    await vi.advanceTimersByTimeAsync(LONG);
    expect(warnings.list()).toEqual([{ code: 'keyRefused', detail: expect.stringMatching(/rejoin .*other$/) }]);
    Object.assign(seen, { leader: LEADER, connected: [LEADER] });
    await vi.advanceTimersByTimeAsync(LONG);
    expect(warnings.list()).toEqual([]);
    expect(seen.removed).toBe(0);
  });
});

describe('a node that is a member', () => {
  it('sends no requests while a leader is reachable', async () => {
    const { seen, answer } = setUp();
    Object.assign(seen, { leader: LEADER, connected: [LEADER] });
    answer('none');
    await vi.advanceTimersByTimeAsync(LONG);
    expect(seen).toMatchObject({ asked: 0, removed: 0 });
  });

  it('continues when a member confirms its membership', async () => {
    const { seen, answer } = setUp();
    answer('member');
    await vi.advanceTimersByTimeAsync(LONG);
    expect(seen.asked).toBeGreaterThan(2);
    expect(seen.removed).toBe(0);
  });
});
