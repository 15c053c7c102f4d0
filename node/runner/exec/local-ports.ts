import type { Duplex } from 'node:stream';
import type { ExecConnection } from '../protocol/exec-messages.ts';
import { PortConnection } from './port-connection.ts';

/** The ports of an attempt whose network is that of this process. */
export class LocalPorts {
  readonly #connections = new Set<PortConnection>();

  open(port: number, client: Duplex): ExecConnection {
    const connection = new PortConnection(client, port);
    this.#connections.add(connection);
    return {
      receive: (message) => connection.receive(message),
      closed: () => {
        this.#connections.delete(connection);
        connection.closed();
      },
    };
  }

  jobEnded(): void {
    for (const connection of this.#connections) connection.jobEnded();
  }
}
