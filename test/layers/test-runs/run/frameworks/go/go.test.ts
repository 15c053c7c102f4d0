import { expect, test } from 'vitest';
import { detectGo } from '../../../../../../layers/test-runs/run/frameworks/go/go.ts';
import { GoCommand } from '../../../../../../layers/test-runs/run/frameworks/go/go-command.ts';
import { readGoText } from '../../../../../../layers/test-runs/run/frameworks/go/go-output.ts';
import { SLOW_STARTUP_MS } from '../../../../../../src/testing/estimates.ts';
import { casesOf, frameworkFor, recorded, requestFor } from '../open-suite.ts';

const testOf = (name: string) => ({ id: `m.${name}`, suite: 'm', name, group: 'm' });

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

test.each([
  [1, ['m#m failed']],
  [127, []],
])('blames a package without events for the exit code %d only if Go has started', async (exitCode, cases) => {
  const go = await frameworkFor(detectGo, 'go test');
  const result = await recorded(exitCode, { '0.log': 'a message\n', '0.exit': String(exitCode) });
  expect(casesOf(await go.readResults([testOf('A')], result))).toEqual(cases);
});

test('counts a test that was not listed, and leaves those open that -failfast has prevented', async () => {
  const events = 'run Other, fail Other, > FAIL, fail ';
  const all = await read(['A', 'B'], events);
  expect(casesOf(all)).toEqual(['m#Other failed']);
  expect(all.results.size).toBe(2);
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
