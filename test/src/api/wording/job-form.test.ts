import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { JobSpec } from '../../../../src/api/fields/job-spec.ts';
import { fromForm, submitCommand, toForm, withoutTies } from '../../../../src/api/wording/job-form.ts';

const BLANK = toForm({ command: [] });

describe('the form of a job', () => {
  it('keeps a spec that is not edited', async () => {
    const word = fc.oneof(
      fc.constantFrom('sh', '-c', 'exit', 'A=1', 'make test'),
      fc.string({ unit: fc.constantFrom(...'a1 \'"\\$=|\n\r\t'.split('')) }),
    );
    const filled = word.filter((text) => text !== '');
    const specs = fc.record(
      {
        command: fc.oneof(
          fc.array(word, { maxLength: 4 }),
          word.map((script) => ['sh', '-c', script]),
        ),
        name: filled,
        env: fc.dictionary(fc.constantFrom('A', 'B'), word, { minKeys: 1 }),
        image: fc.constantFrom('debian:12', { name: 'debian:12', user: 'root' }),
        resources: fc.constantFrom({ cpu: 0 }, { memory: 1024, gpu: 1 }, { cpu: 0.5, memory: '1GiB' }),
        timeout: fc.constant('1m'),
      },
      { requiredKeys: ['command'] },
    );
    await fc.assert(
      fc.property(specs, (spec) => {
        expect(fromForm(toForm(spec))).toEqual(spec);
      }),
    );
  });

  it.each([
    ["echo 'a b'  c\n", ['echo', 'a b', 'c']],
    ['echo $HOME', ['sh', '-c', 'echo $HOME']],
    ['make\nmake test', ['sh', '-c', 'make\nmake test']],
    ['CI=1 make', ['sh', '-c', 'CI=1 make']],
    ['exit 3', ['sh', '-c', 'exit 3']],
  ])('reads the command %j', (command, words) => {
    expect(fromForm({ ...BLANK, command })).toEqual({ command: words });
  });

  it.each([
    [{ cpu: 'two' }, 'must be a number'],
    [{ env: 'DEBUG' }, 'NAME=VALUE'],
    [{ more: '{' }, 'not valid JSON'],
    [{ more: '[]' }, 'must be a JSON object'],
    [{ more: '{"resources": 2}' }, 'must be a JSON object'],
  ])('refuses %j', (fields, message) => {
    expect(() => fromForm({ ...BLANK, ...fields })).toThrow(message);
  });

  it('drops only what ties a job to others', () => {
    const own: JobSpec = { command: ['make'], labels: { action: 'deploy' }, secrets: ['KEY'], priority: 3 };
    const labels = { ...own.labels, 'pipeline.job': 'x', invocation: 'y' };
    expect(withoutTies({ ...own, labels, group: 'g', parent: 'p', awaitedBy: 'p', detach: true })).toEqual(own);
  });

  it('writes the command line with flags where they suffice', () => {
    expect(submitCommand({ command: ['make', 'a b'], resources: { cpu: 2 }, env: { A: '' } })).toBe(
      "quorate submit --cpu 2 --env A= -- make 'a b'",
    );
    expect(submitCommand({ command: ['make'], priority: 3 })).toBe(
      `printf %s '{"command":["make"],"priority":3}' | quorate submit --file -`,
    );
  });
});
