import { describe } from 'vitest';
import { compareWithFramework, type PlantedSuite } from './compare-with-framework.ts';
import { needs } from '../support/needs/needs.ts';
import { PYTHON } from '../support/needs/tools-folder.ts';

function compare(title: string, modules: readonly string[], suite: PlantedSuite): void {
  const need = modules.length > 1 ? 'pytestPlugins' : modules[0] === 'pytest' ? 'pytest' : 'python';
  describe(modules.join(', '), needs(need), () => compareWithFramework(title, suite));
}

const PYTEST_WORDS = { PASSED: 'passed', FAILED: 'failed', XPASS: 'passed', XFAIL: 'skipped', SKIPPED: 'skipped' };

function comparePytest(
  title: string,
  plugins: readonly string[],
  { args = [], ...suite }: Pick<PlantedSuite, 'files' | 'ends'> & { args?: readonly string[] },
): void {
  const entries: Record<string, string> = {
    pytest_cov: 'pytest_cov.plugin',
    xdist: 'xdist.plugin',
    pytest_order: 'pytest_order.plugin',
  };
  compare(title, ['pytest', ...plugins], {
    ...suite,
    command: [PYTHON, '-m', 'pytest', ...plugins.flatMap((name) => ['-p', entries[name] ?? name]), ...args],
    // Units that happen to share a batch would hide a wrong division.
    flags: ['--batch-size', '1', '--retries', '0'],
    env: { PYTEST_DISABLE_PLUGIN_AUTOLOAD: '1', COLUMNS: '300' },
    reference: {
      args: ['-v'],
      read: (_, output) =>
        Object.entries(PYTEST_WORDS).flatMap(([word, status]) => {
          const line = new RegExp(`^(?:\\S+::(\\S+) ${word}|\\[gw.* ${word} \\S+::([^\\s@]+))`, 'gm');
          return Array.from(output.matchAll(line), ([, alone, distributed]) => `${alone ?? distributed} ${status}`);
        }),
    },
  });
}

comparePytest('tests that depend on their neighbours', [], {
  args: ['--doctest-modules'],
  ends: 'failed',
  files: {
    'shop.py': 'TAX = 1\ndef net():\n    """\n    >>> 1 + 1\n    3\n    """',
    'test_a.py': `import pytest, shop
seen = []
def test_leaves_state(): seen.append(1)
def test_needs_state(): assert seen
def test_suffers_from_state(): assert not seen
def test_suffers_from_import(): assert shop.TAX == 1
@pytest.mark.xfail(strict=True)
def test_strict(): pass
@pytest.mark.xfail
def test_expected(): assert False`,
    'test_b.py': 'import shop\ndef test_needs_import(): assert shop.TAX == 2',
    'test_c.py': 'import shop\nshop.TAX = 2\ndef test_c(): pass',
  },
});

const CART = {
  'cart.py': 'def add(a):\n    if a:\n        return 1\n    return 2\ndef refund():\n    return 3\n',
  'test_a.py': 'import cart\ndef test_a(): cart.add(0)',
  'test_b.py': 'import cart\ndef test_b(): cart.add(1)',
};

// 7 of 8 statements and branches are covered.
comparePytest('coverage that reaches its threshold only when it is merged', ['pytest_cov'], {
  args: ['--cov=cart', '--cov-branch', '--cov-fail-under=87'],
  ends: 'passed',
  files: CART,
});

comparePytest('coverage below the threshold of its configuration', ['pytest_cov'], {
  args: ['--cov=cart'],
  ends: 'failed',
  files: { ...CART, '.coveragerc': '[run]\nbranch = true\n[report]\nfail_under = 88\nprecision = 1' },
});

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

const snapshots = (...names: string[]): string =>
  `# serializer version: 1\n${names.map((name) => `# name: ${name}\n  1\n# ---\n`).join('')}`;
const SNAPSHOTS = {
  'test_a.py': 'def test_a(snapshot): assert 1 == snapshot',
  'test_b.py': `import pytest
def test_b(snapshot): assert 1 == snapshot
@pytest.mark.skip
def test_later(snapshot): pass`,
  '__snapshots__/test_a.ambr': snapshots('test_a'),
  '__snapshots__/test_b.ambr': snapshots('test_b', 'test_later'),
};

comparePytest('snapshots that other batches use', ['syrupy'], { ends: 'passed', files: SNAPSHOTS });

comparePytest('an unused snapshot', ['syrupy'], {
  ends: 'failed',
  files: { ...SNAPSHOTS, '__snapshots__/test_a.ambr': snapshots('test_a', 'test_gone') },
});

comparePytest('the snapshots of a removed file', ['syrupy'], {
  ends: 'failed',
  files: { ...SNAPSHOTS, '__snapshots__/test_gone.ambr': snapshots('test_gone') },
});

const UNITTEST_WORDS: Record<string, string> = { ok: 'passed', skipped: 'skipped', expected: 'skipped' };

function compareUnittest(title: string, suite: Pick<PlantedSuite, 'files' | 'ends'>): void {
  compare(title, ['unittest'], {
    ...suite,
    command: [PYTHON, '-m', 'unittest', 'discover'],
    reference: {
      args: ['-v'],
      read: (_, output) =>
        Array.from(
          output.matchAll(/(test\w+) \(\S+\) \.\.\. (ok|skipped|expected)?/g),
          ([, name, word = '']) => `${name} ${UNITTEST_WORDS[word] ?? 'failed'}`,
        ),
    },
  });
}

compareUnittest('all outcomes of unittest', {
  ends: 'failed',
  files: {
    'shop.py': 'TAX = 1',
    'test_a.py': `import shop, unittest
seen = []
class A(unittest.TestCase):
    def test_1_leaves_state(self): seen.append(1)
    def test_2_needs_state(self): self.assertTrue(seen)
    def test_3_suffers_from_state(self): self.assertFalse(seen)
    def test_suffers_from_import(self): self.assertEqual(shop.TAX, 1)
    def test_subtests(self):
        for n in (0, 1):
            with self.subTest(n=n): self.assertTrue(n)
    @unittest.expectedFailure
    def test_expected(self): self.fail()
    @unittest.expectedFailure
    def test_unexpected(self): pass
    def test_skipped(self): self.skipTest("later")`,
    'test_b.py': `import shop, unittest
shop.TAX = 2
class B(unittest.TestCase):
    def check(self): pass
    def test_loaded(self): self.assertEqual(shop.TAX, 3)
    def test_not_loaded(self): self.fail()
class Suite(unittest.TestSuite):
    def run(self, result):
        shop.TAX = 3
        return super().run(result)
def load_tests(loader, tests, pattern): return Suite([B("test_loaded")])`,
    'test_broken.py': 'import missing',
    'test_unwanted.py': 'import unittest\nraise unittest.SkipTest("not here")',
  },
});

compareUnittest('a failure after the last test of unittest', {
  ends: 'failed',
  files: {
    'test_a.py': `import unittest
def tearDownModule(): raise RuntimeError("rows are left")
class A(unittest.TestCase):
    def test_a(self): pass`,
  },
});
