import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { startHere } from '../support/command-line/command-here.ts';
import { projectFolder } from '../support/workloads/project-folder.ts';
import { compareWithFramework } from './compare-with-framework.ts';
import { needs } from '../support/needs/needs.ts';

function source(name: string, imports: string, body: string): string {
  return `package ${name}\nimport (${imports.replaceAll(/\S+/g, '"$&";')})\n${body}\n`;
}

const STATE = source(
  'state',
  'testing',
  `var dirty bool
func TestFirst(t *testing.T) { dirty = true }
func TestClean(t *testing.T) { if dirty { t.Error("left by a neighbour") } }
func TestNeedsFirst(t *testing.T) { if !dirty { t.Error("alone") } }`,
);
const FILES = source(
  'files',
  'flag os path/filepath runtime testing time',
  `func TestCaller(t *testing.T) {
  _, file, _, _ := runtime.Caller(0)
  here, _ := os.Getwd()
  if filepath.Dir(file) != here { t.Error(file, here) }
  os.WriteFile("written", nil, 0o600)
  if _, err := os.Stat(filepath.Join(filepath.Dir(file), "written")); err != nil { t.Error(err) }
  os.Remove("written")
  seen := 0
  filepath.Walk(filepath.Dir(filepath.Dir(file)), func(string, os.FileInfo, error) error { seen++; return nil })
  if seen < 3 { t.Error(seen) }
}
func TestMissingGolden(t *testing.T) {
  if _, err := os.Stat("golden"); err != nil { os.WriteFile("golden", nil, 0o600); t.Error("written") }
}
func TestFlags(t *testing.T) { if !testing.Short() || flag.Lookup("test.timeout").Value.String() != "7m0s" { t.Fail() } }
func TestTogether(t *testing.T) {
  meet := make(chan bool)
  for _, name := range []string{"a", "b"} {
    t.Run(name, func(t *testing.T) {
      t.Parallel()
      select { case meet <- true: case <-meet: case <-time.After(time.Minute): t.Error("alone") }
    })
  }
}`,
);
const MODULE = { 'go.mod': 'module m\ngo 1.20\n', 'files/a_test.go': FILES };

function read(_folder: string, output: string): readonly string[] {
  const statuses: Readonly<Record<string, string>> = { PASS: 'passed', FAIL: 'failed', SKIP: 'skipped' };
  const lines = output.replaceAll(/^FAIL\s(\S+) \[build failed\]/gm, '--- FAIL: $1');
  return Array.from(lines.matchAll(/--- (\w+): (\S+)/g), ([, status = '', name]) => `${name} ${statuses[status]}`);
}

describe('with Go', needs('go'), () => {
  const common = { env: { GOFLAGS: '-short', GOMAXPROCS: '2' }, reference: { args: ['-v'], read } };
  compareWithFramework('go test with planted failures', {
    ...common,
    files: {
      ...MODULE,
      'state/a_test.go': STATE,
      'untested/a.go': 'package untested\nvar one int = "text"\n',
    },
    command: ['go', 'test', '-timeout', '7m', './...'],
    flags: ['--retries', '1'],
    ends: 'failed',
  });

  compareWithFramework('go test in which only the TestMain of a package without tests fails', {
    ...common,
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
