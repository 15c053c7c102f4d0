import { randomInt } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { createServer } from 'node:net';

/**
 * Below the ports that the system picks for port 0 and for outgoing connections, so that none of those takes the port
 * of a stopped node.
 */
const PORTS = { from: 12_000, to: 32_000 } as const;

/** More than one test file needs, and far below the usual limit of open files. */
const MAX_RESERVATIONS = 256;

/** Oldest first. */
const reservations: Socket[] = [];

/** Where a node of a test may listen on loopback, now and when it is started again. */
export async function freeAddress(): Promise<string> {
  return `127.0.0.1:${await freePort()}`;
}

/** A TCP port that no other call gets, in any process, although nothing listens on it until a node has started. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(PORTS.from, PORTS.to);
    if (await claimPort(port)) return port;
  }
}

export async function claimPort(port: number): Promise<boolean> {
  return (await reserve(port)) && (await canListen(port));
}

/** The UDP port of the same number serves as a lock between processes, and the system releases it when this one ends. */
function reserve(port: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const socket = createSocket('udp4').unref();
  socket.once('error', () => socket.close(() => resolve(false)));
  socket.bind({ address: '127.0.0.1', port, exclusive: true }, () => {
    if (reservations.push(socket) > MAX_RESERVATIONS) reservations.shift()?.close();
    resolve(true);
  });
  return promise;
}

function canListen(port: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const server = createServer();
  server.once('error', () => resolve(false));
  server.listen({ host: '127.0.0.1', port, exclusive: true }, () => server.close(() => resolve(true)));
  return promise;
}
