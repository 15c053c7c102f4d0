import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { retryBudget } from '../../../src/async/retry.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import type { FetchInit } from '../../../src/client/http/transport.ts';

const MIB = 1024 * 1024;
const HASH = 'a'.repeat(64);
const BLOB = new Blob([new Uint8Array(2 * MIB)]);

/** Each request takes a minute. Null cuts it. */
function behindProxy(answer: (init: FetchInit, query: URLSearchParams) => Response | null) {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const methods: string[] = [];
  const fetch = async (url: string, init: FetchInit) => {
    methods.push(init.method);
    vi.advanceTimersByTime(60_000);
    return answer(init, new URL(url).searchParams) ?? Promise.reject(new Error('cut'));
  };
  return { methods, blobs: new QuorateClient({ urls: ['http://proxy.test'], fetch }).blobs };
}

function page(status: number): Response {
  return new Response('<html>', { status, headers: { 'content-type': 'text/html' } });
}

it.each([200, 403, 404, 407, 413, 431])('reports a page with %i at once', async (status) => {
  const { blobs, methods } = behindProxy(() => page(status));
  const error = { code: 'badAnswer', message: expect.stringMatching(`a proxy .* ${status}`) as unknown };
  await expect(blobs.put(HASH, BLOB)).rejects.toMatchObject(error);
  await expect(blobs.stat(HASH)).rejects.toMatchObject(error);
  expect(methods).toEqual(['PUT', 'HEAD']);
});

it.each([null, 502, 503, 504])('repeats a request that ends with %s after a minute', async (status) => {
  const answers = [status === null ? null : page(status), Response.json({ missing: [] })];
  expect(await behindProxy(() => answers.shift()!).blobs.missing([])).toEqual([]);
});

it('tries one address five times although each try hangs', async () => {
  const { blobs, methods } = behindProxy(() => null);
  await expect(blobs.missing([])).rejects.toMatchObject({ code: 'noNodeReachable' });
  expect(methods).toHaveLength(5);
});

it.each([403, 404])('waits out a page with %i at an address that has worked', async (status) => {
  const part = (stored: boolean) => Response.json({ upload: 'one', offset: 0, stored });
  const answers = [null, part(false), page(status), part(true), page(status), Response.json({ missing: [] })];
  const { blobs } = behindProxy(() => answers.shift()!);
  await blobs.put(HASH, BLOB);
  expect(await blobs.missing([])).toEqual([]);
});

it('uploads a blob in parts that are small enough to arrive, and waits for its copies', async () => {
  let offset = 0;
  let polls = 0;
  const { blobs } = behindProxy(({ body }, query) => {
    const size = (body as Blob | undefined)?.size ?? 0;
    if (size > MIB / 4) return null;
    if (Number(query.get('offset')) === offset) offset += size;
    return Response.json({ upload: 'one', offset, stored: offset === BLOB.size && ++polls === 20 });
  });
  await blobs.put(HASH, BLOB);
  expect(polls).toBe(20);
});

it('gives up an upload that is lost again and again', async () => {
  const { blobs } = behindProxy(({ method }) =>
    method === 'PUT' ? null : Response.json({ upload: 'new', offset: 0, stored: false }),
  );
  await expect(blobs.put(HASH, BLOB)).rejects.toMatchObject({ code: 'noNodeReachable' });
});

it('sends the whole blob again to a node that accepts no parts', async () => {
  const answers = [null, Response.json({ code: 'notFound' }, { status: 404 }), Response.json({})];
  const { blobs, methods } = behindProxy(() => answers.shift()!);
  await blobs.put(HASH, BLOB);
  expect(methods).toEqual(['PUT', 'POST', 'PUT']);
});

it.each([200, 206])('downloads from an offset if the answer is %i', async (status) => {
  const { blobs } = behindProxy(({ headers }) => {
    const start = status === 200 ? 0 : Number(/\d+/.exec(headers['range']!));
    return new Response('abcdef'.slice(start), { status });
  });
  expect(await text(await blobs.get(HASH, { offset: 4 }))).toBe('ef');
});

it.each([
  [1_000, 60],
  [60_000, 8],
])('has patience for failures of %i ms %i times', (ms, expected) => {
  let failures = 0;
  const hasTime = retryBudget(60_000, () => failures * ms);
  while (hasTime()) failures += 1;
  expect(failures).toBe(expected);
});

/** The first requests reach a frozen member. */
async function withSilence(requests: number, call: (client: QuorateClient) => Promise<unknown>) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let left = requests;
  const fetch = async (_: string, { signal }: FetchInit) => {
    if (left-- > 0) await new Promise((resolve) => signal.addEventListener('abort', resolve));
    signal.throwIfAborted();
    return Response.json({ stored: true });
  };
  const outcome = call(new QuorateClient({ urls: ['http://proxy.test'], fetch })).then(
    () => 'served',
    () => 'failed',
  );
  return (ms: number) => Promise.race([outcome, vi.advanceTimersByTimeAsync(ms)]);
}

it.each([
  [4, 'served'],
  [Infinity, 'failed'],
])('with %d silent tries, a request has %s within 48 s', async (requests, outcome) => {
  const after = await withSilence(requests, ({ blobs }) => blobs.missing([]));
  expect(await after(48_000)).toBe(outcome);
});

it.each([
  ({ blobs }: QuorateClient) => blobs.putAll([new Uint8Array(1)]),
  ({ blobs }: QuorateClient) => blobs.put(HASH, BLOB, { onSent() {} }),
])('repeats a hanging upload after a minute (%#)', async (upload) => {
  const after = await withSilence(1, upload);
  await after(61_000);
  await expect.poll(() => after(0)).toBe('served');
});
