import { z } from 'zod';
import { isObject } from './checks.ts';

/** Returns whether a field of a request is an optional list for which null has no meaning of its own. */
export function isOptionalList({ shape, def }: z.ZodObject, name: string): boolean {
  const field: unknown = Object.hasOwn(shape, name) ? shape[name] : undefined;
  return def.catchall instanceof z.ZodNever && isOptional(field) && field.unwrap() instanceof z.ZodArray;
}

/**
 * Deletes the optional lists that are null from a request that is not validated yet. The OpenAPI document allows null
 * there, so that generated clients can distinguish an omitted list from an empty one.
 */
export function omitNullLists(schema: z.core.$ZodType, value: unknown): void {
  if (typeof value !== 'object' || value === null) return;
  if (isOptional(schema) || schema instanceof z.ZodNullable || schema instanceof z.ZodDefault) {
    omitNullLists(schema.unwrap(), value);
  } else if (schema instanceof z.ZodPipe) {
    omitNullLists(schema.in, value);
  } else if (schema instanceof z.ZodUnion) {
    for (const option of schema.options) omitNullLists(option, value);
  } else if (schema instanceof z.ZodArray && Array.isArray(value)) {
    for (const item of value) omitNullLists(schema.element, item);
  } else if (schema instanceof z.ZodObject && isObject(value)) {
    for (const [name, field] of Object.entries(value)) {
      if (field === null && isOptionalList(schema, name)) Reflect.deleteProperty(value, name);
      else if (Object.hasOwn(schema.shape, name)) omitNullLists(schema.shape[name], field);
    }
  }
}

function isOptional(schema: unknown): schema is z.ZodOptional | z.ZodExactOptional {
  return schema instanceof z.ZodOptional || schema instanceof z.ZodExactOptional;
}
