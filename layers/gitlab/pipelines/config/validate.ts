import { Ajv, type DefinedError, type ErrorObject, type SchemaObject } from 'ajv';
import type { ConfigProblem } from './problem.ts';
import { schemaAt } from './schema.ts';
import { positionIn, toJson, type Tree } from './tree.ts';

interface Violation {
  readonly path: readonly string[];
  readonly reason: string;
  /** The offending key of the map at `path`. */
  readonly key?: string;
}

const TYPE_NAMES: Readonly<Record<string, string>> = {
  string: 'a string',
  integer: 'an integer',
  number: 'a number',
  boolean: 'a boolean value',
  array: 'an array',
  object: 'a hash',
};

/** The schema keywords that GitLab does not enforce. */
const IGNORED = ['minItems', 'uniqueItems', 'format'];
/**
 * Replacements for some keywords of ajv. They compile a part of the schema only when a value needs it, which saves most
 * of the start-up time, and they report the violations of one alternative instead of all.
 */
const DEFERRED: Readonly<Record<string, (schema: never, value: unknown) => readonly Violation[]>> = {
  $ref: (pointer: string, value) => check(schemaAt(pointer), value),
  anyOf: checkClosest,
  oneOf: checkClosest,
};

const ajv = createAjv();

/**
 * Returns the problems of a value that does not fit a schema.
 * @param location how GitLab names the value in messages, such as `jobs:test`
 */
export function validate(schema: SchemaObject, tree: Tree, location: string): readonly ConfigProblem[] {
  return check(schema, toJson(tree)).map(({ path, reason, key }) => ({
    ...positionIn(tree, key === undefined ? path : [...path, key]),
    message: `${[location, ...path.filter((part) => !/^\d+$/.test(part))].join(':')} ${reason}`,
  }));
}

function createAjv(): Ajv {
  const created = new Ajv({
    allErrors: true,
    verbose: true,
    strict: false,
    meta: false,
    validateSchema: false,
    code: { optimize: false },
  });
  for (const keyword of IGNORED) created.removeKeyword(keyword);
  for (const [keyword, find] of Object.entries(DEFERRED)) {
    const accepts = (schema: unknown, value: unknown): boolean => find(schema as never, value).length === 0;
    created.removeKeyword(keyword).addKeyword({ keyword, errors: false, validate: accepts });
  }
  return created;
}

function check(schema: SchemaObject, value: unknown): readonly Violation[] {
  const accepts = ajv.compile(dereference(schema));
  if (accepts(value)) return [];
  const violations = (accepts.errors ?? []).flatMap(explain);
  const byPlace = Map.groupBy(violations, ({ path, key }) => JSON.stringify([path, key]));
  return [...byPlace.values()].flatMap((same) => same.slice(0, 1));
}

/** Returns the violations of the alternative that the author most likely meant, or none if any alternative fits. */
function checkClosest(alternatives: readonly SchemaObject[], value: unknown): readonly Violation[] {
  const schemas = alternatives.map(dereference);
  const cost = (violations: readonly Violation[]): number => violations.filter(({ path }) => path.length === 0).length;
  let closest: readonly Violation[] | undefined;
  for (const schema of schemas.filter((alternative) => fitsType(alternative, value))) {
    const violations = check(schema, value);
    if (violations.length === 0) return [];
    if (closest === undefined || cost(violations) < cost(closest)) closest = violations;
  }
  return closest ?? [{ path: [], reason: describeTypes(schemas.flatMap(typesOf), value) }];
}

function dereference(schema: SchemaObject): SchemaObject {
  return typeof schema['$ref'] === 'string' ? dereference(schemaAt(schema['$ref'])) : schema;
}

function typesOf(schema: SchemaObject): readonly string[] {
  return [schema['type'] ?? []].flat() as string[];
}

function typeOf(value: unknown): string {
  if (value === null) return 'null';
  return Array.isArray(value) ? 'array' : typeof value;
}

function fitsType(schema: SchemaObject, value: unknown): boolean {
  const types = typesOf(schema);
  return types.length === 0 || types.includes(typeOf(value)) || (types.includes('integer') && Number.isInteger(value));
}

function explain(error: ErrorObject): readonly Violation[] {
  // The error of an `if` is dropped, because its failed `then` or `else` branch reports its own error.
  if (error.keyword === 'if') return [];
  const path = error.instancePath
    .split('/')
    .slice(1)
    .map((key) => key.replaceAll('~1', '/').replaceAll('~0', '~'));
  const inner = DEFERRED[error.keyword]?.(error.schema as never, error.data);
  if (inner === undefined) return [{ path, ...describe(error as DefinedError) }];
  return inner.map((violation) => ({ ...violation, path: [...path, ...violation.path] }));
}

function describe(error: DefinedError): Omit<Violation, 'path'> {
  switch (error.keyword) {
    case 'additionalProperties': {
      const key = error.params.additionalProperty;
      return { key, reason: `config contains unknown keys: ${key}` };
    }
    case 'required': {
      const key = error.params.missingProperty;
      return { key, reason: `config missing required keys: ${key}` };
    }
    case 'type':
      return { reason: describeTypes([error.params.type].flat(), error.data) };
    case 'enum': {
      const values = (error.parentSchema?.['usual'] ?? error.params.allowedValues) as readonly string[];
      return { reason: `unknown value: ${String(error.data)}; it should be one of: ${values.join(', ')}` };
    }
    case 'minimum':
      return { reason: `config must be greater than or equal to ${error.params.limit}` };
    case 'maximum':
      return { reason: `config must be less than or equal to ${error.params.limit}` };
    case 'minLength':
      return { reason: "config can't be blank" };
    case 'pattern':
      return { reason: `config ${String(error.parentSchema?.['reason'] ?? error.message)}` };
    case 'not':
      return { reason: 'config contains keys that cannot be used together' };
    default:
      return { reason: `config ${error.message?.replace('NOT', 'not') ?? 'is invalid'}` };
  }
}

function describeTypes(types: readonly string[], value: unknown): string {
  const expected = [...new Set(types)].flatMap((type) => TYPE_NAMES[type] ?? []).join(' or ');
  const isMisread = types.includes('string') && !types.includes('object') && typeOf(value) === 'object';
  const advice = isMisread ? '; put quotes around a text that contains ": "' : '';
  return `config should be ${expected}, not ${TYPE_NAMES[typeOf(value)] ?? 'null'}${advice}`;
}
