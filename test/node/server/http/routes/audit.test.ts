import { globSync, readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { refusedPrivileges, refusedRequest } from '../../../../../node/server/http/requests/refused-request.ts';
import type { AuditEntry } from '../../../../../src/access/audit/entry.ts';
import { matchesAudit } from '../../../../../src/access/audit/filter.ts';
import { SYSTEM } from '../../../../../src/access/auth.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import { refuse } from '../../../../../src/base/refusal.ts';
import { FakeCore } from '../fake-core.ts';
import { openedLayers } from '../opened-layers.ts';
import { routesOfApp } from '../routes-of-app.ts';
import { responseTo, serve } from '../serving.ts';

const ROOT = join(import.meta.dirname, '../../../../..');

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

it.each(['/v1/audit', '/v1/audit/stream'])(
  '%s refuses an unknown kind or action and names the valid ones',
  async (path) => {
    const { ask } = await serve();
    expect((await ask('GET', `${path}?kind=secrets`)).problem()).toMatchObject({
      status: 400,
      field: 'kind',
      detail: expect.stringContaining('"schedule"|"secret"') as string,
    });
    expect((await ask('GET', `${path}?action=createTokens`)).problem()).toMatchObject({
      status: 400,
      field: 'action',
      detail: expect.stringContaining('createToken, ') as string,
    });
  },
);

it('accepts every action and kind that an entry can have', async () => {
  const { ask } = await serve();
  const sources = globSync(['src/state/**/*.ts', 'node/server/**/*.ts'], { cwd: ROOT });
  const written = sources.flatMap((file) => [
    ...readFileSync(join(ROOT, file), 'utf8').matchAll(/action: '(?<action>\w+)'(,\s+kind: '(?<kind>\w+)')?/g),
  ]);
  const routes = [...routesOfApp(), ...openedLayers({ core: new FakeCore() }).flatMap((layer) => layer.routes ?? [])];
  const request = { raw: { socket: {} } as IncomingMessage, params: {}, principal: null };
  const refused = routes
    .filter(({ scope, protocol }) => scope !== 'public' || protocol !== undefined)
    .map((route) => refusedRequest(new Rejection('forbidden', 'no'), route, request));
  const entries = [
    ...written.map(({ groups }) => groups),
    ...refused,
    { action: 'Execution.Execute', kind: 'service' },
  ];
  expect(written.length).toBeGreaterThan(30);
  for (const entry of entries) {
    const query = new URLSearchParams({ action: entry?.action ?? '', kind: entry?.kind || 'job' }).toString();
    expect((await ask('GET', `/v1/audit?${query}`)).status, `for ${query}`).toBe(200);
  }
});

it('names the project of refused privileges, but not one in which the caller has no rights', () => {
  const spec = {
    command: [],
    name: 'build',
    project: 'shop',
    services: [{ image: 'docker', privileged: true as const }],
  };
  const entries = ['services', 'project'].map((field) =>
    refusedPrivileges(refuse('forbidden', '', field), spec, SYSTEM),
  );
  expect(entries).toMatchObject([{ action: 'runPrivileged', project: 'shop', object: 'build' }, null]);
});

it('finds allowed and refused requests by the same kind', () => {
  const matches = (kind: string): boolean => matchesAudit({ kind } as AuditEntry, { kind: 'identityProvider' });
  expect(['identityProvider', 'identity-provider', 'token'].map(matches)).toEqual([true, true, false]);
});
