import type { Socket } from 'node:net';

/** Exactly `length` bytes. Rejects if the connection ends before. */
export async function readBytes(socket: Socket, length: number): Promise<Buffer> {
  const parts: Buffer[] = [];
  for (let left = length; left > 0;) {
    const bytes = socket.read(Math.min(left, socket.readableLength)) as Buffer | null;
    if (bytes === null) await moreBytes(socket);
    else parts.push(bytes);
    left -= bytes?.length ?? 0;
  }
  return Buffer.concat(parts);
}

function moreBytes(socket: Socket): Promise<void> {
  if (!socket.readable) throw new ConnectionEnded();
  return new Promise((resolve) => {
    const wake = (): void => {
      socket.off('readable', wake).off('close', wake);
      resolve();
    };
    socket.on('readable', wake).on('close', wake);
  });
}

/** Text after its length in hexadecimal digits. */
export async function readText(socket: Socket, digits = 4): Promise<string> {
  const length = Number(`0x${String(await readBytes(socket, digits))}`);
  if (Number.isNaN(length)) throw new ConnectionEnded();
  return String(await readBytes(socket, length));
}

class ConnectionEnded extends Error {}

/** Ignores the failures of the connection, but not the mistakes of a test's script. */
export function serveSocket(socket: Socket, serve: () => Promise<void>): void {
  socket.setNoDelay().on('error', () => {});
  void serve().catch((error: unknown) => {
    socket.destroy();
    if (!(error instanceof ConnectionEnded)) throw error;
  });
}
