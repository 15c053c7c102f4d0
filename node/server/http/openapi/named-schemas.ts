import type { z } from 'zod';
import { type Direction, type PortableSchema, portableSchema } from './portable-schema.ts';

/** What stays the same while the parts of one schema are named. */
interface Source {
  readonly direction: Direction;
  /** The schemas with an id to which the schema refers. */
  readonly definitions: Readonly<Record<string, PortableSchema>>;
}

/**
 * The components of the document. Generators make a class of each object and union, so each is written once, under a
 * name: the `id` or `title` in its metadata, or else that of the first place where it occurs, such as `JobSpecInputs`.
 */
export class NamedSchemas {
  readonly byName: Record<string, PortableSchema> = {};
  readonly #namesByStructure = new Map<string, string>();

  /** Registers the objects and unions in a schema, and returns the `$ref` or inline schema to put in its place. */
  add(schema: z.ZodType, direction: Direction, place: string): PortableSchema {
    const { $schema: _, $defs: definitions = {}, ...root } = portableSchema(schema, direction);
    return this.#visit(root, place, { direction, definitions });
  }

  #visit(schema: PortableSchema, place: string, source: Source): PortableSchema {
    const { $ref, id: _, title, description, ...structure } = schema;
    const ofThisUse = description === undefined ? {} : { description };
    if ($ref !== undefined) {
      const id = $ref.slice($ref.lastIndexOf('/') + 1);
      return { ...this.#visit({ ...source.definitions[id], title: id }, place, source), ...ofThisUse };
    }
    const visited = this.#visitParts(structure, title ?? place, source);
    if (visited.properties === undefined && !isUnion(visited)) return { ...visited, ...ofThisUse };
    // Go clients would not compile with a default for a class.
    delete visited.default;
    const name = this.#register(visited, title, place);
    // Later versions add fields to responses, and generated clients refuse unknown ones unless this says otherwise.
    // A request may share the schema, and the server still refuses unknown fields there.
    if (source.direction === 'response' && visited.additionalProperties === false) {
      this.byName[name] = { ...visited, additionalProperties: true };
    }
    return { $ref: `#/components/schemas/${name}`, ...ofThisUse };
  }

  #visitParts({ oneOf, ...schema }: PortableSchema, name: string, source: Source): PortableSchema {
    const visit = (part: unknown, place: string): PortableSchema => this.#visit(part as PortableSchema, place, source);
    // Generated clients cannot distinguish the members of `oneOf` by a constant, so it becomes `anyOf`.
    const { properties, items, additionalProperties, anyOf = oneOf } = schema;
    const fields = Object.entries(properties ?? {}).map(([key, field]) => [key, visit(field, name + pascalCase(key))]);
    const placeOf = (member: PortableSchema): string =>
      isUnion({ anyOf: anyOf ?? [] }) ? name + variantOf(member) : name;
    return {
      ...schema,
      ...(properties && { properties: Object.fromEntries(fields) }),
      ...(typeof items === 'object' && { items: visit(items, singular(name)) }),
      ...(typeof additionalProperties === 'object' && {
        additionalProperties: visit(additionalProperties, `${name}Value`),
      }),
      ...(anyOf && { anyOf: anyOf.map((member) => visit(member, placeOf(member))) }),
    };
  }

  #register(schema: PortableSchema, title: string | undefined, place: string): string {
    return this.#namesByStructure.getOrInsertComputed(JSON.stringify({ title, schema }), () => {
      const name = title === undefined || title in this.byName ? place : title;
      if (name in this.byName) throw new Error(`two schemas are named ${name}: give one a title in its metadata`);
      this.byName[name] = schema;
      return name;
    });
  }
}

/**
 * Returns whether a schema has several alternatives other than null. A value that may be null needs no class of its
 * own.
 */
function isUnion({ anyOf = [] }: PortableSchema): boolean {
  return anyOf.filter(({ type }) => type !== 'null').length > 1;
}

/** Names a member of a union by the value of its tag, or else by its first field. */
function variantOf({ properties = {}, required = [] }: PortableSchema): string {
  const fields = required.map((name) => (properties[name] ?? {}) as PortableSchema);
  const tag = fields.map((field) => field.const ?? field.enum?.[0]).find((value) => typeof value === 'string');
  return pascalCase(tag ?? `with-${Object.keys(properties)[0] ?? 'value'}`);
}

function singular(name: string): string {
  if (name.endsWith('ies')) return `${name.slice(0, -'ies'.length)}y`;
  return name.endsWith('s') ? name.replace(/(?<=ss)es$|s$/, '') : `${name}Item`;
}

export function pascalCase(text: string): string {
  return text.replaceAll(/(?:^|[^A-Za-z0-9]+)(.)/g, (_, letter: string) => letter.toUpperCase());
}
