import { readFileSync } from 'node:fs';
import { Validator } from '@seriousme/openapi-schema-validator';
import formats from 'ajv-formats';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describe, expect, it } from 'vitest';
import { describeEndpoints, type OpenApi } from '../../../../node/server/http/openapi/describe-endpoints.ts';
import type { PortableSchema } from '../../../../node/server/http/openapi/portable-schema.ts';
import type { JobView } from '../../../../src/api/views/views.ts';
import RELEASES from '../../../releases/releases.json' with { type: 'json' };
import { createGroup, createToken, submit } from '../../../src/builders.ts';
import { ENDPOINTS } from '../../../support/api-layers.ts';
import { serve } from './serving.ts';

const described = describeEndpoints(ENDPOINTS, '1.2.3');
const { schemas } = described.components;

async function validate(document: object) {
  return await new Validator().validate({ ...document });
}

/** All objects in a value, at any depth. */
function partsOf(value: unknown): PortableSchema[] {
  if (typeof value !== 'object' || value === null) return [];
  return [value as PortableSchema, ...Object.values(value).flatMap(partsOf)];
}

/** The schemas in a part of the document, with those that they refer to. */
function reachableFrom(value: unknown): PortableSchema[] {
  const found = new Set(partsOf(value));
  for (const { $ref } of found) {
    for (const part of partsOf(schemas[$ref?.split('/').at(-1) ?? ''])) found.add(part);
  }
  return [...found];
}

function operationsOf({ paths }: OpenApi): Record<string, unknown>[] {
  return Object.values(paths).flatMap((methods) => Object.values(methods) as Record<string, unknown>[]);
}

describe('the OpenAPI document', () => {
  it('is valid', async () => {
    expect(await validate(described)).toEqual({ valid: true });
  });

  it('is invalid with a deliberate mistake', async () => {
    const { info: _, ...withoutInfo } = described;
    expect(await validate(withoutInfo)).toMatchObject({ valid: false });
    const paths = { '/v1/jobs': { get: { responses: { 200: { schema: {} } } } } };
    expect(await validate({ ...described, paths })).toMatchObject({ valid: false });
  });

  it('gives each operation an id of its own, and the tag of its resource', () => {
    expect(new Set(operationsOf(described).map(({ operationId }) => operationId)).size).toBe(ENDPOINTS.length);
    expect(described.paths['/v1/jobs/{id}/logs']?.['get']).toMatchObject({ operationId: 'readLogs', tags: ['jobs'] });
    expect(described.paths['/healthz']?.['get']).toMatchObject({ operationId: 'checkHealth', tags: ['node'] });
  });

  it('writes each object and union once, under a name', () => {
    const isClass = ({ properties, anyOf = [] }: PortableSchema) =>
      properties !== undefined || anyOf.filter(({ type }) => type !== 'null').length > 1;
    const contents = operationsOf(described).map(({ requestBody, responses }) => ({ requestBody, responses }));
    expect(partsOf([contents, schemas]).filter(isClass)).toEqual(Object.values(schemas));
    expect(Object.keys(schemas).filter((name) => schemas[name]?.properties?.['avoidRunners'])).toEqual([
      'JobSpec',
      'BatchJobSpec',
      'CreateScheduleRequestSpec',
      'SubmittedJobSpec',
    ]);
  });

  it('does not depend on the order of the endpoints', () => {
    expect(describeEndpoints(ENDPOINTS.toReversed(), '1.2.3')).toEqual(described);
  });

  // If a schema has lost its name to a new place, give it that name as the title in its metadata.
  it.each(RELEASES)('keeps the classes and methods of clients that were generated for $version', ({ commit }) => {
    const path = new URL(`../../../releases/${commit}/surface/openapi.json`, import.meta.url);
    const released = JSON.parse(readFileSync(path, 'utf8')) as OpenApi;
    expect(Object.keys(schemas)).toEqual(expect.arrayContaining(Object.keys(released.components.schemas)));
    // Until 0.4.0, operations had no tags, and ids that only repeated their paths.
    const methodsOf = (document: OpenApi) =>
      operationsOf(document).flatMap(({ tags, operationId }) => (tags === undefined ? [] : { tags, operationId }));
    expect(methodsOf(described)).toEqual(expect.arrayContaining(methodsOf(released)));
  });

  it('allows new fields in every response', () => {
    const inResponses = reachableFrom(operationsOf(described).map(({ responses }) => responses));
    const objects = inResponses.filter(({ properties, anyOf }) => properties !== undefined && anyOf === undefined);
    expect(objects).toContain(schemas['RetryPolicy']);
    expect(objects.filter(({ additionalProperties }) => !additionalProperties)).toEqual([]);
  });

  it('has none of the forms that generators get wrong', () => {
    const parts = partsOf(described);
    expect(parts.filter(({ type, format }) => type === 'integer' && format !== 'int64')).toEqual([]);
    expect(parts.filter((part) => part.type === 'boolean' && ('const' in part || 'enum' in part))).toEqual([]);
    const parameters = parts.filter((part) => part['in'] === 'query').map((part) => part['schema'] as PortableSchema);
    expect(parameters.filter(({ type }) => type === undefined || type === 'number')).toEqual([]);
  });

  it('gives text and bytes their types', () => {
    const contentOf = (path: string) =>
      partsOf(described.paths[path]?.['get']).find((part) => 'content' in part)?.['content'];
    expect(contentOf('/v1/jobs/{id}/logs')).toEqual({ 'text/plain': { schema: { type: 'string' } } });
    expect(contentOf('/v1/jobs/{id}/outputs')).toMatchObject({
      'application/json': { schema: { $ref: '#/components/schemas/Outputs' } },
      'application/x-tar': { schema: { type: 'string', format: 'binary' } },
    });
  });

  it('has no default for a project, because that depends on the token', () => {
    expect(partsOf(described).filter((part) => part.default === 'default')).toEqual([]);
  });

  it.each([[null], [[]]])('allows %j for each optional list of a job, and so does the server', async (list) => {
    const { ask } = await serve();
    const fields = Object.entries(schemas['JobSpec']?.properties ?? {}) as [string, PortableSchema][];
    const lists = fields.filter(([name, { items }]) => name !== 'command' && items !== undefined);
    for (const [name, { type }] of lists) expect(type, name).toEqual(['array', 'null']);
    const json = { command: ['true'], ...Object.fromEntries(lists.map(([name]) => [name, list])) };
    expect(json).toHaveProperty('services');
    expect((await ask('POST', '/v1/jobs', { json })).status).toBe(201);
    expect((await ask('POST', '/v1/jobs/batch', { json: [json] })).json()).toHaveProperty('id');
  });

  it('means an omitted list by null, at any depth', async () => {
    const { ask } = await serve();
    const json = { command: ['true'], retry: { max: 1, on: null }, caches: [{ key: 'k', path: 'p', fallback: null }] };
    const { spec } = (await ask('POST', '/v1/jobs', { json })).json<JobView>();
    expect(spec).toEqual({ command: ['true'], retry: { max: 1 }, caches: [{ key: 'k', path: 'p' }] });
    expect((await ask('POST', '/v1/jobs', { json: { command: null } })).problem().field).toBe('command');
    expect((await ask('POST', '/v1/jobs', { json: { ...json, name: null } })).problem().field).toBe('name');
  });

  it.each([
    ['GET', '/v1/jobs', undefined, 200],
    ['POST', '/v1/jobs', { command: ['true'], labels: { a: 'b' }, retry: { max: 1 } }, 201],
    ['GET', '/v1/jobs/{id}/explain', undefined, 200],
    ['GET', '/v1/groups', undefined, 200],
    ['POST', '/v1/groups', {}, 201],
    ['GET', '/v1/queues/{name}', undefined, 200],
    ['PUT', '/v1/queues/{name}', { limits: { running: 3 } }, 200],
    ['POST', '/v1/schedules', { name: 's', cron: '@daily', spec: { command: ['true'] } }, 201],
    ['GET', '/v1/runners', undefined, 200],
    ['GET', '/v1/cluster', undefined, 200],
    ['GET', '/v1/stats', undefined, 200],
    ['GET', '/v1/tokens', undefined, 200],
    ['POST', '/v1/secrets', { name: 'TOKEN', value: 'correct horse' }, 201],
    ['GET', '/v1/secrets', undefined, 200],
    ['GET', '/readyz', undefined, 200],
    ['GET', '/openapi.json', undefined, 200],
  ])('describes the response of %s %s', async (method, path, json, status) => {
    const { ask, core } = await serve();
    core.replica.system(createToken('one', ['jobs:read']));
    core.replica.local(createGroup(1), submit(1));
    const answer = await ask(
      method,
      path.replace('{id}', core.addJob().id).replace('{name}', 'nightly'),
      json === undefined ? {} : { json },
    );
    expect(answer.status).toBe(status);
    const ajv = new Ajv2020({ strict: false });
    formats.default(ajv);
    ajv.addSchema({ $id: 'openapi', ...described });
    const pointer = path.replaceAll('/', '~1').replaceAll('{', '%7B').replaceAll('}', '%7D');
    const place = `openapi#/paths/${pointer}/${method.toLowerCase()}/responses/${status}/content/application~1json/schema`;
    const matches = ajv.compile({ $ref: place });
    expect(matches(answer.json()), JSON.stringify(matches.errors)).toBe(true);
    expect(matches([])).toBe(false);
  });
});
