import { execSync } from 'node:child_process';
import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { MASKED_VARIABLES } from '../../../src/jobs/masked-variables.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { needs } from '../../support/needs/needs.ts';
import { PYTHON } from '../../support/needs/tools-folder.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { nodeTests } from './printed-cases.ts';
import { meeting, packageWith, runScript, runUnasked } from './run-script.ts';

const PASSING = { 'a.test.js': nodeTests({ a: 'true' }), 'b.test.js': nodeTests({ b: 'true' }) };
const FAILING = { ...PASSING, 'b.test.js': nodeTests({ b: 'false' }) };
const MEETING = { 'a.test.js': meeting('a'), 'b.test.js': meeting('b') };
const BOTH = ['a.test.js#a passed', 'b.test.js#b passed'];
/** Passes from its second run on. */
const FLAKY = `{ [ -e "$SHARED/tried" ] || ! : >"$SHARED/tried"; }`;
const note = (text: string): string => `echo ${text} >>"$SHARED/log"`;
const writing = (name: string, text: string): string => `require('node:fs').appendFileSync('${name}', '${text}');`;

describe('the script decides what the verdict of its tests means', () => {
  test('a failure keeps it from going on, and is not repeated by it', async () => {
    const run = await runScript({ ...FAILING, run: `node --test && ${note('deployed')}` }, 'sh run');
    expect(run.code).toBe(1);
    expect(run.log).toEqual([]);
    expect(run.cases).toEqual(['a.test.js#a passed', 'b.test.js#b failed']);
    expect(run.report.cases.at(-1)?.attempts).toHaveLength(3);
  });

  test('a failure that it ignores does not fail the run', async () => {
    const run = await runScript({ ...FAILING, run: 'node --test || true' }, 'sh run');
    expect(run.code).toBe(0);
    expect(run.cases).toEqual(['a.test.js#a passed', 'b.test.js#b skipped']);
  });

  test('its own failure after the tests fails the run, and is not retried', async () => {
    const run = await runScript({ ...PASSING, run: `node --test && ${note('after')} && exit 3` }, 'sh run');
    expect(run.cases).toEqual(['#error outside of the tests failed', ...BOTH]);
    expect(run.printed).toContain('ended with exit code 3');
    expect(run.log).toEqual(['after']);
  });

  test('a failure of its undivided tests can be flaky', async () => {
    const own = `echo 1..1; if ${FLAKY}; then echo ok 1 own; else echo not ok 1 own; false; fi`;
    const run = await runScript({ ...PASSING, run: `node --test --test-reporter=dot && ${own}` }, 'sh run');
    expect(run.code, run.printed).toBe(0);
    expect(run.cases).toContain('sh run#own flaky');
  });

  test.for([
    ['gradle test --tests A --rerun', 0],
    ['gradle jacocoTestReport', 0],
    ['mvn verify -Dtest=DryRun', 0],
    ['gradle bootRun', 1],
  ] as const)('after `%s` has failed once, it ends with %i', async ([command, code]) => {
    const tools = (await projectFolder({ gradle: `#!/bin/sh\n${FLAKY}`, mvn: `#!/bin/sh\n${FLAKY}` })).path;
    for (const name of ['gradle', 'mvn']) chmodSync(join(tools, name), 0o755);
    const variables = { PATH: `${tools}:${process.env['PATH']}` };
    const run = await runUnasked({ run: `${command} && ${note('after')}` }, 'sh run', [], variables);
    expect(run.code, run.printed).toBe(code);
  });

  test('a failure that its tests cause is not flaky, although a retry without them passes', async () => {
    const check = 'node --test --test-reporter=dot && echo 1..1 && echo ok 1 own && [ ! -d leak ]';
    const run = await runScript({ 'a.test.js': `require('node:fs').mkdirSync('leak')`, run: check }, 'sh run');
    expect(run.code).toBe(1);
  });

  test('a failure of its undivided tests is not flaky if divided ones fail too', async () => {
    const files = { ...FAILING, 'own.js': nodeTests({ own: 'false' }) };
    const run = await runScript({ ...files, run: 'node --test-reporter=tap own.js; node --test' }, 'sh run');
    expect(run.cases, run.printed).toContain('sh run#own failed');
  });

  test('a quarantined failure lets it go on, also under the label with the command', async () => {
    const files = { ...FAILING, run: `node --test && ${note('after')}` };
    const known = join((await projectFolder({ known: '[node --test] b.test.js#b' })).path, 'known');
    const run = await runScript(files, 'sh run', ['--quarantine', known]);
    expect(run.code, run.printed).toBe(0);
    expect(run.log, run.printed).toEqual(['after']);
  });

  test('tests that it does not wait for are not reported as passed', async () => {
    const files = {
      'a.test.js': `${writing('began', '')} setInterval(() => {}, 1000);`,
      run: 'node --test & until [ -e began ]; do sleep 0.1; done',
    };
    const run = await runScript(files, 'sh run');
    expect(run.code).toBe(3);
    expect(run.cases).toEqual(['a.test.js#a.test.js notRun']);
  });

  test('--count repeats the tests, but not the script', async () => {
    const files = { ...PASSING, run: `node --test && ${note('after')}` };
    const run = await runScript(files, 'sh run', ['--count', '3']);
    expect(run.code).toBe(0);
    expect(run.log).toEqual(['after']);
    expect(run.report.cases.map(({ attempts }) => attempts.length)).toEqual([3, 3]);
  });

  test('--count repeats the script if that has undivided tests too', async () => {
    const files = { ...PASSING, 'own.js': nodeTests({ own: 'true' }) };
    const script = `node --test && node --test-reporter=tap own.js && ${note('after')}`;
    const run = await runScript({ ...files, run: script }, 'sh run', ['--count', '2']);
    expect(run.code, run.printed).toBe(0);
    expect(run.log, run.printed).toEqual(['after', 'after']);
  });
});

describe('other workers', () => {
  test('stop the script if they start the same command in another order', async () => {
    const order = 'if mkdir "$SHARED/first"; then set -- pg mysql; else set -- mysql pg; fi';
    const script = `${order}; for DB; do DB=$DB node --test || exit; done; ${note('after')}`;
    const { path } = await projectFolder({ ...MEETING, run: script });
    const args = ['test', '-C', path, '--local', '--no-history', '--workers', '2', '--batch-size', '1'];
    const shared = (await projectFolder({ log: '' })).path;
    const env = { PATH: process.env['PATH']!, SHARED: shared };
    const { code, stderr } = await startHere([...args, '--', 'sh', 'run'], env).ended;
    expect(stderr).toContain('with the values of DB in different orders');
    expect(readFileSync(join(shared, 'log'), 'utf8')).toBe('');
    expect(code).toBe(4);
  });

  test('repeat the steps before and between the tests, but not those after them', async () => {
    const check = `env.MODE === 'x y' && !env.HOME && fs.existsSync('../built')`;
    const files = {
      ...MEETING,
      'sub/c.spec.js': meeting('c', check, 'second'),
      'sub/d.spec.js': meeting('d', check, 'second'),
      run: `${note('before')}; node --test; ${note('between')}; mkdir built; cd sub; unset HOME
MODE='x y' node --test *.spec.js; ${note('after')}`,
    };
    const run = await runScript(files, 'sh run');
    expect(run.cases, run.printed).toEqual(['[sub] c.spec.js#c passed', '[sub] d.spec.js#d passed', ...BOTH]);
    expect(run.log).toEqual(['before', 'before', 'between', 'between', 'after']);
  });

  test.each([
    ['no framework', 'true'],
    ['one file', 'node --test a.test.js'],
    ['tests that cannot be divided', 'node --test --test-shard=1/1'],
  ])('do not run a script that starts %s', async (_, command) => {
    const run = await runScript({ ...PASSING, run: `${note('before')}; ${command}` }, 'sh run');
    expect(run.code).toBe(0);
    expect(run.log).toEqual(['before']);
  });

  test('do not run a script that uses a container engine', async () => {
    const { path } = await projectFolder({ docker: `#!/bin/sh\n${note('$1')}` });
    chmodSync(join(path, 'docker'), 0o755);
    vi.stubEnv('PATH', `${path}:${process.env['PATH']}`);
    const run = await runScript({ ...PASSING, run: 'docker up && node --test && docker down' }, 'sh run');
    vi.unstubAllEnvs();
    expect(run.cases).toEqual(BOTH);
    expect(run.log).toEqual(['up', 'down']);
    expect(run.printed).toContain('because other workers would use docker too');
  });

  test('leave the tests to the first one if their script fails', async () => {
    const waiting = `require('node:test')('a', async () => {
  while (!require('node:fs').existsSync(process.env.SHARED + '/failed')) await require('node:timers/promises').setTimeout(20);
});`;
    const run = `[ $QUORATE_TEST_WORKER = 1 ] || { : >"$SHARED/failed"; exit 1; }; node --test`;
    const { code, cases } = await runScript({ ...PASSING, 'a.test.js': waiting, run }, 'sh run');
    expect(code).toBe(0);
    expect(cases).toEqual(BOTH);
  });

  test('do not hold up a retry forever if they wait for the first one', async () => {
    const failingOnce = `const fs = require('node:fs'), shared = process.env.SHARED;
require('node:test')('a', async () => {
  while (!fs.existsSync(shared + '/waiting')) await require('node:timers/promises').setTimeout(20);
  require('node:assert')(fs.mkdirSync(shared + '/tried', { recursive: true }) === undefined);
});`;
    const script = `mkdir "$SHARED/lock" || { : >"$SHARED/waiting"; sleep 600; }; node --test`;
    const run = await runScript({ ...PASSING, 'a.test.js': failingOnce, run: script }, 'sh run');
    expect(run.cases, run.printed).toEqual(['a.test.js#a flaky', 'b.test.js#b passed']);
  });

  test('give no verdict after their script has ended', async () => {
    const check = `env.QUORATE_TEST_WORKER === '1' || (fs.writeFileSync('end', ''), await new Promise(() => setInterval(() => {}, 1000)))`;
    const script = `node --test & [ $QUORATE_TEST_WORKER = 1 ] && wait || until [ -e end ]; do sleep 0.1; done`;
    const files = { 'a.test.js': meeting('a', check), 'b.test.js': meeting('b', check), run: script };
    const run = await runScript(files, 'sh run', ['--retries', '0']);
    expect(run.code, run.printed).toBe(0);
    expect(run.cases, run.printed).toEqual(BOTH);
  });
});

describe('if the first worker is lost', () => {
  // A worker whose dependencies are gone cannot be restored for a retry.
  const files = {
    ...PASSING,
    'node_modules/x/index.js': '',
    'a.test.js': `const fs = require('node:fs');
require('node:test')('a', () => {
  if (fs.mkdirSync(process.env.SHARED + '/tried', { recursive: true }) === undefined) return;
  fs.renameSync('node_modules', '../removed');
  throw new Error('once');
});`,
  };

  test.each([
    ['goes on with the same tests', 'node --test a.test.js', 'a.test.js#a flaky'],
    ['forgets a start that it does not reach', 'node --test --test-skip-pattern=x$$ a.test.js', '#a passed'],
  ])('another runs the script, and %s', async (_, start, expected) => {
    const script = `${note('before')}; ${start} && ${note('after')}`;
    const run = await runScript({ ...files, run: script }, 'sh run', ['--workers', '1']);
    expect(run.code, run.printed).toBe(0);
    expect(run.log, run.printed).toEqual(['before', 'before', 'after']);
    expect(run.cases).toEqual([expect.stringContaining(expected)]);
  });
});

describe('files', () => {
  const LOGGING = {
    'a.test.js': meeting('a', `!fs.appendFileSync('out.log', env.QUORATE_TEST_WORKER === '1' ? '' : 'leak')`),
    'b.test.js': meeting('b', `!fs.appendFileSync('out.log', env.QUORATE_TEST_WORKER === '1' ? '' : 'leak')`),
  };

  test('a later step finds what all tests have written, and runs once', async () => {
    const appending = (name: string) => `${writing('out.log', name)} ${nodeTests({ [name]: 'true' })}`;
    const files = { 'a.test.js': appending('a'), 'b.test.js': appending('b') };
    const run = await runScript({ ...files, run: `node --test; ${note('$(wc -c <out.log)')}` }, 'sh run');
    expect(run.printed).toContain('runs again undivided, because a later step may read out.log');
    expect(run.cases, run.printed).toEqual(BOTH);
    expect(run.log).toEqual(['2']);
  });

  test('a script does not find a file that a test has deleted on another worker', async () => {
    const check = `!fs.rmSync('old', { force: true })`;
    const files = { 'a.test.js': meeting('a', check), 'b.test.js': meeting('b'), old: '' };
    const run = await runScript({ ...files, run: `node --test; [ -e old ] || ${note('gone')}` }, 'sh run');
    expect(run.code, run.printed).toBe(0);
    expect(run.log, run.printed).toEqual(['gone']);
  });

  test('tests that may need a file of earlier tests are not divided', async () => {
    const reading = (name: string) => nodeTests({ [name]: `require('node:fs').existsSync('auth.json')` });
    const files = {
      'login.js': writing('auth.json', '{}'),
      'a.test.js': reading('a'),
      'b.test.js': reading('b'),
      run: 'node --test login.js && node --test',
    };
    const run = await runScript(files, 'sh run', ['--retries', '0']);
    expect(run.code, run.printed).toBe(0);
    expect(run.printed).toContain('it may need auth.json, which earlier tests write');
  });

  test('running again for the sake of a later step excuses no failure', async () => {
    const once = `!require('node:fs').mkdirSync(env.SHARED + '/tried', { recursive: true })`;
    const files = { ...PASSING, 'b.test.js': `${writing('out.log', 'b')} ${nodeTests({ b: once })}` };
    const both = { ...files, 'a.test.js': `${writing('out.log', 'a')} ${PASSING['a.test.js']}` };
    const run = await runScript({ ...both, run: `node --test && ${note('deployed')}` }, 'sh run', ['--retries', '0']);
    expect(run.cases, run.printed).toEqual(['a.test.js#a passed', 'b.test.js#b failed']);
    expect(run.log).toEqual([]);
  });

  test('the tests at the end of a script run once, whatever they write', async () => {
    const run = await runScript({ ...LOGGING, run: 'true && node --test' }, 'sh run');
    expect(run.cases, run.printed).toEqual(BOTH);
    expect(run.printed).not.toContain('again');
  });

  test('pytest does not repeat only the failures of one worker', needs('pytest'), async () => {
    const failsOn = (name: string): string => `import os, time
def test_${name}():
    folder, worker = os.environ["SHARED"], os.environ["QUORATE_TEST_WORKER"]
    is_first = not os.path.exists(folder + "/" + worker)
    if is_first: open(folder + "/" + worker, "w").write("${name}")
    while not all(os.path.exists(folder + one) for one in ("/1", "/2")): time.sleep(0.02)
    assert not is_first and open(folder + "/2").read() != "${name}"`;
    const files = { 'test_a.py': failsOn('a'), 'test_b.py': failsOn('b') };
    const script = `${PYTHON} -m pytest || ${PYTHON} -m pytest --last-failed`;
    const run = await runScript({ ...files, run: script }, 'sh run', ['--retries', '0']);
    expect(run.code, run.printed).toBe(1);
  });

  test('a retry finds what the script has built, but not what the failed test has left', async () => {
    const body = `const fs = require('node:fs'), had = fs.existsSync('baseline');
fs.appendFileSync(process.env.SHARED + '/log', fs.readFileSync('built', 'utf8'));
fs.writeFileSync('baseline', ''); fs.writeFileSync('built', 'damaged');
require('node:test')('a', () => require('node:assert')(had));`;
    const run = await runScript({ 'a.test.js': body, run: 'echo fresh >built; node --test' }, 'sh run');
    expect(run.code).toBe(1);
    // The last run is for the sake of later steps.
    expect(run.log).toEqual(['fresh', 'fresh', 'fresh', 'fresh']);
  });

  /** The server writes to its log whenever a test calls it. */
  const besideServer = (before = ':'): string => `${note('began')}; ${before}
rm -f ../in ../out; mkfifo ../in ../out
while read -r call <../in; do echo "$call"; : >../out; done >server.log & server=$!
echo ready >../in; cat ../out
node --test && ${note('deployed')}; code=$?; kill $server; exit $code`;
  const CALL = `require('node:child_process').execSync('echo call >../in; cat ../out');`;

  test.for([
    ['a new file', `existsSync('tmp.out')`, `writeFileSync('tmp.out', '')`],
    ['a new folder', `existsSync('build')`, `mkdirSync('build', { recursive: true })`],
    ['a file of an earlier step', `statSync('built').size`, `writeFileSync('built', 'new')`],
    ['an uploaded log', `statSync('run.log').size`, `writeFileSync('run.log', 'new')`],
  ])('a test that passes beside a server only because of %s that it has left fails', async ([, check, change]) => {
    const body = `const fs = require('node:fs'), had = fs.${check}; fs.${change};
require('node:test')('a', () => require('node:assert')(had));`;
    const run = await runUnasked({ 'a.test.js': CALL + body, 'run.log': '', run: besideServer(': >built') }, 'sh run');
    expect(run.printed).toContain('a has passed a retry, which does not count');
    expect(run.code).toBe(1);
    expect(run.log).not.toContain('deployed');
  });

  test.for([
    ['once', '', ['began', 'deployed'], ['a.test.js#a flaky']],
    [
      'again if the test has left a file',
      writing('left', ''),
      ['began', 'began', 'deployed'],
      ['a.test.js#a passed', 'sh run#sh run flaky'],
    ],
  ] as const)('a script with a server and a flaky test runs %s', async ([, change, log, cases]) => {
    const body = `const fs = require('node:fs'), tried = process.env.SHARED + '/tried', had = fs.existsSync(tried);
fs.writeFileSync(tried, ''); ${change}
require('node:test')('a', () => require('node:assert')(had));`;
    for (const start of [runUnasked, runScript]) {
      const run = await start({ 'a.test.js': CALL + body, run: besideServer() }, 'sh run');
      expect(run.cases, run.printed).toEqual(cases);
      expect(run.code).toBe(0);
      expect(start === runUnasked ? run.log : run.log.slice(-1)).toEqual(start === runUnasked ? log : ['deployed']);
    }
  });

  test('a script that starts again keeps the ids of its tests, although its arguments change', async () => {
    const body = `const fs = require('node:fs'), had = fs.existsSync('golden'); fs.writeFileSync('golden', '');
require('node:test')('a', () => require('node:assert')(had));`;
    const script = besideServer().replace('--test', () => '--test --test-timeout=9999$$');
    const run = await runScript({ 'a.test.js': CALL + body, run: script }, 'sh run');
    expect(
      run.cases.filter((one) => one.includes('a.test.js')),
      run.printed,
    ).toEqual(['a.test.js#a flaky']);
    expect(run.code).toBe(1);
  });

  test('a script that cannot start again keeps the results of its tests', async () => {
    const body = `const fs = require('node:fs'), had = fs.existsSync('golden'); fs.writeFileSync('golden', '');
require('node:test')('a', () => require('node:assert')(had));`;
    const run = await runUnasked(
      { 'a.test.js': CALL + body, run: besideServer('mkdir "$SHARED/db" || exit') },
      'sh run',
    );
    expect(run.cases, run.printed).toContain('a.test.js#a flaky');
    expect(run.code).toBe(1);
    expect(run.log).toEqual(['began', 'began']);
  });

  test('an idle server does not keep the project from being restored', async () => {
    const body = `const fs = require('node:fs'), had = fs.existsSync('golden'); fs.writeFileSync('golden', '');
require('node:test')('a', () => require('node:assert')(had));`;
    const run = await runUnasked({ 'a.test.js': body, run: besideServer() }, 'sh run');
    expect(run.cases, run.printed).toEqual(['a.test.js#a failed']);
    expect(run.log).toEqual(['began']);
  });

  test('tests beside an idle server do not find what their listing has written', needs('mocha'), async () => {
    const body = `const fs = require('node:fs'), had = fs.existsSync('golden'); fs.writeFileSync('golden', '');
it('a', () => require('node:assert')(had));`;
    const files = { 'test/a.js': body, run: besideServer().replace('node --test', 'mocha') };
    const run = await runUnasked(files, 'sh run', ['--retries', '0', '--filter', 'a.js']);
    expect(run.cases, run.printed).toEqual(['test/a.js#a failed']);
    expect(run.log).toEqual(['began']);
  });

  test('a retry on another worker counts, although both have changed their files', async () => {
    const body = `${CALL}${writing('left', '')}${nodeTests({ a: "process.env.QUORATE_TEST_WORKER !== '1'" })}`;
    const script = besideServer().replace(/node --test .*/, `trap "kill $server" EXIT\nnode --test`);
    const run = await runScript(
      { ...MEETING, 'c.test.js': body, 'd.test.js': body, 'e.test.js': body, run: script },
      'sh run',
    );
    expect(run.printed).not.toContain('does not count');
    // The last complete run is always on the first worker.
    expect(run.printed).toContain('has passed, but failed when it ran again');
  });

  test('a test that always fails beside a server does not repeat the script', async () => {
    const files = { 'a.test.js': CALL + writing('left', '') + nodeTests({ a: 'false' }), run: besideServer() };
    const run = await runUnasked(files, 'sh run');
    expect(run.cases, run.printed).toEqual(['a.test.js#a failed']);
    expect(run.log).toEqual(['began']);
  });

  test('a file that a test writes outside of its package does not pass its retry', needs('make'), async () => {
    const body = `const fs = require('node:fs'), had = fs.existsSync('../golden'); fs.writeFileSync('../golden', '');
require('node:test')('a', () => require('node:assert')(had));`;
    const Makefile = 'all: test\n\techo deployed >>$$SHARED/log\ntest:\n\tcd api && node --test\n';
    const run = await runUnasked({ 'api/a.test.js': body, Makefile }, 'make -j2');
    expect(run.code, run.printed).toBe(1);
    expect(run.log).toEqual([]);
  });
});

describe('without a number of workers', () => {
  test('a script with other steps runs each once, and its tests in their place', async () => {
    const run = await runUnasked({ ...PASSING, run: `${note('before')}; node --test; ${note('after')}` }, 'sh run');
    expect(run.printed).toContain('`node --test` is not divided, because the script has other steps; --workers N');
    expect(run.cases, run.printed).toEqual(BOTH);
    expect(run.log).toEqual(['before', 'after']);
  });

  test('a retry repeats the tests, but not the script', async () => {
    const flaky = nodeTests({ b: `!require('node:fs').mkdirSync(env.SHARED + '/tried', { recursive: true })` });
    const script = `${note('before')}; node --test && ${note('after')}`;
    const run = await runUnasked({ ...PASSING, 'b.test.js': flaky, run: script }, 'sh run');
    expect(run.cases, run.printed).toEqual(['a.test.js#a passed', 'b.test.js#b flaky']);
    expect(run.log).toEqual(['before', 'after']);
  });

  test('filters and the quarantine apply', async () => {
    const files = { ...FAILING, 'c.test.js': nodeTests({ c: 'false' }), run: `node --test && ${note('after')}` };
    const known = join((await projectFolder({ known: 'b.test.js#b' })).path, 'known');
    const run = await runUnasked(files, 'sh run', ['--quarantine', known, '--exclude', '^c']);
    expect(run.cases, run.printed).toEqual(['a.test.js#a passed', 'b.test.js#b quarantined']);
    expect(run.log, run.printed).toEqual(['after']);
  });

  test('later steps find what a quarantined test has left', needs('pytest'), async () => {
    const tests = "def test_a(): open('a.left', 'w').close()\ndef test_b(): open('b.left', 'w').close(); assert 0\n";
    const known = join((await projectFolder({ known: 'test_a.py::test_b' })).path, 'known');
    const files = { 'test_a.py': tests, run: `${PYTHON} -m pytest && ${note('*.left')}` };
    const run = await runUnasked(files, 'sh run', ['--quarantine', known]);
    expect(run.log, run.printed).toEqual(['a.left b.left']);
  });

  test('no later step runs if a test that can run only once fails in the last run', needs('pytest'), async () => {
    const tests = `import os
def once(name):
    path = os.environ['SHARED'] + '/' + name
    return not os.path.exists(path) and open(path, 'w')
def test_row(): assert once('row')`;
    const flaky = "from test_a import once\ndef test_flaky(): assert not once('tried')";
    const files = { 'test_a.py': tests, 'test_b.py': flaky, run: `${PYTHON} -m pytest && ${note('after')}` };
    expect(await runUnasked(files, 'sh run')).toMatchObject({ code: 1, log: [] });
    const run = await runUnasked(files, 'sh run', ['--filter', 'test']);
    expect(run.log, run.printed).toEqual([]);
    expect(run.printed).toContain('if its tests can run only once');
  });

  test('later steps find all files although tests fail in the last run', needs('pytest'), async () => {
    const tests = `import os
def leave(name, failing):
    with open(os.environ['SHARED'] + '/' + name, 'a') as runs:
        runs.write('x')
        assert runs.tell() != failing
    open(name + '.left', 'w').close()
def test_a(): leave('a', 3)
def test_b(): leave('b', 4)
def test_known(): assert 0`;
    const known = join((await projectFolder({ known: 'test_a.py::test_known' })).path, 'known');
    const files = { 'test_a.py': tests, run: `${PYTHON} -m pytest && ${note('*.left')}` };
    const run = await runUnasked(files, 'sh run', ['--quarantine', known]);
    expect(run.log, run.printed).toEqual(['a.left b.left']);
  });

  test.for([
    ['a step has staged', 'git diff --quiet || { git add -u; exit 1; }; node --test', ''],
    ['a step has committed', 'git diff --quiet HEAD || { git commit -qam new; exit 1; }; node --test', ''],
    ['a test has staged', 'node --test', 'git diff --quiet || { git add -u; exit 1; }'],
  ])('a retry does not find what %s', async ([, step, inTest]) => {
    const { path } = await projectFolder({
      generated: 'old',
      'a.test.js': `require('node:test')('a', () => require('node:child_process').execSync('${inTest || ':'}'));`,
      run: `echo new >generated; ${step}`,
    });
    const start = 'git init -q && git config user.name a && git config user.email a@example.com';
    execSync(`${start} && git add -A && git commit -qm old`, { cwd: path });
    const env = { PATH: process.env['PATH'] ?? '' };
    const run = await startHere(['test', '-C', path, '--local', '--no-history', '--', 'sh', 'run'], env).ended;
    expect(run.stdout).toContain('3 of 3 runs failed');
    expect(readFileSync(join(path, '.quorate-test/results.json'), 'utf8')).not.toContain('.git/');
    expect(run.code).toBe(1);
  });

  test('a test that removes a repository does not pass without it', async () => {
    const removing = `const fs = require('node:fs'), found = fs.existsSync('tmp/.git');
fs.rmSync('tmp', { recursive: true }); if (found) throw new Error('found');`;
    const run = await runUnasked({ 'a.test.js': removing, run: 'mkdir -p tmp/.git; node --test' }, 'sh run');
    expect(run.code).not.toBe(0);
  });

  test('other steps get variables whose names a shell cannot have', async () => {
    const variables = `'DRY-RUN=it'\\''s $HOME\n' SHELLOPTS=errexit:pipefail`;
    const show = `node -p 'JSON.stringify([process.env["DRY-RUN"], process.env.SHELLOPTS])' >>"$SHARED/log"`;
    const run = await runUnasked({ ...PASSING, run: `node --test; env ${variables} ${show}` }, 'sh run');
    expect(run.log.map((line) => JSON.parse(line))).toEqual([["it's $HOME\n", 'errexit:pipefail']]);
  });

  test('the script gets the exit code of its framework', needs('pytest'), async () => {
    const files = { 'test_a.py': 'import missing', run: `${PYTHON} -m pytest; ${note('$?')}` };
    expect((await runUnasked(files, 'sh run', ['--retries', '0'])).log).toEqual(['2']);
  });

  test('a run without tests ends as such', needs('pytest'), async () => {
    expect((await runUnasked({ run: `true; ${PYTHON} -m pytest` }, 'sh run')).code).toBe(5);
  });

  test('a script that only starts the framework is divided', async () => {
    const run = await runUnasked({ ...PASSING, ...packageWith('node --test') }, 'npm test');
    expect(run.printed).toContain('node: 2 files to run');
  });
});

describe('what a script puts around its framework', () => {
  test('a trap runs after an interrupt', async () => {
    const shared = (await projectFolder({})).path;
    const { path } = await projectFolder({
      'a.test.js': `${writing(`${shared}/began`, '')} setInterval(() => {}, 1000);`,
      run: `trap 'echo cleaning; : >${shared}/cleaned' INT; node --test`,
    });
    const env = { PATH: process.env['PATH'] ?? '', HOME: process.env['HOME'] ?? '' };
    const run = startHere(['test', '-C', path, '--local', '--no-history', '--', 'sh', 'run'], env);
    await waitUntil('the test has begun', () => existsSync(`${shared}/began`) || null);
    run.interrupt();
    expect((await run.ended).code).toBe(130);
    expect(existsSync(`${shared}/cleaned`)).toBe(true);
  });

  test('bash runs no later step after an interrupt of Python', needs('pytest'), async () => {
    const shared = (await projectFolder({})).path;
    const { path } = await projectFolder({
      'test_a.py': `import time\ndef test_a():\n    open('${shared}/began', 'w')\n    time.sleep(600)`,
      run: `${PYTHON} -m pytest || true; : >${shared}/published`,
    });
    const env = { PATH: process.env['PATH'] ?? '', HOME: process.env['HOME'] ?? '' };
    const run = startHere(['test', '-C', path, '--local', '--no-history', '--', 'bash', 'run'], env);
    await waitUntil('the test has begun', () => existsSync(`${shared}/began`) || null);
    run.interrupt();
    expect((await run.ended).code).toBe(130);
    expect(existsSync(`${shared}/published`)).toBe(false);
  });

  test.each([
    ['TERM', '|| true', 0],
    ['TERM', '', 1],
    ['ABRT', '|| true', 0],
  ])('`timeout -s %s` stops the tests, and the script decides what that means (%s)', async (signal, ending, code) => {
    const files = {
      'a.test.js': `${writing('began', '')} setInterval(() => {}, 1000);`,
      run: `ulimit -c 0; timeout -s ${signal} 600 node --test & until [ -e began ]; do sleep 0.1; done; kill -ALRM $!; wait $! ${ending}`,
    };
    const run = await runUnasked(files, 'sh run');
    expect(run.code, run.printed).toBe(code);
  });

  test('a step runs with the permission model of Node', async () => {
    const run = await runUnasked(
      { ...PASSING, 'step.js': '', run: 'node --permission step.js && node --test' },
      'sh run',
    );
    expect(run.cases, run.printed).toEqual(BOTH);
    expect(run.code).toBe(0);
  });

  test('an argument that ends like the flag of that model does not hide the tests', async () => {
    const run = await runUnasked({ ...PASSING, run: 'node --title=user-permission --test; true' }, 'sh run');
    expect(run.printed).not.toContain('no known framework');
  });

  test('a later step whose program is missing fails the run, and not the worker', async () => {
    const run = await runUnasked({ ...PASSING, run: 'node --test && no-such-program' }, 'sh run');
    expect(run.code, run.printed).toBe(1);
    expect(run.printed).not.toContain('cannot be started');
  });

  test('a script that replaces the shell of npm reads the output that it has redirected', async () => {
    const ci = `exec > >(cat >log) 2>&1; reader=$!; node --test; exec >&- 2>&-; wait $reader; ! grep -q Warning log`;
    const files = { ...packageWith('exec bash ci'), ci, 'a.test.js': `console.log('Warning');` };
    const run = await runUnasked(files, 'npm test');
    expect(run.code, run.printed).toBe(1);
  });

  test('a limit holds on every worker', async () => {
    const check = `require('node:child_process').execSync('ulimit -n') == 200`;
    const files = { 'a.test.js': meeting('a', check), 'b.test.js': meeting('b', check) };
    const run = await runScript({ ...files, run: 'ulimit -n 200; node --test' }, 'sh run');
    expect(run.cases, run.printed).toEqual(BOTH);
  });

  test.runIf(process.platform === 'linux')('other rights keep the tests in the process that has them', async () => {
    const run = await runScript({ ...PASSING, run: 'setpriv --no-new-privs node --test' }, 'sh run');
    expect(run.code, run.printed).toBe(0);
    expect(run.printed).toContain('it has other rights');
  });
});

describe('a framework runs its tests itself', () => {
  test.each([
    'node --test | grep -v deprecated >/dev/null; ! node --test | grep deprecated',
    'node --test >out; ! grep deprecated out',
    '{ node --test 2>&1 >&3 | grep deprecated; } 3>&1',
    `node -e "process.exit(+/deprecated/.test(require('child_process').execSync('node --test')))"`,
  ])('if the script reads its output: %s', async (script) => {
    const run = await runScript({ 'a.test.js': `console.log('deprecated')`, ...packageWith(script) }, 'npm test');
    expect(run.code).toBe(1);
    expect(run.printed).toContain('because the script may read its output');
  });

  test('if it has none, and the run then ends as one without tests', needs('pytest'), async () => {
    const files = { run: `${PYTHON} -m pytest` };
    expect((await runScript(files, 'sh run')).code).toBe(5);
  });
});

test('secrets in the arguments of a start reach no notice, label or report', async () => {
  const variables = { KEY: "hidden' and long", [MASKED_VARIABLES]: 'KEY' };
  const start = 'node --test --test-skip-pattern="$KEY"';
  const script = `node --test; ${start}; ${start} >/dev/null; node --test --test-reporter="$KEY" || true`;
  const run = await runScript({ ...PASSING, run: script }, 'sh run', [], variables);
  const notices = run.printed.split('\n').filter((line) => line.startsWith('quorate:'));
  expect(run.cases.join(), run.printed).toContain('***');
  expect(notices.join()).toContain('***');
  expect([...notices, JSON.stringify(run.report)].join()).not.toContain('hidden');
});

describe('the hooks', () => {
  const unittest = (name: string): string => `import os, time, unittest, found
class A(unittest.TestCase):
    def test_${name}(self):
        folder = os.environ["SHARED"] + "/meeting/"
        os.makedirs(folder + os.environ["QUORATE_TEST_WORKER"], exist_ok=True)
        while len(os.listdir(folder)) < 2: time.sleep(0.02)`;

  test('find Node if the script replaces NODE_OPTIONS, and leave that as it is', async () => {
    const check = `env.NODE_OPTIONS.trim() === '--no-warnings' && !env.PATH.includes('/starts/')`;
    const files = { 'a.test.js': meeting('a', check), 'b.test.js': meeting('b', check) };
    const run = await runScript({ ...files, ...packageWith('NODE_OPTIONS=--no-warnings node --test') }, 'npm test');
    expect(run.cases, run.printed).toEqual(BOTH);
  });

  test('pass on variables whose names a shell does not accept', async () => {
    const spawning = `const env = { ...process.env, 'MY-NAME': '0' };
require('node:child_process').spawn('node', ['-e', 'process.exit(process.env["MY-NAME"] ?? 1)'], { env }).on('exit', process.exit);`;
    const run = await runScript({ 'own.js': spawning, run: 'node own.js' }, 'sh run');
    expect(run.code, run.printed).toBe(0);
  });

  test('work if the script resolves the path of a program', async () => {
    const run = await runScript({ ...PASSING, run: '"$(readlink -f "$(command -v node)")" --test' }, 'sh run');
    expect(run.cases, run.printed).toEqual(BOTH);
  });

  test('find Go in a folder that the script has created', needs('go'), async () => {
    const files = {
      'source/go.mod': 'module m',
      'source/m_test.go': 'package m\nimport "testing"\nfunc TestF(t *testing.T) {}',
      run: 'cp -R source copy && cd copy && go test ./...',
    };
    const run = await runScript(files, 'sh run');
    expect(run.code, run.printed).toBe(0);
  });

  test('find Node in a folder that the script has created', async () => {
    const run = await runScript({ ...PASSING, run: 'mkdir dist && cp *.js dist && cd dist && node --test' }, 'sh run');
    expect(run.cases, run.printed).toEqual(BOTH.map((one) => `[dist] ${one}`));
  });

  test('find Python behind make if a recipe replaces PYTHONPATH', needs('make', 'python'), async () => {
    const files = {
      Makefile: 'include other.mk\ntest: export PYTHONPATH = $(wildcard sr*)\n',
      'other.mk': 'test:\n\tpython3 -W error -m unittest $(abspath test_a.py) test_b.py\n',
      'src/found.py': '',
      'test_a.py': unittest('a'),
      'test_b.py': unittest('b'),
    };
    const run = await runScript(files, 'make test');
    expect(run.cases, run.printed).toEqual(['test_a.A#test_a passed', 'test_b.A#test_b passed']);
  });

  test('find Go, whose merged profile a later step reads', needs('go'), async () => {
    const source = (name: string) => ({
      [`${name}/${name}.go`]: `package ${name}\nfunc F() int { return 1 }`,
      [`${name}/${name}_test.go`]: `package ${name}\nimport "testing"\nfunc TestF(t *testing.T) { F() }`,
    });
    const run = `go test -coverprofile=c.out ./... && go tool cover -func=c.out | wc -l >>"$SHARED/log"`;
    const { cases, log, printed } = await runScript(
      { 'go.mod': 'module m', ...source('a'), ...source('b'), run },
      'sh run',
    );
    expect(cases, printed).toEqual(['m/a#TestF passed', 'm/b#TestF passed']);
    expect(log, printed).toEqual(['3']);
  });

  test('return the snapshots of a start that updates them', needs('jest'), async () => {
    const files = {
      ...packageWith('mkdir dist && : >dist/built && jest -u'),
      'a.test.js': `test('a', () => expect(1).toMatchSnapshot())`,
    };
    const { path, printed } = await runScript(files, 'npm test');
    expect(readFileSync(join(path, '__snapshots__/a.test.js.snap'), 'utf8'), printed).toContain('`1`');
    expect(() => readFileSync(join(path, 'dist/built'))).toThrow(/ENOENT/);
  });
});
