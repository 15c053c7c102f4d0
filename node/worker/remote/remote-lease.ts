import { Fault } from '../../../src/base/errors.ts';
import type { Lease } from '../control/control.ts';
import type { Connection } from '../protocol/connection.ts';
import { renew } from '../protocol/core.ts';
import type { MemberSession } from './link/member-session.ts';

/** The third renewal of a lease's five goes to another member, which leaves time to connect. */
const FAILURES_MAX = 2;
/** The lease begins when the renewal is sent, so a late answer is still of use. */
const ANSWER_INTERVALS = 4;

/**
 * Renews a worker's lease. A connection over which that keeps failing is given up before the lease ends: it may be dead
 * without having been closed, or its member may be cut off from the leader.
 */
export function remoteLease(link: Pick<MemberSession, 'connection' | 'current'>): Lease {
  /** The renewals that were sent since the last one that the leader has answered. */
  const unanswered = new WeakMap<Pick<Connection, 'call'>, number>();
  return {
    async renew(incarnation, intervalMs) {
      const { current } = link;
      if (current !== null && (unanswered.get(current) ?? 0) >= FAILURES_MAX)
        current.close(new Fault('timedOut', 'the lease cannot be renewed through this member'));
      try {
        const connection = link.current ?? (await link.connection(AbortSignal.timeout(Math.ceil(intervalMs))));
        unanswered.set(connection, (unanswered.get(connection) ?? 0) + 1);
        const answer = await connection.call(renew, { incarnation }, { timeoutMs: ANSWER_INTERVALS * intervalMs });
        if (answer !== 'unreachable') unanswered.delete(connection);
        return answer;
      } catch {
        return 'unreachable';
      }
    },
    canExpire: () => true,
  };
}
