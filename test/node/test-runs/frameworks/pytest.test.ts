import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { suiteOf } from './suite-of.ts';
import { needs } from '../../../support/needs/needs.ts';
import { PYTHON } from '../../../support/needs/tools-folder.ts';

const PYTEST = ['env', 'PYTEST_DISABLE_PLUGIN_AUTOLOAD=1', 'PYTHONPATH=lib', PYTHON, '-m', 'pytest'];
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

describe('with pytest', needs('pytest'), () => {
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
    expect(tests[4]).toMatchObject({ id: 't/test_a.py::test_skipped', unit: 't/test_a.py', tags: ['skip'] });
    expect(cases[0]).toMatchObject({ outside: true, message: "ModuleNotFoundError: No module named 'missing'" });
    expect(cases[1]).toMatchObject({ file: 't/test_a.py', selector: ['t/test_a.py::TestK::test_fails'] });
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
    const empty = await suiteOf({ 'test_a.py': 'import pytest\npytest.importorskip("missing")' }, PYTEST);
    expect(await empty.list()).toEqual([]);
    expect(empty.framework.configured?.().allowsEmpty).toBeUndefined();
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

  test('ends with its usual teardown where another worker has taken over', async () => {
    const files = {
      'conftest.py': `import os, pytest
@pytest.fixture(scope="session", autouse=True)
def shared():
    yield
    raise RuntimeError("rows are left")`,
      'test_a.py': 'import os\ndef test_a(): os.mkdir(os.environ["QUORATE_TEST_IN"] + "/claim-1")',
      'test_b.py': 'def test_b(): pass',
      'test_c.py': 'import missing',
    };
    const suite = await suiteOf(files, PYTEST);
    const ran = await suite.run((await suite.list()).toSorted((a, b) => a.id.localeCompare(b.id)));
    expect(ran).toMatchObject({ summary: ['passed test_a#test_a'], error: expect.stringContaining('rows are left') });
    expect(ran.problem).toBeUndefined();
  });

  test.each([
    ['a wrapper that only passes on the failure', '', '|| exit 2', false],
    ['a later command of a wrapper', '', '&& false', true],
    ['a plugin', 'def pytest_sessionfinish(session): session.exitstatus = 1', '', true],
  ])('distinguishes a failed test from the exit code of %s', async (_, conftest, rest, isError) => {
    const files = { 'conftest.py': conftest, 'test_a.py': 'def test_a(): assert False' };
    const suite = await suiteOf(files, ['sh', '-c', `${PYTEST.toSpliced(2, 1).join(' ')} ${rest}`], { name: 'pytest' });
    const ran = await suite.run([{ id: 'test_a.py::test_a', suite: 'test_a', name: 'test_a', group: 'test_a.py' }]);
    expect([ran.summary, 'error' in ran]).toEqual([['failed test_a#test_a'], isError]);
  });

  test.for([
    ['-n2', [undefined, undefined, undefined]],
    ['-n1', ['test_a.py', 'test_a.py', 'test_a.py']],
    ['-n2 --dist=loadfile', ['test_a.py', 'test_a.py', 'test_a.py']],
    ['-n2 --dist=loadscope', ['test_a.py::TestK', 'test_a.py::TestK', 'test_a.py']],
    ['-n2 --dist=loadgroup', [undefined, '@g', '@g']],
  ] as const)('divides a file as xdist does with %s', needs('pytestPlugins'), async ([flags, units]) => {
    const source = `import pytest
class TestK:
    def test_a(self): pass
    @pytest.mark.xdist_group("g")
    def test_b(self): pass
@pytest.mark.xdist_group(name="g")
def test_c(): pass`;
    const suite = await suiteOf({ 'test_a.py': source }, [...PYTEST, '-pxdist.plugin', ...flags.split(' ')]);
    expect((await suite.list()).map(({ unit }) => unit)).toEqual(units);
  });

  test('gives the listing and all batches one random seed', needs('pytestPlugins'), async () => {
    const source = `import pytest
def pytest_generate_tests(metafunc): metafunc.parametrize("seed", [metafunc.config.option.randomly_seed])
def test_a(seed): pass`;
    const { cases } = await (await suiteOf({ 'test_a.py': source }, [...PYTEST, '-ppytest_randomly'])).run();
    expect(cases[0]?.selector?.join(' ')).toMatch(/^test_a.py::test_a\[(\d+)\] --randomly-seed=\1$/);
  });

  test('updates and removes only the snapshots of its own files', needs('pytestPlugins'), async () => {
    const old = (name: string) =>
      `# serializer version: 1\n# name: ${name}\n  0\n# ---\n# name: test_gone\n  0\n# ---\n`;
    const files = {
      'test_a.py': 'def test_a(snapshot): assert 1 == snapshot',
      'test_b.py': 'def test_b(snapshot): assert 1 == snapshot',
      '__snapshots__/test_a.ambr': old('test_a'),
      '__snapshots__/test_b.ambr': old('test_b'),
    };
    const suite = await suiteOf(files, [...PYTEST, '-psyrupy', '--snapshot-update']);
    await suite.run((await suite.list()).slice(0, 1));
    const folder = join(suite.root, '__snapshots__');
    expect(suite.framework.updatesFiles).toBe(true);
    expect(readdirSync(folder).map((name) => readFileSync(join(folder, name), 'utf8'))).toEqual([
      '# serializer version: 1\n# name: test_a\n  1\n# ---\n',
      old('test_b'),
    ]);
  });

  test('allows an empty suite if a hook does, and names that hook', async () => {
    const suite = await suiteOf({ 'conftest.py': 'def pytest_sessionfinish(session): session.exitstatus = 0' }, PYTEST);
    expect(await suite.list()).toEqual([]);
    expect(suite.framework.configured?.()).toEqual({
      allowsEmpty: true,
      notices: [expect.stringContaining('pytest_sessionfinish of conftest')],
    });
  });
});
