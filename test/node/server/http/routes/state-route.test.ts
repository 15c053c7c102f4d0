import { describe, expect, it } from 'vitest';
import { projectView } from '../../../../../src/api/views/project-view.ts';
import { FakeCore } from '../fake-core.ts';
import { serve } from '../serving.ts';

const NONE = { queued: null, running: null, cpu: null, memory: null };

function serveProjects() {
  const core = new FakeCore();
  core.replica.system({ kind: 'raiseLevel', level: 2 });
  return serve(core);
}

describe('projects', () => {
  it('have default settings until they are set, and are listed', async () => {
    const { ask, core } = await serveProjects();
    const before = await ask('GET', '/v1/projects/team-a%2Fweb');
    expect(projectView.parse(before.json())).toEqual(before.json());
    expect(before.json()).toMatchObject({ name: 'team-a/web', weight: 1, limits: NONE, queued: 0, index: null });
    const json = { weight: 4, limits: { queued: 100, running: 3, cpu: 1.5, memory: '1Gi' } };
    expect((await ask('PUT', '/v1/projects/team-a%2Fweb', { json })).json()).toMatchObject({
      weight: 4,
      limits: { queued: 100, running: 3, cpu: 1.5, memory: 2 ** 30 },
    });
    const change = { weight: 4, limits: { queued: 100, running: 3, cpuMilli: 1500, memoryBytes: 2 ** 30 } };
    expect(core.proposed).toEqual([{ kind: 'setProject', name: 'team-a/web', change }]);
    expect((await ask('GET', '/v1/projects')).json()).toMatchObject({ items: [{ name: 'team-a/web' }] });
    expect((await ask('PUT', '/v1/projects/team-a%2Fweb', { json: { limits: { cpu: null } } })).json()).toMatchObject({
      limits: { queued: 100, cpu: null },
    });
    expect((await ask('DELETE', '/v1/projects/team-a%2Fweb')).json()).toMatchObject({ limits: NONE, index: null });
  });

  it.each([
    [{ weight: 0 }, 'invalidRequest', 'weight'],
    [{ limits: { queued: -1 } }, 'invalidRequest', 'limits.queued'],
    [{ limits: { memory: 'much' } }, 'invalidRequest', 'limits.memory'],
    [{ limits: { gpu: 1 } }, 'unknownField', 'limits.gpu'],
    [{ colour: 'red' }, 'unknownField', 'colour'],
  ])('are not set to %j', async (json, code, field) => {
    const { ask } = await serveProjects();
    expect((await ask('PUT', '/v1/projects/p', { json })).problem()).toMatchObject({ status: 400, code, field });
  });

  it('are visible to tokens that read their jobs, and set by those that may change the cluster', async () => {
    const { ask, core } = await serveProjects();
    await ask('PUT', '/v1/projects/team-a', { json: { weight: 2 } });
    await ask('PUT', '/v1/projects/team-b', { json: { weight: 2 } });
    core.addToken('a', [], [{ projects: ['team-a'], scopes: ['jobs:read'] }]);
    const headers = { authorization: 'Bearer a' };
    expect((await ask('GET', '/v1/projects/team-a', { headers })).json()).toMatchObject({ weight: 2 });
    expect((await ask('GET', '/v1/projects', { headers })).json()).toMatchObject({ items: [{ name: 'team-a' }] });
    for (const name of ['team-b', 'team-c']) {
      const answer = await ask('GET', `/v1/projects/${name}`, { headers });
      expect(answer.problem()).toMatchObject({ status: 403, detail: 'this needs the scope jobs:read in that project' });
    }
    expect((await ask('PUT', '/v1/projects/team-a', { headers, json: {} })).problem()).toMatchObject({ status: 403 });
    expect((await ask('DELETE', '/v1/projects/team-a', { headers })).problem()).toMatchObject({ status: 403 });
  });
});
