import { appendFileSync, truncateSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { runnerLayout } from '../../../../node/platform/attempts/attempt-layout.ts';
import { readLogTail } from '../../../../node/worker/supervisor/runner-process.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';

it('reports the end of the log of a runner process, however long the log is', async () => {
  const layout = runnerLayout(await tempFolder());
  expect(readLogTail(layout)).toBe('');
  writeFileSync(layout.logFile, 'no free processes\n');
  expect(readLogTail(layout)).toBe('no free processes');
  truncateSync(layout.logFile, 3 * 1024 ** 3);
  appendFileSync(layout.logFile, 'no free memory\n');
  expect(readLogTail(layout)).toMatch(/no free memory$/);
});
