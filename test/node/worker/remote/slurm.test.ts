import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, it, onTestFinished } from 'vitest';
import { slurmLimits, slurmTimeLeft } from '../../../../node/worker/remote/slurm.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';

const GIB = 1024 ** 3;

it.each([
  [{}, Infinity, Infinity],
  [{ SLURM_CPUS_ON_NODE: '4', SLURM_MEM_PER_NODE: '1024' }, 4, GIB],
  [{ SLURM_CPUS_ON_NODE: '4', SLURM_MEM_PER_CPU: '512' }, 4, 2 * GIB],
  [{ SLURM_CPUS_ON_NODE: '4', SLURM_MEM_PER_NODE: '0' }, 4, Infinity],
])('the allocation %o has %d CPUs and %d bytes', (env, cpus, memoryBytes) => {
  expect(slurmLimits(env)).toEqual({ cpus, memoryBytes });
});

it.each([
  ['4:05', 245_000, 0],
  ['1:00:00', 3_600_000, 0],
  ['2-01:00:00', 49 * 3_600_000, 0],
  ['UNLIMITED', null, 0],
  ['INVALID', null, 1],
])('the time %s of squeue means %s ms', async (printed, ms, warnings) => {
  const folder = await makeTempFolder('slurm');
  onTestFinished(() => folder.remove());
  await writeFile(join(folder.path, 'squeue'), `#!/bin/sh\n[ "$3" = 17 ] && echo ${printed}\n`, { mode: 0o755 });
  const lines: string[] = [];
  const logger = pino({}, { write: (line) => void lines.push(line) });
  expect(await slurmTimeLeft({ PATH: folder.path, SLURM_JOB_ID: '17' }, logger)).toBe(ms);
  expect(lines).toHaveLength(warnings);
});
