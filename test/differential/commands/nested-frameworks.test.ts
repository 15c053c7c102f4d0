// A test may start a framework with the variables that its process had at the start.

import { describe, expect, test } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { PYTHON } from '../../support/needs/tools-folder.ts';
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

  test('decides the result of RSpec if it starts while a file loads', needs('rspec'), async () => {
    const spec = `ok = system(FIRST, 'rspec', chdir: 'example'); describe('a') { it('has') { expect(ok).to be true } }`;
    const files = { ...rspecFiles(passes), 'spec/a_spec.rb': spec };
    expect(await outcome(files, 'rspec', { RUBYOPT: '-r./first' })).toEqual(expected);
  });

  test('decides the result of RSpec if it runs in a fork', needs('rspec'), async () => {
    const inner = `RSpec.world.reset; exit! RSpec::Core::Runner.run(['example/spec/c_spec.rb'])`;
    const spec = `describe('a') { it('forks') { expect(Process.wait2(fork { ${inner} })[1]).to be_success } }`;
    const { code } = await outcome({ ...rspecFiles(passes), 'spec/a_spec.rb': spec }, 'rspec');
    expect(code).toBe(expected.code);
  });

  test('decides the result of Django', needs('django'), async () => {
    const project = (folder: string, check: string) => ({
      [`${folder}conf.py`]: `import os\nSECRET_KEY = 'a'\nENV = os.environ.copy()`,
      [`${folder}test_a.py`]: `import conf, subprocess, sys, unittest
class ${folder ? 'Inner' : 'Outer'}(unittest.TestCase):
    def test_a(self): assert ${check}`,
    });
    const words = ['-m', 'django', 'test', '--settings=conf'];
    const inner = `subprocess.call([sys.executable, *${JSON.stringify(words)}], cwd='example', env=conf.ENV) == 0`;
    const files = { ...project('', inner), ...project('example/', passes ? 'True' : 'False') };
    expect(await outcome(files, [PYTHON, ...words].join(' '))).toEqual({ ...expected, cases: 1 });
  });

  test.for(['mocha', 'sh run'])('decides the result of mocha as `%s`', needs('mocha'), async (command) => {
    expect(await outcome(mochaFiles(passes), command)).toEqual(expected);
  });
});

test('a file may start mocha while it loads', needs('mocha'), async () => {
  const body = `require('node:child_process').execSync('mocha', { cwd: 'example' }); it('has started', () => {});`;
  const run = await runUnasked({ ...mochaFiles(true), 'test/a.js': body }, 'sh run', ['--retries', '0']);
  expect(run.cases, run.printed).toEqual(['test/a.js#has started passed', 'test/b.js#passes passed']);
});

test('two sessions of Django that a wrapper starts at once are both divided', needs('django'), async () => {
  const suite = (own: string, other: string) => `import os, time, unittest
# Each session waits while it loads, until the other one has begun too.
step = os.environ['SHARED'] + '/' + str(os.getppid())
open(step + '${own}', 'w').close()
while not os.path.exists(step + '${other}'): time.sleep(0.01)
class T(unittest.TestCase):
    def test_it(self): pass`;
  const session = `${PYTHON} -m django test --settings=conf`;
  const files = {
    'conf.py': `SECRET_KEY = 'a'`,
    'test_a.py': suite('a', 'b'),
    'test_b.py': suite('b', 'a'),
    run: `${session} test_a & ${session} test_b && wait $!`,
  };
  const run = await runUnasked(files, 'sh run', ['--framework', 'django']);
  expect({ code: run.code, cases: run.cases.length }, run.printed).toEqual({ code: 0, cases: 2 });
});

test('SimpleCov does not report a listing', needs('rspec'), async () => {
  const simpleCov = `require 'coverage'; Coverage.start
module SimpleCov
  def self.at_exit(&block) = block ? @report = block : @report
end
SimpleCov.at_exit { File.write(ENV['SHARED'] + '/log', "reported\\n", mode: 'a') }
at_exit { SimpleCov.at_exit.call }`;
  const run = await runUnasked({ 'spec/a_spec.rb': `${simpleCov}\ndescribe('a') { it('b') {} }` }, 'rspec');
  expect(run.log, run.printed).toEqual(['reported']);
});
