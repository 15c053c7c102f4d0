import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

const ROOT = join(import.meta.dirname, '../../..');
const RUN_MS = 300_000;

function whatIsMissing(): string | null {
  const isMissing = (program: string): boolean => spawnSync('sh', ['-c', `command -v ${program}`]).status !== 0;
  const programs = ['slurmctld', 'slurmd', 'sbatch', 'munged', 'ip'].filter(isMissing);
  if (programs.length > 0) return `not installed: ${programs.join(', ')}`;
  const namespaces = spawnSync('unshare', ['--net', '--uts', '--pid', '--fork', '--mount-proc', 'true']);
  return namespaces.status === 0 ? null : 'this user cannot create namespaces';
}

// The members must be in the network namespace of Slurm, so the test runs in a process of its own.
it('runs a pool in a real Slurm', { timeout: RUN_MS + 10_000 }, async ({ skip, signal }) => {
  const missing = whatIsMissing();
  if (missing !== null && process.env['TEST_REQUIRE_SLURM'] === undefined) skip(missing);
  expect(missing).toBeNull();
  const vitest = [process.execPath, 'node_modules/vitest/vitest.mjs', 'run', '--project', 'engines'];
  const { stdout, stderr } = await promisify(execFile)(
    'test/engines/slurm/with-slurm',
    [...vitest, 'engines/slurm/cluster'],
    {
      cwd: ROOT,
      env: { ...process.env, NO_COLOR: '1' },
      signal,
      timeout: RUN_MS,
      // `unshare` ignores TERM while it waits.
      killSignal: 'SIGKILL',
    },
  );
  process.stderr.write(stderr);
  expect(stdout).toMatch(/Tests +1 passed/);
});
