import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { chmodSync, copyFileSync, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { rootFor } from '../../../../../layers/gitlab/pipelines/plan/job-checkout.ts';
import { buildJobTrees, type CheckoutTrees } from '../../../../../layers/gitlab/pipelines/project/job-trees.ts';
import { findLocalChanges } from '../../../../../layers/gitlab/pipelines/project/local-changes.ts';
import { openProject, type OpenProjectOptions } from '../../../../../layers/gitlab/pipelines/project/open-project.ts';
import { parseName } from '../../../../../src/content/cas/digest.ts';
import { decodeDirectory } from '../../../../../src/content/cas/directory.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

type Values = Readonly<Record<string, string>>;

const repository = (files: Values = {}) => projectFolder({ '.gitlab-ci.yml': 'a: {script: x}', ...files });
const lookup = (values: Values) => (key: string) => values[key];

function move(from: string, to: string): void {
  mkdirSync(dirname(to), { recursive: true });
  renameSync(from, to);
}

/** @returns also a function that runs a script in the folder of a job */
async function prepare(settings: OpenProjectOptions, ...jobs: readonly Values[]) {
  const cleanup = new AsyncDisposableStack();
  onTestFinished(() => cleanup.disposeAsync());
  const project = cleanup.use(await openProject(settings, {}));
  const trees = await buildJobTrees(cleanup, project, {
    jobs: (jobs.length > 0 ? jobs : [{}]).map(lookup),
    at: 'p',
    catalog: { list: async () => [], readIndex: async () => null },
    canJoinIndex: false,
  });
  const run = async (script: string, variables: Values = {}) => {
    const { path } = await projectFolder({});
    writeTree(trees, parseName(rootFor(trees, lookup(variables))!).hash, path);
    const output = execFileSync('sh', ['-ec', script], { cwd: join(path, 'p'), encoding: 'utf8', stdio: 'pipe' });
    return output
      .trim()
      .split(/[ \n]+/)
      .join(' ');
  };
  return { run, warnings: trees.warnings, request: project.request };
}

function writeTree(trees: CheckoutTrees, root: string, folder: string): void {
  const { files, symlinks, directories } = decodeDirectory(trees.directories.get(root)!.bytes, 'sha256');
  mkdirSync(folder, { recursive: true });
  for (const { name, digest, executable } of files) {
    copyFileSync(trees.files.get(digest.hash)!.source, join(folder, name));
    chmodSync(join(folder, name), executable ? 0o755 : 0o644);
  }
  for (const { name, target } of symlinks) symlinkSync(target, join(folder, name));
  for (const { name, digest } of directories) writeTree(trees, digest.hash, join(folder, name));
}

describe('the files of a job', () => {
  it('come from the commit that a push would send, also with replaced objects and restricted protocols', async () => {
    const { path, git, commit, write } = await repository({ file: 'first' });
    const first = commit();
    write({ file: 'second' });
    const second = commit();
    commit();
    git('replace', second, first);
    write({ '.git/of-user': '[protocol]\nversion = 0\nallow = never\n' });
    vi.stubEnv('GIT_CONFIG_GLOBAL', join(path, '.git/of-user'));
    onTestFinished(() => void vi.unstubAllEnvs());
    const { run } = await prepare({ directory: path, ref: second });
    expect(await run('cat file; git status --short')).toBe('second');
  });

  it('do not include temporary files of the command', async () => {
    const { path, commit } = await repository({ 'tmp/file': '' });
    commit();
    vi.stubEnv('TMPDIR', join(path, 'tmp'));
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(await (await prepare({ directory: path })).run('ls -A tmp')).toBe('file');
  });

  it('are those of a new clone, whatever the settings are', async () => {
    const { path, git, commit } = await repository({
      '.gitattributes': '*.bat eol=crlf\nsecret filter=rot',
      '.gitignore': 'tracked',
      'tool.sh': 'echo tool\n',
      'a.bat': 'bat\n',
      secret: 'frperg\n',
      tracked: 'tracked\n',
      'far/file': 'far\n',
    });
    symlinkSync('tracked', join(path, 'link'));
    commit();
    git('add', '--force', 'tracked');
    git('update-index', '--chmod=+x', 'tool.sh');
    git('commit', '--message', 'More');
    const rot = 'tr a-z n-za-m';
    const settings = { 'core.fileMode': 'false', 'core.autocrlf': 'true', 'core.symlinks': 'false' };
    for (const pair of Object.entries({ ...settings, 'filter.rot.clean': rot, 'filter.rot.smudge': rot }))
      git('config', ...pair);
    for (const name of ['tool.sh', 'a.bat', 'secret', 'link']) rmSync(join(path, name));
    git('checkout', '.');
    git('sparse-checkout', 'set', '--sparse-index', 'near');
    chmodSync(join(path, 'tool.sh'), 0o644);
    const { run, request } = await prepare({ directory: path });
    const script = './tool.sh; cat a.bat secret link far/file; git status --short';
    expect(await run(script)).toBe('tool bat\r frperg tracked far');
    expect(await request.repository.paths()).toContain('far/file');
  });

  it('have the changes of a linked working tree, which stays as it is', async () => {
    const { path, git, commit, write } = await repository({ changed: 'old', deleted: '', '.gitignore': 'ignored' });
    commit();
    git('worktree', 'add', '-b', 'work', 'linked');
    write({ 'linked/changed': 'new', 'linked/added': 'new too', 'linked/ignored': '' });
    rmSync(join(path, 'linked/deleted'));
    const state = () => [git('count-objects'), readFileSync(join(path, '.git/worktrees/linked/index'))];
    const before = state();
    const { run, request } = await prepare({ directory: join(path, 'linked') });
    expect(await run('ls; git status --short')).toBe('added changed M changed D deleted ?? added');
    expect(await request.changes('main')).toEqual(['added', 'changed', 'deleted']);
    expect(state()).toEqual(before);
  });

  it.each(['', 'text eol=crlf'])('have the contents of files in LFS, or a warning: %s', async (attributes) => {
    const id = hash('sha256', 'large');
    const pointer = (oid: string) => `version https://git-lfs.github.com/spec/v1\noid sha256:${oid}\nsize 5\n`;
    const files = {
      '.gitattributes': `*.bin filter=lfs ${attributes}`,
      'a.bin': pointer(id),
      'b.bin': pointer('0'.repeat(64)),
    };
    const { path, commit, write } = await repository({ ...files, plain: pointer(id) });
    commit();
    write({ [`.git/lfs/objects/${id.slice(0, 2)}/${id.slice(2, 4)}/${id}`]: 'large' });
    const { run, warnings } = await prepare({ directory: path });
    expect(await run('cat a.bin; echo; head -c 7 plain')).toBe('large version');
    expect(warnings).toEqual([expect.stringContaining('LFS pointer of b.bin')]);
  });

  it('are complete in a sparse partial clone, which has only one commit', async () => {
    const { path, git, commit, write } = await repository({ 'far/text': 'old' });
    commit();
    write({ 'far/text': 'new' });
    commit();
    git('config', 'uploadpack.allowFilter', 'true');
    git('clone', '--sparse', '--filter=blob:none', `file://${path}`, 'clone');
    const { run } = await prepare({ directory: join(path, 'clone') });
    expect(await run('cat far/text; echo; git status --short; git rev-list --count -1 HEAD')).toBe('new 1');
  });
});

describe('the refs of a job', () => {
  const REFS = "git rev-list --count HEAD; git for-each-ref --format='%(refname:lstrip=1)' | sed 's/[0-9]\\{9,\\}/ID/'";

  it('depend on its depth and on the event', async () => {
    const { path, git, commit } = await repository();
    commit();
    git('tag', 'old');
    git('update-ref', 'refs/remotes/origin/other', 'HEAD');
    git('symbolic-ref', 'refs/remotes/origin/HEAD', 'refs/remotes/origin/other');
    git('branch', 'private');
    commit();
    git('tag', '--message', 'New', 'new');
    const one = { GIT_DEPTH: '1' };
    const all = { GIT_DEPTH: '0' };
    const push = await prepare({ directory: path }, one, all);
    expect(await push.run(REFS, one)).toBe('1 pipelines/ID remotes/origin/main tags/new');
    expect(await push.run(REFS, all)).toBe('2 pipelines/ID remotes/origin/main remotes/origin/other tags/new tags/old');
    const tag = await prepare({ directory: path, variables: [{ key: 'CI_COMMIT_TAG', value: 'next' }] }, one);
    expect(await tag.run(`${REFS}; git describe`, one)).toBe('1 pipelines/ID tags/new tags/next new');
    await expect(tag.run('true', all)).rejects.toThrow('needs more commits');
  });

  it.each([
    [{}, '2'],
    [{ CI_MERGE_REQUEST_SOURCE_PROJECT_PATH: 'contributor/fork' }, '2'],
    [{ CI_MERGE_REQUEST_SOURCE_PROJECT_PATH: 'contributor/fork', CI_MERGE_REQUEST_TARGET_BRANCH_NAME: 'topic' }, '1'],
  ])('have the source branch of a merge request unless it would hide the target: %j', async (ofFork, commits) => {
    const { path, git, commit } = await repository();
    commit();
    for (const branch of ['main', 'topic']) git('update-ref', `refs/remotes/origin/${branch}`, 'HEAD');
    git('switch', '--create', 'topic');
    commit();
    const all = { GIT_DEPTH: '0' };
    const given = { CI_PIPELINE_SOURCE: 'merge_request_event', ...ofFork };
    const variables = Object.entries(given).map(([key, value]) => ({ key, value }));
    const request = await prepare({ directory: path, variables }, all);
    expect(await request.run('git rev-list --count origin/topic', all)).toBe(commits);
  });
});

describe('submodules', () => {
  it('have local changes, also beside a nested repository that is no submodule', async () => {
    const { path, commit, write } = await repository({
      '.gitmodules': '[submodule "lib"]\npath = lib\nurl = /absent\n',
    });
    for (const name of ['lib', 'stray']) {
      const nested = await projectFolder({ file: 'old' });
      nested.commit();
      move(nested.path, join(path, name));
    }
    commit();
    const changesWith = async (edited: string) => {
      write({ [edited]: 'new' });
      await using project = await openProject({ directory: path }, {});
      return await findLocalChanges(project.checkout, {}, {});
    };
    expect(await changesWith('stray/file')).toBeNull();
    expect(await changesWith('lib/file')).toBe('uncommitted files');
  });

  it('are repositories that a job gets by its variables, or with git', async () => {
    const modules = (name: string, at: string) => `[submodule "${name}"]\npath = ${at}\nurl = /absent\n`;
    const [inner, library, { path, commit, write }] = await Promise.all([
      projectFolder({ deep: '' }),
      projectFolder({ file: 'old', '.gitmodules': modules('inner', 'inner') }),
      repository({ '.gitmodules': modules('named', 'lib/one') }),
    ]);
    inner.commit();
    move(inner.path, join(library.path, 'inner'));
    const head = library.commit();
    move(library.path, join(path, 'lib/one'));
    commit();
    write({ 'lib/one/added': '' });
    const strategy = (name: string, paths = '') => ({ GIT_SUBMODULE_STRATEGY: name, GIT_SUBMODULE_PATHS: paths });
    const FILES = "find lib -type f ! -name '.git*' | sort";
    const { run, warnings } = await prepare({ directory: path });
    expect(warnings).toEqual([]);
    expect(await run(`ls lib; ${FILES}; git status --short`)).toBe('one');
    expect(await run(FILES, strategy('normal', 'l*e'))).toBe('lib/one/added lib/one/file');
    expect(await run(FILES, strategy('recursive', ':(exclude)lib'))).toBe('');
    expect(
      await run(`${FILES}; git -C lib/one rev-parse HEAD; git -C lib/one/inner status --short`, strategy('recursive')),
    ).toBe(`lib/one/added lib/one/file lib/one/inner/deep ${head}`);
    expect(await run(`git submodule -q update --init --recursive; ${FILES}`)).toBe('lib/one/file lib/one/inner/deep');
    await expect(run('true', strategy('all'))).rejects.toThrow('not none, normal or recursive');

    move(join(path, 'lib/one/.git'), join(path, '.git/modules/named'));
    rmSync(join(path, 'lib/one'), { recursive: true });
    const partial = await prepare({ directory: path, ref: 'main' });
    expect(partial.warnings).toEqual([expect.stringContaining('lib/one/inner is not checked out')]);
    expect(await partial.run(FILES, strategy('normal'))).toBe('lib/one/file');
    await expect(partial.run('true', strategy('recursive'))).rejects.toThrow('lib/one/inner is not checked out');
  });
});

it('a subfolder of a repository is on its branch, and not on the protected default branch', async () => {
  const { path, git, commit } = await repository({ 'sub/.gitlab-ci.yml': 'a: {script: x}' });
  commit();
  git('checkout', '-q', '-b', 'topic');
  const { predefined } = (await prepare({ directory: join(path, 'sub') })).request.variables;
  expect(Object.fromEntries(predefined.map(({ key, value }) => [key, value]))).toMatchObject({
    CI_COMMIT_BRANCH: 'topic',
    CI_COMMIT_REF_PROTECTED: 'false',
  });
});
