import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { detectGo } from '../../../../../node/test-runs/frameworks/go/go.ts';
import { GoCommand } from '../../../../../node/test-runs/frameworks/go/go-command.ts';
import { readGoText } from '../../../../../node/test-runs/frameworks/go/go-output.ts';
import { SLOW_STARTUP_MS } from '../../../../../src/testing/estimates.ts';
import { needs } from '../../../../support/needs/needs.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';
import { casesOf, frameworkFor, openSuite, recorded, requestFor } from '../open-suite.ts';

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
    expect(casesOf(crashed).toSorted()).toEqual(['m/a/util#TestPanic failed', 'm/b/util#TestLeak passed']);
    expect(crashed.results.get('m/a/util.TestPanic')?.cases[0]?.message).toContain('panic: boom');
    expect(crashed.error).toMatch(/^m\/b\/util: the test program ended .*\nTestMain\nstarting Test\n.*leak\n/s);
    expect(casesOf(await run(/Exit/))).toEqual(['m/a/util#TestExit failed']);
  });

  test('fails for packages that do not compile, or that go vet rejects', async () => {
    const { path } = await projectFolder({
      'go.mod': 'module m',
      'untested/a.go': 'package a\nvar one int = "text"',
      'vetted/a_test.go': 'package a\nimport "testing"\nfunc TestA(t *testing.T) { t.Logf("%d", "text") }',
    });
    const batch = await (await openSuite(detectGo, 'go test ./...', path)).run(/./);
    expect(casesOf(batch)).toEqual(['m/untested#m/untested failed', 'm/vetted#m/vetted failed']);
    expect(batch.results.get('m/untested')?.cases[0]?.output).toMatch(/(?=.*a\.go:2)(?=.*a_test\.go:3)/s);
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

/** @param events `ACTION TEST SECONDS`, or `> OUTPUT` of the package */
async function read(names: readonly string[], events: string, command = 'go test') {
  const lines = events.split(', ').map((event) => {
    const [Action, Test, seconds = 0] = event.split(' ');
    const own = Action === '>' ? { Action: 'output', Output: `${Test}\n` } : { Action, Test, Elapsed: Number(seconds) };
    return `${JSON.stringify({ Package: 'm', ...own })}\n`;
  });
  const go = await frameworkFor(detectGo, command);
  return go.readResults(
    names.map(testOf),
    await recorded(null, { '0.log': `go: downloading a\n${lines.join('')}{"cut` }),
  );
}

test('adds the time of parallel subtests, and names the subtest that hangs', async () => {
  const first = 'run A, run A/s, pass A/s 0.1, run A/p, pause A/p, cont A/p, pass A/p 2, pass A 0.15';
  const { results, unfinished } = await read(
    ['A', 'B', 'C'],
    `${first}, run B, pause B, run C, pause C, cont B, run B/x`,
  );
  expect([...results]).toMatchObject([['m.A', { ms: 2150 }]]);
  expect(unfinished).toEqual({ test: 'm.B', name: 'B/x' });
});

test.each([
  [2, [500, 1500]],
  [6, [2000, 4000]],
])('divides the %d s of a package among its tests', async (seconds, expected) => {
  const { results } = await read(['A', 'B'], `run A, pass A 1, run B, pass B 3, pass  ${seconds}`);
  expect(Array.from(results.values(), ({ ms }) => ms)).toEqual(expected);
});

test('fails the tests of a package whose TestMain fails before them', async () => {
  const { results } = await read(['A'], '> offline, fail ');
  expect(results.get('m.A')?.cases).toMatchObject([{ status: 'failed', output: 'offline\n' }]);
});

test('counts a test that was not listed, and leaves those open that -failfast has prevented', async () => {
  const events = 'run Other, fail Other, > FAIL, fail ';
  const all = await read(['A', 'B'], events);
  expect([casesOf(all), all.results.size]).toEqual([['m#Other failed'], 2]);
  expect((await read(['A', 'B'], events, 'go test -failfast')).results.size).toBe(1);
});

test('reads the cases of a command that runs whole', async () => {
  const text =
    '=== RUN   A\n    a_test.go:1: wrong\n--- FAIL: A (0.10s)\n=== RUN   B\nnoise\n--- PASS: B (0.00s)\nFAIL\tm\t1s';
  expect(await readGoText(ReadableStream.from(text.split('\n')))).toMatchObject([
    { suite: 'm', name: 'A', status: 'failed', output: '    a_test.go:1: wrong\n' },
    { name: 'B', status: 'passed' },
  ]);
});

test('expects a slow start only with an empty cache', async () => {
  const go = await frameworkFor(detectGo, 'go test');
  await go.readList(await recorded(0, { list: 'package m', cold: '' }));
  expect(go.configured?.().startupMs).toBeGreaterThan(SLOW_STARTUP_MS);
  await go.readList(await recorded(0, { list: 'package m' }));
  expect(go.configured?.().startupMs).toBeUndefined();
});

test('splits a long list of names among several processes', async () => {
  const names = Array.from({ length: 20_000 }, (_, at) => `TestNumber${at}`);
  const { script } = (await frameworkFor(detectGo, 'go test')).run(names.map(testOf));
  expect(script.match(/TestNumber\d+/g)).toEqual(names);
  expect(Math.max(...script.split('\n').map((line) => line.length))).toBeLessThan(70_000);
});

test.each([
  ['-tags a -race ./x ./y -run B', ['./x', './y'], '-tags=a -race=true -run=B P'],
  ['./x -own value -short -args -count 2', ['./x'], '-short=true P -own value -args -count 2'],
  ['./x -v ./y', ['./x'], 'P ./y'],
])('replaces only the packages of `go test %s`', (args, packages, words) => {
  const go = new GoCommand('go', args.split(' '), '');
  expect(go.packages).toEqual(packages);
  expect(go.test(['P'], []).replaceAll("'", '').replaceAll(/ +/g, ' ')).toBe(`go test ${words}`);
});

test.each([
  ['go test ./... -update', true],
  ['go test ./... -args -test.update-golden=true', true],
  ['go test ./... -update=false -run Update', undefined],
])('knows whether `%s` updates files', async (command, updates) => {
  expect((await frameworkFor(detectGo, command)).updatesFiles).toBe(updates);
});

test('does not divide benchmarks, serial packages, files and invalid patterns, and ignores other commands', async () => {
  for (const args of ['-bench=.', '-exec sudo', '-p 1 ./...', 'a_test.go', '-new ./...', '-run ('])
    await expect(detectGo(requestFor(`go test ${args}`))).rejects.toMatchObject({ name: 'NotDivided' });
  await expect(detectGo({ ...requestFor('go test'), env: { GOFLAGS: '-v -bench=.' } })).rejects.toThrow('-bench');
  expect(await detectGo(requestFor('go test -args -bench'))).not.toBeNull();
  expect(await detectGo(requestFor('cargo test'))).toBeNull();
});
