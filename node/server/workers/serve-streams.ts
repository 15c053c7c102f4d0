import { appendLogs } from '../../worker/protocol/streams.ts';
import type { WorkerAttempts } from './worker-attempts.ts';
import type { WorkerLogs } from './worker-logs.ts';
import type { WorkerPort } from './worker-session.ts';

/** The member's side of logs, exec and the explanation of waits. */
export function serveStreams(
  port: Pick<WorkerPort, 'handlers' | 'sessionOf' | 'completeEnds'>,
  { workerLogs, workerAttempts }: { readonly workerLogs: WorkerLogs; readonly workerAttempts: WorkerAttempts },
): void {
  port.handlers.onCall(appendLogs, (logs, session) => workerLogs.append(session, logs));
  port.completeEnds(workerLogs);
  workerAttempts.connectSessions(port);
}
