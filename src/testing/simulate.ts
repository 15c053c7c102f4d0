import { hash32, mix32 } from '../base/hash.ts';
import { lowerBoundMs, type Report } from './report.ts';
import { type Batch, Scheduler, type SchedulerOptions, type Worker } from './scheduler.ts';
import type { Test, TestResult } from './test.ts';

export interface SimulatedTest extends Test {
  readonly ms: number;
  /** The probability that one run of it fails. */
  readonly failureRate?: number;
}

export interface Scenario {
  readonly tests: readonly SimulatedTest[];
  /** Each is a machine of its own. */
  readonly workers: number;
  readonly startupMs: number;
  /** Equal seeds give equal failures. */
  readonly seed?: number;
}

export interface Simulated {
  readonly totalMs: number;
  /** For one run of each test, without any start-up. */
  readonly lowerBoundMs: number;
  readonly report: Report;
}

/** Runs the real scheduler with a simulated clock. */
export function simulate(scenario: Scenario, options: Omit<SchedulerOptions, 'tests' | 'pools'> = {}): Simulated {
  const { tests, startupMs } = scenario;
  const scheduler = new Scheduler({ startupMs, ...options, tests });
  const idle = new Set<Worker>(
    Array.from({ length: scenario.workers }, (_, at) => ({ id: `${at}`, machine: `${at}`, pool: '' })),
  );
  for (const worker of idle) scheduler.join(worker);
  const run = runnerOf(scenario);
  const running: { readonly batch: Batch; readonly results: Map<string, TestResult>; readonly endMs: number }[] = [];
  for (let now = 0; ;) {
    for (const worker of idle) {
      const batch = scheduler.next(worker, now);
      if (batch === null) continue;
      idle.delete(worker);
      const results = new Map(batch.tests.map((test) => [test.id, run(test as SimulatedTest)]));
      running.push({ batch, results, endMs: results.values().reduce((sum, { ms }) => sum + ms, now + startupMs) });
    }
    const first = running.sort((a, b) => b.endMs - a.endMs).pop();
    if (first === undefined)
      return {
        totalMs: now,
        lowerBoundMs: lowerBoundMs(
          tests.map(({ ms }) => ms),
          idle.size,
        ),
        report: scheduler.report(),
      };
    now = first.endMs;
    scheduler.finish(first.batch, { end: 'exited', results: first.results }, now);
    idle.add(first.batch.worker);
  }
}

/** The total time if each worker gets equally many groups in advance, as with `--shard` of most frameworks. */
export function fixedShardsMs({ tests, workers, startupMs }: Scenario): number {
  const groups = [...Map.groupBy(tests, ({ group }) => group).values()];
  const shards = Map.groupBy(groups, (_, at) => at % workers).values();
  return Math.max(0, ...shards.map((shard) => shard.flat().reduce((sum, { ms }) => sum + ms, startupMs)));
}

function runnerOf({ seed = 0 }: Scenario): (test: SimulatedTest) => TestResult {
  const counts = new Map<string, number>();
  return ({ id, suite, name, ms, failureRate = 0 }) => {
    const count = (counts.get(id) ?? 0) + 1;
    counts.set(id, count);
    const fails = mix32(mix32(hash32(id), seed), count) / 2 ** 32 < failureRate;
    return { ms, cases: [{ suite, name: name ?? id, ms, status: fails ? 'failed' : 'passed' }] };
  };
}
