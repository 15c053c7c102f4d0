import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { NodeWarnings } from '../../../../node/platform/node-warnings.ts';
import { JobCommandLine } from '../../../../node/worker/files/job-command-line.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';

async function setUp() {
  const temp = await makeTempFolder('command-line');
  onTestFinished(() => temp.remove());
  const install = vi.fn(async (folder: string): Promise<void> => {
    await mkdir(folder, { recursive: true });
  });
  const warnings = new NodeWarnings(pino({ level: 'silent' }));
  const commandLine = new JobCommandLine({ install, warnings }, { dataDir: temp.path });
  return { commandLine, install, warnings, folder: join(temp.path, 'runner/command-line') };
}

describe('the command line for jobs', () => {
  it('is installed once for all jobs that ask for it, and again when it is gone', async () => {
    const { commandLine, install, folder } = await setUp();
    expect(install).not.toHaveBeenCalled();
    expect(await Promise.all([commandLine.prepare(), commandLine.prepare()])).toEqual([folder, folder]);
    await commandLine.prepare();
    expect(install).toHaveBeenCalledTimes(1);
    await rm(folder, { recursive: true });
    await commandLine.prepare();
    expect(install).toHaveBeenCalledTimes(2);
  });

  it('is left out if it cannot be installed, and tried again for the next job', async () => {
    const { commandLine, install, warnings, folder } = await setUp();
    install.mockRejectedValueOnce(new Error('the disk is full'));
    expect(await commandLine.prepare()).toBeNull();
    expect(warnings.list()).toMatchObject([{ code: 'commandLineMissing' }]);
    expect(await commandLine.prepare()).toEqual(folder);
    expect(warnings.list()).toEqual([]);
  });
});
