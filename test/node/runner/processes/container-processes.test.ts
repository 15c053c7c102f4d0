import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { jobInContainer } from '../../../../node/runner/processes/container-processes.ts';
import type { JobProcesses } from '../../../../node/runner/launch/job-processes.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';

test('signals wait while the container starts, except for KILL, so that they do not end its services', async () => {
  const folder = await tempFolder();
  const files = { log: join(folder, 'log'), pid: join(folder, 'pid') };
  const signals: string[] = [];
  const all: JobProcesses = {
    groups: new Map(),
    start: (launch) => launch(),
    join: (request) => request,
    signal: (_first, name) => void signals.push(name),
    hasSurvivors: () => false,
    close: () => ({ used: null, outOfMemory: null }),
  };
  const job = jobInContainer(all, files);
  const signal = (...names: readonly NodeJS.Signals[]) => {
    for (const name of names) job.signal(1, name);
    return signals.splice(0);
  };
  expect(signal('SIGTERM')).toEqual(['SIGTERM']);
  writeFileSync(files.log, '');
  expect(signal('SIGTERM', 'SIGCONT')).toEqual([]);
  expect(signal('SIGKILL')).toEqual(['SIGKILL']);
  expect(signal('SIGINT', 'SIGCONT')).toEqual([]);
  // A process outside of any container.
  writeFileSync(files.pid, String(process.pid));
  await expect.poll(() => signals).toEqual(['SIGINT', 'SIGCONT']);
  job.close();
});
