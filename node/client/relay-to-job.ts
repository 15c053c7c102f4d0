import { once } from 'node:events';
import type { Socket } from 'node:net';
import type { JobConnection } from '../../src/client/streams/connect-to-job.ts';
import { resetSocket } from '../platform/reset-socket.ts';

/**
 * Joins a local socket and a port of a job until both directions are closed. A failure on one side resets the other.
 * @param socket a socket that allows half-open connections
 * @param connect opens the connection to the job; its signal aborts when the socket has failed
 * @throws what `connect` or its connection throws, unless the socket has failed first or `stopped` has aborted
 */
export async function relayToJob(
  socket: Socket,
  connect: (signal: AbortSignal) => Promise<JobConnection>,
  stopped: AbortSignal,
): Promise<void> {
  const broken = new AbortController();
  const signal = AbortSignal.any([stopped, broken.signal]);
  socket.on('error', (error) => broken.abort(error));
  try {
    const connection = await connect(signal);
    // The causes of a failed upload also end the download or the connection, which report them.
    upload(socket, connection).catch(() => {});
    for await (const data of connection.readable) if (!socket.write(data)) await once(socket, 'drain', { signal });
    socket.end();
    await once(socket, 'finish', { signal });
    await connection.closed;
    socket.destroy();
  } catch (error) {
    resetSocket(socket);
    if (!signal.aborted) throw error;
  }
}

async function upload(socket: Socket, { writable }: JobConnection): Promise<void> {
  const writer = writable.getWriter();
  for await (const data of socket.iterator({ destroyOnReturn: false })) await writer.write(data as Buffer);
  await writer.close();
}
