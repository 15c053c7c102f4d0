import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';

export interface SlowRegistry {
  /** HOST:PORT */
  readonly host: string;
  readonly layer: Buffer;
  /** The paths of all requests. */
  readonly requests: readonly string[];
  /** Sends the rest of the layer, or as many other bytes. */
  finish(rest?: 'right' | 'wrong'): void;
}

/** Starts a registry on the loopback interface that answers every request with the first half of one layer. */
export async function startSlowRegistry(size: 'named' | 'unknown'): Promise<SlowRegistry> {
  const half = 600_000;
  const layer = Buffer.alloc(2 * half, 'a long layer.');
  const requests: string[] = [];
  const rest = Promise.withResolvers<Buffer>();
  const server = createServer(({ url = '' }, answer) => {
    requests.push(url);
    answer.writeHead(200, size === 'named' ? { 'content-length': layer.length } : {}).write(layer.subarray(0, half));
    void rest.promise.then((bytes) => answer.end(bytes));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const finish = (kind = 'right'): void => rest.resolve(kind === 'right' ? layer.subarray(half) : Buffer.alloc(half));
  return { host: `127.0.0.1:${(server.address() as AddressInfo).port}`, layer, requests, finish };
}
