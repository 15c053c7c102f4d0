import { describe, expect, it, onTestFinished } from 'vitest';
import type { GroupView } from '../../../../src/api/views/views.ts';
import { QuorateClient } from '../../../../src/client/client.ts';
import type { MapOptions } from '../../../../src/client/resources/map-jobs.ts';
import { answerJson, answerProblem, FakeApi, type FakeHandler } from '../../../support/command-line/fake-api.ts';

const PLAIN = { id: 'group', cancelledBy: null, counts: {}, index: 1 };
const withLease = (state: string, durationMs = 400) =>
  ({ ...PLAIN, lease: { durationMs, state } }) as unknown as GroupView;

async function clientOf(...handlers: readonly FakeHandler[]): Promise<QuorateClient> {
  const apis = await Promise.all(handlers.map((handler) => FakeApi.start(handler)));
  onTestFinished(async () => {
    await Promise.all(apis.map((api) => api.close()));
  });
  return new QuorateClient({ urls: apis.map(({ url }) => url), unreachableMs: 0, busyMs: 0 });
}

describe('keeping a lease', () => {
  it('continues after a failure and at another node, until the lease is released', async () => {
    const states = ['noLeader', 'held', 'released'];
    const client = await clientOf(
      () => {},
      (_request, response) => {
        const state = states.shift() ?? 'released';
        if (state === 'noLeader') answerProblem(response, 503, state);
        else answerJson(response, withLease(state));
      },
    );
    await client.groups.keepLease(withLease('held'));
    expect(states).toEqual([]);
  });

  it('ends with its signal', async () => {
    const stop = new AbortController();
    const client = await clientOf(() => stop.abort());
    await expect(client.groups.keepLease(withLease('held'), { signal: stop.signal })).resolves.toBeUndefined();
  });
});

describe('keeping a lease alive', () => {
  it('opens the connection again after it has broken, and closes it with the signal', async () => {
    const stop = new AbortController();
    const closed = Promise.withResolvers<void>();
    let connections = 0;
    const client = await clientOf(({ path }, response) => {
      if (path.endsWith('/renew')) return answerJson(response, withLease('held'));
      connections += 1;
      if (connections === 1) return response.write('{}\n', () => response.destroy());
      response.on('close', () => closed.resolve());
      return response.write('{}\n', () => stop.abort());
    });
    await client.groups.keepAlive(withLease('held'), { signal: stop.signal });
    await closed.promise;
    expect(connections).toBe(2);
  });

  it('gives up its connection if no request is answered while it is open', async () => {
    const opened = Promise.withResolvers<void>();
    const closed = Promise.withResolvers<void>();
    const client = await clientOf(async ({ path }, response) => {
      if (path.endsWith('/keep-alive'))
        return response.on('close', closed.resolve).write('{}\n', () => opened.resolve());
      await closed.promise;
      return answerJson(response, withLease('held'));
    });
    const stop = new AbortController();
    const keeping = client.groups.keepAlive(withLease('held'), { signal: stop.signal });
    await opened.promise;
    await expect(client.groups.get('group')).resolves.toMatchObject({ id: 'group' });
    stop.abort();
    await keeping;
  });

  it('keeps its connection while another request is only slow', async () => {
    const probed = Promise.withResolvers<void>();
    const connections = { opened: 0, closed: 0, renewals: 0 };
    const client = await clientOf(async ({ path }, response) => {
      if (path.endsWith('/keep-alive')) {
        connections.opened += 1;
        return response.on('close', () => (connections.closed += 1)).write('{}\n');
      }
      if (!path.endsWith('/renew')) await probed.promise;
      else if ((connections.renewals += 1) === 2) probed.resolve();
      return answerJson(response, withLease('held'));
    });
    const stop = new AbortController();
    const keeping = client.groups.keepAlive(withLease('held', 600_000), { signal: stop.signal });
    await client.groups.get('group');
    expect(connections).toMatchObject({ opened: 1, closed: 0 });
    stop.abort();
    await keeping;
  });

  it('closes the connection when the lease is released', async () => {
    const opened = Promise.withResolvers<void>();
    const closed = Promise.withResolvers<void>();
    const client = await clientOf(async ({ path }, response) => {
      if (path.endsWith('/keep-alive'))
        return response.on('close', closed.resolve).write('{}\n', () => opened.resolve());
      await opened.promise;
      return answerJson(response, withLease('released'));
    });
    await client.groups.keepAlive(withLease('held'));
    await expect(closed.promise).resolves.toBeUndefined();
  });
});

describe('the lease of a map', () => {
  /** @returns the `lease` of each request to create the group */
  async function leasesAskedFor(options: MapOptions, refusal?: string): Promise<readonly unknown[]> {
    const asked: unknown[] = [];
    const client = await clientOf(({ path, body }, response) => {
      if (path === '/v1/events') return;
      if (path !== '/v1/groups') return answerJson(response, PLAIN);
      const { lease } = JSON.parse(body) as { readonly lease?: string };
      asked.push(lease);
      if (lease !== undefined && refusal !== undefined) answerProblem(response, 400, refusal);
      else answerJson(response, PLAIN);
    });
    await Array.fromAsync(client.groups.map([], () => ({ command: ['true'] }), options));
    return asked;
  }

  it('is the default unless the map can be resumed or says otherwise', async () => {
    expect(await leasesAskedFor({})).toEqual(['5m']);
    expect(await leasesAskedFor({ idempotencyKey: 'nightly' })).toEqual([undefined]);
    expect(await leasesAskedFor({ lease: null })).toEqual([undefined]);
    expect(await leasesAskedFor({ idempotencyKey: 'nightly', lease: '1h' })).toEqual(['1h']);
  });

  it.each(['unknownField', 'needsUpgrade'])('is left out after %s, unless it was chosen', async (code) => {
    expect(await leasesAskedFor({}, code)).toEqual(['5m', undefined]);
    await expect(leasesAskedFor({ lease: '1m' }, code)).rejects.toMatchObject({ code });
  });

  it('ends the map with an error when it was chosen and has expired', async () => {
    const client = await clientOf(({ path }, response) => {
      if (path.endsWith('/renew')) answerProblem(response, 409, 'leaseExpired');
      else if (path.startsWith('/v1/groups')) answerJson(response, withLease('held'));
    });
    const results = client.groups.map(['item'], () => ({ command: ['true'] }), { lease: '1h' });
    await expect(results.next()).rejects.toMatchObject({ code: 'leaseExpired' });
  });

  it('also does so if the cancelled jobs are known before the next renewal', async () => {
    const group = { ...PLAIN, lease: { durationMs: 3_600_000, state: 'held' } };
    const renewed = Promise.withResolvers<void>();
    let hasExpired = false;
    const client = await clientOf(async ({ path }, response) => {
      if (path === '/v1/jobs/batch') return response.end(`${JSON.stringify({ line: 1, id: 'job' })}\n`);
      if (path === '/v1/events') {
        await renewed.promise;
        hasExpired = true;
        const event = { kind: 'job', job: { id: 'job', state: 'cancelled' } };
        response.writeHead(200, { 'content-type': 'text/event-stream' });
        return response.write(`id: 2\nevent: event\ndata: ${JSON.stringify(event)}\n\n`);
      }
      if (!path.endsWith('/renew')) return answerJson(response, group);
      renewed.resolve();
      return hasExpired ? answerProblem(response, 409, 'leaseExpired') : answerJson(response, group);
    });
    const results = client.groups.map(['item'], () => ({ command: ['true'] }), { lease: '1h' });
    expect((await results.next()).value?.job.state).toBe('cancelled');
    await expect(results.next()).rejects.toMatchObject({ code: 'leaseExpired' });
  });
});
