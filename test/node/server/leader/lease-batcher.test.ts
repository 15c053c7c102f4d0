import { pino } from 'pino';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { answerDispatch } from '../../../../node/server/answer-peers.ts';
import type { Foundation } from '../../../../node/server/foundation.ts';
import type { Services } from '../../../../node/server/services.ts';
import { LeaseBatcher } from '../../../../node/server/leader/lease-batcher.ts';
import { Leases } from '../../../../node/server/leader/leases.ts';
import { LEADER_TIMES } from '../../../../node/server/leader/limits.ts';
import { SessionLocator } from '../../../../node/server/leader/session-locator.ts';
import { DISPATCH } from '../../../../node/server/p2p/dispatch-messages.ts';
import type { NodeId, TokenId } from '../../../../src/base/ids.ts';
import { ZERO } from '../../../../src/resources/resources.ts';
import { I1, TestReplica } from '../../../src/builders.ts';
import { testMember } from '../../../support/test-member.ts';
import { hostingReplica } from '../hosted/hosting-replica.ts';

const RUNNERS = Array.from({ length: 50 }, (_, n) => ({ runner: `r${n}` as NodeId, incarnation: I1 }));
const FIRST = { runner: 'r0' as NodeId, incarnation: I1 };

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** The member `node` leads. */
function setUp(levels: readonly number[] = [2, 3]) {
  const test = TestReplica.founded();
  for (const level of levels) test.system({ kind: 'raiseLevel', level });
  const hosted = { name: 'one', token: 't' as TokenId, maxJobs: 1, resources: 'uncounted', silenceMs: 9_000 } as const;
  test.system(...RUNNERS.map((at) => ({ kind: 'registerRunner', ...at, total: ZERO, labels: {}, hosted }) as const));
  const replica = hostingReplica(() => test);
  const logger = pino({ level: 'silent' });
  const leases = new Leases(replica, logger, { lostAfterMs: 9_000 });
  leases.start();
  const link = { isCut: false, requests: [] as string[] };
  const memberOf = (name: string) => {
    const self = name as NodeId;
    const request = async (_to: NodeId, _channel: string, body: Uint8Array): Promise<Uint8Array> => {
      if (link.isCut) throw new Error('the network is cut');
      const decoded = DISPATCH.decode(body);
      link.requests.push(decoded.kind);
      return await answerDispatch(
        testMember({ replica }) as Foundation,
        { leader: { leases } } as Services,
        self,
        body,
      );
    };
    const member = testMember({ self, replica, network: { request }, logger });
    return { renewals: new LeaseBatcher(member, leases), locator: new SessionLocator(member, leases) };
  };
  return { leases, link, leader: memberOf('node'), a: memberOf('a'), b: memberOf('b') };
}

describe('the renewals of a member', () => {
  it('share one request per interval, and each gets its own answer', async () => {
    const { a, link } = setUp();
    const stranger = { runner: 'stranger' as NodeId, incarnation: I1 };
    const first = a.renewals.renew(FIRST);
    await vi.advanceTimersByTimeAsync(0);
    const answers = Promise.all([first, ...[stranger, ...RUNNERS].map((at) => a.renewals.renew(at))]);
    await vi.advanceTimersByTimeAsync(LEADER_TIMES.renewalBatchMs - 1);
    expect(link.requests).toEqual(['renewLeases']);
    await vi.advanceTimersByTimeAsync(10 * LEADER_TIMES.renewalBatchMs);
    expect(await answers).toEqual(['renewed', 'unknown', ...RUNNERS.map(() => 'renewed')]);
    expect(link.requests).toEqual(['renewLeases', 'renewLeases']);
  });

  it('are not granted without the leader', async () => {
    const { leader, a, b, link, leases } = setUp();
    link.isCut = true;
    expect(await a.renewals.renew(FIRST)).toBe('unreachable');
    link.isCut = false;
    leases.stop();
    expect(await b.renewals.renew(FIRST)).toBe('unreachable');
    expect(await leader.renewals.renew(FIRST)).toBe('unreachable');
  });

  it('are sent one by one while the leader may be of an older version', async () => {
    const { a, link } = setUp([2]);
    expect(await a.renewals.renew(FIRST)).toBe('renewed');
    expect(link.requests).toEqual(['renewLease']);
  });

  it('show every member where a session is', async () => {
    const { leader, a, b, link } = setUp();
    expect(await b.locator.locate(FIRST.runner)).toBeNull();
    await a.renewals.renew(FIRST);
    expect(await b.locator.locate(FIRST.runner)).toBe('a');
    expect(await leader.locator.locate(FIRST.runner)).toBe('a');
    await leader.renewals.renew(FIRST);
    expect(await a.locator.locate(FIRST.runner)).toBe('node');
    link.isCut = true;
    expect(await a.locator.locate(FIRST.runner)).toBeNull();
  });
});
