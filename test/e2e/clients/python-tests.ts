import { execFile } from 'node:child_process';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { PYTHON } from '../../support/needs/tools-folder.ts';
import type { TestCluster } from '../../support/nodes/cluster.ts';
import { cleanEnvironment } from '../../support/nodes/node-process.ts';

const run = promisify(execFile);
const PACKAGE = join(import.meta.dirname, '../../../clients/python');
/** Ends before the limit of the test, so that a hang shows the output of pytest. */
const PYTEST_MS = 540_000;

/**
 * Installs the Python client, and runs some of its tests with a cluster.
 * @param tests a file in `clients/python/tests`, or the id of a test in such a file
 */
export async function expectPythonTestsToPass(cluster: TestCluster, tests: string): Promise<void> {
  const cwd = await mkdtemp(join(cluster.folder, 'python-'));
  const installed = join(cwd, 'installed');
  const offline = ['--no-index', '--no-deps', '--no-build-isolation'];
  await run(PYTHON, ['-m', 'pip', 'install', ...offline, '--target', installed, PACKAGE]);

  const env = cleanEnvironment({
    PYTHONPATH: installed,
    PYTEST_DISABLE_PLUGIN_AUTOLOAD: '1',
    PYTHONDONTWRITEBYTECODE: '1',
    QUORATE_URL: (await cluster.urls()).join(','),
    QUORATE_TOKEN: await cluster.adminToken(),
  });
  const pytest = ['-m', 'pytest', '--basetemp', join(cwd, 'pytest'), join(PACKAGE, 'tests', tests)];
  const { stdout } = await run(PYTHON, pytest, { cwd, env, timeout: PYTEST_MS }).catch(
    (error: unknown) => error as { readonly stdout: string },
  );
  expect(stdout, stdout).toMatch(/= \d+ passed in /);
}
