import { describe, expect, it } from 'vitest';
import { matchesEvent } from '../../../../src/api/event-filter.ts';
import { pipelineSettingsView, pipelineView } from '../../../../layers/gitlab/api/pipeline-view.ts';
import { groupId } from '../../../src/builders.ts';
import { createPipeline, notePipeline, ownSecret, pipelineOf, RECORD } from '../../../src/pipeline-builders.ts';
import { serve, type Served } from '../../../node/server/http/serving.ts';
import { LAYER_EVENTS } from '../../../support/api-layers.ts';

const VALUE = 'correct horse battery';

async function serveAtLevel3(): Promise<Served> {
  const served = await serve();
  served.core.replica.system({ kind: 'raiseLevel', level: 2 }, { kind: 'raiseLevel', level: 3 });
  return served;
}

describe('pipelines', () => {
  it('are created once, read and cancelled, and their secrets are neither shown nor listed', async () => {
    const { ask, core } = await serveAtLevel3();
    const request = {
      json: { record: RECORD, secrets: { [ownSecret(1)]: VALUE } },
      headers: { 'idempotency-key': 'k' },
    };
    const first = await ask('POST', '/v1/pipelines', request);
    const again = await ask('POST', '/v1/pipelines', request);
    expect(first.status).toBe(201);
    expect(again.status).toBe(200);
    const { id } = pipelineView.strict().parse(first.json());
    expect((await ask('GET', `/v1/pipelines/${id}`)).json()).toEqual(again.json());
    expect((await ask('GET', '/v1/secrets')).json()).toMatchObject({ items: [] });
    expect(JSON.stringify(core.proposed) + first.text).not.toContain('horse');
    expect((await ask('POST', `/v1/pipelines/${id}/cancel`)).json()).toMatchObject({ status: 'canceled' });
    const resumed = await ask('POST', `/v1/pipelines/${id}/resume`, { json: { reopen: true } });
    expect(resumed.json()).toMatchObject({ status: 'running', finishedAt: null });
  });

  it.each([{ record: 'plan' }, { record: RECORD, secrets: { DEPLOY_KEY: VALUE } }])('refuse %j', async (json) => {
    const { ask } = await serveAtLevel3();
    expect((await ask('POST', '/v1/pipelines', { json })).problem()).toMatchObject({ code: 'invalidRequest' });
  });

  it('are listed newest first, in pages and by filters', async () => {
    const { ask, core } = await serveAtLevel3();
    core.replica.local(
      createPipeline(2, { ref: 'main', origin: 'here/1' }),
      createPipeline(1, { ref: 'main', commit: 'abcdef' }),
      createPipeline(3, { project: 'web' }),
    );
    core.replica.system(notePipeline(core.replica, 1));
    const queries = {
      'limit=2': [3, 2],
      [`cursor=${groupId(2)}`]: [1],
      'ref=main': [2, 1],
      'project=web': [3],
      'commit=abc': [1],
      'origin=here': [2],
      'status=success&status=failed': [1],
    };
    for (const [query, numbers] of Object.entries(queries)) {
      const items = numbers.map((n) => ({ id: groupId(n) }));
      const nextCursor = query === 'limit=2' ? groupId(2) : null;
      expect((await ask('GET', `/v1/pipelines?${query}`)).json(), query).toMatchObject({ items, nextCursor });
    }
  });

  it('have events for those who see their project, which the filter group selects', async () => {
    const { replica } = (await serveAtLevel3()).core;
    replica.local(createPipeline(1));
    const change = { kind: 'pipeline', id: groupId(1), pipeline: pipelineOf(replica, 1) } as const;
    expect(replica.last.events).toContainEqual(change);
    const filters = [
      { group: groupId(1) },
      { group: groupId(2) },
      { project: 'web' },
      { queue: 'q' },
      { sees: () => false },
    ];
    const matches = filters.map((filter) =>
      matchesEvent(change, { kinds: new Set(['pipeline']), ...filter }, LAYER_EVENTS),
    );
    expect(matches).toEqual([true, false, false, false, false]);
  });
});

describe('pipeline settings', () => {
  it('show all values but private ones, which protected variables and files are by default', async () => {
    const { ask, core } = await serveAtLevel3();
    const setVariables = [
      { key: 'A', value: 'a' },
      { key: 'B', value: VALUE, protected: true },
      { key: 'C', value: VALUE, file: true, scope: 'review/*' },
      { key: 'D', value: 'yes', protected: true, private: false },
      { key: 'E', value: '', private: true },
    ];
    await ask('PATCH', '/v1/pipeline-settings', { json: { setVariables } });
    const answer = await ask('GET', '/v1/pipeline-settings');
    const { variables } = pipelineSettingsView.strict().parse(answer.json());
    expect(variables.map(({ value }) => value)).toEqual(['a', null, null, 'yes', '']);
    expect(variables.flatMap(({ secret }) => secret ?? [])).toEqual(
      [...core.replica.state.secrets.values()].map(({ name }) => name),
    );
    expect(JSON.stringify(core.proposed) + answer.text).not.toContain('horse');
    expect((await ask('DELETE', '/v1/pipeline-settings')).status).toBe(204);
    expect((await ask('GET', '/v1/pipeline-settings')).json()).toMatchObject({ variables: [], changedAt: null });
  });

  it.each([
    { setVariables: [{ key: 'A', value: 'horse', private: true }] },
    { setVariables: [{ key: 'A-B', value: 'horse' }] },
    { setVariables: [{ key: 'A', value: 'horse' }], removeVariables: [{ key: 'A', scope: '*' }] },
    { allowIncludes: ['https://gitlab.example/'] },
  ])('refuse %j without quoting a value', async (json) => {
    const answer = await (await serveAtLevel3()).ask('PATCH', '/v1/pipeline-settings', { json });
    expect(answer.problem()).toMatchObject({ code: 'invalidRequest' });
    expect(answer.text).not.toContain('horse');
  });
});
