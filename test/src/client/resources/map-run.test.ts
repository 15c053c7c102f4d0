import type { ServerResponse } from 'node:http';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { JobSpec } from '../../../../src/api/fields/job-spec.ts';
import { QuorateClient } from '../../../../src/client/client.ts';
import type { MapOptions } from '../../../../src/client/resources/map-jobs.ts';
import type { MappedJob } from '../../../../src/client/resources/mapping.ts';
import { answerJson, answerProblem, FakeApi, type FakeRequest } from '../../../support/command-line/fake-api.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** The text is repeated here, because nodes of earlier versions send it too. */
const BY_EXPIRY = "cancelled by the expiry of the group's lease";

interface FakeJob {
  readonly id: string;
  readonly name: string;
  state: string;
  reason: string | null;
  attempts: readonly object[];
}

/** A group whose jobs end when the test says so. */
class FakeGroup {
  readonly id: string;
  readonly request: { readonly failFast?: boolean };
  readonly jobs: FakeJob[] = [];
  /** The last parts of the paths that were requested for the group. */
  readonly asked: string[] = [];
  lease: 'held' | 'expired' = 'held';
  /** The number of jobs after which the group refuses others, as `failFast` makes it do. */
  closesAfter = Infinity;
  readonly #streams = new Set<ServerResponse>();
  #events = '';

  constructor(id: string, request: FakeGroup['request']) {
    this.id = id;
    this.request = request;
  }

  get names(): readonly string[] {
    return this.jobs.map(({ name }) => name);
  }

  get view(): object {
    const counts: Record<string, number> = { failed: 0, timedOut: 0, lost: 0, expired: 0 };
    for (const { state } of this.jobs) counts[state] = (counts[state] ?? 0) + 1;
    const isFinished = this.lease === 'expired' && counts['running'] === undefined;
    const lease = { durationMs: 300_000, state: this.lease };
    const state = isFinished ? 'finished' : 'open';
    return { ...this.request, id: this.id, state, counts, lease, cancelledBy: null, index: 1 };
  }

  accept(name: string): object {
    if (this.lease === 'expired') return { error: { status: 409, code: 'leaseExpired' } };
    if (this.jobs.length >= this.closesAfter) return { error: { status: 409, code: 'groupClosed' } };
    const id = `${this.id}-${name}`;
    this.jobs.push({ id, name, state: 'queued', reason: null, attempts: [] });
    return { id };
  }

  follow(response: ServerResponse): void {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write(`: hello\n\n${this.#events}`);
    this.#streams.add(response);
  }

  start(name: string): void {
    Object.assign(this.#find(name), { state: 'running', attempts: [{ runner: 'runner' }] });
  }

  end(name: string, state = 'succeeded', reason: string | null = null): void {
    const job = Object.assign(this.#find(name), { state, reason });
    const event = { kind: 'job', job: { ...job, attempt: job.attempts.length } };
    const text = `id: ${this.#events.length + 2}\nevent: event\ndata: ${JSON.stringify(event)}\n\n`;
    this.#events += text;
    for (const stream of this.#streams) stream.write(text);
  }

  /** Cancels the queued jobs. Those that run end only when the test says so. */
  expire(): void {
    this.lease = 'expired';
    for (const { name, state } of this.jobs) if (state === 'queued') this.end(name, 'cancelled', BY_EXPIRY);
  }

  #find(name: string): FakeJob {
    return this.jobs.find((job) => job.name === name) ?? expect.unreachable(`${name} was not submitted`);
  }
}

/** A node of 0.5.0, which has leases but does not know `keep-alive`. */
async function setUp(onGroup: (group: FakeGroup) => void = () => {}) {
  const groups: FakeGroup[] = [];
  const find = (id: unknown) => groups.find((group) => group.id === id) ?? expect.unreachable();
  function serve({ path, query, body }: FakeRequest, response: ServerResponse): unknown {
    if (path === '/v1/events') return find(query.get('group')).follow(response);
    if (path === '/v1/jobs') return answerJson(response, { items: find(query.get('group')).jobs, nextCursor: null });
    if (path === '/v1/jobs/batch') {
      const from = Number(query.get('from'));
      for (const [position, text] of body.trim().split('\n').entries()) {
        const { group, command } = JSON.parse(text) as { group: string; command: [string] };
        response.write(`${JSON.stringify({ line: from + position, ...find(group).accept(command[0]) })}\n`);
      }
      return response.end();
    }
    if (path === '/v1/groups') {
      const group = new FakeGroup(`group${groups.length}`, JSON.parse(body) as object);
      groups.push(group);
      onGroup(group);
      return answerJson(response, group.view);
    }
    const [id, action = ''] = path.split('/').slice(3);
    const group = find(id);
    group.asked.push(action);
    if (action === 'keep-alive') return answerProblem(response, 404, 'notFound');
    if (action === 'renew' && group.lease === 'expired') return answerProblem(response, 409, 'leaseExpired');
    return answerJson(response, group.view);
  }
  const api = await FakeApi.start(serve);
  onTestFinished(() => api.close());
  const client = new QuorateClient({ urls: [api.url] });

  /** Starts a map, and returns a promise of each result as `ITEM STATE`, followed by the code of its error. */
  async function map(
    items: Iterable<string> | AsyncIterable<string>,
    options: MapOptions = {},
    spec: Partial<JobSpec> = {},
  ): Promise<readonly string[]> {
    const seen: string[] = [];
    const describeResult = ({ item, job }: MappedJob<string>): string => `${item} ${job.state}`;
    try {
      const results = client.groups.map(items, (item) => ({ command: [item], ...spec }), options);
      for await (const result of results) seen.push(describeResult(result));
    } catch (error) {
      seen.push((error as { readonly code?: string }).code ?? String(error));
    }
    return seen;
  }

  /** Waits until the group with this number has as many jobs. */
  const groupWith = (number: number, jobs: number) =>
    waitUntil(`${jobs} jobs in group ${number}`, () => (groups[number]?.jobs.length === jobs ? groups[number] : null));
  return { groups, map, groupWith };
}

const untilAsked = (group: FakeGroup, action: string) => waitUntil(action, () => group.asked.includes(action) || null);

describe('a map whose default lease expires', () => {
  it('runs the cancelled jobs in a new group with the same settings, as often as needed', async () => {
    const { map, groupWith } = await setUp();
    const results = map(['a', 'b', 'c', 'd'], { order: 'items', maxRunning: 2, name: 'tests' });
    const first = await groupWith(0, 4);
    first.end('b', 'failed');
    first.expire();
    const second = await groupWith(1, 3);
    expect(second.request).toEqual({ maxRunning: 2, name: 'tests', lease: '5m' });
    second.end('d');
    second.expire();
    const third = await groupWith(2, 2);
    for (const name of third.names) third.end(name);
    expect(await results).toEqual(['a succeeded', 'b failed', 'c succeeded', 'd succeeded']);
  });

  it('waits until the old jobs have stopped', async () => {
    const { map, groups, groupWith } = await setUp();
    const results = map(['a', 'b']);
    const first = await groupWith(0, 2);
    first.start('a');
    first.expire();
    await waitUntil('a second wait', () => first.asked.filter((action) => action === 'wait').length > 1 || null);
    expect(groups).toHaveLength(1);
    first.end('a', 'cancelled', BY_EXPIRY);
    const second = await groupWith(1, 2);
    for (const name of second.names) second.end(name);
    expect(await results).toEqual(['a succeeded', 'b succeeded']);
  });

  it('submits the refused items again, and stays within ahead', async () => {
    const { map, groupWith } = await setUp();
    const results = map(['a', 'b', 'c'], { ahead: 1 });
    const first = await groupWith(0, 1);
    first.end('a');
    first.expire();
    const second = await groupWith(1, 1);
    expect(second.names).toEqual(['b']);
    second.end('b');
    (await groupWith(1, 2)).end('c');
    expect(await results).toEqual(['a succeeded', 'b succeeded', 'c succeeded']);
  });

  it('continues while its source has no further item', async () => {
    const { map, groupWith } = await setUp();
    const more = Promise.withResolvers<void>();
    async function* source(): AsyncGenerator<string, void> {
      yield 'a';
      await more.promise;
    }
    const results = map(source());
    (await groupWith(0, 1)).expire();
    (await groupWith(1, 1)).end('a');
    more.resolve();
    expect(await results).toEqual(['a succeeded']);
  });

  it('does not revive a job that was cancelled on purpose', async () => {
    const { map, groupWith } = await setUp();
    const results = map(['a', 'b'], { order: 'items' });
    const first = await groupWith(0, 2);
    first.start('a');
    first.expire();
    await untilAsked(first, 'wait');
    first.end('a', 'cancelled', 'cancelled by token:ada');
    (await groupWith(1, 1)).end('b');
    expect(await results).toEqual(['a cancelled', 'b succeeded']);
  });

  it.each<NonNullable<JobSpec['retry']>>(['never', { lostMax: 0 }])(
    'starts a job with the retry %j at most once, and fails after the other results',
    async (retry) => {
      const { map, groupWith } = await setUp();
      const results = map(['a', 'b'], { order: 'items' }, { retry });
      const first = await groupWith(0, 2);
      first.start('a');
      first.expire();
      first.end('a', 'cancelled', BY_EXPIRY);
      (await groupWith(1, 1)).end('b');
      expect(await results).toEqual(['a cancelled', 'b succeeded', 'leaseExpired']);
    },
  );

  it('does not submit such a job again if the group has a job that may be the same', async () => {
    const { map, groups } = await setUp((group) => {
      group.accept('a');
      group.expire();
    });
    expect(await map(['a'], {}, { retry: 'never' })).toEqual(['leaseExpired']);
    expect(groups).toHaveLength(1);
  });

  it('runs an item again whose job has passed its retention', async () => {
    const { map, groupWith } = await setUp();
    const results = map(['a', 'b'], { order: 'items' });
    const first = await groupWith(0, 2);
    first.jobs.pop();
    first.expire();
    const second = await groupWith(1, 2);
    second.end('a');
    second.end('b');
    expect(await results).toEqual(['a succeeded', 'b succeeded']);
  });

  it('fails if it is no longer known whether a job that starts at most once has started', async () => {
    const { map, groupWith } = await setUp();
    const results = map(['a', 'b'], {}, { retry: 'never' });
    const first = await groupWith(0, 2);
    first.jobs.pop();
    first.expire();
    expect(await results).toEqual(['leaseExpired']);
  });

  it('does not continue after a failure with failFast', async () => {
    const { map, groups, groupWith } = await setUp();
    const results = map(['a', 'b'], { failFast: true, order: 'items' });
    const first = await groupWith(0, 2);
    first.start('b');
    first.expire();
    first.end('b', 'lost');
    expect(await results).toEqual(['a cancelled', 'b lost']);
    expect(groups).toHaveLength(1);
  });

  it('yields the cancelled job of an item that failFast keeps out of the new group', async () => {
    const { map, groupWith } = await setUp((group) => (group.closesAfter = group.id === 'group1' ? 1 : Infinity));
    const results = map(['a', 'b', 'c'], { failFast: true, order: 'items' });
    const first = await groupWith(0, 3);
    first.end('c');
    first.expire();
    (await groupWith(1, 1)).end('a', 'failed');
    expect(await results).toEqual(['a failed', 'b cancelled', 'c succeeded']);
  });

  it('cancels the new group with its signal', async () => {
    const { map, groupWith } = await setUp();
    const stop = new AbortController();
    const results = map(['a'], { signal: stop.signal });
    (await groupWith(0, 1)).expire();
    const second = await groupWith(1, 1);
    stop.abort(new Error('stopped'));
    expect(await results).toEqual(['Error: stopped']);
    expect(second.asked).toContain('cancel');
  });
});

describe('a map with a chosen lease', () => {
  it('ends when the lease expires, even if it is as long as the default, and uses no keep-alive', async () => {
    const { map, groups, groupWith } = await setUp();
    const results = map(['a'], { lease: '5m' });
    const first = await groupWith(0, 1);
    first.expire();
    expect((await results).at(-1)).toBe('leaseExpired');
    expect(groups).toHaveLength(1);
    expect(first.asked).not.toContain('keep-alive');
  });
});
