import { spawnSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { suiteOf } from '../node/test-runs/frameworks/suite-of.ts';
import { startHere } from '../support/command-line/command-here.ts';
import { needs } from '../support/needs/needs.ts';
import { projectFolder } from '../support/workloads/project-folder.ts';
import { compareWithFramework } from './compare-with-framework.ts';

const FILES = {
  '.mocharc.json': JSON.stringify({ require: 'hooks.js', file: 'first.js', 'check-leaks': true, reporter: 'tap' }),
  'hooks.js': 'exports.mochaHooks = { beforeEach() { this.plugin = {}; } };',
  'first.js': 'global.first = {};',
  'test/a.js': `beforeEach(function () { this.root = {}; });
    it('is at the top', () => {});
    describe('a', () => {
      it('prints', () => console.log('noise'));
      it('fails (1)', () => { console.log('a clue'); throw new Error('no'); });
      it('fails (1) too', () => { throw new Error('no'); });
      it('is pending');
    });`,
  'test/b.mjs': `await 0;
    describe('b', () => {
      it('has all hooks', function () { [first.x, this.plugin.x, this.root.x]; });
      it('has the usual variables', () => { if (process.env.NODE_OPTIONS) throw new Error('changed'); });
    });
    describe('c', () => { before(() => { throw new Error('no'); }); it('never runs', () => {}); });`,
};

function readTapLines(_folder: string, output: string): readonly string[] {
  return [...output.matchAll(/^(not )?ok \d+ +(.*?)( # SKIP -)?$/gm)].map(
    ([, failed, name, skipped]) => `${name} ${failed ? 'failed' : skipped ? 'skipped' : 'passed'}`,
  );
}

describe('with mocha', needs('mocha'), () => {
  // With a flag for node, mocha starts a second process.
  const command = ['mocha', '--no-warnings'];
  compareWithFramework('mocha', {
    files: FILES,
    command,
    flags: ['--retries', '0'],
    ends: 'failed',
    reference: { read: readTapLines },
  });

  test('gives a failure its own output, and a selector that repeats only it', async () => {
    const suite = await suiteOf(FILES, ['mocha']);
    const tests = await suite.list();
    expect(tests.map(({ id, unit }) => unit ?? id)).toEqual(['test/a.js', 'test/b.mjs']);
    const { cases, output: all } = await suite.run(tests.slice(0, 1));
    const { output, selector = [] } = cases.find(({ status }) => status === 'failed') ?? {};
    expect(all).not.toContain('has all hooks');
    expect(output?.match(/noise|a clue/g)).toEqual(['a clue']);
    const { stdout } = spawnSync('mocha', selector, { cwd: suite.root, encoding: 'utf8' });
    expect(readTapLines('', stdout)).toEqual(['a fails (1) failed']);
  });

  test('lists only the files that `.only` leaves', async () => {
    const suite = await suiteOf({ ...FILES, 'test/c.js': `describe('d', () => it.only('e', () => {}))` }, ['mocha']);
    expect(await suite.list()).toMatchObject([{ id: 'test/c.js' }]);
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

  test('runs whole, in spite of a filter, if a script keeps the plugin out', async () => {
    const { path } = await projectFolder({ 'test/a.js': `it('a', () => {})`, 'run.sh': 'NODE_OPTIONS= mocha "$@"' });
    const flags = ['-C', path, '--local', '--no-history', '--workers', '1', '--framework', 'mocha', '--filter', 'a.js'];
    const { stdout, stderr } = await startHere(['test', ...flags, '--', 'sh', 'run.sh'], {
      PATH: process.env['PATH'] ?? '',
    }).ended;
    expect(stderr).toContain('filters do not apply');
    expect(stdout).toContain('passed: 1 passed');
  });

  test.each([
    ['--bail', ['--bail'], ''],
    ['timer', [], 'const timer = setInterval(() => {}, 1000); after(() => clearInterval(timer));'],
  ])('runs whole because of %s, with its cases', async (reason, flags, source) => {
    const suite = await suiteOf({ 'test/a.js': `describe('a', () => { ${source} it('b', () => {}); })` }, [
      'mocha',
      ...flags,
    ]);
    expect((await suite.run()).summary).toEqual(['passed test/a.js#a b']);
    expect(suite.framework.configured?.().notices).toEqual([expect.stringContaining(reason)]);
  });
});
