import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { searchProcesses } from '../../../../node/runner/processes/process-search.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';

test('a process that has the pid of an ended one is not killed with the job of that one', async () => {
  const processes = searchProcesses({ launcher: { adoptsOrphans: true, leftBehind: () => 'maybe' } });
  const job = processes.create({}, { root: '/attempts/ended' });
  const other = spawn('cat', { detached: true, stdio: ['pipe', 'pipe', 'ignore'] });
  const pid = other.pid ?? 0;
  expect(job.hasSurvivors(pid)).toBe(false);
  job.signal(pid, 'SIGKILL');
  other.stdin.end('alive');
  expect(await text(other.stdout)).toBe('alive');
});

test.runIf(process.platform === 'linux')(
  "among the children of the runner's ancestors, the job's daemon is found, but not a visitor of its folder",
  async () => {
    const folder = await makeTempFolder('attempt');
    onTestFinished(() => folder.remove());
    const root = realpathSync(folder.path);
    const work = join(root, 'work');
    mkdirSync(work);
    function startOrphan(env: Record<string, string>): number {
      const options = { cwd: work, env: { PATH: process.env['PATH'], ...env }, encoding: 'utf8' } as const;
      const pid = Number(execFileSync('sh', ['-c', 'sleep 600 >/dev/null 2>&1 & echo $!'], options));
      onTestFinished(() => void process.kill(pid, 'SIGKILL'));
      return pid;
    }
    const daemon = startOrphan({ QUORATE_OUTPUTS: join(root, 'outputs') });
    startOrphan({});
    const processes = searchProcesses({ launcher: { adoptsOrphans: false, leftBehind: () => 'maybe' } });
    const job = processes.create({}, { root });
    // While the daemon is in `exec`, its environment reads as empty.
    await expect.poll(() => job.list?.(2 ** 30)).toEqual([daemon]);
  },
);
