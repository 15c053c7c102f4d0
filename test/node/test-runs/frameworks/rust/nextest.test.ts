import { expect, test } from 'vitest';
import { detectNextest } from '../../../../../node/test-runs/frameworks/rust/nextest.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';
import { casesOf, frameworkFor, openSuite, recorded, succeeds } from '../open-suite.ts';

const LOG = `       START [         ] (1/3) demo flaky
  TRY 1 FAIL [   0.017s] (───) demo flaky
 TRY 2 START [         ] (───) demo flaky
        SLOW [> 60.000s] (───) demo flaky
  TRY 2 PASS [  61.018s] (1/3) demo flaky
       START [         ] (2/3) demo abort
     SIGABRT [   0.022s] (2/3) demo abort
       START [         ] (3/3) demo hang
`;

test('reads retries, signals and the test that hangs', async () => {
  const tests = ['flaky', 'abort', 'hang'].map((name) => ({ id: `demo ${name}`, suite: 'demo', name, group: 'demo' }));
  const nextest = await frameworkFor(detectNextest, 'cargo nextest run');
  const read = await nextest.readResults(tests, await recorded(null, { 'nextest.log': LOG }));
  expect(casesOf(read)).toEqual(['demo#flaky passed', 'demo#abort failed']);
  expect(read.results.get('demo flaky')?.ms).toBe(61_018);
  expect(read.unfinished?.test).toBe('demo hang');
});

test('runs the selected tests of a real crate', { timeout: 300_000 }, async ({ skip }) => {
  skip(!succeeds('command -v cargo-nextest'), 'cargo-nextest is not installed');
  const { path } = await projectFolder({
    'Cargo.toml': '[package]\nname = "demo"\nversion = "0.1.0"',
    'src/lib.rs': '#[test] fn a() {} #[test] fn a_more() {} #[test] fn bad() { panic!() } #[test] fn other() {}',
  });
  const { ids, run } = await openSuite(detectNextest, 'cargo nextest run --lib -P default a', path);
  expect(ids).toEqual(['demo a', 'demo a_more', 'demo bad']);
  const batch = await run(/a$|bad/);
  expect(casesOf(batch)).toEqual(['demo#a passed', 'demo#bad failed']);
  expect(batch.output).not.toContain('a_more');
});
