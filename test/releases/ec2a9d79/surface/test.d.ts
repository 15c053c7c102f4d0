/** `quorate/test`: the parts of `quorate test` for building other schedulers. docs/reference/test-library.md */
/** The smallest part of a suite that its framework runs alone: a function, a class or a file. */
interface Test {
  /** A unique id, in the form that the framework uses to select the test: `tests/test_a.py::TestK::test_m`. */
  readonly id: string;
  /** The `classname` of its cases in the framework's JUnit XML: `tests.test_a.TestK`. */
  readonly suite: string;
  /** The `name` in the JUnit XML, or null if the test stands for all cases of the suite. */
  readonly name: string | null;
  /** The name without parameters, if that is how Marathon would list it. */
  readonly method?: string;
  /** Tests of one group, such as a file or a package, share the cost of loading it. */
  readonly group: string;
  /**
   * Tests of one unit, such as a file, may depend on each other. They run in one batch in the order of the list, and
   * are retried together. By default, a test is a unit of its own.
   */
  readonly unit?: string;
  /** The markers, tags or annotations of the test. They are absent if the framework does not list them. */
  readonly tags?: readonly string[];
  /** Set if the test stands for a file that cannot be loaded, whose real tests are unknown. */
  readonly isBroken?: true;
  /** The `pattern` of each case that must not run. It is set only in a batch that looks for a hidden error. */
  readonly omits?: readonly string[];
  /** Set if the whole suite of the test must run, which happens only after a result with `needsSuite`. */
  readonly runsWithSuite?: true;
}
/** One execution of a test case. A test has several cases if it is a file, or has subtests. */
interface CaseResult {
  readonly suite: string;
  readonly name: string;
  readonly status: 'passed' | 'failed' | 'skipped';
  readonly ms: number;
  /** The file of the case, relative to the project. */
  readonly file?: string;
  /** The part of a Java build that has run the case: `module@execution` or `:task`. */
  readonly execution?: string;
  /** The group that the case belongs to, if the reporting test only needs it, as with a setup project of Playwright. */
  readonly origin?: string;
  /** Set if the build has stopped early, so that later executions of the test may not have run. */
  readonly isPartial?: true;
  /** A short reason why the case failed or was skipped. */
  readonly message?: string;
  /** The stack trace, and what the case printed. */
  readonly output?: string;
  /** The arguments that select this case in the framework's own command, such as `['a.test.ts', '-t', 'adds']`. */
  readonly selector?: readonly string[];
  /**
   * The name of the case in `omits`, usually a regular expression. It is absent if the framework cannot run the test
   * without this case.
   */
  readonly pattern?: string;
  readonly attachments?: readonly Attachment[];
  /**
   * Set if the case stands for a failure outside of the real cases, as in an import or a hook. A run without that
   * failure has no such case.
   */
  readonly outside?: true;
  /**
   * Set if the case stands for the exit code of a command. It is reported only if no other case of its test has the
   * same verdict.
   */
  readonly isSummary?: true;
}
/** A file that a test has written, such as a screenshot or a trace. */
interface Attachment {
  readonly name: string;
  /**
   * The path of the file. A framework reports it relative to the folder of the command, and a report has it relative to
   * the folder of the results.
   */
  readonly path: string;
}
/** One complete execution of a test. */
interface TestResult {
  /** The duration, with imports and hooks but without the start of the framework. */
  readonly ms: number;
  /** The cases in a stable order. Their names may repeat. */
  readonly cases: readonly CaseResult[];
  /** The test is not meant for this type of device. The result counts only if no other type runs it. */
  readonly isUnsuited?: true;
  /**
   * The test has no result of its own, as after a crash of its device. The failure counts after `uncompletedRetries`.
   */
  readonly isUncompleted?: true;
  /** The name of the test has selected nothing. The result counts only if the test ran with `runsWithSuite`. */
  readonly needsSuite?: true;
  /** @deprecated The scheduler does not use it. */
  readonly part?: string;
  /** Overrides `mayHideError` of the batch for this test's process, if the batch has several processes. */
  readonly mayHideError?: boolean | 'inUnit';
}
/** What a framework has reported about a batch. */
interface BatchResults {
  /** The results by the id of their test. Tests that did not run to their end are absent. */
  readonly results: ReadonlyMap<string, TestResult>;
  /** What was running when the command crashed or was stopped, if that is known. */
  readonly unfinished?: {
    readonly test: string;
    readonly name?: string;
  };
  /** Why results are missing, such as a truncated file. */
  readonly problem?: string;
  /** A failure that belongs to no test and fails the run, such as an unhandled error. */
  readonly error?: string;
  /**
   * Set if failed tests explain the exit code, but an error outside of the tests would have caused the same code. If
   * the run would otherwise pass, the other tests of the batch run once more. After a timeout, it means that the
   * results without a failure are not final. With `inUnit`, each unit has its own process, so only units with a failure
   * are concerned.
   */
  readonly mayHideError?: boolean | 'inUnit';
}
/** An earlier execution of a test. */
interface Sample {
  /** When its run began, in milliseconds since 1970. */
  readonly at: number;
  readonly ms: number;
  readonly passed: boolean;
}
/** Returns the samples of a test, oldest first. */
type History = (test: Test) => readonly Sample[];
/** Returns the name of a case as it appears in messages, filters and the history. */
export declare function qualifiedName({ suite, name }: Pick<Test, 'suite' | 'name'>): string;
/** Selects the samples that count. */
interface Period {
  /** The time of the oldest sample that counts, in milliseconds since 1970. By default all count. */
  readonly since?: number;
}
interface DurationEstimate extends Period {
  /** The percentile of the durations, from 0 to 100. Default: the median. */
  readonly percentile?: number;
}
/**
 * Returns the usual duration of a test, or null if it has no samples. Failed samples count only if none has passed,
 * because failures end early or by a timeout.
 */
export declare function durationOf(samples: readonly Sample[], { percentile, since }?: DurationEstimate): number | null;
/** Returns the fraction of the samples that have passed, from 0 to 1, or null if there are none. */
export declare function successRateOf(samples: readonly Sample[], { since }?: Period): number | null;
/** A unit that may go into the next batch. It is represented by its first test. */
interface Candidate {
  readonly test: Test;
  readonly samples: readonly Sample[];
  /** The expected duration, from the unit's history or else from the tests that have run. */
  readonly expectedMs: number;
}
/** What is known about a pool when one of its workers requests a batch. */
interface Outlook {
  /** The number of workers that are running or about to start. */
  readonly workers: number;
  /** The expected time of all queued tests. */
  readonly queuedMs: number;
  /** For each running batch, the expected time until its end. */
  readonly runningMs: readonly number[];
  /** The time that the framework needs for each batch besides its tests. */
  readonly startupMs: number;
  /** Whether idle workers can take over the rest of a batch, so that one that turns out too long costs little. */
  readonly canTakeOver?: boolean;
  /** Whether the framework is already running on this worker, as it soon will be on the others that have no batch. */
  readonly hasStarted?: boolean;
}
/**
 * Chooses the next batch.
 * @param queue the queued units in their order, each once; it is never empty
 * @returns at least one of these units
 */
type Batching = <Item extends Candidate>(queue: readonly Item[], outlook: Outlook) => readonly Item[];
/**
 * Makes batches that shrink towards the end, so that all workers finish together and the framework starts only a few
 * times.
 */
export declare function adaptive(): Batching;
/** Runs each unit in a batch of its own. */
export declare function isolate(): Batching;
/** Runs all tests of one suite, such as a class, in one batch. */
export declare function bySuite(): Batching;
interface FixedSizeOptions extends DurationEstimate {
  /** The maximum number of units in a batch. */
  readonly size: number;
  /** A batch ends with the test that makes it longer than this. */
  readonly durationMs?: number;
  /** This many tests at the end run alone. */
  readonly lastMile?: number;
}
/** Makes batches of a fixed size, which `durationMs` and `lastMile` can shorten. */
export declare function fixedSize({ size, durationMs, lastMile, ...estimate }: FixedSizeOptions): Batching;
/** The results of a run. Times count milliseconds from its start. */
interface Report {
  /** Each case once for each pool, in the order of the list of tests. */
  readonly cases: readonly CaseReport[];
  readonly tests: readonly TestReport[];
  readonly batches: readonly BatchReport[];
}
/**
 * `flaky`: it failed and passed, and counts as passed. `quarantined`: it failed without failing the run. `notRun`: the
 * run ended before it had a result.
 */
type Verdict = 'passed' | 'flaky' | 'failed' | 'quarantined' | 'skipped' | 'notRun';
/** `incomplete`: no test has failed for certain, but runs are missing that could change a verdict. */
type Conclusion = 'passed' | 'failed' | 'incomplete';
interface CaseReport {
  /** The id of the case's test, or null if the case stands for an error outside of all tests. */
  readonly test: string | null;
  readonly suite: string;
  /** The name of the case. It is unique within its suite and pool, because repeated names are numbered. */
  readonly name: string;
  /** The name of the pool, which is empty in a run without pools. */
  readonly pool: string;
  readonly file?: string;
  readonly selector?: readonly string[];
  /** The case represents a failed import, hook or process. A run without that failure has no such case. */
  readonly outside?: true;
  readonly verdict: Verdict;
  /** The attempts in the order in which they ended. */
  readonly attempts: readonly Attempt[];
}
interface Attempt extends Pick<CaseResult, 'status' | 'ms' | 'message' | 'output' | 'attachments'> {
  /** The index in `batches` of the batch that ran the attempt. */
  readonly batch: number;
}
interface TestReport {
  readonly test: Test;
  readonly pool: string;
  readonly runs: readonly {
    readonly ms: number;
    readonly passed: boolean;
  }[];
}
/** How a batch has ended. `stopped` means that the run ended first. */
type BatchEnd = 'exited' | 'timedOut' | 'lost' | 'stopped';
interface BatchReport {
  readonly worker: string;
  readonly machine: string;
  readonly pool: string;
  readonly startMs: number;
  readonly endMs: number;
  /** The number of tests that the batch was given. */
  readonly tests: number;
  /** The number of these tests that failed. */
  readonly failed: number;
  readonly end: BatchEnd;
  /** The files that the batch has created or changed, and that no case has claimed. */
  readonly attachments?: readonly Attachment[];
}
/** Returns the number of cases with each verdict. */
export declare function countVerdicts(cases: readonly Pick<CaseReport, 'verdict'>[]): Readonly<Record<Verdict, number>>;
/** Returns a lower bound on the time in which any schedule runs tests with these durations on this many workers. */
export declare function lowerBoundMs(durations: readonly number[], workers: number): number;
/**
 * Returns the rank of a test. Tests with a lower rank start first, and those of equal rank in the order of the list.
 */
type Sorting = (test: Test, samples: readonly Sample[]) => number;
/** Returns how many runs of a test are queued from the start. */
type Repetition = (samples: readonly Sample[]) => number;
interface Strategies {
  readonly batching: Batching;
  readonly sorting: Sorting;
  /** Whether tests that failed in their last run get the first batches. */
  readonly failedFirst: boolean;
  readonly repetition: Repetition;
  /** The number of further runs that each test gets after failures. */
  readonly retries: number;
  /**
   * The number of retries for all tests of a pool together. Null means as many as there are tests, and at least 100.
   */
  readonly totalRetries: number | null;
  /** The number of further runs of a test whose worker was lost. They do not count as retries. */
  readonly lostRetries: number;
  /** The number of further runs of a test that hung or had no result, before that counts as a failure. Default: 0. */
  readonly uncompletedRetries?: number;
  /** Whether a case passes if `any` of its runs does, or only if `all` do. */
  readonly passes: 'any' | 'all';
  /** Whether queued runs of a test are dropped once its verdict is certain. */
  readonly dropsUnneeded: boolean;
}
export declare const DEFAULT_STRATEGIES: Strategies;
/** Starts tests in the order of the list. */
export declare function asListed(): Sorting;
/** Starts the longest tests first. A test without history comes before all others, because it may be the longest. */
export declare function longestFirst(estimate?: DurationEstimate): Sorting;
/** Orders tests by their rate of success. A test without history has the rate 0. */
export declare function bySuccessRate(order: 'ascending' | 'descending', period?: Period): Sorting;
/** Starts tests in a random order, which is the same for equal seeds. */
export declare function randomOrder(seed: number): Sorting;
/** Runs each test this many times. */
export declare function times(count: number): Repetition;
interface PreventiveOptions extends Period {
  readonly minSuccessRate: number;
  readonly maxCount: number;
}
/** Queues enough runs of a test for one to pass with the desired probability. A test without history runs once. */
export declare function preventive({ minSuccessRate, maxCount, ...period }: PreventiveOptions): Repetition;
interface VerdictRules extends Pick<Strategies, 'passes'> {
  readonly isQuarantined: (test: Test, testCase: Pick<CaseResult, 'suite' | 'name' | 'execution' | 'pattern'>) => boolean;
}
/** How a batch has ended, with the results that its framework reported. */
interface BatchOutcome extends BatchResults {
  readonly end: BatchEnd;
  /** What the command printed. It is shown for a test that has no result. */
  readonly output?: string;
  /** Files that are also shown for a test that has no result. */
  readonly diagnostics?: readonly Attachment[] | undefined;
  /** Files of the batch that belong to no case. */
  readonly attachments?: readonly Attachment[];
  /**
   * Set if the command failed or hung. It is absent if only the report is missing, or if the batch as a whole took too
   * long, because neither says anything about the tests without a result.
   */
  readonly hasFailed?: true;
}
interface SchedulerOptions extends Partial<Strategies> {
  /** The tests to run. Their ids must be unique. */
  readonly tests: readonly Test[];
  readonly history?: History;
  /** The names of the pools, each of which runs all tests. Default: one pool with an empty name. */
  readonly pools?: readonly string[];
  /** A first guess of the time that the framework needs for each batch besides its tests. */
  readonly startupMs?: number;
  /** The maximum number of tests in one batch, unless a single unit has more. */
  readonly batchTests?: number;
  /**
   * Whether a unit can make others of its batch fail. If so, a failure is flaky only if the test passes in the same
   * batch again.
   */
  readonly sharesProcess?: boolean;
  /** Whether workers can give up the units of a batch that have not started: see `findTakeOver`. */
  readonly claimsUnits?: boolean;
  /** If false, a failure of a batch that no test explains is never flaky. */
  readonly excusesBatches?: boolean;
  /** If true, the run is incomplete until `finishCheck` is called. */
  readonly hasFinalCheck?: boolean;
  /** No batch starts once this many cases of a pool have failed in all their retries. It must be at least 1. */
  readonly maxFailures?: number;
  readonly isQuarantined?: VerdictRules['isQuarantined'];
  /** Called for a run that is repeated within `uncompletedRetries`, and which the report therefore lacks. */
  readonly onUncompleted?: (cases: readonly CaseResult[], worker: Worker) => void;
}
/** A job or process that runs one batch at a time. */
interface Worker {
  readonly id: string;
  readonly machine: string;
  readonly pool: string;
  /** The type of the worker's device. Devices of one type are suited to the same tests. */
  readonly deviceType?: string | undefined;
}
/** The tests that a worker runs with one start of the framework. */
interface Batch {
  readonly index: number;
  readonly worker: Worker;
  /** The tests in the order in which they are to run. */
  readonly tests: readonly Test[];
  /** The number of units that these tests form. */
  readonly units: number;
  /** Whether some of the tests have run before. They must not find the files that they left then. */
  readonly isRetry: boolean;
  readonly startMs: number;
  readonly expectedMs: number;
}
/** The units that an idle worker may take from a running batch: from `first` to its `last`, counted from 0. */
interface TakeOver {
  readonly batch: Batch;
  readonly first: number;
  readonly last: number;
}
/** Decides which tests a worker runs next, and what their results mean. It has no clock and does no I/O. */
export declare class Scheduler {
  #private;
  constructor({ pools, hasFinalCheck, onUncompleted, ...options }: SchedulerOptions);
  /** Returns the number of tests that have no verdict yet, in one pool or in all. */
  open(pool?: string): number;
  /** Returns whether `maxFailures` is reached, so that the open tests will not run. */
  hasStopped(): boolean;
  /** Adds a pool, in which all tests run too. Adding it again has no effect. */
  addPool(name: string): void;
  /** Returns whether tests of this pool wait for a worker. */
  hasQueued(pool: string): boolean;
  /** Sets the types of devices that a pool can get. A test that is not meant for one type waits for the others. */
  setDeviceTypes(pool: string, deviceTypes: readonly string[]): void;
  /** Adds a worker to its pool. */
  join(worker: Worker): void;
  /** Removes a worker. Retries that waited for its machine may then go to other workers. */
  leave(worker: Worker): void;
  /**
   * Returns the next batch for a worker, or null if there is nothing for it until a batch finishes or a worker leaves.
   * @param starting the number of workers that are about to join its pool
   * @param startedMs how long the framework has taken to start, if it is already waiting for this batch
   */
  next(worker: Worker, now: number, starting?: number, startedMs?: number | null): Batch | null;
  /**
   * Reports the results so far of a running batch. This is optional, and lets the scheduler divide the work better.
   * Only the results that are passed to `finish` count for verdicts.
   */
  noteProgress(batch: Batch, results: BatchOutcome['results'], now: number): void;
  /**
   * Returns units that are worth taking from another worker, for a worker to which `next` has given nothing. The answer
   * changes with time. The caller must find out how many of these units have not started, keep them from starting, and
   * call `release`.
   */
  findTakeOver({ pool }: Worker, now: number): TakeOver | null;
  /**
   * Queues the last units of a batch again. It must be called before `finish`.
   * @returns the tests that the batch keeps
   */
  release(batch: Batch, units: number, now: number): readonly Test[];
  /**
   * Records the outcome of a batch. A second outcome of the same batch is ignored.
   * @returns the cases that have failed in the batch
   */
  finish(batch: Batch, outcome: BatchOutcome, now: number): readonly CaseResult[];
  /**
   * Fails the run for a reason outside of its batches. Only the first error is kept, because all workers usually report
   * the same one.
   */
  fail({ pool }: Pick<Worker, 'pool'> & Partial<Worker>, error: string | null): void;
  /** Returns whether it is time for the final check. */
  needsCheck(): boolean;
  /** Returns whether a final check is all that is missing for the run to pass. */
  lacksOnlyCheck(): boolean;
  /** Omits the final check, because the results have left nothing to check. */
  skipCheck(): void;
  /**
   * Records a check of the whole run, such as that of its coverage.
   * @param error the failure of the check, or null if it has passed
   */
  finishCheck({ pool }: Worker, error: string | null): void;
  /** Returns the result that the run would have if it ended now. */
  conclusion(): Conclusion;
  /**
   * Returns the tests that could not be repeated without their quarantined cases, whose failures may hide another one.
   */
  unconfirmedQuarantines(): readonly Test[];
  /** Returns the results so far. */
  report(): Report;
  /** Returns the results so far, without the tests that may still run. */
  decided(): Pick<Report, 'cases' | 'batches'>;
}
interface SimulatedTest extends Test {
  readonly ms: number;
  /** The probability that one run of the test fails. */
  readonly failureRate?: number;
}
interface Scenario {
  readonly tests: readonly SimulatedTest[];
  /** The number of workers. Each is a machine of its own. */
  readonly workers: number;
  readonly startupMs: number;
  /** Equal seeds give equal failures. */
  readonly seed?: number;
}
interface Simulated {
  readonly totalMs: number;
  /** The lower bound on the time for one run of each test, without any start-up. */
  readonly lowerBoundMs: number;
  readonly report: Report;
}
/** Runs the real scheduler with a simulated clock. */
export declare function simulate(scenario: Scenario, options?: Omit<SchedulerOptions, 'tests' | 'pools'>): Simulated;
/**
 * Returns the total time if each worker gets the same number of groups in advance, as with `--shard` of most
 * frameworks.
 */
export declare function fixedShardsMs({ tests, workers, startupMs }: Scenario): number;
export type { Attachment, Attempt, Batch, BatchEnd, BatchOutcome, BatchReport, BatchResults, Batching, Candidate, CaseReport, CaseResult, Conclusion, DurationEstimate, FixedSizeOptions, History, Outlook, Period, PreventiveOptions, Repetition, Report, Sample, Scenario, SchedulerOptions, Simulated, SimulatedTest, Sorting, Strategies, TakeOver, Test, TestReport, TestResult, Verdict, Worker };