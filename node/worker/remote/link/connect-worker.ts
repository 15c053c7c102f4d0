import type { Logger } from 'pino';
import type { Lease } from '../../control/control.ts';
import * as core from '../../protocol/core.ts';
import { RemoteAssignments } from '../remote-assignments.ts';
import { remoteLease } from '../remote-lease.ts';
import { RemoteReports, type WorkerLimits } from '../remote-reports.ts';
import type { MemberAddresses } from './member-addresses.ts';
import { MemberSession, type SessionOptions } from './member-session.ts';

/** The parts of `Control` that concern jobs. They need neither a runner process nor a folder. */
export interface ConnectedWorker {
  /** The caller closes it. */
  readonly session: MemberSession;
  readonly assignments: RemoteAssignments;
  readonly reports: RemoteReports;
  readonly lease: Lease;
  readonly leaseMs: number;
}

/**
 * Connects a worker whose credential is admitted, and resolves once it knows its jobs.
 * @param signal ends the attempts to make the first connection
 * @throws Rejection `unauthenticated`; Fault `peerUnreachable`, `stopping`
 */
export async function connectWorker(
  dependencies: { readonly addresses: MemberAddresses; readonly logger: Logger },
  options: SessionOptions & WorkerLimits,
  signal?: AbortSignal,
): Promise<ConnectedWorker> {
  const session: MemberSession = new MemberSession({ ...dependencies, index: () => assignments.index }, options);
  const assignments = new RemoteAssignments({
    async catchUp() {
      await (await session.connection()).call(core.catchUp, {});
    },
  });
  session.handlers.onNotification(core.assignments, (update) => assignments.update(update));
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
