import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { readTextOrEmpty } from '../../../node/platform/fs/files.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { needs } from '../../support/needs/needs.ts';
import { PYTHON } from '../../support/needs/tools-folder.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { IMPORT } from '../playwright/playwright-suites.ts';
import { nodeTests } from './printed-cases.ts';
import { meeting, runScript, runUnasked } from './run-script.ts';

type Files = Readonly<Record<string, string>>;

const LOG = '"$SHARED/log"';
const PYTEST = `${PYTHON} -m pytest -q -p no:randomly`;
const noteInPython = (text: string): string => `print(${text}, file=open(os.environ['SHARED'] + '/log', 'a'))`;
const NOTE = `process.getBuiltinModule('fs').appendFileSync(process.env.SHARED + '/log', 'ran\\n')`;

/** Expects the verdict and the log that the script has alone. Returns the run. */
async function expectAsAlone(given: Files, script: string, flags: readonly string[] = ['--retries', '0']) {
  const files = { ...given, run: `${script}\ncode=$?; echo "ended with $code" >>${LOG}; exit $code` };
  const [{ path }, shared] = await Promise.all([projectFolder(files), projectFolder({ log: '' })]);
  const alone = spawnSync('sh', ['run'], { cwd: path, env: { ...process.env, SHARED: shared.path }, encoding: 'utf8' });
  const log = readFileSync(join(shared.path, 'log'), 'utf8').split('\n').slice(0, -1);
  const run = await runUnasked(files, 'sh run', flags);
  expect({ hasPassed: run.code === 0, log: run.log }, `${alone.stdout}${alone.stderr}\n${run.printed}`).toEqual({
    hasPassed: alone.status === 0,
    log,
  });
  return run;
}

describe('pytest starts once', needs('pytest'), () => {
  const files = {
    'm.py': 'def f(x):\n    if x:\n        return 1\n    return 2\n',
    'test_a.py': 'import m\ndef test_a(): assert m.f(1)\n',
    'conftest.py': `import os
def pytest_configure(): ${noteInPython("'configured'")}
def pytest_sessionfinish(exitstatus): ${noteInPython('int(exitstatus)')}`,
  };

  test('and its hooks see its failure', async () => {
    await expectAsAlone({ ...files, 'test_b.py': 'def test_b(): assert 0' }, PYTEST);
  });

  test.each([
    [`${PYTEST} --cov=m --cov-report=xml && grep -c 'hits="1"' coverage.xml >>${LOG}`, true],
    [`${PYTEST} --cov=m --cov-fail-under=100`, true],
    [`${PYTHON} -m coverage run -m pytest && ${PYTHON} -m coverage report m.py >>${LOG}`, true],
    [`${PYTHON} -m coverage run -p -m pytest && ${PYTHON} -m coverage combine -q`, false],
  ])('with coverage: %s', async (script, hasReport) => {
    const { path } = await expectAsAlone(files, script);
    if (hasReport) expect(existsSync(join(path, '.quorate-test/lcov.info'))).toBe(true);
  });
});

describe('pytest', needs('pytest'), () => {
  test('passes if a hook says so', async () => {
    const files = {
      'test_a.py': 'def test_a(): assert 0',
      'conftest.py': 'def pytest_sessionfinish(session): session.exitstatus = 0',
    };
    await expectAsAlone(files, PYTEST);
  });

  test('gives the processes of its tests their own hash seeds', async () => {
    const files = {
      'test_a.py': `import subprocess, sys
def hashed(): return subprocess.check_output([sys.executable, '-c', 'print(hash("a"))'])
def test_a(): assert hashed() == hashed()`,
    };
    await expectAsAlone(files, PYTEST);
    await expectAsAlone(files, `PYTHONHASHSEED=7 ${PYTEST}`);
  });

  test.each(['ctypes.string_at(0)', "pytest.exit('production')"])('runs no test after %s', async (ending) => {
    const files = {
      'test_a.py': `import ctypes, pytest\ndef test_a(): ${ending}`,
      'test_b.py': `import os\ndef test_b(): ${noteInPython("'b'")}`,
    };
    await expectAsAlone(files, `${PYTEST} --junitxml=r.xml; grep -c test_b r.xml`, []);
  });

  test('does not pass because of what its failed listing has written', async () => {
    const files = {
      generated: 'old',
      'conftest.py': `old = open('generated').read()\nopen('generated', 'w').write('new')\nassert old == 'new'`,
      'test_a.py': 'def test_a(): pass',
    };
    await expectAsAlone(files, PYTEST);
  });

  test.each([
    `def pytest_sessionfinish(session):\n    if 'PYTEST_XDIST_WORKER' not in os.environ: session.exitstatus = 1`,
    `def pytest_testnodedown(): ${noteInPython("'down'")}`,
  ])('has a controller of xdist for a hook (%#)', async (hook) => {
    await expectAsAlone({ 'conftest.py': `import os\n${hook}`, 'test_a.py': 'def test_a(): pass' }, `${PYTEST} -n 2`);
  });

  test.each([
    ['its processes collect different tests', `@pytest.mark.parametrize('x', [os.getpid()])\ndef test_a(x): pass`],
    ['a test ends its process', `def test_a(): os.abort()\ndef test_b(): ${noteInPython("'b'")}`],
  ])('fails with xdist if %s', async (_, tests) => {
    const run = await expectAsAlone({ 'test_a.py': `import os, pytest\n${tests}` }, `${PYTEST} -n 2`);
    expect(run.code).toBe(1);
  });

  test('retries a session of xdist without its script, and reports its cases and coverage', async () => {
    const tests = `import m, os\ndef test_a(): assert m.f(1)\ndef test_b():
    marker = os.environ['SHARED'] + '/tried'
    assert os.path.exists(marker) or open(marker, 'w').close()`;
    const script = `echo before >>${LOG}; ${PYTEST} -n 2 --cov=m && echo after >>${LOG}`;
    const run = await runUnasked(
      { 'm.py': 'def f(x):\n    if x:\n        return 1\n    return 2\n', 'test_a.py': tests, run: script },
      'sh run',
    );
    expect(run.cases, run.printed).toEqual(['test_a#test_a passed', 'test_a#test_b flaky']);
    expect(run.log).toEqual(['before', 'after']);
    expect(run.printed).toMatch(/coverage.*75/);
  });

  test('passes if a test ends the session with exit code 0', async () => {
    const tests = `import pytest\ndef test_a(): pytest.exit('enough', returncode=0)\ndef test_b(): pass`;
    const run = await expectAsAlone({ 'test_a.py': tests }, PYTEST);
    expect(run.cases).toEqual([]);
  });

  test('leaves its temporary files', async () => {
    const files = { 'test_a.py': `def test_a(tmp_path): (tmp_path / 'log').write_text('password')` };
    await expectAsAlone(files, `export TMPDIR=$SHARED/tmp; mkdir $TMPDIR; ${PYTEST} && ! grep -rq password $TMPDIR`);
  });

  test('runs whole if a program of a package reads its output', async () => {
    const files = {
      'package.json': JSON.stringify({ scripts: { test: 'node ci.cjs' } }),
      'test_a.py': 'def test_a(): pass',
      'ci.cjs': `const env = Object.fromEntries(Object.entries(process.env).filter(([key]) => !key.startsWith('npm_')));
process.exit(Number(require('node:child_process').execSync('${PYTEST}', { env }).includes('1 passed')));`,
    };
    await expectAsAlone(files, 'npm test');
  });

  test('runs beside another start', async () => {
    const meets = (own: string, other: string): string => `import os, time
def test_a():
    open(os.environ['SHARED'] + '/${own}', 'w')
    while not os.path.exists(os.environ['SHARED'] + '/${other}'): time.sleep(0.05)`;
    const files = { 'test_a.py': meets('a', 'b'), 'test_b.py': meets('b', 'a') };
    await expectAsAlone(files, `${PYTEST} test_a.py & ${PYTEST} test_b.py && wait $!`);
  });

  test('keeps its order in a retry', async () => {
    const files = {
      'test_a.py': 'state = []\ndef test_a(): state.append(1)\ndef test_b(): assert not state',
    };
    await expectAsAlone(files, `${PYTEST} --failed-first`, []);
    const beside = `sleep 600 & ${PYTEST} --failed-first; passed=$?; kill $!; [ $passed = 0 ]`;
    await expectAsAlone(files, beside, []);
  });
});

test.for(['jest -i', 'vitest run --globals --no-file-parallelism'])(
  '%s keeps its order in a retry',
  needs('jest'),
  async (command) => {
    const fs = `process.getBuiltinModule('fs')`;
    const files = {
      'package.json': '{}',
      // vitest has its cache here, which a retry does not restore.
      'node_modules/a': '',
      'a.test.js': `it('a', () => expect(${fs}.existsSync('state')).toBe(false));`,
      'b.test.js': `it('b', () => ${fs}.writeFileSync('state', '')); // ${'The larger file runs first. '.repeat(9)}`,
    };
    await expectAsAlone(files, command, []);
  },
);

test('a framework keeps the PATH of its script', async () => {
  const files = {
    'a.test.js': `require('node:child_process').execSync('tool');`,
    'dist/tool': 'exit 1',
    'node_modules/.bin/tool': 'exit 0',
  };
  await expectAsAlone(files, 'chmod +x dist/tool node_modules/.bin/tool; PATH=$PWD/dist:$PATH node --test');
});

test.each([
  '[ -n "$NODE_OPTIONS" ] || export NODE_OPTIONS=--throw-deprecation',
  'if [ -z "${NODE_OPTIONS}" ]; then export NODE_OPTIONS=--throw-deprecation; fi',
])('a default applies: %s', async (line) => {
  await expectAsAlone({ 'a.test.js': `process.emitWarning('old', 'DeprecationWarning');` }, `${line}\nnode --test`);
});

test('a default applies in a script that another one calls', async () => {
  const files = {
    'a.test.js': `process.emitWarning('old', 'DeprecationWarning');`,
    'inner.sh': 'true && . ./settings\nnode --test',
    settings: 'export NODE_OPTIONS=${NODE_OPTIONS:---throw-deprecation}',
  };
  await expectAsAlone(files, 'sh inner.sh');
});

test.for([
  ['', '-s build check'],
  ['nox.options.sessions = ["build", "check"]', ''],
  ['nox.options.sessions = "build check".split()', ''],
] as const)('nox keeps the requested order: %s%s', needs('nox'), async ([setting, flags]) => {
  const session = (name: string): string => `@nox.session(python=False)\ndef ${name}(_): ${noteInPython(`'${name}'`)}`;
  const noxfile = ['import nox, os', setting, session('check'), session('build')].join('\n');
  await expectAsAlone({ 'noxfile.py': noxfile }, `nox ${flags}`);
});

test('nox stops after a failure if an imported module says so', needs('nox'), async () => {
  const files = {
    'noxfile.py': 'import sys; sys.path.insert(0, ".")\nfrom ci import sessions',
    'ci/options.py': 'import nox\nnox.options.stop_on_first_error = True',
    'ci/sessions.py': `import nox, os
from . import options
@nox.session(python=False)
def check(session): session.error("broken")
@nox.session(python=False)
def release(_): ${noteInPython(`'released'`)}`,
  };
  await expectAsAlone(files, 'nox');
});

test('mocha passes if its last hook ends the process', needs('mocha'), async () => {
  await expectAsAlone(
    { 'package.json': '{}', 'test/a.js': `it('a', () => {});\nafter(() => process.exit(0));` },
    'mocha',
  );
});

describe('a framework stops after a failure', () => {
  const tests = (first = ''): Files => ({
    'package.json': '{}',
    'test/a.test.js': `${first}\nit('a', () => { throw new Error(); });\nit('b', () => { ${NOTE}; });`,
  });

  test('mocha', needs('mocha'), async () => {
    await expectAsAlone(tests(), 'mocha --bail');
  });

  test('vitest', async () => {
    await expectAsAlone(tests(), 'vitest run --globals --bail 1');
  });

  test('Playwright', needs('playwright'), async () => {
    const files = {
      'a.spec.js': `${IMPORT}\ntest('a', () => { throw new Error(); });\ntest('b', () => { ${NOTE}; });`,
    };
    const config = `module.exports = { reporter: [['junit', { outputFile: 'r.xml' }]] };`;
    const script = `playwright test -x; grep -c '<failure' r.xml >>${LOG}`;
    await expectAsAlone({ ...files, 'playwright.config.js': config }, script);
  });

  test('Playwright, whose test then passes in a retry', needs('playwright'), async () => {
    const failsOnce = `if (process.getBuiltinModule('fs').mkdirSync(process.env.SHARED + '/tried', { recursive: true })) throw new Error();`;
    const files = {
      'a.spec.js': `${IMPORT}\ntest('a', () => { ${failsOnce} });\ntest('b', () => {});`,
      run: `playwright test -x && echo deployed >>${LOG}`,
    };
    const run = await runUnasked(files, 'sh run');
    expect(run, run.printed).toMatchObject({ code: 0, log: ['deployed'] });
  });
});

describe('jest', needs('jest'), () => {
  const settings = {
    passWithNoTests: true,
    collectCoverageFrom: ['u.js'],
    coverageThreshold: { global: { lines: 99 } },
  };
  const files = { 'package.json': JSON.stringify({ jest: settings }), 'u.js': 'exports.f = () => 1;' };
  const passing = { ...files, 'a.test.js': `it('a', () => {});`, 'b.test.js': `it('b', () => {});` };

  test('returns its snapshots if it runs whole after another framework', async () => {
    const updating = {
      'package.json': JSON.stringify({ scripts: { test: 'node --test unit.js && jest -u | cat' } }),
      'unit.js': nodeTests({ a: 'true' }),
      'a.test.js': `it('a', () => expect(1).toMatchSnapshot());`,
    };
    const { path, printed } = await runUnasked(updating, 'npm test');
    expect(existsSync(join(path, '__snapshots__/a.test.js.snap')), printed).toBe(true);
  });

  test('writes a missed threshold into its own report', async () => {
    await expectAsAlone(
      passing,
      `jest --coverage --json --outputFile=r.json; grep -o '"success":[a-z]*' r.json >>${LOG}`,
    );
  });

  test.each([[[]], [['--workers', '2']]])('finds its earlier failures with %j', async (flags) => {
    const failing = { ...passing, 'b.test.js': `it('b', () => { throw new Error(); });` };
    await expectAsAlone(failing, 'jest || jest --onlyFailures', ['--retries', '0', ...flags]);
  });

  test('does not pass if a function adds the flag that repeats its failures', async () => {
    const failing = { ...passing, 'b.test.js': `it('b', () => { throw new Error(); });` };
    const scriptWith = (flag: string) =>
      `unit() { jest --passWithNoTests "$@"; }\n{ unit || unit ${flag}; } && echo deployed >>${LOG}`;
    const flags = ['--retries', '0', '--workers', '2'];
    await expectAsAlone(failing, scriptWith('--onlyFailures'), flags);
    const { path } = await projectFolder({ ...failing, run: scriptWith('-f') });
    const shared = await projectFolder({ log: '' });
    const args = ['test', '-C', path, '--local', '--no-history', ...flags, '--', 'sh', 'run'];
    const { code, stderr } = await startHere(args, { PATH: process.env['PATH']!, SHARED: shared.path }).ended;
    expect(stderr).toContain('would not find the failures of tests that were divided');
    expect(readFileSync(join(shared.path, 'log'), 'utf8')).toBe('');
    expect(code).toBe(4);
  });
});

describe.for([
  ['jest', 'jest --coverage'],
  ['vitest', 'vitest run --globals --coverage --coverage.include=u.js --coverage.thresholds.lines=100'],
] as const)('%s at the end of a script, with flaky tests that take turns', ([tool, command]) => {
  const flaky = (name: string, run: number, body: string): string =>
    `it('${name}', async () => { expect(runs).not.toBe(${run}); ${body} });`;
  const load = tool === 'jest' ? `require('./u.js')` : `(await import('./u.js')).default`;
  const filesWith = (body: string): Files => ({
    'package.json': JSON.stringify({
      jest: { collectCoverageFrom: ['u.js'], coverageThreshold: { global: { lines: 100 } } },
    }),
    'u.js': 'module.exports = () => {\n  return 1;\n};\n',
    'a.test.js': `const fs = require('node:fs'), file = process.env.SHARED + '/runs';
fs.appendFileSync(file, 'x');
const runs = fs.readFileSync(file).length;
${flaky('a', 1, body)}\n${flaky('b', 2, '')}`,
    run: `true && ${command}`,
  });

  test.for([
    ['', 1],
    [`(${load})();`, 0],
  ] as const)('checks its coverage after `%s`', needs('jest'), async ([body, code]) => {
    const run = await runUnasked(filesWith(body), 'sh run');
    expect(run.code, run.printed).toBe(code);
  });
});

describe('an environment of tox', needs('tox'), () => {
  const files = {
    'a.test.js': nodeTests({ a: 'true' }),
    'step.sh': `echo step >>${LOG}; exit $1`,
    'tox.ini':
      '[tox]\nskipsdist = true\n[testenv:step]\npassenv = SHARED\nallowlist_externals = sh\ncommands = sh step.sh {posargs}',
  };

  test('is not retried if no test has failed in it', async () => {
    await expectAsAlone(files, 'node --test && tox -e step -- 1', []);
  });

  test('is not retried if a step fails after its tests', async () => {
    const ini = `[tox]\nskipsdist = true\n[testenv:step]\npassenv = SHARED\nallowlist_externals = sh
commands =\n  python -m unittest\n  sh step.sh 1`;
    const passing = 'import unittest\nclass A(unittest.TestCase):\n    def test_a(self): pass';
    await expectAsAlone({ ...files, 'tox.ini': ini, 'test_a.py': passing }, 'tox -e step', []);
  });

  test('passes on its exit code only if it is the only one', async () => {
    const ini = `${files['tox.ini']}\n[testenv:other]`;
    await expectAsAlone({ ...files, 'tox.ini': ini }, 'tox -e step -- 5');
    await expectAsAlone({ ...files, 'tox.ini': ini }, 'tox -e step,other -- 5');
  });

  test('is in one report with the others', async () => {
    const script = `TOX_RESULT_JSON=r.json tox -e step,other; grep -cE '"(step|other)":' r.json >>${LOG}`;
    await expectAsAlone({ ...files, 'tox.ini': `${files['tox.ini']}\n[testenv:other]` }, script);
  });

  test('runs in the order of tox', async () => {
    const ini = `[tox]\nskipsdist = true\nenvlist = check,unit,slow\n[testenv:check]\ndepends = unit
[testenv]\npassenv = SHARED\nallowlist_externals = sh\ncommands = sh note.sh {env_name}`;
    await expectAsAlone({ 'tox.ini': ini, 'note.sh': `echo $1 >>${LOG}` }, 'tox');
  });

  test('is not skipped by a filter for other tests', async () => {
    await expectAsAlone(files, 'tox -e step -- 0 && node --test', ['--filter', 'a.test']);
  });
});

test('later steps get the report of a run that has passed, if flaky tests have taken turns', async () => {
  const failingIn = (run: number): string => `require('node:fs').readFileSync(env.SHARED + '/runs').length !== ${run}`;
  const files = {
    'count.cjs': `require('node:fs').appendFileSync(process.env.SHARED + '/runs', 'x');`,
    'a.test.js': `require('./count.cjs');\n${nodeTests({ a: failingIn(1), b: failingIn(2) })}`,
    run: `node --test --test-reporter=junit --test-reporter-destination=r.xml && { grep -c '<failure' r.xml >>${LOG}; true; }`,
  };
  const run = await runUnasked(files, 'sh run');
  expect(run.log, run.printed).toEqual(['0']);
});

test("a retry does not erase what the script's daemon has written", async () => {
  const failingOnce = `const fs = require('node:fs'), isFirst = fs.mkdirSync(process.env.SHARED + '/tried', { recursive: true });
while (isFirst && !fs.existsSync('daemon.log'));
require('node:test')('a', () => require('node:assert')(!isFirst));`;
  const daemon = `(cd /; until [ -e "$SHARED/tried" ]; do sleep 0.1; done; echo error >"$OLDPWD/daemon.log") &`;
  const run = await runUnasked(
    { 'a.test.js': failingOnce, run: `${daemon}\nnode --test; cat daemon.log >>${LOG}` },
    'sh run',
  );
  expect(run.log, run.printed).toEqual(['error']);
});

test('mocha loads its files once', needs('mocha'), async () => {
  const noting = `require('node:fs').appendFileSync(process.env.SHARED + '/log', 'loaded\\n');`;
  await expectAsAlone({ 'test/a.js': `${noting} it('a', () => {});`, 'test/b.js': `it('b', () => {});` }, 'mocha');
});

test('the global setup of mocha runs before its tests', needs('mocha'), async () => {
  const files = {
    'setup.js': 'exports.mochaGlobalSetup = () => { globalThis.isReady = true; };',
    'test/a.js': `it('a', () => require('node:assert')(globalThis.isReady));`,
  };
  await expectAsAlone(files, 'mocha --require ./setup.js');
});

test('RSpec loads its files once', needs('rspec'), async () => {
  const noting = `File.write(ENV['SHARED'] + '/log', "loaded\\n", mode: 'a')`;
  const spec = `describe('a') { it('b') {} }`;
  await expectAsAlone({ 'spec/a_spec.rb': `${noting}\n${spec}`, 'spec/b_spec.rb': spec }, 'rspec');
});

test('a retry does not erase an empty file that a silent server has created', needs('python'), async () => {
  const server = `import os, socket
listener = socket.socket(socket.AF_UNIX); listener.bind(os.environ['SHARED'] + '/socket'); listener.listen()
open(os.environ['SHARED'] + '/ready', 'w').close()
while True:
    client, _ = listener.accept(); open('violation', 'w').close(); client.close()`;
  const failingOnce = `const { SHARED } = process.env, isFirst = require('node:fs').mkdirSync(SHARED + '/tried', { recursive: true });
if (isFirst) require('node:net').connect(SHARED + '/socket').on('close', () => process.exit(1)).resume();`;
  const script = `${PYTHON} server.py & until [ -e "$SHARED/ready" ]; do sleep 0.1; done
node --test; kill $!; ls violation >>${LOG}`;
  const run = await runUnasked({ 'server.py': server, 'a.test.js': failingOnce, run: script }, 'sh run');
  expect(run.log, run.printed).toEqual(['violation']);
});

test.runIf(existsSync('/usr/bin/time'))('`time -o` measures the tests', async () => {
  const files = { 'a.test.js': 'Buffer.alloc(300e6, 1);' };
  await expectAsAlone(files, '/usr/bin/time -f %M -o kb node --test; [ $(cat kb) -lt 200000 ]');
});

test.each([
  ['e2e/*', 1],
  ['*e2e*', 1],
  ['*slow*', 1],
  ['*.sh*', 1],
  ['e2e/run.sh*', 0],
  ['e2e/run.sh slow', 0],
])('a failed script is excused only by an entry that begins with its name: %s', async (known, expected) => {
  const { path } = await projectFolder({ known });
  const files = { 'e2e/run.sh': '#!/bin/sh\nexit 1' };
  const project = await projectFolder(files);
  spawnSync('chmod', ['+x', join(project.path, 'e2e/run.sh')]);
  const args = ['test', '-C', project.path, '--local', '--no-history', '--quarantine', join(path, 'known')];
  const { code } = await startHere([...args, '--', 'e2e/run.sh', 'slow'], { PATH: process.env['PATH']! }).ended;
  expect(code).toBe(expected);
});

test("an entry that matches a part of a script's name excuses none of its cases", async () => {
  const { path } = await projectFolder({ known: '*e2e*' });
  const project = await projectFolder({
    'e2e.sh': 'echo | node --test',
    'a.test.js': "require('node:test')('sum', () => { throw new Error(); });",
  });
  const args = ['test', '-C', project.path, '--local', '--no-history', '--json', '--quarantine', join(path, 'known')];
  const { stdout } = await startHere([...args, '--', 'sh', 'e2e.sh'], { PATH: process.env['PATH']! }).ended;
  expect(JSON.parse(stdout).counts).toMatchObject({ failed: 1, quarantined: 0 });
});

test('other workers do not go on after their process got SIGTERM', async () => {
  const second = `[ $QUORATE_TEST_WORKER = 1 ] && exec node --test
node --test & until [ -e "$SHARED/meeting/2" ]; do sleep 0.1; done
kill $!; : >"$SHARED/killed"; wait $!; echo published >>${LOG}`;
  const check = `await (async () => { while (!fs.existsSync(env.SHARED + '/killed')) await require('node:timers/promises').setTimeout(20); return true; })()`;
  const run = await runScript(
    { 'a.test.js': meeting('a', check), 'b.test.js': meeting('b', check), run: second },
    'sh run',
  );
  expect(run.cases, run.printed).toEqual(['a.test.js#a passed', 'b.test.js#b passed']);
  expect(run.log).toEqual([]);
});

describe('a listing whose result is not used', () => {
  test('does not look like a session of pytest that has passed', needs('pytest'), async () => {
    const files = {
      'test_a.py': 'def test_a(): assert 0',
      'conftest.py': `import os
def pytest_sessionfinish(session, exitstatus):
    if exitstatus == 0 and not hasattr(session.config, 'workerinput'): ${noteInPython("'published'")}`,
    };
    await expectAsAlone(files, `${PYTEST} -n 2`);
  });

  test('starts no session of pytest whose hooks keep it whole', needs('pytest'), async () => {
    const files = {
      'test_a.py': 'def test_a(): pass',
      'conftest.py': `import os
def pytest_sessionstart(): ${noteInPython("'up'")}
def pytest_sessionfinish(): ${noteInPython("'down'")}`,
    };
    expect((await runUnasked(files, PYTEST)).log).toEqual(['up', 'down']);
  });

  test.for([
    ['a nested conftest.py', 'deep/conftest.py', 'def pytest_sessionfinish(session): publish(session)'],
    [
      'a plugin that is registered late',
      'conftest.py',
      `class Late:
    def pytest_sessionstart(self): pass
    def pytest_sessionfinish(self, session): publish(session)
def pytest_configure(config): config.pluginmanager.register(Late())`,
    ],
  ] as const)('does not make %s publish', needs('pytest'), async ([, file, hook]) => {
    const publish = `import os\ndef publish(session):\n    if not session.testsfailed: ${noteInPython("'published'")}`;
    const files = { 'deep/test_a.py': 'def test_a(): assert 0', [file]: `${publish}\n${hook}` };
    expect(await runUnasked(files, PYTEST, ['--retries', '0'])).toMatchObject({ code: 1, log: [] });
  });

  test('does not start a manage.py without Django', needs('python'), async () => {
    await expectAsAlone({ 'manage.py': `import os\n${noteInPython("'ran'")}` }, `${PYTHON} manage.py test`);
  });

  test("does not run Cargo's tests through the user's runner", needs('cargo'), async () => {
    const files = {
      'Cargo.toml': '[package]\nname = "x"\nversion = "0.1.0"\nedition = "2021"',
      'src/lib.rs': `#[test] fn a() { std::process::Command::new("sh").args(["-c", r#"echo ran >>${LOG}"#]).status().unwrap(); }`,
    };
    const runner = `export "CARGO_TARGET_$(rustc -vV | sed -n 's/^host: //p' | tr a-z- A-Z_)_RUNNER=env"`;
    await expectAsAlone(files, `${runner}\ncargo test`);
  });
});

test('Django keeps an existing test database, as it does without input', needs('django'), async () => {
  const files = {
    'manage.py': 'from django.core.management import execute_from_command_line\nexecute_from_command_line()',
    'settings.py': `import os
DATABASES = {'default': {'ENGINE': 'django.db.backends.sqlite3', 'TEST': {'NAME': os.environ['SHARED'] + '/db'}}}`,
    'test_a.py': 'from django.test import TestCase\nclass A(TestCase):\n    def test_a(self): pass',
  };
  const tests = `DJANGO_SETTINGS_MODULE=settings ${PYTHON} manage.py test; echo $? >>${LOG}`;
  await expectAsAlone(files, `: >"$SHARED/db"; ${tests}; ls "$SHARED" >>${LOG}`);
});

test.for([PYTEST, `true && ${PYTEST}`])(
  '`%s` is retried away from a broken first worker',
  needs('pytest'),
  async (script) => {
    const files = {
      'conftest.py': "import os\nassert os.environ['QUORATE_TEST_WORKER'] != '1'",
      'test_a.py': 'def test_a(): pass\ndef test_known(): assert 0\ndef test_excluded(): assert 0',
      run: script,
    };
    const known = join((await projectFolder({ known: '*known' })).path, 'known');
    const run = await runScript(files, 'sh run', ['--quarantine', known, '--exclude', 'excluded']);
    expect(run.cases, run.printed).toEqual(['test_a#test_a passed', 'test_a#test_known quarantined']);
    expect(run.code).toBe(0);
  },
);

test('RSpec in a script is retried away from a broken first worker', needs('rspec'), async () => {
  const files = {
    'spec/a_spec.rb': `raise if ENV['QUORATE_TEST_WORKER'] == '1'\nRSpec.describe('a') { it('b') {} }`,
    run: 'rspec',
  };
  const run = await runScript(files, 'sh run');
  expect({ code: run.code, cases: run.cases }, run.printed).toEqual({ code: 0, cases: ['spec/a_spec.rb#a b passed'] });
});

test('a script with later steps is not repeated after a failed listing', needs('rspec'), async () => {
  const files = { 'spec/a_spec.rb': 'end', run: `rspec; code=$?; echo uploaded >>${LOG}; exit $code` };
  expect(await runScript(files, 'sh run')).toMatchObject({ code: 1, log: ['uploaded'] });
});

test.for(['rake spec', 'ruby bin/rspec', 'rake test'])(
  '`%s` reports its cases',
  needs('rspec', 'rails'),
  async (command) => {
    const files = {
      Rakefile: `require 'rspec/core/rake_task'\nrequire 'rake/testtask'\nRSpec::Core::RakeTask.new\nRake::TestTask.new`,
      'bin/rspec': `require 'rspec/core'
class RSpec::Core::Runner; alias former run_specs; def run_specs(groups) = former(groups); end
RSpec::Core::Runner.invoke`,
      'spec/a_spec.rb': `RSpec.describe('a') { it('b') { expect(ENV['RUBYOPT'].to_s).to eq('') }; it('c') {} }`,
      'test/test_a.rb': `require 'minitest/autorun'
class << Minitest
  alias former_run __run; def __run(*all) = former_run(*all)
  alias former_init init_plugins; def init_plugins(options) = former_init(options)
end
class A < Minitest::Test; def test_b; end; def test_c; end; end`,
    };
    const run = await expectAsAlone(files, `unset TEST; ${command} && echo deployed >>${LOG}; false`);
    expect(
      run.cases.filter((one) => one.endsWith(' passed')),
      run.printed,
    ).toHaveLength(2);
  },
);

test.for([
  'ENV.clear; require "minitest/autorun"; class A < Minitest::Test; def test_a; end; end',
  'require "minitest/autorun"; class A < Minitest::Test; def self.runnable_methods = ["a"]; def method_missing(*) = pass; end',
])('observing Minitest does not fail `%s`', needs('rails'), async (source) => {
  expect((await expectAsAlone({ Gemfile: '', 'a.rb': source }, 'ruby a.rb')).code).toBe(0);
});

test('a default that a Rakefile gives RUBYOPT applies', needs('rails'), async () => {
  const Rakefile = `ENV['RUBYOPT'] ||= '--enable-frozen-string-literal'\ntask(:default) { ruby '-e', '"a" << "b"' }`;
  expect((await expectAsAlone({ Rakefile }, 'rake')).code).toBe(1);
});

test.for([
  `${PYTHON} -X dev "$(which pytest)"`,
  `${PYTHON} -m coverage run "$(which pytest)" && ${PYTHON} -m coverage report >/dev/null`,
  `${PYTHON} "$(which pytest)" | cat`,
  'ruby -w -S rspec',
])('an interpreter can run a program that it finds in PATH: %s', needs('pytest', 'rspec'), async (command) => {
  vi.stubEnv('PATH', `${dirname(PYTHON)}:${process.env['PATH']}`);
  const files = {
    'test_a.py': 'def test_a(): pass',
    '.rspec': '',
    'spec/a_spec.rb': `RSpec.describe('a') { it('b') {} }`,
  };
  const run = await expectAsAlone(files, command).finally(() => vi.unstubAllEnvs());
  expect(run.cases, run.printed).toEqual([expect.stringMatching(/^(test_a#test_a|spec.*) passed$/)]);
});

test.for([
  `kept=$(command -v node); chmod +x own/node; PATH=$PWD/own:$PATH; "$kept" -p 1 >>${LOG}; node >>${LOG}`,
  `ln -s "$(command -v node)" link; ./link -p 1 >>${LOG}`,
])('a path from PATH keeps its program: %s', async (script) => {
  await expectAsAlone({ 'own/node': '#!/bin/sh\necho own' }, script);
});

test('a start of pytest that only prints adds no case under xdist', needs('pytest'), async () => {
  const files = { 'test_a.py': 'def test_a(): pass', run: `${PYTEST} -n 2 --markers; ${PYTEST}` };
  expect((await runUnasked(files, 'sh run', ['--max-skipped', '0'])).code).toBe(0);
});

test.each([
  [['--exclude', 'none'], 'files run on one worker because of'],
  [['--exclude', 'none', '--split', 'file'], 'with up to 2 workers'],
])('serial files with %j', async (flags, notice) => {
  const files = { 'a.test.js': nodeTests({ a: 'true' }), 'b.test.js': nodeTests({ b: 'true' }) };
  const run = await runScript(files, 'node --test --test-concurrency=1', flags);
  expect(run.printed).toContain(notice);
  expect(run.report.batches).toHaveLength(flags.includes('--split') ? 2 : 1);
});

test('--framework django divides a script that starts the command `test`', needs('django'), async () => {
  const tests = 'import unittest\nclass T(unittest.TestCase):\n    def test(self): assert __name__ == "test_a"';
  const files = {
    'runtests.py': `from django.core.management import execute_from_command_line
execute_from_command_line(['runtests', 'test', '--settings=settings'])`,
    'settings.py': '',
    'test_a.py': tests,
    'test_b.py': tests,
  };
  const run = await runScript(files, `${PYTHON} runtests.py`, ['--framework', 'django', '--retries', '0']);
  expect(run.cases, run.printed).toEqual(['test_a.T#test passed', 'test_b.T#test failed']);
  expect(run.report.batches).toHaveLength(2);
});

test.each(['--detectOpenHandles', '--runner=./runner.js', '--globalTeardown=./teardown.js'])(
  'jest %s keeps its files together',
  needs('jest'),
  async (flag) => {
    const jestRunner = `require(require('node:module').createRequire(require('node:fs').realpathSync(process.argv[1])).resolve('jest-runner'))`;
    const files = {
      'package.json': '{}',
      'teardown.js': 'module.exports = () => {};',
      'runner.js': `module.exports = class extends ${jestRunner}.default { isSerial = true; };`,
      'a.test.js': "test('a', () => {})",
      'b.test.js': "test('b', () => {})",
    };
    const run = await runScript(files, `jest ${flag}`);
    expect(run.cases, run.printed).toEqual(['a.test.js#a passed', 'b.test.js#b passed']);
    expect(run.report.batches).toHaveLength(1);
  },
);

test.for([
  ['', 'sys.exit(3)', 'True'],
  [noteInPython("'loaded'"), 'pass', 'True'],
  [`import atexit\n@atexit.register\ndef end(): ${noteInPython("'ended'")}`, 'pass', 'True'],
  ['failed = []', 'failed.append(1)', 'not failed'],
  ['class State: ok = True', 'setattr(State, "ok", False)', 'State.ok'],
  ['', 'os._exit(0)', 'True'],
  ['', "os.environ['BROKEN'] = '1'", "'BROKEN' not in os.environ"],
] as const)('the sessions of nox share their process: %s %s', needs('nox'), async ([state, check, condition]) => {
  const noxfile = `import nox, os, sys\n${state}
@nox.session(python=False)
def check(session):\n    ${check}
@nox.session(python=False)
def release(session):\n    if ${condition}: ${noteInPython("'released'")}`;
  await expectAsAlone({ 'noxfile.py': noxfile }, 'nox');
});

test('tox builds its package once', needs('tox'), async () => {
  const files = {
    'tox.ini':
      '[tox]\nenv_list = a, b\n[testenv]\npackage = external\n[testenv:.pkg_external]\npassenv = SHARED\nallowlist_externals = sh\npackage_glob = none\ncommands = sh build.sh',
    'build.sh': `echo built >>${LOG}; exit 1`,
  };
  await expectAsAlone(files, 'VIRTUALENV_NO_SEED=1 tox');
});

describe('what tests inherit from their script', () => {
  const printing = (command: string): Files => ({
    'test/a.js': `it('a', () => { require('node:child_process').execSync('${command} >>${LOG}', { shell: 'bash' }); });`,
  });

  test.for([
    ['an exported function', 'greet', `bash -c 'greet() { echo hello; }; export -f greet; mocha'`],
    [
      'SHELLOPTS beside a function',
      'printenv SHELLOPTS',
      `bash -ec 'greet() { :; }; export -f greet; export SHELLOPTS; mocha'`,
    ],
    ['an unusual variable', 'printenv DRY-RUN', 'env DRY-RUN=yes mocha'],
    ['the priority', 'nice', 'nice -n 3 mocha'],
  ] as const)('%s', needs('mocha'), async ([, command, script]) => {
    expect((await expectAsAlone(printing(command), script)).cases).toEqual(['test/a.js#a passed']);
  });

  test('divided tests get an unusual variable', async () => {
    const check = `env['app.mode'] === 'strict'`;
    const files = {
      'a.test.js': meeting('a', check),
      'b.test.js': meeting('b', check),
      run: `env app.mode=strict ${process.execPath} --test`,
    };
    expect((await runScript(files, 'sh run')).cases).toEqual(['a.test.js#a passed', 'b.test.js#b passed']);
  });
});

describe('a process that tests leave', () => {
  const leaving = `const fs = require('node:fs'), pids = process.env.SHARED + '/pids';
const child = require('node:child_process').spawn('sleep', ['600'], { stdio: 'ignore' });
child.unref();
fs.appendFileSync(pids, child.pid + '\\n');`;
  const noteRunning = `for pid in $(cat "$SHARED/pids"); do grep -qs '^State:.[RS]' /proc/$pid/status && echo $pid >>${LOG}; done; true`;

  test.runIf(process.platform === 'linux')('lives until its tests run again, or the script ends', async () => {
    const flaky = nodeTests({ a: `fs.readFileSync(pids, 'utf8').split('\\n').length > 2` });
    const run = await runUnasked({ 'a.test.js': `${leaving}\n${flaky}`, run: `node --test; ${noteRunning}` }, 'sh run');
    expect(run.cases, run.printed).toEqual(['a.test.js#a flaky']);
    expect(run.log).toHaveLength(1);
    const status = `/proc/${run.log[0]}/status`;
    await waitUntil('it has ended', () => !/^State:.[RS]/m.test(readTextOrEmpty(status)) || null);
  });
});

test('a server that tests leave can print after them', needs('mocha'), async () => {
  const server = `until [ -e go ]; do sleep 0.1; done; echo a; sleep 0.2; echo b; : >printed`;
  const files = {
    'test/a.js': `it('a', () => require('node:child_process').spawn('sh', ['-c', '${server}'], { stdio: 'inherit' }).unref());`,
  };
  await expectAsAlone(files, 'mocha && : >go && until [ -e printed ]; do sleep 0.1; done');
});

test('a listing leaves no process to a framework that then runs whole', needs('rspec'), async () => {
  const spec = `Process.detach(spawn('flock', ENV['SHARED'] + '/lock', 'sleep', '5', out: '/dev/null', err: '/dev/null')) if system('flock', '-n', ENV['SHARED'] + '/lock', 'true', exception: true)
sleep 0.05 while system('flock', '-n', ENV['SHARED'] + '/lock', 'true')
RSpec.describe('a') { it {} }`;
  await expectAsAlone({ 'spec/a_spec.rb': spec }, 'rspec --profile');
});

test('a later step is not retried if its framework has passed after a failed listing', needs('pytest'), async () => {
  const files = {
    'conftest.py':
      "import os\nassert os.path.exists(os.environ['SHARED'] + '/tried') or os.mkdir(os.environ['SHARED'] + '/tried')",
    'test_a.py': 'def test_a(): pass',
    run: `${PYTEST} && echo published >>${LOG} && false`,
  };
  expect(await runScript(files, 'sh run')).toMatchObject({ code: 1, log: ['published'] });
});

test('RSpec keeps its order across files', needs('rspec'), async () => {
  const group = (name: string): string => `RSpec.describe('${name}') { it { system('echo ${name} >>${LOG}') } }`;
  const files = {
    'spec/a_spec.rb': ['a', 'b', 'c'].map(group).join('\n'),
    'spec/b_spec.rb': ['d', 'e', 'f'].map(group).join('\n'),
  };
  const run = await expectAsAlone(files, 'rspec --order rand:3');
  expect(run.log.join('')).not.toMatch(/[abc]{3}[def]{3}|[def]{3}[abc]{3}/);
});

test('Cargo stops after a failure', needs('cargo'), async () => {
  const files = {
    'Cargo.toml': '[package]\nname = "x"\nversion = "0.1.0"\nedition = "2021"',
    'src/lib.rs': '#[test] fn a() { panic!() }',
    'tests/b.rs': `#[test] fn b() { std::process::Command::new("sh").args(["-c", r#"echo ran >>${LOG}"#]).status().unwrap(); }`,
  };
  await expectAsAlone(files, 'cargo test');
  await expectAsAlone(files, 'cargo test --no-fail-fast');
});

test.for(['', '| cat'])('a framework in a pipe is counted after `node --test %s`', needs('mocha'), async (pipe) => {
  const files = { 'unit.js': nodeTests({ a: 'true' }), 'test/b.js': `it('b', () => {});` };
  expect((await expectAsAlone(files, `node --test unit.js ${pipe} && mocha | cat`)).cases).toHaveLength(2);
});

test('unittest keeps the order of the tests that a command names', needs('python'), async () => {
  const module = (...names: string[]): string =>
    `import os, unittest\nclass T(unittest.TestCase):\n${names.map((name) => `    def test_${name}(self): ${noteInPython(name)}`).join('\n')}`;
  const files = { 'a.py': module('1', '3'), 'b.py': module('2') };
  await expectAsAlone(files, `${PYTHON} -m unittest a.T.test_1 b.T.test_2 a.T.test_3`);
});

test('a handler does not take the listing of mocha for tests that have passed', needs('mocha'), async () => {
  const files = {
    'setup.js': `process.on('exit', (code) => (process.exitCode ?? code) || ${NOTE});`,
    'test/a.js': "it('fails', () => { throw new Error(); });",
  };
  await expectAsAlone(files, 'mocha --exit -r ./setup.js');
});
