import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { needs } from '../support/needs/needs.ts';
import { PYTHON } from '../support/needs/tools-folder.ts';

const ROOT = join(import.meta.dirname, '../..');

describe('the Python code', needs('pytest', 'pythonTools'), () => {
  // The tests of the client that need a cluster are in test/e2e/clients.
  it.each([
    ['ruff format --check', '.'],
    ['ruff check', '.'],
    ['mypy', 'clients/python'],
    ['pytest --quiet --ignore-glob */test_cluster*', 'clients/python'],
  ])('passes `%s` in %s', (command, folder) => {
    const env = {
      ...process.env,
      PYTHONDONTWRITEBYTECODE: '1',
      PYTEST_DISABLE_PLUGIN_AUTOLOAD: '1',
      MYPY_CACHE_DIR: join(ROOT, 'node_modules/.cache/mypy'),
    };
    const options = { cwd: join(ROOT, folder), env, encoding: 'utf8' } as const;
    const { status, stdout, stderr } = spawnSync(PYTHON, ['-m', ...command.split(' ')], options);
    expect(status, stdout + stderr).toBe(0);
  });
});
