import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { succeeds, suiteOf } from './suite-of.ts';

const PYTEST = ['env', 'PYTEST_DISABLE_PLUGIN_AUTOLOAD=1', 'PYTHONPATH=lib', 'python3', '-m', 'pytest'];
const hasModule = (name: string) => succeeds(`python3 -c 'import importlib.util as u; u.find_spec("${name}").name'`);
const isInstalled = hasModule('pytest');
const FILES = {
  't/test_a.py': `import pytest
class TestK:
    def test_fails(self):
        print("a clue")
        assert 1 == 2
@pytest.mark.parametrize("x", ["'ü\\n", __file__])
def test_p(x): pass
@pytest.mark.skip(reason="later")
def test_skipped(): pass
def test_unwanted(): pass`,
  't/test_broken.py': 'import missing',
  't/test_other.py': 'def test_other(): pass',
};

beforeEach(({ skip }) => skip(!isInstalled, 'pytest is not installed'));

test('runs exactly the batch, within the selection of the user, continuing after failures', async () => {
  const suite = await suiteOf(FILES, [...PYTEST, 't', '-x', '-k', 'not unwanted', '--junitxml=own.xml']);
  const tests = await suite.list();
  const { summary, cases, error } = await suite.run(tests.slice(0, -1));
  expect(summary).toEqual([
    'failed t.test_broken',
    'failed t.test_a.TestK#test_fails',
    "passed t.test_a#test_p['\\xfc\\n]",
    'passed t.test_a#test_p[t/test_a.py]',
    'skipped t.test_a#test_skipped',
  ]);
  expect(tests[4]).toMatchObject({ id: 't/test_a.py::test_skipped', group: 't/test_a.py', tags: ['skip'] });
  expect(cases[0]).toMatchObject({ outside: true, output: expect.stringContaining("No module named 'missing'") });
  expect(cases[1]).toMatchObject({ message: 'assert 1 == 2', output: expect.stringContaining('---\na clue') });
  expect(error).toBeUndefined();
  expect(existsSync(join(suite.root, 'own.xml'))).toBe(false);
});

test('lists whole files on request', async () => {
  const suite = await suiteOf(FILES, [...PYTEST, ...Object.keys(FILES)], { split: 'file' });
  const { cases } = await suite.run((await suite.list()).filter(({ id }) => id === 't/test_a.py'));
  expect(cases).toHaveLength(5);
});

test('keeps the results before a crash, and names its test', async () => {
  const suite = await suiteOf({ 'test_a.py': 'import os\ndef test_a(): pass\ndef test_b(): os._exit(0)' }, PYTEST);
  expect(await suite.run()).toMatchObject({
    summary: ['passed test_a#test_a'],
    unfinished: { test: 'test_a.py::test_b' },
  });
});

test('distinguishes an empty suite from a wrong path', async () => {
  expect(await (await suiteOf({}, PYTEST)).list()).toEqual([]);
  await expect((await suiteOf({}, [...PYTEST, 'nowhere'])).list()).rejects.toThrow('exit code 4');
});

test('does not pass a test that was never called', async () => {
  const suite = await suiteOf({ 'test_a.py': 'def test_a(): assert False' }, [...PYTEST, '--setup-only']);
  expect((await suite.run()).summary).toEqual(['skipped test_a#test_a']);
});

test('does not blame the last test for the teardown of a shared fixture', async () => {
  const source = `import pytest
@pytest.fixture(scope="module")
def shared():
    yield
    raise RuntimeError("rows are left")
@pytest.fixture
def own():
    yield
    raise RuntimeError("its own fault")
def test_uses(shared): pass
def test_own(own): pass
def test_last(): pass`;
  expect(await (await suiteOf({ 'test_a.py': source }, PYTEST)).run()).toMatchObject({
    summary: ['passed test_a#test_uses', 'failed test_a#test_own', 'passed test_a#test_last'],
    error: expect.stringMatching(/^the teardown of the fixture shared .*rows are left/s),
  });
});
