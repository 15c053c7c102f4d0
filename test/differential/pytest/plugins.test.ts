import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { suiteOf } from '../../layers/test-runs/run/frameworks/suite-of.ts';
import { needs } from '../../support/needs/needs.ts';
import { comparePytest, PYTEST } from './pytest-suites.ts';

comparePytest('the groups and the numbers of workers', ['xdist'], {
  args: ['-n2', '--dist=loadgroup'],
  ends: 'passed',
  files: {
    'state.py': 'seen = []',
    'test_a.py': `import os, pytest, state
@pytest.mark.xdist_group("g")
def test_first(): state.seen.append(1)
def test_number(worker_id, testrun_uid):
    assert worker_id == os.environ["PYTEST_XDIST_WORKER"]
    assert int(worker_id[2:]) + 1 == int(os.environ.get("QUORATE_TEST_WORKER", int(worker_id[2:]) + 1))
    assert int(worker_id[2:]) < int(os.environ["PYTEST_XDIST_WORKER_COUNT"])
    assert testrun_uid == os.environ["PYTEST_XDIST_TESTRUNUID"]`,
    'test_b.py': 'import pytest, state\n@pytest.mark.xdist_group("g")\ndef test_second(): assert state.seen',
  },
});

comparePytest('dependencies and an order across files', ['pytest_dependency', 'pytest_order'], {
  ends: 'failed',
  files: {
    'state.py': 'seen = []',
    'test_a.py': 'import pytest\n@pytest.mark.dependency(name="made")\ndef test_create(): pass',
    'test_b.py': 'import pytest\n@pytest.mark.dependency(depends=["made"], scope="session")\ndef test_pay(): assert 0',
    'test_c.py': 'import pytest, state\n@pytest.mark.order(2)\ndef test_second(): assert state.seen',
    'test_d.py': 'import pytest, state\n@pytest.mark.order(1)\ndef test_first(): state.seen.append(1)',
  },
});

comparePytest('the snapshots of a removed file', ['syrupy'], {
  ends: 'failed',
  files: {
    'test_a.py': 'def test_a(snapshot): assert 1 == snapshot',
    'test_b.py': 'def test_b(): pass',
    '__snapshots__/test_a.ambr': '# serializer version: 1\n# name: test_a\n  1\n# ---\n',
    '__snapshots__/test_gone.ambr': '# serializer version: 1\n# name: test_gone\n  1\n# ---\n',
  },
});

describe('with plugins of pytest', needs('pytestPlugins'), () => {
  test('updates only the snapshots that a filter selects, and keeps the others', async () => {
    const path = '__snapshots__/test_a.ambr';
    const before = '# serializer version: 1\n# name: test_a\n  0\n# ---\n# name: test_b\n  0\n# ---\n';
    const source = 'def test_a(snapshot): assert 2 == snapshot\ndef test_b(snapshot): assert 3 == snapshot';
    const command = [...PYTEST, '-psyrupy', '--snapshot-update'];
    const suite = await suiteOf({ [path]: before, 'test_a.py': source }, command, { needsList: true });
    expect(await suite.run((await suite.list()).slice(0, 1))).toMatchObject({ exitCode: 0 });
    expect(readFileSync(join(suite.root, path), 'utf8')).toBe(before.replace('0', '2'));
  });

  test.for([
    ['-n2', [undefined, undefined, undefined]],
    ['-n1', ['test_a.py', 'test_a.py', 'test_a.py']],
    ['-n2 --dist=loadfile', ['test_a.py', 'test_a.py', 'test_a.py']],
    ['-n2 --dist=loadscope', ['test_a.py::TestK', 'test_a.py::TestK', 'test_a.py']],
    ['-n2 --dist=loadgroup', [undefined, '@g', '@g']],
  ] as const)('divides a file as xdist does with %s', async ([flags, units]) => {
    const source = `import pytest
class TestK:
    def test_a(self): pass
    @pytest.mark.xdist_group("g")
    def test_b(self): pass
@pytest.mark.xdist_group(name="g")
def test_c(): pass`;
    const suite = await suiteOf({ 'test_a.py': source }, [...PYTEST, '-pxdist.plugin', ...flags.split(' ')], {
      hasConsent: true,
    });
    expect((await suite.list()).map(({ unit }) => unit)).toEqual(units);
  });

  test('gives the listing and all batches one random seed', async () => {
    const source = `import pytest
def pytest_generate_tests(metafunc): metafunc.parametrize("seed", [metafunc.config.option.randomly_seed])
def test_a(seed): pass`;
    const { cases } = await (await suiteOf({ 'test_a.py': source }, [...PYTEST, '-ppytest_randomly'])).run();
    expect(cases[0]?.selector?.join(' ')).toMatch(/^test_a.py::test_a\[(\d+)\] --randomly-seed=\1$/);
  });
});
