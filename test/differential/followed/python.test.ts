import { describe, expect, test } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { PYTHON } from '../../support/needs/tools-folder.ts';
import { compareFollowed } from './run-followed.ts';

const testOf = (call: string): string =>
  `import unittest, cart\nclass T(unittest.TestCase):\n    def test(self):\n        self.assertTrue(cart.${call})\n`;
const FILES = {
  'cart.py':
    'def add(a):\n    if a:\n        return 1\n    return 2\ndef refund():\n    return 3\ndef drop():\n    return 4\n',
  'test_a.py': testOf('add(0)'),
  'test_b.py': testOf('add(1)'),
  'other/check_a.py': testOf('refund()'),
  'other/check_b.py': testOf('add(1)'),
};
const DJANGO = {
  'manage.py': `import os\nos.environ["DJANGO_SETTINGS_MODULE"] = "settings"
from django.core.management import execute_from_command_line\nexecute_from_command_line()\n`,
  'settings.py': 'SECRET_KEY = "x"\n',
};
const ALONE = ['env', 'PYTEST_DISABLE_PLUGIN_AUTOLOAD=1', PYTHON, '-m'];
const PYTEST = [...ALONE, 'pytest', '-p', 'pytest_cov.plugin', '--cov=cart'];
const RUN = [...ALONE, 'coverage', 'run', '--source=.'];
const OTHERS = ['other/check_a.py', 'other/check_b.py'];
const COVERAGE = `${PYTHON} -m coverage`;
const REPORT = `${COVERAGE} report -m`;

describe('pytest-cov', needs('pytestPlugins'), () => {
  test('leaves its data and its reports', async () => {
    const commands = [[...PYTEST, '--cov-branch', '--cov-report=lcov:out/all.lcov']];
    expect(await compareFollowed({ files: FILES, commands, later: `${REPORT}; cat out/all.lcov` })).toContain('BRH:2');
  });

  test('checks a threshold together with the data of an earlier session', async () => {
    const commands = [PYTEST, [...PYTEST, '--cov-append', '--cov-fail-under=87', ...OTHERS]];
    expect(await compareFollowed({ files: FILES, commands, later: REPORT })).toContain('88%');
  });

  test('keeps the context of each test', async () => {
    // From Python 3.14, the default core of coverage.py does not support contexts.
    const commands = [['env', 'COVERAGE_CORE=ctrace', ...PYTEST.slice(1), '--cov-context=test']];
    expect(await compareFollowed({ files: FILES, commands, later: `${REPORT} --contexts=test_b` })).toContain('25%');
  });

  test('leaves its data after a failed test, and writes no JUnit file without tests', async () => {
    const files = { ...FILES, 'test_c.py': testOf('drop() < 0') };
    const commands = [[...PYTEST, '--cov-fail-under=100', '--junitxml=junit.xml']];
    const later = `${REPORT}; grep -s 'tests="0"' junit.xml || :`;
    expect(await compareFollowed({ files, commands, later, task: 'report' })).toContain('88%');
  });
});

describe('coverage run', needs('pytestPlugins'), () => {
  test('leaves the data of pytest, and appends that of unittest', async () => {
    const commands = [
      [...RUN, '--branch', '-m', 'pytest', ...OTHERS],
      [...RUN, '--branch', '-a', '-m', 'unittest'],
    ];
    expect(await compareFollowed({ files: FILES, commands, later: REPORT })).toMatch(/cart.py .* 90%/);
  });

  test('leaves a file for each start in parallel mode', async () => {
    const files = { ...FILES, '.coveragerc': '[run]\nparallel = true\ndata_file = data/measured' };
    const commands = [
      [...RUN, '-m', 'unittest'],
      [...RUN, '-m', 'pytest', ...OTHERS],
    ];
    const later = `ls data | wc -l; ${COVERAGE} combine -q && ${REPORT}`;
    expect(await compareFollowed({ files, commands, later })).toMatch(/cart.py .* 88%/);
  });

  test('leaves the data of Django', needs('django'), async () => {
    const script = { files: { ...FILES, ...DJANGO }, commands: [[...RUN, 'manage.py', 'test']], later: REPORT };
    expect(await compareFollowed(script)).toMatch(/cart.py .* 75%/);
  });
});
