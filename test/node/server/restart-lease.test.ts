import { expect, it } from 'vitest';
import { extraLeaseMs } from '../../../node/server/restart-lease.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { ClusterState } from '../../../src/state/index.ts';

function stateWith(jobs: number, ...tables: number[]): ClusterState {
  return { jobs: { size: jobs }, tables: new Map(tables.map((size, at) => [at, { size }])) } as unknown as ClusterState;
}

it('leaves the lease of a small cluster as it is', () => {
  expect(extraLeaseMs(stateWith(5000, 5000, 5000))).toBe(0);
});

it('counts waiting jobs and the records of all tables', () => {
  expect(extraLeaseMs(stateWith(200_000))).toBe(30_000);
  expect(extraLeaseMs(stateWith(0, 150_000, 850_000))).toBe(150_000);
});

it('is limited', () => {
  expect(extraLeaseMs(stateWith(1e9))).toBe(LIMITS.restartLeaseMs);
});
