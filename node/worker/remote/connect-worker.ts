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

// Overview: a worker's link to the cluster, and its resumption.
//
// A worker has no replica. It gets its jobs and sends its reports over one WebSocket to any member, and can continue at
// another member without interrupting its jobs. For the messages, see docs/internals/formats.md#worker-sessions.
//
// 1. A new worker creates and stores a credential, and has it admitted with a pool's token (`join-cluster.ts`).
// 2. `link/member-session.ts` gets a connection from `link/dialer.ts`, which tries the members' addresses in turn.
//    `node/server/workers/gateway.ts` checks the credential, the rate of new sessions and the worker's place.
// 3. The worker calls `hello`. The member catches up with the leader, sends all of the worker's jobs, and from then on
//    sends their changes (`node/server/workers/assignment-feed.ts`). `remote-assignments.ts` keeps them in memory.
// 4. The worker registers, and reports starts and ends (`remote-reports.ts`). The member checks each report before it
//    proposes it (`node/server/workers/worker-reports.ts`). `remoteLease`, below, renews the lease.
// 5. A connection ends if it breaks, if its member stops or loses contact with the majority, or if `FAILURES_MAX`
//    renewals in a row get no answer from the leader. The worker then continues at step 2.
// 6. On the new connection, the worker compares the complete list of its jobs with the one that it had, and stops the
//    attempts that are missing. It need not register again. Uncommitted reports are repeated
//    (`node/worker/attempts/reports.ts`), and the member is sent the output that it lacks (`log-sender.ts`).
//
// Invariants:
// - No state passes from one member's session to the next. The new member needs only its replica and the worker.
// - After `hello`, the member knows every assignment that the worker has seen. So it can refuse a report about an
//   unknown attempt, and the worker's list of jobs never returns to an earlier state.
// - Changes arrive in the order of the log, and those that a call has caused arrive before its answer.
// - A call fails with its connection, and may have taken effect. Reports name their job, attempt and incarnation, so
//   they are safe to repeat.
// - A member has at most one session for each worker, and accepts reports only about that worker's own attempts. A copy
//   of the data folder cannot use the credential beside the original (`node/server/workers/worker-places.ts`).
// - The lease, not the connection, decides how long jobs may run (`node/server/leader/leases.ts`).
//
// If the member dies, the worker continues as in step 5. If the worker's process dies, the runner process continues the
// jobs until the lease expires, and keeps their outcomes. The next worker process connects with the stored credential,
// and reports them. The session ends for good if the credential has ended, if a copy has replaced the worker, or if no
// member has accepted it for `unreachableMs`. The worker then ends its jobs (`start-worker.ts`).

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
