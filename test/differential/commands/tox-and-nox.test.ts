import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { suiteOf } from '../../layers/test-runs/run/frameworks/suite-of.ts';
import { needs } from '../../support/needs/needs.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { compareWithFramework } from '../compare-with-framework.ts';
import { matches } from './printed-cases.ts';
import { runUnasked } from './run-script.ts';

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
    flags: [...suite.flags, '--workers', '2', '--batch-size', '1'],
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

test('the output of another nox neither excuses nor fails a session', needs('nox'), async () => {
  const noxfile = `import nox, os
@nox.session(python=False)
def flaky(session): os.path.exists(os.environ['SHARED'] + '/tried') or session.error(os.mkdir(os.environ['SHARED'] + '/tried'))
@nox.session(python=False)
def tests(session):
    for line in ('Session tests was successful.', 'Running session flaky', 'Session flaky was successful.'): session.log(line)
    session.error('broken')
@nox.session(python=False)
def inner(session):
    for line in ('Running session tests', 'Session tests was successful.', 'Running session inner', 'Running session inner', 'Session inner failed.'): session.log(line)`;
  const run = await runUnasked({ 'noxfile.py': noxfile }, 'nox');
  expect(run.cases, run.printed).toEqual(['flaky#flaky flaky', 'inner#inner passed', 'tests#tests failed']);
});

test('a session that ends nox fails, although another nox in it has passed', needs('nox'), async () => {
  const noxfile = `import nox, sys
@nox.session(python=False)
def known(session): session.error('broken')
@nox.session(python=False)
def tests(session):
    session.log('Session tests was successful.')
    sys.exit(3)`;
  const { summary } = await (await suiteOf({ 'noxfile.py': noxfile }, ['nox'])).run();
  expect(summary).toEqual([expect.stringMatching(/^failed known/), expect.stringMatching(/^failed tests/)]);
});

describe.for(['tox', 'nox'] as const)('the environments of %s', (tool) => {
  const filesOf = (first: string, second: string, stopsEarly: boolean) => ({
    'tox.ini': `[tox]
env_list = first, second
no_package = true
[testenv]
set_env = VIRTUALENV_NO_SEED = 1
allowlist_externals = sh
fail_fast = ${stopsEarly}
commands =
  first: sh -c "${first}"
  second: sh -c "${second}"
`,
    'noxfile.py': `import nox
nox.options.stop_on_first_error = ${stopsEarly ? 'True' : 'False'}
@nox.session(python=False)
def first(session): session.run("sh", "-c", "${first}")
@nox.session(python=False)
def second(session): session.run("sh", "-c", "${second}")
`,
  });
  const runSteps = async (...steps: Parameters<typeof filesOf>) => (await suiteOf(filesOf(...steps), [tool])).run();

  test('see what earlier ones have written, also in a retry', needs(tool), async () => {
    const { exitCode, summary } = await runSteps('touch generated', 'test ! -e generated', false);
    expect(exitCode).toBe(1);
    expect(summary).toEqual(['passed first#first', 'failed second#second']);
  });

  test('run once if they follow one that is retried', needs(tool), async () => {
    const { path } = await projectFolder({});
    const run = await runUnasked(filesOf(`test -e ${path}/log`, `echo published >>${path}/log`, false), tool);
    expect(run.cases, run.printed).toEqual(['first#first flaky', 'second#second passed']);
    expect(readFileSync(`${path}/log`, 'utf8')).toBe('published\n');
  });

  test('do not run after a failure if the tool is set to stop', needs(tool), async () => {
    const { path } = await projectFolder({});
    const { exitCode } = await runSteps('false', `touch ${path}/published`, true);
    expect(exitCode).toBe(1);
    expect(existsSync(`${path}/published`)).toBe(false);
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
