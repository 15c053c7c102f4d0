import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { detectFramework } from '../../../layers/test-runs/run/detect-framework.ts';
import { locateProject } from '../../../layers/test-runs/run/project/locate-project.ts';
import { TIMES_SCRIPT_FILE } from '../../../layers/test-runs/run/project/relocate.ts';
import { scriptInWork } from '../../../layers/test-runs/run/workers/job-layout.ts';
import { needs } from '../../support/needs/needs.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

describe('with CTest', needs('cmake'), () => {
  const LISTS = 'cmake_minimum_required(VERSION 3.20)\nproject(p NONE)\nenable_testing()\nadd_test(passes true)';

  /** Runs the command like a worker of a cluster. @param folder that of the user */
  async function runOnWorker(command: readonly string[], work: string, folder: string, exports = '') {
    const framework = await detectFramework({ command, folder, name: null, list: null, split: null });
    const input = scriptInWork(framework.run([]), 1, { cwd: '.', exports });
    const { status, stdout } = spawnSync('sh', { cwd: work, input, encoding: 'utf8' });
    return [status, stdout];
  }

  test.each([
    ['cmake -S . -B $OTHER/build && cd $OTHER/build && ctest -Q', 0, ''],
    ['cmake -S $OTHER -B $OTHER/build && cd $OTHER/build && ctest', 1, "is not this run's copy"],
    ['cmake -B own && ctest --test-dir own && ctest --test-dir $OTHER >/dev/null', 1, "is not this run's copy"],
    ['cmake -B own && make -C own test >/dev/null', 0, ''],
    ['cmake -S $OTHER -B $OTHER/build && make -C $OTHER/build test >/dev/null', 1, "is not this run's copy"],
    ['if false; then ctest; fi', 0, ''],
    ['cmake -S $OTHER -B $OTHER/b && make -C "$OTHER"/b all', 0, ''],
    ['cmake -B own && ctest --test-dir own && cd $OTHER && "$QUORATE_CTEST" -Q', 1, "is not this run's copy"],
    ['cmake -B own -DLIBRARY=$OTHER && ctest --test-dir own', 0, ''],
    ['ctest --preset p', 1, "is not this run's copy"],
    ['cd $OTHER && "$(dirname "$(command -v cmake)")"/ctest -Q', 1, "is not this run's copy"],
  ])('on a cluster, the script `%s` ends with %d', async (script, code, message) => {
    const other = await projectFolder({ 'CMakeLists.txt': LISTS, 'CTestTestfile.cmake': 'add_test(passes true)' });
    const configurePresets = [{ name: 'p', binaryDir: other.path }];
    const testPresets = [{ name: 'p', configurePreset: 'p', output: { quiet: true } }];
    const { path } = await projectFolder({
      'project/CMakeLists.txt': LISTS,
      'project/CMakePresets.json': JSON.stringify({ version: 3, configurePresets, testPresets }),
      'project/test.sh': script,
      [TIMES_SCRIPT_FILE]: '',
    });
    const ended = await runOnWorker(['sh', 'test.sh'], path, join(path, 'project'), `export OTHER=${other.path}`);
    expect(ended).toEqual([code, expect.stringContaining(message)]);
  });

  test.each([
    ['uploaded', 0, '100% tests passed'],
    ['older', 1, 'another version of ./data'],
  ])("another machine with the %s files at the user's path ends with %d", async (data, code, message) => {
    const { path } = await projectFolder({
      'user/CMakeLists.txt': LISTS,
      'user/data': 'uploaded',
      [TIMES_SCRIPT_FILE]: '',
    });
    const upload = `cmake -S user -B user/build && cp -R user base && cp -R user project && printf ${data} >user/data`;
    execFileSync('sh', ['-c', upload], { cwd: path, stdio: 'ignore' });
    const ended = await runOnWorker(['ctest', '--test-dir', 'build'], path, join(path, 'user'), 'uname() { :; }');
    expect(ended).toEqual([code, expect.stringContaining(message)]);
  });
});

test('a run in a build folder copies the sources above it', async () => {
  const { path } = await projectFolder({ 'CMakeLists.txt': '', 'build/CMakeCache.txt': '' });
  expect(await locateProject(join(path, 'build'), {}, { command: ['ctest'] })).toMatchObject({ root: path });
});
