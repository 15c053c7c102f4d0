import { describe, expect, it } from 'vitest';
import { queueView } from '../../../../../src/api/views/queue-view.ts';
import { serve } from '../serving.ts';

const NONE = { running: null, cpu: null, memory: null };

describe('queues', () => {
  it('have default settings until they are set, and are listed', async () => {
    const { ask, core } = await serve();
    const before = await ask('GET', '/v1/queues/nightly');
    expect(queueView.parse(before.json())).toEqual(before.json());
    expect(before.json()).toMatchObject({
      weight: 1,
      paused: false,
      strategy: 'spread',
      preemption: 'off',
      limits: NONE,
      index: null,
    });
    const limits = { running: 3, cpu: 1.5, memory: '1Gi' };
    const json = { weight: 4, paused: true, strategy: 'pack', preemption: 'requeue', limits };
    expect((await ask('PUT', '/v1/queues/nightly', { json })).json()).toMatchObject({
      ...json,
      limits: { running: 3, cpu: 1.5, memory: 2 ** 30 },
      projectLimits: NONE,
    });
    const changed = {
      weight: 4,
      state: 'paused',
      strategy: 'pack',
      preemption: 'requeue',
      limits: { running: 3, cpuMilli: 1500, memoryBytes: 2 ** 30 },
    };
    expect(core.proposed).toEqual([{ kind: 'setQueue', name: 'nightly', change: changed }]);
    expect((await ask('GET', '/v1/queues?limit=5&cursor=a')).json()).toMatchObject({ items: [{ name: 'nightly' }] });
    expect((await ask('GET', '/v1/queues?cursor=nightly')).json()).toEqual({ items: [], nextCursor: null });
    expect((await ask('DELETE', '/v1/queues/nightly')).json()).toMatchObject({ weight: 1, paused: false, index: null });
  });

  it('keep omitted settings, and clear those that are null', async () => {
    const { ask, core } = await serve();
    await ask('PUT', '/v1/queues/team%2Fnightly', { json: { projectLimits: { cpu: null } } });
    const change = { projectLimits: { cpuMilli: null } };
    expect(core.proposed).toEqual([{ kind: 'setQueue', name: 'team/nightly', change }]);
  });

  it.each([
    [{ weight: 0 }, 'invalidRequest', 'weight'],
    [{ paused: 'yes' }, 'invalidRequest', 'paused'],
    [{ strategy: 'random' }, 'invalidRequest', 'strategy'],
    [{ preemption: 'never' }, 'invalidRequest', 'preemption'],
    [{ limits: { running: -1 } }, 'invalidRequest', 'limits.running'],
    [{ limits: { memory: 'much' } }, 'invalidRequest', 'limits.memory'],
    [{ limits: { gpu: 1 } }, 'unknownField', 'limits.gpu'],
    [{ memory: 'ignore' }, 'invalidRequest', 'memory'],
    [{ isolation: ['none'] }, 'invalidRequest', 'isolation[0]'],
    [{ isolation: ['image'] }, 'invalidRequest', 'isolation'],
    [{ colour: 'red' }, 'unknownField', 'colour'],
  ])('are not set to %j', async (json, code, field) => {
    const { ask } = await serve();
    expect((await ask('PUT', '/v1/queues/q', { json })).problem()).toMatchObject({ status: 400, code, field });
  });

  it('follow the naming rules of job specs', async () => {
    const { ask } = await serve();
    expect((await ask('PUT', '/v1/queues/a%20b', { json: {} })).problem()).toMatchObject({
      status: 400,
      field: 'name',
    });
  });

  it('are visible to tokens that read jobs, and set by those that may change the cluster', async () => {
    const { ask, core } = await serve();
    core.addToken('jobs', ['jobs:read', 'jobs:write']);
    const headers = { authorization: 'Bearer jobs' };
    expect((await ask('GET', '/v1/queues/q', { headers })).status).toBe(200);
    for (const method of ['PUT', 'DELETE'] as const) {
      const answer = await ask(method, '/v1/queues/q', method === 'PUT' ? { headers, json: {} } : { headers });
      expect(answer.problem()).toMatchObject({ status: 403, code: 'forbidden' });
    }
  });
});
