import { expect, test } from 'vitest';
import { detectNextest, sortNextestFlags } from '../../../../../node/test-runs/frameworks/rust/nextest.ts';
import { casesOf, frameworkFor, recorded } from '../open-suite.ts';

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

test('assigns each flag and its value to a step', () => {
  expect(sortNextestFlags('-p a --release name -j 4 -Pci --retries=2 -E all() -- --skip x'.split(' '))).toEqual({
    build: ['-p', 'a', '--release'],
    filter: ['name', '-E', 'all()', '--', '--skip', 'x'],
    run: ['--retries=2'],
    config: ['-Pci'],
    replaced: ['-j', '4'],
  });
  expect(() => sortNextestFlags(['--archive-file=a'])).toThrow('--archive-file cannot be split');
});
