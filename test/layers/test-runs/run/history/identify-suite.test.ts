import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { Checkout } from '../../../../../layers/gitlab/pipelines/project/checkout.ts';
import { eventVariables } from '../../../../../layers/gitlab/pipelines/project/event-variables.ts';
import { identifySuite } from '../../../../../layers/test-runs/run/history/identify-suite.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

describe('identifySuite', () => {
  it.each(['git@git.example:team/app.git', 'https://ci:secret@git.example/team/app'])('reads %s', async (origin) => {
    const { path, git, commit } = await projectFolder({ 'api/a': '' });
    commit();
    git('remote', 'add', 'origin', origin);
    expect(await identifySuite(path, {}, {})).toEqual({ suite: 'team/app', branch: 'main' });
    expect(await identifySuite(join(path, 'api'), {}, { branch: 'b' })).toEqual({ suite: 'team/app/api', branch: 'b' });
  });

  it('needs no repository', async () => {
    const { path } = await projectFolder({});
    expect(await identifySuite(path, {}, {})).toEqual({ suite: basename(path), branch: 'HEAD' });
  });

  it.each(['.', 'api'])('gives %s the same name in a pipeline if there is no origin', async (subfolder) => {
    const own = await projectFolder({ 'api/a': '' });
    const job = await projectFolder({ 'api/a': '' });
    own.commit();
    await using checkout = await Checkout.open(own.path, null);
    const env = { ...(await eventVariables(checkout, null, {})), CI_PROJECT_DIR: job.path };
    const local = await identifySuite(join(own.path, subfolder), {}, {});
    expect(local.suite).toBe(basename(join(own.path, subfolder)));
    expect(await identifySuite(join(job.path, subfolder), env, {})).toEqual(local);
  });

  it('keeps the path of a project in the group local of a server', async () => {
    const { path } = await projectFolder({});
    const env = { CI_SERVER_URL: 'https://git.example', CI_PROJECT_PATH: 'local/app', CI_PROJECT_DIR: path };
    expect(await identifySuite(path, env, {})).toMatchObject({ suite: 'local/app' });
  });

  it.each([
    { CI_COMMIT_REF_NAME: 'fix/a' },
    { GITHUB_HEAD_REF: 'fix/a', GITHUB_REF_NAME: '7/merge' },
    { GITHUB_HEAD_REF: '', GITHUB_REF_NAME: 'fix/a' },
    { BUILDKITE_BRANCH: 'fix/a' },
    { CHANGE_BRANCH: 'fix/a', BRANCH_NAME: 'PR-7' },
    { GIT_BRANCH: 'origin/fix/a' },
  ])('finds the branch in %j', async (env) => {
    expect(await identifySuite('.', env, { suite: 's' })).toEqual({ suite: 's', branch: 'fix/a' });
  });

  it('keeps long names different', async () => {
    const a = await identifySuite('.', {}, { suite: 'x'.repeat(200), branch: 'b' });
    expect(a.suite).toHaveLength(128);
    expect(await identifySuite('.', {}, { suite: 'x'.repeat(201), branch: 'b' })).not.toEqual(a);
  });
});
