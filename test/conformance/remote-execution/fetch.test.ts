import { createHash } from 'node:crypto';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Fetch } from '../../../node/layers/bazel/protocol/gen/build/bazel/remote/asset/v1/remote_asset_pb.js';
import { codeOf, GrpcClient } from '../../support/grpc-client.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';

const FILE = Buffer.from('a file of the web');
/** What `/secret` answers to those who send a password. */
const SECRET = Buffer.from('a secret file');
/** What each path of the site answers. */
const SITE: Readonly<Record<string, { readonly code: number; readonly location?: string; readonly body?: Buffer }>> = {
  '/file': { code: 200, body: FILE },
  '/moved': { code: 302, location: '/file' },
  '/out': { code: 302, location: 'http://127.0.0.2:1/metadata' },
  '/other': { code: 200, body: Buffer.from('another') },
  '/secret': { code: 401 },
  '/broken': { code: 503 },
  '/round': { code: 302, location: '/round' },
};

const cluster = useCluster({ size: 1, flags: ['--allow-fetch', 'localhost'] });
let site: Server;
let client: GrpcClient;
let asked: string[] = [];

beforeAll(async () => {
  site = createServer(({ url = '', headers }, response) => {
    asked.push(url);
    if (url === '/endless') return void response.writeHead(200).write('some bytes');
    const isAllowed = url === '/secret' && headers.authorization === 'Basic user';
    const { code, location, body } = isAllowed ? { code: 200, body: SECRET } : (SITE[url] ?? { code: 404 });
    response.writeHead(code, location === undefined ? {} : { location }).end(body);
  });
  await new Promise<void>((resolve) => site.listen(0, '127.0.0.1', resolve));
  client = new GrpcClient((await cluster().node(0).requireFile()).grpc ?? '', await cluster().adminToken());
});
afterAll(() => {
  client?.close();
  site?.close();
});

const at = (path: string, host = 'localhost') => `http://${host}:${(site.address() as AddressInfo).port}${path}`;
const sri = (bytes: Buffer) => [
  { name: 'checksum.sri', value: `sha256-${createHash('sha256').update(bytes).digest('base64')}` },
];
const fetchBlob = (uris: readonly string[], bytes = FILE) =>
  client.service(Fetch).fetchBlob({ uris: [...uris], qualifiers: sri(bytes) });

describe('a remote asset', () => {
  it('is refused if its checksum is wrong, wherever it comes from', async () => {
    expect(await fetchBlob([at('/other')])).toMatchObject({ status: { code: status.INVALID_ARGUMENT } });
    expect(await fetchBlob([at('/round')])).toMatchObject({ status: { code: status.NOT_FOUND } });
    expect(await codeOf(client.service(Fetch).fetchBlob({ uris: [at('/file')] }))).toBe(status.INVALID_ARGUMENT);
  });

  it('is fetched only from allowed hosts, also after a redirect', async () => {
    const forbidden = { status: { code: status.PERMISSION_DENIED } };
    expect(await fetchBlob([at('/file', '127.0.0.1')])).toMatchObject(forbidden);
    expect(await fetchBlob([at('/out')])).toMatchObject(forbidden);
    expect(await fetchBlob(['file:///etc/passwd'])).toMatchObject({ status: { code: status.INVALID_ARGUMENT } });
  });

  it('that the site does not serve is reported with the reason', async () => {
    expect(await fetchBlob([at('/secret')])).toMatchObject({ status: { code: status.PERMISSION_DENIED } });
    expect(await fetchBlob([at('/broken')])).toMatchObject({ status: { code: status.UNAVAILABLE } });
    const late = { uris: [at('/endless'), at('/file')], qualifiers: sri(Buffer.from('x')) };
    const timeout = { seconds: 0n, nanos: 200_000_000 };
    expect(await client.service(Fetch).fetchBlob({ ...late, timeout })).toMatchObject({
      status: { code: status.DEADLINE_EXCEEDED },
    });
  });

  it('is fetched with the headers of the client; other qualifiers are refused', async () => {
    const fetch = (name: string, value: string) => {
      const qualifiers = [...sri(SECRET), { name, value }];
      return client.service(Fetch).fetchBlob({ uris: [at('/gone'), at('/secret')], qualifiers });
    };
    expect(await codeOf(fetch('vcs.branch', 'main'))).toBe(status.INVALID_ARGUMENT);
    const denied = { status: { code: status.PERMISSION_DENIED } };
    expect(await fetch('http_header_url:0:authorization', 'Basic user')).toMatchObject(denied);
    expect(await fetch('http_header_url:1:authorization', 'Basic user')).toMatchObject({ uri: at('/secret') });
  });

  it('is stored as a blob after a download from one of its URLs, and is not fetched again', async () => {
    const digest = { hash: createHash('sha256').update(FILE).digest('hex'), sizeBytes: BigInt(FILE.length) };
    const fetched = await fetchBlob([at('/gone'), at('/moved')]);
    expect(fetched).toMatchObject({ status: { code: status.OK }, uri: at('/moved'), blobDigest: digest });
    asked = [];
    expect(await fetchBlob([at('/moved')])).toMatchObject({ blobDigest: digest });
    expect(asked).toEqual([]);
  });
});
