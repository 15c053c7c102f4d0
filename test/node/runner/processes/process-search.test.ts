import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { searchProcesses } from '../../../../node/runner/processes/process-search.ts';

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
