import { expect, it } from 'vitest';
import { parseRepository } from '../../../../node/layers/registry/registry-path.ts';
import {
  nameInCluster,
  withCredentials,
  withRegistry,
} from '../../../../node/pipelines/variables/registry-variables.ts';
import { levelNeededFor } from '../../../../src/base/features.ts';
import { type Variable, Variables } from '../../../../src/gitlab/job/variables.ts';
import { featuresOfSpec } from '../../../../src/jobs/spec-level.ts';

function variablesOf(project: string, path: string, ...variables: readonly Variable[]): Variables {
  const given = { predefined: [{ key: 'CI_PROJECT_PATH', value: path }], project: [], pipeline: [] };
  return withCredentials(
    Variables.ofJob(withRegistry(given, project), { predefined: [], variables, environment: null }),
  );
}

it.each([
  ['team', 'Group/my_app.js', 'team/group/my_app.js', 2],
  ['team', 'team/app', 'team/app', 2],
  ['team', '_/.My app (2)', 'team/unnamed/my-app-2', 2],
  ['a/B.c', 'g/app', 'project_2fa_2f_42_2ec/g/app', 4],
  ['project_2fa_2fb', 'g/app', 'project_2fproject_5f2fa_5f2fb/g/app', 4],
])('in the project %s, %s has the image %s, which needs level %i', (project, path, image, level) => {
  expect(nameInCluster(variablesOf(project, path).expand('$CI_REGISTRY_IMAGE'))).toBe(image);
  expect(parseRepository(image).project).toBe(project);
  expect(levelNeededFor(featuresOfSpec({ command: [], image }))).toBe(level);
});

it.each(['CI_REGISTRY', 'CI_REGISTRY_IMAGE', 'CI_REGISTRY_USER', 'CI_REGISTRY_PASSWORD', 'CI_JOB_TOKEN'])(
  "the user's %s wins",
  (key) => {
    expect(variablesOf('team', 'g/app', { key, value: 'own' }).expand(`$${key}`)).toBe('own');
  },
);

it("the job's token is not the password for another registry", () => {
  const variables = variablesOf('team', 'g/app', { key: 'CI_REGISTRY', value: 'registry.example' });
  expect(variables.get('CI_REGISTRY_PASSWORD')).toBeUndefined();
});
