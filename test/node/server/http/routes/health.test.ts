import { describe, expect, it } from 'vitest';
import { SCOPES } from '../../../../../src/access/grants.ts';
import { FakeCore } from '../fake-core.ts';
import { serve } from '../serving.ts';

interface OpenApi {
  readonly openapi: string;
  readonly info: { readonly version: string };
  readonly paths: Record<string, Record<string, Operation>>;
  readonly components: { readonly schemas: Record<string, unknown> };
}

interface Operation {
  readonly summary: string;
  readonly security: readonly object[];
  readonly 'x-scope'?: string;
  readonly parameters: readonly { readonly name: string; readonly in: string; readonly required: boolean }[];
  readonly requestBody?: { readonly content: Record<string, { readonly schema: Record<string, unknown> }> };
  readonly responses: Record<string, unknown>;
}

describe('health', () => {
  it('is ok while the event loop runs, ready or not', async () => {
    const { ask, core } = await serve();
    core.ready = { ready: false, missing: ['a leader'] };
    const answer = await ask('GET', '/healthz');
    expect(answer.status).toBe(200);
    expect(answer.text).toBe('ok\n');
  });

  it('answers 200 when ready, and otherwise 503 with what is missing', async () => {
    const { ask, core } = await serve();
    const ready = await ask('GET', '/readyz');
    expect(ready.status).toBe(200);
    expect(ready.json()).toEqual({ ready: true, missing: [] });
    core.ready = { ready: false, missing: ['a leader', 'a runner session'] };
    const missing = await ask('GET', '/readyz');
    expect(missing.status).toBe(503);
    expect(missing.json()).toEqual({ ready: false, missing: ['a leader', 'a runner session'] });
  });
});

describe('metrics', () => {
  it('count requests by the pattern of their route, never by the URL', async () => {
    const { ask, core } = await serve();
    const { id } = core.addJob();
    await ask('GET', `/v1/jobs/${id}`);
    await ask('GET', '/v1/jobs/unknown');
    await ask('GET', '/CANARY-PATH');
    const { text, headers } = await ask('GET', '/metrics');
    expect(headers['content-type']).toContain('text/plain');
    expect(text).toContain(
      'quorate_http_request_duration_seconds_count{method="GET",route="/v1/jobs/:id",status="200"} 1',
    );
    expect(text).toContain('{method="GET",route="/v1/jobs/:id",status="404"} 1');
    expect(text).toContain('{method="other",route="unknown",status="404"} 1');
    expect(text).not.toContain(id);
    expect(text).not.toContain('CANARY');
  });
});

describe('the description of the API', () => {
  async function describeApi(): Promise<OpenApi> {
    const { ask } = await serve(new FakeCore(), { version: '1.2.3' });
    return (await ask('GET', '/openapi.json')).json<OpenApi>();
  }

  it('contains every path of the contract', async () => {
    const { openapi, info, paths } = await describeApi();
    expect(openapi).toBe('3.1.0');
    expect(info.version).toBe('1.2.3');
    const operations = Object.entries(paths).flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
    );
    expect(operations.toSorted()).toEqual([
      'DELETE /v1/cluster/backup-schedule',
      'DELETE /v1/cluster/members/{id}',
      'DELETE /v1/gitlab-connections/{name}',
      'DELETE /v1/identity-providers/{name}',
      'DELETE /v1/jobs/{id}',
      'DELETE /v1/names',
      'DELETE /v1/pipeline-settings',
      'DELETE /v1/pools/{name}',
      'DELETE /v1/projects/{name}',
      'DELETE /v1/projects/{name}/build-cache',
      'DELETE /v1/queues/{name}',
      'DELETE /v1/repositories/{id}',
      'DELETE /v1/schedules/{name}',
      'DELETE /v1/secrets/{name}',
      'DELETE /v1/session',
      'DELETE /v1/tokens/self',
      'DELETE /v1/tokens/{id}',
      'GET /.well-known/jwks.json',
      'GET /.well-known/openid-configuration',
      'GET /healthz',
      'GET /metrics',
      'GET /openapi.json',
      'GET /readyz',
      'GET /v1/audit',
      'GET /v1/audit/stream',
      'GET /v1/blobs/sha256/{hash}',
      'GET /v1/cluster',
      'GET /v1/cluster/backup',
      'GET /v1/cluster/backup-schedule',
      'GET /v1/deployments',
      'GET /v1/events',
      'GET /v1/gitlab-connections',
      'GET /v1/groups',
      'GET /v1/groups/{id}',
      'GET /v1/groups/{id}/wait',
      'GET /v1/identity-providers',
      'GET /v1/invocations',
      'GET /v1/invocations/{id}',
      'GET /v1/invocations/{id}/events',
      'GET /v1/invocations/{id}/results',
      'GET /v1/job-times',
      'GET /v1/jobs',
      'GET /v1/jobs/{id}',
      'GET /v1/jobs/{id}/exec',
      'GET /v1/jobs/{id}/explain',
      'GET /v1/jobs/{id}/logs',
      'GET /v1/jobs/{id}/logs/lines',
      'GET /v1/jobs/{id}/logs/outline',
      'GET /v1/jobs/{id}/logs/search',
      'GET /v1/jobs/{id}/outputs',
      'GET /v1/jobs/{id}/outputs/{path}',
      'GET /v1/jobs/{id}/wait',
      'GET /v1/load',
      'GET /v1/load/history',
      'GET /v1/load/runners',
      'GET /v1/login',
      'GET /v1/names',
      'GET /v1/names/find',
      'GET /v1/pipeline-settings',
      'GET /v1/pipelines',
      'GET /v1/pipelines/{id}',
      'GET /v1/pipelines/{id}/jobs',
      'GET /v1/pipelines/{id}/jobs/{job}',
      'GET /v1/pools',
      'GET /v1/pools/{name}',
      'GET /v1/pools/{name}/machines',
      'GET /v1/projects',
      'GET /v1/projects/{name}',
      'GET /v1/queues',
      'GET /v1/queues/{name}',
      'GET /v1/repositories',
      'GET /v1/repositories/{id}/events',
      'GET /v1/repository-events/{id}',
      'GET /v1/runners',
      'GET /v1/schedules',
      'GET /v1/schedules/{name}',
      'GET /v1/secrets',
      'GET /v1/session',
      'GET /v1/stats',
      'GET /v1/storage',
      'GET /v1/storage/warnings',
      'GET /v1/test-runs',
      'GET /v1/test-runs/history',
      'GET /v1/test-runs/{id}',
      'GET /v1/test-runs/{id}/cases',
      'GET /v1/test-runs/{id}/files/{path}',
      'GET /v1/tokens',
      'GET /v1/tokens/can-i',
      'GET /v1/tokens/self',
      'GET /v1/tokens/{id}/uses',
      'HEAD /v1/blobs/sha256/{hash}',
      'PATCH /v1/pipeline-settings',
      'POST /v1/blobs',
      'POST /v1/blobs/missing',
      'POST /v1/blobs/sha256/{hash}/parts',
      'POST /v1/capacity',
      'POST /v1/cluster/backup-results',
      'POST /v1/cluster/backup/blobs',
      'POST /v1/cluster/backup/keys',
      'POST /v1/cluster/members',
      'POST /v1/cluster/rotate-key',
      'POST /v1/cluster/transfer',
      'POST /v1/cluster/upgrade',
      'POST /v1/groups',
      'POST /v1/groups/{id}/cancel',
      'POST /v1/groups/{id}/close',
      'POST /v1/groups/{id}/jobs',
      'POST /v1/groups/{id}/keep-alive',
      'POST /v1/groups/{id}/renew',
      'POST /v1/identity-tokens',
      'POST /v1/jobs',
      'POST /v1/jobs/batch',
      'POST /v1/jobs/cancel',
      'POST /v1/jobs/{id}/cancel',
      'POST /v1/jobs/{id}/debug',
      'POST /v1/jobs/{id}/retry',
      'POST /v1/names',
      'POST /v1/pipelines',
      'POST /v1/pipelines/{id}/cancel',
      'POST /v1/pipelines/{id}/play',
      'POST /v1/pipelines/{id}/resume',
      'POST /v1/pipelines/{id}/retry',
      'POST /v1/pools/{name}/check',
      'POST /v1/pools/{name}/pause',
      'POST /v1/pools/{name}/resume',
      'POST /v1/repositories',
      'POST /v1/repositories/{id}/events',
      'POST /v1/repository-events/{id}/approve',
      'POST /v1/repository-events/{id}/cancel',
      'POST /v1/repository-events/{id}/retry',
      'POST /v1/runners/{id}/drain',
      'POST /v1/runners/{id}/undrain',
      'POST /v1/schedules',
      'POST /v1/schedules/{name}/trigger',
      'POST /v1/secrets',
      'POST /v1/session',
      'POST /v1/session/sso',
      'POST /v1/session/sso/finish',
      'POST /v1/storage/bucket/verify',
      'POST /v1/test-runs',
      'POST /v1/test-runs/{id}/cancel',
      'POST /v1/tokens',
      'POST /v1/tokens/exchange',
      'POST /v1/tokens/join',
      'POST /v1/tokens/recover',
      'POST /v1/tokens/{id}/rotate',
      'POST /v1/trees',
      'POST /v1/workers',
      'PUT /v1/blobs/sha256/{hash}',
      'PUT /v1/cluster/backup-schedule',
      'PUT /v1/cluster/settings',
      'PUT /v1/gitlab-connections/{name}',
      'PUT /v1/identity-providers/{name}',
      'PUT /v1/pools/{name}',
      'PUT /v1/projects/{name}',
      'PUT /v1/queues/{name}',
      'PUT /v1/schedules/{name}',
      'PUT /v1/storage/bucket',
      'PUT /v1/test-runs/{id}/progress',
    ]);
  });

  it('has the scope, path parameters and problem schema of each operation', async () => {
    const { paths } = await describeApi();
    for (const [path, methods] of Object.entries(paths)) {
      const named = [...path.matchAll(/\{(\w+)\}/g)].map((match) => match[1]);
      for (const operation of Object.values(methods)) {
        expect(operation.summary).not.toBe('');
        expect(operation.parameters.filter((each) => each.in === 'path').map((each) => each.name)).toEqual(named);
        expect(operation.responses).toHaveProperty('default');
        const scope = operation['x-scope'];
        if (scope === undefined) expect(operation.security).toEqual([]);
        else expect([...SCOPES, 'anyToken']).toContain(scope);
      }
    }
  });

  it('refers only to schemas that it contains, and derives the job spec from its schema', async () => {
    const described = await describeApi();
    const text = JSON.stringify(described);
    for (const [, name = ''] of text.matchAll(/"#\/components\/schemas\/(\w+)"/g)) {
      expect(described.components.schemas).toHaveProperty(name);
    }
    expect(text).not.toContain('$defs');
    const spec = described.paths['/v1/jobs']?.['post']?.requestBody?.content['application/json']?.schema;
    expect(spec).toEqual({ $ref: '#/components/schemas/JobSpec' });
    expect(described.components.schemas['JobSpec']).toMatchObject({ type: 'object', required: ['command'] });
  });
});
