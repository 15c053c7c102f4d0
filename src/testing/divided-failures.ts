import type { QueueOptions } from './pool-queue.ts';
import type { CaseReport } from './report.ts';
import type { Task } from './task.ts';

interface FailedBatch {
  readonly index: number;
  readonly pool: string;
  /** The tasks of the batch that have no result, each with the number of runs that it had before. */
  readonly suspects: ReadonlyMap<Task, number>;
  readonly problem: string;
  readonly output: string;
  /** How the suspects run next. */
  readonly next: 'repeated' | 'divided';
}

/** The report of a batch names at most this many tests. */
const NAMED_TESTS = 20;

/**
 * Tracks batches that failed without showing which test was the cause. If such a batch passes when it is repeated, it
 * is flaky. If only its parts pass, its tests depend on each other, which the result of no single test shows.
 */
export class DividedFailures {
  readonly #options: QueueOptions;
  readonly #batches = new Set<FailedBatch>();
  readonly #lastOf = new Map<Task, FailedBatch>();

  constructor(options: QueueOptions) {
    this.#options = options;
  }

  /**
   * Records a failed batch, in place of any earlier batch that it is a part of.
   * @returns how its tasks have to run next
   */
  add(
    { index, worker }: { readonly index: number; readonly worker: { readonly pool: string } },
    tasks: readonly Task[],
    { problem = 'it failed', output = '' }: { readonly problem?: string; readonly output?: string },
  ): FailedBatch['next'] {
    const { passes, retries, totalRetries, excusesBatches } = this.#options;
    const mayRetry = excusesBatches && passes === 'any' && retries > 0 && totalRetries !== 0;
    const next = mayRetry && !tasks.some((task) => this.#lastOf.has(task)) ? 'repeated' : 'divided';
    const suspects = new Map(tasks.map((task) => [task, task.runs.length]));
    const batch = { index, pool: worker.pool, suspects, problem, output, next } as const;
    this.#batches.add(batch);
    for (const task of tasks) {
      const whole = this.#lastOf.get(task);
      if (whole !== undefined) this.#batches.delete(whole);
      this.#lastOf.set(task, batch);
    }
    return next;
  }

  /** Returns a case for each failed batch whose tests have all passed in their next run. */
  unexplained(): readonly CaseReport[] {
    return [...this.#batches].flatMap((batch) => {
      const reruns = Array.from(batch.suspects, ([{ runs }, before]) => runs[before]);
      const passed = reruns.flatMap((run) => (run === undefined || run.hasFailed ? [] : run.batch));
      return passed.length === reruns.length ? this.#caseOf(batch, passed.at(-1) ?? batch.index) : [];
    });
  }

  #caseOf({ index, pool, suspects, problem, output, next }: FailedBatch, rerun: number): CaseReport {
    const { isQuarantined, excusesBatches } = this.#options;
    const tests = [...suspects.keys()].flatMap(({ members }) => members.map(({ test }) => test));
    const isFlaky =
      next === 'repeated' ||
      tests.some((test) => isQuarantined(test, { suite: test.suite, name: test.name ?? test.id }));
    const how = next === 'repeated' ? 'only when their batch was repeated' : 'in smaller batches, but not together';
    const names = tests.slice(0, NAMED_TESTS).map(({ id }) => id);
    if (tests.length > NAMED_TESTS) names.push(`and ${tests.length - NAMED_TESTS} more`);
    const message = `${tests.length} tests passed ${how}: ${problem}`;
    return {
      test: null,
      suite: '',
      name: 'failure of a batch',
      pool,
      verdict: excusesBatches && isFlaky ? 'flaky' : 'failed',
      attempts: [
        { status: 'failed', ms: 0, message, output: `${names.join('\n')}\n\n${output}`, batch: index },
        { status: 'passed', ms: 0, batch: rerun },
      ],
    };
  }
}
