import { expect, test } from 'vitest';
import { planPipeline } from '../../../../../layers/gitlab/pipelines/plan/plan-pipeline.ts';
import { job, namesOf, planOne, problemsOf, requestOf } from './planning.ts';

test.each([
  [{ changes: ['doc/*', '$DIR/*'] }, true],
  [{ changes: ['doc/*'] }, false],
  [{ changes: { paths: ['old.c'], compare_to: '$BASE' } }, true],
  [{ changes: { regexp: '^src' } }, true],
  [{ exists: ['$DIR/$id.c'] }, true],
  [{ exists: ['src/'] }, true],
  [{ exists: ['src'] }, false],
  [{ exists: { paths: ['lib.c'], project: 'group/lib' } }, true],
  [{ if: '$DIR', changes: ['src/*'], exists: ['lib.c'] }, false],
  [{ if: '$CI_JOB_NAME == "a"' }, true],
])('%j matches: %s', async (rule, expected) => {
  const keywords = { variables: { DIR: '$ROOT', ROOT: 'src', BASE: 'stable' }, rules: [rule] };
  const planned = await planOne(keywords, { changes: ['src/a.c'], files: { 'src/$id.c': '' } });
  expect(planned !== undefined).toBe(expected);
});

test('reports a ref that does not exist at its rule', async () => {
  const rules = [{ changes: { paths: ['*'], compare_to: 'gone' } }];
  expect(await problemsOf({ a: job({ rules }) })).toEqual(['ci.yml:4:7: jobs:a:rules gone is unknown']);
});

test.each(['changes', 'exists'])(
  '%s uses the value of a private variable, or says that it needs it',
  async (clause) => {
    const text = `a: {script: x, rules: [{${clause}: [$DIR/*]}]}`;
    const planWith = (variable: object) => {
      const project = [{ key: 'DIR', value: 'src', private: true as const, ...variable }];
      return planPipeline(requestOf(text, { project, changes: ['src/a.c'], files: { 'src/a.c': '' } }));
    };
    expect((await planWith({})).plan?.jobs).toHaveLength(1);
    await expect(planWith({ stored: true })).rejects.toThrow('needs the value of DIR');
  },
);

test('an include does not take a private variable for an empty one', async () => {
  const project = [{ key: 'KIND', value: 'strict-', private: true as const }];
  const request = requestOf('include: ${KIND}jobs.yml', { project, files: { 'jobs.yml': 'a: {script: x}' } });
  await expect(planPipeline(request)).rejects.toThrow('KIND is private');
});

test('explains each decision without private values', async () => {
  const text = `a: {script: x, rules: [{if: $KEY =~ /^hid/}], resource_group: $KEY}
b: {script: x, rules: [{if: $UNSET}, {if: $KEY, exists: [$KEY]}]}
c: {script: x, rules: [{when: never}, {when: always}]}
d: {script: x, only: [tags]}`;
  const planned = await planPipeline(requestOf(text, { project: [{ key: 'KEY', value: 'hidden', private: true }] }));
  expect([...planned.plan!.jobs, ...planned.excluded].map(({ reason }) => reason)).toEqual([
    'the rule at ci.yml:1 matches (if: $KEY =~ /^hid/)',
    'no rule matches: ci.yml:2 (if: $UNSET), ci.yml:2 (exists: $KEY)',
    'the rule at ci.yml:3 matches (no condition) and has when: never',
    'only at ci.yml:4 does not match (refs: tags)',
  ]);
  expect(JSON.stringify(planned)).not.toContain('hidden');
});

test('rules of includes see the event, but not the variables of the configuration', async () => {
  const include = [
    { local: 'a.yml', rules: [{ if: '$CI_COMMIT_BRANCH', exists: ['b.yml'] }] },
    { local: 'b.yml', rules: [{ if: '$OWN' }] },
    { local: 'b.yml', rules: [{ when: 'never' }, { when: 'always' }] },
  ];
  const files = { 'a.yml': 'a: {script: x}', 'b.yml': 'b: {script: x}' };
  expect(await namesOf({ include, variables: { OWN: 1 } }, { files })).toEqual(['a']);
});
