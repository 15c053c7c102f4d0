import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { openProject, type OpenProjectOptions } from '../../../../../layers/gitlab/pipelines/project/open-project.ts';
import { startHere } from '../../../../support/command-line/command-here.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

const CONFIG = `
  workflow: {rules: [when: always]}
  old: {script: x, rules: [changes: [old]]}
  first: {script: x, rules: [changes: [first]]}
  second: {script: x, rules: [changes: [second]]}
  other: {script: x, rules: [changes: [other]]}`;

/** A server whose default branch `trunk` has moved on since the branch `work` with two commits left it. */
async function server() {
  const origin = await projectFolder({ '.gitlab-ci.yml': CONFIG, 'service/.gitlab-ci.yml': CONFIG, old: '' });
  const { git, write, commit } = origin;
  const add = (file: string) => {
    write({ [file]: '' });
    return commit();
  };
  const forkPoint = commit();
  git('branch', '--move', 'trunk');
  git('switch', '--create', 'work');
  add('first');
  const head = add('second');
  git('switch', 'trunk');
  const target = add('other');
  git('switch', '--detach');
  git('merge', '--no-edit', 'work');
  const merge = git('rev-parse', 'HEAD');
  git('update-ref', 'refs/pull/7/merge', merge);
  git('update-ref', 'refs/pull/7/head', head);
  git('switch', 'trunk');
  const repo = { full_name: 'team/app', html_url: 'https://forge.example/team/app' };
  const request = {
    id: 9001,
    number: 7,
    title: 'Costs $CI',
    body: null,
    labels: [{ name: 'a' }, { name: 'b' }],
    head: { ref: 'work', sha: head, repo },
    base: { ref: 'trunk', sha: target, repo },
  };

  /** Checks out a ref as the action `checkout` does. @param depth 0: with all branches */
  async function workflow(name: string, ref: string, payload: object, { depth = 0, checkedOut = ref } = {}) {
    const clone = await projectFolder({});
    const temp = await projectFolder({});
    clone.git('init');
    clone.git('remote', 'add', 'origin', 'https://forge.example/git/Team/app');
    const range = depth === 0 ? ['+refs/heads/*:refs/remotes/origin/*'] : [`--depth=${depth}`];
    clone.git('fetch', '--no-tags', `file://${origin.path}`, `${checkedOut}:refs/remotes/fetched`, ...range);
    clone.git('checkout', '--detach', 'refs/remotes/fetched');
    const file = join(temp.path, 'event.json');
    writeFileSync(file, JSON.stringify({ repository: { default_branch: 'trunk' }, ...payload }));
    const env = {
      GITHUB_EVENT_NAME: name,
      GITHUB_EVENT_PATH: file,
      GITHUB_REF: ref,
      GITHUB_SHA: git('rev-parse', ref),
      GITHUB_ACTOR: 'ada',
      GITHUB_REPOSITORY: 'team/app',
      GITHUB_WORKSPACE: clone.path,
    };
    return {
      file,
      clone,
      async event(settings: Partial<OpenProjectOptions> = {}) {
        await using project = await openProject({ directory: clone.path, ...settings }, env);
        return project.event;
      },
      plan: (...flags: string[]) => planIn(clone.path, flags, env),
    };
  }
  return { ...origin, forkPoint, head, target, request, workflow };
}

async function planIn(folder: string, flags: readonly string[], env = {}) {
  const args = ['pipeline', 'run', '--dry-run', '--no-settings', '--json', '-C', folder, ...flags];
  const { pipeline, warnings = [] } = JSON.parse((await startHere(args, env).ended).stdout);
  return {
    jobs: pipeline?.jobs.map(({ name }: { name: string }) => name).join(' '),
    warnings: warnings.map(({ message }: { message: string }) => message),
  };
}

const ALL_JOBS = 'old first second other';

describe('in a workflow, a pull request', () => {
  it.each([
    ['refs/pull/7/merge', 0, 'merged_result'],
    ['refs/pull/7/merge', 2, 'merged_result'],
    ['refs/pull/7/head', 0, 'detached'],
  ])('at %s with depth %d is a merge request with its own changes', async (ref, depth, type) => {
    const { workflow, request } = await server();
    const run = await workflow('pull_request', ref, { pull_request: request }, { depth });
    const event = await run.event();
    expect(event).toMatchObject({
      CI_PIPELINE_SOURCE: 'merge_request_event',
      CI_COMMIT_REF_NAME: 'work',
      CI_COMMIT_REF_PROTECTED: 'false',
      CI_DEFAULT_BRANCH: 'trunk',
      CI_MERGE_REQUEST_IID: '7',
      CI_MERGE_REQUEST_TITLE: 'Costs $CI',
      CI_MERGE_REQUEST_LABELS: 'a,b',
      CI_MERGE_REQUEST_EVENT_TYPE: type,
      CI_MERGE_REQUEST_TARGET_BRANCH_NAME: 'trunk',
      CI_MERGE_REQUEST_TARGET_BRANCH_PROTECTED: 'true',
      CI_MERGE_REQUEST_SOURCE_PROJECT_PATH: event['CI_PROJECT_PATH'],
      GITLAB_USER_LOGIN: 'ada',
    });
    expect(event).not.toHaveProperty('CI_COMMIT_BRANCH');
    expect(await run.plan()).toEqual({ jobs: 'first second', warnings: [] });
  });

  it.each(['refs/pull/7/merge', 'refs/pull/7/head'])('at %s says that one commit is not enough', async (ref) => {
    const { workflow, request, target } = await server();
    const run = await workflow('pull_request', ref, { pull_request: request }, { depth: 1 });
    const warning = expect.stringMatching(`every rules:changes matches.*${target}.*fetch-depth: 0`);
    expect(await run.plan()).toEqual({ jobs: ALL_JOBS, warnings: [warning] });
  });

  it('from the default branch of a fork is not protected', async () => {
    const { workflow, request } = await server();
    const head = { ...request.head, ref: 'trunk', repo: { full_name: 'eve/app', html_url: 'https://forge.example/e' } };
    const payload = { pull_request: { ...request, head } };
    const run = await workflow('pull_request_target', 'refs/heads/trunk', payload, { checkedOut: 'refs/pull/7/head' });
    expect(await run.event()).toMatchObject({
      CI_PIPELINE_SOURCE: 'merge_request_event',
      CI_COMMIT_REF_PROTECTED: 'false',
      CI_MERGE_REQUEST_SOURCE_BRANCH_PROTECTED: 'false',
      CI_MERGE_REQUEST_SOURCE_PROJECT_PATH: 'eve/app',
    });
    expect((await run.plan()).jobs).toBe('first second');
  });

  it.each(['refs/pull/7/merge', 'refs/heads/work'])('stays one if %s is not the commit of the event', async (ref) => {
    const { workflow, request, git } = await server();
    git('update-ref', 'refs/heads/work', 'work^');
    const run = await workflow(
      'pull_request_target',
      'refs/heads/trunk',
      { pull_request: request },
      { checkedOut: ref },
    );
    expect(await run.event()).toMatchObject({ CI_MERGE_REQUEST_IID: '7', CI_COMMIT_REF_PROTECTED: 'false' });
  });

  it('says if only its target is checked out, which is then not protected', async () => {
    const { workflow, request } = await server();
    const run = await workflow('pull_request_target', 'refs/heads/trunk', { pull_request: request });
    expect(await run.event()).toMatchObject({ CI_COMMIT_BRANCH: 'trunk', CI_COMMIT_REF_PROTECTED: 'false' });
    expect((await run.plan()).warnings).toEqual([expect.stringContaining('does not test pull request 7')]);
  });

  it('is also recognized in a subfolder, and without a repository', async () => {
    const { workflow, request } = await server();
    const run = await workflow('pull_request', 'refs/pull/7/merge', { pull_request: request });
    const expected = { CI_MERGE_REQUEST_IID: '7', CI_COMMIT_REF_PROTECTED: 'false' };
    expect(await run.event({ directory: join(run.clone.path, 'service') })).toMatchObject(expected);
    rmSync(join(run.clone.path, '.git'), { recursive: true });
    expect(await run.event()).toMatchObject(expected);
  });

  it('does not apply to another repository', async () => {
    const { workflow, request } = await server();
    const run = await workflow('pull_request', 'refs/pull/7/merge', { pull_request: request });
    const other = await projectFolder({ '.gitlab-ci.yml': CONFIG });
    const expected = { CI_PIPELINE_SOURCE: 'push', CI_COMMIT_BRANCH: 'main', CI_DEFAULT_BRANCH: 'main' };
    expect(await run.event({ directory: other.path })).toMatchObject(expected);
    other.commit();
    expect(await run.event({ directory: other.path })).toMatchObject(expected);
  });

  it('that was merged is a push to its target', async () => {
    const { workflow, request, git } = await server();
    git('update-ref', 'refs/heads/trunk', 'work');
    const run = await workflow('pull_request', 'refs/heads/trunk', { pull_request: { ...request, merged: true } });
    expect(await run.event()).toMatchObject({ CI_PIPELINE_SOURCE: 'push', CI_COMMIT_BRANCH: 'trunk' });
  });
});

describe('in a workflow', () => {
  it('a push has the changes of all its commits, and a new branch has all', async () => {
    const { workflow, forkPoint } = await server();
    const run = await workflow('push', 'refs/heads/work', { before: forkPoint });
    expect(await run.event()).toMatchObject({
      CI_COMMIT_BRANCH: 'work',
      CI_COMMIT_BEFORE_SHA: forkPoint,
      CI_COMMIT_DEFAULT_BRANCH_BASE_SHA: forkPoint,
      CI_COMMIT_REF_PROTECTED: 'false',
    });
    expect(await run.plan()).toEqual({ jobs: 'first second', warnings: [] });
    const created = await workflow('push', 'refs/heads/work', { before: '0'.repeat(40) });
    expect(await created.plan()).toEqual({ jobs: ALL_JOBS, warnings: [] });
  });

  it.each([
    ['push', 'refs/heads/trunk', {}, { CI_PIPELINE_SOURCE: 'push', CI_COMMIT_REF_PROTECTED: 'true' }],
    ['push', 'refs/tags/v1', {}, { CI_PIPELINE_SOURCE: 'push', CI_COMMIT_TAG: 'v1' }],
    ['workflow_dispatch', 'refs/heads/work', {}, { CI_PIPELINE_SOURCE: 'web', CI_COMMIT_BRANCH: 'work' }],
    [
      'schedule',
      'refs/heads/trunk',
      { repository: null },
      { CI_PIPELINE_SOURCE: 'schedule', CI_DEFAULT_BRANCH: 'trunk' },
    ],
  ])('%s of %s is recognized in a shallow checkout', async (name, ref, payload, expected) => {
    const { workflow, git } = await server();
    git('tag', '--message', 'Notes', 'v1');
    expect(await (await workflow(name, ref, payload, { depth: 1 })).event()).toMatchObject(expected);
  });

  it('a schedule of Gitea needs neither a full ref nor a payload', async () => {
    const run = await (await server()).workflow('schedule', 'trunk', {});
    writeFileSync(run.file, 'null');
    expect(await run.event()).toMatchObject({ CI_PIPELINE_SOURCE: 'schedule', CI_COMMIT_BRANCH: 'trunk' });
  });

  it('the user can still choose the event', async () => {
    const { workflow, request } = await server();
    const run = await workflow('pull_request', 'refs/pull/7/merge', { pull_request: request });
    const tagged = await run.event({ variables: [{ key: 'CI_COMMIT_TAG', value: 'v2' }] });
    expect(tagged).toMatchObject({ CI_PIPELINE_SOURCE: 'push', CI_COMMIT_TAG: 'v2', CI_DEFAULT_BRANCH: 'trunk' });
    expect(tagged).not.toHaveProperty('CI_MERGE_REQUEST_IID');
    expect(await run.event({ ref: 'origin/work' })).toMatchObject({ CI_COMMIT_BRANCH: 'work' });
    expect(await run.event({ mergeRequest: 'trunk' })).toMatchObject({ CI_MERGE_REQUEST_IID: '7' });
  });

  it('another commit does not get the event', async () => {
    const { workflow } = await server();
    const run = await workflow('push', 'refs/heads/trunk', {}, { checkedOut: 'refs/heads/work' });
    expect(await run.event()).toMatchObject({ CI_COMMIT_REF_PROTECTED: 'false' });
  });

  it('an event that cannot be read is ignored with a warning', async () => {
    const { workflow } = await server();
    const run = await workflow('push', 'refs/heads/trunk', { before: 5 });
    expect((await run.plan()).warnings).toEqual([expect.stringMatching(`ignored.*${run.file}.*"before"`)]);
  });
});

describe('a bare repository', () => {
  it('has the pipelines of its refs, and names its default branch in HEAD', async () => {
    const { path, git, forkPoint } = await server();
    git('tag', '--message', 'Notes\n\nMore', 'v1');
    git('tag', 'trunk', 'work');
    const bare = join((await projectFolder({})).path, 'app.git');
    execFileSync('git', ['clone', '--quiet', '--bare', path, bare]);
    const eventOf = async (ref?: string) => {
      await using project = await openProject({ directory: bare, ref }, {});
      return project.event;
    };
    expect(await eventOf()).toMatchObject({
      CI_PROJECT_PATH: 'local/app',
      CI_COMMIT_BRANCH: 'trunk',
      CI_COMMIT_REF_PROTECTED: 'true',
    });
    expect(await eventOf('refs/heads/work')).toMatchObject({ CI_COMMIT_BRANCH: 'work', CI_DEFAULT_BRANCH: 'trunk' });
    expect(await eventOf('refs/tags/v1')).toMatchObject({
      CI_COMMIT_TAG: 'v1',
      CI_COMMIT_TAG_MESSAGE: 'Notes\n\nMore',
    });
    const pushed = await planIn(bare, ['--ref', 'refs/heads/work', '--variable', `CI_COMMIT_BEFORE_SHA=${forkPoint}`]);
    expect(pushed).toEqual({ jobs: 'first second', warnings: [] });
  });
});

it('a shallow clone says that it lacks the previous commit', async () => {
  const { path } = await server();
  const clone = await projectFolder({});
  clone.git('clone', '--depth=1', `file://${path}`, '.');
  const warning = expect.stringMatching(/lacks the previous commit.*--unshallow/);
  expect(await planIn(clone.path, [])).toEqual({ jobs: ALL_JOBS, warnings: [warning] });
});
