import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { openTarget } from '../../../../node/backups/targets/open-target.ts';
import { bucketUrl, S3Api } from '../../../../node/platform/object-storage/s3-api.ts';
import { readS3Settings } from '../../../../node/platform/object-storage/s3-settings.ts';
import { S3Target } from '../../../../node/platform/object-storage/s3-target.ts';
import { readObject } from '../../../../node/platform/object-storage/target.ts';
import { nextOnThisMachine } from '../../../../node/cli/terminal/next-steps.ts';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import { parseS3Address } from '../../../../src/backups/s3-address.ts';
import type { Fault } from '../../../../src/base/errors.ts';
import { keysIn } from '../../../support/backups/target-contract.ts';

// What a real service cannot be made to do. test/e2e/cluster/backup-schedule.test.ts uses one.

type Reply = (response: ServerResponse) => void;

const KEY = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret', AWS_SESSION_TOKEN: 'session-token' };

const ok =
  (body = '', headers = {}, status = 200): Reply =>
  (response) =>
    response.writeHead(status, headers).end(body);
const error = (status: number, code: string, message = '', headers = {}): Reply =>
  ok(`<Error><Code>${code}</Code><Message>${message}</Message></Error>`, headers, status);
const reset: Reply = (response) => response.destroy();
const item = (key: string): string =>
  `<Contents><Key>p/${key}</Key><Size>1</Size><LastModified>2020-01-01T00:00:00Z</LastModified></Contents>`;
const page = (content: string): Reply => ok(`<ListBucketResult>${content}</ListBucketResult>`);
const BEGUN = ok('<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>');

/** A target whose service gives these replies in order, and repeats the last one. */
const serve = (...replies: readonly Reply[]) => serveAt('s3://b/p', replies);

async function serveAt(address: string, replies: readonly Reply[]): Promise<{ target: S3Target; requests: string[] }> {
  const requests: string[] = [];
  const server = createServer((request, response) => {
    const { method, url, headers } = request;
    const encryption = ['', '-aws-kms-key-id'].flatMap((end) => headers[`x-amz-server-side-encryption${end}`]);
    const count = requests.push(
      [method, url, headers.range, headers['if-match'], ...encryption].filter(Boolean).join(' '),
    );
    request.resume().on('end', () => (replies[count - 1] ?? replies.at(-1))?.(response));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const env = { ...KEY, AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` };
  const api = new S3Api(await readS3Settings(env), { bucket: 'b', retries: { count: 5, minMs: 1, maxMs: 1 } });
  const options = { ...parseS3Address(address)!, partBytes: 4, signal: new AbortController().signal };
  return { target: new S3Target(api, options), requests };
}

describe('a bucket as a target', () => {
  it('repeats a request after failures that may pass, but not forever', async () => {
    await (await serve(error(503, 'SlowDown'), reset, ok())).target.put('k', Buffer.from('x'));
    const { target, requests } = await serve(error(500, 'InternalError', 'disk'));
    await expect(target.put('k', Buffer.from('x'))).rejects.toThrow(
      /PUT s3:\/\/b\/p\/k: .* 500 \(InternalError: disk\)/,
    );
    expect(requests).toHaveLength(6);
  });

  it('gives up sooner if the service has never answered', async () => {
    const { target, requests } = await serve(reset);
    const failure = (await target.delete('k').catch((cause: unknown) => cause)) as Fault;
    expect(failure.message).toContain('does not answer');
    expect(nextOnThisMachine(failure, 'backup')).toContain('AWS_ENDPOINT_URL');
    expect(requests).toHaveLength(4);
  });

  it.each([
    [error(403, 'InvalidToken', 'session-token is bad'), /403 \(InvalidToken: \*\*\* is bad\)/],
    [error(403, 'SecondLevelDomainForbidden'), /addressing=virtual/],
    [error(404, 'NoSuchBucket'), /NoSuchBucket/],
    [ok('<html>not found</html>', {}, 404), /answered with 404$/],
    [error(301, 'PermanentRedirect', '', { 'x-amz-bucket-region': 'eu-north-1' }), /set AWS_REGION=eu-north-1/],
  ])('reports a refusal at once, and not as a missing object: %#', async (reply, message) => {
    const { target, requests } = await serve(reply);
    await expect(target.get('k')).rejects.toThrow(message);
    expect(requests).toHaveLength(1);
  });

  it('takes AccessDenied for a missing object only if a list shows that it is missing', async () => {
    const denied = error(403, 'AccessDenied');
    const listOf = (key: string): Reply => page(`${item(key)}<IsTruncated>false</IsTruncated>`);
    const missing = await serve(denied, listOf('k2'));
    expect(await missing.target.get('k')).toBeNull();
    expect(missing.requests[1]).toBe('GET /b?list-type=2&prefix=p%2Fk');
    await expect((await serve(denied, listOf('k'))).target.get('k')).rejects.toThrow(
      /GET s3:\/\/b\/p\/k.*AccessDenied/,
    );
    await expect((await serve(denied)).target.get('k')).rejects.toThrow(/GET s3:\/\/b\/p\/k.*AccessDenied/);
  });

  it('finds unfinished uploads in a service that does not list them by prefix', async () => {
    const uploadsOf = (...keys: readonly string[]): Reply => {
      const uploads = keys.map((key) => `<Upload><Key>${key}</Key><UploadId>u</UploadId></Upload>`).join('');
      return ok(`<ListMultipartUploadsResult>${uploads}<IsTruncated>false</IsTruncated></ListMultipartUploadsResult>`);
    };
    const { target, requests } = await serve(uploadsOf(), uploadsOf('p/f/own', 'p/f/other', 'q/f/own'), ok());
    await target.removeUnfinished('f/', /^own$/);
    expect(requests).toEqual(['GET /b?uploads=&prefix=p%2Ff%2F', 'GET /b?uploads=', 'DELETE /b/p/f/own?uploadId=u']);

    const limited = await serve(uploadsOf(), error(403, 'AccessDenied'));
    await expect(limited.target.removeUnfinished('f/', /^own$/)).resolves.toBeUndefined();
  });

  it('continues a broken download, of the same object only', async () => {
    const broken: Reply = (response) =>
      response.writeHead(200, { 'content-length': 6, etag: '"e"' }).write('abc', () => response.socket?.end());
    const { target, requests } = await serve(broken, ok('def', { 'content-range': 'bytes 3-5/6' }, 206));
    expect(String(await readObject(target, 'k', 10))).toBe('abcdef');
    expect(requests).toEqual(['GET /b/p/k', 'GET /b/p/k bytes=3- "e"']);
  });

  it('refuses the whole object in place of a range', async () => {
    const { target } = await serve(ok('abcdef'));
    await expect(target.get('k', { offset: 2, length: 2 })).rejects.toThrow(/valid range/);
  });

  it('lists all pages', async () => {
    const { target, requests } = await serve(
      page(
        `${item('a')}${item('folder/')}<IsTruncated>true</IsTruncated><NextContinuationToken>t+/=</NextContinuationToken>`,
      ),
      page(`${item('b')}<IsTruncated>false</IsTruncated>`),
    );
    expect(await keysIn(target)).toEqual(['a', 'b']);
    expect(requests[1]).toBe('GET /b?list-type=2&prefix=p%2F&continuation-token=t%2B%2F%3D');
  });

  it.each([
    ['cut short', ok(`<ListBucketResult><IsTruncated>false</IsTruncated>${item('a')}`)],
    ['from another server', ok('<html></html>')],
    ['without an end', page(item('a'))],
    ['without its next page', page('<IsTruncated>true</IsTruncated>')],
    ['endless', page('<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>')],
  ])('refuses a list that is %s', async (_, reply) => {
    await expect(keysIn((await serve(reply)).target)).rejects.toMatchObject({ code: 'peerUnreachable' });
  });

  it('repeats a single part, and aborts an upload whose completion fails with the status 200', async () => {
    const part = ok('', { etag: '"e"' });
    const { target, requests } = await serve(BEGUN, part, reset, part, error(200, 'InvalidPart'), ok());
    await expect(target.put('k', singleChunk(Buffer.from('abcdef')))).rejects.toThrow(/InvalidPart/);
    expect(requests).toEqual([
      'POST /b/p/k?uploads=',
      ...[1, 2, 2].map((number) => `PUT /b/p/k?partNumber=${number}&uploadId=u`),
      'POST /b/p/k?uploadId=u',
      'DELETE /b/p/k?uploadId=u',
    ]);
  });

  it.each(['own', 'earlier', 'no'])('finds its %s object after the answer to a completion was lost', async (kind) => {
    let mark: unknown = 'earlier';
    const begun: Reply = (response) => {
      if (kind === 'own') mark = response.req.headers['x-amz-meta-upload'];
      BEGUN(response);
    };
    const found: Reply = (response) => ok('a', { 'x-amz-meta-upload': mark }, 206)(response);
    const last = kind === 'no' ? error(404, 'NoSuchKey') : found;
    const { target } = await serve(begun, ok('', { etag: '"e"' }), reset, error(404, 'NoSuchUpload'), last);
    const result = await target.put('k', singleChunk(Buffer.from('abcd'))).then(() => 'stored', String);
    expect(result).toContain(kind === 'own' ? 'stored' : 'NoSuchUpload');
  });

  it('asks for encryption in the requests that create an object, and in no others', async () => {
    const replies = [BEGUN, ok('<CompleteMultipartUploadResult/>', { etag: '"e"' })];
    const { target, requests } = await serveAt('s3://b/p?sse=aws:kms&sse-kms-key-id=alias/a', replies);
    for (const text of ['abcd', 'a']) await target.put('k', singleChunk(Buffer.from(text)));
    await target.put('k', Buffer.from('a'));
    await target.create('k', Buffer.from('a'));
    await readObject(target, 'k', 100);
    expect(requests).toEqual([
      'POST /b/p/k?uploads= aws:kms alias/a',
      'PUT /b/p/k?partNumber=1&uploadId=u',
      'POST /b/p/k?uploadId=u',
      ...Array.from({ length: 3 }, () => 'PUT /b/p/k aws:kms alias/a'),
      'GET /b/p/k',
    ]);
  });

  it.each([
    ['s3://b', null, 'eusc-de-east-1', 'https://b.s3.eusc-de-east-1.amazonaws.eu'],
    ['s3://a.b', null, 'cn-north-1', 'https://s3.cn-north-1.amazonaws.com.cn/a.b'],
    ['s3://b?addressing=path', null, 'us-gov-west-1', 'https://s3.us-gov-west-1.amazonaws.com/b'],
    ['s3://tenant:b/p', 'http://store.test', 'any', 'http://store.test/tenant%3Ab'],
    ['s3://b/p/?addressing=virtual', 'http://store.test:9000', 'any', 'http://b.store.test:9000'],
  ])('finds the URL of %s', (address, endpoint, region, url) => {
    expect(bucketUrl({ endpoint, region }, parseS3Address(address)!)).toBe(url);
  });

  it('creates an object in a service without conditional writes', async () => {
    const unknown = error(501, 'NotImplemented');
    expect(await (await serve(unknown, error(404, 'NoSuchKey'), ok())).target.create('k', Buffer.from('x'))).toBe(true);
    expect(await (await serve(unknown, ok('y'))).target.create('k', Buffer.from('x'))).toBe(false);
  });

  it.each([
    ['', {}, /a folder or s3:/],
    ['gs://bucket', {}, /a folder or s3:/],
    ['s3:/bucket', {}, /a folder or s3:/],
    ['s3://b?see=AES256', {}, /the options/],
    ['s3://b?sse=', {}, /the options/],
    ['s3://b?sse=a&sse=b', {}, /the options/],
    ['s3://b?addressing=host', {}, /the options/],
    ['s3://b?sse-kms-key-id=k', {}, /needs an algorithm/],
    ['s3://B?addressing=virtual', {}, /without capitals/],
    ['s3://b?addressing=virtual', { AWS_ENDPOINT_URL: 'http://127.0.0.1:1' }, /host name/],
    ['s3://', {}, /consist of letters/],
    ['s3://id:password@bucket', {}, /^(?!.*password).*consist of letters/],
    ['s3://localhost:9000/bucket', {}, /consist of letters/],
    ['s3://bucket/../other', {}, /consist of letters/],
    ['s3://bucket', { AWS_ENDPOINT_URL: 'localhost:9000' }, /must be a URL/],
    ['s3://bucket', { AWS_REGION: 'x.example/' }, /region/],
    ['s3://bucket', { AWS_SECRET_ACCESS_KEY: '' }, /AWS_SECRET_ACCESS_KEY is not set/],
    ['s3://bucket', { AWS_SECRET_ACCESS_KEY: 'a\nb' }, /one word/],
    ['s3://bucket', { AWS_CA_BUNDLE: '/no/such/file' }, /AWS_CA_BUNDLE cannot be read/],
  ])('refuses %j with %j', async (text, env, message) => {
    await expect(openTarget(text, { ...KEY, ...env })).rejects.toThrow(message);
  });
});

describe('a signed address', () => {
  async function targetOf(address: string, env: NodeJS.ProcessEnv): Promise<S3Target> {
    const parsed = parseS3Address(address)!;
    const api = new S3Api(await readS3Settings(env), { ...parsed, retries: { count: 0, minMs: 0, maxMs: 0 } });
    return new S3Target(api, { ...parsed, partBytes: 4, signal: new AbortController().signal });
  }

  async function addressOf(address: string, env: NodeJS.ProcessEnv, lifetimeMs = 60_000): Promise<URL> {
    return new URL(await (await targetOf(address, env)).signedAddress('test.txt', lifetimeMs));
  }

  it('signs its range', async () => {
    const target = await targetOf('s3://b/p', { ...KEY, AWS_ENDPOINT_URL: 'http://127.0.0.1:1' });
    const { searchParams } = new URL(await target.signedAddress('pack', 60_000, { offset: 1, length: 2 }));
    expect(searchParams.get('X-Amz-SignedHeaders')).toBe('host;range');
  });

  it.each([
    { service: 'refuses If-Range', signed: 206, other: 403, conditional: 403, enforces: true },
    { service: 'ignores If-Range', signed: 206, other: 403, conditional: 206, enforces: true },
    { service: 'obeys If-Range', signed: 206, other: 403, conditional: 200, enforces: false },
    { service: 'accepts other ranges', signed: 206, other: 206, conditional: 206, enforces: false },
    { service: 'ignores ranges', signed: 200, other: 403, conditional: 403, enforces: false },
    { service: 'refuses all addresses', signed: 403, other: 403, conditional: 403, enforces: false },
    { service: 'is throttling', signed: 206, other: 403, conditional: 503, enforces: false },
  ])('is limited to its range if the service $service: $enforces', async ({ signed, other, conditional, enforces }) => {
    const server = createServer(({ headers }, response) => {
      const status = headers.range === 'bytes=0-0' ? signed : other;
      response.writeHead('if-range' in headers ? conditional : status).end();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const target = await targetOf('s3://b/p', { ...KEY, AWS_ENDPOINT_URL: endpoint });
    expect(await target.enforcesRanges('pack')).toBe(enforces);
  });

  it('has the signature of the example in the reference of S3', async () => {
    vi.setSystemTime('2013-05-24T00:00:00Z');
    onTestFinished(() => void vi.useRealTimers());
    const env = {
      AWS_ACCESS_KEY_ID: 'AKIAIOSFODNN7EXAMPLE',
      AWS_SECRET_ACCESS_KEY: 'wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY',
      AWS_ENDPOINT_URL: 'https://s3.amazonaws.com',
    };
    const { searchParams } = await addressOf('s3://examplebucket?addressing=virtual', env, 24 * 3_600_000);
    expect(searchParams.get('X-Amz-Signature')).toBe(
      'aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404',
    );
  });

  it('has the session token but not the secret, and needs no header for encryption', async () => {
    const env = { ...KEY, AWS_SESSION_TOKEN: 'a+b/c=', AWS_ENDPOINT_URL: 'http://127.0.0.1:1' };
    const { href, pathname, searchParams } = await addressOf('s3://b/p?sse=aws:kms', env);
    expect(pathname).toBe('/b/p/test.txt');
    expect(Object.fromEntries(searchParams)).toMatchObject({
      'X-Amz-Expires': '60',
      'X-Amz-Security-Token': 'a+b/c=',
      'X-Amz-SignedHeaders': 'host',
    });
    expect(href).not.toMatch(/secret|encryption/);
  });
});
