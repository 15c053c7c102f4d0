import { describe, expect, it } from 'vitest';
import { QuorateClient } from '../../../src/client/client.ts';
import { everyParameterOf } from '../../support/query-parameters.ts';

/** The query has no type, as in a program in JavaScript. */
type List = (client: QuorateClient, query: never) => Promise<unknown>;

const LISTS: readonly (readonly [path: string, list: List])[] = [
  ['/v1/audit', (client, query) => client.audit.list(query)],
  ['/v1/audit/stream', (client, query) => client.audit.follow(query).next()],
  ['/v1/events', (client, query) => client.events.follow(query).next()],
  ['/v1/groups', (client, query) => client.groups.list(query)],
  ['/v1/invocations', (client, query) => client.invocations.list(query)],
  ['/v1/jobs', (client, query) => client.jobs.list(query)],
  ['/v1/jobs', (client, query) => client.jobs.all(query).next()],
  ['/v1/jobs/:id/logs/lines', (client, query) => client.jobs.logLines('a', query)],
  ['/v1/jobs/:id/outputs', (client, query) => client.jobs.outputs('a', query)],
  ['/v1/jobs/:id/outputs', (client, query) => client.jobs.allOutputs('a', query).next()],
  ['/v1/names', (client, query) => client.names.list(query).next()],
  ['/v1/names/find', (client, query) => client.names.find(query)],
  ['/v1/pipelines', (client, query) => client.pipelines.list(query)],
  ['/v1/pipelines/:id/jobs', (client, query) => client.pipelines.jobs('a', query)],
  ['/v1/pools', (client, query) => client.pools.list(query)],
  ['/v1/pools/:name/machines', (client, query) => client.pools.machines('a', query)],
  ['/v1/projects', (client, query) => client.projects.list(query)],
  ['/v1/queues', (client, query) => client.queues.list(query)],
  ['/v1/runners', (client, query) => client.runners.page(query)],
  ['/v1/schedules', (client, query) => client.schedules.list(query)],
  ['/v1/secrets', (client, query) => client.secrets.list(query)],
  ['/v1/storage', (client, query) => client.storage.get(query)],
  ['/v1/test-runs', (client, query) => client.testRuns.list(query)],
  ['/v1/test-runs/:id/cases', (client, query) => client.testRuns.cases('a', query)],
  ['/v1/test-runs/history', (client, query) => client.testRuns.history(query)],
];

/** Returns the query of the first request, which is refused. */
async function sentBy(list: List, query: object): Promise<URLSearchParams> {
  let sent = new URLSearchParams();
  const client = new QuorateClient({
    urls: ['http://127.0.0.1:1'],
    fetch(url, { headers }) {
      sent = new URL(url).searchParams;
      if (headers['last-event-id'] !== undefined) sent.set('after', headers['last-event-id']);
      return Promise.resolve(Response.json({ code: 'invalidRequest' }, { status: 400 }));
    },
  });
  await expect(list(client, query as never)).rejects.toMatchObject({ code: 'invalidRequest' });
  return sent;
}

describe('the filters of lists', () => {
  it.each(LISTS)('all reach GET %s', async (path, list) => {
    const query = everyParameterOf(path);
    expect(Object.fromEntries(await sentBy(list, query))).toEqual(query);
  });

  it('combine `label` with `labels`', async () => {
    const sent = await sentBy((client, query) => client.jobs.list(query), { label: ['a=1'], labels: { b: '2' } });
    expect(sent.getAll('label')).toEqual(['a=1', 'b=2']);
  });

  it('refuse an empty list of states, which would match all jobs', () => {
    const { jobs } = new QuorateClient({ urls: ['http://127.0.0.1:1'] });
    expect(() => jobs.list({ state: [] })).toThrow('at least one state');
  });

  it('refuse a Map of labels, which would match all jobs', () => {
    const labels = new Map([['tool', 'mine']]) as never;
    expect(() => new QuorateClient({ urls: ['http://127.0.0.1:1'] }).jobs.list({ labels })).toThrow(TypeError);
  });
});
