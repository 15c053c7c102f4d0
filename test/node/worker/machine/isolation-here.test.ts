import { expect, it } from 'vitest';
import {
  findObstacle,
  isolationHere,
  isolationLabels,
  isolationsHere,
} from '../../../../node/worker/machine/isolation-here.ts';
import { planOf } from '../../../../src/jobs/plan.ts';
import { couldRun } from '../../../../src/matching/feasibility.ts';
import { whyInfeasible } from '../../../../src/matching/infeasible.ts';

const total = { cpuMilli: 4000, memoryBytes: 2 ** 40, gpu: 0, diskBytes: 2 ** 40, custom: {} };
const command = ['true'];

it('offers what the machine supports and the configuration allows', () => {
  expect(isolationsHere(['sandbox', 'image', 'process'], ['process', 'sandbox'])).toEqual(['sandbox', 'process']);
});

it('runs jobs with the first isolation that needs no image by default, and others only as the configuration allows', () => {
  const allowed = ['image', 'sandbox', 'process'] as const;
  expect(isolationHere({ command }, allowed)).toBe('sandbox');
  expect(isolationHere({ command, isolation: 'process' }, allowed)).toBe('process');
  expect(isolationHere({ command, isolation: 'process' }, ['sandbox'])).toMatchObject({ kind: 'missing' });
});

it('determines whether a machine can run jobs with the default isolation', () => {
  const sandboxes = { isolations: ['sandbox', 'process'], jobUser: null } as const;
  const runner = { level: 2, isolations: ['process'], missing: {} } as const;
  expect(findObstacle(sandboxes, runner)).toMatchObject({ kind: 'probing' });
  expect(findObstacle(sandboxes, { ...runner, missing: { sandbox: 'install bubblewrap' } })).toMatchObject({
    kind: 'missing',
    reason: expect.stringContaining('install bubblewrap'),
  });
  expect(findObstacle(sandboxes, { ...runner, isolations: ['process', 'sandbox'] })).toBe(null);
  const earlier = { ...runner, level: 1 };
  const processes = { isolations: ['process', 'sandbox'], jobUser: null } as const;
  expect(findObstacle(processes, runner)).toBeNull();
  expect(findObstacle(processes, earlier)).toBeNull();
  expect(findObstacle(sandboxes, earlier)).toMatchObject({ kind: 'outdated' });
  expect(findObstacle({ ...processes, jobUser: 'ci' }, earlier)).toMatchObject({ kind: 'outdated' });
});

it('selects runners by their labels, and names what none of them offers', () => {
  const runner = { total, labels: isolationLabels(['process', 'sandbox']) };
  expect(couldRun(runner, planOf({ command }))).toBe(true);
  expect(couldRun(runner, planOf({ command, isolation: 'sandbox' }))).toBe(true);
  expect(couldRun(runner, planOf({ command, image: 'debian:12' }))).toBe(false);
  expect(whyInfeasible([runner], planOf({ command, image: 'debian:12' }))).toEqual({
    message: 'none of the 1 runners offers the isolation "image"',
    field: 'image',
  });
});
