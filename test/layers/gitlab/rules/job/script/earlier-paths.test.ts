import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { CiJob } from '../../../../../../layers/gitlab/rules/job/ci-job.ts';
import { translateJob } from '../../../../../../layers/gitlab/rules/translate-job.ts';
import { projectFolder } from '../../../../../support/workloads/project-folder.ts';
import { JOB } from '../../ci-job.ts';

/** Runs a job whose uploaded project has the file `file`. The variable `WORK` has the path of its work folder. */
async function run(commands: readonly string[], some: Partial<CiJob> = {}, script = '') {
  const { path } = await projectFolder({
    'build/file': 'source',
    'build/ci/script': script,
    'build/.gitlab-ci.yml': 'other: { script: mkdir ../build }',
  });
  const { spec } = translateJob({ ...JOB, sources: { kind: 'uploaded' }, steps: [commands], ...some }, {}, 4);
  const env = { PATH: process.env['PATH'], WORK: path };
  const { status, stdout } = spawnSync('sh', ['-s'], { cwd: path, env, input: spec.stdin, encoding: 'utf8' });
  expect(status, stdout).toBe(0);
  return { kept: () => readdirSync(join(path, 'artifacts')).toSorted() };
}

function keeping(paths: readonly string[], exclude: readonly string[] = []): Partial<CiJob> {
  return { artifacts: new Map([['artifacts', { paths, exclude, untracked: false, when: 'always' }]]) };
}

describe('the paths of version 0.4', () => {
  it.each(['app', 'group/app', 'group/inner/app', 'group/build'])('lead to the project %s', async (projectPath) => {
    await run(['ls "$WORK/build/file" "$CI_BUILDS_DIR/build/file" ../build/file'], { projectPath });
  });

  it.each([
    'ls "../build/ci/script"; (ls ../build/file)',
    'ls "$(dirname "$PWD")/build/file"',
    'ls "${CI_PROJECT_DIR%/*}/build/file"',
  ])('work in %s', async (command) => void (await run([command])));

  it('work in a variable', async () => {
    await run(['ls "$A" "$B"'], {
      variables: [
        { key: 'A', value: '../build/file' },
        { key: 'B', value: '$CI_BUILDS_DIR/build/file' },
      ],
    });
  });

  it('do not depend on the message of the commit', async () => {
    await run(['ls ../build/file'], { variables: [{ key: 'CI_COMMIT_MESSAGE', value: 'Use ../build' }] });
  });

  it('can be restored by the job', async () => {
    await run(['ln -s "$CI_PROJECT_DIR" ../build', 'mkdir ../build/out', 'test -d out']);
  });

  it('lead to the files of variables', async () => {
    const variables = [{ key: 'KEY', value: 'text', file: true }] as const;
    await run(['grep text "$WORK/build.files/KEY"'], { variables });
  });

  it('select and exclude artifacts', async () => {
    const paths = ['$WORK/build/a*', '$CI_BUILDS_DIR/build/b', '../build/c'];
    const { kept } = await run(['touch a a.key b c'], keeping(paths, ['$WORK/build/a.key']));
    expect(kept()).toEqual(['a', 'b', 'c']);
  });

  it('do not change the real path, or the folder above the project of a job that does not name them', async () => {
    await run([
      'test "$(pwd -P)" = "$CI_BUILDS_DIR/group/app"',
      'test "$(ls ..)" = "app\napp.tmp"',
      'test "$(ls ../..)" = group',
    ]);
  });

  it('leave the folder of a group that is named build as it is', async () => {
    await run(['ls "$CI_BUILDS_DIR/build/app/file" ../build/file', 'test ! -e build'], { projectPath: 'build/app' });
  });

  it('select neither a folder of the job nor the whole project as artifacts', async () => {
    const paths = ['../build/file', '$CI_BUILDS_DIR/build/', 'kept'];
    const { kept } = await run(['mkdir ../build', 'touch ../build/file kept'], keeping(paths));
    expect(kept()).toEqual(['kept']);
  });
});

describe.each(['../build', '$CI_BUILDS_DIR/build'])('a job that builds in %s keeps its project', (folder) => {
  const build = (path: string): string => `mkdir -p ${path}; rm -rf ${path}/*; echo built >${path}/file`;
  const isIntact = 'test "$(cat file)" = source';
  /** A script whose text does not show the folder. */
  const hidden = `name=build; ${build(folder.replace(/build$/, '$name'))}`;

  it('if a variable of the shell has the path', async () => {
    await run([`B=${folder}`, build('$B'), `ls ${folder}/file`, isIntact]);
  });

  it('if a variable of the job has the path', async () => {
    const variables = [{ key: 'OUT', value: folder }];
    await run(['sh ci/script', `ls ${folder}/file`, isIntact], { variables }, build('$OUT'));
  });

  it('if only a script has the path', async () => {
    await run(['sh ci/script', isIntact], {}, build(folder));
  });

  it('if a script builds a file with the name of a source file', async () => {
    await run(['sh ci/script', `grep built ${folder}/file`, isIntact], {}, build(folder));
  });

  it('if an earlier command has made the folder under any spelling', async () => {
    await run(['sh ci/script', `grep built ${folder}/file`, isIntact], {}, hidden);
  });

  it('if the same command makes the folder first', async () => {
    await run([`sh ci/script && grep built ${folder}/file`, isIntact], {}, hidden);
  });

  it.each(['', '/', '/ci', '/missing', '/file*', '/file"$X"', '/../app/file'])(
    'if it names "%s" there',
    async (rest) => {
      await run([`: ${folder}/file ${folder}${rest}`, 'sh ci/script', isIntact], {}, hidden);
    },
  );
});
