import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { suiteOf } from '../suite-of.ts';

const NAMES = `it's  "ü" *\n$(echo code); \\ {test}\n`;

async function run(script: string, names = 'a\nb\n') {
  return (await suiteOf({ names }, ['sh', '-c', script], { list: 'cat names' })).run();
}

test.each([
  [['sh', 'note']],
  [['sh', 'note', '{tests}']],
  [['sh', '-c', 'sh note {test}']],
  [['sh', '-ec', `: \\' "'"; sh note "{test}"`]],
  [['env', 'sh', '-c', "sh note '{test}'"]],
  [['sh', '-c', 'sh note "$(printf %s {test})"']],
  [['sh', '-c', 'sh note {tests}']],
  [['cp', '{file}', 'seen']],
])('passes names as text to %j', async (command) => {
  const suite = await suiteOf({ names: NAMES, note: `printf '%s\\n' "$@" >>seen` }, command, { list: 'cat names' });
  expect((await suite.run()).cases).toMatchObject([{ status: 'passed' }, { status: 'passed' }]);
  expect(readFileSync(join(suite.root, 'seen'), 'utf8')).toBe(NAMES);
});

test('gives each test its own exit code and output', async () => {
  expect((await run('echo in {test} >&2; [ {test} = b ]')).cases).toMatchObject([
    { name: 'a', status: 'failed', message: 'the exit code was 1', output: 'in a\n' },
    { name: 'b', status: 'passed' },
  ]);
});

test('does not take a test whose exit code cannot be read for one that has not ended', async () => {
  await expect(run('mkdir "$QUORATE_TEST_OUT/0.end"', 'a')).rejects.toMatchObject({ code: 'EISDIR' });
});

test('blames a shared exit code only on a test that ran alone', async () => {
  expect((await run('false {tests}')).summary).toEqual([]);
  expect((await run('false {tests}', 'a')).summary).toEqual(['failed a#a']);
});

test.each([
  ['1..2\nok 1 - a # SKIP\nnot ok 2 - b', 'a\nb', ['skipped a#a', 'failed b#b']],
  ['1..1\nok 1 - a', 'a\nb', ['passed a#a']],
  ['1..2\nok 1 - a\nnot ok 2 - x', 'a\nb', []],
  ['1..2\nok 1 - x', 'a', ['passed a#x', 'failed a#a']],
  ['not ok 1 - x', 'a', ['failed a#x', 'failed a#a']],
  ['not ok x', 'a', ['failed a#x', 'failed a#a']],
  ['Bail out! no database', 'a', ['failed a#a']],
  ['1..0 # SKIP no database', 'a', ['skipped a#a']],
  ['1..0', 'a\nb', []],
  ['# Subtest: a\n    ok 1 - x\n    1..1\nok 1 - a\nok 2 - b\n1..2', 'a\nb', ['passed a#a > x', 'passed b#b']],
  ['ok then', 'a', ['passed a#a']],
])('reads the TAP %j', async (tap, names, summary) => {
  expect((await run(`: {tests}; echo '${tap}'`, names)).summary).toEqual(summary);
});

test('reads JUnit XML, and reports an exit code that it does not explain', async () => {
  const xml = '<testsuite><testcase classname="a" name="x"/><testcase classname="B" file="./b" name="y"/></testsuite>';
  expect(await run(`: {file}; echo '${xml}' >{junit}; exit 3`)).toMatchObject({
    summary: ['passed a#x', 'passed B#y'],
    error: expect.stringContaining('exit code 3'),
  });
});

test('fails a test whose JUnit XML is missing', async () => {
  expect((await run(': {test} {junit}', 'a')).summary).toEqual(['failed a#a']);
});

test.each([
  ['a \t\nb c \r\n\r\n', ['a', 'b c']],
  ['\uFEFFa\rb\r\r\nc\r', ['a', 'b', 'c']],
  ['a\na \n', ['a', 'a ']],
])('reads the list %j', async (names, ids) => {
  const suite = await suiteOf({ names }, ['true'], { list: 'cat names' });
  expect((await suite.list()).map(({ id }) => id)).toEqual(ids);
});

test.each(['run', 'now'])('starts a program named `%s`', async (name) => {
  const { framework, root, list, execute } = await suiteOf({}, [name], { list: 'echo a' });
  writeFileSync(join(root, name), '#!/bin/sh\necho "started $1"', { mode: 0o755 });
  const step = framework.run(await list());
  const { output } = await execute({ ...step, script: `PATH=$PWD:$PATH\n${step.script}` });
  expect(output).toBe('a\nstarted a\n');
});

test('rejects the list of a command that fails', async () => {
  await expect((await suiteOf({}, ['true'], { list: 'echo a; exit 2' })).list()).rejects.toThrow('exit code 2');
});

test('does not pass tests whose JUnit XML has no cases', async () => {
  const script = `: {tests}; echo '<testsuite/>' >{junit}`;
  expect((await run(script)).summary).toEqual([]);
  expect((await run(script, 'a')).summary).toEqual(['failed a#a']);
});

test('skips a file for which a command succeeds without cases, but not if the command fails', async () => {
  const script = `: {tests}; echo '<testsuite/>' >{junit}`;
  expect((await run(script, 'names')).summary).toEqual(['skipped names#names']);
  expect((await run(`${script}; exit 1`, 'names')).summary).toEqual(['failed names#names']);
});

test('does not trust the partial report of a command that fails without a failed case', async () => {
  const xml = '<testsuite><testcase classname="a" name="x"/></testsuite>';
  expect((await run(`: {tests}; echo '${xml}' >{junit}; exit 3`)).summary).toEqual([]);
});

test('reads `Class#method` as a class and a method', async () => {
  const suite = await suiteOf({ names: 'p.K#m[#1]\nfixes #12' }, ['true'], { list: 'cat names' });
  expect(await suite.list()).toMatchObject([
    { id: 'p.K#m[#1]', suite: 'p.K', name: 'm[#1]' },
    { suite: 'fixes #12', name: null },
  ]);
  expect((await suite.run()).cases[0]).toMatchObject({ suite: 'p.K', name: 'm[#1]' });
});
