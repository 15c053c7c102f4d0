import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, request as requestHttp } from 'node:http';
import { Agent, request as requestHttps } from 'node:https';
import { type AddressInfo, connect as connectTcp, Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import type { TlsConfig } from '../../../../node/platform/net/tls-config.ts';
import { createGuard } from '../../../../node/server/http/requests/guard.ts';
import { SecureConnections } from '../../../../node/server/http/requests/secure-connections.ts';
import type { HttpOptions } from '../../../../node/server/http/server.ts';
import { makeCertificate } from '../../../support/certificate.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { FakeCore } from './fake-core.ts';
import { responseTo, serve, readReply, type Reply } from './serving.ts';

const folder = await makeTempFolder('https');
const allowedOrigins = new Set<string>();
const tls = makeCertificate(folder.path, { hosts: ['localhost', '127.0.0.1', 'node-1.test'] });
afterAll(() => folder.remove());

const serveSecure = (options: Partial<HttpOptions> = {}) => serve(new FakeCore(), { tls, ...options });

async function ask(url: string, headers: Readonly<Record<string, string>> = {}, body = ''): Promise<Reply> {
  // The name of the host is checked by the certificate, not by the Host header.
  const trust = { ca: tls.certificate, servername: 'localhost' };
  const options = { method: body === '' ? 'GET' : 'POST', headers, agent: false, ...trust } as const;
  const call = url.startsWith('https:') ? requestHttps(url, options) : requestHttp(url, options);
  const answer = responseTo(call);
  call.end(body);
  return await readReply(await answer);
}

describe('a node with a certificate', () => {
  it('serves HTTPS', async () => {
    const { port } = await serveSecure();
    expect((await ask(`https://127.0.0.1:${port}/healthz`)).status).toBe(200);
  });

  it('serves requests one after another on a connection', async () => {
    const { port } = await serveSecure();
    const agent = new Agent({ keepAlive: true, maxSockets: 1, ca: tls.certificate });
    onTestFinished(() => agent.destroy());
    const ports = new Set<number | undefined>();
    for (let count = 0; count < 3; count += 1) {
      const call = requestHttps(`https://127.0.0.1:${port}/healthz`, { agent });
      const answer = responseTo(call);
      call.end();
      expect((await readReply(await answer)).status).toBe(200);
      ports.add(call.socket?.localPort);
    }
    expect(ports.size).toBe(1);
  });

  it('serves HTTP to programs of its machine, with bodies of any size', async () => {
    const { port, core } = await serveSecure();
    const script = 'x'.repeat(200_000);
    const body = JSON.stringify({ command: ['sh', '-c', 'true'], stdin: script });
    const answer = await ask(`http://127.0.0.1:${port}/v1/jobs`, { 'content-type': 'application/json' }, body);
    expect(answer.status, answer.text.slice(0, 300)).toBe(201);
    expect(JSON.stringify(core.calls)).toContain(script);
  });

  it('serves only the names in its certificate', async () => {
    const { port } = await serveSecure();
    expect((await ask(`https://127.0.0.1:${port}/healthz`, { host: `node-1.test:${port}` })).status).toBe(200);
    expect((await ask(`https://127.0.0.1:${port}/healthz`, { host: `node-2.test:${port}` })).status).toBe(403);
  });

  it('reports a URL whose name its certificate is valid for', async () => {
    const address = { host: '127.0.0.2', port: 0 };
    const named = await serveSecure({ address, allowedHosts: ['other.test', 'node-1.test'] });
    expect(named.server.url).toBe(`https://node-1.test:${named.port}`);
    expect(named.server.localUrl).toBe(`http://127.0.0.2:${named.port}`);
    expect((await serveSecure({ address, allowedHosts: ['node-1.test:443'] })).server.url).toBe(
      'https://node-1.test:443',
    );
    const nameless = await serveSecure({ address });
    expect(nameless.server.url).toBe(`https://127.0.0.2:${nameless.port}`);
  });

  it('refuses HTTP from other machines and suggests HTTPS', () => {
    const secure = { isValidFor: () => false };
    const guard = createGuard({ boundHost: '10.0.0.1', boundPort: 1, allowedHosts: [], allowedOrigins, secure });
    const from = (remoteAddress: string) => {
      const socket = Object.defineProperties(new Socket(), {
        remoteAddress: { value: remoteAddress },
        localAddress: { value: '10.0.0.1' },
      });
      return { method: 'GET', headers: { host: '10.0.0.1:1' }, rawHeaders: [], socket };
    };
    expect(() => guard.check(from('10.0.0.2'))).toThrow('https:// instead of http://');
    expect(() => guard.check(from('10.0.0.1'))).not.toThrow();
  });
});

describe('a node that other machines can reach', () => {
  it("serves the host in a pool's URL, also for the machines that remain after a change", () => {
    const urls: string[] = [];
    const options = { boundHost: '0.0.0.0', boundPort: 1, allowedHosts: [], allowedOrigins, secure: null };
    const guard = createGuard({ ...options, poolUrls: () => urls });
    const ask = (host: string) => () =>
      guard.check({ method: 'GET', headers: { host }, rawHeaders: [], socket: new Socket() });
    expect(ask('login.example:1')).toThrow('Host header');
    for (const url of ['http://Login.example:1', 'http://next.example:1']) {
      urls[0] = url;
      expect(ask('other.example:1')).toThrow('Host header');
      expect(ask('login.example:1')).not.toThrow();
    }
  });

  const address = { host: '0.0.0.0', port: 0 };

  it('names an address that clients and jobs can connect to', async () => {
    const { server, port } = await serve(new FakeCore(), { address });
    expect(server.localUrl).toBe(`http://127.0.0.1:${port}`);
    const own = Object.values(networkInterfaces()).flatMap((all = []) =>
      all.map((one) => `http://${one.address}:${port}`),
    );
    expect(own).toContain(server.url);
  });

  it('names its advertised URL, and accepts the host in it', async () => {
    const { server, port } = await serve(new FakeCore(), { address, url: 'http://pod-1.test:80' });
    expect(server.url).toBe('http://pod-1.test:80');
    const statusAs = async (host: string) => (await ask(`http://127.0.0.1:${port}/healthz`, { host })).status;
    expect(await statusAs('pod-1.test')).toBe(200);
    expect(await statusAs('pod-2.test')).toBe(403);
  });

  it('logs one warning while it has no certificate', async () => {
    const warnings = (text: string) => text.match(/not encrypted.*--http-tls-cert/g);
    expect(warnings((await serve(new FakeCore(), { address })).logged())).toHaveLength(1);
    expect(warnings((await serveSecure({ address })).logged())).toBeNull();
    expect(warnings((await serve()).logged())).toBeNull();
  });
});

describe('connections', () => {
  it('use a renewed certificate from then on, and the last usable one while the files are broken', async () => {
    const renewing = await makeTempFolder('https-renewal');
    onTestFinished(() => renewing.remove());
    const first = makeCertificate(renewing.path);
    const { port, secure, problems } = await listen(first);
    const before = await handshake(port, first);

    const second = makeCertificate(renewing.path);
    await secure.review();
    await handshake(port, second);
    expect(before.destroyed).toBe(false);

    await writeFile(first.certificateFile, first.certificate);
    await secure.review();
    expect(problems.at(-1)).toBeNull();
    await secure.review();
    expect(problems.at(-1)).toContain('belongs to another certificate');
    await handshake(port, second);
  });

  it('end when their client disconnects, whatever it has sent', async () => {
    const { port, server } = await listen(tls);
    (await handshake(port, tls)).destroy();
    const silent = connectTcp(port, '127.0.0.1');
    await once(silent, 'connect');
    silent.end().resume();
    await waitUntil('the server to have no connections', async () => {
      return (await promisify(server.getConnections.bind(server))()) === 0 ? true : null;
    });
  });

  it('end when the server is closed, also before a request', async () => {
    const { port, secure } = await listen(tls);
    const silent = connectTcp(port, '127.0.0.1');
    await once(silent, 'connect');
    const idle = await handshake(port, tls);
    const ended = Promise.all([once(silent.resume(), 'close'), once(idle.resume(), 'close')]);
    secure.close();
    await ended;
  });
});

async function listen(certificate: TlsConfig) {
  const problems: (string | null)[] = [];
  const dependencies = {
    logger: { info: () => undefined },
    reportCertificate: (problem: string | null) => void problems.push(problem),
  };
  const secure = new SecureConnections(dependencies, { tls: certificate, timeoutMs: 60_000 });
  const server = createServer((_request, response) => response.end());
  secure.serve(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    secure.close();
  });
  return { port: (server.address() as AddressInfo).port, secure, server, problems };
}

/** A connection to a server that has this certificate; it fails for any other. */
async function handshake(port: number, { certificate }: TlsConfig): Promise<TLSSocket> {
  const socket = connectTls({ port, host: '127.0.0.1', ca: certificate });
  await once(socket, 'secureConnect');
  return socket;
}
