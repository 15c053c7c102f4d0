// A test may start a framework with the variables that its process had at the start.

import { describe, expect, test } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { runUnasked } from './run-script.ts';

const rspecFiles = (passes: boolean) => ({
  'first.rb': 'FIRST = ENV.to_h',
  'example/first.rb': '',
  'spec/a_spec.rb': `describe('a') { it('starts') { expect(system(FIRST, 'rspec', chdir: 'example')).to be true } }`,
  'spec/b_spec.rb': `describe('b') { it('passes') {} }`,
  'example/spec/c_spec.rb': `describe('c') { it('runs') { expect(${passes}).to be true } }`,
  run: 'rspec; exit $?',
});

const mochaFiles = (passes: boolean) => ({
  'test/a.js': `const env = { ...process.env };
it('starts', () => require('node:child_process').execSync('mocha', { env, cwd: 'example' })).timeout(0);`,
  'test/b.js': `it('passes', () => {});`,
  'example/test/c.js': `it('runs', () => require('node:assert')(${passes}));`,
  run: 'mocha; exit $?',
});

describe.for([true, false])('a suite that a test starts, and whose result is %s,', (passes) => {
  const expected = { code: passes ? 0 : 1, cases: 2 };
  const outcome = async (files: Record<string, string>, command: string, variables = {}) => {
    const { code, cases } = await runUnasked(files, command, ['--retries', '0'], variables);
    return { code, cases: cases.length };
  };

  test.for(['rspec', 'sh run'])('decides the result of `%s`', needs('rspec'), async (command) => {
    expect(await outcome(rspecFiles(passes), command, { RUBYOPT: '-r./first' })).toEqual(expected);
  });

  test.for(['mocha', 'sh run'])('decides the result of mocha as `%s`', needs('mocha'), async (command) => {
    expect(await outcome(mochaFiles(passes), command)).toEqual(expected);
  });
});
