import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { CiJob } from '../../../../../../layers/gitlab/rules/job/ci-job.ts';
import { translateJob } from '../../../../../../layers/gitlab/rules/translate-job.ts';
import { projectFolder } from '../../../../../support/workloads/project-folder.ts';
import { JOB } from '../../ci-job.ts';

/** Runs a job whose uploaded project has the file `file`. The variable `WORK` has the path of its work folder. */
async function run(commands: readonly string[], some: Partial<CiJob> = {}) {
  const { path } = await projectFolder({ 'build/file': '', 'build/make-folder': 'mkdir ../build' });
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

  it.each(['cd .. && ls build/file', 'ls "$(dirname "$PWD")/build/file"', 'ls "${CI_PROJECT_DIR%/*}/build/file"'])(
    'work in %s',
    async (command) => void (await run([command])),
  );

  it('work in a variable', async () => {
    await run(['ls "$SOURCES/file"'], { variables: [{ key: 'SOURCES', value: '../build' }] });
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
    await run(['test "$(pwd -P)" = "$CI_BUILDS_DIR/group/app"', 'test "$(ls ..)" = "app\napp.tmp"', 'sh make-folder']);
  });

  it('leave the folder of a group that is named build as it is', async () => {
    await run(['ls "$CI_BUILDS_DIR/build/app/file" ../build/file', 'test ! -e build'], { projectPath: 'build/app' });
  });

  it.each([
    'mkdir ../build',
    'mkdir -p "$CI_BUILDS_DIR/build/debug" ../build',
    'mkdir "$OUT"',
    'cd .. && mkdir build && cd app',
    'git init -q ../other && git clone -q ../other ../build',
    'mkdir a && cp -r a ../build',
  ])('give way to the folder that a job creates with %s', async (command) => {
    const variables = [{ key: 'OUT', value: '$CI_PROJECT_DIR/../build' }];
    const commands = [command, 'test ! -e ../build/file', 'touch ../build/outside kept'];
    const { kept } = await run(commands, { variables, ...keeping(['../build/file', 'kept']) });
    expect(kept()).toEqual(['kept']);
  });
});
