import { expect, it } from 'vitest';
import { replay } from './fleet.ts';
import { loadOf } from './load.ts';
import { fixed, pools, queueLength, taskscaler } from './policies.ts';

const DAY_OF_LOAD = loadOf(1, 1);

it('counts the wait for a machine, and its time until it has been idle for long enough', () => {
  const load = { days: 1, pipelines: [{ at: 100, stages: [[{ cpus: 2, duration: 3240 }]] }], boots: [60] };
  expect(replay(load, pools({ idleTime: '5m' }))).toEqual({ meanWait: 60, p95Wait: 60, hours: 1 });
});

it.each([
  ['a fixed fleet', fixed(10)],
  ['a rule on queue length', queueLength(3, 300, 0)],
  ['GitLab with a group per size', taskscaler({ groups: 'perSize', idleTime: 300, idleCount: 0, scaleFactor: 0 })],
  ['GitLab with shared machines', taskscaler({ groups: 'shared', idleTime: 60, idleCount: 0, scaleFactor: 0.5 })],
])('pools with the defaults make jobs wait less than %s, with fewer machine hours', (_, policy) => {
  const own = replay(DAY_OF_LOAD, pools());
  const other = replay(DAY_OF_LOAD, policy);
  expect(own.meanWait).toBeLessThan(other.meanWait);
  expect(own.hours).toBeLessThan(other.hours);
});
