/** The keywords that zod writes for the schemas of the API. */
export interface ApiJsonSchema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly ApiJsonSchema[];
  readonly oneOf?: readonly ApiJsonSchema[];
  readonly items?: ApiJsonSchema;
  readonly properties?: Readonly<Record<string, ApiJsonSchema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: boolean | ApiJsonSchema;
  readonly propertyNames?: ApiJsonSchema;
  readonly description?: string;
}

/** Returns all values that the schema allows, or undefined if it does not list them. */
export function literalsOf(schema: ApiJsonSchema): readonly unknown[] | undefined {
  return 'const' in schema ? [schema.const] : schema.enum;
}

/** Returns the members of a union, or undefined if the schema is no union. A list of types counts as a union. */
export function alternativesOf(schema: ApiJsonSchema): readonly ApiJsonSchema[] | undefined {
  const { anyOf, oneOf, type } = schema;
  const members = anyOf ?? oneOf;
  if (members !== undefined) return members;
  return typeof type === 'object' ? type.map((name) => ({ ...schema, type: name })) : undefined;
}
