import { connect, createServer } from 'node:net';
import type { AddressInfo, Server } from 'node:net';
import type { Logger } from 'pino';

/**
 * The maximum number of connections. Further ones are closed at once, since each needs two descriptors of the runner
 * process.
 */
const CONNECTIONS_MAX = 1_000;

/** Returns a port of the loopback interface that leads to this address of the job API. */
export type OpenApiPort = (host: string, port: number) => Promise<number>;

/**
 * Lets jobs in a network of their own reach a node that does not listen on the loopback interface: only ports of that
 * interface can be made available there. Each address is relayed once, for as long as this process runs.
 */
export function createApiRelays({ logger }: { readonly logger: Logger }): OpenApiPort {
  const ports = new Map<string, Promise<number>>();
  return (host, port) => {
    const name = `${host} ${port}`;
    const known = ports.get(name);
    if (known !== undefined) return known;
    const open = listen({ logger }, host, port);
    ports.set(name, open);
    // The caller receives the error, and the next job tries to open the port again.
    open.catch(() => ports.delete(name));
    return open;
  };
}

function listen({ logger }: { readonly logger: Logger }, host: string, port: number): Promise<number> {
  const server = createApiRelay({ logger }, host, port);
  return new Promise((resolve, reject) => {
    server.on('error', reject);
    server.listen(0, '127.0.0.1', () => resolve((server.address() as AddressInfo).port));
  });
}

/** Creates a server that passes each of its connections on to this address. It does not listen yet. */
export function createApiRelay({ logger }: { readonly logger: Logger }, host: string, port: number): Server {
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
    const api = connect({ host, port, allowHalfOpen: true, noDelay: true });
    client.once('close', () => api.destroySoon());
    for (const [from, to] of [
      [client, api],
      [api, client],
    ] as const) {
      from.on('error', (err) => {
        logger.debug({ err }, 'a connection from a job to the API failed');
        to.destroy();
      });
      from.pipe(to);
    }
  });
  server.maxConnections = CONNECTIONS_MAX;
  // The event also occurs when a connection cannot be accepted, for example because too many files are open.
  server.on('error', (err) => logger.warn({ err }, 'jobs cannot reach the API'));
  return server.unref();
}
