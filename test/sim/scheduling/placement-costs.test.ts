import { describe, expect, it } from 'vitest';
import { LoadedCluster, LOADS } from './placement-costs.ts';

const WORKERS = 150;
const STEPS = 10;

/** Counts how often the free resources or the record of any worker are read. */
function countLooks({ state }: LoadedCluster): { looks: number } {
  const counter = { looks: 0 };
  for (const allocation of state.allocationList) {
    for (const field of ['free', 'record'] as const) {
      let value: unknown = allocation[field];
      const get = (): unknown => {
        counter.looks += 1;
        return value;
      };
      const set = (next: unknown): void => {
        value = next;
      };
      Object.defineProperty(allocation, field, { get, set });
    }
  }
  return counter;
}

function looksPerPlacement(name: string, workers: number): number {
  const cluster = new LoadedCluster(
    LOADS.find((load) => load.name === name)!,
    workers,
  );
  cluster.run(STEPS);
  const counter = countLooks(cluster);
  const { placements } = cluster.run(STEPS);
  return counter.looks / placements;
}

describe('the cost of placement', () => {
  it.each(LOADS)('is measured with jobs that start and decisions that are accepted: $name', (load) => {
    expect(new LoadedCluster(load, 50).run(STEPS).placements).toBeGreaterThan(5 * STEPS);
  });

  it.each(['idle workers for other projects', 'idle workers that end too soon', 'each job for one worker'])(
    'does not grow with the number of workers: %s',
    (name) => expect(looksPerPlacement(name, 4 * WORKERS)).toBeLessThan(1.25 * looksPerPlacement(name, WORKERS)),
  );
});
