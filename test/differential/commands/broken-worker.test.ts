import { expect, test } from 'vitest';
import { startHere } from '../../support/command-line/command-here.ts';
import { needs } from '../../support/needs/needs.ts';
import { PYTHON } from '../../support/needs/tools-folder.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { runScript, runUnasked } from './run-script.ts';

const filesOf = (path: string, source: string) =>
  Object.fromEntries(Array.from('abcd', (letter) => [path.replace('*', letter), source]));

const withImportError = (workers: string) => ({
  ...filesOf('test_*.py', 'def test_a(): pass'),
  'conftest.py': `import os\nassert os.environ["QUORATE_TEST_WORKER"] not in "${workers}", "no database"`,
});

test.for(['1', '2'])('pytest passes although worker %s cannot list', needs('pytest'), async (broken) => {
  const run = await runScript(withImportError(broken), `${PYTHON} -m pytest`);
  expect(run.code, run.printed).toBe(0);
  expect(run.cases).toEqual(Array.from('abcd', (letter) => `test_${letter}#test_a passed`));
});

test('pytest fails if no worker can list', needs('pytest'), async () => {
  const { path } = await projectFolder(withImportError('12'));
  const flags = ['-C', path, '--local', '--no-history', '--workers', '2'];
  const env = { PATH: process.env['PATH'] ?? '', HOME: process.env['HOME'] ?? '' };
  const { code, stderr } = await startHere(['test', ...flags, '--', PYTHON, '-m', 'pytest'], env).ended;
  expect(stderr).toContain('listing the tests failed');
  expect(code).not.toBe(0);
});

test.for([
  ['2', 0],
  ['12', 1],
] as const)('RSpec loses no file if before(:suite) fails on the workers %s', needs('rspec'), async ([broken, code]) => {
  const files = {
    ...filesOf('spec/*_spec.rb', 'require "./helper"\nRSpec.describe("group") { it("passes") { sleep 0.5 } }'),
    'helper.rb': `RSpec.configure { |c| c.before(:suite) { raise "no database" if "${broken}".include?(ENV["QUORATE_TEST_WORKER"]) } }`,
  };
  const run = await runUnasked(files, 'rspec', ['--workers', '2', '--batch-size', '2']);
  expect(run.code, run.printed).toBe(code);
  expect(new Set(run.report.cases.map(({ test: id }) => id)).size).toBe(4);
  if (code !== 0) expect(run.printed).toContain('no database');
});

test.for([
  ['2', 0],
  ['12', 1],
] as const)('vitest loses no file if its global setup fails on the workers %s', async ([broken, code]) => {
  const files = {
    ...filesOf('*.test.mjs', "test('passes', () => new Promise((resolve) => setTimeout(resolve, 500)));"),
    'setup.mjs': `export default () => { if ('${broken}'.includes(process.env.QUORATE_TEST_WORKER)) throw new Error('no database'); };`,
    'vitest.config.mjs': "export default { test: { globals: true, globalSetup: './setup.mjs' } };",
  };
  const run = await runScript(files, 'vitest run', ['--split', 'file']);
  expect(run.code, run.printed).toBe(code);
  if (code !== 0) expect(run.printed).toContain('no database');
});

test('vitest keeps its files together for the teardown of a global setup', async () => {
  const files = {
    ...filesOf('*.test.mjs', "test('passes', () => {});"),
    'setup.mjs': 'export default () => () => {};',
    'vitest.config.mjs': "export default { test: { globals: true, globalSetup: './setup.mjs' } };",
  };
  const run = await runScript(files, 'vitest run');
  expect(run.printed).toContain('because of a global setup');
  expect(run.report.batches).toHaveLength(1);
});
