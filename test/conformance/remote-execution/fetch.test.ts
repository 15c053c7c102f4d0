import { createHash, randomBytes } from 'node:crypto';
import { createServer, type IncomingHttpHeaders, type OutgoingHttpHeaders, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { status } from '@grpc/grpc-js';
import { blake3 } from 'hash-wasm';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Fetch } from '../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/asset/v1/remote_asset_pb.js';
import {
  ContentAddressableStorage,
  DigestFunction_Value as Value,
} from '../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { VERSION } from '../../../node/platform/version.ts';
import { codeOf, GrpcClient } from '../../support/grpc-client.ts';
import { IN_CI, leakToken } from '../../support/nodes/leak-token.ts';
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
/** The same site at another origin. */
let other: Server;
let client: GrpcClient;
let asked: string[] = [];
/** The paths that tests add, and the headers of the last request for each. */
const added = new Map<string, { readonly headers: OutgoingHttpHeaders; readonly body?: Buffer }>();
const received = new Map<string, IncomingHttpHeaders>();

beforeAll(async () => {
  site = createServer(({ url = '', headers }, response) => {
    asked.push(url);
    received.set(url, headers);
    const page = added.get(url);
    if (page !== undefined) return void response.writeHead(page.body ? 200 : 302, page.headers).end(page.body);
    if (url === '/endless') return void response.writeHead(200).write('some bytes');
    const isAllowed = url === '/secret' && headers.authorization === 'Basic user';
    const { code, location, body } = isAllowed ? { code: 200, body: SECRET } : (SITE[url] ?? { code: 404 });
    response.writeHead(code, location === undefined ? {} : { location }).end(body);
  });
  other = createServer((request, response) => site.emit('request', request, response));
  for (const server of [site, other]) await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  client = new GrpcClient((await cluster().node(0).requireFile()).grpc ?? '', await cluster().adminToken());
});
afterAll(() => {
  client?.close();
  site?.close();
  other?.close();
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

const hashOf = async (name: string, bytes: Buffer): Promise<string> =>
  name === 'blake3' ? await blake3(bytes) : createHash(name).update(bytes).digest('hex');
const checksum = async (name: string, bytes: Buffer) => [
  { name: 'checksum.sri', value: `${name}-${Uint8Array.fromHex(await hashOf(name, bytes)).toBase64()}` },
];

/** Adds a path to the site. @returns its URL */
function publish(path: string, body: Buffer, headers: OutgoingHttpHeaders = {}): string {
  added.set(path, { headers, body });
  return at(path);
}

function redirect(path: string, location: string): string {
  added.set(path, { headers: { location } });
  return at(path);
}

describe.each([
  ['sha256', Value.SHA256],
  ['blake3', Value.BLAKE3],
] as const)('a client whose digests are %s', (by, digestFunction) => {
  it.each(['sha1', 'sha256', 'sha384', 'sha512', 'blake3'])('gets a file with a %s checksum', async (name) => {
    const bytes = randomBytes(200_000);
    const qualifiers = await checksum(name, bytes);
    const fetch = (uris: string[]) => client.service(Fetch).fetchBlob({ uris, qualifiers, digestFunction });
    expect(await fetch([at('/other')])).toMatchObject({ status: { code: status.INVALID_ARGUMENT } });
    const blobDigest = { hash: await hashOf(by, bytes), sizeBytes: 200_000n };
    const found = { status: { code: status.OK }, blobDigest, digestFunction };
    expect(await fetch([at('/other'), publish('/package', bytes)])).toMatchObject(found);
    const read = await client
      .service(ContentAddressableStorage)
      .batchReadBlobs({ digests: [blobDigest], digestFunction });
    expect(bytes.equals(read.responses[0]!.data)).toBe(true);
    expect(await fetch([at('/gone')])).toMatchObject(found);
  });
});

describe('a checksum that is not the name of the blob', () => {
  it('is not trusted by others if a job of an unprotected ref has fetched the file', async () => {
    const bytes = randomBytes(10);
    const qualifiers = await checksum('sha1', bytes);
    const node = cluster().node(0);
    const job = await leakToken(node.api, { access: 'project', labels: IN_CI });
    onTestFinished(async () => {
      await node.api.cancel(job.id);
    });
    const branch = new GrpcClient((await node.requireFile()).grpc ?? '', job.token);
    onTestFinished(() => branch.close());
    const codeFor = async (caller: GrpcClient, uri: string) =>
      (await caller.service(Fetch).fetchBlob({ uris: [uri], qualifiers })).status?.code;
    expect(await codeFor(branch, publish('/of-branch', bytes))).toBe(status.OK);
    expect(await codeFor(branch, at('/gone'))).toBe(status.OK);
    expect(await codeFor(client, at('/gone'))).toBe(status.NOT_FOUND);
  });

  it('is known only to the project that has fetched the file', async () => {
    const bytes = randomBytes(10);
    const qualifiers = await checksum('sha1', bytes);
    const node = cluster().node(0);
    const { tokens } = await cluster().client(node);
    const codeIn = async (project: string, uri: string) => {
      const { token } = await tokens.create({
        name: project,
        grants: [{ projects: [project], scopes: ['blobs:write'] }],
      });
      const team = new GrpcClient((await node.requireFile()).grpc ?? '', token);
      onTestFinished(() => team.close());
      return (await team.service(Fetch).fetchBlob({ uris: [uri], qualifiers })).status?.code;
    };
    expect(await codeIn('one', publish('/own', bytes))).toBe(status.OK);
    expect(await codeIn('two', at('/gone'))).toBe(status.NOT_FOUND);
    expect(await codeIn('one', at('/gone'))).toBe(status.OK);
  });

  it('may be that of an empty file, with a timeout of zero', async () => {
    const empty = Buffer.alloc(0);
    const request = { uris: [publish('/empty', empty)], qualifiers: await checksum('sha512', empty), timeout: {} };
    expect(await client.service(Fetch).fetchBlob(request)).toMatchObject({
      blobDigest: { hash: await hashOf('sha256', empty), sizeBytes: 0n },
    });
  });

  it.each(['md5-1B2M2Y8AsgTpgAmY7PhCfg==', 'sha512-1B2M2Y8AsgTpgAmY7PhCfg==', 'sha1-%'])(
    'is refused as %s',
    async (value) => {
      const request = { uris: [at('/file')], qualifiers: [{ name: 'checksum.sri', value }] };
      expect(await codeOf(client.service(Fetch).fetchBlob(request))).toBe(status.INVALID_ARGUMENT);
    },
  );
});

describe('a file with a content encoding', () => {
  it.each([
    ['/text.txt', 'gzip', 'decoded', 'gzip'],
    ['/old.txt', 'x-gzip', 'decoded', 'gzip'],
    ['/twice.zip', 'gzip', 'decoded', 'identity'],
    ['/sources.tar.gz', 'gzip', 'sent', 'identity'],
    ['/sources.TGZ?version=1', 'gzip', 'sent', 'identity'],
    ['/tarball', 'gzip', 'sent', 'gzip'],
    ['/brotli.txt', 'br', 'sent', 'gzip'],
  ] as const)('is stored from %s with %s as it is %s', async (path, encoding, form, accepted) => {
    const decoded = randomBytes(100_000);
    const sent = encoding === 'br' ? brotliCompressSync(decoded) : gzipSync(decoded);
    const bytes = { decoded, sent }[form];
    const fetched = await fetchBlob([publish(path, sent, { 'content-encoding': encoding })], bytes);
    expect(fetched).toMatchObject({ blobDigest: { hash: await hashOf('sha256', bytes) } });
    expect(received.get(path)?.['accept-encoding']).toBe(accepted);
  });

  it('stays compressed if its first or its last URL names a gzip file', async () => {
    const decoded = randomBytes(10);
    const gzip = (path: string) => publish(path, gzipSync(decoded), { 'content-encoding': 'gzip' });
    for (const uri of [redirect('/latest', gzip('/1.tgz')), redirect('/2.tgz', gzip('/object'))]) {
      expect(await fetchBlob([uri], decoded)).toMatchObject({ status: { code: status.INVALID_ARGUMENT } });
    }
    const accepted = ['/latest', '/1.tgz', '/object'].map((path) => received.get(path)?.['accept-encoding']);
    expect(accepted).toEqual(['gzip', 'identity', 'identity']);
  });

  it('is refused if it cannot be decoded', async () => {
    const bytes = randomBytes(1000);
    const uri = publish('/damaged', gzipSync(bytes).subarray(0, -4), { 'content-encoding': 'gzip' });
    expect(await fetchBlob([uri], bytes)).toMatchObject({ status: { code: status.INVALID_ARGUMENT } });
  });
});

describe('the headers of a client', () => {
  it('are those for the URL before those for all, and another origin gets only what selects the content', async () => {
    const bytes = randomBytes(10);
    publish('/last', bytes);
    const uris = [redirect('/first', `http://localhost:${(other.address() as AddressInfo).port}/last`)];
    const headers = [
      ['http_header_url:0:Authorization', 'own'],
      ['http_header_url:0:X-List', 'a'],
      ['http_header_url:0:X-List', 'b'],
      ['http_header:Authorization', 'common'],
      ['http_header:Private-Token', 'secret'],
      ['http_header:Accept', 'application/octet-stream'],
      ['http_header:Host', 'other.example'],
    ] as const;
    const qualifiers = [...sri(bytes), ...headers.map(([name, value]) => ({ name, value }))];
    expect(await client.service(Fetch).fetchBlob({ uris, qualifiers })).toMatchObject({ status: { code: status.OK } });
    const both = {
      host: expect.stringMatching(/^localhost:/),
      connection: 'keep-alive',
      'user-agent': `quorate/${VERSION}`,
      accept: 'application/octet-stream',
      'accept-encoding': 'gzip',
    };
    expect(received.get('/first')).toEqual({
      ...both,
      authorization: 'own',
      'x-list': 'a, b',
      'private-token': 'secret',
    });
    expect(received.get('/last')).toEqual(both);
  });
});
