import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createLightFetch } from '../../../node/client/light-fetch.ts';
import { failureOf } from '../../../src/client/http/network-failure.ts';
import type { Fetch, FetchInit } from '../../../src/client/http/transport.ts';
import { freeAddress } from '../../support/free-address.ts';

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/path`;
}

function init(changes: Partial<FetchInit> = {}): FetchInit {
  return { method: 'GET', headers: {}, signal: new AbortController().signal, redirect: 'error', ...changes };
}

const failure = (promise: Promise<unknown>) => promise.then(() => 'no failure', failureOf);

describe.each<[string, Fetch]>([
  ['fetch', fetch],
  ['the light fetch', createLightFetch({})],
])('%s', (_name, send) => {
  it.each([
    ['POST', 'é€'],
    ['DELETE', 'é€'],
    ['PUT', new TextEncoder().encode('aé€').subarray(1)],
  ])('sends the body of %s, and reads the answer', async (method, body) => {
    const url = await serve((request, response) => {
      const headers = { 'x-seen': `${request.method} ${request.url} ${request.headers.accept}` };
      void text(request).then((sent) => response.writeHead(409, headers).end(sent));
    });
    const response = await send(url, init({ method, headers: { accept: 'a/b' }, body }));
    expect(response).toMatchObject({ url, ok: false, status: 409, statusText: 'Conflict' });
    expect(response.headers.get('X-Seen')).toBe(`${method} /path a/b`);
    expect(response.headers.get('x-none')).toBeNull();
    expect(await response.text()).toBe('é€');
  });

  it('reads the refusal of a large batch of blobs that arrives before its end', async () => {
    const url = await serve((_request, response) => response.writeHead(401).end('who?'));
    const response = await send(`${url}/v1/blobs`, init({ method: 'POST', body: new Uint8Array(2 << 20) }));
    expect(response.status).toBe(401);
    expect(await response.text()).toBe('who?');
  });

  it('reads the headers of HEAD', async () => {
    const url = await serve((_request, response) => response.writeHead(200, { 'content-length': 7 }).end());
    const response = await send(url, init({ method: 'HEAD' }));
    expect(response.ok).toBe(true);
    expect(response.headers.get('content-length')).toBe('7');
    expect(await response.text()).toBe('');
  });

  it('reports a refused connection as unsent, and a closed one as lost', async () => {
    expect(await failure(send(`http://${await freeAddress()}`, init()))).toMatchObject({ kind: 'unsent' });
    const url = await serve((request) => request.socket.destroy());
    expect(await failure(send(url, init()))).toMatchObject({ kind: 'lost', reason: 'the connection was closed' });
  });

  it.each([{}, { 'content-length': 9 }])('fails for a body that is cut, with the headers %j', async (headers) => {
    const answered = Promise.withResolvers<void>();
    const url = await serve((request, response) => {
      response.writeHead(200, headers).write('half');
      void answered.promise.then(() => request.socket.end());
    });
    const response = await send(url, init());
    answered.resolve();
    expect(await failure(response.text())).toMatchObject({ kind: 'lost', reason: 'the connection was closed' });
  });

  it('follows no redirect', async () => {
    const url = await serve((_request, response) => response.writeHead(307, { location: '/other' }).end());
    expect(await failure(send(url, init()))).toMatchObject({ kind: 'lost', reason: 'unexpected redirect' });
  });

  it('fails with the reason of its signal, before and after the answer begins', async () => {
    const early = new AbortController();
    const late = new AbortController();
    const reason = new Error('no longer needed');
    const silent = await serve(() => early.abort(reason));
    await expect(send(silent, init({ signal: early.signal }))).rejects.toBe(reason);
    const endless = await serve((_request, response) => response.write('a'));
    const reading = (await send(endless, init({ signal: late.signal }))).text();
    late.abort(reason);
    await expect(reading).rejects.toBe(reason);
  });

  it('closes the connection when a waiting reader cancels', async () => {
    const closed = Promise.withResolvers<void>();
    const url = await serve((_request, response) => response.once('close', closed.resolve).flushHeaders());
    const reader = (await send(url, init())).body?.getReader();
    const reading = reader?.read();
    await reader?.cancel();
    await closed.promise;
    expect(await reading).toMatchObject({ done: true });
  });
});

describe('the light fetch', () => {
  it('fails for a body that stalls', async () => {
    const url = await serve((_request, response) => response.flushHeaders());
    const response = await createLightFetch({}, { connectMs: 60_000, stallMs: 1 })(url, init());
    expect(await failure(response.text())).toMatchObject({ kind: 'lost', reason: 'the response stalled' });
  });

  it('leaves proxies, streams and large bodies to fetch', async () => {
    const url = await serve((request, response) => void text(request).then(() => response.end()));
    const usesFetch = async (env: Record<string, string>, body: NonNullable<FetchInit['body']>) =>
      (await createLightFetch(env)(url, init({ method: 'POST', body }))) instanceof Response;
    expect(await usesFetch({}, 'a')).toBe(false);
    expect(await usesFetch({ HTTP_PROXY: url }, 'a')).toBe(true);
    expect(await usesFetch({}, new Blob(['a']))).toBe(true);
    expect(await usesFetch({}, 'a'.repeat(100_000))).toBe(true);
  });
});

it('only a large batch of blobs is sent again when its connection is cut', async () => {
  let requests = 0;
  const url = await serve((request, response) => {
    if ((requests += 1) % 2 === 1) request.socket.destroy();
    else void text(request).then(() => response.end());
  });
  const send = (path: string) => createLightFetch({})(url + path, init({ method: 'POST', body: 'x'.repeat(1 << 20) }));
  expect((await send('/v1/blobs')).status).toBe(200);
  await expect(send('/v1/jobs')).rejects.toThrow('fetch failed');
  expect(requests).toBe(3);
});
