import type { ServerResponse } from 'node:http';
import { afterEach, describe, expect, it } from 'vitest';
import { QuorateClient } from '../../../../src/client/client.ts';
import type { MapOptions } from '../../../../src/client/resources/map-jobs.ts';
import {
  answerJson,
  answerProblem,
  FakeApi,
  type FakeHandler,
  type FakeRequest,
  jobView,
} from '../../../support/command-line/fake-api.ts';

const GROUP = { id: 'group-1', state: 'open', failFast: false, cancelledBy: null, counts: { succeeded: 0 }, index: 5 };

/** Takes jobs as a node does, once for each number under a key, and ends them when the test says so. */
class FakeGroup {
  readonly taken = new Map<string, string>();
  readonly asked: string[] = [];
  /** What runs, by the argument of its command. */
  readonly ids = new Map<string, string>();
  endAtOnce = true;
  failFast = false;
  /** Answers a batch in place of this, when it returns true. */
  trouble: (request: FakeRequest, response: ServerResponse) => boolean = () => false;
  readonly #streams = new Set<ServerResponse>();
  readonly #sent: string[] = [];

  readonly handler: FakeHandler = (request, response) => {
    const { method, path } = request;
    this.asked.push(`${method} ${path}`);
    if (path === '/v1/events') this.#follow(response);
    else if (path === '/v1/jobs/batch') this.#take(request, response);
    else if (path === '/v1/jobs') answerJson(response, { items: this.#ended(), nextCursor: null });
    else answerJson(response, { ...GROUP, failFast: this.failFast }, path === '/v1/groups' ? 201 : 200);
  };

  end(name: string, state = 'succeeded'): void {
    const id = this.ids.get(name);
    if (id === undefined) throw new Error(`${name} was not submitted`);
    const job = { id, state, exitCode: 0, signal: null, reason: null, attempt: 1, runner: 'runner-1' };
    this.emit('event', { id: `${this.#sent.length + 6}.0`, kind: 'job', subject: id, job });
  }

  emit(event: 'event' | 'gap', data: object): void {
    const text = `id: ${this.#sent.length + 6}.0\nevent: ${event}\ndata: ${JSON.stringify(data)}\n\n`;
    this.#sent.push(text);
    for (const stream of this.#streams) stream.write(text);
  }

  get cancelled(): boolean {
    return this.asked.includes('POST /v1/groups/group-1/cancel');
  }

  #follow(response: ServerResponse): void {
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    response.write(`: hello\n\n${this.#sent.join('')}`);
    this.#streams.add(response);
  }

  #take(request: FakeRequest, response: ServerResponse): void {
    const from = Number(request.query.get('from'));
    const lines = request.body.trim().split('\n');
    const answers = lines.map((line, at) => {
      const { command, group } = JSON.parse(line) as { readonly command: readonly [string]; readonly group: string };
      expect(group).toBe(GROUP.id);
      const number = `${String(request.headers['idempotency-key'])}:${from + at}`;
      if (!this.taken.has(number)) {
        this.taken.set(number, command[0]);
        this.ids.set(command[0], `job-${this.taken.size}`);
        if (this.endAtOnce) this.end(command[0]);
      }
      return `${JSON.stringify({ id: this.ids.get(command[0]) })}\n`;
    });
    if (!this.trouble(request, response)) response.end(answers.join(''));
  }

  #ended(): readonly object[] {
    return [...this.ids.values()].map((id) => jobView({ id, state: 'succeeded' }));
  }
}

const open: FakeApi[] = [];

afterEach(async () => {
  await Promise.all(open.splice(0).map((api) => api.close()));
});

async function mapOver<Item extends string>(
  group: FakeGroup,
  items: Iterable<Item> | AsyncIterable<Item>,
  options: MapOptions = {},
) {
  const api = await FakeApi.start(group.handler);
  open.push(api);
  const client = new QuorateClient({ urls: [api.url], unreachableMs: 0, busyMs: 0 });
  return client.groups.map(items, (item) => ({ command: [item] }), options);
}

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 2));
}

const LETTERS = ['a', 'b', 'c', 'd', 'e'];

describe('a map over items', () => {
  it('yields each item with the result of its job, even if that ended before its submission was answered', async () => {
    const group = new FakeGroup();
    const results = [];
    for await (const { item, index, job } of await mapOver(group, LETTERS)) results.push([item, index, job.state]);
    expect(new Set(results)).toEqual(new Set(LETTERS.map((item, index) => [item, index, 'succeeded'])));
    expect(group.asked).toContain('POST /v1/groups/group-1/close');
    expect(group.cancelled).toBe(false);
  });

  it.each([
    ['finished', ['b', 'a']],
    ['items', ['a', 'b']],
  ] as const)('yields the results in the order "%s"', async (order, expected) => {
    const group = new FakeGroup();
    group.endAtOnce = false;
    const results = await mapOver(group, ['a', 'b'], { order });
    const first = results.next();
    await until(() => group.ids.size === 2);
    group.end('b', 'failed');
    if (order === 'finished') expect((await first).value).toMatchObject({ item: 'b', job: { state: 'failed' } });
    group.end('a');
    expect([(await first).value, (await results.next()).value].map((result) => result?.item)).toEqual(expected);
    expect((await results.next()).done).toBe(true);
  });

  it('limits the read-ahead of an endless source, and closes it with the loop', async () => {
    const group = new FakeGroup();
    let read = 0;
    let sourceEnded = false;
    function* numbers(): Generator<string, void> {
      try {
        for (;;) yield String((read += 1));
      } finally {
        sourceEnded = true;
      }
    }
    let taken = 0;
    for await (const { item } of await mapOver(group, numbers(), { ahead: 10 })) {
      expect(item).toBeDefined();
      taken += 1;
      expect(read).toBeLessThanOrEqual(taken + 10);
      if (taken === 50) break;
    }
    await until(() => sourceEnded);
    expect(group.cancelled).toBe(true);
  });

  it('runs all items although nothing iterates, and keeps the results for a later loop', async () => {
    const group = new FakeGroup();
    const results = await mapOver(group, LETTERS, { ahead: 2, order: 'items' });
    await until(() => group.asked.includes('POST /v1/groups/group-1/close'));
    expect((await Array.fromAsync(results)).map(({ item }) => item)).toEqual(LETTERS);
  });

  it('cancels its jobs at once when a loop that began late is left', async () => {
    const group = new FakeGroup();
    group.endAtOnce = false;
    const results = await mapOver(group, LETTERS);
    await until(() => group.ids.size === LETTERS.length);
    await results.return();
    expect(group.cancelled).toBe(true);
  });

  it('cancels its jobs when it is aborted, and throws the reason', async () => {
    const group = new FakeGroup();
    group.endAtOnce = false;
    const abort = new AbortController();
    const results = await mapOver(group, LETTERS, { signal: abort.signal });
    const first = results.next();
    await until(() => group.ids.size === LETTERS.length);
    abort.abort(new Error('enough'));
    await expect(first).rejects.toThrow('enough');
    expect(group.cancelled).toBe(true);
  });

  it.each<[string, FakeGroup['trouble']]>([
    ['cut', (_, response) => Boolean(response.destroy())],
    ['refused for now', (_, response) => (answerProblem(response, 503, 'overloaded'), true)],
  ])('runs no item twice when the response to a submission is %s', async (_, trouble) => {
    const group = new FakeGroup();
    let troubles = 0;
    group.trouble = (request, response) => (troubles += 1) <= 2 && trouble(request, response);
    const results = [];
    for await (const { item } of await mapOver(group, LETTERS)) results.push(item);
    expect(results.toSorted()).toEqual(LETTERS);
    expect([...group.taken.values()].toSorted()).toEqual(LETTERS);
    expect(troubles).toBeGreaterThan(2);
  });

  it('reads the jobs again after a gap in the events', async () => {
    const group = new FakeGroup();
    group.endAtOnce = false;
    const results = await mapOver(group, LETTERS);
    const first = results.next();
    await until(() => group.ids.size === LETTERS.length);
    group.emit('gap', { after: '5.0', resumed: '9.0' });
    const given = [(await first).value?.item];
    for await (const { item } of results) given.push(item);
    expect(given).toHaveLength(LETTERS.length);
    expect(new Set(given)).toEqual(new Set(LETTERS));
  });

  it.each([true, false])(
    'with failFast %s ends after the submitted jobs when its group is closed',
    async (failFast) => {
      const group = new FakeGroup();
      group.failFast = failFast;
      const error = { type: 'x', title: 'x', status: 409, code: 'groupClosed', detail: 'the group is closed' };
      group.trouble = ({ query }, response) =>
        query.get('from') !== '1' && Boolean(response.end(`${JSON.stringify({ error })}\n`));
      const given: string[] = [];
      const mapping = async () => {
        for await (const { item } of await mapOver(group, LETTERS, { ahead: 1 })) given.push(item);
      };
      if (failFast) await mapping();
      else await expect(mapping()).rejects.toMatchObject({ code: 'groupClosed' });
      expect(given).toEqual(['a']);
    },
  );

  it('throws what its source throws, and the refusal of a job, and cancels the others', async () => {
    const broken = new FakeGroup();
    const items = function* () {
      yield 'a';
      throw new Error('no more paper');
    };
    broken.endAtOnce = false;
    await expect((await mapOver(broken, items())).next()).rejects.toThrow('no more paper');
    expect(broken.cancelled).toBe(true);

    const refusing = new FakeGroup();
    refusing.endAtOnce = false;
    const error = { type: 'x', title: 'x', status: 400, code: 'invalidRequest', detail: 'command: too long' };
    refusing.trouble = (_, response) => Boolean(response.end(`${JSON.stringify({ error })}\n`));
    await expect((await mapOver(refusing, ['a'])).next()).rejects.toMatchObject({ code: 'invalidRequest' });
    expect(refusing.cancelled).toBe(true);
  });
});
