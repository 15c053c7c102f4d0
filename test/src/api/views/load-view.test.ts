import { expect, it } from 'vitest';
import { toLoadView } from '../../../../src/api/views/load-view.ts';
import { assign, I2, jobId, R1, R2, register, setQueue, submit, TestReplica } from '../../builders.ts';

function busyCluster(): TestReplica {
  const replica = TestReplica.withRunner();
  replica.system(register(R2, I2));
  replica.local(
    setQueue('held', { state: 'paused' }),
    setQueue('private', { state: 'paused' }),
    submit(1, { spec: { project: 'bank', queue: 'private' } }),
    submit(2, { spec: { project: 'bank', resources: { cpu: 3 } } }),
    submit(3, { spec: { project: 'shop', queue: 'held' } }),
    submit(4, { spec: { project: 'bank', queue: 'held' } }),
  );
  replica.system(assign(2, 1, R2, I2));
  return replica;
}

it('has the jobs of all projects, and the busiest runner first', () => {
  expect(toLoadView(busyCluster().state, { scopes: ['admin'] })).toMatchObject({
    running: 1,
    queued: 3,
    cpu: 3,
    oldestQueued: { id: jobId(1) },
    pausedQueues: [
      { name: 'held', queued: 2 },
      { name: 'private', queued: 1 },
    ],
    runners: {
      counts: { busy: 1, idle: 1 },
      cpu: 8,
      busiest: [
        { id: R2, cpuUsed: 3, jobs: 1 },
        { id: R1, cpuUsed: 0 },
      ],
    },
  });
});

it('shows a team nothing of other projects, nor the runners', () => {
  const grants = [{ projects: ['shop'], scopes: ['jobs:read'] as const }];
  expect(toLoadView(busyCluster().state, { scopes: [], grants })).toMatchObject({
    running: 0,
    queued: 1,
    cpu: 0,
    oldestQueued: { id: jobId(3) },
    pausedQueues: [{ name: 'held', queued: 1 }],
    runners: null,
  });
});
