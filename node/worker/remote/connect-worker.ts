import type { Logger } from 'pino';
import { Fault } from '../../../src/base/errors.ts';
import type { LeaseClient } from '../control/control.ts';
import type { Connection } from '../protocol/connection.ts';
import { renew } from '../protocol/core.ts';
import * as core from '../protocol/core.ts';
import type { MemberAddresses } from './link/member-addresses.ts';
import { MemberSession, type SessionOptions } from './link/member-session.ts';
import { RemoteAssignments } from './remote-assignments.ts';
import { RemoteReports, type WorkerLifetime } from './remote-reports.ts';

/** The parts of `Control` that concern jobs. They need neither a runner process nor a folder. */
export interface ConnectedWorker {
  /** The session with a member, which the caller must close. */
  readonly session: MemberSession;
  readonly assignments: RemoteAssignments;
  readonly reports: RemoteReports;
  readonly lease: LeaseClient;
  readonly leaseMs: number;
}

/**
 * Connects a worker whose credential is admitted, and resolves once it knows its jobs.
 * @param signal ends the attempts to make the first connection
 * @throws Rejection `unauthenticated`, `conflict` for a copy; Fault `peerUnreachable`, `stopping`
 */
export async function connectWorker(
  dependencies: { readonly addresses: MemberAddresses; readonly logger: Logger },
  options: SessionOptions & WorkerLifetime,
  signal?: AbortSignal,
): Promise<ConnectedWorker> {
  const session: MemberSession = new MemberSession({ ...dependencies, index: () => assignments.index }, options);
  const assignments = new RemoteAssignments({
    async catchUp() {
      await (await session.connection()).call(core.catchUp, {});
    },
  });
  session.handlers.onNotification(core.assignments, (update) => assignments.update(update));
  session.handlers.onCall(core.probe, () => ({}));
  const abort = (): void => session.close();
  if (signal?.aborted === true) abort();
  signal?.addEventListener('abort', abort);
  try {
    const { leaseMs } = await session.start();
    const reports = new RemoteReports(session, { ...options, leaseMs });
    return { session, assignments, reports, lease: remoteLease(session), leaseMs };
  } finally {
    signal?.removeEventListener('abort', abort);
  }
}

/**
 * The number of unanswered renewals after which a connection is given up. The third of a lease's five renewals then
 * goes to another member, which leaves time to connect.
 */
const FAILURES_MAX = 2;
/**
 * The number of intervals for which a renewal waits for its answer. The lease begins when the renewal is sent, so a
 * late answer is still of use.
 */
const ANSWER_INTERVALS = 4;

/**
 * Renews a worker's lease. A connection over which that keeps failing is given up before the lease ends: it may be dead
 * without having been closed, or its member may be cut off from the leader.
 */
export function remoteLease(link: Pick<MemberSession, 'connection' | 'current'>): LeaseClient {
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
        // `renew` must not throw, and any failure means that the lease was not renewed.
        return 'unreachable';
      }
    },
    canExpire: () => true,
  };
}
