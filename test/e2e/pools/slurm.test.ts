import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { needs } from '../../support/needs/needs.ts';

const ROOT = join(import.meta.dirname, '../../..');
const RUN_MS = 300_000;

// The members must be in the network namespace of Slurm, so the test runs in a process of its own.
it('runs a pool in a real Slurm', { ...needs('slurm', 'networks'), timeout: RUN_MS + 10_000 }, async ({ signal }) => {
  const vitest = [process.execPath, 'node_modules/vitest/vitest.mjs', 'run'];
  const { stdout, stderr } = await promisify(execFile)(
    'test/engines/slurm/with-slurm',
    [...vitest, 'engines/slurm/cluster'],
    {
      cwd: ROOT,
      env: { ...process.env, NO_COLOR: '1', TEST_ENGINE: 'slurm' },
      signal,
      timeout: RUN_MS,
      // `unshare` ignores TERM while it waits.
      killSignal: 'SIGKILL',
    },
  );
  process.stderr.write(stderr);
  expect(stdout).toMatch(/Tests +1 passed/);
});
