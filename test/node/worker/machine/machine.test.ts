import { expect, it } from 'vitest';
import type { NodeConfig } from '../../../../node/server/config/config.ts';
import {
  hasRootJobs,
  machineLabels,
  machineResources,
  platformLabels,
  type RunnerConfig,
  workerDisk,
} from '../../../../node/worker/machine/machine.ts';
import { ZERO } from '../../../../src/resources/resources.ts';
import { memoryForJobs, withWorkerReserve } from '../../../../src/resources/worker-reserve.ts';

const GIB = 2 ** 30;

it.for([GIB, 10 ** 10 + 1, 1000 * GIB])('a machine with the reserve offers what its pool declares: %d', (bytes) => {
  const { memoryBytes, diskBytes } = withWorkerReserve({ ...ZERO, memoryBytes: bytes, diskBytes: bytes });
  const disk = workerDisk({ dataDir: '/data', blobSpaceBytes: 5000 * GIB, diskLimitBytes: diskBytes }, 5000 * GIB);
  expect(memoryForJobs(memoryBytes)).toBe(bytes);
  expect(disk.jobsBytes - bytes).toBeOneOf([0, 1]);
  expect(disk.jobsBytes + disk.cacheBytes).toBe(diskBytes - GIB / 2);
});

it('a worker does not offer the space of its cache', () => {
  const diskWith = (blobSpaceBytes: number | null) =>
    workerDisk({ dataDir: '/data', blobSpaceBytes, diskLimitBytes: null }, 10.5 * GIB);
  expect(diskWith(null)).toMatchObject({ jobsBytes: 8 * GIB, cacheBytes: 2 * GIB });
  expect(diskWith(GIB)).toMatchObject({ jobsBytes: 9 * GIB, cacheBytes: GIB });
});

it('offers the GPUs of its configuration', () => {
  const config = { gpu: 2, cpu: null, memoryBytes: null, resources: {}, devices: [] } as unknown as RunnerConfig;
  expect(machineResources(config, 0).gpu).toBe(2);
});

it('jobs run as root only without another user, a sandbox or `quorate dev`', () => {
  const runner: RunnerConfig = {
    cpu: null,
    gpu: 0,
    memoryBytes: null,
    labels: {},
    isolations: ['process', 'sandbox'],
    namedIsolations: [],
    sandboxPaths: [],
    jobUser: null,
    resources: {},
    devices: [],
  };
  const config = { mode: 'up', runner } as Pick<NodeConfig, 'mode' | 'runner'>;
  expect(hasRootJobs(config, 0)).toBe(true);
  expect(hasRootJobs(config, 1000)).toBe(false);
  for (const other of [
    { ...config, mode: 'dev' as const },
    { ...config, runner: null },
    { ...config, runner: { ...runner, jobUser: 'ci' } },
    { ...config, runner: { ...runner, isolations: ['sandbox' as const] } },
  ])
    expect(hasRootJobs(other, 0)).toBe(false);
});

it('lets a label describe the machine, but not claim another platform', () => {
  const labelled = (labels: Record<string, string>) =>
    machineLabels({ labels, devices: [] } as Partial<RunnerConfig> as RunnerConfig, 'r');
  const [own, other] = process.arch === 'x64' ? ['x86_64', 'aarch64'] : ['aarch64', 'x86_64'];
  expect(labelled({ os: 'Windows', arch: other })).toMatchObject(platformLabels());
  expect(labelled({ os: 'ubuntu', arch: own })).toMatchObject({ os: 'ubuntu', arch: own });
});
