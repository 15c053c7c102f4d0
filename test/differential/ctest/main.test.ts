import { execFileSync } from 'node:child_process';
import { describe } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { compareWithFramework } from '../compare-with-framework.ts';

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
});
