import { describe } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { PYTHON } from '../../support/needs/tools-folder.ts';
import { compareWithFramework, type PlantedSuite } from '../compare-with-framework.ts';

export const PYTEST = ['env', 'PYTEST_DISABLE_PLUGIN_AUTOLOAD=1', 'PYTHONPATH=lib', PYTHON, '-m', 'pytest'];
export const FILES = {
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
  't/test_absent.py': 'import pytest\npytest.importorskip("missing")',
  't/test_other.py': 'def test_other(): pass',
};

const PYTEST_WORDS = { PASSED: 'passed', FAILED: 'failed', XPASS: 'passed', XFAIL: 'skipped', SKIPPED: 'skipped' };

export function comparePytest(
  title: string,
  plugins: readonly string[],
  { args = [], ...suite }: Pick<PlantedSuite, 'files' | 'ends'> & { args?: readonly string[] },
): void {
  const entries: Record<string, string> = {
    pytest_cov: 'pytest_cov.plugin',
    xdist: 'xdist.plugin',
    pytest_order: 'pytest_order.plugin',
  };
  const planted: PlantedSuite = {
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
  };
  const need = plugins.length > 0 ? 'pytestPlugins' : 'pytest';
  describe(['pytest', ...plugins].join(', '), needs(need), () => compareWithFramework(title, planted));
}
