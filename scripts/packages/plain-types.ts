import { z } from 'zod';
import type { Endpoint } from '../../src/api/endpoints/endpoint.ts';
import { alternativesOf, type ApiJsonSchema, literalsOf } from './api-json-schema.ts';

/**
 * Generates the types of the API as plain TypeScript, from the same schemas with which the server validates requests.
 * The description of a field in its schema becomes the field's doc comment.
 */

/**
 * Matches the declaration of a type that derives from a schema. The groups are its doc comment, its name, and the name
 * of the schema, which a `Merge` type does not have.
 */
export const DERIVED_TYPE = /((?:\/\*\*(?:(?!\*\/)[^])*\*\/\n)?)export type (\w+) = (?:Wire<typeof (\w+)>|Merge<.*>);/g;

/** A schema that gets a type of its own. */
export interface NamedSchema {
  readonly schema: z.ZodType;
  readonly comment: string;
  /** The path of the module that declares the type. */
  readonly source: string;
}

export interface PlainTypes {
  /** The declaration of each named schema, by its name. */
  readonly declarations: ReadonlyMap<string, string>;
  /** An object type with a field for each endpoint, named `METHOD PATH`. */
  readonly endpoints: string;
}

/**
 * Returns the types that derive from schemas, by their names. Each schema must be exported by one of the modules.
 *
 * @param modules the text or the declarations of each module, by the path of its source
 */
export async function namedSchemas(modules: ReadonlyMap<string, string>): Promise<ReadonlyMap<string, NamedSchema>> {
  const exported: Record<string, unknown> = {};
  // oxlint-disable-next-line import/no-dynamic-require -- only the caller knows which modules it needs
  for (const source of modules.keys()) Object.assign(exported, await import(source));
  const named = new Map<string, NamedSchema>();
  for (const [source, text] of modules) {
    for (const [, comment = '', name = '', schemaName] of text.matchAll(DERIVED_TYPE)) {
      if (schemaName === undefined) continue;
      const schema = exported[schemaName];
      if (!(schema instanceof z.ZodType)) throw new Error(`${source}: ${schemaName} is not exported`);
      named.set(name, { schema, comment, source });
    }
  }
  return named;
}

/** Returns the TypeScript text for the named schemas and the endpoints. */
export function plainTypes(named: ReadonlyMap<string, NamedSchema>, endpoints: readonly Endpoint[]): PlainTypes {
  const registry = z.registry<{ id: string }>();
  for (const [name, { schema }] of named) registry.add(schema, { id: name });
  const parts = endpoints.map(partsOf);
  for (const [index, schema] of parts.entries()) registry.add(schema, { id: `endpoint ${index}` });
  const { schemas } = z.toJSONSchema(registry, {
    io: 'input',
    uri: (id) => id,
    override({ zodSchema: { _zod }, jsonSchema }) {
      // A number in a query may also be given as text: it is sent as text anyway, and `nextCursor` is text.
      if (_zod.def.type === 'number' && 'coerce' in _zod.def) jsonSchema.type = ['number', 'string'] as never;
    },
  });
  const declarations = new Map(
    [...named].map(([name, { comment }]) => [name, comment + declare(name, schemas[name] as ApiJsonSchema)]),
  );
  const fields = endpoints.map(({ method, path, summary, responses }, index) => {
    const schema = schemas[`endpoint ${index}`] as ApiJsonSchema;
    const answersBytes = responses[200]?.mediaType !== undefined;
    const answersJson = schema.properties?.['answer'] !== undefined;
    let answerField = '';
    if (answersBytes) answerField = BYTES_ANSWER;
    else if (!answersJson) answerField = EMPTY_ANSWER;
    const shape = objectType(schema, answerField);
    return `${docComment(summary)}readonly ${JSON.stringify(`${method} ${path}`)}: ${shape};`;
  });
  return { declarations, endpoints: `{\n${fields.join('\n')}\n}` };
}

const EMPTY_ANSWER = 'readonly answer: undefined;';
const BYTES_ANSWER = 'readonly answer: AsyncGenerator<Uint8Array, void>;';

/** Returns one object schema for an endpoint, with the fields `params`, `query`, `body` and `answer` that it has. */
function partsOf({ params, query, body, responses }: Endpoint): z.ZodType {
  const schemas = Object.values(responses).flatMap(({ schema, mediaType }) =>
    schema === undefined || mediaType !== undefined ? [] : [schema],
  );
  const [first, ...others] = new Set(schemas);
  return z.object({
    ...(params && { params }),
    ...(query && { query: query.safeParse({}).success ? z.exactOptional(query) : query }),
    ...(body?.kind === 'json' && {
      body: body.schema.safeParse({}).success ? z.exactOptional(body.schema) : body.schema,
    }),
    ...(first && { answer: others.length === 0 ? first : z.union([first, ...others]) }),
  });
}

function declare(name: string, schema: ApiJsonSchema): string {
  const type = typeOf(schema);
  return schema.properties !== undefined && schema.anyOf === undefined
    ? `export interface ${name} ${type}`
    : `export type ${name} = ${type};`;
}

function typeOf(schema: ApiJsonSchema): string {
  if (schema.$ref !== undefined) {
    if (/^\w+$/.test(schema.$ref)) return schema.$ref;
    throw new Error(`${schema.$ref}: a schema with an id needs an exported type that derives from it`);
  }
  const members = literalsOf(schema)?.map((value) => JSON.stringify(value)) ?? alternativesOf(schema)?.map(typeOf);
  return members?.join(' | ') ?? plainType(schema);
}

function plainType(schema: ApiJsonSchema): string {
  const type = String(schema.type ?? 'unknown');
  switch (type) {
    case 'string':
    case 'number':
    case 'boolean':
    case 'null':
    case 'unknown':
      return type;
    case 'integer':
      return 'number';
    case 'array':
      return `readonly ${inParentheses(typeOf(schema.items ?? {}))}[]`;
    case 'object':
      return schema.propertyNames === undefined ? objectType(schema) : recordType(schema);
    default:
      throw new Error(`no type is known for ${JSON.stringify(schema)}`);
  }
}

function inParentheses(type: string): string {
  return /^\w+$/.test(type) ? type : `(${type})`;
}

function recordType({ propertyNames = {}, additionalProperties }: ApiJsonSchema): string {
  return `Readonly<Record<${typeOf(propertyNames)}, ${typeOf(additionalProperties as ApiJsonSchema)}>>`;
}

function objectType({ properties = {}, required = [], additionalProperties }: ApiJsonSchema, extraField = ''): string {
  // A program may write undefined for a field that it leaves out of a request. The schemas of requests can be
  // recognised by being strict, which those of responses are not.
  const orUndefined = additionalProperties === false ? ' | undefined' : '';
  const fields = Object.entries(properties).map(([name, schema]) => {
    const isRequired = required.includes(name);
    const type = `${typeOf(schema)}${isRequired ? '' : orUndefined}`;
    const key = /^\w+$/.test(name) ? name : JSON.stringify(name);
    return `${docComment(schema.description)}readonly ${key}${isRequired ? '' : '?'}: ${type};`;
  });
  return `{\n${[...fields, extraField].join('\n')}\n}`;
}

function docComment(text: string | undefined): string {
  return text === undefined ? '' : `/** ${text.replaceAll('*/', '*\\/')} */\n`;
}
