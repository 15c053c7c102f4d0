import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { sleep } from '../../../src/async/sleep.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type AdbConnection, AdbFailure } from '../../platform/net/adb-connection.ts';
import { EXEC_LIMITS } from '../exec/limits.ts';
import { NetworkHelper } from '../exec/network-helper.ts';
import type { OwnNetwork } from '../launch/enclosure.ts';
import { requestFromAdbServer } from './adb-session.ts';
import {
  createBridge,
  type JobSockets,
  type ForwardListener,
  type ReverseTarget,
  type WantedListener,
} from './job-sockets.ts';

const PROGRAM = fileURLToPath(new URL('./socket-helper.ts', import.meta.url));

/** A request to the socket helper. It is sent as JSON in the framing of adb, and answered with `OKAY` or `FAIL`. */
export type HelperRequest =
  /** The next message is the port. The listener lasts as long as the connection. */
  | ({ readonly kind: 'listen' } & WantedListener)
  /** The rest of the connection belongs to this port of the job. */
  | { readonly kind: 'connect'; readonly port: number };

/** The sockets of a job that has a network of its own. No port of the machine is opened or contacted for them. */
export class IsolatedSockets implements JobSockets {
  readonly #helper: NetworkHelper;
  readonly #ended: AbortSignal;
  #connections = 0;

  /** `folder` is the folder of the attempt, and `signal` is aborted when the attempt ends. */
  constructor(network: OwnNetwork, { folder, signal }: { readonly folder: string; readonly signal: AbortSignal }) {
    this.#helper = new NetworkHelper(network, { program: PROGRAM, folder });
    this.#ended = signal;
    signal.addEventListener('abort', () => this.#helper.stop());
  }

  async listen(wanted: WantedListener): Promise<ForwardListener> {
    const helper = await this.#request({ kind: 'listen', ...wanted }, this.#ended);
    return {
      port: Number(await helper.readMessage()),
      async close() {
        helper.socket.end();
        // The helper ends its side once the port is free.
        await helper.bytes.read().catch(() => null);
        helper.socket.destroy();
      },
    };
  }

  /**
   * Opens an abstract socket with a random name, which leads to a port of the job. The device keeps its reverses if
   * this process is killed. A port would then lead to whichever program gets it next, whereas a random name leads
   * nowhere. Abstract sockets belong to a network namespace, so no isolated job can connect to this socket.
   */
  async openTarget(port: number): Promise<ReverseTarget> {
    const signal = this.#ended;
    // A helper that cannot start should fail the command, not the later connections.
    await this.#awaitHelper();
    const name = `quorate-${randomUUID()}`;
    const server = createBridge(signal, (closed) => this.#connect(port, closed));
    await once(server.listen({ path: `\0${name}`, signal }), 'listening', { signal });
    return { address: `localabstract:${name}`, close: () => void server.close() };
  }

  /** Connects to a port of the job. Connections are counted across all targets, because they outlast their reverse. */
  async #connect(port: number, closed: AbortSignal): Promise<AdbConnection> {
    if (this.#connections >= LIMITS.adbForwardConnections) throw new AdbFailure('too many connections');
    this.#connections++;
    closed.addEventListener('abort', () => this.#connections--);
    return await this.#request({ kind: 'connect', port }, closed);
  }

  async #request(request: HelperRequest, signal: AbortSignal): Promise<AdbConnection> {
    return await requestFromAdbServer(`localfilesystem:${await this.#awaitHelper()}`, JSON.stringify(request), signal);
  }

  /**
   * Waits until the helper is ready, and returns the path of its socket.
   * @throws AdbFailure
   */
  async #awaitHelper(): Promise<string> {
    const signal = AbortSignal.any([this.#ended, AbortSignal.timeout(EXEC_LIMITS.readyMs)]);
    try {
      for (;;) {
        signal.throwIfAborted();
        const socket = this.#helper.findSocket();
        if (socket !== null) return socket;
        await sleep(EXEC_LIMITS.checkReadyMs, { signal });
      }
    } catch (error) {
      throw new AdbFailure(`the ports of this job cannot be reached: ${String(error)}`);
    }
  }
}
