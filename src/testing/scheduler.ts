import { assert } from '../base/errors.ts';
import { DividedFailures } from './divided-failures.ts';
import { PoolQueue, type QueueOptions, type Task } from './pool-queue.ts';
import type { BatchEnd, BatchReport, CaseReport, Conclusion, Report } from './report.ts';
import { DEFAULT_STRATEGIES, type Strategies } from './strategies.ts';
import type { Attachment, BatchResults, CaseResult, History, Test, TestResult } from './test.ts';
import { hasFailure, judge, numberRepeated, type VerdictRules } from './verdicts.ts';

export interface SchedulerOptions extends Partial<Strategies> {
  /** With unique ids. */
  readonly tests: readonly Test[];
  readonly history?: History;
  /** Each pool runs all tests. One pool with an empty name when left out. */
  readonly pools?: readonly string[];
  /** A first guess of what the framework needs for each batch besides its tests. */
  readonly startupMs?: number;
  /** The most tests in one batch. */
  readonly batchTests?: number;
  readonly isQuarantined?: VerdictRules['isQuarantined'];
}

/** Runs one batch at a time. */
export interface Worker {
  readonly id: string;
  readonly machine: string;
  readonly pool: string;
}

export interface Batch {
  readonly index: number;
  readonly worker: Worker;
  readonly tests: readonly Test[];
  readonly startMs: number;
  readonly expectedMs: number;
}

export interface BatchOutcome extends BatchResults {
  readonly end: BatchEnd;
  /** What the command printed. It is shown for a test that has no result. */
  readonly output?: string;
  /** Files of the batch that belong to no case. */
  readonly attachments?: readonly Attachment[];
  /**
   * The command failed or hung. Absent: only its report is lacking, or the batch as a whole took too long, and neither
   * says anything about the tests without a result.
   */
  readonly hasFailed?: true;
}

/** Decides which tests a worker runs next, and what their results mean. It has no clock and does no I/O. */
export class Scheduler {
  readonly #options: QueueOptions;
  readonly #pools: ReadonlyMap<string, PoolQueue>;
  readonly #workers = new Set<Worker>();
  readonly #running = new Map<Batch, readonly Task[]>();
  readonly #batches: BatchReport[] = [];
  readonly #errors: CaseReport[] = [];
  readonly #divided: DividedFailures;

  constructor({ pools = [''], ...options }: SchedulerOptions) {
    const defaults = { history: () => [], startupMs: 0, batchTests: Infinity, isQuarantined: () => false };
    this.#options = { ...DEFAULT_STRATEGIES, ...defaults, ...options };
    this.#pools = new Map(pools.map((name) => [name, new PoolQueue(this.#options)]));
    this.#divided = new DividedFailures(this.#options);
  }

  /** The number of tests that have no verdict yet, in one pool or in all. */
  open(pool?: string): number {
    return pool === undefined
      ? this.#pools.values().reduce((sum, { open }) => sum + open, 0)
      : this.#queueOf(pool).open;
  }

  join(worker: Worker): void {
    this.#workers.add(worker);
  }

  /** Retries that waited for its machine may go to others afterwards. */
  leave(worker: Worker): void {
    this.#workers.delete(worker);
  }

  /**
   * Null: there is nothing for this worker, until a batch finishes or a worker leaves.
   * @param starting the number of workers that are about to join its pool
   */
  next(worker: Worker, now: number, starting = 0): Batch | null {
    const { machine, pool } = worker;
    const queue = this.#queueOf(pool);
    const machines = [...this.#workers].filter((one) => one.pool === pool).map((one) => one.machine);
    const running = [...this.#running.keys()].filter((batch) => batch.worker.pool === pool);
    // The later a batch is already, the longer it is likely to continue.
    const runningMs = running.map(({ startMs, expectedMs }) => Math.abs(startMs + expectedMs - now));
    const tasks = queue.take({ machine, machines, workers: machines.length + starting, runningMs });
    if (tasks.length === 0) return null;
    const { estimates } = queue;
    const expectedMs = tasks.reduce((sum, task) => sum + estimates.expectedMs(task), estimates.startupMs);
    const batch = {
      index: this.#batches.length,
      worker,
      tests: tasks.map(({ test }) => test),
      startMs: now,
      expectedMs,
    };
    this.#running.set(batch, tasks);
    this.#batches.push(reportOf(batch, { endMs: now, failed: 0, end: 'stopped' }));
    return batch;
  }

  /** @returns the cases that have failed in it. A second outcome of a batch is ignored */
  finish(batch: Batch, outcome: BatchOutcome, now: number): readonly CaseResult[] {
    const tasks = this.#running.get(batch);
    if (tasks === undefined) return [];
    this.#running.delete(batch);
    const { index, worker, startMs } = batch;
    const queue = this.#queueOf(worker.pool);
    const missing: Task[] = [];
    const results: TestResult[] = [];
    for (const task of tasks) {
      const { test } = task;
      const isCause = tasks.length === 1 || (outcome.hasFailed && outcome.unfinished?.test === test.id);
      const result = outcome.results.get(test.id) ?? (isCause ? blame(test, outcome, now - startMs) : null);
      if (result === null) {
        missing.push(task);
        continue;
      }
      results.push(result);
      queue.complete(task, { ...result, batch: index }, worker.machine);
    }
    if (missing.length > 0) this.#runAgain(batch, missing, outcome);
    else if (outcome.results.size === tasks.length)
      queue.estimates.recordStartup(results.reduce((rest, { ms }) => rest - ms, now - startMs));
    const { end, attachments } = outcome;
    const report = reportOf(batch, { endMs: now, failed: results.filter(hasFailure).length, end });
    this.#batches[index] = { ...report, ...(attachments && { attachments }) };
    const failures = results.flatMap(({ cases }) => cases.filter(({ status }) => status === 'failed'));
    return outcome.error === undefined ? failures : [...failures, this.#recordError(batch, outcome.error)];
  }

  /** The result of the run if it ends now. */
  conclusion(): Conclusion {
    const all = new Set(this.#pools.values().flatMap((queue) => queue.tasks.map((task) => queue.conclusionOf(task))));
    if (all.has('failed') || this.#outsideOfTests().some(({ verdict }) => verdict === 'failed')) return 'failed';
    return all.has('incomplete') ? 'incomplete' : 'passed';
  }

  /** The results so far. */
  report(): Report {
    const pools = [...this.#pools];
    const cases = pools.flatMap(([pool, { tasks }]) => {
      const judged = tasks.flatMap(({ test, runs }) => judge(test, pool, runs, this.#options));
      return numberRepeated([...judged, ...this.#outsideOfTests().filter((error) => error.pool === pool)]);
    });
    const tests = pools.flatMap(([pool, { tasks }]) =>
      tasks.map(({ test, runs }) => ({
        test,
        pool,
        runs: runs.map((run) => ({ ms: run.ms, passed: !hasFailure(run) })),
      })),
    );
    return { cases, tests, batches: [...this.#batches] };
  }

  /** None of this counts as a failure of these tests. */
  #runAgain(batch: Batch, missing: readonly Task[], outcome: BatchOutcome): void {
    const { end, unfinished, results } = outcome;
    const queue = this.#queueOf(batch.worker.pool);
    if (end === 'lost') return missing.forEach((task) => queue.lose(task));
    if (end === 'stopped') return missing.forEach((task) => queue.putBack(task));
    if (batch.tests.some(({ id }) => id === unfinished?.test)) {
      const suspects = missing.filter(({ test }) => test.id === unfinished?.test);
      queue.split(suspects);
      for (const task of missing) if (!suspects.includes(task)) queue.putBack(task);
      return;
    }
    queue.split(missing);
    const isExplained = end === 'exited' && (outcome.error !== undefined || results.values().some(hasFailure));
    if (outcome.hasFailed && !isExplained) this.#divided.add(batch, missing, outcome);
  }

  #outsideOfTests(): readonly CaseReport[] {
    return [...this.#errors, ...this.#divided.unexplained()];
  }

  #recordError({ index, worker: { pool } }: Batch, output: string): CaseResult {
    const names = { suite: '', name: 'error outside of the tests' };
    const attempt = { status: 'failed', ms: 0, message: output.trim().replace(/\n.*/s, ''), output } as const;
    this.#errors.push({ ...names, test: null, pool, verdict: 'failed', attempts: [{ ...attempt, batch: index }] });
    return { ...names, ...attempt };
  }

  #queueOf(pool: string): PoolQueue {
    const queue = this.#pools.get(pool);
    assert(queue !== undefined, 'a worker belongs to one of the pools');
    return queue;
  }
}

/** The result of a test that is the cause of the end of its batch. Null: its worker was lost or stopped. */
function blame(test: Test, outcome: BatchOutcome, batchMs: number): TestResult | null {
  const { end, unfinished, problem, results, output = '' } = outcome;
  if (end === 'lost' || end === 'stopped') return null;
  const ms = Math.max(
    results.values().reduce((rest, other) => rest - other.ms, batchMs),
    0,
  );
  const message = problem ?? (end === 'timedOut' ? 'it did not end in time' : 'the command reported no result for it');
  const name = unfinished?.name ?? test.name ?? test.id;
  return { ms, cases: [{ suite: test.suite, name, status: 'failed', ms, message, output, outside: true }] };
}

function reportOf({ worker, tests, startMs }: Batch, end: Pick<BatchReport, 'endMs' | 'failed' | 'end'>): BatchReport {
  return { worker: worker.id, machine: worker.machine, pool: worker.pool, startMs, tests: tests.length, ...end };
}
