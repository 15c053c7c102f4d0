import { describe, expect, it, vi } from 'vitest';
import { type ClientOptions, QuorateClient } from '../../../../src/client/client.ts';

const urls = ['http://127.0.0.1:1'];
const SPEC = { command: ['true'] };
const ANSWER = { items: [], nextCursor: null, id: 'a', state: 'failed', attempts: [] };

/** The options have no type, as in a program in JavaScript. */
type Use = (client: QuorateClient, options: never) => unknown;

/** Uses a new client, and returns its requests and warnings. */
async function observe(use: Use, options: object) {
  const requests: string[] = [];
  const warnings: string[] = [];
  const fetch: ClientOptions['fetch'] = async (url, { method, body }) => {
    requests.push(`${method} ${url} ${typeof body === 'string' ? body : ''}`);
    return Response.json(ANSWER);
  };
  await use(new QuorateClient({ urls, fetch, onWarning: (text) => warnings.push(text) }), options as never);
  return { requests, warnings };
}

describe('an option that a method does not know', () => {
  it.each<[string, Use]>([
    ['idempotency_key', (client, options) => client.jobs.submit(SPEC, options)],
    ['timeout', (client, options) => client.jobs.wait('a', options)],
    ['folow', (client, options) => client.jobs.logs('a', options)],
    ['labels', (client, options) => client.jobs.all({}, options).next()],
    ['project', (client, options) => client.jobs.list({}, options)],
    ['attempt', (client, options) => client.jobs.output('a', 'file', {}, options)],
    ['folder', (client, options) => client.jobs.output('a', 'file', options)],
    ['target', (client, options) => client.jobs.allOutputs('a', options).next()],
    ['batch', (client, options) => Array.fromAsync(client.jobs.submitAll([], options))],
    ['mode', (client, options) => client.groups.cancel('a', options)],
    ['verbose', (client, options) => client.runners.list(options)],
    ['project', (client, options) => client.secrets.delete({ name: 'A' }, options)],
    ['label', (client, options) => client.call('GET /v1/jobs', options)],
  ])('changes no request, and gives a notice: %s', async (name, use) => {
    const { requests, warnings } = await observe(use, { [name]: 'x' });
    expect(requests).toEqual((await observe(use, {})).requests);
    expect(warnings).toEqual([`Quorate ignores the unknown option ${name}`]);
  });

  it('gives one notice for each name, even if onWarning throws', async () => {
    const onWarning = vi.fn((text: string) => expect.unreachable(text));
    const own = { verbose: true, logger: console };
    const client = new QuorateClient({ urls, fetch: async () => Response.json(ANSWER), onWarning, ...own });
    expect(onWarning).toHaveBeenCalledTimes(2);
    await client.jobs.get('a', own as never);
    expect(onWarning).toHaveBeenCalledTimes(2);
  });

  it.each<[string, Use]>([
    ['jobs.cancelAll', (client, options) => client.jobs.cancelAll({ labels: { a: 'b' } }, options)],
    ['jobs.connect', (client, options) => client.jobs.connect('a', options)],
    ['groups.renew', (client, options) => client.groups.renew('a', options)],
    ['pipelines.jobDefinition', (client, options) => client.pipelines.jobDefinition('a', 'b', options)],
    ['storage.get', (client, options) => client.storage.get({}, options)],
  ])('is refused by %s, which has never ignored it', async (_name, use) => {
    await expect(observe(use, { mode: 'x' })).rejects.toThrow(new TypeError('there is no option mode here'));
  });

  it.each<[string, Use, object]>([
    ['has no value', (client, options) => client.jobs.get('a', options), { timeout: undefined }],
    ['is shared with wait', (client, options) => client.jobs.submit(SPEC, options), { timeoutMs: 5 }],
    ['is shared with submit', (client, options) => client.jobs.wait('a', options), { idempotencyKey: 'a' }],
    ['adds nothing to an id', (client, options) => client.jobs.get('a', options), { project: 'a' }],
    ['names a project for a list of the cluster', (client, options) => client.runners.list(options), { project: 'a' }],
    ['repeats the query', (client, options) => client.jobs.list({ project: 'a' }, options), { project: 'a' }],
  ])('gives no notice if it %s', async (_reason, use, options) => {
    expect((await observe(use, options)).warnings).toEqual([]);
  });

  it('is refused by a map, as in every version, unless it is common', async () => {
    const bodies: unknown[] = [];
    const fetch: typeof globalThis.fetch = async (url, init) => {
      bodies.push(await new Request(url, init).json());
      return Response.json({ code: 'forbidden', status: 403, detail: 'no' }, { status: 403 });
    };
    const options = { name: 'tests', lease: null, timeoutMs: 5, consistency: 'stale' };
    const { groups } = new QuorateClient({ urls, fetch });
    const results = groups.map([], () => SPEC, options);
    await expect(results.next()).rejects.toMatchObject({ status: 403 });
    expect(bodies).toEqual([{ name: 'tests' }]);
    const misspelled = { ...options, maxRuning: 1 };
    expect(() => groups.map([], () => SPEC, misspelled)).toThrow('there is no option maxRuning');
  });
});

describe('a filter', () => {
  it('is sent with its unknown fields, so that the node refuses them instead of listing too much', async () => {
    const { requests } = await observe((client, query) => client.jobs.list(query), { projekt: 'a' });
    expect(requests).toEqual([`GET ${urls[0]}/v1/jobs?projekt=a `]);
  });

  it('may have an empty Map as its labels, but no other', async () => {
    const list: Use = (client, query) => client.jobs.list(query);
    await expect(observe(list, { labels: new Map() })).resolves.toBeDefined();
    await expect(observe(list, { labels: new Map([['a', 'b']]) })).rejects.toThrow(TypeError);
  });
});
