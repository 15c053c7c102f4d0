import { describe, expect, it, vi } from 'vitest';
import { SharedLimit } from '../../../../../node/platform/shared-limit.ts';
import type { FeedItem } from '../../../../../src/api/views/event-view.ts';
import { jobPrincipal } from '../../../../../src/access/auth.ts';
import { Fault, Rejection } from '../../../../../src/base/errors.ts';
import type { JobId } from '../../../../../src/base/ids.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { FakeCore, GROUP } from '../fake-core.ts';
import { responseTo, serve, type Given } from '../serving.ts';

const JOB = '00000000-0000-7000-8000-000000000001' as JobId;

const EVENT: FeedItem = {
  kind: 'event',
  event: { id: '7.0', at: '2026-01-02T03:04:05.678Z', kind: 'job', subject: JOB, job: null },
};

/** What the core was asked for; the stream ends at once. */
async function asked(query: string, given: Given = {}) {
  const served = await serve();
  served.core.addToken('jobs', ['jobs:read']);
  const answer = await served.ask('GET', `/v1/events${query}`, given).catch(() => null);
  return { answer, query: served.core.called('events.follow')[0]?.[0] };
}

describe('GET /v1/events', () => {
  it('sends each item with its id, until the client disconnects', async () => {
    const core = new FakeCore();
    const left = Promise.withResolvers<void>();
    core.feed = async function* (_after, _filter, signal) {
      yield [{ kind: 'alive', id: '6' }, EVENT];
      yield [{ kind: 'gap', gap: { after: '7.0', resumed: '9' } }];
      signal.addEventListener('abort', () => left.resolve());
      await left.promise;
    };
    const { open, registry } = await serve(core);
    const call = open('GET', '/v1/events');
    call.end();
    const response = await responseTo(call);
    response.on('error', () => undefined);
    expect(response.headers['content-type']).toBe('text/event-stream; charset=utf-8');
    let text = '';
    for await (const chunk of response) {
      text += String(chunk);
      if (text.includes('gap')) break;
    }
    expect(text).toBe(
      'id: 6\nevent: alive\ndata: {}\n\n' +
        `id: 7.0\nevent: event\ndata: {"id":"7.0","at":"2026-01-02T03:04:05.678Z","kind":"job","subject":"${JOB}","job":null}\n\n` +
        'id: 9\nevent: gap\ndata: {"after":"7.0","resumed":"9"}\n\n',
    );
    call.destroy();
    await left.promise;
    expect(await registry.getSingleMetricAsString('quorate_http_event_followers')).toContain(' 0');
  });

  it.each([
    ['the cluster is a gap', 50, 'id: 50\nevent: gap\ndata: {"after":"90.1","resumed":"50"}\n\n', 50],
    ['only this member is none', 90, '', 90],
  ])('a position that is ahead of %s', async (_, committed, text, index) => {
    const { core, ask } = await serve();
    vi.spyOn(core.state, 'read').mockImplementation(async (consistency, view) => {
      if (consistency === 'linearizable') core.appliedIndex = () => committed;
      return view(core.replica.state, {} as never);
    });
    expect((await ask('GET', '/v1/events?after=90.1')).text).toBe(text);
    expect(core.called('events.follow')[0]?.[0]).toMatchObject({ after: { index } });
  });

  it('follows all new events by default', async () => {
    expect((await asked('')).query).toEqual({
      after: null,
      filter: { kinds: new Set(['job', 'group', 'queue', 'runner', 'member']) },
    });
  });

  it('filters by the query', async () => {
    const { query } = await asked(
      `?kind=job&kind=group&state=failed&state=lost&job=${JOB}&project=p&queue=q&group=${GROUP}&parent=${JOB}&label=a=1&label=b=x%3Dy`,
    );
    expect(query).toEqual({
      after: null,
      filter: {
        kinds: new Set(['job', 'group']),
        states: new Set(['failed', 'lost']),
        job: JOB,
        project: 'p',
        queue: 'q',
        group: GROUP,
        parent: JOB,
        labels: { a: '1', b: 'x=y' },
      },
    });
  });

  it.each<[string, Given, { index: number; ordinal: number }]>([
    ['?after=12', {}, { index: 12, ordinal: Infinity }],
    ['', { headers: { 'last-event-id': '12.3' } }, { index: 12, ordinal: 3 }],
    ['?after=5', { headers: { 'last-event-id': '12.3' } }, { index: 12, ordinal: 3 }],
  ])('resumes after the last id: %s %j', async (search, given, after) => {
    expect((await asked(search, given)).query).toMatchObject({ after });
  });

  it.each<[string, Given]>([
    ['?kind=token', {}],
    ['?state=done', {}],
    ['?after=x', {}],
    ['?label=a', {}],
    ['', { headers: { 'last-event-id': 'x' } }],
  ])('refuses invalid input: %s %j', async (search, given) => {
    const { answer, query } = await asked(search, given);
    expect(answer?.problem()).toMatchObject({ status: 400, code: 'invalidRequest' });
    expect(query).toBeUndefined();
  });

  it('omits kinds that the token may not read, and refuses explicit requests for them', async () => {
    const headers = { authorization: 'Bearer jobs' };
    expect((await asked('', { headers })).query).toMatchObject({
      filter: { kinds: new Set(['job', 'group', 'queue']) },
    });
    const { answer } = await asked('?kind=runner', { headers });
    expect(answer?.problem()).toMatchObject({ status: 403, code: 'forbidden', field: 'kind' });
  });

  it('lets a job follow only its own children', async () => {
    const core = new FakeCore();
    core.anonymous = { principal: jobPrincipal({ id: JOB, attempt: 1 }), scopes: ['jobs:read', 'jobs:write'] };
    const { ask } = await serve(core);
    expect((await ask('GET', '/v1/events')).problem()).toMatchObject({ code: 'forbidden' });
    expect((await ask('GET', `/v1/events?group=${GROUP}`)).problem()).toMatchObject({ code: 'forbidden' });
    await ask('GET', `/v1/events?parent=${JOB}`).catch(() => undefined);
    expect(core.called('events.follow')).toHaveLength(1);
  });

  it('ends with a problem when the node cannot continue', async () => {
    const core = new FakeCore();
    core.feed = async function* () {
      yield [EVENT];
      throw new Fault('stopping', 'this node is stopping');
    };
    const { ask } = await serve(core);
    expect((await ask('GET', '/v1/events')).text).toContain('event: error\ndata: {');
  });

  it('is refused above the limit of followers', () => {
    const followers = new SharedLimit('eventFollowers');
    const signal = new AbortController().signal;
    for (let n = 0; n < LIMITS.eventFollowers; n += 1) followers.acquireUntil('a', signal);
    expect(() => followers.acquireUntil('a', signal)).toThrow(Rejection);
  });
});
