import { formatCount } from '../../../src/api/wording/format.ts';
import type { Batch } from '../../../src/testing/scheduler.ts';
import type { CaseResult, Test, TestResult } from '../../../src/testing/test.ts';
import type { TestRunEvent } from '../run/results/run-report.ts';

type Listed = Extract<TestRunEvent, { readonly kind: 'listed' }>;
type Noun = readonly [one: string, many: string];

const TEST: Noun = ['test', 'tests'];
const FILE: Noun = ['file', 'files'];
const MODULE: Noun = ['module', 'modules'];
const CLASS: Noun = ['class', 'classes'];
const PART: Noun = ['part', 'parts'];

/**
 * The frameworks in which a listed test with a name is exactly one case. In other frameworks it can have any number of
 * cases, such as subtests.
 */
const LISTS_CASES = new Set(['pytest', 'unittest', 'django', 'gtest', 'ctest', 'nextest', 'android']);
/**
 * The noun for a part in each framework. A part, such as a file, is what the progress text counts if the number of
 * cases is known only at the end.
 */
const PARTS: Readonly<Record<string, Noun>> = {
  pytest: FILE,
  unittest: MODULE,
  django: MODULE,
  tox: ['environment', 'environments'],
  nox: ['session', 'sessions'],
  vitest: FILE,
  jest: FILE,
  mocha: FILE,
  node: FILE,
  playwright: FILE,
  rspec: FILE,
  rails: FILE,
  go: ['package', 'packages'],
  cargo: ['target', 'targets'],
  maven: CLASS,
  gradle: CLASS,
  generic: ['item', 'items'],
  command: ['command', 'commands'],
};

/** The progress of a run's tests. A test counts as done with its first result, even if it is retried afterwards. */
export class RunStatus {
  readonly #listed: Listed;
  readonly #noun: Noun;
  readonly #tests: ReadonlyMap<string, Test>;
  /** The statuses of the cases in the latest result of each test. */
  readonly #results = new Map<string, readonly CaseResult['status'][]>();
  readonly #counts = { passed: 0, failed: 0, skipped: 0 };
  /** For each part that is not done, how many of its tests have no result. */
  readonly #waiting = new Map<string, number>();
  readonly #pools = new Set<string>();
  #parts = 0;
  /**
   * The indexes of the batches that have reported first results but have not ended. Their tests still lack a
   * verdict although they are not being retried, so the progress does not say "retrying" until this set is empty.
   */
  readonly #ending = new Set<number>();
  #isRetrying = false;

  constructor(listed: Listed) {
    const { framework, tests, pools } = listed;
    const areCases = LISTS_CASES.has(framework) && tests.every(({ name }) => name !== null);
    this.#listed = listed;
    this.#noun = areCases ? TEST : (PARTS[framework] ?? PART);
    this.#tests = new Map(tests.map((test) => [test.id, test]));
    for (const pool of pools) this.#addPool(pool);
  }

  #addPool(pool: string): void {
    this.#pools.add(pool);
    const parts = Map.groupBy(this.#listed.tests, (test) => this.#partOf(pool, test));
    for (const [part, { length }] of parts) this.#waiting.set(part, length);
    this.#parts += parts.size;
  }

  /**
   * The number of tests with a result. Like `total`, it counts listed tests instead of parts, so that the progress bar
   * also moves while a large part, such as a package, runs.
   */
  get done(): number {
    return this.#results.size;
  }

  get total(): number {
    return this.#tests.size * this.#pools.size;
  }

  /** Returns the line that announces what runs where. */
  headline(place: string): string {
    const { framework, tests, pools, workers } = this.#listed;
    const what = formatCount(this.#parts / pools.length, ...this.#noun);
    const used = Math.min(workers, pools.length * new Set(tests.map(({ id, unit }) => unit ?? id)).size);
    return [
      `${framework === 'command' || framework === 'generic' ? '' : `${framework}: `}${what} to run on ${place}`,
      ...(pools.length > 1 ? [`in each of ${pools.length} pools`] : []),
      ...(used > 1 ? [`with up to ${used} workers`] : []),
    ].join(', ');
  }

  /** Returns the text beside the progress bar. Failures come first, because a narrow terminal cuts off the end. */
  describe(): string {
    const counts = (['failed', 'passed', 'skipped'] as const).filter((status) => this.#counts[status] > 0);
    const parts = `${this.#parts - this.#waiting.size}/${formatCount(this.#parts, ...this.#noun)}`;
    return [
      this.total === 1 && this.done === 0 ? 'running' : parts,
      ...counts.map((status) => `${this.#counts[status]} ${status}`),
      ...(this.#isRetrying ? [this.#counts.failed > 0 ? 'retrying' : 'repeating'] : []),
    ].join(', ');
  }

  /** Returns whether this status tracks the batch's pool and all of its tests. */
  includes({ worker, tests }: Batch): boolean {
    return this.#pools.has(worker.pool) && tests.every(({ id }) => this.#tests.has(id));
  }

  /** Returns whether all tests of the batch have a result from an earlier batch. */
  isRepetition({ worker, tests, isRetry }: Batch): boolean {
    return isRetry && tests.every(({ id }) => this.#results.has(keyOf(worker.pool, id)));
  }

  addResults({ index, isRetry, worker }: Batch, results: ReadonlyMap<string, TestResult>): void {
    if (!isRetry) this.#ending.add(index);
    for (const [id, { cases }] of results) {
      const test = this.#tests.get(id);
      if (test !== undefined) this.#record(worker.pool, test, cases);
    }
  }

  /**
   * Records the end of a batch. A test that has crashed or hung is counted here, because it is among the failures of
   * its batch, but not among its results.
   */
  endBatch({ batch, failures, open }: Extract<TestRunEvent, { readonly kind: 'batchEnded' }>): void {
    const { pool } = batch.worker;
    const crashes = failures.filter(({ outside }) => outside);
    for (const test of batch.tests.filter(({ id }) => !this.#results.has(keyOf(pool, id)))) {
      const crash = crashes.find(({ suite, name }) => suite === test.suite && name === (test.name ?? name));
      if (crash !== undefined) this.#record(pool, test, [crash]);
    }
    this.#ending.delete(batch.index);
    this.#isRetrying = open > 0 && this.#waiting.size === 0 && this.#ending.size === 0;
  }

  #record(pool: string, test: Test, cases: readonly CaseResult[]): void {
    if (!this.#pools.has(pool)) this.#addPool(pool);
    const key = keyOf(pool, test.id);
    const part = this.#partOf(pool, test);
    const isExplained = cases.some(({ status, isSummary }) => status === 'failed' && !isSummary);
    const counted = cases.filter(({ isSummary }) => !(isSummary && isExplained));
    const previous = this.#results.get(key);
    const statuses = counted.map(({ status }) => status);
    this.#results.set(key, statuses);
    for (const status of previous ?? []) this.#counts[status] -= 1;
    for (const status of statuses) this.#counts[status] += 1;
    if (previous !== undefined) return;
    const left = (this.#waiting.get(part) ?? 1) - 1;
    if (left === 0) this.#waiting.delete(part);
    else this.#waiting.set(part, left);
  }

  #partOf(pool: string, { id, name, group }: Test): string {
    return keyOf(pool, this.#noun === TEST || name === null ? id : group);
  }
}

function keyOf(pool: string, name: string): string {
  return `${pool}\0${name}`;
}
