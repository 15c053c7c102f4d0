import { describe, expect, it } from 'vitest';
import { explanationView } from '../../../../../src/api/views/explanation-view.ts';
import { type GroupView, groupView } from '../../../../../src/api/views/group-view.ts';
import { type JobView, jobView } from '../../../../../src/api/views/job-view.ts';
import { createGroup, groupId, submit } from '../../../../src/builders.ts';
import { serve } from '../serving.ts';

const GROUP = groupId(1);
const OTHER = '00000000-0000-7000-9000-000000000002';

describe('groups', () => {
  it('are created with their settings', async () => {
    const { ask, core } = await serve();
    const answer = await ask('POST', '/v1/groups', { json: { name: 'all', maxRunning: 4, failFast: true } });
    expect(answer.status).toBe(201);
    expect(answer.headers.location).toBe(`/v1/groups/${answer.json<GroupView>().id}`);
    expect(groupView.parse(answer.json())).toEqual(answer.json());
    expect(core.proposed).toMatchObject([
      { spec: { name: 'all', project: 'default', labels: {}, maxRunning: 4, onFailure: 'cancel' }, idempotency: null },
    ]);
  });

  it('are created from an empty body', async () => {
    const { ask, core } = await serve();
    expect((await ask('POST', '/v1/groups', { body: '{}' })).status).toBe(201);
    expect(core.proposed).toMatchObject([{ spec: { maxRunning: null, onFailure: 'continue' } }]);
  });

  it('are created once per idempotency key', async () => {
    const { ask } = await serve();
    const make = async (json: object) => await ask('POST', '/v1/groups', { json, headers: { 'idempotency-key': 'k' } });
    const first = await make({ name: 'all' });
    const again = await make({ project: 'default', name: 'all' });
    expect(first.status).toBe(201);
    expect(again.status).toBe(200);
    expect(again.json()).toEqual(first.json());
    expect(again.headers.location).toBe(first.headers.location);
    expect((await make({ name: 'others' })).problem()).toMatchObject({ status: 409, code: 'idempotencyConflict' });
  });

  it.each([
    [{ maxRunning: 0 }, 'invalidRequest', 'maxRunning'],
    [{ failFast: 'yes' }, 'invalidRequest', 'failFast'],
    [{ project: 'a b' }, 'invalidRequest', 'project'],
    [{ limit: 3 }, 'unknownField', 'limit'],
  ])('are not created from %j', async (json, code, field) => {
    const { ask } = await serve();
    expect((await ask('POST', '/v1/groups', { json })).problem()).toMatchObject({ status: 400, code, field });
  });

  it('are read, listed, closed, cancelled and waited for', async () => {
    const { ask, core } = await serve();
    core.replica.local(createGroup(1), submit(1, { spec: { group: GROUP } }));
    expect((await ask('GET', `/v1/groups/${GROUP}`)).json()).toMatchObject({ id: GROUP, counts: { queued: 1 } });
    expect((await ask('GET', '/v1/groups?limit=3')).json()).toMatchObject({ items: [{ id: GROUP }], nextCursor: null });
    expect((await ask('POST', `/v1/groups/${GROUP}/close`)).json()).toMatchObject({ state: 'closed' });
    expect((await ask('POST', `/v1/groups/${GROUP}/cancel`)).json()).toMatchObject({ cancelledBy: 'local' });
    expect((await ask('GET', `/v1/groups/${GROUP}/wait?timeout=5ms`)).status).toBe(200);
    expect(core.called('groups.wait')[0]?.slice(0, 2)).toEqual([GROUP, 5]);
  });

  it('with an unknown or malformed id are not found', async () => {
    const { ask } = await serve();
    for (const id of [OTHER, 'x', `${GROUP}0`]) {
      expect((await ask('GET', `/v1/groups/${id}`)).problem()).toMatchObject({ status: 404, code: 'unknownGroup' });
    }
  });

  it('accept one job per key, and treat another group as another body', async () => {
    const { ask, core } = await serve();
    const submit = async (path: string, json: object) =>
      await ask('POST', path, { json, headers: { 'idempotency-key': 'k' } });
    const first = await submit(`/v1/groups/${GROUP}/jobs`, { command: ['true'] });
    const again = await submit(`/v1/groups/${GROUP}/jobs`, { command: ['true'] });
    expect(first.status).toBe(201);
    expect(again.status).toBe(200);
    expect(again.json<JobView>().id).toBe(first.json<JobView>().id);
    expect((await submit('/v1/jobs', { command: ['true'], group: GROUP })).status).toBe(200);
    expect((await submit('/v1/jobs', { command: ['true'] })).problem()).toMatchObject({ code: 'idempotencyConflict' });
    expect(core.stored.size).toBe(1);
  });

  it('accept jobs at their path', async () => {
    const { ask, core } = await serve();
    const answer = await ask('POST', `/v1/groups/${GROUP}/jobs`, { json: { command: ['true'] } });
    expect(answer.status).toBe(201);
    expect(jobView.parse(answer.json())).toEqual(answer.json());
    expect(core.called('submitter.submit')[0]?.[1]).toMatchObject([{ spec: { command: ['true'], group: GROUP } }]);
    const another = await ask('POST', `/v1/groups/${GROUP}/jobs`, { json: { command: ['true'], group: OTHER } });
    expect(another.problem()).toMatchObject({ status: 400, field: 'group' });
  });
});

describe('a job', () => {
  it('explains its state', async () => {
    const { ask, core } = await serve();
    const answer = await ask('GET', `/v1/jobs/${core.addJob().id}/explain`);
    expect(explanationView.parse(answer.json())).toMatchObject({ state: 'queued', fitting: 0 });
  });

  it('is found by its group and by its parent', async () => {
    const { ask, core } = await serve();
    await ask('GET', `/v1/jobs?group=${GROUP}&parent=${OTHER}`);
    expect(core.called('jobs.list')[0]?.[0]).toMatchObject({ filter: { group: GROUP, parent: OTHER } });
    expect((await ask('GET', '/v1/jobs?parent=x')).status).toBe(404);
  });

  it.each([
    [{ dependsOn: [{ job: 'x' }] }, 'dependsOn[0].job'],
    [{ dependsOn: [{ job: OTHER, on: 'maybe' }] }, 'dependsOn[0].on'],
    [{ dependsOn: [{ job: OTHER }, { job: OTHER, on: 'failed' }] }, 'dependsOn'],
    [{ parent: 'x' }, 'parent'],
    [{ resourceGroup: 'a b' }, 'resourceGroup'],
  ])('is not created from %j', async (some, field) => {
    const { ask } = await serve();
    const answer = await ask('POST', '/v1/jobs', { json: { command: ['true'], ...some } });
    expect(answer.problem()).toMatchObject({ status: 400, code: 'invalidRequest', field });
  });
});
