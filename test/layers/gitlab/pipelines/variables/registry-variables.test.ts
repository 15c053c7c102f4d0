import { expect, it } from 'vitest';
import { parseRepository } from '../../../../../layers/registry/member/registry-path.ts';
import {
  withCredentials,
  withRegistry,
  withRegistryLogin,
} from '../../../../../layers/gitlab/pipelines/variables/registry-variables.ts';
import { levelNeededFor } from '../../../../../src/base/features.ts';
import { qualifiedImageName } from '../../../../../src/content/images/image-name.ts';
import { type CiVariable, Variables } from '../../../../../layers/gitlab/rules/job/variables.ts';
import { featuresOfSpec } from '../../../../../src/jobs/spec-level.ts';

function variablesOf(project: string, path: string, ...variables: readonly CiVariable[]): Variables {
  const given = { predefined: [{ key: 'CI_PROJECT_PATH', value: path }], project: [], pipeline: [] };
  return withCredentials(
    Variables.ofJob(withRegistry(given, project), { predefined: [], variables, environment: null }),
  );
}

it.each([
  ['team', 'Group/my_app.js', 'team/group/my_app.js'],
  ['team', 'team/app', 'team/app'],
  ['team', '_/.My app (2)', 'team/unnamed/my-app-2'],
  ['a/B.c', 'g/app', 'project_2fa.2f.42.2ec/g/app'],
  ['project_2fa', 'g/app', 'project_2fa/g/app'],
  ['project_2fa_2fb', 'g/app', 'project_2fa_2fb/g/app'],
])('in the project %s, %s has the repository %s', (project, path, repository) => {
  const image = variablesOf(project, path).expand('$CI_REGISTRY_IMAGE');
  expect(qualifiedImageName(image)).toBe(repository);
  expect(parseRepository(repository).project).toBe(project);
  expect([image, repository].map((name) => levelNeededFor(featuresOfSpec({ command: [], image: name })))).toEqual([
    4, 2,
  ]);
});

it.each([
  ['docker login -u gitlab-ci-token -p $CI_JOB_TOKEN $CI_REGISTRY', true],
  ['echo "${CI_JOB_TOKEN}" | docker login -u x \\\n --password-stdin "${CI_REGISTRY}"', true],
  ['docker login -u $CI_REGISTRY_USER -p $CI_JOB_TOKEN registry.example', false],
  ['docker build --build-arg TOKEN=$CI_JOB_TOKEN -t $CI_REGISTRY_IMAGE .', false],
  ...['&&', '||', ';', '\n'].map((then): [string, boolean] => [
    `docker login $CI_REGISTRY ${then} send $CI_JOB_TOKEN`,
    false,
  ]),
])("%j gets the job's token: %s", (script, expected) => {
  expect(withRegistryLogin(script).includes('${CI_JOB_TOKEN:-$CI_REGISTRY_PASSWORD}')).toBe(expected);
});

it.each(['CI_REGISTRY', 'CI_REGISTRY_IMAGE', 'CI_REGISTRY_USER', 'CI_REGISTRY_PASSWORD'])(
  "the user's %s wins",
  (key) => {
    expect(variablesOf('team', 'g/app', { key, value: 'own' }).expand(`$${key}`)).toBe('own');
  },
);

it("the job's token is not the password for another registry", () => {
  const variables = variablesOf('team', 'g/app', { key: 'CI_REGISTRY', value: 'registry.example' });
  expect(variables.get('CI_REGISTRY_PASSWORD')).toBeUndefined();
});
