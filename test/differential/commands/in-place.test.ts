import { describe, expect, test } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { PYTHON } from '../../support/needs/tools-folder.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { manifest } from '../cargo/crates.ts';
import { IMPORT } from '../playwright/playwright-suites.ts';
import { runScript, runUnasked } from './run-script.ts';

const PYTEST = `${PYTHON} -m pytest`;

describe('pytest in a script', needs('pytestPlugins'), () => {
  const leaking = (name: string): string =>
    `def test_${name}(tmp_path):\n    (tmp_path / "log").write_text("${name}")\n`;
  const files = { 'test_a.py': leaking('a'), 'test_b.py': leaking('b') };

  test.each([
    ['in its place', '', runUnasked],
    ['in its place, with xdist', '-n 2', runUnasked],
    ['divided', '', runScript],
  ])('leaves its --basetemp for later steps: %s', async (_how, flags, start) => {
    const script = `${PYTEST} --basetemp=out ${flags} && find out -name log -exec grep . {} \\; | sort >>"$SHARED/log"`;
    const run = await start({ ...files, run: script }, 'sh run');
    expect(run.log, run.printed).toEqual(['a', 'b']);
  });

  test('stops at the first failure with -x', async () => {
    const later = 'import os\ndef test_b():\n    open(os.environ["SHARED"] + "/log", "a").write("ran\\n")\n';
    const guarded = { 'test_a.py': 'def test_guard():\n    assert False\n', 'test_b.py': later };
    const run = await runUnasked({ ...guarded, run: `true && ${PYTEST} -x -p no:randomly` }, 'sh run');
    expect(run.code).toBe(1);
    expect(run.log).toEqual([]);
  });

  describe.each(['pytest -x -p no:randomly', 'unittest --failfast', 'django test --failfast --settings settings'])(
    'or %s',
    (command) => {
      test.each([
        ['fails', 'False', 1, ['attempt', 'attempt', 'attempt', 'upload']],
        ['is flaky', 'len(open(log).readlines()) > 1', 0, ['attempt', 'attempt', 'later', 'upload']],
      ])('is retried without the other steps if a test %s', async (_how, check, code, log) => {
        const noting = (word: string, condition: string): string => `import os, unittest
log = os.environ["SHARED"] + "/log"
class Case(unittest.TestCase):
    def test(self):
        with open(log, "a") as file: file.write("${word}\\n")
        assert ${condition}
`;
        const tests = { 'test_a.py': noting('attempt', check), 'test_b.py': noting('later', 'True') };
        const script = `${PYTHON} -m ${command}; code=$?; echo upload >>"$SHARED/log"; exit $code`;
        const run = await runUnasked({ ...tests, 'settings.py': 'SECRET_KEY = "x"', run: script }, 'sh run');
        expect(run, run.printed).toMatchObject({ code, log });
      });
    },
  );

  test('repeats no step if the script fails after tests with -x', async () => {
    const run = await runUnasked({ ...files, run: `${PYTEST} -x && echo publish >>"$SHARED/log" && false` }, 'sh run');
    expect(run, run.printed).toMatchObject({ code: 1, log: ['publish'] });
  });

  test('repeats no step if the script fails after tests outside of the project', async () => {
    const script = `own=$PWD && cd "$SHARED" && ${PYTEST} "$own" && echo publish >>log && false`;
    const run = await runUnasked({ ...files, run: script }, 'sh run');
    expect(run, run.printed).toMatchObject({ code: 1, log: ['publish'] });
  });

  test('gets the default that its script gives PYTHONPATH', async () => {
    const project = { 'src/shop.py': '', 'test_a.py': 'import shop\ndef test_a(): pass\n' };
    const run = await runUnasked({ ...project, run: `export PYTHONPATH="\${PYTHONPATH:-src}"\n${PYTEST}` }, 'sh run');
    expect(run.code, run.printed).toBe(0);
  });

  test('does not pass a retry that finds the golden file of its first attempt beside a server', async () => {
    const golden =
      'import os\ndef test_a():\n    if not os.path.exists("golden"):\n        open("golden", "w")\n        assert False\n';
    const script = `sleep 600 & trap "kill $!" EXIT\n${PYTEST} && echo publish >>"$SHARED/log"`;
    const run = await runUnasked({ 'test_a.py': golden, run: script }, 'sh run');
    expect(run, run.printed).toMatchObject({ code: 1, log: [] });
  });

  test('keeps the order that a plugin has chosen', async () => {
    const logging = (name: string): string =>
      `def test_${name}():\n    open(environ["SHARED"] + "/log", "a").write("${name}\\n")\n`;
    const ordered = {
      'conftest.py': 'def pytest_collection_modifyitems(items):\n    items.sort(key=lambda item: item.name)\n',
      'test_a.py': `from os import environ\n${logging('1')}${logging('3')}`,
      'test_b.py': `from os import environ\n${logging('2')}`,
    };
    const run = await runUnasked({ ...ordered, run: `true && ${PYTEST} -p no:randomly` }, 'sh run');
    expect(run.log, run.printed).toEqual(['1', '2', '3']);
  });

  test.each([
    ['restores the project before a retry', ':', ['attempt']],
    ['restores nothing beside a server', 'sleep 600 & trap "kill $!" EXIT', ['attempt', 'attempt']],
    ['restores nothing while the script writes a file', 'exec 9>>server.log', ['attempt', 'attempt']],
  ])('%s', async (_, start, log) => {
    const flaky = `import os
def test_a():
    open("server.log", "a").write("attempt\\n")
    if not os.path.exists(os.environ["SHARED"] + "/failed"):
        os.mkdir(os.environ["SHARED"] + "/failed")
        assert False
`;
    const script = `${start}\n${PYTEST} && cat server.log >>"$SHARED/log"`;
    const run = await runUnasked({ 'test_a.py': flaky, run: script }, 'sh run');
    expect(run, run.printed).toMatchObject({ code: 0, log });
  });

  test('keeps what the caller of the tests has built meanwhile', async () => {
    const files = {
      'test_a.py': `import os, time
def test_a():
    shared = os.environ["SHARED"]
    if not os.path.exists(shared + "/began"):
        os.mkdir(shared + "/began")
        while not os.path.exists("bundle"):
            time.sleep(0.05)
        assert False
`,
      'tasks.py': `import os, subprocess, time
tests = subprocess.Popen(${JSON.stringify(PYTEST)}, shell=True)
while not os.path.exists(os.environ["SHARED"] + "/began"):
    time.sleep(0.05)
open("bundle", "w").write("built\\n")
exit(tests.wait())
`,
      run: 'python3 tasks.py && cat bundle >>"$SHARED/log"',
    };
    const run = await runUnasked(files, 'sh run');
    expect(run, run.printed).toMatchObject({ code: 0, log: ['built'] });
  });

  test.each([`${PYTEST} -s <answers`, `cat answers | ${PYTEST} -s`])('gets its input: %s', async (script) => {
    const asking = { 'test_a.py': 'def test_a():\n    assert input() == "yes"\n', answers: 'yes\n' };
    const run = await runUnasked({ ...asking, run: script }, 'sh run');
    expect(run.cases, run.printed).toEqual(['test_a#test_a passed']);
  });
});

describe('the steps around pytest', needs('pytestPlugins'), () => {
  const PUBLISH = 'echo publish >>"$SHARED/log"';
  const FAILING = { 'test_a.py': 'def test_pay():\n    assert False\n' };
  const PASSING = { 'test_a.py': 'def test_pay():\n    pass\n' };

  test('find the log of its tests after it has reported coverage', async () => {
    const files = {
      'pytest.ini': '[pytest]\nlog_file = pytest.log\nlog_file_format = %(message)s\n',
      'conftest.py':
        'import os\ndef pytest_sessionstart():\n    open(os.environ["SHARED"] + "/log", "a").write("session\\n")\n',
      'test_a.py': 'import logging\ndef test_a():\n    logging.error("logged")\n',
      run: `${PYTEST} --cov=. --cov-report=xml && test -s coverage.xml && cat pytest.log >>"$SHARED/log"`,
    };
    const run = await runUnasked(files, 'sh run');
    expect(run, run.printed).toMatchObject({ code: 0, log: ['session', 'logged'] });
  });

  test.each([
    ['TERM', `${PYTEST}; ${PUBLISH}`, 0],
    ['TERM', `${PYTEST}; ${PUBLISH}; false`, 1],
    ['TERM', `${PYTEST} | cat; ${PUBLISH}; false`, 1],
    ['KILL', `${PYTEST}; ${PUBLISH}; false`, 1],
  ])('may send %s to their process group: %s', async (signal, script, code) => {
    const run = await runUnasked(
      { ...PASSING, run: `trap 'trap "" TERM; kill -${signal} 0' EXIT\n${script}` },
      'sh run',
    );
    expect(run, run.printed).toMatchObject({ code, log: ['publish'] });
  });

  test('run once if it has no tests', async () => {
    const run = await runUnasked({ ...PASSING, run: `${PYTEST} -k none; ${PUBLISH}; false` }, 'sh run');
    expect(run.log, run.printed).toEqual(['publish']);
    expect(run.code).not.toBe(0);
  });

  test('get the exit code of a crash', async () => {
    const crashing = { 'test_0.py': 'import os\ndef test_crash():\n    os.kill(os.getpid(), 11)\n' };
    const run = await runUnasked({ ...FAILING, ...crashing, run: `${PYTEST}; echo $? >>"$SHARED/log"` }, 'sh run');
    expect(run.log, run.printed).toEqual(['139']);
  });

  test.each([
    [['--exclude', 'slow'], 1],
    [['--quarantine'], 1],
    [['--exclude', '^\\[.*not slow'], 0],
  ])('are not hidden by a pattern that matches its arguments: %j', async (flags, code) => {
    const script = `${PYTEST} test_b.py && ${PYTEST} -m 'not slow' test_a.py`;
    const files = { ...FAILING, 'test_b.py': PASSING['test_a.py'], run: script };
    const quarantine = `${(await projectFolder({ list: '*slow*\n' })).path}/list`;
    const run = await runUnasked(files, 'sh run', flags.length === 1 ? [...flags, quarantine] : flags);
    expect(run.code, run.printed).toBe(code);
  });

  test('do not follow a retry that has found a changed source', async () => {
    const rewriting =
      'def test_a():\n    old = open("golden").read()\n    open("golden", "w").write("new")\n    assert old == "new"\n';
    const script = `sleep 600 & trap "kill $!" EXIT\n${PYTEST} && ${PUBLISH}`;
    const run = await runUnasked({ 'test_a.py': rewriting, golden: 'old', run: script }, 'sh run');
    expect(run, run.printed).toMatchObject({
      code: 1,
      log: [],
      printed: expect.stringContaining('golden has changed'),
    });
  });
});

describe('Cargo in its place', { ...needs('cargo', 'nextest'), timeout: 120_000 }, () => {
  const files = {
    'Cargo.toml': manifest('app'),
    'src/main.rs': 'fn main() { println!("built") }',
    'tests/a.rs':
      '#[test] fn a() { std::fs::write(concat!(env!("CARGO_TARGET_TMPDIR"), "/left"), "left\\n").unwrap() }',
  };

  test.each([
    ['cargo test', 'target'],
    ['cargo test --target-dir out', 'out'],
    ['cargo nextest run', 'target'],
  ])('builds where later steps look: %s', async (command, folder) => {
    const script = `${command} && { ${folder}/debug/app && cat ${folder}/tmp/left; } >>"$SHARED/log"`;
    const run = await runUnasked({ ...files, run: script }, 'sh run');
    expect(run.log, run.printed).toEqual(['built', 'left']);
  });

  test.each([
    ['true', 'saved'],
    ['cargo build', 'project'],
    ['cargo build && cd src', 'project'],
  ])('as the last step after `%s`, builds in the %s folder', async (earlier, folder) => {
    const telling = `#[test] fn a() {
  let folder = if env!("CARGO_TARGET_TMPDIR").starts_with(env!("CARGO_MANIFEST_DIR")) { "project" } else { "saved" };
  std::fs::write(std::env::var("SHARED").unwrap() + "/log", format!("{folder}\\n")).unwrap()
}`;
    const run = await runUnasked({ ...files, 'tests/a.rs': telling, run: `${earlier} && cargo test` }, 'sh run');
    expect(run.log, run.printed).toEqual([folder]);
  });
});

describe('Playwright in a script', needs('playwright'), () => {
  const leaving = `${IMPORT}
test('a', ({}, info) => process.getBuiltinModule('fs').writeFileSync(info.outputPath('left'), 'left\\n'));`;

  test.each([
    ['in its place', '', 'test-results', runUnasked],
    ['in its place, with --output', '--output=out', 'out', runUnasked],
    ['divided', '', 'test-results', runScript],
  ])('leaves its output where later steps look: %s', async (_how, flags, folder, start) => {
    const script = `playwright test ${flags} && cat ${folder}/*/left >>"$SHARED/log"`;
    const run = await start({ 'a.spec.js': leaving, run: script }, 'sh run');
    expect(run.log, run.printed).toEqual(['left']);
  });
});

describe('a script whose framework runs whole and prints no cases', needs('go'), () => {
  const runWith = (body: string) => {
    const files = {
      'go.mod': 'module a\ngo 1.22\n',
      'a_test.go': `package a\nimport "testing"\nfunc TestA(t *testing.T) { ${body} }\n`,
      run: 'set -eo pipefail\necho begin >>"$SHARED/log"\ngo test >log\nfalse',
    };
    return runUnasked(files, 'bash run');
  };

  const runFlaky = (lastStep: string) => {
    const flaky = 'if os.Mkdir(os.Getenv("SHARED")+"/failed", 0o700) == nil { t.Fail() }';
    const files = {
      'go.mod': 'module a\ngo 1.22\n',
      'a_test.go': `package a\nimport ("os"; "testing")\nfunc TestA(t *testing.T) { ${flaky} }\n`,
      run: `set -eo pipefail\ngo test | cat\necho publish >>"$SHARED/log"\n${lastStep}`,
    };
    return runUnasked(files, 'bash run');
  };

  test('passes if its retry does', async () => {
    const run = await runFlaky('true');
    expect(run, run.printed).toMatchObject({ code: 0, log: ['publish'], cases: ['a#TestA flaky'] });
  });

  test('is not retried again once its tests have passed', async () => {
    const run = await runFlaky('exit 3');
    expect(run, run.printed).toMatchObject({ code: 1, log: ['publish'] });
  });

  test('is retried only if a test has failed', async () => {
    const afterTests = await runWith('');
    expect(afterTests).toMatchObject({ code: 1, log: ['begin'] });
    expect(afterTests.report.cases.map(({ verdict }) => verdict)).toEqual(['failed']);
    const inTests = await runWith('t.Fail()');
    expect(inTests).toMatchObject({ code: 1, log: ['begin', 'begin', 'begin'] });
    expect(inTests.report.cases.map(({ verdict }) => verdict)).toEqual(['failed']);
  });

  test('can stop a framework that it has started in the background', async () => {
    const files = {
      'bin/go': '#!/bin/sh\necho $$ >pid\nexec sleep 600\n',
      run: [
        'chmod +x bin/go',
        'PATH=${PATH%%:*}:$PWD/bin:$PATH',
        'go test >log &',
        'until [ -s pid ]; do sleep 0.1; done',
        '[ "$(cat pid)" = $! ] && kill $!',
      ].join('\n'),
    };
    const run = await runUnasked(files, 'sh run');
    expect(run.code, run.printed).toBe(0);
  });
});
