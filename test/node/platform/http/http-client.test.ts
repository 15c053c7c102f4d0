import { once } from 'node:events';
import { ClientRequest, createServer, type IncomingMessage, type RequestListener, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { HttpClient, type HttpClientOptions } from '../../../../node/platform/http/http-client.ts';
import { VERSION } from '../../../../node/platform/version.ts';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import { makeCertificate } from '../../../support/certificate.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';

// All connections stay on loopback: other names are only sent to the proxy below, and never resolved.

const signal = new AbortController().signal;

function clientWith(options: Partial<HttpClientOptions> = {}): HttpClient {
  return new HttpClient({ trusts: () => true, stallMs: 60_000, env: {}, lookup: resolvesTo('127.0.0.1'), ...options });
}

function resolvesTo(...addresses: readonly string[]): NonNullable<HttpClientOptions['lookup']> {
  return async () => {
    if (addresses.length === 0) throw Object.assign(new Error('no such name'), { code: 'ENOTFOUND' });
    return addresses.map((address) => ({ address, family: 4 }));
  };
}

async function listen(answer: RequestListener, server: Server = createServer()) {
  const requests: IncomingMessage[] = [];
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket));
  server.on('request', (request) => requests.push(request)).on('request', answer);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  return { server, port, url: new URL(`http://127.0.0.1:${port}/`), requests, sockets };
}

/** Answers plain requests itself. Every tunnel leads to the port on loopback; without one, tunnels are refused. */
async function startProxy(answer: RequestListener, tunnelPort?: number) {
  const { server, port, requests } = await listen(answer);
  server.on('connect', (request, socket) => {
    requests.push(request);
    if (tunnelPort === undefined) return void socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    const other = connect(tunnelPort, '127.0.0.1').on('error', () => {});
    socket
      .on('error', () => {})
      .pipe(other)
      .pipe(socket);
  });
  const address = `http://ann:p%40ss@127.0.0.1:${port}`;
  const seen = () => requests.map(({ method, url }) => `${method} ${url}`);
  return { env: { HTTP_PROXY: address, HTTPS_PROXY: address }, port, requests, seen };
}

describe('a request', () => {
  it('names this program, and leaves out headers that would change where it goes', async () => {
    const { url, requests } = await listen((_, answer) =>
      answer.writeHead(200, { 'content-encoding': 'gzip' }).end('as sent'),
    );
    const headers = { host: 'other.example', 'proxy-authorization': 'x', 'x-own': '1' };
    const answer = await clientWith().send(new URL(`http://ann:p%40ss@${url.host}/`), { headers, signal });
    expect(String(await answer.bytes(100))).toBe('as sent');
    expect(requests[0]?.headers).toEqual({
      host: url.host,
      connection: 'keep-alive',
      'user-agent': `quorate/${VERSION}`,
      accept: '*/*',
      'accept-encoding': 'identity',
      authorization: `Basic ${btoa('ann:p@ss')}`,
      'x-own': '1',
    });
  });

  it('gives its credentials only to the first origin', async () => {
    const other = await listen((_, answer) => answer.end());
    const first = await listen(({ url }, answer) =>
      answer.writeHead(302, { location: url === '/' ? '/next' : other.url.href }).end(),
    );
    const request = { headers: { 'x-all': '1' }, credentials: { 'x-token': 'secret' }, signal };
    expect((await clientWith().follow(first.url, request)).url).toEqual(other.url);
    const sent = [...first.requests, ...other.requests].map(({ headers }) => [headers['x-all'], headers['x-token']]);
    expect(sent).toEqual([
      ['1', 'secret'],
      ['1', 'secret'],
      ['1', undefined],
    ]);
  });

  it('is sent again after its idle connection was closed, unless it writes', async () => {
    const used = new Set<object>();
    const { url, requests } = await listen(({ socket, method }, answer) => {
      if (method === 'POST' || used.size === 0) socket.destroy();
      else answer.end('text');
      used.add(socket);
    });
    const client = clientWith();
    expect(String(await (await client.send(url, { signal })).bytes(4))).toBe('text');
    const writing = client.send(url, { method: 'POST', body: singleChunk(Buffer.from('a')), signal });
    await expect(writing).rejects.toMatchObject({ code: 'peerUnreachable' });
    expect(requests.map(({ method }) => method)).toEqual(['GET', 'GET', 'POST']);
  });

  it('sends a large body in small writes, each of which counts as progress', async () => {
    const write = vi.spyOn(ClientRequest.prototype, 'write');
    onTestFinished(() => write.mockRestore());
    const { url, requests } = await listen((request, response) => request.resume().on('end', () => response.end()));
    const bytes = Buffer.alloc(65_537);
    for (const body of [bytes, singleChunk(bytes)])
      (await clientWith().send(url, { method: 'PUT', body, signal })).discard();
    expect(write.mock.calls.map(([chunk]) => (chunk as Buffer).length)).toEqual([65_536, 1, 65_536, 1]);
    expect(requests[0]?.headers['content-length']).toBe('65537');
  });

  it('never announces another length than that of its body', async () => {
    const { url, requests } = await listen((request, answer) => request.resume().on('end', () => answer.end()));
    const request = { headers: { 'content-length': '2' }, signal };
    (await clientWith().send(url, request)).discard();
    (await clientWith().send(url, { method: 'DELETE', body: Buffer.from('abc'), signal })).discard();
    expect(requests.map(({ headers }) => Number(headers['content-length'] ?? 0))).toEqual([0, 3]);
    for (const text of ['a', 'abc']) {
      const sending = clientWith().send(url, { ...request, method: 'PUT', body: singleChunk(Buffer.from(text)) });
      await expect(sending).rejects.toThrow('content-length');
    }
  });

  it('sends nothing beyond the announced length, which the host would take for the whole body', async () => {
    const { url } = await listen((request, answer) => request.resume().on('end', () => answer.end()));
    async function* tooLong(): AsyncGenerator<Uint8Array> {
      yield Buffer.from('abc');
      await new Promise(() => {});
    }
    const request = { method: 'PUT', headers: { 'content-length': '2' }, body: tooLong(), signal } as const;
    await expect(clientWith().send(url, request)).rejects.toThrow('content-length');
  });

  it('sends a body of unknown length in chunks, whatever its method', async () => {
    const { url } = await listen((request, answer) => request.pipe(answer));
    const answer = await clientWith().send(url, { method: 'DELETE', body: singleChunk(Buffer.from('abc')), signal });
    expect(String(await answer.bytes(3))).toBe('abc');
  });

  it('fails if the host keeps sending, but never completes the head of its answer', async () => {
    const { url } = await listen((_, answer) => {
      const timer = setInterval(() => answer.writeProcessing(), 5);
      onTestFinished(() => clearInterval(timer));
    });
    await expect(clientWith({ stallMs: 300 }).send(url, { signal })).rejects.toThrow('in time');
  });

  it.each([10, 70_000])('fails if a reset ends an answer without a length after %d bytes', async (size) => {
    const { url, sockets } = await listen(({ socket }) => socket.write(`HTTP/1.1 200 OK\r\n\r\n${'a'.repeat(size)}`));
    const answer = await clientWith().send(url, { signal });
    sockets[0]?.resetAndDestroy();
    await expect(answer.bytes(100_000).then(({ length }) => length)).rejects.toThrow('ECONNRESET');
  });

  it('stops its upload when the host refuses it or stops reading', async () => {
    const refusal = 'HTTP/1.1 413 No\r\ncontent-length: 2\r\n\r\nno';
    const { url } = await listen(({ url: path, socket }) => path === '/' && socket.write(refusal));
    let closed = 0;
    async function* endless(): AsyncGenerator<Uint8Array> {
      try {
        for (;;) yield Buffer.alloc(65_536);
      } finally {
        closed += 1;
      }
    }
    const answer = await clientWith().send(url, { method: 'PUT', body: endless(), signal });
    expect(answer.status).toBe(413);
    expect(String(await answer.bytes(2))).toBe('no');
    const stalled = clientWith({ stallMs: 50 }).send(new URL('/deaf', url), { method: 'PUT', body: endless(), signal });
    await expect(stalled).rejects.toThrow('in time');
    await expect.poll(() => closed).toBe(2);
  });

  it.each(['connection: close', 'content-length: 5'])('fails if its answer with %s is aborted', async (header) => {
    const { url } = await listen(({ socket }) => socket.write(`HTTP/1.1 200 OK\r\n${header}\r\n\r\nbegun`));
    const abort = new AbortController();
    const answer = await clientWith().send(url, { signal: abort.signal });
    await new Promise(setImmediate);
    abort.abort();
    await new Promise(setImmediate);
    await expect(answer.bytes(100)).rejects.toMatchObject({ code: 'peerUnreachable' });
  });

  it('counts only the time in which its reader waits as a stall', async () => {
    const { url, sockets } = await listen((_, answer) => answer.writeHead(200, { 'content-length': 3 }).write('a'));
    const chunks = (await clientWith().send(url, { signal })).body(3);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    await chunks.next();
    vi.advanceTimersByTime(60_000);
    sockets[0]?.write('b');
    expect((await chunks.next()).value).toEqual(Buffer.from('b'));
    await Promise.all([
      expect(chunks.next()).rejects.toThrow('nothing arrived in time'),
      vi.advanceTimersByTimeAsync(60_000),
    ]);
  });

  it('fails if the answer is too long, cut short or silent', async () => {
    const { url } = await listen(({ url: path }, answer) => {
      if (path === '/') return;
      answer.writeHead(200, { 'content-length': 10 }).write('begun', () => path === '/cut' && answer.destroy());
    });
    const read = async (path: string, maxBytes: number, stallMs = 60_000) =>
      await (await clientWith({ stallMs }).send(new URL(path, url), { signal })).bytes(maxBytes);
    await expect(read('/begun', 4)).rejects.toThrow('more than 4 bytes');
    await expect(read('/cut', 100)).rejects.toMatchObject({ code: 'peerUnreachable' });
    await Promise.all(
      ['/', '/begun'].map((path) =>
        expect(read(path, 100, 20)).rejects.toThrow(/(nothing arrived|no connection) in time/),
      ),
    );
  });
});

describe('a host that another one has named', () => {
  it.each(['https://127.0.0.1', 'https://localhost', 'https://2130706433', 'http://localhost'])(
    'is not this machine as %s',
    async (origin) => {
      const inside = await listen((_, answer) => answer.end());
      const site = await listen((_, answer) => answer.writeHead(307, { location: `${origin}:${inside.port}/` }).end());
      const proxy = await startProxy((_, answer) => answer.end());
      for (const env of [{}, proxy.env]) {
        const client = clientWith({ trusts: ({ origin: one }) => one === site.url.origin, env });
        await expect(client.follow(site.url, { signal })).rejects.toMatchObject({ code: 'forbidden' });
      }
      expect(inside.sockets).toEqual([]);
      expect(proxy.seen()).toEqual([]);
    },
  );

  it.each([
    ['has a private address', 'cdn.example', ['127.0.0.1']],
    ['also has a private address', 'cdn.example', ['172.32.0.1', '127.0.0.1']],
    ['has no domain', 'vault', []],
    ['is in a private domain', 'vault.internal.', []],
  ])('is not asked for through a proxy if it %s', async (_, host, addresses) => {
    const { env, seen } = await startProxy((_request, answer) => answer.end());
    const client = clientWith({ trusts: () => false, env, lookup: resolvesTo(...addresses) });
    await expect(client.send(new URL(`https://${host}/`), { signal })).rejects.toMatchObject({ code: 'forbidden' });
    expect(seen()).toEqual([]);
  });
});

describe('a proxy', () => {
  it('gets plain requests with its credentials, which errors do not show', async () => {
    const { env, port, requests, seen } = await startProxy((_, answer) => answer.end('text'));
    const client = clientWith({ env });
    const answer = await client.send(new URL('http://site.example:5000/a?b'), { signal });
    expect(String(await answer.bytes(4))).toBe('text');
    await expect(client.send(new URL('https://site.example/'), { signal })).rejects.toThrow(
      new RegExp(`^site.example does not answer through the proxy 127.0.0.1:${port}: .*403`),
    );
    expect(seen()).toEqual(['GET http://site.example:5000/a?b', 'CONNECT site.example:443']);
    for (const { headers } of requests) expect(headers['proxy-authorization']).toBe(`Basic ${btoa('ann:p@ss')}`);
  });

  it('that refuses its login is not taken for the host', async () => {
    const { env } = await startProxy((_, answer) => answer.writeHead(407).end());
    await expect(clientWith({ env }).send(new URL('http://site.example/'), { signal })).rejects.toThrow(/proxy.*407/);
  });

  it('leads only to a host with a valid certificate; an own authority counts only for trusted ones', async () => {
    const { certificate: ca, key } = makeCertificate(await tempFolder(), { hosts: ['site.example'] });
    const site = await listen((_, answer) => answer.end('text'), createSecureServer({ cert: ca, key }));
    const { env, seen } = await startProxy((_, answer) => answer.end(), site.port);
    const get = (host: string, options: Partial<HttpClientOptions>) =>
      clientWith({ env, ca, ...options }).send(new URL(`https://${host}/`), { signal });
    await expect(get('other.example', {})).rejects.toThrow(/altnames/);
    await expect(get('site.example', { trusts: () => false, lookup: resolvesTo() })).rejects.toThrow(/self-signed/);
    expect(String(await (await get('site.example', {})).bytes(4))).toBe('text');
    expect(seen()).toEqual(['CONNECT other.example:443', 'CONNECT site.example:443', 'CONNECT site.example:443']);
    expect(site.requests.map(({ headers }) => headers['proxy-authorization'])).toEqual([undefined]);
  });
});
