import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { startHere } from '../support/command-line/command-here.ts';
import { needs } from '../support/needs/needs.ts';
import { projectFolder } from '../support/workloads/project-folder.ts';

type Files = Readonly<Record<string, string>>;

async function run(command: string, files: Files, quarantine: string, ...more: string[]): Promise<string> {
  const { path } = await projectFolder({ ...files, quarantine });
  const flags = ['--local', '--no-history', '--workers=1', '--retries=0', '--quarantine', join(path, 'quarantine')];
  const env = { PATH: process.env['PATH'] ?? '', HOME: process.env['HOME'] ?? '' };
  const { code, stdout, stderr } = await startHere(
    ['test', '-C', path, ...flags, ...more, '--', ...command.split(' ')],
    env,
  ).ended;
  return `${code} ${stdout}${stderr}`;
}

const CASES = `describe('a', () => { it('known (1)', () => { throw new Error('no'); }); it('b', () => {}); });`;
const FAIL_AT_EXIT = `process.on('exit', () => { process.exitCode = 1; })`;
const EXCUSED = /^0 .*1 quarantined/s;
const UNCONFIRMED = /^0 .*1 quarantined.*cannot run without the quarantined cases/s;
const FAILED_OUTSIDE = /^1 .*error outside of the tests/s;

describe('a quarantined case hides no other failure of its process', { timeout: 120_000 }, () => {
  test('in jest', needs('jest'), async () => {
    const project = (error: string): Files => ({
      'package.json': JSON.stringify({ jest: { transform: {}, reporters: ['./own.js'] } }),
      'own.js': `module.exports = class { getLastError() { return ${error}; } }`,
      'a.test.js': CASES,
    });
    expect(await run('jest', project('undefined'), '*known*')).toMatch(EXCUSED);
    expect(await run('jest', project('new Error()'), '*known*')).toMatch(FAILED_OUTSIDE);
  });

  test('in vitest', async () => {
    const files = {
      'a.test.js': CASES,
      'own.mjs': 'export default class { onTestRunEnd() { process.exitCode = 1; } }',
    };
    expect(await run('vitest run --globals -t a', files, '*known*')).toMatch(EXCUSED);
    expect(await run('vitest run --globals --reporter=./own.mjs', files, '*known*')).toMatch(FAILED_OUTSIDE);
  });

  test('in mocha', needs('mocha'), async () => {
    const late = `it('c', () => { process.once('beforeExit', () => ${FAIL_AT_EXIT}); })`;
    expect(await run('mocha --forbid-pending', { 'test/a.js': CASES }, '*known*')).toMatch(EXCUSED);
    expect(await run('mocha', { 'test/a.js': CASES + late }, '*known*')).toMatch(FAILED_OUTSIDE);
  });

  test('behind a hook or an equal name', needs('mocha'), async () => {
    const hook = `it('a', () => {}); describe('b', () => { before('known', () => missing()); it('c', () => missing()); });`;
    expect(await run('mocha', { 'test/a.js': hook }, '*known*')).toMatch(UNCONFIRMED);
    const twins = { 'test/a.js': `it('x', () => missing())`, 'test/b.js': `it('x', () => {})` };
    expect(await run('mocha --exit', twins, 'test/a.js#x')).toMatch(UNCONFIRMED);
    expect(await run('mocha --exit', twins, 'test/a.js')).toMatch(EXCUSED);
  });

  test('with --list, or in a command that runs whole', async () => {
    const files = { a: 'echo 1..1; echo not ok 1 known; exit 1', b: '' };
    expect(await run('sh', files, '*known', '--list=ls a b')).toMatch(UNCONFIRMED);
    expect(await run('sh', files, 'a', '--list=ls a')).toMatch(EXCUSED);
    expect(await run('sh a', files, '*known')).toMatch(/^1 .*quarantine does not apply to single cases/s);
    expect(await run('sh a', files, 'sh a')).toMatch(EXCUSED);
  });

  test('in Playwright', needs('playwright'), async () => {
    const project = (rest: string): Files => ({
      'a.spec.js': `const { test } = require.main.require('playwright/test'); test('known', () => missing()); ${rest}`,
    });
    const hook = `test.beforeAll(() => missing()); test('b', () => {});`;
    expect(await run('playwright test', project(''), '*known')).toMatch(EXCUSED);
    expect(await run('playwright test', project(hook), '*known')).toMatch(/^1 .*1 failed/s);
  });

  test('in node --test', async () => {
    const source = `import { describe, it } from 'node:test'; ${CASES}`;
    const covered = 'node --test --experimental-test-coverage --test-coverage-lines=1';
    expect(await run('node --test', { 'a.test.mjs': source + FAIL_AT_EXIT }, '*known*')).toMatch(/^1 /);
    const nested = `${source} it('p', async (t) => { await t.test('known', () => missing()); await t.test('q', () => {}); });`;
    expect(await run('node --test', { 'a.test.mjs': nested }, '*known*\n*#p')).toMatch(/^0 /);
    expect(await run(covered, { 'a.test.mjs': source }, '*known*')).toMatch(EXCUSED);
  });

  test('in Cargo', needs('cargo'), async () => {
    const project = (body: string): Files => ({
      'Cargo.toml': '[package]\nname = "p"\nversion = "0.1.0"\n[lib]\ndoctest = false',
      'src/lib.rs': `extern "C" { fn atexit(f: unsafe extern "C" fn()); fn _exit(code: i32); }
        unsafe extern "C" fn leak() { _exit(1) }
        #[test] fn known() { panic!() } #[test] fn known_too() { ${body} }`,
    });
    expect(await run('cargo test', project(''), '*#known')).toMatch(EXCUSED);
    expect(await run('cargo test', project('unsafe { atexit(leak) }'), '*#known')).toMatch(/^1 .*exit code 1/s);
  });

  test('in Go, where only the name of a package excuses its build', needs('go'), async () => {
    const project = (rest: string): Files => ({
      'go.mod': 'module m',
      'a/a_test.go': `package a\nimport ("os"; "testing")\nfunc TestA(t *testing.T) { t.Fatal(os.Args) }\n${rest}`,
    });
    const leak = project('func TestB(t *testing.T) {}\nfunc TestMain(m *testing.M) { m.Run(); os.Exit(1) }');
    expect(await run('go test ./...', leak, 'm/a.TestA')).toMatch(FAILED_OUTSIDE);
    const nested = project(`var bad bool
      func TestB(t *testing.T) { t.Run("x", func(t *testing.T) { t.Fail() }); t.Run("y", func(*testing.T) { bad = true }) }
      func TestMain(m *testing.M) { m.Run(); if bad { os.Exit(1) } }`);
    expect(await run('go test ./...', nested, 'm/a.TestA\nm/a#TestB/x')).toMatch(FAILED_OUTSIDE);
    const parent = project('func TestB(t *testing.T) { t.Run("x", func(t *testing.T) { t.Fail() }); t.Fail() }');
    expect(await run('go test ./...', parent, 'm/a.TestA\nm/a#TestB/x')).toMatch(/^1 /);
    expect(await run('go test ./...', project(''), 'm/a.TestA')).toMatch(EXCUSED);
    expect(await run('go test ./...', project('var x int = ""'), 'm/a.TestA')).toMatch(/^1 /);
    expect(await run('go test -p 1 ./...', { ...project(''), 'a/b.go': 'pack a' }, 'm/a')).toMatch(EXCUSED);
  });
});
