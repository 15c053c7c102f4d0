import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { FEATURES, FIRST_LEVEL, levelNeededFor } from '../../../src/base/features.ts';
import { featuresOfSpec } from '../../../src/jobs/spec-level.ts';
import { type JobSpec, jobSpecSchema } from '../../../src/jobs/spec.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import RELEASES from '../../releases/releases.json' with { type: 'json' };

const ROOT = join(import.meta.dirname, '../../..');
const readText = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const SOURCES = globSync('{src,node,layers}/**/*.ts', { cwd: ROOT, exclude: ['src/base/features.ts'] }).map(readText);

it('each feature has a level that this program supports', () => {
  expect(Object.entries(FEATURES).filter(([, level]) => level <= FIRST_LEVEL || level > LATEST_LEVEL)).toEqual([]);
});

it('each feature is asked for', () => {
  const isUsed = (name: string): boolean =>
    SOURCES.some((text) => text.includes(`'${name}'`) || text.includes(`FEATURES.${name}`));
  expect(Object.keys(FEATURES).filter((name) => !name.startsWith('spec.') && !isUsed(name))).toEqual([]);
});

it('no other file has the number of a level', () => {
  // The excepted constants are the ends of the range of levels, and limits on nesting.
  const comparison =
    /\blevel(Of\w*)?(\([\w.#()]*\))? ([<>]=?|[=!]==) ([1-9]|(?!FIRST_|LATEST_|FORMAT_|LIMITS|\w+_LEVELS)[A-Z_]{2,})/;
  const number = /LEVEL = \d|refuseBelowLevel\(\d/;
  const gate = new RegExp(`${comparison.source}|${number.source}`, 'g');
  expect(SOURCES.flatMap((text) => text.match(gate) ?? [])).toEqual([]);
});

interface JsonSchema {
  readonly $ref?: string;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly items?: JsonSchema;
  readonly anyOf?: readonly JsonSchema[];
  readonly oneOf?: readonly JsonSchema[];
}

/** For each field at any depth, the JSON of a value that has only this field. */
function sampleFields(schema: JsonSchema, named: Readonly<Record<string, JsonSchema>> = {}): string[] {
  const { $ref, properties = {}, items, anyOf = [], oneOf = [] } = schema;
  if ($ref !== undefined) return sampleFields(named[basename($ref)] ?? expect.fail(`no schema ${$ref}`), named);
  return [
    ...Object.entries(properties).flatMap(([name, field]) =>
      ['[]', ...sampleFields(field, named)].map((value) => `{"${name}":${value}}`),
    ),
    ...(items === undefined ? [] : sampleFields(items, named).map((item) => `[${item}]`)),
    ...[...anyOf, ...oneOf].flatMap((alternative) => sampleFields(alternative, named)),
  ];
}

it('each field of the job spec needs the level of the first release that has it', () => {
  const releases = RELEASES.map(({ commit, level }) => {
    const { paths, components } = JSON.parse(readText(`test/releases/${commit}/surface/openapi.json`));
    const { schema } = paths['/v1/jobs'].post.requestBody.content['application/json'];
    return { level, fields: sampleFields(schema, components.schemas) };
  });
  const nextLevel = Math.max(...releases.map(({ level }) => level)) + 1;
  const current = sampleFields(z.toJSONSchema(jobSpecSchema, { io: 'input', unrepresentable: 'any' }) as JsonSchema);
  expect(current).toContain('{"services":[{"aliases":[]}]}');
  for (const field of current) {
    const level = releases.find(({ fields }) => fields.includes(field))?.level ?? nextLevel;
    const needed = levelNeededFor(featuresOfSpec(JSON.parse(field) as JobSpec));
    expect.soft(needed, `the level of ${field} in src/base/features.ts`).toBe(level);
  }
});
