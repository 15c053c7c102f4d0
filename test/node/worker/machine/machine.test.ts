import { expect, it } from 'vitest';
import type { NodeConfig } from '../../../../node/server/config/config.ts';
import { hasRootJobs, machineResources } from '../../../../node/worker/machine/machine.ts';
import type { RunnerConfig } from '../../../../node/worker/machine/machine.ts';

it('offers the GPUs of its configuration', async () => {
  const config = { gpu: 2, cpu: null, memoryBytes: null, resources: {}, devices: [] } as unknown as RunnerConfig;
  expect((await machineResources(config, import.meta.dirname)).gpu).toBe(2);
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
