import { join } from 'node:path';
import { expect, it } from 'vitest';
import { readQuarantine } from '../../../../../layers/test-runs/run/settings/quarantine.ts';
import type { Test } from '../../../../../src/testing/test.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

async function excused(content: string | Uint8Array, test: Test, names: readonly string[]): Promise<readonly string[]> {
  const { path } = await projectFolder({ list: content });
  const { isQuarantined } = await readQuarantine(join(path, 'list'));
  return names.filter((name) => isQuarantined(test, { suite: test.suite, name }));
}

const ALL = ['fixes', 'fixes #12', 'p[ü/1]'];

it.each([
  ['t/a.py::K', ALL],
  ['./t/a.py', ALL],
  ['t.a.K', ALL],
  ['t/*', ALL],
  ['t.a\n#*\n\n', []],
  ['t.a.K#fixes #12', ['fixes #12']],
  ['  t.a.K#fixes\t# 12', ['fixes']],
  ['*#p[u\u0308/*]', ['p[ü/1]']],
  ['t.a.K#fixes/more', []],
])('%j excuses %j', async (content, expected) => {
  expect(await excused(content, { id: 't/a.py::K', suite: 't.a.K', name: null, group: 't/a.py' }, ALL)).toEqual(
    expected,
  );
});

it.each([
  ['t/a.py::f', ['f[x::y[1]]']],
  ['t/a.py::f[other]', []],
])('%j excuses %j of the parameters of a pytest function', async (content, expected) => {
  const test = { id: 't/a.py::f[x::y[1]]', suite: 't.a', name: 'f[x::y[1]]', group: 't/a.py' };
  expect(await excused(content, test, [test.name])).toEqual(expected);
});

it('finds the class of a line of --list in a file that PowerShell wrote', async () => {
  const test = { id: 'a.K#m', suite: 'a.K', name: 'm', group: 'a.K#m' };
  expect(await excused(Buffer.from('\uFEFFa.K\r\n', 'utf16le'), test, ['m'])).toEqual(['m']);
});

it.each([
  ['x/p#TestA/b', ['TestA', 'TestA/b', 'TestA/b/c']],
  ['*#TestA/b/*', ['TestA', 'TestA/b', 'TestA/b/c']],
  ['x/p#TestA/*/c', ['TestA', 'TestA/b/c']],
  ['x/p#Test*/z', []],
])('the subtest %s of Go excuses its named parents, but no siblings', async (content, expected) => {
  const test = { id: 'x/p#TestA', suite: 'x/p', name: 'TestA', group: 'x/p' };
  expect(await excused(content, test, ['TestA', 'TestA/b', 'TestA/b/c', 'TestA/d'])).toEqual(expected);
});

it.each([
  ['a.js#*all*', false],
  ['a.js#*"after all" hook*', false],
  ['z.js', false],
  ['z.js#*', false],
  ['*z.js*', false],
  ['a.js#"after all" hook*', true],
  ['*after all*', true],
  ['*#*after all*', true],
])('the entry %s excuses a shared hook: %s', async (list, expected) => {
  const { isQuarantined } = await readQuarantine(join((await projectFolder({ list })).path, 'list'));
  const file = { id: 'z.js', suite: 'z.js', name: null, group: 'z.js' };
  expect(isQuarantined(file, { suite: 'z.js', name: '"after all" hook in "{root}"', isShared: true })).toBe(expected);
});
