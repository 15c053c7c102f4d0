import { expect, it } from 'vitest';
import { openProject, type OpenProjectOptions } from '../../../../../layers/gitlab/pipelines/project/open-project.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

/** A server with two commits on `main`, the tag `v1` and the branch `feature`, and an empty copy that has it as `origin`. */
async function setUp() {
  const origin = await projectFolder({ '.gitlab-ci.yml': 'check: { script: x }' });
  const first = origin.commit('First');
  origin.commit('Second');
  origin.git('tag', '--annotate', '--message', 'Release', 'v1');
  origin.git('switch', '--create', 'feature');
  origin.commit('Not reviewed');
  const copy = await projectFolder({});
  copy.git('init', '--initial-branch=main');
  copy.git('remote', 'add', 'origin', origin.path);
  const localChanges = async (options: Partial<OpenProjectOptions> = {}) => {
    await using project = await openProject({ directory: copy.path, ...options }, {});
    return project.localChanges;
  };
  return { origin, copy, first, localChanges };
}

it('accepts the commit of any remote branch for a run without a branch', async () => {
  const { copy, first, localChanges } = await setUp();
  copy.git('fetch', 'origin');
  copy.git('switch', '--detach', first);
  expect(await localChanges()).toBeNull();
  expect(await localChanges({ ref: first })).toBeNull();
  expect(await localChanges({ ref: copy.commit('Local') })).toBe('unpushed commits');
});

it.each([
  ['main', null],
  ['feature', 'commits that may not be pushed'],
])('accepts a fetch that leaves no remote branch only for the same branch (%s)', async (branch, expected) => {
  const { origin, copy, localChanges } = await setUp();
  copy.git('pull', origin.path, branch);
  expect(await localChanges()).toBe(expected);
});

it('accepts only the tag that was fetched if it knows no remote branch', async () => {
  const { copy, localChanges } = await setUp();
  copy.git('fetch', 'origin', 'tag', 'v1');
  copy.git('switch', '--detach', 'v1');
  expect(await localChanges()).toBeNull();
  copy.commit('Local');
  copy.git('tag', 'v2');
  expect(await localChanges()).toBe('commits that may not be pushed');
});

it('looks only at the files of a project in a subfolder, and at the commit of its repository', async () => {
  const { origin, copy, localChanges } = await setUp();
  origin.git('switch', 'main');
  origin.write({ 'api/.gitlab-ci.yml': 'check: { script: x }' });
  origin.commit();
  copy.git('pull', 'origin', 'main');
  const options = { directory: `${copy.path}/api` };
  copy.write({ elsewhere: '' });
  expect(await localChanges(options)).toBeNull();
  copy.write({ 'api/page': '' });
  expect(await localChanges(options)).toBe('uncommitted files');
  copy.commit();
  expect(await localChanges(options)).toBe('unpushed commits');
});
