import { describe, expect, test } from 'vitest';
import { suiteOf } from '../../layers/test-runs/run/frameworks/suite-of.ts';
import { needs } from '../../support/needs/needs.ts';
import { FILES } from './planted-files.ts';

describe('with mocha', needs('mocha'), () => {
  test('lists only the files that `.only` leaves', async () => {
    const suite = await suiteOf({ ...FILES, 'test/c.js': `describe('d', () => it.only('e', () => {}))` }, ['mocha']);
    expect(await suite.list()).toMatchObject([{ id: 'test/c.js' }]);
  });

  test('lists the files although a handler of `exit` ends the process', async () => {
    const source = `process.on('exit', () => process.exit()); it('a', () => {})`;
    expect(await (await suiteOf({ 'test/a.js': source }, ['mocha'])).list()).toMatchObject([{ id: 'test/a.js' }]);
  });

  test('runs the tests that a root hook adds to an empty suite', async () => {
    const late = `const suite = describe('b', () => {}); before(() => { suite.addTest(it('c', () => missing())); suite.parent.tests.pop(); });`;
    const suite = await suiteOf({ 'test/a.js': `it('a', () => {})`, 'test/b.js': late }, ['mocha']);
    expect((await suite.run()).summary).toEqual(['passed test/a.js#a', 'failed test/b.js#b c']);
  });

  test.each([
    ['--exit', ['--exit'], ''],
    ['a hook after all tests', [], 'after(() => {});'],
    ['a reporter of a package', ['--reporter', 'node_modules/judge'], ''],
  ])('keeps the files together because of %s', async (_, flags, source) => {
    const files = {
      'test/a.js': `${source} it('a', () => {})`,
      'node_modules/judge/index.js': 'module.exports = class {}',
    };
    expect(await (await suiteOf(files, ['mocha', ...flags])).list()).toMatchObject([{ unit: 'serial files' }]);
  });
});
