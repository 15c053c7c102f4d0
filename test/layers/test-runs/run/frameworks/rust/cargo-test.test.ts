import { expect, test } from 'vitest';
import { detectCargoTest } from '../../../../../../layers/test-runs/run/frameworks/rust/cargo-test.ts';
import { casesOf, frameworkFor, recorded, requestFor } from '../open-suite.ts';

const ANNOUNCED = '     Running tests/it.rs (target/debug/deps/it-1)\n';

async function read(log: string, exitCode: number | null) {
  const cargo = await frameworkFor(detectCargoTest, 'cargo +stable test -q');
  const tests = await cargo.readList(await recorded(0, { 'cargo.log': `${ANNOUNCED}quorate-program demo it 1\n` }));
  const files = { '1.log': log, ...(exitCode !== null && { '1.exit': String(exitCode) }) };
  return cargo.readResults(tests, await recorded(exitCode, files));
}

test('explains a failure, whose captured output may be that of another test program', async () => {
  const inner = 'test inner ... ok\ntest result: ok. 1 passed; finished in 9.00s\n';
  const details = `---- a stdout ----\n${inner}thread 'a' (7) panicked at tests/it.rs:1:1:\nwrong\n`;
  const log = `test a ... FAILED\nfailures:\n${details}failures:\n    a\ntest result: FAILED. finished in 0.25s\n`;
  expect((await read(log, 101)).results.get('demo tests/it.rs')).toMatchObject({
    ms: 250,
    cases: [{ message: 'wrong', file: 'tests/it.rs', selector: ['-p', 'demo', '--test', 'it', '--', '--exact', 'a'] }],
  });
});

test('reports why a test is ignored', async () => {
  const { results } = await read('test a ... ignored, needs a database\ntest result: ok. finished in 0.01s\n', 0);
  expect(results.get('demo tests/it.rs')?.cases).toMatchObject([{ status: 'skipped', message: 'needs a database' }]);
});

test('fails a binary that crashes, and names one that hangs', async () => {
  expect(casesOf(await read('test a ... ok\n', 134))).toEqual([
    'demo tests/it.rs#a passed',
    'demo tests/it.rs#demo tests/it.rs failed',
  ]);
  expect(casesOf(await read('test a ... FAILED\n', 134))).toContain('demo tests/it.rs#demo tests/it.rs failed');
  expect(await read('test a ... ok\n', null)).toMatchObject({
    results: new Map(),
    unfinished: { test: 'demo tests/it.rs' },
  });
});

test('does not divide with a configured runner, nor commands that run no tests', async () => {
  const cargo = await frameworkFor(detectCargoTest, 'cargo test');
  await expect(cargo.readList(await recorded(0, { 'cargo.log': ANNOUNCED }))).rejects.toThrow('`runner`');
  await expect(detectCargoTest(requestFor('cargo test -- --list'))).rejects.toThrow('runs no tests');
  expect(await detectCargoTest(requestFor('cargo run test'))).toBeNull();
});

test.each([
  ['always', true],
  ['no', undefined],
])('knows whether INSTA_UPDATE=%s updates files', async (INSTA_UPDATE, updates) => {
  expect((await detectCargoTest({ ...requestFor('cargo test'), env: { INSTA_UPDATE } }))?.updatesFiles).toBe(updates);
});

test.each([
  ['-q -v', false],
  ['--color=yes', false],
  ['-- --format json', false],
  ['-v --color always -- -q --format terse', true],
])('divides a command with %s: %s', async (flags, isDivided) => {
  const detected = await detectCargoTest(requestFor(`cargo test ${flags}`)).catch((error: Error) => error.message);
  expect(detected).toEqual(isDivided ? expect.objectContaining({ name: 'cargo' }) : expect.stringContaining('refuse'));
});
