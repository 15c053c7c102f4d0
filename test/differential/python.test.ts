import { describe, expect, test } from 'vitest';
import { compareWithFramework, type PlantedSuite } from './compare-with-framework.ts';
import { startHere } from '../support/command-line/command-here.ts';
import { needs } from '../support/needs/needs.ts';
import { PYTHON } from '../support/needs/tools-folder.ts';
import { projectFolder } from '../support/workloads/project-folder.ts';

function compare(title: string, modules: readonly string[], suite: PlantedSuite): void {
  const [first] = modules;
  const need = modules.length > 1 ? 'pytestPlugins' : first === 'pytest' || first === 'django' ? first : 'python';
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
    nameOf: ({ name }) => (name.includes(' ') ? null : name),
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

comparePytest('the snapshots of a removed file', ['syrupy'], {
  ends: 'failed',
  files: {
    'test_a.py': 'def test_a(snapshot): assert 1 == snapshot',
    'test_b.py': 'def test_b(): pass',
    '__snapshots__/test_a.ambr': '# serializer version: 1\n# name: test_a\n  1\n# ---\n',
    '__snapshots__/test_gone.ambr': '# serializer version: 1\n# name: test_gone\n  1\n# ---\n',
  },
});

comparePytest('a limit for the whole session that no batch would reach', [], {
  ends: 'failed',
  files: {
    ...CART,
    'conftest.py': `ran = []
def pytest_runtest_call(item): ran.append(item)
def pytest_sessionfinish(): assert len(ran) < 2`,
  },
});

const UNITTEST_WORDS: Record<string, string> = { ok: 'passed', skipped: 'skipped', expected: 'skipped' };

function compareUnittest(
  title: string,
  suite: Pick<PlantedSuite, 'files' | 'ends'>,
  words = ['unittest', 'discover'],
): void {
  compare(title, words.slice(0, 1), {
    ...suite,
    command: [PYTHON, '-m', ...words],
    flags: ['--retries', '0'],
    reference: {
      args: [words[0] === 'django' ? '-v2' : '-v'],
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

describe('a file that cannot be imported', needs('pytest'), () => {
  test.each([
    ['pytest', [], 1],
    ['unittest', [], 1],
    ['unittest', ['--exclude', 'broken'], 0],
  ])('with --filter, %s and %j, ends the run with %d', async (module, more, code) => {
    const source = 'import unittest\nclass A(unittest.TestCase):\n    def test_wanted(self): pass';
    const { path } = await projectFolder({ 'test_a.py': source, 'test_broken.py': `import missing\n${source}` });
    const flags = ['-C', path, '--local', '--no-history', '--workers', '1', '--retries', '0', '--filter', 'wanted'];
    const env = { PATH: process.env['PATH'] ?? '', PYTEST_DISABLE_PLUGIN_AUTOLOAD: '1' };
    const { ended } = startHere(['test', ...flags, ...more, '--', PYTHON, '-m', module], env);
    expect(await ended).toMatchObject({ code, stdout: expect.stringContaining('1 passed') });
  });
});

const DJANGO_TESTS = `import os, django.db, django.test
from django.contrib.auth.models import Group
class A(django.test.TransactionTestCase):
    def test_flushes(self): os.environ["FLUSHED"] = "1"
class B(django.test.TestCase):
    def test_precedes_flushes(self): assert "FLUSHED" not in os.environ
    def test_planted(self): self.assertEqual(Group.objects.count(), 1)
    def test_own_database(self):
        worker = os.environ.get("QUORATE_TEST_WORKER")
        assert django.db.connection.settings_dict["NAME"] == ("t_gw%d" % (int(worker) - 1) if worker else "t")`;

compareUnittest(
  'the order and the databases of Django',
  {
    ends: 'failed',
    files: {
      'settings.py': `INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes"]
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "real", "TEST": {"NAME": "t"}}}`,
      'test_a.py': DJANGO_TESTS,
      'test_b.py': DJANGO_TESTS,
      'test_c.py': DJANGO_TESTS,
    },
  },
  ['django', 'test', '--settings=settings'],
);
