import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { judge } from '../../../../../../src/testing/verdicts.ts';
import { suiteOf } from '../suite-of.ts';

describe('a script', () => {
  const scripts = { test: 'npm run unit', unit: '.venv/bin/pytest', update: 'npm run ava', ava: 'ava -u' };
  const files = { 'package.json': JSON.stringify({ scripts }), '.venv/pyvenv.cfg': '' };

  test.each([
    ['test', { installed: ['.venv'], updatesFiles: undefined }],
    ['update', { installed: [], updatesFiles: true }],
  ])('`npm run %s` uploads and returns what its own scripts name', async (name, expected) => {
    const { installed, updatesFiles } = (await suiteOf(files, ['npm', 'run', name])).framework;
    expect({ installed, updatesFiles }).toEqual(expected);
  });

  test('detects a start by its own variables', async () => {
    const { script } = (await suiteOf({}, ['make'])).framework;
    const start = { command: ['node', '--test'], folder: '.' };
    expect((await script?.detect({ ...start, env: {}, runsAll: false }, 'id'))?.name).toBe('node');
    await expect(
      script?.detect({ ...start, env: { NODE_OPTIONS: '--test-only' }, runsAll: false }, 'id'),
    ).rejects.toThrow(/NODE_OPTIONS/);
  });
});

describe('a whole command', () => {
  test.each([
    ['exit 0', ['passed sh t#sh t']],
    ['echo 1..1; echo ok 1 a; exit 3', ['passed sh t#a', 'failed sh t#sh t']],
    ['echo 1..1; echo not ok 1 a', ['skipped sh t#a']],
    [
      "printf '  %s\\n' '⚠ lint' '✔ a (337ms)' '- [skip] b' '✘ [fail]: c Error thrown in test' '1 test failed'; exit 1",
      ['passed sh t#a', 'skipped sh t#b', 'failed sh t#c', 'failed sh t#sh t'],
    ],
    ["printf '  %s\\n' '✔ of mocha' '1 passing (2ms)' '✔ of AVA' '1 test passed'", ['passed sh t#of AVA']],
  ])('lets the exit code of `%s` decide', async (script, summary) => {
    expect((await (await suiteOf({ t: script }, ['sh', 't'])).run()).summary).toEqual(summary);
  });

  test('counts as a failure of its own only if no case fails', async () => {
    const suite = await suiteOf({ t: 'echo 1..1; echo not ok 1 $NAME; exit 1' }, ['NAME=a', 'sh', 't']);
    const [whole] = await suite.list();
    const { results } = await suite.run();
    const runs = Array.from(results.values(), (result) => ({ ...result, batch: 0 }));
    const verdictsWith = (quarantined: string) =>
      judge(whole!, '', runs, { passes: 'any', isQuarantined: (_, { name }) => name === quarantined }).map(
        ({ verdict }) => verdict,
      );
    expect(verdictsWith('')).toEqual(['failed']);
    expect(verdictsWith('a')).toEqual(['quarantined', 'failed']);
  });
});

describe('tox and nox', () => {
  const withTox = async (script: string, ...args: string[]) => {
    const suite = await suiteOf({ tox: script }, ['./tox', ...args]);
    chmodSync(join(suite.root, 'tox'), 0o755);
    return suite;
  };
  const section = (name: string, depends: string, command: string): string =>
    `[testenv:${name}]\ndepends = ${depends}\ncommands = ${command}\n`;

  test.each([
    ['py*', 'coverage combine', ['py1 report', 'lint lint', 'py2 report', 'report report']],
    ['', 'coverage combine', ['py1 report', 'report report', 'lint report', 'py2 report']],
    ['', 'sphinx-build', ['py1 py1', 'report report', 'lint lint', 'py2 py2']],
  ])(
    'orders and joins environments with the dependencies `%s` and the command `%s`',
    async (depends, command, units) => {
      const others = ['lint', 'py2'].map((name) => section(name, '', 'x'));
      const config = [section('py1', '', 'x'), section('report', depends, command), ...others].join('');
      const tests = await (await withTox(`echo '${config}'`, '-p')).list();
      expect(tests.map(({ id, unit }) => `${id} ${unit}`)).toEqual(units);
    },
  );

  test.each([
    ['', 1],
    ['-p 1', 1],
    ['p --parallel=0', 1],
    ['--parallel-live', 1],
    ['-p 10', 2],
    ['run-parallel', 2],
  ])('`tox %s` has %d units', async (flags, count) => {
    const config = section('a', '', 'x') + section('b', '', 'x');
    const tests = await (await withTox(`echo '${config}'`, ...flags.split(' ').filter(Boolean))).list();
    expect(new Set(tests.map(({ unit }) => unit)).size).toBe(count);
  });

  test('runs a version that cannot list its environments whole', async () => {
    const { run } = await withTox('[ $# = 0 ]');
    expect((await run()).summary).toEqual(['passed ./tox#./tox']);
  });
});
