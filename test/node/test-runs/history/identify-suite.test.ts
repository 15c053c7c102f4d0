import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { identifySuite } from '../../../../node/test-runs/history/identify-suite.ts';
import { projectFolder } from '../../../support/workloads/project-folder.ts';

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
