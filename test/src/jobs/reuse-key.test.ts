import { describe, expect, it } from 'vitest';
import { cachesSchema } from '../../../src/jobs/caches.ts';
import { inputsSchema } from '../../../src/jobs/files.ts';
import {
  CACHE_IN_KEY,
  changedParts,
  INPUTS_IN_KEY,
  keyText,
  OUTPUTS_OF_IN_KEY,
  REUSE_IN_KEY,
  SPEC_IN_KEY,
} from '../../../src/jobs/reuse-key.ts';
import { reuseSchema } from '../../../src/jobs/reuse-schema.ts';
import { type JobSpec, jobSpecSchema } from '../../../src/jobs/spec.ts';
import { NO_FACTS } from '../reuse-builders.ts';

const TABLES = [
  { of: 'the spec', rules: SPEC_IN_KEY, schema: jobSpecSchema, within: (fields: object) => fields },
  { of: 'inputs', rules: INPUTS_IN_KEY, schema: inputsSchema, within: (inputs: object) => ({ inputs }) },
  {
    of: 'outputsOf',
    rules: OUTPUTS_OF_IN_KEY,
    schema: inputsSchema.shape.outputsOf.unwrap().element,
    within: (entry: object) => ({ inputs: { outputsOf: [entry] } }),
  },
  { of: 'a cache', rules: CACHE_IN_KEY, schema: cachesSchema.element, within: (one: object) => ({ caches: [one] }) },
  { of: 'reuse', rules: REUSE_IN_KEY, schema: reuseSchema, within: (reuse: object) => ({ reuse }) },
];

describe.each(TABLES)('the fields of $of', ({ rules, schema, within }) => {
  const textWith = (fields: object): string => keyText(within(fields) as JobSpec, NO_FACTS);

  it('are each declared as inside or outside the key in src/jobs/reuse-key.ts', () => {
    expect(Object.keys(rules).toSorted()).toEqual(Object.keys(schema.shape).toSorted());
  });

  it('change the key exactly if they are inside', () => {
    for (const [name, rule] of Object.entries(rules).filter(([, one]) => one !== 'partly'))
      expect(textWith({ [name]: 'a' }) !== textWith({ [name]: 'b' }), name).toBe(rule === 'inside');
  });

  it('count if they are unknown, but not by their order', () => {
    expect(textWith({ later: 1 })).not.toBe(textWith({}));
    expect(textWith({ a: 1, b: 2 })).toBe(textWith({ b: 2, a: 1 }));
  });
});

it('names what differs between two keys', () => {
  const spec = { command: ['sh'], image: 'a/b', env: { SAME: '1', MODE: 'x' }, stdin: 'export CI=1\nmake\n' };
  const earlier = { spec, facts: { ...NO_FACTS, images: ['a/b@1'], secrets: { TOKEN: 'h1' } } };
  const later = {
    spec: { ...spec, env: { SAME: '1' }, stdin: 'export CI=2\nmake\n', workdir: 'w', name: 'other' },
    facts: { ...NO_FACTS, images: ['a/b@2'], secrets: { TOKEN: 'h2' } },
  };
  expect(changedParts(earlier, later).map(({ kind, name }) => `${kind} ${name}`)).toEqual([
    'variable MODE',
    'variable CI',
    'secret TOKEN',
    'image a/b',
    'field workdir',
  ]);
});
