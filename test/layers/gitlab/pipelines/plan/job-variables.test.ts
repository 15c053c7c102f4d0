import { expect, test } from 'vitest';
import { valuesOf } from '../../../../support/variable-lists.ts';
import { job, jobsOf, planOne } from './planning.ts';

test('merges global, workflow, job, matrix and rule variables', async () => {
  const [a, b] = await jobsOf({
    variables: { A: { value: '$1', expand: false }, B: 1 },
    workflow: { rules: [{ variables: { B: 2, C: 2 } }] },
    a: job({ variables: { C: 3, D: 3 }, parallel: { matrix: [{ D: 4, E: 4 }] }, rules: [{ variables: { E: 5 } }] }),
    b: job({ inherit: { variables: ['A'] } }),
  });
  expect(valuesOf(a!.variables)).toEqual({ A: '$1', B: '2', C: '3', D: '4', E: '5' });
  expect(b!.variables).toEqual([{ key: 'A', value: '$1', raw: true }]);
});

test('an instance keeps its index when rules exclude others', async () => {
  const planned = await planOne({
    parallel: { matrix: [{ OS: ['linux', 'mac'] }] },
    rules: [{ if: '$OS == "mac"', when: 'manual' }],
  });
  expect(valuesOf(planned!.predefined)).toEqual({
    CI_JOB_NAME: 'a: [mac]',
    CI_JOB_NAME_SLUG: 'a---mac',
    CI_JOB_GROUP_NAME: 'a',
    CI_JOB_STAGE: 'test',
    CI_JOB_MANUAL: 'true',
    CI_NODE_INDEX: '2',
    CI_NODE_TOTAL: '2',
  });
});

test('rules and the resource group see the variables of the environment', async () => {
  const keywords = {
    environment: 'review/$CI_COMMIT_BRANCH',
    resource_group: '$CI_ENVIRONMENT_NAME',
    rules: [{ if: '$HOST' }],
  };
  const project = [{ key: 'HOST', value: 'x', scope: 'review/*' }];
  expect(await planOne(keywords, { project })).toMatchObject({ resourceGroup: 'review/main' });
  expect(await planOne({ ...keywords, environment: 'live' }, { project })).toBeUndefined();
});

test.each([
  ['production', /^production$/, 'production'],
  ['Pre-Prod', /^pre-prod-\w{6}$/, 'staging'],
  ['review/a-very-long-name', /^review-a-very-lon-\w{6}$/, 'development'],
  ['1', /^env-1-\w{6}$/, 'other'],
])('derives the slug and the tier of %s', async (environment, slug, tier) => {
  expect(valuesOf((await planOne({ environment }))!.predefined)).toMatchObject({
    CI_ENVIRONMENT_SLUG: expect.stringMatching(slug),
    CI_ENVIRONMENT_TIER: tier,
    CI_ENVIRONMENT_ACTION: 'start',
  });
});

test('only a job whose image needs the dependency proxy gets its prefix', async () => {
  const key = 'CI_DEPENDENCY_PROXY_GROUP_IMAGE_PREFIX';
  const jobs = await jobsOf({
    variables: { DATABASE: `\${${key}}/postgres` },
    own: job({ image: `$${key}/alpine` }),
    service: job({ image: 'alpine', services: [{ name: '$DATABASE' }] }),
    other: job({ image: `\${${key}}alpine`, script: [`echo $${key}`] }),
  });
  expect(jobs.map(({ predefined }) => valuesOf(predefined)[key])).toEqual(['docker.io', 'docker.io', undefined]);
});
