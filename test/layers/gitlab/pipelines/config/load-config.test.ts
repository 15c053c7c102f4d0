import { expect, test } from 'vitest';
import { jobsOf, lines, load, problemsOf } from './load.ts';

test('jobs keep their order and may have any name', async () => {
  const { jobs, globals } = await load(
    'b: &j {script: a}\n2: *j\n1: *j\n__proto__: *j\nspec: *j\n.x: 1\nstages: [[a]]\nimage:',
  );
  expect([...jobs.keys()]).toEqual(['b', '2', '1', '__proto__', 'spec']);
  expect(globals).toEqual({ stages: ['a'] });
});

test.each(['utf8', 'utf16le'] as const)('reads %s with a byte-order mark', async (encoding) => {
  expect(await jobsOf(Buffer.from('\ufeffa:\r\n  script: é\r\n', encoding))).toEqual({ a: { script: 'é' } });
});

test('variables are converted to text as in GitLab', async () => {
  const { globals } = await load('variables: {A: 1.0, B: 12345678901234567890, C: yes, D: null, E: {value: 3.10}}');
  expect(globals['variables']).toEqual({ A: '1.0', B: '12345678901234567890', C: 'true', D: '', E: { value: '3.1' } });
});

test('extends merges maps, replaces lists and removes null', async () => {
  const jobs = await jobsOf(`
.a: {tags: [a], image: a, variables: {A: a, B: a}}
.b: {tags: [b], variables: {B: b, C: b}}
job: {extends: [.a, .b], image: null, variables: {C: c}}`);
  expect(jobs).toEqual({ job: { tags: ['b'], variables: { A: 'a', B: 'b', C: 'c' } } });
});

test('extends has eleven levels, in any order of definition', async () => {
  const forward = (levels: number): string => `j0: {}\n${lines(levels, (n) => `j${n}: {extends: j${n - 1}}`)}`;
  const backward = (levels: number): string => forward(levels).split('\n').toReversed().join('\n');
  for (const chain of [forward, backward]) {
    expect(await problemsOf(chain(11))).toBe('');
    expect(await problemsOf(chain(12))).toContain('j12: nesting too deep in `extends`');
  }
});

test('references see inherited values of other files, which keep their positions', async () => {
  const files = { 'a.yml': '.a:\n  script: [a, b]\n.b: {extends: .a}' };
  const config = await load('include: a.yml\njob: {script: [!reference [.b, script], c]}', { files });
  expect(config.jobs.get('job')).toEqual({ script: ['a', 'b', 'c'] });
  expect(config.positionOf(['job', 'script', 1])).toEqual({ file: 'a.yml', line: 2, column: 15 });
  expect(config.positionOf(['job', 'needs', 0])).toEqual({ file: 'ci.yml', line: 2, column: 1 });
});

test('reports all errors, and an inherited one once', async () => {
  const files = { 'a.yml': '.a:\n  scrpt: a' };
  const problems = await problemsOf('include: a.yml\na: {extends: .a}\nb: {extends: .a, tags: b}', { files });
  expect(problems.split('\n')).toEqual([
    'a.yml:2:3: jobs:a config contains unknown keys: scrpt',
    'ci.yml:3:18: jobs:b:tags config should be an array, not a string',
  ]);
});

test.each([
  ['# nothing', '1:1: file `ci.yml` is empty'],
  ['- a', '1:1: invalid configuration format: the file should be a hash of jobs and keywords'],
  ['a: b', '1:1: jobs:a config should implement the script:, run:, or trigger: keyword'],
  ['a: {constructor: }', '1:5: jobs:a config contains unknown keys: constructor'],
  [
    'a: {script: [a, echo b: c]}',
    '1:17: jobs:a:script config should be a string, not a hash; put quotes around a text that contains ": "',
  ],
  ['a: {retry: 3}', '1:5: jobs:a:retry config must be less than or equal to 2'],
  ['a: {image: [a]}', '1:5: jobs:a:image config should be a string or a hash, not an array'],
  ['a: {image: {name: }}', '1:5: jobs:a:image config missing required keys: name'],
  ['a: {needs: [{job: b, optinal: true}]}', '1:22: jobs:a:needs config contains unknown keys: optinal'],
  ['a: {rules: [a]}', '1:13: jobs:a:rules config should be a hash, not a string'],
  ['cache: {path: [a]}', '1:9: cache config contains unknown keys: path'],
  ['cache: {key: a/b}', '1:9: cache:key config cannot contain the "/" character and cannot be "." or ".."'],
  [
    'workflow: {rules: [when: manual]}',
    '1:20: workflow:rules:when unknown value: manual; it should be one of: always, never',
  ],
  ['a: {extends: .b}', '1:5: a: unknown keys in `extends` (.b)'],
  ['a: {extends: .b}\n.b: []', '1:5: a: invalid base hashes in `extends` (.b)'],
  ['a: {extends: a}', '1:5: a: circular dependency detected in `extends`'],
  ['a: {script: !reference [b]}', '1:5: !reference ["b"] could not be found'],
  ['a: {script: !reference [a]}', '1:5: !reference ["a"] is part of a circular chain'],
  [
    `a: {script: ${'['.repeat(12)}a${']'.repeat(12)}}`,
    '1:24: script config should be a nested array up to 10 levels deep',
  ],
])('rejects %j with one message', async (text, problem) => {
  expect(await problemsOf(text)).toBe(`ci.yml:${problem}`);
});

test.each([
  'artifacts: {paths: []}',
  'needs: {pipeline: a/b}',
  'rules: [exists: a]',
  'environment: {name: a, url: example.com}',
  'inherit: {default: [hooks]}',
  'trigger: {include: {local: $A}}',
  'trigger: {include: [a.yml]}',
])('accepts %j, unlike the published schema', async (keyword) => {
  expect(await problemsOf(`a: {${keyword}}`)).toBe('');
});

test('limits what references and extends expand to', async () => {
  const references = lines(30, (n) => `.a${n}: [!reference [.a${n - 1}], !reference [.a${n - 1}]]`);
  expect(await problemsOf(`.a0: a\n${references}`)).toContain('pipelineValues');
  const base = `.a: {script: ${'a'.repeat(500_000)}}\n`;
  expect(await problemsOf(base + lines(200, (n) => `j${n}: {extends: .a}`))).toContain('pipelineValues');
});
