import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { z } from 'zod';
import { checkInput, compiledWhenBusy, USES_BEFORE_COMPILING } from '../../../src/base/check-input.ts';
import { batchLineSchema } from '../../../src/jobs/batch-line.ts';
import { jobSpecSchema } from '../../../src/jobs/spec.ts';
import { jobId } from '../builders.ts';

/** Each is valid for some fields and wrong for the others. */
// oxfmt-ignore
const VALUES: readonly unknown[] = [
  null, true, false, 0, -1, 1.5, 50, 1e21, '', 'a', 'a/b', 'a b', '../a', 'a\0', '\ud800', 'x'.repeat(5000), '10s', '1GiB',
  'never', 'sandbox', 'project', 'none', '2090-01-01T00:00:00Z', '2090-13-01T00:00:00Z', jobId(1),
  [], [''], ['a'], ['A', 'A'], ['os=linux'], [1], [{ job: jobId(1) }], [{ job: 'a', on: 'failed' }], [{ ref: 'a' }],
  [{ name: 'a', paths: ['b'] }], [{ name: 'a', image: 'b' }], {}, { a: 'b' }, { 'a=': 'b' }, { '': 1 },
  { cpu: 0.5, memory: '1GiB' }, { cpu: -1 }, { custom: { a: 1 } }, { max: 2, backoff: { initial: '1s' } }, { max: 2, other: 1 },
  { paths: ['a'] }, { tree: `sha256:${'a'.repeat(64)}` }, { name: 'debian' },
];

function outcomeOf(schema: z.ZodType, value: unknown): string {
  try {
    return JSON.stringify(checkInput(schema, value));
  } catch (error) {
    return String(error);
  }
}

describe.each([
  ['a spec', jobSpecSchema],
  ['a line of a batch', batchLineSchema],
])('the schema of %s', (_, schema: z.ZodType) => {
  it('is compiled after many uses, and has the same results and errors then', () => {
    const use = compiledWhenBusy(schema);
    for (let uses = 1; uses < USES_BEFORE_COMPILING; uses += 1) expect(use()).toBe(schema);
    const compiled = use();
    expect(compiled).not.toBe(schema);
    const expectSame = (...fields: (readonly [string, unknown])[]): void => {
      const spec = { command: ['true'], ...Object.fromEntries(fields) };
      expect(outcomeOf(compiled, spec)).toBe(outcomeOf(schema, spec));
    };
    const fields = [...Object.keys(jobSpecSchema.shape), 'ref', 'other'].flatMap((name) =>
      VALUES.map((value) => [name, value] as const),
    );
    for (const field of fields) expectSame(field);
    const valid = fields.filter(([name, value]) => schema.safeParse({ command: ['true'], [name]: value }).success);
    fc.assert(fc.property(fc.array(fc.constantFrom(...valid), { maxLength: 6 }), (some) => expectSame(...some)));
  });
});
