import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { cleanEnvironment } from '../../support/nodes/node-process.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';
import { needs } from '../../support/needs/needs.ts';
import { PYTHON } from '../../support/needs/tools-folder.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../../..');
const PACKAGE = join(ROOT, 'clients/python');

const cluster = useSharedCluster({ size: 1 });

it(
  'the installed Python client passes its tests with a cluster',
  needs('pytest', 'pythonTools', 'pythonLibraries'),
  async () => {
    const cwd = cluster().folder;
    const installed = join(cwd, 'python');
    const offline = ['--no-index', '--no-deps', '--no-build-isolation'];
    await run(PYTHON, ['-m', 'pip', 'install', ...offline, '--target', installed, PACKAGE]);

    const env = cleanEnvironment({
      PYTHONPATH: installed,
      PYTEST_DISABLE_PLUGIN_AUTOLOAD: '1',
      PYTHONDONTWRITEBYTECODE: '1',
      QUORATE_URL: (await cluster().urls()).join(','),
      QUORATE_TOKEN: await cluster().adminToken(),
    });
    const pytest = ['-m', 'pytest', '--basetemp', join(cwd, 'pytest'), join(PACKAGE, 'tests/test_cluster.py')];
    const { stdout } = await run(PYTHON, pytest, { cwd, env, timeout: 170_000 }).catch(
      (error: unknown) => error as { readonly stdout: string },
    );
    expect(stdout, stdout).toMatch(/= \d+ passed in /);
  },
);
