import type { RunnerHost } from '../attempts/runner-host.ts';
import { ExecHere, relayExec } from '../exec/exec-here.ts';
import { createLogReader } from '../logs/log-reader.ts';
import { LogSender } from '../logs/log-sender.ts';
import { attemptWait, exec } from '../protocol/streams.ts';
import type { RemoteContext, RemoteStreams } from './remote-parts.ts';

/** The worker's side of logs, exec and the explanation of waits. */
export function openRemoteStreams(context: RemoteContext): RemoteStreams {
  const { link, assignments, waits, logger, shutdown, dataDir } = context;
  let host: RunnerHost | null = null;
  const here = new ExecHere({ logger, supervisor: () => host?.supervisor ?? null }, { mode: context.exec });
  link.handlers.onStream(exec, (request, client) => relayExec(client, () => here.open(request)));
  link.handlers.onCall(attemptWait, (attempt) => ({ reason: waits.reasonOf(attempt) }));
  const sender = new LogSender({ link, assignments, reader: createLogReader(dataDir), logger });
  shutdown.defer(() => sender.stop());
  sender.start();
  return {
    logs: { deliver: (event) => sender.deliver(event), ended: () => {} },
    withLogs: (reports) => sender.withLogs(reports),
    connectRunner: (connected) => void (host = connected),
  };
}
