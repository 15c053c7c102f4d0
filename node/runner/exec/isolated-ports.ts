import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { fileURLToPath } from 'node:url';
import type { OwnNetwork } from '../launch/enclosure.ts';
import type { ExecConnection, PortRequest } from '../protocol/exec-messages.ts';
import { encodeFrame } from '../protocol/frames.ts';
import { NetworkHelper } from './network-helper.ts';

const PROGRAM = fileURLToPath(new URL('./port-helper.ts', import.meta.url));

/** The ports of an attempt that has a network of its own. A helper in that network serves all connections. */
export class IsolatedPorts {
  readonly #helper: NetworkHelper;
  readonly #request: Omit<PortRequest, 'port'>;

  /** `folder` is the folder of the attempt, which the job cannot change. */
  constructor(network: OwnNetwork, { key, folder }: Pick<PortRequest, 'key'> & { readonly folder: string }) {
    this.#helper = new NetworkHelper(network, { program: PROGRAM, folder });
    this.#request = { kind: 'exec', key };
  }

  /**
   * Connects a client to a port. Returns null if the network or the helper is not ready yet.
   * @throws Fault or a system error
   */
  open(port: number, client: Duplex): ExecConnection | null {
    const socket = this.#helper.findSocket();
    return socket === null ? null : relay(client, socket, { ...this.#request, port });
  }

  jobEnded(): void {
    this.#helper.stop();
  }
}

/** Passes the messages of a client to the helper, and its answers back. */
function relay(client: Duplex, socket: string, request: PortRequest): ExecConnection {
  const helper = connect(socket);
  helper.write(encodeFrame(request));
  helper.pipe(client);
  helper.on('error', () => client.destroy());
  helper.on('drain', () => client.resume());
  helper.once('close', () => client.resume());
  return {
    receive(message) {
      if (helper.writable && !helper.write(encodeFrame(message))) client.pause();
    },
    closed: () => helper.destroy(),
  };
}
