import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { startHere } from '../../support/command-line/command-here.ts';
import { needs } from '../../support/needs/needs.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { compareWithFramework } from '../compare-with-framework.ts';
import { COMMON, MODULE, source } from './go-suites.ts';

describe('with Go', needs('go'), () => {
  compareWithFramework('go test in which only the TestMain of a package without tests fails', {
    ...COMMON,
    files: { ...MODULE, 'main/a_test.go': source('a', 'os testing', 'func TestMain(*testing.M) { os.Exit(3) }') },
    command: ['go', 'test', '-vet=off', '-run', 'Caller', './...'],
    env: { QUORATE_TEST_REAL_PATHS: '1' },
    nameOf: ({ name }) => (name === 'm/main' ? null : name),
    ends: 'failed',
  });

  it.each(['1', '2'])('passes although worker %s lacks Go, and shows the reason of a skip', async (lacking) => {
    const real = execFileSync('sh', ['-c', 'command -v go'], { encoding: 'utf8' }).trim();
    const { path: bin } = await projectFolder({
      go: `#!/bin/sh\n[ "$QUORATE_TEST_WORKER" != ${lacking} ] || exec missing-go\nexec ${real} "$@"`,
    });
    chmodSync(join(bin, 'go'), 0o755);
    const { path } = await projectFolder({
      'go.mod': MODULE['go.mod'],
      'a/a_test.go': source('a', 'testing', 'func TestA(t *testing.T) {}'),
      'b/b_test.go': source('b', 'testing', 'func TestB(t *testing.T) { t.Log("x"); t.Skip("no database") }'),
    });
    const flags = ['-C', path, '--local', '--no-history', '--workers', '2', '--batch-size', '1', '--retries', '0'];
    const env = { PATH: `${bin}:${process.env['PATH']}`, HOME: process.env['HOME']! };
    const { code, stdout, stderr } = await startHere(['test', ...flags, '--', 'go', 'test', './...'], env).ended;
    expect(code, stdout + stderr).toBe(0);
    expect(stdout).toMatch(/ 1 {2}no database\n.*1 passed, 1 skipped/s);
  });
});
