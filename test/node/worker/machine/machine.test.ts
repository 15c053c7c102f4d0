import { expect, it } from 'vitest';
import type { NodeConfig } from '../../../../node/server/config/config.ts';
import { hasRootJobs } from '../../../../node/worker/machine/machine.ts';
import type { RunnerConfig } from '../../../../node/worker/machine/machine.ts';

it('jobs run as root only without another user, a sandbox or `quorate dev`', () => {
  const runner: RunnerConfig = {
    cpu: null,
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
