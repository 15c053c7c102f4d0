import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { formatAddress } from '../../../../node/platform/net/address.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { ENDPOINTS } from '../../../support/api-layers.ts';
import { FakeCore } from './fake-core.ts';
import { addressesOfLocalhost, responseTo, serve } from './serving.ts';

async function sendRaw(port: number, text: string): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.write(text);
  let answer = '';
  socket.on('data', (chunk) => (answer += String(chunk)));
  socket.on('error', () => undefined);
  await once(socket, 'close');
  return answer;
}

describe('paths outside the table', () => {
  it.each(['/', '/v1', '/v1/job', '/v1/jobs/a/b/c', '/V1/jobs'])('answers 404 to %s', async (path) => {
    const { ask } = await serve();
    const answer = await ask('GET', path);
    expect(answer.headers['content-type']).toBe('application/problem+json');
    expect(answer.problem()).toMatchObject({ status: 404, code: 'notFound' });
  });

  it.each([
    ['DELETE', '/v1/jobs', 'GET, HEAD, POST'],
    ['GET', '/v1/jobs/some/cancel', 'POST'],
    ['PATCH', '/v1/tokens/some', 'DELETE'],
    ['POST', `/v1/blobs/sha256/${'a'.repeat(64)}`, 'GET, HEAD, PUT'],
    ['OPTIONS', '/v1/jobs', 'GET, HEAD, POST'],
  ])('answers 405 to %s %s and lists the allowed methods', async (method, path, allow) => {
    const { ask } = await serve();
    const answer = await ask(method, path);
    expect(answer.status).toBe(405);
    expect(answer.headers.allow).toBe(allow);
    expect(answer.problem().code).toBe('methodNotAllowed');
  });

  it('answers 404 to a path with a segment longer than any id', async () => {
    const { ask, logged } = await serve();
    const answer = await ask('GET', `/v1/jobs/${'a'.repeat(5000)}`);
    expect(answer.problem()).toMatchObject({ status: 404, code: 'notFound' });
    expect(logged()).not.toContain('request failed');
  });

  it('answers 400 to a path that cannot be decoded', async () => {
    const { ask } = await serve();
    const answer = await ask('GET', '/v1/jobs/%ff');
    expect(answer.status).toBe(400);
    expect(answer.problem().code).toBe('invalidRequest');
  });
});

describe('a Content-Type', () => {
  it.each(['json', 'application/', 'a b/c', '; charset=utf-8'])('is refused if it is malformed: %s', async (type) => {
    const { ask } = await serve();
    const answer = await ask('POST', '/v1/jobs/some/cancel', { headers: { 'content-type': type } });
    expect(answer.problem()).toMatchObject({ status: 415, code: 'unsupportedMediaType' });
  });
});

describe('a server that is bound to localhost', () => {
  it('answers at each address of that name that the machine has, until it is closed', async () => {
    const { port, server } = await serve(new FakeCore(), { address: { host: 'localhost', port: 0 } });
    const urls = (await addressesOfLocalhost()).map((host) => `http://${formatAddress({ host, port })}/healthz`);
    for (const url of urls) expect((await fetch(url)).status).toBe(200);
    await server.close();
    for (const url of urls) await expect(fetch(url)).rejects.toThrow('fetch failed');
    expect(urls).not.toEqual([]);
  });
});

describe('HEAD', () => {
  it('answers as GET does, without the body', async () => {
    const { ask, core } = await serve();
    const path = `/v1/jobs/${core.addJob('succeeded').id}`;
    const read = await ask('GET', path);
    const asked = await ask('HEAD', path);
    const { 'content-length': length, 'content-type': type } = read.headers;
    expect(asked).toMatchObject({ status: 200, text: '', headers: { 'content-length': length, 'content-type': type } });
    expect(await ask('HEAD', '/v1/jobs/01890000-0000-7000-8000-00000000ffff')).toMatchObject({ status: 404, text: '' });
  });

  it('ends although GET would follow a log or the events', async () => {
    const { ask, core, registry } = await serve();
    const { id } = core.addJob('running');
    for (const path of [`/v1/jobs/${id}/logs?follow=true`, '/v1/events']) {
      expect(await ask('HEAD', path)).toMatchObject({ status: 200, text: '' });
    }
    while (/followers\S* [1-9]/.test(await registry.metrics())) await new Promise((resolve) => setTimeout(resolve, 5));
  });
});

describe('a body of an unexpected type', () => {
  it.each([null, 5, 'text', [null]])('is refused by every endpoint: %j', async (json) => {
    const { ask } = await serve();
    for (const { method, path, body } of ENDPOINTS) {
      if (body?.kind !== 'json') continue;
      const answer = await ask(method, path.replaceAll(/:\w+/g, '01890000-0000-7000-8000-000000000001'), { json });
      expect(answer.status, `for ${path}`).toBe(400);
      expect(answer.problem().code).toBe('invalidRequest');
    }
  });
});

describe('malformed HTTP', () => {
  it('is answered with a problem and closed', async () => {
    const { port } = await serve();
    const answer = await sendRaw(port, 'nonsense\r\n\r\n');
    expect(answer).toMatch(/^HTTP\/1.1 400 /);
    expect(answer).toContain('"code":"badHttp"');
  });

  it('is not assumed for a connection that times out unused, as those that browsers open in advance', async () => {
    const { port } = await serve();
    const accepted = Promise.withResolvers<unknown>();
    subscribe('net.server.socket', accepted.resolve);
    onTestFinished(() => void unsubscribe('net.server.socket', accepted.resolve));
    const answer = sendRaw(port, '');
    const { socket } = (await accepted.promise) as { socket: Socket };
    socket.emit('error', Object.assign(new Error('timed out'), { code: 'ERR_HTTP_REQUEST_TIMEOUT' }));
    expect(await answer).toBe('');
  });

  it('names the limit when the head is too large', async () => {
    const { port } = await serve();
    const answer = await sendRaw(port, `GET / HTTP/1.1\r\nhost: a\r\nx: ${'a'.repeat(20_000)}\r\n\r\n`);
    expect(answer).toMatch(/^HTTP\/1.1 413 /);
    expect(answer).toContain('"name":"httpHeaderBytes"');
  });

  it('gets no response in the middle of another response', async () => {
    const { port } = await serve();
    const head = `POST /v1/jobs/batch HTTP/1.1\r\nhost: 127.0.0.1:${port}\r\ntransfer-encoding: chunked\r\n\r\n`;
    const line = '{"command":["true"]}\n';
    const socket = connect(port, '127.0.0.1');
    let answer = '';
    socket.on('data', (chunk) => {
      answer += String(chunk);
      if (answer.includes('"id"')) socket.write('no chunk\r\n');
    });
    socket.on('error', () => undefined);
    socket.write(`${head}${line.length.toString(16)}\r\n${line}\r\n`);
    await once(socket, 'close');
    expect(answer).toMatch(/^HTTP\/1.1 200 /);
    expect(answer).toContain('"id"');
    expect(answer).not.toContain('badHttp');
  });

  it('gets no response while an earlier complete request is being answered', async () => {
    const core = new FakeCore();
    const release = Promise.withResolvers<void>();
    const asked = Promise.withResolvers<void>();
    const list = core.jobs.list.bind(core);
    core.jobs.list = async (query, consistency) => {
      asked.resolve();
      await release.promise;
      return await list(query, consistency);
    };
    const { port } = await serve(core);
    const socket = connect(port, '127.0.0.1');
    let answer = '';
    socket.on('data', (chunk) => (answer += String(chunk)));
    socket.on('error', () => undefined);
    socket.write(`GET /v1/jobs HTTP/1.1\r\nhost: 127.0.0.1:${port}\r\n\r\n`);
    await asked.promise;
    socket.write('nonsense\r\n\r\n');
    await once(socket, 'close');
    release.resolve();
    expect(answer).toBe('');
  });

  it('returns an error code for a request without a Host', async () => {
    const { port } = await serve();
    const answer = await sendRaw(port, 'GET /healthz HTTP/1.1\r\nconnection: close\r\n\r\n');
    expect(answer).toMatch(/^HTTP\/1.1 403 /);
    expect(answer).toContain('"code":"forbidden"');
  });

  it('is not served for an unknown Host', async () => {
    const { port } = await serve();
    const answer = await sendRaw(port, 'GET /v1/jobs HTTP/1.1\r\nhost:\r\nconnection: close\r\n\r\n');
    expect(answer).toMatch(/^HTTP\/1.1 403 /);
  });
});

/** Many requests on few connections, so that the test needs few descriptors. */
const SOCKETS = 16;

describe('requests in flight', () => {
  it('are limited: one more is refused with the limit, and health checks still succeed', async () => {
    const core = new FakeCore();
    const release = Promise.withResolvers<void>();
    let waiting = 0;
    let state: 'held' | 'released' = 'held';
    const list = core.jobs.list.bind(core);
    core.jobs.list = async (query, consistency) => {
      waiting += 1;
      if (waiting === LIMITS.httpInflight + 1 && state === 'held') throw new Error('one too many came through');
      await release.promise;
      return await list(query, consistency);
    };
    const { ask, port, registry } = await serve(core);
    const get = `GET /v1/jobs HTTP/1.1\r\nhost: 127.0.0.1:${port}\r\n`;
    const pipelined = `${get}\r\n`.repeat(LIMITS.httpInflight / SOCKETS - 1) + `${get}connection: close\r\n\r\n`;
    const held = Array.from({ length: SOCKETS }, () => sendRaw(port, pipelined));
    while (waiting < LIMITS.httpInflight) await new Promise((resolve) => setTimeout(resolve, 10));

    const refused = await ask('GET', '/v1/jobs');
    expect(refused.problem()).toMatchObject({
      status: 429,
      code: 'tooManyRequests',
      limit: { name: 'httpInflight', value: LIMITS.httpInflight },
    });
    expect((await ask('GET', '/healthz')).status).toBe(200);
    expect(await registry.metrics()).toContain(`quorate_http_requests_in_flight ${LIMITS.httpInflight}`);

    state = 'released';
    release.resolve();
    const answers = (await Promise.all(held)).join('');
    expect(answers.match(/HTTP\/1.1 200 /g)).toHaveLength(LIMITS.httpInflight);
    expect((await ask('GET', '/v1/jobs')).status).toBe(200);
  });
});

describe('requests without a token', () => {
  it('have their own limit, so that they cannot block others', async () => {
    const { ask, open, registry } = await serve();
    const headers = { 'content-type': 'application/json', 'content-length': '100' };
    // None of them ever sends its body.
    const held = Array.from({ length: LIMITS.httpPublicInflight }, () => open('POST', '/v1/tokens/exchange', headers));
    for (const call of held) call.on('error', () => undefined).flushHeaders();
    const full = `quorate_http_requests_in_flight ${held.length}\n`;
    while (!(await registry.metrics()).includes(full)) await new Promise((resolve) => setTimeout(resolve, 10));
    const limit = { name: 'httpPublicInflight', value: held.length };
    const refused = await ask('POST', '/v1/tokens/exchange', { json: { token: 'a' } });
    expect(refused.problem()).toMatchObject({ status: 429, limit });
    expect((await ask('GET', '/v1/jobs')).status).toBe(200);
    for (const call of held) call.destroy();
  });

  it('are not waited for when they announce an oversized or unneeded body', async () => {
    const { open } = await serve();
    const statusOf = async (method: string, path: string, length: number) => {
      const headers = { 'content-type': 'application/json', 'content-length': String(length) };
      const call = open(method, path, headers);
      call.on('error', () => undefined).flushHeaders();
      const { statusCode } = await responseTo(call);
      call.destroy();
      return statusCode;
    };
    expect(await statusOf('POST', '/v1/tokens/exchange', LIMITS.publicBodyBytes + 1)).toBe(413);
    expect(await statusOf('GET', '/healthz', 10)).toBe(200);
  });
});

describe('starting', () => {
  it('reports which address is in use', async () => {
    const { port } = await serve();
    await expect(serve(new FakeCore(), { address: { host: '127.0.0.1', port } })).rejects.toMatchObject({
      code: 'conflict',
      message: expect.stringContaining(`127.0.0.1:${port}`) as string,
    });
  });

  it('reports an unknown host name', async () => {
    const address = { host: 'no-such-name.invalid', port: 0 };
    await expect(serve(new FakeCore(), { address })).rejects.toMatchObject({
      code: 'invalidRequest',
      message: expect.stringContaining('no-such-name.invalid') as string,
    });
  });

  it('reports the port that it picked', async () => {
    const { server } = await serve();
    expect(server.address.host).toBe('127.0.0.1');
    expect(server.address.port).toBeGreaterThan(0);
  });
});
