import { z } from 'zod';
import { projectField } from '../../../../src/api/fields/fields.ts';
import { isOptionalList } from '../../../../src/base/omit-null-lists.ts';

export type PortableSchema = z.core.JSONSchema.JSONSchema;

/** Whether the client writes the value or reads it. */
export type Direction = 'request' | 'response';

/** Converts a schema to JSON Schema, in the forms from which generators of clients make correct code. */
export function portableSchema(schema: z.core.$ZodType, direction: Direction): PortableSchema {
  return z.toJSONSchema(schema, {
    io: direction === 'request' ? 'input' : 'output',
    unrepresentable: 'any',
    override({ zodSchema, jsonSchema }) {
      // Omit the default project: it depends on the token, and generated clients would always send a documented one.
      if (zodSchema === projectField) delete jsonSchema.default;
      if (zodSchema instanceof z.ZodObject) allowNullLists(zodSchema, jsonSchema);
      if (zodSchema instanceof z.ZodPipe && direction === 'request') describeParsedParameter(zodSchema, jsonSchema);
      simplifyScalar(jsonSchema);
    },
  });
}

/**
 * Lets the optional lists of an object be null, because Java clients otherwise send an empty list for each. An empty
 * list often has a meaning of its own: with `retry.on`, it would turn retries off.
 */
function allowNullLists(object: z.ZodObject, { properties = {} }: PortableSchema): void {
  for (const [name, property] of Object.entries(properties)) {
    if (typeof property === 'object' && isOptionalList(object, name)) property.type = ['array', 'null'];
  }
}

/**
 * Describes a number or list in a query by its parsed type, which is what clients need, although a query has only text.
 */
function describeParsedParameter({ in: given, out: parsed }: z.ZodPipe, json: PortableSchema): void {
  const isNumber = given instanceof z.ZodNumber && given.def.coerce === true;
  if (!isNumber && !(parsed instanceof z.ZodArray)) return;
  const { $schema: _, ...exact } = portableSchema(parsed, 'request');
  delete json.anyOf;
  Object.assign(json, exact);
}

function simplifyScalar(json: PortableSchema): void {
  const types = [json.type].flat();
  // Without a format, generators choose 32 bits, which do not hold a size.
  if (types.includes('integer')) json.format = 'int64';
  else if (types.includes('number')) json.format = 'double';
  if (json.minimum === Number.MIN_SAFE_INTEGER) delete json.minimum;
  if (json.maximum === Number.MAX_SAFE_INTEGER) delete json.maximum;
  if (json.format === 'date-time') delete json.pattern;
  // A boolean with a `const` beside it becomes an enum in Java that does not compile, so move it into `allOf`.
  if (json.type === 'boolean' && json.const !== undefined) {
    json.allOf = [{ type: 'boolean' }, { const: json.const }];
    delete json.const;
  }
}
