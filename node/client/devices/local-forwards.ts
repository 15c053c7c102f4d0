import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { errorCode } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { AdbConnection, AdbFailure } from '../../platform/net/adb-connection.ts';
import { resetSocket } from '../../platform/reset-socket.ts';
import type { HeldDevice } from './held-device.ts';
import { joinConnections } from './join-connections.ts';

export const LOOPBACK = '127.0.0.1';

interface Target {
  readonly device: HeldDevice;
  /** A socket of the device, such as `tcp:6790` or `localabstract:name`. */
  readonly remote: string;
}

interface Forward {
  readonly server: Server;
  target: Target;
}

/**
 * Implements `adb forward`. A forwarded port must listen on this machine, where the user's tool runs, so these requests
 * are not passed on to the device's adb server.
 */
export class LocalForwards {
  readonly #byPort = new Map<number, Forward>();
  readonly #sockets = new Set<Socket>();

  /**
   * Forwards a local port to the target, and returns the actual port.
   * @param port the port to listen on, or 0 for any free one
   * @throws AdbFailure
   */
  async add(port: number, target: Target, ifBound: 'rebind' | 'refuse'): Promise<number> {
    const existing = this.#byPort.get(port);
    if (existing !== undefined) {
      if (ifBound === 'refuse') throw new AdbFailure('cannot rebind existing socket');
      existing.target = target;
      return port;
    }
    if (this.#byPort.size >= LIMITS.holdForwards)
      throw new AdbFailure(
        `at most ${LIMITS.holdForwards} ports can be forwarded (holdForwards); remove one with --remove`,
      );
    const server = createServer({ allowHalfOpen: true }, (socket) => void this.#serve(socket, forward.target));
    const forward: Forward = { server, target };
    server.maxConnections = LIMITS.adbForwardConnections;
    try {
      await once(server.listen(port, LOOPBACK).unref(), 'listening');
    } catch (error) {
      throw new AdbFailure(`cannot bind listener: ${errorCode(error)}`);
    }
    // An error in accepting a connection is ignored, because it affects only that connection.
    server.on('error', () => {});
    const bound = (server.address() as AddressInfo).port;
    this.#byPort.set(bound, forward);
    return bound;
  }

  /**
   * Stops forwarding a port.
   * @throws AdbFailure if the port is not forwarded
   */
  remove(port: number): void {
    const forward = this.#byPort.get(port);
    if (forward === undefined) throw new AdbFailure(`listener 'tcp:${port}' not found`);
    forward.server.close();
    this.#byPort.delete(port);
  }

  removeAll(): void {
    for (const port of this.#byPort.keys()) this.remove(port);
  }

  /** Returns the text of `adb forward --list`. */
  list(): string {
    const lines = Array.from(
      this.#byPort,
      ([port, { target }]) => `${target.device.serial} tcp:${port} ${target.remote}\n`,
    );
    return lines.join('');
  }

  close(): void {
    this.removeAll();
    for (const socket of this.#sockets) resetSocket(socket);
  }

  async #serve(socket: Socket, { device, remote }: Target): Promise<void> {
    const closed = new AbortController();
    this.#sockets.add(socket);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      closed.abort();
    });
    const local = new AdbConnection(socket);
    try {
      const connection = await device.connect(closed.signal);
      await connection.request('host:transport-any');
      await connection.request(remote);
      await joinConnections(local, connection);
    } catch {
      resetSocket(socket);
    } finally {
      closed.abort();
    }
  }
}
