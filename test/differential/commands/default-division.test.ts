import { join } from 'node:path';
import { expect, test } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { PYTHON } from '../../support/needs/tools-folder.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { runUnasked } from './run-script.ts';

const noteInNode = (name: string): string =>
  `process.getBuiltinModule('fs').appendFileSync(process.env.SHARED + '/log', '${name}\\n')`;

const PYTHON_TESTS = Object.fromEntries(
  ['a', 'b'].map((name) => [
    `test_${name}.py`,
    `import os\ndef test(): print('${name}', file=open(os.environ['SHARED'] + '/log', 'a'))`,
  ]),
);

test.for([
  ['-n 0', [], 1],
  ['-n 1', [], 1],
  ['-n 1', ['--exclude', 'none'], 1],
  ['-n 1', ['--workers', '2'], 2],
] as const)('pytest %s with %j has %d batches', needs('pytest'), async ([args, flags, batches]) => {
  const run = await runUnasked(PYTHON_TESTS, `${PYTHON} -m pytest ${args}`, ['--batch-size', '1', ...flags]);
  expect(run.cases, run.printed).toEqual(['test_a#test passed', 'test_b#test passed']);
  expect(run.report.batches).toHaveLength(batches);
});

test.for(['PYTHONPATH=', '-u PYTHONPATH'])('`env %s pytest` runs each test once', needs('pytest'), async (option) => {
  const { log, printed } = await runUnasked(PYTHON_TESTS, `env ${option} ${PYTHON} -m pytest`);
  expect(log.toSorted(), printed).toEqual(['a', 'b']);
});

test.for([
  ['', 0],
  ["throw new Error('own');", 1],
] as const)('the quarantine of a subtest of Node excuses its parent, unless `%s`', async ([own, code]) => {
  const known = join((await projectFolder({ known: 'a.test.js#p > x' })).path, 'known');
  const tests = `require('node:test')('p', async (t) => { await t.test('x', () => { throw new Error(); }); ${own} });`;
  const run = await runUnasked({ 'a.test.js': tests }, 'node --test', ['--quarantine', known]);
  expect(run.code, run.printed).toBe(code);
});

test('a file whose tests fail in turns fails the run', async () => {
  const tests = `const test = require('node:test'), assert = require('node:assert');
${noteInNode('ran')};
const isOdd = require('node:fs').statSync(process.env.SHARED + '/log').size % 8 !== 0;
test('a', () => assert(isOdd));
test('b', () => assert(!isOdd));`;
  const run = await runUnasked({ 'a.test.js': tests }, 'node --test');
  expect(run.code, run.printed).toBe(1);
  expect(run.printed).toContain('has failed in each attempt');
});

const GO_TESTS = {
  'go.mod': 'module m',
  'm_test.go': 'package m\nimport "testing"\nfunc TestA(t *testing.T) {}\nfunc TestB(t *testing.T) {}',
};

test.for([
  [['--filter', 'TestC'], 5],
  [['--filter', 'TestC', '--allow-empty'], 0],
  [['--exclude', 'Test'], 0],
] as const)('Go with %j exits with %d', needs('go'), async ([flags, code]) => {
  const run = await runUnasked(GO_TESTS, 'go test ./...', flags);
  expect(run.code, run.printed).toBe(code);
});

test.for(['go test -p 1 -json ./...', 'make test'])(
  '`%s` counts serial tests',
  needs('go', 'make'),
  async (command) => {
    const run = await runUnasked({ ...GO_TESTS, Makefile: 'test:\n\tgo test -p 1 ./...\n' }, command);
    expect(run.cases, run.printed).toEqual(['m#TestA passed', 'm#TestB passed']);
  },
);

test('cgo sees the headers of its own project, and not those of another copy', needs('go', 'gcc'), async () => {
  const runWith = (value: number) => {
    const files = {
      'go.mod': 'module m',
      'include/n.h': `#define N ${value}`,
      'm.go': 'package m\n// #include "include/n.h"\nimport "C"\nconst N = C.N',
      'm_test.go': 'package m\nimport "testing"\nfunc TestN(t *testing.T) { if N != 1 { t.Fail() } }',
    };
    return runUnasked(files, 'go test .', ['--retries', '0']);
  };
  expect((await runWith(1)).cases).toEqual(['m#TestN passed']);
  expect((await runWith(2)).cases).toEqual(['m#TestN failed']);
});

test('the quarantine excuses the crash of a test that is named like its file', needs('pytest'), async () => {
  const known = join((await projectFolder({ known: 'test_a.py::test_a' })).path, 'known');
  const files = { 'test_a.py': 'import os\ndef test_a(): os._exit(1)' };
  const run = await runUnasked(files, `${PYTHON} -m pytest`, ['--quarantine', known, '--retries', '0']);
  expect(run.code, run.printed).toBe(0);
});

test('a failure that follows a quarantined subtest of Go is not taken for that', needs('go'), async () => {
  const known = join((await projectFolder({ known: 'm#TestA/known' })).path, 'known');
  const steps = `for _, name := range []string{"known", "real"} { if !t.Run(name, func(t *testing.T) { t.Fail() }) { return } }`;
  const files = {
    'go.mod': 'module m',
    'm_test.go': `package m\nimport "testing"\nfunc TestA(t *testing.T) { ${steps} }`,
  };
  const run = await runUnasked(files, 'go test ./...', ['--quarantine', known, '--retries', '0']);
  expect(run.cases, run.printed).toContain('m#TestA/real failed');
  expect(run.code).toBe(1);
});

test('RSpec runs the files that a quarantined failure has made it leave out', needs('rspec'), async () => {
  const known = join((await projectFolder({ known: 'spec/a_spec.rb' })).path, 'known');
  const files = {
    'spec/a_spec.rb': `RSpec.describe('a') { it('stops') { RSpec.world.wants_to_quit = true; raise } }`,
    'spec/b_spec.rb': `RSpec.describe('b') { it('fails') { raise } }`,
    run: 'true && rspec',
  };
  const run = await runUnasked(files, 'sh run', ['--quarantine', known, '--retries', '0']);
  expect(run.code, run.printed).toBe(1);
});

test('RSpec fails if a quarantined example has stopped the rest of its file', needs('rspec'), async () => {
  const known = join((await projectFolder({ known: 'spec/a_spec.rb#a stops' })).path, 'known');
  const spec = `RSpec.describe('a') { it('stops') { RSpec.world.wants_to_quit = true; raise }; it('fails') { raise } }`;
  const run = await runUnasked({ 'spec/a_spec.rb': spec }, 'rspec', ['--quarantine', known, '--retries', '0']);
  expect(run.code, run.printed).toBe(1);
});

test.for(['test/z.js', 'test/z*'])(
  'the quarantine %s does not excuse a root hook of mocha',
  needs('mocha'),
  async (entry) => {
    const known = join((await projectFolder({ known: entry })).path, 'known');
    const files = {
      'test/a.js': `it('a', () => {});\nafter(() => { throw new Error(); });`,
      'test/z.js': `it('z', () => {});`,
    };
    const run = await runUnasked(files, 'mocha', ['--quarantine', known]);
    expect(run.code, run.printed).toBe(1);
  },
);

test('a root hook of mocha that fails whenever the tests have passed is not flaky', needs('mocha'), async () => {
  const tests = `let hasPassed = false;
it('a', () => { if (require('node:fs').mkdirSync(process.env.SHARED + '/tried', { recursive: true })) throw new Error(); hasPassed = true; });
after(() => { if (hasPassed) throw new Error('leak'); });`;
  const run = await runUnasked({ 'test/a.js': tests, 'test/z.js': `it('z', () => {});` }, 'mocha');
  expect(run.code, run.printed).toBe(1);
});

test('a root hook of mocha and a test that fail in turns fail the run', needs('mocha'), async () => {
  const tests = `${noteInNode('ran')};
const isSecond = require('node:fs').statSync(process.env.SHARED + '/log').size === 12;
it('a', () => require('node:assert')(!isSecond));
after(() => require('node:assert')(isSecond));`;
  const run = await runUnasked({ 'test/a.js': tests, 'test/z.js': `it('z', () => {});` }, 'mocha', ['--workers', '1']);
  expect(run.report.cases.find(({ name }) => name === 'a')?.verdict, run.printed).toBe('flaky');
  expect(run.code).toBe(1);
});

test('a root hook of mocha can be quarantined by the name in the report', needs('mocha'), async () => {
  const known = join((await projectFolder({ known: 'test/z.js#"after all" hook*' })).path, 'known');
  const files = {
    'test/a.js': `it('a', () => {});\nafter(() => { throw new Error(); });`,
    'test/z.js': `it('z', () => {});`,
  };
  const run = await runUnasked(files, 'mocha', ['--quarantine', known]);
  expect(run.code, run.printed).toBe(0);
});
