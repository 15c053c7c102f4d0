import { describe, expect, test } from 'vitest';
import { succeeds, suiteOf } from '../node/test-runs/frameworks/suite-of.ts';
import { compareWithFramework } from './compare-with-framework.ts';
import { coveredLibrary } from './javascript-suites.ts';
import { needs } from '../support/needs/needs.ts';
import { projectFolder } from '../support/workloads/project-folder.ts';
import { startHere } from '../support/command-line/command-here.ts';

const matches = (pattern: RegExp) => (_: string, output: string) =>
  Array.from(output.matchAll(pattern), ([, name, status = '']) => `${name} ${STATUS[status] ?? 'failed'}`);
const STATUS: Readonly<Record<string, string>> = {
  passed: 'passed',
  OK: 'passed',
  success: 'passed',
  SKIP: 'skipped',
  skipped: 'skipped',
};

/** Each case prints its verdict, so the reference needs no flags that a script would have to pass on. */
const PRINTED = { read: matches(/CASE (\S+) (passed|failed)/g) };
const nodeTests = (cases: Readonly<Record<string, string>>): string =>
  Object.entries(cases)
    .map(
      ([name, check]) => `require('node:test')('${name}', () => {
  const { env } = process, ok = ${check};
  console.log('CASE ${name}', ok ? 'passed' : 'failed');
  require('node:assert')(ok);
});`,
    )
    .join('\n');
const IS_BUILT = (path: string): string => `require('node:fs').existsSync('${path}')`;
const onlyPrinted = ({ name }: { readonly name: string }): string | null => (/^\w+$/.test(name) ? name : null);

const WORKSPACE = {
  'package.json': JSON.stringify({ private: true, workspaces: ['p/*'] }),
  'pnpm-workspace.yaml': 'packages: [p/*]\nverifyDepsBeforeRun: false',
  'p/a/package.json': JSON.stringify({
    name: 'a',
    version: '1.2.3',
    scripts: { pretest: 'mkdir built', test: 'MODE="x y" node --test' },
  }),
  'p/a/a.test.js': nodeTests({
    built: IS_BUILT('built'),
    variables: `[env.MODE, env.npm_package_version, env.npm_lifecycle_event].join() === 'x y,1.2.3,test'`,
  }),
  'p/b/package.json': JSON.stringify({
    name: 'b',
    version: '1.0.0',
    scripts: { test: 'node --test-reporter=tap t.js' },
  }),
  'p/b/t.js': nodeTests({ whole: `env.npm_package_name === 'b'` }),
  'p/c/package.json': JSON.stringify({ name: 'c', version: '1.0.0', scripts: { test: 'node --test *.test.js' } }),
  'p/c/a.test.js': nodeTests({ planted: 'false', folder: `process.cwd().endsWith('/p/c')` }),
};

describe.for([
  ['npm', 'test', '--workspaces'],
  ['pnpm', '-r', '--no-bail', 'test'],
  ['yarn', 'workspaces', 'run', 'test'],
] as const)('%s', (command) => {
  describe('as the command', command[0] === 'npm' ? {} : needs(command[0]), () => {
    compareWithFramework('a workspace', {
      files: WORKSPACE,
      command,
      flags: ['--retries', '0'],
      ends: 'failed',
      reference: PRINTED,
      nameOf: onlyPrinted,
    });
  });
});

test.each([
  ['--filter', 'p/a', true],
  ['--exclude', 'p/[bc]', false],
])('with %s %s, a package that is not divided runs: %s', async (flag, pattern, runs) => {
  const { path } = await projectFolder(WORKSPACE);
  const flags = ['-C', path, '--local', '--no-history', '--workers', '1', flag, pattern];
  const env = { PATH: process.env['PATH'] ?? '' };
  const { stdout, stderr } = await startHere(['test', ...flags, '--', 'npm', 'test', '--workspaces'], env).ended;
  expect(stdout).toContain(`passed: ${runs ? 3 : 2} passed`);
  expect(stderr.includes('filters do not apply to [p/b] npm run test')).toBe(runs);
});

describe('make', needs('make'), () => {
  compareWithFramework('a check that fails after the tests', {
    files: {
      Makefile: 'export MODE := a\n.PHONY: test\ntest: built.txt\n\tnode --test\n\t./eslint\nbuilt.txt:\n\tmkdir $@\n',
      eslint: '#!/bin/sh\nexit 1',
      'a.test.js': nodeTests({ built: IS_BUILT('built.txt'), variable: `env.MODE === 'a'` }),
    },
    install: (folder) => void succeeds(`chmod +x '${folder}/eslint'`),
    command: ['make', 'test'],
    ends: 'failed',
    reference: PRINTED,
    nameOf: onlyPrinted,
  });
});

describe('JavaScript behind make', needs('make'), () => {
  compareWithFramework('a target that passes, with the name of its framework', {
    files: {
      Makefile: 'test:\n\tvitest run --globals\n',
      'a.test.js': `test('good', () => console.log('CASE good passed'))`,
    },
    command: ['make', 'test'],
    flags: ['--framework', 'vitest'],
    ends: 'passed',
    reference: PRINTED,
  });

  test('takes the exit code of make in a script as that of a failed test', async () => {
    const files = {
      Makefile: 'test:\n\tvitest run --globals\n',
      run: 'make test',
      'a.test.js': `test('planted', () => { throw new Error('no'); })`,
    };
    const { summary, error, output } = await (await suiteOf(files, ['sh', 'run'], { name: 'vitest' })).run();
    expect([summary, error], output).toEqual([['failed a.test.js#planted'], undefined]);
  });
});

describe.for(['c8', 'nyc'] as const)('%s', (tool) => {
  describe('in the script of a package', needs(tool), () => {
    const covers = (name: string, value: number) => nodeTests({ [name]: `require('./src/sign.js')(${value}) < 2` });
    const files = {
      ...coveredLibrary('module.exports ='),
      'package.json': JSON.stringify({ scripts: { test: `${tool} -r text --lines 100 node --test` } }),
      '.nycrc': '{ "check-coverage": true }',
      'a.test.js': covers('positive', 1),
      'b.test.js': covers('negative', -1),
    };
    const complete = { ...files, 'c.test.js': covers('zero', 0) };
    const suite = { command: ['npm', 'test'], flags: ['--retries', '0'], reference: PRINTED };
    compareWithFramework('a threshold that only all files reach', { ...suite, files: complete, ends: 'passed' });
    compareWithFramework('a threshold that is missed', { ...suite, files, ends: 'failed' });
    compareWithFramework('a failed test', {
      ...suite,
      files: { ...complete, 'd.test.js': nodeTests({ planted: 'false' }) },
      ends: 'failed',
    });
  });
});

describe('tox', needs('tox'), () => {
  const files = {
    'tox.ini': `[tox]
env_list = report, write, absent, planted
no_package = true
skip_missing_interpreters = true
[testenv]
set_env = VIRTUALENV_NO_SEED = 1
commands = python -c "open('data', 'w')"
[testenv:report]
depends = write
commands = python -c "open('data')"
[testenv:absent]
base_python = python2.3
[testenv:planted]
commands = python -c "exit(3)"
`,
  };
  const reference = { read: matches(/^ {2}(\w+): (OK|SKIP|FAIL)/gm) };
  const suite = { files, flags: ['--retries', '0'], ends: 'failed', reference } as const;
  compareWithFramework('environments', {
    ...suite,
    command: ['tox'],
    flags: [...suite.flags, '--batch-size', '1'],
    nameOf: ({ name }) => name,
  });
  compareWithFramework('only a skipped environment', { ...suite, command: ['tox', '-e', 'absent'] });
});

describe('nox', needs('nox'), () => {
  compareWithFramework('sessions', {
    files: {
      'noxfile.py': `import nox
@nox.session(python=False)
@nox.parametrize("code", [0, 1])
def exits(session, code): session.run("sh", "-c", f"exit {code}")
@nox.session(python=False)
def absent(session): session.skip("not here")
`,
    },
    command: ['nox'],
    flags: ['--retries', '0'],
    ends: 'failed',
    reference: { read: matches(/^nox > \* (\S+): (\w+)/gm) },
  });
});

describe.for(['tox', 'nox'] as const)('a script that runs %s', (tool) => {
  test('passes without an interpreter as the tool does, and reports the skip', needs(tool), async () => {
    const files = {
      run: `VIRTUALENV_NO_SEED=1 ${tool}`,
      'tox.ini': '[tox]\nenv_list = py, py399\nno_package = true\nskip_missing_interpreters = true',
      'noxfile.py':
        'import nox\nnox.options.download_python = "never"\n@nox.session(python="3.99")\ndef absent(session): pass',
    };
    const { exitCode, error, summary } = await (await suiteOf(files, ['sh', 'run'])).run();
    expect({ exitCode, error }).toEqual({ exitCode: 0, error: undefined });
    expect(summary).toEqual(['passed sh run#sh run', expect.stringMatching(/^skipped sh run#(py399|absent)/)]);
  });
});
