import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { S3Api } from '../../../../node/platform/object-storage/s3-api.ts';
import { readS3Settings } from '../../../../node/platform/object-storage/s3-settings.ts';
import { awsFiles } from '../../../support/backups/aws-files.ts';

const KEY = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
const HOUR_MS = 3_600_000;

interface Signature {
  readonly key: string;
  readonly region: string;
  readonly at: number;
}

interface Answer {
  readonly status: number;
  readonly code?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

const OK: Answer = { status: 200 };

function parseTime(text: string): number {
  return Date.parse(text.replace(/(....)(..)(..T..)(..)(..Z)/, '$1-$2-$3:$4:$5'));
}

function signatureIn(headers: IncomingHttpHeaders): Signature {
  const [, key = '', region = ''] = /Credential=(\w+)\/\d+\/([\w-]+)/.exec(headers.authorization ?? '') ?? [];
  return { key, region, at: parseTime(String(headers['x-amz-date'])) };
}

/** A client whose service answers according to the signature of each request. */
async function serve(env: NodeJS.ProcessEnv, answerTo: (signature: Signature) => Answer, retryCount = 0) {
  const signatures: Signature[] = [];
  const server = createServer((request, response) => {
    const signature = signatureIn(request.headers);
    signatures.push(signature);
    const { status, code, headers } = answerTo(signature);
    response.writeHead(status, headers).end(code && `<Error><Code>${code}</Code></Error>`);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  // The providers of AWS read this variable only from the process.
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
  onTestFinished(() => void vi.unstubAllEnvs());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const settings = await readS3Settings({ ...env, AWS_ENDPOINT_URL: endpoint });
  const api = new S3Api(settings, { bucket: 'b', retries: { count: retryCount, minMs: 2, maxMs: 2 } });
  const send = async (): Promise<void> =>
    (await api.send({ method: 'GET', key: 'k', signal: new AbortController().signal })).discard();
  return { api, send, signatures };
}

describe('the clock of a signature', () => {
  const serviceAhead =
    (aheadMs: number, headers = {}) =>
    ({ at }: Signature): Answer => {
      const now = Date.now() + aheadMs;
      const answer = Math.abs(at - now) > HOUR_MS / 4 ? { status: 403, code: 'RequestTimeTooSkewed' } : OK;
      return { ...answer, headers: { ...headers, date: new Date(now).toUTCString() } };
    };

  it.each([HOUR_MS, -HOUR_MS])('follows a service that is %i ms ahead, also in signed addresses', async (aheadMs) => {
    const { api, send, signatures } = await serve(KEY, serviceAhead(aheadMs));
    await send();
    await send();
    expect(signatures).toHaveLength(3);
    const signedAt = parseTime(new URL(await api.presign('k', 1000)).searchParams.get('X-Amz-Date') ?? '');
    expect(Math.round((signedAt - Date.now()) / HOUR_MS) * HOUR_MS).toBe(aheadMs);
  });

  it('does not follow an answer from a cache', async () => {
    const { send, signatures } = await serve(KEY, serviceAhead(-HOUR_MS, { age: '3600' }));
    await expect(send()).rejects.toThrow('RequestTimeTooSkewed');
    expect(signatures).toHaveLength(1);
  });

  it('does not keep the wrong time of a proxy', async () => {
    let isDenied = false;
    const { send, signatures } = await serve(KEY, (signature) => ({
      ...(isDenied ? { status: 403, code: 'AccessDenied' } : serviceAhead(0)(signature)),
      headers: { date: new Date(Date.now() - HOUR_MS).toUTCString() },
    }));
    await send();
    await send();
    expect(signatures).toHaveLength(2);
    isDenied = true;
    await expect(send()).rejects.toThrow('AccessDenied');
    isDenied = false;
    await send();
  });

  it('gives up on a service whose time keeps jumping', async () => {
    let jumps = 0;
    const { send, signatures } = await serve(KEY, (signature) => serviceAhead((jumps += 1) * HOUR_MS)(signature));
    await expect(send()).rejects.toThrow('RequestTimeTooSkewed');
    expect(signatures).toHaveLength(3);
  });
});

describe('a key in a profile', () => {
  const profileWith = (key: string): string =>
    `[default]\naws_access_key_id = ${key}\naws_secret_access_key = secret\n`;

  it.each([
    { status: 403, code: 'InvalidAccessKeyId' },
    { status: 400, code: 'ExpiredToken' },
  ])('is read again after $code', async (refusal) => {
    const env = await awsFiles({ credentials: profileWith('first') });
    let valid = 'first';
    const { send, signatures } = await serve(env, ({ key }) => (key === valid ? OK : refusal));
    await send();
    valid = 'second';
    await writeFile(join(env.HOME, '.aws/credentials'), profileWith('second'));
    await send();
    expect(signatures.map(({ key }) => key)).toEqual(['first', 'first', 'second']);
  });

  it('is not sent again if it is still the same', async () => {
    const env = await awsFiles({ credentials: profileWith('first') });
    const { send, signatures } = await serve(env, () => ({ status: 403, code: 'InvalidAccessKeyId' }));
    await expect(send()).rejects.toThrow('InvalidAccessKeyId');
    expect(signatures).toHaveLength(1);
  });
});

describe('the region of a profile', () => {
  const wrongRegion: Answer = { status: 400, code: 'AuthorizationHeaderMalformed' };
  const withRegion = async () => ({ ...KEY, ...(await awsFiles({ config: '[default]\nregion = eu-north-1\n' })) });

  it.each([
    ['eu-north-1', ['eu-north-1', 'eu-north-1']],
    ['us-east-1', ['eu-north-1', 'us-east-1', 'us-east-1']],
  ])('works with a bucket in %s', async (actual, tried) => {
    const { send, signatures } = await serve(await withRegion(), ({ region }) =>
      region === actual ? OK : wrongRegion,
    );
    await send();
    await send();
    expect(signatures.map(({ region }) => region)).toEqual(tried);
  });

  it.each(['eu-north-1', 'us-east-1'])('does not hide the error of a bucket in %s', async (actual) => {
    const denied = { status: 403, code: 'AccessDenied' };
    const { send } = await serve(await withRegion(), ({ region }) => (region === actual ? denied : wrongRegion));
    await expect(send()).rejects.toThrow('AccessDenied');
  });
});

describe('a temporary failure', () => {
  it.each([
    [{ 'retry-after': '3' }, 3000],
    [{ 'x-amz-retry-after': '1500' }, 1500],
    [{ 'retry-after': '3600' }, 5000],
    [{}, 0],
  ])('with %j delays the next attempt by %i ms', async (headers, expectedMs) => {
    const answer = { status: 503, code: 'SlowDown', headers };
    const failure = await (await serve(KEY, () => answer)).send().catch((error: unknown) => error);
    const { api } = await serve(KEY, () => OK, 1);
    expect(api.delayMs(failure, 0)).toBeCloseTo(expectedMs, -1);
  });

  it.each([
    [503, 'SlowDown', true],
    [429, '', true],
    [503, 'SlowDownRead', false],
    [500, 'InternalError', false],
  ])('with status %i and the code "%s" shows throttling: %s', async (status, code, isThrottling) => {
    const { api, send } = await serve(KEY, () => ({ status, code }));
    await expect(send()).rejects.toMatchObject({ code: 'peerUnreachable' });
    expect(api.wasThrottled('k')).toBe(isThrottling);
    expect(api.wasThrottled('other')).toBe(false);
  });

  it.each(['Throttling', 'RequestLimitExceeded', 'KMS.ThrottlingException'])('can be a 400 with %s', async (code) => {
    const answers = [{ status: 400, code }];
    await expect((await serve(KEY, () => answers.pop() ?? OK, 1)).send()).resolves.toBeUndefined();
  });
});
