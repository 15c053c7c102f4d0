import { describe, expect, it } from 'vitest';
import { QuorateClient } from '../../../../src/client/client.ts';

const urls = ['http://127.0.0.1:1'];
const client = new QuorateClient({ urls, fetch: () => Promise.resolve(Response.json({ items: [], state: 'failed' })) });
const SPEC = { command: ['true'] };

/** The options have no type, as in a program in JavaScript. */
type Use = (options: never) => unknown;

async function call(use: Use, options: object): Promise<unknown> {
  return await use(options as never);
}

describe('an option that a method does not know', () => {
  it.each<[string, Use]>([
    ['url', (options) => new QuorateClient(options)],
    ['idempotency_key', (options) => client.jobs.submit(SPEC, options)],
    ['maxOutput', (options) => client.jobs.run(SPEC, options)],
    ['timeout', (options) => client.jobs.wait('a', options)],
    ['folow', (options) => client.jobs.logs('a', options).next()],
    ['labels', (options) => client.jobs.all({}, options).next()],
    ['project', (options) => client.jobs.list({}, options)],
    ['attempt', (options) => client.jobs.output('a', 'file', {}, options)],
    ['mode', (options) => client.groups.cancel('a', options)],
    ['maxRuning', (options) => client.groups.map([], () => SPEC, options).next()],
    ['project', (options) => client.secrets.delete({ name: 'A' }, options)],
    ['label', (options) => client.call('GET /v1/jobs', options)],
  ])('is refused: %s', async (name, use) => {
    await expect(call(use, { [name]: 'x' })).rejects.toThrow(new TypeError(`there is no option ${name} here`));
  });

  it.each<[string, Use, object]>([
    ['has no value', (options) => client.jobs.get('a', options), { timeout: undefined }],
    ['is shared with wait', (options) => client.jobs.submit(SPEC, options), { timeoutMs: 5 }],
    ['is shared with submit', (options) => client.jobs.wait('a', options), { idempotencyKey: 'a' }],
    ['adds nothing to an id', (options) => client.jobs.get('a', options), { project: 'a' }],
    ['names a project for a list of the cluster', (options) => client.runners.list(options), { project: 'a' }],
    ['repeats the query', (options) => client.jobs.list({ project: 'a' }, options), { project: 'a' }],
  ])('is accepted if it %s', async (_reason, use, options) => {
    await expect(call(use, options)).resolves.toBeDefined();
  });

  it('is not sent as a field of the group of a map', async () => {
    const bodies: unknown[] = [];
    const fetch: typeof globalThis.fetch = async (url, init) => {
      bodies.push(await new Request(url, init).json());
      return Response.json({ code: 'forbidden', status: 403, detail: 'no' }, { status: 403 });
    };
    const options = { name: 'tests', lease: null, timeoutMs: 5, consistency: 'stale' };
    const results = new QuorateClient({ urls, fetch }).groups.map([], () => SPEC, options);
    await expect(results.next()).rejects.toMatchObject({ status: 403 });
    expect(bodies).toEqual([{ name: 'tests' }]);
  });
});
