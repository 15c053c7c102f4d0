import { z } from 'zod';
import type { ApiJsonSchema } from '../../../scripts/packages/api-json-schema.ts';

/** A place in a value where a client can write text. */
export interface StringField {
  /** As errors name it. The keys of a record have the name of the record. */
  readonly name: string;
  /** Valid here, as far as `examples` tells. */
  readonly example: string;
  /** All valid values, if they are a closed set. */
  readonly choices: readonly string[];
  /** The smallest value of the schema that has the text in this place. */
  readonly with: (text: string) => unknown;
}

/** Valid values by the name of their field, for those that `x` does not fit. `NAME.*` has further fields that an object needs. */
export type Examples = Readonly<Record<string, unknown>>;

/** @param numbers `asText` for the path and the query, where everything is text */
export function stringFields(schema: z.ZodType, examples: Examples, numbers: 'asText' | 'skipped'): StringField[] {
  function fieldsIn(part: ApiJsonSchema, name: string, key: string): StringField[] {
    const { anyOf, type, items, properties = {}, additionalProperties: values } = part;
    if (anyOf) return anyOf.flatMap((one) => fieldsIn(one, name, key));
    // Only the first is used, because each needs other fields to be valid.
    if (part.oneOf?.[0]) return fieldsIn(part.oneOf[0], name, key);
    if (items) return inside(fieldsIn(items, name, key), (item) => [item]);
    if (type !== 'object') {
      if (type !== 'string' && numbers === 'skipped') return [];
      const choices = (part.enum ?? []).map(String);
      return [{ name, choices, example: String(exampleOf(part, key, examples)), with: (text) => text }];
    }
    const others = exampleOf(part, key, examples) as object;
    const named = Object.entries(properties).flatMap(([own, property]) =>
      inside(fieldsIn(property, name === '' ? own : `${name}.${own}`, own), (value) => ({ ...others, [own]: value })),
    );
    if (typeof values !== 'object' || Object.keys(values).length === 0) return named;
    const keys = {
      name,
      choices: [],
      example: 'x',
      with: (text: string) => ({ ...others, [text]: exampleOf(values, '', {}) }),
    };
    return [...named, keys, ...inside(fieldsIn(values, name, ''), (value) => ({ ...others, x: value }))];
  }
  return fieldsIn(toJsonSchema(schema), '', '');
}

/** A value with only the required fields. */
export function smallestValue(schema: z.ZodType, examples: Examples): unknown {
  return exampleOf(toJsonSchema(schema), '', examples);
}

function toJsonSchema(schema: z.ZodType): ApiJsonSchema {
  return z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }) as ApiJsonSchema;
}

function inside(fields: readonly StringField[], wrap: (value: unknown) => unknown): StringField[] {
  return fields.map((field) => ({ ...field, with: (text) => wrap(field.with(text)) }));
}

function exampleOf(schema: ApiJsonSchema, key: string, examples: Examples): unknown {
  const [first] = schema.anyOf ?? schema.oneOf ?? [];
  const { type, items = {}, properties = {}, required = [] } = schema;
  if (first) return exampleOf(first, key, examples);
  if (type === 'array') return [exampleOf(items, key, examples)];
  if (type === 'object') {
    const fields = required.map((name) => [name, exampleOf(properties[name] ?? {}, name, examples)]);
    return { ...Object.fromEntries(fields), ...(examples[`${key}.*`] as object | undefined) };
  }
  if (type !== 'string') return type === 'boolean' ? true : 1;
  return schema.const ?? schema.enum?.[0] ?? examples[key] ?? 'x';
}
