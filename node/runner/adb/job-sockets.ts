import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { errorCode } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { AdbConnection, AdbFailure } from '../../platform/net/adb-connection.ts';
import { requestFromAdbServer } from './adb-session.ts';
import { LOOPBACK } from './adb-variables.ts';

/** A request to open the job's end of a forward. */
export interface WantedListener {
  /** Zero selects a free port. */
  readonly port: number;
  /** The port of the job's relay, in the job's network. */
  readonly relayPort: number;
  readonly serial: string;
  /** A socket of the device, such as `tcp:6790`. */
  readonly service: string;
}

/** The job's end of a forward. */
export interface ForwardListener {
  readonly port: number;
  /** Frees the port. Open connections continue, as they do with adb. */
  close(): Promise<void>;
}

/** The job's end of a reverse. */
export interface ReverseTarget {
  /** Where the adb server has to connect, in the notation of adb. */
  readonly address: string;
  close(): void;
}

/** The sockets in the own network of an attempt, which all close with it. Methods throw AdbFailure or a system error. */
export interface JobSockets {
  listen(wanted: WantedListener): Promise<ForwardListener>;
  openTarget(port: number): Promise<ReverseTarget>;
}

/**
 * Opens a port in the network of this process. Each connection to it becomes a client of the job's relay, so a forward
 * reaches nothing that the job could not request there. The shared server never learns of the port.
 * @param signal closes the port and its connections
 * @throws AdbFailure
 */
export async function listenForDevice(wanted: WantedListener, signal: AbortSignal): Promise<ForwardListener> {
  const { port, relayPort, serial, service } = wanted;
  const server = createBridge(signal, async (closed) => {
    const relay = await requestFromAdbServer(`tcp:${LOOPBACK}:${relayPort}`, `host:transport:${serial}`, closed);
    await relay.request(service);
    return relay;
  });
  try {
    await once(server.listen({ host: LOOPBACK, port, signal }), 'listening', { signal });
  } catch (error) {
    server.close();
    // The message uses adb's wording, because tools recognise it.
    const reason = errorCode(error) === 'EADDRINUSE' ? 'Address already in use' : String(error);
    throw new AdbFailure(`cannot bind listener: ${reason}`);
  }
  return { port: (server.address() as AddressInfo).port, close: async () => void server.close() };
}

/**
 * Creates a server that joins each of its connections to a new one. The server does not listen yet.
 * @param signal closes all connections
 * @param open opens the new connection, which must close when `closed` is aborted
 */
export function createBridge(signal: AbortSignal, open: (closed: AbortSignal) => Promise<AdbConnection>): Server {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    const client = new AdbConnection(addAbortSignal(signal, socket));
    const closed = new AbortController();
    socket.once('close', () => closed.abort());
    open(closed.signal).then(
      (peer) => joinConnections(client, peer),
      () => socket.destroy(),
    );
  });
  server.maxConnections = LIMITS.adbForwardConnections;
  // A connection that cannot be accepted fails only for its client.
  return server.on('error', () => {}).unref();
}

/** Copies in both directions until both have ended, and then closes the connections. */
export async function joinConnections(one: AdbConnection, other: AdbConnection): Promise<void> {
  await Promise.allSettled([copy(one, other), copy(other, one)]);
  one.socket.destroy();
  other.socket.destroy();
}

async function copy(from: AdbConnection, to: AdbConnection): Promise<void> {
  try {
    for await (const bytes of from.bytes.rest()) await to.write(bytes);
  } finally {
    to.socket.end();
  }
}
