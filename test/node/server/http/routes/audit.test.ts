import { expect, it } from 'vitest';
import { FakeCore } from '../fake-core.ts';
import { responseTo, serve } from '../serving.ts';

it('lists the audit log with its filters', async () => {
  const { ask, core } = await serve();
  const answer = await ask('GET', '/v1/audit?principal=ci&since=2026-01-02T03:04:05Z&cursor=3.4.5.6.7&limit=7');
  expect(answer.status).toBe(200);
  const filter = { principal: 'ci', since: Date.UTC(2026, 0, 2, 3, 4, 5) };
  expect(core.called('audit.list')).toEqual([
    [{ filter, limit: 7, cursor: { settings: 3, access: 4, secrets: 5, activity: 6, refused: 7 } }, 'linearizable'],
  ]);
  expect((await ask('GET', '/v1/audit?cursor=x')).problem()).toMatchObject({ code: 'invalidRequest', field: 'cursor' });
});

it('streams the audit log from the last entry that the client has', async () => {
  const core = new FakeCore();
  const { open } = await serve(core);
  const call = open('GET', '/v1/audit/stream?outcome=refused', { 'last-event-id': '1.2.3.4.5' });
  call.end();
  const response = await responseTo(call);
  response.on('error', () => undefined);
  for await (const chunk of response) {
    expect(String(chunk)).toBe('id: 1.2.3.4.5\nevent: alive\ndata: {}\n\n');
    break;
  }
  expect(core.called('audit.follow')[0]?.slice(0, 2)).toEqual([
    { settings: 1, access: 2, secrets: 3, activity: 4, refused: 5 },
    { outcome: 'refused' },
  ]);
  call.destroy();
});
