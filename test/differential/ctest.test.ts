import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { detectFramework } from '../../node/test-runs/detect-framework.ts';
import { locateProject } from '../../node/test-runs/project/locate-project.ts';
import { TIMES } from '../../node/test-runs/project/relocate.ts';
import { scriptInWork } from '../../node/test-runs/workers/job-layout.ts';
import { projectFolder } from '../support/workloads/project-folder.ts';
import { compareWithFramework } from './compare-with-framework.ts';
import { needs } from '../support/needs/needs.ts';

const PROJECT = `cmake_minimum_required(VERSION 3.10)
project(p C)
enable_testing()
add_executable(own own.c)
target_compile_definitions(own PRIVATE ROOT="\${CMAKE_SOURCE_DIR}")
add_test(NAME own COMMAND own)
add_test(NAME fails COMMAND false)
add_test(NAME missing COMMAND missing)
add_test(NAME skips COMMAND false)
set_tests_properties(skips PROPERTIES SKIP_RETURN_CODE 1)`;
/** On a worker, it passes only if the path that is compiled in leads to that worker's files. */
const OWN = `#include <stdlib.h>
int main(void) { return !!system("cd " ROOT " && case $(pwd -P) in $QUORATE_TEST_IN*) ;; *) false ;; esac"); }`;
const STATUSES: Readonly<Record<string, string>> = { Passed: 'passed', Skipped: 'skipped' };

describe('with CTest', needs('cmake'), () => {
  compareWithFramework('ctest in an ignored build folder', {
    files: { '.gitignore': 'build', 'CMakeLists.txt': PROJECT, 'own.c': OWN },
    install: (cwd) => void execFileSync('sh', ['-c', 'git init -q && cmake -B build && cmake --build build'], { cwd }),
    command: ['ctest', '--test-dir', 'build'],
    flags: ['--retries', '1'],
    reference: {
      read: (_folder, output) =>
        Array.from(output.matchAll(/Test #\d: (\w+) \W+(\w+)/g), ([, name, word = '']) => {
          return `${name} ${STATUSES[word] ?? 'failed'}`;
        }),
    },
    nameOf: ({ name }) => (name.startsWith('ctest') ? null : name),
    ends: 'failed',
  });

  test.each([
    ['$PWD', 0],
    ['$OTHER', 1],
  ])('on a cluster, a build of %s outside of the project ends with %d', async (source, code) => {
    const lists = 'project(p NONE)\nenable_testing()\nadd_test(passes true)';
    const other = await projectFolder({ 'CMakeLists.txt': lists });
    const work = await projectFolder({ 'project/CMakeLists.txt': lists, [TIMES]: '' });
    const command = ['sh', '-c', `cmake -S ${source} -B $OTHER/build && cd $OTHER/build && ctest`];
    const framework = await detectFramework({ command, folder: work.path, name: null, list: null, split: null });
    const input = scriptInWork(framework.run([]), 1, { cwd: '.', exports: `export OTHER=${other.path}` });
    const { status, stdout } = spawnSync('sh', { cwd: work.path, input, encoding: 'utf8' });
    expect([status, stdout]).toEqual([code, expect.stringContaining('100% tests passed')]);
  });

  test.each(['-Q', '--quiet'])('on a cluster, %s does not hide that a preset leads to another build', async (flag) => {
    const other = await projectFolder({ 'CTestTestfile.cmake': 'add_test(passes true)' });
    const configurePresets = [{ name: 'p', binaryDir: other.path }];
    const presets = { version: 3, configurePresets, testPresets: [{ name: 'p', configurePreset: 'p' }] };
    const work = await projectFolder({ 'project/CMakePresets.json': JSON.stringify(presets), [TIMES]: '' });
    const command = ['ctest', flag, '--preset', 'p'];
    const framework = await detectFramework({ command, folder: work.path, name: null, list: null, split: null });
    const input = scriptInWork(framework.run([]), 1, { cwd: '.', exports: '' });
    const { status, stdout } = spawnSync('sh', { cwd: work.path, input, encoding: 'utf8' });
    expect([status, stdout]).toEqual([1, expect.stringContaining("is not this run's copy")]);
  });
});

test('a run in a build folder copies the sources above it', async () => {
  const { path } = await projectFolder({ 'CMakeLists.txt': '', 'build/CMakeCache.txt': '' });
  expect(await locateProject(join(path, 'build'), {}, { command: ['ctest'] })).toMatchObject({ root: path });
});
