import { readdirSync, readFileSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { detectGo } from '../../../../../node/test-runs/frameworks/go/go.ts';
import { quote } from '../../../../../src/base/text.ts';
import { needs } from '../../../../support/needs/needs.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';
import { casesOf, frameworkFor, openSuite, recorded, requestFor, succeeds } from '../open-suite.ts';

const MODULE = {
  'go.mod': 'module m\ngo 1.20\n',
  'a/util/data': '',
  'a/util/util.go': 'package util\nfunc One() int { return 1 }\n',
  'a/util/util_test.go': `package util
import ("fmt"; "os"; "testing")
func TestFolder(t *testing.T) { if _, err := os.Stat("data"); err != nil { t.Fatal(err) } }
func TestFolderLong(t *testing.T) { if testing.Short() { t.Skip("short") } }
func TestÜber(t *testing.T) {
  t.Parallel()
  t.Run("a b", func(t *testing.T) { t.Parallel(); fmt.Print("--- FAIL: TestFolder (0.00s)"); One() })
  t.Run("bad", func(t *testing.T) { t.Parallel(); t.Error("wrong") })
}
func TestPanic(t *testing.T) { panic("boom") }
func TestExit(t *testing.T) { os.Exit(3) }
func BenchmarkOne(b *testing.B) {}
func FuzzOne(f *testing.F) { f.Add(1); f.Fuzz(func(*testing.T, int) {}) }
func ExampleOne() {
  fmt.Println(One())
  // Output: 2
}`,
  'b/util/util_test.go': `//go:build extra
package util
import ("fmt"; "os"; "testing")
var ran bool
func TestMain(m *testing.M) { fmt.Print("TestMain\\nstarting Test"); m.Run(); if ran { fmt.Println("leak"); os.Exit(4) } }
func TestLeak(t *testing.T) { ran = true }`,
};

const testOf = (name: string) => ({ id: `m.${name}`, suite: 'm', name, group: 'm' });

describe('with Go', { ...needs('go'), timeout: 300_000 }, () => {
  const open = async (command: string) => openSuite(detectGo, command, (await projectFolder(MODULE)).path);

  test('runs exactly the tests of a batch, and reports how each has ended', async () => {
    const { ids, run } = await open('go test -vet=off -tags extra ./...');
    expect(ids).toHaveLength(8);
    expect(ids.at(-1)).toBe('m/b/util.TestLeak');
    const batch = await run(/Folder$|Über|One/);
    expect(batch.output).not.toContain('TestFolderLong');
    expect(casesOf(batch)).toEqual([
      'm/a/util#TestFolder passed',
      'm/a/util#TestÜber failed',
      'm/a/util#TestÜber/a_b passed',
      'm/a/util#TestÜber/bad failed',
      'm/a/util#FuzzOne passed',
      'm/a/util#FuzzOne/seed#0 passed',
      'm/a/util#ExampleOne failed',
    ]);
    expect(batch.results.get('m/a/util.TestÜber')?.cases.find(({ name }) => name.endsWith('bad'))).toMatchObject({
      message: 'util_test.go:8: wrong',
      file: 'a/util/util_test.go',
      selector: ['m/a/util', '-run', '^TestÜber$/^bad$'],
    });
    expect(batch.results.get('m/a/util.ExampleOne')?.cases[0]?.output).toBe('got:\n1\nwant:\n2\n');

    const crashed = await run(/Über|Panic|Exit|Leak/);
    expect(casesOf(crashed)).toEqual(['m/a/util#TestPanic failed', 'm/b/util#TestLeak passed']);
    expect(crashed.results.get('m/a/util.TestPanic')?.cases[0]?.message).toContain('panic: boom');
    expect(crashed.error).toBe('m/b/util: the test program ended with exit code 4\nTestMain\nstarting Test\nleak\n');
    expect(casesOf(await run(/Exit/))).toEqual(['m/a/util#TestExit failed']);
  });

  test('sees a change that keeps the size and the time of a file, as on a cluster', async () => {
    const idsWith = async (constraint: string) => {
      const source = `//go:build ${constraint}\npackage a\nimport "testing"\nfunc TestA(*testing.T) {}`;
      const { path } = await projectFolder({ 'go.mod': 'module m', 'a.go': 'package a', 'a_test.go': source });
      for (const name of readdirSync(path)) utimesSync(join(path, name), 1, 1);
      return (await openSuite(detectGo, 'go test -vet=off', path)).ids;
    };
    expect([await idsWith('aaa'), await idsWith('!aa')]).toEqual([[], ['m.TestA']]);
  });

  test('keeps the flags and the selection of the user', async () => {
    const { run } = await open(
      'go test -vet=off -short -run (Über|None)/a_|Folder -skip Folder$ ./... -coverprofile c',
    );
    const batch = await run(/./);
    expect(casesOf(batch)).toEqual([
      'm/a/util#TestFolderLong skipped',
      'm/a/util#TestÜber passed',
      'm/a/util#TestÜber/a_b passed',
    ]);
    expect(readFileSync(join(batch.folder, 'coverage-0.out'), 'utf8')).toMatch(/^m\/a\/util\/util.go:2\S+ 1 1$/m);
  });
});

test('adds the time of parallel subtests, and names the subtest that hangs', async () => {
  const events = [
    ['=== RUN   TestA', '=== RUN   TestA/s', '--- PASS: TestA/s (0.10s)', '=== RUN   TestA/p', '=== PAUSE TestA/p'],
    ['=== CONT  TestA/p', '--- PASS: TestA/p (2.00s)', '--- PASS: TestA (0.15s)'],
    [
      '=== RUN   TestB',
      '=== PAUSE TestB',
      '=== RUN   TestC',
      '=== PAUSE TestC',
      '=== CONT  TestB',
      '=== RUN   TestB/x',
    ],
  ].flat();
  const go = await frameworkFor(detectGo, 'go test');
  const result = await recorded(null, { '0.log': events.map((event) => `\u0016${event}\n`).join('') });
  const { results, unfinished } = await go.readResults(['TestA', 'TestB', 'TestC'].map(testOf), result);
  expect([...results]).toMatchObject([['m.TestA', { ms: 2150 }]]);
  expect(unfinished).toEqual({ test: 'm.TestB', name: 'TestB/x' });
});

test.each([
  ['10.0\n12.0\n', [500, 1500]],
  ['10.0\n16.0\n', [2000, 4000]],
  ['10.N\n12.N\n', [1000, 3000]],
])('divides the time of a package among its tests: %j', async (time, expected) => {
  const go = await frameworkFor(detectGo, 'go test');
  const tests = await go.readList(await recorded(0, { list: 'package m\ntest TestA\ntest TestB\n' }));
  const events = ['=== RUN   TestA', '--- PASS: TestA (1.00s)', '=== RUN   TestB', '--- PASS: TestB (3.00s)'];
  const files = { '0.log': events.map((event) => `\u0016${event}\n`).join(''), '0.exit': '0', '0.time': time };
  const { results } = await go.readResults(tests, await recorded(0, files));
  expect(Array.from(results.values(), ({ ms }) => ms)).toEqual(expected);
});

test('fails the tests of a package whose TestMain fails before them', async () => {
  const go = await frameworkFor(detectGo, 'go test');
  const { results } = await go.readResults([testOf('TestA')], await recorded(1, { '0.log': 'no db', '0.exit': '1' }));
  expect(results.get('m.TestA')?.cases).toMatchObject([{ status: 'failed', output: 'no db\n' }]);
});

test('splits a long list of names among several processes', async () => {
  const names = Array.from({ length: 20_000 }, (_, at) => `TestNumber${at}`);
  const { script } = (await frameworkFor(detectGo, 'go test')).run(names.map(testOf));
  expect(script.match(/TestNumber\d+/g)).toEqual(names);
  expect(Math.max(...script.split('\n').map((line) => line.length))).toBeLessThan(70_000);
});

test('leaves a package that another worker has claimed, and those after it', async () => {
  const go = await frameworkFor(detectGo, 'go test');
  const { script } = go.run(['a', 'b', 'c'].map((suite) => ({ ...testOf('TestA'), suite })));
  const { path } = await projectFolder({ 'claim-1/taken': '' });
  succeeds(`cd ${quote(path)}; QUORATE_TEST_IN=$PWD QUORATE_TEST_OUT=$PWD\n${script}`);
  expect(readdirSync(path).filter((name) => name.endsWith('.exit'))).toEqual(['0.exit']);
});

test.each([
  ['go test ./... -update', true],
  ['go test ./... -args -test.update-golden=true', true],
  ['go test ./... -update=false -run Update', undefined],
])('knows whether `%s` updates files', async (command, updates) => {
  expect((await frameworkFor(detectGo, command)).updatesFiles).toBe(updates);
});

test('rejects benchmarks and invalid patterns, and ignores other commands', async () => {
  await expect(detectGo(requestFor('go test -bench=.'))).rejects.toThrow('-bench=. cannot be split');
  await expect(detectGo({ ...requestFor('go test'), env: { GOFLAGS: '-v -bench=.' } })).rejects.toThrow('-bench=.');
  const go = await frameworkFor(detectGo, 'go test -args -bench');
  await expect(go.readList(await recorded(0, { flags: '-test.run=(' }))).rejects.toThrow('-run or -skip');
  expect(await detectGo(requestFor('cargo test'))).toBeNull();
});
