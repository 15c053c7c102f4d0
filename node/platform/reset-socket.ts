import type { Socket } from 'node:net';

/** Closes a TCP connection so that its peer cannot mistake incomplete data for complete. */
export function resetSocket(socket: Socket): void {
  if (socket.destroyed) return;
  // Node.js cannot reset a socket while it sends FIN. All data has been sent by then.
  const isComplete = socket.writableEnded && socket.writableLength === 0;
  if (socket.connecting || isComplete) socket.destroy();
  else socket.resetAndDestroy();
}
