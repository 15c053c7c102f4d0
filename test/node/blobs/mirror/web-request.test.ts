import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { bodyOf, sendRequest, type WebRequest } from '../../../../node/blobs/mirror/web-request.ts';

const signal = new AbortController().signal;
const request: WebRequest = { method: 'GET', headers: {}, reach: 'anywhere', signal, stallMs: 60_000 };

async function listen(answer: RequestListener): Promise<{ readonly port: number; readonly connections: () => number }> {
  let connections = 0;
  const server = createServer(answer).on('connection', () => (connections += 1));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return { port: (server.address() as AddressInfo).port, connections: () => connections };
}

describe('a request to a host named by another host', () => {
  it.each(['https://127.0.0.1', 'https://localhost', 'https://2130706433', 'http://localhost'])(
    'does not reach this machine as %s',
    async (origin) => {
      const { port, connections } = await listen((_, answer) => answer.end());
      const sending = sendRequest(new URL(`${origin}:${port}/`), { ...request, reach: 'public' });
      await expect(sending).rejects.toMatchObject({ code: 'forbidden' });
      expect(connections()).toBe(0);
    },
  );
});

describe('a site that sends nothing', () => {
  it('is not waited for', async () => {
    const { port } = await listen((incoming, answer) => {
      if (incoming.url === '/begun') answer.writeHead(200).write('begun');
    });
    const silent = new URL(`http://127.0.0.1:${port}/`);
    const waiting = sendRequest(silent, { ...request, stallMs: 20 });
    await expect(waiting).rejects.toMatchObject({
      code: 'peerUnreachable',
      message: expect.stringContaining('nothing arrived for 20 ms'),
    });
    const begun = new URL('/begun', silent);
    const answer = await sendRequest(begun, request);
    // Only now, because the answer has to begin in time.
    answer.socket.setTimeout(20);
    await expect(Array.fromAsync(bodyOf(answer, begun, 100))).rejects.toThrow(/nothing arrived/);
    const long = bodyOf(await sendRequest(begun, request), begun, 4);
    await expect(Array.fromAsync(long)).rejects.toThrow(/more than 4 bytes/);
  });
});

describe('a connection', () => {
  it('that was closed while it was idle is replaced', async () => {
    const used = new Set<object>();
    const { port, connections } = await listen(({ socket }, answer) => {
      if (used.has(socket)) socket.destroy();
      else answer.end('text');
      used.add(socket);
    });
    const url = new URL(`http://127.0.0.1:${port}/`);
    for (const _ of [1, 2]) {
      const body = await Array.fromAsync(bodyOf(await sendRequest(url, request), url, 4));
      expect(Buffer.concat(body).toString()).toBe('text');
    }
    expect(connections()).toBe(2);
  });
});
