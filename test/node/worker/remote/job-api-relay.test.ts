import { once } from 'node:events';
import { createServer, get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { pino } from 'pino';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { openJobApiRelay } from '../../../../node/worker/remote/job-api-relay.ts';
import { MemberAddresses } from '../../../../node/worker/remote/link/member-addresses.ts';
import { listen } from './listen.ts';

/** Sets up a relay with two addresses. The first member cuts off every request, and the second echoes it. */
async function bed() {
  const broken = await listen(createServer((request) => request.socket.destroy()));
  const server = createServer((request, response) => {
    const { url, headers } = request;
    void text(request).then((body) => response.end(JSON.stringify({ url, body, ...headers })));
  });
  new WebSocketServer({ server }).on('connection', (socket) => socket.on('message', (data) => socket.send(data)));
  const member = await listen(server);
  const addresses = new MemberAddresses(() => 0, { urls: [broken.url, `${member.url}/prefix`], env: {} });
  const relay = await openJobApiRelay({ addresses, logger: pino({ level: 'silent' }) }, 0);
  onTestFinished(() => relay[Symbol.dispose]());
  return { relay, member, move: () => addresses.failed(addresses.current) };
}

describe('the API for the jobs of a worker', () => {
  it('follows the worker to another member, and adds no credential', async () => {
    const { relay, member, move } = await bed();
    const post = () => fetch(`${relay.url}/v1/jobs?a=b`, { method: 'POST', body: 'spec' });
    expect(await (await post()).json()).toMatchObject({ status: 503, code: 'peerUnreachable' });
    move();
    const seen: unknown = await (await post()).json();
    expect(seen).toMatchObject({ url: '/prefix/v1/jobs?a=b', body: 'spec', host: `127.0.0.1:${member.port}` });
    expect(seen).not.toHaveProperty('authorization');
  });

  it('passes WebSockets on', async () => {
    const { relay, move } = await bed();
    move();
    const socket = new WebSocket(`ws://127.0.0.1:${relay.port}/v1/exec`);
    await once(socket, 'open');
    socket.send('hi');
    expect(String(await once(socket, 'message'))).toContain('hi');
    socket.terminate();
  });

  it('refuses a request for another name', async () => {
    const { relay } = await bed();
    const request = get(relay.url, { headers: { host: `page.test:${relay.port}` } });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    expect(response.resume().statusCode).toBe(403);
  });
});
