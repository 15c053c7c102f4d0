import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { CiJob } from '../../../../../../layers/gitlab/rules/job/ci-job.ts';
import { translateJob } from '../../../../../../layers/gitlab/rules/translate-job.ts';
import { projectFolder } from '../../../../../support/workloads/project-folder.ts';
import { JOB } from '../../ci-job.ts';

/** Runs a job whose uploaded project has the file `file`. Its work folder is its home, as for any plain process. */
async function start(commands: readonly string[], some: Partial<CiJob> = {}, script = '') {
  const { path } = await projectFolder({ 'build/file': 'source', 'build/ci/script': script });
  const { spec } = translateJob({ ...JOB, sources: { kind: 'uploaded' }, steps: [commands], ...some }, {}, 4);
  const env = { PATH: process.env['PATH'], HOME: path };
  return { path, ...spawnSync('sh', ['-s'], { cwd: path, env, input: spec.stdin, encoding: 'utf8' }) };
}

async function run(...args: Parameters<typeof start>): Promise<string> {
  const { path, status, stdout } = await start(...args);
  expect(status, stdout).toBe(0);
  return path;
}

describe('the paths of version 0.4', () => {
  it.each(['app', 'group/app', 'group/inner/app', 'group/build'])('lead to the project %s', async (projectPath) => {
    await run(['ls "$CI_BUILDS_DIR/build/file"', 'ls ../build/file'], { projectPath });
  });

  it.each([
    'cat "../build/file" file',
    'cat ../build/file >log 2>&1',
    'sh ${CI_BUILDS_DIR}/build/ci/script argument',
    '. $CI_PROJECT_DIR/../build/ci/script',
  ])('work in %s', async (command) => {
    await run([command]);
  });

  it('work in any way after the first read', async () => {
    await run(['ls ../build/file', 'mkdir ../build/out', 'test -d out']);
  });

  it('can be restored by the job', async () => {
    await run(['ln -s "$CI_PROJECT_DIR" ../build', 'mkdir ../build/out', 'test -d out']);
  });

  it('lead to the files of variables', async () => {
    const variables = [{ key: 'KEY', value: 'text', file: true }] as const;
    await run(['grep text "$HOME/build.files/KEY"'], { variables });
  });

  it('do not change the real path, or the folder above the project of a job that does not name them', async () => {
    await run([
      'test "$(pwd -P)" = "$CI_BUILDS_DIR/group/app"',
      'test "$(ls ..)" = "app\napp.tmp"',
      'test "$(ls ../..)" = group',
    ]);
  });

  it('leave the folder of a group that is named build as it is', async () => {
    await run(['ls "$CI_BUILDS_DIR/build/app/file"', 'ls ../build/file', 'test ! -e build'], {
      projectPath: 'build/app',
    });
  });

  it('do not lead to the project from another folder', async () => {
    expect((await start(['cd ci', 'ls ../build/file'])).status).not.toBe(0);
  });
});

describe.each(['../build', '$CI_BUILDS_DIR/build', '$HOME/build'])('a job that builds in %s', (folder) => {
  const build = `mkdir -p ${folder}; rm -rf ${folder}/*; echo built >${folder}/file`;
  const isIntact = 'test "$(cat file)" = source';

  it.each([
    ['a script makes the folder', ['sh ci/script', `cat ${folder}/file`]],
    ['the same line makes the folder', [`sh ci/script && cat ${folder}/file`]],
    ['a program makes the file that it is given', [`sh ci/script ${folder}/file`]],
    ['it looks for the file first', [`ls ${folder}/file || sh ci/script`]],
    ['it ignores failures', ['set +e', `ls ${folder}/file`, 'sh ci/script']],
  ])('keeps its project if %s', async (_, commands) => {
    await run([...commands, isIntact], {}, build);
  });

  it('does not store its sources as artifacts if that folder is missing', async () => {
    const kept = { paths: [`${folder}/*`, 'out'], exclude: [], untracked: false, when: 'always' } as const;
    const path = await run(['touch out'], { artifacts: new Map([['artifacts', kept]]) });
    expect(readdirSync(join(path, 'artifacts'))).toEqual(['out']);
  });
});
