import { z } from 'zod';
import type { Endpoint, ResponseDoc } from '../../../src/api/endpoints/endpoint.ts';
import { problem } from '../../../src/api/views/problem.ts';

type JsonSchema = Record<string, unknown>;

export interface OpenApi {
  readonly openapi: string;
  readonly info: { readonly title: string; readonly version: string };
  readonly paths: Readonly<Record<string, Readonly<Record<string, object>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, object>>; readonly securitySchemes: object };
}

/** The OpenAPI 3.1 document, derived from the definitions of the endpoints. */
export function describeEndpoints(endpoints: readonly Endpoint[], version: string): OpenApi {
  const components = new Components();
  const paths: Record<string, Record<string, object>> = {};
  for (const described of endpoints) {
    const path = named(described.path).replaceAll(/:([A-Za-z]+)/g, '{$1}');
    paths[path] = { ...paths[path], [described.method.toLowerCase()]: operation(described, components) };
  }
  return {
    openapi: '3.1.0',
    info: { title: 'Quorate', version },
    paths,
    components: {
      schemas: components.schemas,
      securitySchemes: { bearer: { type: 'http', scheme: 'bearer' } },
    },
  };
}

/** The rest of a path with its slashes. OpenAPI has no such parameter, so it gets a name like the others. */
const REST = '*';
const REST_NAME = 'path';

function named(path: string): string {
  return path.replace(REST, `:${REST_NAME}`);
}

function operation(described: Endpoint, components: Components): object {
  return {
    summary: described.summary,
    operationId: operationId(described),
    security: described.scope === 'public' ? [] : [{ bearer: [] }],
    ...(described.scope === 'public' ? {} : { 'x-scope': described.scope }),
    parameters: [
      ...parameters('path', described.params, components),
      ...parameters('query', described.query, components),
      ...parameters('header', described.headers, components),
    ],
    ...requestBody(described, components),
    responses: {
      ...Object.fromEntries(
        Object.entries(described.responses).map(([status, doc]) => [status, response(doc, components)]),
      ),
      default: response(
        { description: 'A problem.', mediaType: 'application/problem+json', schema: problem },
        components,
      ),
    },
  };
}

function operationId(described: Endpoint): string {
  const words = named(described.path)
    .split(/[^A-Za-z0-9]+/)
    .filter((word) => word !== '' && word !== 'v1');
  return [described.method.toLowerCase(), ...words].join('-');
}

function parameters(
  place: 'path' | 'query' | 'header',
  schema: z.ZodType | undefined,
  components: Components,
): object[] {
  if (schema === undefined) return [];
  const { properties = {}, required = [] } = components.convert(schema, 'input') as {
    properties?: Record<string, JsonSchema>;
    required?: string[];
  };
  return Object.entries(properties).map(([name, property]) => ({
    name: name === REST ? REST_NAME : name,
    in: place,
    required: place === 'path' || required.includes(name),
    schema: property,
  }));
}

function requestBody(described: Endpoint, components: Components): object {
  const rule = described.body;
  if (rule === undefined) return {};
  const types = rule.kind === 'json' ? ['application/json'] : (rule.types ?? ['application/octet-stream']);
  const content = rule.kind === 'json' ? rule.schema : rule.content;
  const schema = content === null ? {} : components.convert(content, 'input');
  return {
    requestBody: { required: true, content: Object.fromEntries(types.map((type) => [type, { schema }])) },
  };
}

function response(doc: ResponseDoc, components: Components): object {
  if (doc.schema === undefined && doc.mediaType === undefined) return { description: doc.description };
  const schema = doc.schema === undefined ? {} : components.convert(doc.schema, 'output');
  return { description: doc.description, content: { [doc.mediaType ?? 'application/json']: { schema } } };
}

/**
 * Schemas with an id are written once under `components` and referred to; the others are written where they are used.
 */
class Components {
  readonly schemas: Record<string, JsonSchema> = {};

  convert(schema: z.ZodType, io: 'input' | 'output'): JsonSchema {
    const text = JSON.stringify(z.toJSONSchema(schema, { io, unrepresentable: 'any' }));
    const {
      $schema: _,
      $defs,
      ...rest
    } = JSON.parse(text.replaceAll('"#/$defs/', '"#/components/schemas/')) as JsonSchema;
    for (const [name, { id: __, ...definition }] of Object.entries(($defs ?? {}) as Record<string, JsonSchema>)) {
      this.schemas[name] = definition;
    }
    return rest;
  }
}
