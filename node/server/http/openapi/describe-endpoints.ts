import type { z } from 'zod';
import type { ResponseDoc } from '../../../../src/api/endpoints/endpoint.ts';
import type { NamedEndpoint } from '../../../../src/api/endpoints/named-endpoints.ts';
import { problemSchema } from '../../../../src/api/views/problem.ts';
import { NamedSchemas, pascalCase } from './named-schemas.ts';
import { type PortableSchema, portableSchema } from './portable-schema.ts';

export interface OpenApi {
  readonly openapi: string;
  readonly info: { readonly title: string; readonly version: string };
  readonly tags: readonly { readonly name: string }[];
  readonly paths: Readonly<Record<string, Readonly<Record<string, object>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, PortableSchema>>; readonly securitySchemes: object };
}

const PROBLEM: ResponseDoc = {
  description: 'A problem.',
  mediaType: 'application/problem+json',
  schema: problemSchema,
};

/**
 * The parameter for the rest of a path with its slashes. OpenAPI has no such parameter, so it gets a name like the
 * others.
 */
const REST = '*';
const REST_NAME = 'path';

/**
 * Returns the OpenAPI 3.1 document, which is derived from the definitions of the endpoints. In a generated client, the
 * tags name the classes, and the names of the endpoints name their methods.
 */
export function describeEndpoints(endpoints: readonly NamedEndpoint[], version: string): OpenApi {
  const schemas = new NamedSchemas();
  const paths: Record<string, Record<string, object>> = {};
  // A schema is named after its first use, which must not depend on the order in which modules list their exports.
  const sorted = endpoints.toSorted((a, b) => (`${a.path} ${a.method}` < `${b.path} ${b.method}` ? -1 : 1));
  // Requests are visited first, so that a schema used in both directions is named after the request. Programs construct
  // requests, and only read responses.
  const bodies = new Map(sorted.map((described) => [described, requestBody(described, schemas)]));
  for (const described of sorted) {
    const path = described.path.replace(REST, `:${REST_NAME}`).replaceAll(/:([A-Za-z]+)/g, '{$1}');
    const whole = { ...operation(described), ...bodies.get(described), responses: responses(described, schemas) };
    paths[path] = { ...paths[path], [described.method.toLowerCase()]: whole };
  }
  return {
    openapi: '3.1.0',
    info: { title: 'Quorate', version },
    tags: [...new Set(sorted.map(tagOf))].map((name) => ({ name })),
    paths,
    components: { schemas: schemas.byName, securitySchemes: { bearer: { type: 'http', scheme: 'bearer' } } },
  };
}

/** Returns the resource with which the path begins. The few paths without a version are about the node. */
function tagOf({ path }: NamedEndpoint): string {
  return /^\/v1\/([^/]+)/.exec(path)?.[1] ?? 'node';
}

function operation(described: NamedEndpoint): object {
  const { name, scope } = described;
  return {
    summary: described.summary,
    operationId: name,
    tags: [tagOf(described)],
    security: scope === 'public' ? [] : [{ bearer: [] }],
    ...(scope !== 'public' && { 'x-scope': scope }),
    // This extension makes openapi-generator pass optional parameters by name, so a new one does not break its callers.
    'x-group-parameters': true,
    parameters: [
      ...parameters('path', described.params),
      ...parameters('query', described.query),
      ...parameters('header', described.headers),
    ],
  };
}

function parameters(place: 'path' | 'query' | 'header', schema: z.ZodType | undefined): object[] {
  if (schema === undefined) return [];
  const { properties = {}, required = [] } = portableSchema(schema, 'request');
  return Object.entries(properties as Record<string, PortableSchema>).map(([name, { description, ...property }]) => ({
    name: name === REST ? REST_NAME : name,
    in: place,
    ...(description !== undefined && { description }),
    required: place === 'path' || required.includes(name),
    schema: parameterSchema(property),
  }));
}

/**
 * Gives a number or list one type, because generators make a class of a union and do not send that as its value. The
 * wider types of released documents stay in `allOf`, for tools that compare documents. They restrict nothing, and
 * generators use the first member.
 */
function parameterSchema(schema: PortableSchema): PortableSchema {
  const { type, format, items } = schema;
  if (type === 'integer') return { ...schema, allOf: [{ type, format }, { type: 'number' }] } as PortableSchema;
  if (type === 'array') return { ...schema, allOf: [{ type, items }, { anyOf: [{ type }, items] }] } as PortableSchema;
  // Any other union stays a class. Without a default, generated clients send it only if the caller sets it.
  const { default: _, ...withoutDefault } = schema;
  return Array.isArray(type) ? withoutDefault : schema;
}

function requestBody({ name, body: rule }: NamedEndpoint, schemas: NamedSchemas): object {
  if (rule === undefined) return {};
  const types = rule.kind === 'json' ? ['application/json'] : (rule.types ?? ['application/octet-stream']);
  const content = rule.kind === 'json' ? rule.schema : rule.content;
  const schema = content === null ? undefined : schemas.add(content, 'request', `${pascalCase(name)}Request`);
  return { requestBody: { required: true, content: contentOf(types, schema) } };
}

function responses(described: NamedEndpoint, schemas: NamedSchemas): object {
  const place = `${pascalCase(described.name)}Response`;
  const docs = Object.entries({ ...described.responses, default: PROBLEM });
  return Object.fromEntries(docs.map(([status, doc]) => [status, response(doc, place, schemas)]));
}

function response(doc: ResponseDoc, place: string, schemas: NamedSchemas): object {
  const { description, mediaType, otherMediaType } = doc;
  if (doc.schema === undefined && mediaType === undefined) return { description };
  const schema = doc.schema && schemas.add(doc.schema, 'response', place);
  const other = otherMediaType === undefined ? {} : contentOf([otherMediaType], undefined);
  return { description, content: { ...contentOf([mediaType ?? 'application/json'], schema), ...other } };
}

/**
 * Describes the content for each media type. Content without a schema is text or bytes, which generated clients would
 * parse as JSON if it had no type.
 */
function contentOf(types: readonly string[], schema: PortableSchema | undefined): object {
  const plain = (type: string): PortableSchema => ({
    type: 'string',
    ...(!type.startsWith('text/') && { format: 'binary' }),
  });
  return Object.fromEntries(types.map((type) => [type, { schema: schema ?? plain(type) }]));
}
