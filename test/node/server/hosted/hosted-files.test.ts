import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { HostedFiles, type HostedFilesDependencies } from '../../../../node/server/hosted/hosted-files.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { LiveJob } from '../../../../src/jobs/job.ts';
import { planOf } from '../../../../src/jobs/plan.ts';
import { tempFolder } from '../storage/temp-folder.ts';
import { type HostedTrees, hostingParts } from './hosting-replica.ts';

it('the requests of a hosted runner for inputs and outputs wait while the bucket fails', async () => {
  const fault = new Fault('bucketUnavailable', 'the bucket has failed');
  const outputs = { rootDigest: `sha256:${'ab'.repeat(32)}`, entries: 1, bytes: 1 };
  const { files } = hostingParts(new Map(), {
    materialise: vi.fn<HostedTrees['materialise']>().mockRejectedValueOnce(fault).mockResolvedValue(),
    keep: vi.fn<HostedTrees['keep']>().mockRejectedValueOnce(fault).mockResolvedValue(outputs),
  });
  const spec = { command: ['true'] };
  const job = { spec, plan: planOf(spec) } as unknown as LiveJob;
  const { signal } = new AbortController();
  const requests = [files.placeInputs(job, 'inputs', signal), files.keepOutputs(job, 'work', 'outputs', signal)];
  expect(await Promise.all(requests)).toEqual([undefined, outputs]);
});

it('tries again to remove the folders of an earlier process after that has failed', async () => {
  const dataDir = await tempFolder();
  const files = new HostedFiles({} as HostedFilesDependencies, { dataDir });
  await writeFile(join(dataDir, 'hosted'), '');
  await expect(files.makeFolder()).rejects.toMatchObject({ code: 'ENOTDIR' });
  await rm(join(dataDir, 'hosted'));
  expect(await readdir(await files.makeFolder())).toEqual([]);
});
