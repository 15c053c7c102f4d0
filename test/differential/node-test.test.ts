import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { readTap } from '../../node/test-runs/frameworks/generic/read-tap.ts';
import { suiteOf } from '../node/test-runs/frameworks/suite-of.ts';
import { compareWithFramework } from './compare-with-framework.ts';
import { coveredLibrary } from './javascript-suites.ts';

const IMPORT = `const { test, describe, before, after } = require('node:test');\n`;
const FILES = {
  'setup.js': 'globalThis.isSetUp = true',
  'test/[id].js': `${IMPORT} let state;
    describe('outer', () => {
      describe('inner', () => test('leaves state', () => { state = isSetUp; }));
      test('is a victim', () => { if (state) throw new Error('polluted'); });
    });
    test('parent', async (t) => { await t.test('good', () => {}); await t.test('bad', () => { throw 1; }); });
    test('skipped', { skip: 'why' }, () => {});
    test('unfinished', { todo: true }, () => { throw new Error('no'); });`,
  'test/hooks.js': `${IMPORT}
    describe('cannot start', () => { before(() => { throw new Error('no'); }); test('cancelled', () => {}); });
    describe('cannot end', () => { after(() => { throw new Error('no'); }); test('ran', () => {}); });`,
  'test/late.js': `${IMPORT} test('early', () => { process.on('exit', () => { process.exitCode = 3; }); });`,
  'test/plain.js': '',
  'broken.test.js': 'missing()',
};

compareWithFramework('node --test', {
  files: FILES,
  command: ['node', '--require', './setup.js', '--test'],
  ends: 'failed',
  reference: {
    args: ['--test-reporter=tap', '--test-reporter-destination=own.tap'],
    read: async (folder) =>
      (await readTap(`${folder}/own.tap`))?.cases.map((one) => `${one.name.replace(`${folder}/`, '')} ${one.status}`) ??
      [],
  },
});

test('runs whole if it has coverage thresholds, with the reporter of the user', async () => {
  const files = {
    ...coveredLibrary('module.exports ='),
    'a.test.js': `require('./src/sign.js')(1)`,
    'b.test.js': `require('./src/sign.js')(-1)`,
  };
  const flags = ['--experimental-test-coverage', '--test-coverage-lines', '100', '--test-coverage-branches=100'];
  const { summary, output } = await (await suiteOf(files, ['node', '--test', ...flags, '--test-reporter=tap'])).run();
  expect(summary).toEqual([
    'passed a.test.js#a.test.js',
    'passed b.test.js#b.test.js',
    expect.stringMatching(/^failed node/),
  ]);
  expect(output).toMatch(/^# Error: .*threshold/m);
});

test('keeps files together that share a process', async () => {
  const files = {
    'a.test.js': `${IMPORT} test('a', () => { globalThis.polluted = true; })`,
    'b.test.js': `${IMPORT} test('b', () => { if (polluted) throw new Error('polluted'); })`,
  };
  const suite = await suiteOf(files, ['node', '--test', '--test-isolation=none']);
  const tests = await suite.list();
  expect(tests.map(({ unit }) => unit)).toEqual(['serial files', 'serial files']);
  expect((await suite.run(tests)).cases).toMatchObject([
    { file: 'a.test.js', status: 'passed' },
    { file: 'b.test.js', message: 'polluted', selector: ['--test-name-pattern=^b$', 'b.test.js'] },
  ]);
});

test('selects a failed test without its neighbours, and a subtest by its test', async () => {
  const source = `${IMPORT} const fail = (t) => { console.log('RAN', t.fullName); throw 1; };
    describe('a', () => {
      describe('b (1)', () => { test('c', fail); test('d', fail); });
      test('c', (t) => t.test('sub', fail));
    });`;
  const { run, root } = await suiteOf({ 'a.test.js': source }, ['node', '--test']);
  const selected = (await run()).cases.map(({ selector = [] }) =>
    spawnSync('node', ['--test', ...selector], { cwd: root, encoding: 'utf8' }).stdout.match(/RAN .*/g),
  );
  expect(selected).toEqual([['RAN a > b (1) > c'], ['RAN a > b (1) > d'], ['RAN a > c > sub'], ['RAN a > c > sub']]);
});
