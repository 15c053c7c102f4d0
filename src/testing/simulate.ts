import { hash32, mix32 } from '../base/hash.ts';
import { lowerBoundMs, type Report } from './report.ts';
import { type Batch, Scheduler, type SchedulerOptions, type Worker } from './scheduler.ts';
import { TAKE_OVER_CHECK_MS } from './take-over.ts';
import type { Test, TestResult } from './test.ts';

export interface SimulatedTest extends Test {
  readonly ms: number;
  /** The probability that one run of the test fails. */
  readonly failureRate?: number;
}

export interface Scenario {
  readonly tests: readonly SimulatedTest[];
  /** The number of workers. Each is a machine of its own. */
  readonly workers: number;
  readonly startupMs: number;
  /** Equal seeds give equal failures. */
  readonly seed?: number;
}

export interface Simulated {
  readonly totalMs: number;
  /** The lower bound on the time for one run of each test, without any start-up. */
  readonly lowerBoundMs: number;
  readonly report: Report;
}

/** Runs the real scheduler with a simulated clock. */
export function simulate(scenario: Scenario, options: Omit<SchedulerOptions, 'tests' | 'pools'> = {}): Simulated {
  const { tests, startupMs } = scenario;
  const scheduler = new Scheduler({ startupMs, ...options, tests });
  const idle = new Set<Worker>(
    Array.from({ length: scenario.workers }, (_, index) => ({ id: `${index}`, machine: `${index}`, pool: '' })),
  );
  for (const worker of idle) scheduler.join(worker);
  const run = runnerOf(scenario);
  const running = new Map<Batch, { readonly tests: readonly SimulatedTest[]; readonly endMs: number }>();
  const begin = (batch: Batch, own: readonly Test[]): void => {
    const simulated = own as readonly SimulatedTest[];
    running.set(batch, { tests: simulated, endMs: batch.startMs + startupMs + totalMsOf(simulated) });
  };
  const nextFor = (worker: Worker, now: number): Batch | null => {
    const batch = scheduler.next(worker, now);
    const wanted = batch === null ? scheduler.findTakeOver(worker, now) : null;
    if (wanted === null) return batch;
    const elapsedMs = now - wanted.batch.startMs - startupMs;
    const started = unitsOf(wanted.batch.tests as readonly SimulatedTest[]).filter(
      (_, index, units) => totalMsOf(units.slice(0, index).flat()) <= elapsedMs,
    );
    const taken = Math.max(wanted.last + 1 - Math.max(wanted.first, started.length), 0);
    begin(wanted.batch, scheduler.release(wanted.batch, taken, now));
    return scheduler.next(worker, now);
  };
  for (let now = 0; ;) {
    for (const worker of idle) {
      const batch = nextFor(worker, now);
      if (batch === null) continue;
      idle.delete(worker);
      begin(batch, batch.tests);
    }
    const [first] = [...running].toSorted(([, a], [, b]) => a.endMs - b.endMs);
    if (first === undefined) {
      const least = lowerBoundMs(unitsOf(tests).map(totalMsOf), idle.size);
      return { totalMs: now, lowerBoundMs: least, report: scheduler.report() };
    }
    const [batch, { tests: ran, endMs }] = first;
    now = options.claimsUnits && idle.size > 0 ? Math.min(endMs, now + TAKE_OVER_CHECK_MS) : endMs;
    if (now < endMs) continue;
    running.delete(batch);
    scheduler.finish(batch, { end: 'exited', results: new Map(ran.map((test) => [test.id, run(test)])) }, now);
    idle.add(batch.worker);
  }
}

function unitsOf(tests: readonly SimulatedTest[]): readonly (readonly SimulatedTest[])[] {
  return [...Map.groupBy(tests, (test) => test.unit ?? test).values()];
}

function totalMsOf(tests: readonly SimulatedTest[]): number {
  return tests.reduce((sum, { ms }) => sum + ms, 0);
}

/**
 * Returns the total time if each worker gets the same number of groups in advance, as with `--shard` of most
 * frameworks.
 */
export function fixedShardsMs({ tests, workers, startupMs }: Scenario): number {
  const groups = [...Map.groupBy(tests, ({ group }) => group).values()];
  const shards = Map.groupBy(groups, (_, index) => index % workers).values();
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
