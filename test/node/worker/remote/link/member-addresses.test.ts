import { createServer, type IncomingMessage } from 'node:http';
import https from 'node:https';
import { connect, type Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { MemberAddress } from '../../../../../node/worker/remote/link/member-addresses.ts';
import { makeCertificate } from '../../../../support/certificate.ts';
import { makeTempFolder } from '../../../../support/temp-folder.ts';
import { listen } from '../listen.ts';

/** A member with TLS, and a proxy that leads every tunnel to it. */
async function memberBehindProxy() {
  const folder = await makeTempFolder('agent');
  onTestFinished(() => folder.remove());
  const { certificate, key } = makeCertificate(folder.path, { hosts: ['member.test', '127.0.0.1'] });
  const member = await listen(https.createServer({ cert: certificate, key }, (_, response) => response.end('member')));
  const tunnels: (string | undefined)[] = [];
  const server = createServer().on('connect', ({ url, headers }: IncomingMessage, socket: Socket) => {
    if (headers['proxy-authorization'] !== `Basic ${btoa('me:p@ss')}`)
      return void socket.end('HTTP/1.1 407 No\r\n\r\n');
    tunnels.push(url);
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    socket.pipe(connect(member.port, '127.0.0.1').on('error', () => {})).pipe(socket);
  });
  const { port } = await listen(server);
  return { ca: certificate, port: member.port, tunnels, proxy: new URL(`http://me:p%40ss@127.0.0.1:${port}`) };
}

async function get(url: string, { proxy, ca }: { proxy: URL | null; ca: string | undefined }): Promise<string> {
  const address = new MemberAddress(url, { ca, env: { HTTPS_PROXY: proxy?.href, HTTP_PROXY: proxy?.href } });
  onTestFinished(() => address.agent.destroy());
  const answer = await address.send('/', { signal: new AbortController().signal });
  expect(answer.certificate?.trim()).toBe(ca?.trim());
  return String(await answer.bytes(100));
}

describe('the address of a member', () => {
  it('trusts a member only with its certificate', async () => {
    const { ca, port } = await memberBehindProxy();
    const url = `https://127.0.0.1:${port}`;
    expect(await get(url, { proxy: null, ca })).toBe('member');
    await expect(get(url, { proxy: null, ca: undefined })).rejects.toThrow(/self-signed/);
  });

  it('tunnels through a proxy, and checks the name of the member', async () => {
    const { ca, proxy, tunnels } = await memberBehindProxy();
    expect(await get('https://member.test', { proxy, ca })).toBe('member');
    expect(tunnels).toEqual(['member.test:443']);
    await expect(get('https://other.test', { proxy, ca })).rejects.toThrow(/does not match/);
    await expect(get('https://member.test', { proxy: new URL(proxy.origin), ca })).rejects.toThrow(
      /with 407 instead of a node/,
    );
    await expect(get('http://member.test', { proxy, ca })).rejects.toThrow('through the proxy');
    expect(tunnels.at(-1)).toBe('member.test:80');
  });
});
