import { z } from 'zod';
import { alternativesOf, type ApiJsonSchema, literalsOf } from '../../../scripts/packages/api-json-schema.ts';
import { groupBody } from '../../../src/api/endpoints/groups.ts';
import { groupView } from '../../../src/api/views/group-view.ts';
import { jobView } from '../../../src/api/views/job-view.ts';
import { outputsView } from '../../../src/api/views/outputs-view.ts';
import { batchLine } from '../../../src/api/views/problem.ts';
import { batchLineSchema } from '../../../src/jobs/batch-line.ts';
import { jobSpecSchema } from '../../../src/jobs/spec.ts';

type Names = Readonly<Record<string, string>>;

/**
 * The classes of nested objects, by `field` or else more exactly by `Class.field`. In a union of objects, the first
 * value of the tag follows. Programs import these names, so a released one must stay.
 */
const NAMES: Names = {
  image: 'Image',
  services: 'Service',
  helper: 'Helper',
  inputs: 'Inputs',
  subtree: 'Subtree',
  outputsOf: 'OutputsOf',
  caches: 'Cache',
  resources: 'Resources',
  limits: 'Limits',
  dependsOn: 'Dependency',
  retry: 'Retry',
  backoff: 'Backoff',
  'JobSpec.reuse': 'Reuse',
  'BatchJobSpec.reuse': 'Reuse',
  'SubmittedJobSpec.reuse': 'Reuse',
  'ReuseOutcome.changes': 'ChangedInput',
  'BatchJobSpec.inputs': 'BatchInputs',
  'BatchInputs.outputsOf': 'BatchOutputsOf',
  'BatchJobSpec.dependsOn': 'BatchDependency',
  'Problem.limit': 'ExceededLimit',
  'Job.spec': 'SubmittedJobSpec',
  'Job.attempts': 'Attempt',
  'Job.schedule': 'ScheduledBy',
  'Job.waitsFor:dependencies': 'WaitsForDependencies',
  'Job.waitsFor:notBefore': 'WaitsForTime',
  'Job.waitsFor:resourceGroup': 'WaitsForTurn',
  'Attempt.devices': 'Device',
  'Attempt.usage': 'AttemptUsage',
  'Attempt.outputs': 'AttemptOutputs',
  'Outputs.items': 'OutputEntry',
};

const SCALARS: Readonly<Record<string, string>> = {
  string: 'str',
  integer: 'int',
  number: 'float',
  boolean: 'bool',
  null: 'None',
};

const HEADER = `"""The requests and responses of the HTTP API. scripts/reference-pages generates this file from their schemas."""

from __future__ import annotations

from typing import Literal, TypedDict`;

/** The module `quorate.types`. */
export function pythonTypes(): string {
  const request = (schema: z.ZodType) => z.toJSONSchema(schema, { io: 'input' }) as ApiJsonSchema;
  const responses = z.toJSONSchema(z.object({ batchLine, jobView, groupView, outputsView }));
  const classes = new PythonClasses(responses.$defs as Record<string, ApiJsonSchema>, NAMES);
  // The spec of an executor has no command.
  classes.declare('JobSpec', { ...request(jobSpecSchema), required: [] });
  classes.declare('BatchJobSpec', request(batchLineSchema));
  classes.declare('GroupSpec', request(groupBody));
  // Type checkers cannot narrow a union of dictionaries by a key, so the two kinds of lines are one class.
  const lines = (z.toJSONSchema(batchLine) as ApiJsonSchema).anyOf ?? [];
  const properties = Object.fromEntries(lines.flatMap((line) => Object.entries(line.properties ?? {})));
  classes.declare('BatchLine', { type: 'object', properties });
  for (const name of ['Job', 'Group', 'Outputs']) classes.declareComponent(name);
  return `${[HEADER, ...classes.texts].join('\n\n\n')}\n`;
}

export class PythonClasses {
  readonly texts: string[] = [];
  readonly #components: Readonly<Record<string, ApiJsonSchema>>;
  readonly #names: Names;
  /** The fields of each class so far. */
  readonly #shapes = new Map<string, string>();

  constructor(components: Readonly<Record<string, ApiJsonSchema>>, names: Names) {
    this.#components = components;
    this.#names = names;
  }

  declareComponent(name: string): string {
    return this.declare(name, this.#components[name] ?? {});
  }

  /** Python 3.9 has no `Required`, so the required fields of a class that also has others are in a base class. */
  declare(name: string, { properties, required = [] }: ApiJsonSchema, place = name): string {
    if (!/^[A-Z][A-Za-z]+$/.test(name)) throw new Error(`${name} is not a name for a class: use only words`);
    if (properties === undefined) throw new Error(`${place} is not an object`);
    const fields = Object.entries(properties).map(([key, schema]) => ({
      isRequired: required.includes(key),
      line: `    ${key}: ${this.#typeOf(schema, `${name}.${key}`)}`,
      description: schema.description,
    }));
    const shape = JSON.stringify(fields.map(({ isRequired, line }) => [isRequired, line]));
    const known = this.#shapes.get(name);
    if (known === shape) return name;
    if (known !== undefined) throw new Error(`${place} differs from ${name}: give it a name of its own in NAMES`);
    this.#shapes.set(name, shape);
    const [needed = '', optional = ''] = [true, false].map((kind) =>
      fields
        .filter(({ isRequired }) => isRequired === kind)
        .map(({ line, description }) => (description ? `${line}\n    ""${JSON.stringify(description)}""` : line))
        .join('\n'),
    );
    const base = needed === '' ? 'TypedDict' : `_${name}`;
    if (needed !== '') this.texts.push(`class ${optional === '' ? name : base}(TypedDict):\n${needed}`);
    if (optional !== '') this.texts.push(`class ${name}(${base}, total=False):\n${optional}`);
    return name;
  }

  #typeOf(schema: ApiJsonSchema, place: string): string {
    const { $ref, type, items, properties, additionalProperties: values } = schema;
    if ($ref !== undefined) return this.declareComponent($ref.split('/').at(-1) ?? '');
    const literals = literalsOf(schema);
    if (literals !== undefined) return `Literal[${literals.map(literal).join(', ')}]`;
    const members = alternativesOf(schema);
    if (members !== undefined) {
      const isTagged = members.filter((one) => one.properties !== undefined).length > 1;
      return [...new Set(members.map((one) => this.#typeOf(one, isTagged ? place + tagOf(one) : place)))].join(' | ');
    }
    if (items !== undefined) return `list[${this.#typeOf(items, place)}]`;
    if (properties !== undefined) {
      const name = this.#names[place] ?? this.#names[place.replace(/^\w+\./, '')];
      if (name === undefined) throw new Error(`${place} needs a name in NAMES`);
      return this.declare(name, schema, place);
    }
    if (typeof values === 'object') return `dict[str, ${this.#typeOf(values, place)}]`;
    const scalar = SCALARS[String(type)];
    if (scalar === undefined) throw new Error(`${place} has no type in Python: ${JSON.stringify(schema)}`);
    return scalar;
  }
}

function tagOf({ properties = {} }: ApiJsonSchema): string {
  const [tag] = Object.values(properties).flatMap((field) => literalsOf(field) ?? []);
  return typeof tag === 'string' ? `:${tag}` : '';
}

function literal(value: unknown): string {
  if (typeof value === 'boolean') return value ? 'True' : 'False';
  return value === null ? 'None' : JSON.stringify(value);
}
