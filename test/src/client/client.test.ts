import { afterEach, describe, expect, it } from 'vitest';
import { QuorateClient, type ClientOptions } from '../../../src/client/client.ts';
import {
  ApiError,
  OutcomeUnknownError,
  ProtocolError,
  UnreachableError,
} from '../../../src/client/http/client-error.ts';
import { baseUrl } from '../../../src/client/http/transport.ts';
import {
  answerJson,
  answerProblem,
  FakeApi,
  type FakeHandler,
  JOB_ID,
  jobView,
  refusedUrl,
} from '../../support/command-line/fake-api.ts';

const open: FakeApi[] = [];

async function fake(handler: FakeHandler): Promise<FakeApi> {
  const api = await FakeApi.start(handler);
  open.push(api);
  return api;
}

function clientOf(urls: readonly string[], options: Partial<ClientOptions> = {}): QuorateClient {
  return new QuorateClient({ urls, unreachableMs: 0, ...options });
}

afterEach(async () => {
  await Promise.all(open.splice(0).map((api) => api.close()));
});

describe('a client of several nodes', () => {
  it('switches to the next node while one is down, and stays there', async () => {
    const alive = await fake((_request, response) => answerJson(response, jobView()));
    const away = await refusedUrl();
    const client = clientOf([away, alive.url]);
    expect((await client.jobs.get(JOB_ID)).id).toBe(JOB_ID);
    expect((await client.jobs.get(JOB_ID)).id).toBe(JOB_ID);
    expect(alive.requests).toHaveLength(2);
  });

  it('reports every address with its cause when none responds', async () => {
    const urls = [await refusedUrl(), await refusedUrl()];
    const error = await clientOf(urls)
      .jobs.get(JOB_ID)
      .catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(UnreachableError);
    expect((error as UnreachableError).failed.map(({ url, reason }) => [url, reason])).toEqual(
      urls.map((url) => [url, 'connection refused']),
    );
  });

  it('tries another node when one is overloaded', async () => {
    const busy = await fake((_request, response) => answerProblem(response, 503, 'noLeader'));
    const ready = await fake((_request, response) => answerJson(response, jobView()));
    expect((await clientOf([busy.url, ready.url]).jobs.get(JOB_ID)).id).toBe(JOB_ID);
  });

  it('retries its only node until it succeeds', async () => {
    let asked = 0;
    const node = await fake((_request, response) => {
      asked += 1;
      if (asked < 3) answerProblem(response, 503, 'noLeader');
      else answerJson(response, jobView());
    });
    expect((await clientOf([node.url]).jobs.get(JOB_ID)).id).toBe(JOB_ID);
    expect(asked).toBe(3);
  });

  it('gives up with the last response when a node stays busy', async () => {
    const busy = await fake((_request, response) => answerProblem(response, 503, 'noLeader'));
    const call = clientOf([busy.url], { busyMs: 0 }).jobs.get(JOB_ID);
    await expect(call).rejects.toMatchObject({ name: 'ApiError', code: 'noLeader', status: 503 });
  });

  it('retries when a node closes the connection in the middle of its response', async () => {
    const cutting = await fake((_request, response) => {
      response.writeHead(200, { 'content-type': 'application/json', 'content-length': '1000' });
      response.write('{"id":');
      setImmediate(() => response.destroy());
    });
    const whole = await fake((_request, response) => answerJson(response, jobView()));
    expect((await clientOf([cutting.url, whole.url]).jobs.get(JOB_ID)).id).toBe(JOB_ID);
  });

  it('gives up on a node that never responds', async () => {
    const silent = await fake(() => undefined);
    const ready = await fake((_request, response) => answerJson(response, jobView()));
    const client = clientOf([silent.url, ready.url], { answerTimeoutMs: 1000, unreachableMs: 60_000 });
    expect((await client.jobs.get(JOB_ID)).id).toBe(JOB_ID);
  });
});

describe('a submission', () => {
  it('is repeated at the next node under the same key when the connection is lost', async () => {
    const keys: unknown[] = [];
    const dying = await fake((request, response) => {
      keys.push(request.headers['idempotency-key']);
      response.destroy();
    });
    const alive = await fake((request, response) => {
      keys.push(request.headers['idempotency-key']);
      answerJson(response, jobView(), 201);
    });
    await clientOf([dying.url, alive.url]).jobs.submit({ command: ['true'] });
    expect(keys).toHaveLength(2);
    expect(keys[0]).toMatch(/^[0-9a-f]{32}$/);
    expect(keys[1]).toBe(keys[0]);
  });

  it('treats null as omitted, because JavaScript programs may pass it', async () => {
    const node = await fake((_request, response) => answerJson(response, jobView()));
    const client = clientOf([node.url]);
    const nothing = null as unknown as string;
    for (const command of [['a'], ['b']]) await client.jobs.submit({ command }, { idempotencyKey: nothing });
    const [a, b] = node.requests.map((request) => request.headers['idempotency-key']);
    expect([a, b]).not.toContain('null');
    expect(a).not.toBe(b);
    await client.jobs.list({ cursor: nothing, limit: 5 });
    expect(node.requests.at(-1)?.query.toString()).toBe('limit=5');
  });

  it('never requests a list when the id is undefined', async () => {
    const node = await fake((_request, response) => answerJson(response, jobView()));
    await clientOf([node.url]).jobs.get(undefined as unknown as string);
    expect(node.requests[0]?.path).toBe('/v1/jobs/undefined');
  });

  it('carries the token, and the key of the caller or else a new one for each call', async () => {
    const node = await fake((_request, response) => answerJson(response, jobView(), 201));
    const client = clientOf([node.url], { token: 'qt_secret' });
    await client.jobs.submit({ command: ['true'] }, { idempotencyKey: 'mine' });
    await client.jobs.submit({ command: ['true'] });
    await client.jobs.submit({ command: ['true'] });
    const keys = node.requests.map((request) => request.headers['idempotency-key']);
    expect(keys[0]).toBe('mine');
    expect(keys[1]).not.toBe(keys[2]);
    expect(node.requests[0]?.headers.authorization).toBe('Bearer qt_secret');
  });
});

describe('a call that must not be repeated', () => {
  it('is not repeated when the connection is lost after it was sent', async () => {
    const dying = await fake((_request, response) => response.destroy());
    const other = await fake((_request, response) => answerJson(response, {}));
    const call = clientOf([dying.url, other.url]).tokens.create({ name: 'x', scopes: ['jobs:read'] });
    await expect(call).rejects.toThrow(OutcomeUnknownError);
    expect(other.requests).toHaveLength(0);
  });

  it('is sent to the next node when none can have received it', async () => {
    const other = await fake((_request, response) => answerJson(response, { token: 'qt_1' }, 201));
    const client = clientOf([await refusedUrl(), other.url]);
    expect(await client.tokens.create({ name: 'x', scopes: ['jobs:read'] })).toEqual({ token: 'qt_1' });
  });
});

describe('an error response', () => {
  it('is thrown with its code, field and limit, and not repeated', async () => {
    const limit = { name: 'specBytes', value: 3 };
    const node = await fake((_request, response) =>
      answerProblem(response, 413, 'tooLarge', { field: 'command', limit }),
    );
    const error = await clientOf([node.url])
      .jobs.submit({ command: ['true'] })
      .catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(ApiError);
    expect(error).toMatchObject({ code: 'tooLarge', status: 413, url: node.url, problem: { field: 'command', limit } });
    expect(node.requests).toHaveLength(1);
  });

  it('is reported even if it does not come from a node', async () => {
    const proxy = await fake((_request, response) => response.writeHead(404).end('<html>nothing here</html>'));
    await expect(clientOf([proxy.url]).jobs.get(JOB_ID)).rejects.toMatchObject({ code: 'badAnswer', status: 404 });
  });

  it('is not mistaken for a response that is not JSON', async () => {
    const other = await fake((_request, response) => response.end('hello'));
    await expect(clientOf([other.url]).jobs.get(JOB_ID)).rejects.toThrow(ProtocolError);
  });

  it('with a redirect does not send the token to another host', async () => {
    const other = await fake((_request, response) => answerJson(response, jobView()));
    const node = await fake((_request, response) => response.writeHead(307, { location: `${other.url}/x` }).end());
    await expect(clientOf([node.url], { token: 'qt_secret' }).jobs.get(JOB_ID)).rejects.toThrow();
    expect(other.requests).toHaveLength(0);
  });
});

describe('waiting for a job', () => {
  it('polls again until the job is final', async () => {
    const states = ['queued', 'running', 'succeeded'] as const;
    let polls = 0;
    const node = await fake((_request, response) => {
      answerJson(response, jobView({ state: states[polls] ?? 'succeeded' }));
      polls += 1;
    });
    expect((await clientOf([node.url]).jobs.wait(JOB_ID)).state).toBe('succeeded');
    expect(node.requests.map(({ path }) => path)).toEqual(Array(3).fill(`/v1/jobs/${JOB_ID}/wait`));
  });

  it('survives the restart of the only node', async () => {
    let asked = 0;
    const node = await fake((_request, response) => {
      asked += 1;
      if (asked < 4) response.destroy();
      else answerJson(response, jobView());
    });
    expect((await clientOf([node.url], { reconnectMs: 30_000 }).jobs.wait(JOB_ID)).state).toBe('succeeded');
  });

  it('continues behind a proxy that cuts every long poll', async () => {
    const states = ['running', 'running', 'succeeded'] as const;
    let answered = 0;
    const node = await fake((_request, response) => {
      if (/timeout=\d{4}/.test(response.req.url ?? '')) response.destroy();
      else answerJson(response, jobView({ state: states[answered++]! }));
    });
    expect((await clientOf([node.url], { reconnectMs: 5_000 }).jobs.wait(JOB_ID)).state).toBe('succeeded');
  });

  it('returns the current job at the timeout', async () => {
    const node = await fake((_request, response) => answerJson(response, jobView({ state: 'running' })));
    expect((await clientOf([node.url]).jobs.wait(JOB_ID, { timeoutMs: 0 })).state).toBe('running');
  });

  it('ends at once when the caller aborts', async () => {
    const node = await fake(() => undefined);
    const abort = new AbortController();
    const call = clientOf([node.url]).jobs.wait(JOB_ID, { signal: abort.signal });
    setTimeout(() => abort.abort(new Error('enough')), 20);
    await expect(call).rejects.toThrow('enough');
  });
});

describe('a call by method and path', () => {
  it('fills in the path, the query and the body, and returns the response', async () => {
    const node = await fake((_request, response) => answerJson(response, jobView()));
    const client = clientOf([node.url]);
    const query = { state: 'failed', label: ['a=1', 'b=2'], limit: 5 } as const;
    await client.call('GET /v1/jobs', { query });
    await client.call('POST /v1/jobs/:id/cancel', { params: { id: 'a/b' }, query: { mode: 'queued' } });
    expect(node.requests.map(({ method, path, query: sent }) => `${method} ${path}?${sent.toString()}`)).toEqual([
      'GET /v1/jobs?state=failed&label=a%3D1&label=b%3D2&limit=5',
      'POST /v1/jobs/a%2Fb/cancel?mode=queued',
    ]);
  });

  it('is repeated only when it reads, or has an idempotency key', async () => {
    const cutting = await fake((_request, response) => response.destroy());
    const alive = await fake((_request, response) => answerJson(response, jobView()));
    const body = { command: ['true'] };
    const ask = () => clientOf([cutting.url, alive.url]);
    await expect(ask().call('POST /v1/jobs', { body })).rejects.toBeInstanceOf(OutcomeUnknownError);
    expect((await ask().call('POST /v1/jobs', { body, idempotencyKey: 'a' })).id).toBe(JOB_ID);
    expect((await ask().call('GET /v1/jobs/:id', { params: { id: JOB_ID } })).id).toBe(JOB_ID);
  });
});

describe('a list of jobs', () => {
  it('is read page by page with all its filters', async () => {
    const node = await fake((request, response) => {
      const cursor = request.query.get('cursor');
      const nextCursor = cursor === null ? 'c1' : cursor === 'c1' ? 'c2' : null;
      answerJson(response, { items: cursor === 'c1' ? [] : [jobView({ id: `job-${cursor}` })], nextCursor });
    });
    const client = clientOf([node.url]);
    const query = { state: 'failed', labels: { team: 'core', 'a=b': 'c&d' }, limit: 2 } as const;
    const ids = (await Array.fromAsync(client.jobs.all(query))).map(({ id }) => id);
    expect(ids).toEqual(['job-null', 'job-c2']);
    expect(node.requests[1]?.query.getAll('label')).toEqual(['team=core', 'a=b=c&d']);
    expect(node.requests[1]?.query.get('state')).toBe('failed');
  });
});

describe('an address', () => {
  it.each([
    ['127.0.0.1:8750', 'http://127.0.0.1:8750'],
    ['http://[::1]:8750/', 'http://[::1]:8750'],
    ['https://example.test/quorate/', 'https://example.test/quorate'],
  ])('%s stands for %s', (text, url) => expect(baseUrl(text)).toBe(url));

  it.each(['ftp://host:1', 'http://', 'http://user:pass@host', 'http://host?x=1', 'not an address'])(
    '%s is invalid',
    (text) => expect(() => baseUrl(text)).toThrow(TypeError),
  );
});

describe('a client whose node cannot serve it', () => {
  const HASH = 'a'.repeat(64);
  const refusing = (code: string, rest = {}) => fake((_, response) => answerProblem(response, 503, code, rest));

  it('tries every address for each of several requests at once, and sends a streamed body again', async () => {
    const first = await refusing('blobUnavailable');
    const second = await refusing('blobUnavailable');
    const ready = await fake((_request, response) => answerJson(response, { names: [], missing: [] }));
    const { blobs } = clientOf([first.url, second.url, ready.url], { busyMs: 0 });
    const round = () => [
      blobs.put(HASH, () => new Blob(['content']).stream()),
      blobs.putAll([new Uint8Array(1)]),
      blobs.missing([]),
      blobs.stat(HASH),
    ];
    await Promise.all([...round(), ...round(), ...round()]);
    expect(ready.requests.filter(({ body }) => body === 'content')).toHaveLength(3);
    expect([first, second, ready].map(({ requests }) => requests.length)).toEqual([12, 12, 12]);
  });

  it('repeats a change without a key only if it has certainly had no effect', async () => {
    const ready = await fake((_request, response) => answerJson(response, jobView()));
    const retryAt = ({ url }: FakeApi) =>
      clientOf([url, ready.url]).call('POST /v1/jobs/:id/retry', { params: { id: JOB_ID } });
    await expect(retryAt(await refusing('noLeader'))).rejects.toMatchObject({ code: 'noLeader' });
    await retryAt(await refusing('noLeader', { limit: { name: 'quorumLossMs', value: 5000 } }));
    expect(ready.requests).toHaveLength(1);
  });

  it('continues a stream at the next node', async () => {
    const eventOf = (id: string) => `id: ${id}\nevent: event\ndata: {"id":"${id}"}\n\n`;
    const failing = await fake((_, response) =>
      response.end(`${eventOf('1.0')}event: error\ndata: {"status":503}\n\n`),
    );
    const ready = await fake((_, response) => response.end(eventOf('2.0')));
    const events = clientOf([failing.url, ready.url]).events.follow();
    const items = [(await events.next()).value, (await events.next()).value];
    await events.return();
    expect(items).toMatchObject([{ event: { id: '1.0' } }, { event: { id: '2.0' } }]);
    expect(ready.requests[0]?.headers['last-event-id']).toBe('1.0');
  });
});
