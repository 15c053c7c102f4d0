import { describe, expect, test } from 'vitest';
import { suiteOf } from '../../layers/test-runs/run/frameworks/suite-of.ts';
import { needs } from '../../support/needs/needs.ts';
import { comparePytest, FILES, PYTEST } from './pytest-suites.ts';

comparePytest('a limit for the whole session that no batch would reach', [], {
  ends: 'failed',
  files: {
    'test_a.py': 'def test_a(): pass',
    'test_b.py': 'def test_b(): pass',
    'conftest.py': `ran = []
def pytest_runtest_call(item): ran.append(item)
def pytest_sessionfinish(): assert len(ran) < 2`,
  },
});

describe('with pytest', needs('pytest'), () => {
  test('keeps the results before a crash, and names its test', async () => {
    const suite = await suiteOf({ 'test_a.py': 'import os\ndef test_a(): pass\ndef test_b(): os._exit(0)' }, PYTEST);
    expect(await suite.run()).toMatchObject({
      summary: ['passed test_a#test_a'],
      unfinished: { test: 'test_a.py::test_b' },
    });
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

  test('shows a session fixture the tests of other batches', async () => {
    const files = {
      'conftest.py': `import pytest
@pytest.fixture(scope="session", autouse=True)
def unique_names(request):
    names = [item.name for item in request.session.items]
    assert len(names) == len(set(names))`,
      'test_a.py': 'def test_same(): pass',
      'test_b.py': 'def test_same(): pass',
    };
    const suite = await suiteOf(files, PYTEST);
    expect((await suite.run((await suite.list()).slice(1))).summary).toEqual(['failed test_b#test_same']);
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
      'test_c.py': FILES['t/test_absent.py'],
    };
    // A single worker would claim all units before its first test.
    const suite = await suiteOf(files, ['env', 'QUORATE_TEST_WORKERS=2', ...PYTEST]);
    const ran = await suite.run((await suite.list()).toSorted((a, b) => a.id.localeCompare(b.id)));
    expect(ran).toMatchObject({ summary: ['passed test_a#test_a'], error: expect.stringContaining('rows are left') });
    expect(ran.problem).toBeUndefined();
  });
});
