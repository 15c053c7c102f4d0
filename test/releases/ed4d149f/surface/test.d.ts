/** `quorate/test`: the parts of `quorate test` for building other schedulers. docs/reference/test-library.md */
/** The smallest part of a suite that its framework runs alone: a function, a class or a file. */
interface Test {
  /** Unique, and in the form that the framework uses to select it: `tests/test_a.py::TestK::test_m`. */
  readonly id: string;
  /** The `classname` of its cases in the framework's JUnit XML: `tests.test_a.TestK`. */
  readonly suite: string;
  /** The `name` there. Null: it stands for all cases of the suite. */
  readonly name: string | null;
  /** The name without parameters, if that is how Marathon would list it. */
  readonly method?: string;
  /** Tests of one group, such as a file or a package, share the cost of loading it. */
  readonly group: string;
  /**
   * Tests of one unit, such as a file, may depend on each other. They run in one batch in the order of the list, and are
   * retried together. Absent: it is a unit of its own.
   */
  readonly unit?: string;
  /** Markers, tags or annotations. Absent: the framework does not list them. */
  readonly tags?: readonly string[];
  /** It stands for a file that cannot be loaded, whose tests are unknown. */
  readonly isBroken?: true;
  /** Only in a batch that looks for a hidden error: the `pattern` of each case that must not run. */
  readonly omits?: readonly string[];
}
/** One execution of a test case. A test has several cases if it is a file, or has subtests. */
interface CaseResult {
  readonly suite: string;
  readonly name: string;
  readonly status: 'passed' | 'failed' | 'skipped';
  readonly ms: number;
  /** Relative to the project. */
  readonly file?: string;
  /** The part of a Java build that has run it: `module@execution` or `:task`. */
  readonly execution?: string;
  /** Its build has stopped early, so later executions of its test may not have run. */
  readonly isPartial?: true;
  /** A short reason why it failed or was skipped. */
  readonly message?: string;
  /** The stack trace, and what it printed. */
  readonly output?: string;
  /** The arguments that select this case in the framework's own command, such as `['a.test.ts', '-t', 'adds']`. */
  readonly selector?: readonly string[];
  /** How `omits` names it, as a rule by a regular expression. Absent: the framework cannot run its test without it. */
  readonly pattern?: string;
  readonly attachments?: readonly Attachment[];
  /** It stands for a failure outside of the cases, as in an import or a hook, and is absent when there is none. */
  readonly outside?: true;
  /** It stands for the exit code of a command. It is reported only if no other case of its test has the same verdict. */
  readonly isSummary?: true;
}
/** A file that a test has written, such as a screenshot or a trace. */
interface Attachment {
  readonly name: string;
  /** From a framework: relative to the folder of the command. In a report: relative to the folder of the results. */
  readonly path: string;
}
/** One complete execution of a test. */
interface TestResult {
  /** With its imports and hooks, but without the start of the framework. */
  readonly ms: number;
  /** In a stable order. Names may repeat. */
  readonly cases: readonly CaseResult[];
  /** The test is not meant for this type of device. The result counts only if no other type runs it. */
  readonly isUnsuited?: true;
  /** The command of a script that has run it. */
  readonly part?: string;
  /** If its batch has several processes: what applies to its own. */
  readonly mayHideError?: boolean | 'inUnit';
}
/** What a framework has reported about a batch. */
interface BatchResults {
  /** By the id of the test. Those that did not run to their end are absent. */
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
   * Failed tests explain the exit code, but such an error would have had the same. If the run would pass nevertheless,
   * the other tests of the batch run once more. After a timeout, it means that the results without a failure are not final.
   * `inUnit`: each unit has its own process, so this concerns only those with a failure.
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
/** The samples of a test, oldest first. */
type History = (test: Test) => readonly Sample[];
/** How a case is named in messages, filters and the history. */
export declare function qualifiedName({ suite, name }: Pick<Test, 'suite' | 'name'>): string;
/** Which samples count. */
interface Period {
  /** In milliseconds since 1970. Absent: all. */
  readonly since?: number;
}
interface DurationEstimate extends Period {
  /** From 0 to 100; the median when left out. */
  readonly percentile?: number;
}
/** Failures end early or by a timeout, so they count only for a test that never passed. Null without samples. */
export declare function durationOf(samples: readonly Sample[], { percentile, since }?: DurationEstimate): number | null;
/** From 0 to 1. Null without samples. */
export declare function successRateOf(samples: readonly Sample[], { since }?: Period): number | null;
/** A unit, which its first test stands for. */
interface Candidate {
  readonly test: Test;
  readonly samples: readonly Sample[];
  /** From its history, or else from the tests that have run. */
  readonly expectedMs: number;
}
/** What is known about a pool when one of its workers requests a batch. */
interface Outlook {
  /** Those that run, and those that are about to. */
  readonly workers: number;
  /** The expected time of all queued tests. */
  readonly queuedMs: number;
  /** For each running batch, the expected time until its end. */
  readonly runningMs: readonly number[];
  /** What the framework needs for each batch besides its tests. */
  readonly startupMs: number;
  /** Idle workers can take over the rest of a batch, so one that turns out too long costs little. */
  readonly canTakeOver?: boolean;
  /** The framework is running already on this worker, as it soon will be on the others that have no batch. */
  readonly hasStarted?: boolean;
}
/** Chooses the next batch. @param queue in its order, not empty, and with each test once @returns at least one of them */
type Batching = <Item extends Candidate>(queue: readonly Item[], outlook: Outlook) => readonly Item[];
/** Batches shrink towards the end, so that all workers finish together and the framework starts only a few times. */
export declare function adaptive(): Batching;
/** Each test alone. */
export declare function isolate(): Batching;
/** All tests of one suite, such as a class. */
export declare function bySuite(): Batching;
interface FixedSizeOptions extends DurationEstimate {
  readonly size: number;
  /** A batch ends with the test that makes it longer than this. */
  readonly durationMs?: number;
  /** This many tests at the end run alone. */
  readonly lastMile?: number;
}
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
  /** The id of its test. Null: it stands for an error outside of all tests. */
  readonly test: string | null;
  readonly suite: string;
  /** Unique within its suite and pool: repeated names are numbered. */
  readonly name: string;
  /** Empty without pools. */
  readonly pool: string;
  readonly file?: string;
  readonly selector?: readonly string[];
  readonly verdict: Verdict;
  /** In the order of their ends. */
  readonly attempts: readonly Attempt[];
}
interface Attempt extends Pick<CaseResult, 'status' | 'ms' | 'message' | 'output' | 'attachments'> {
  /** Its index in `batches`. */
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
/** `stopped`: the run ended first. */
type BatchEnd = 'exited' | 'timedOut' | 'lost' | 'stopped';
interface BatchReport {
  readonly worker: string;
  readonly machine: string;
  readonly pool: string;
  readonly startMs: number;
  readonly endMs: number;
  /** How many it was given, and how many of these failed. */
  readonly tests: number;
  readonly failed: number;
  readonly end: BatchEnd;
  /** What it has created or changed, and no case has claimed. */
  readonly attachments?: readonly Attachment[];
}
export declare function countVerdicts(cases: readonly Pick<CaseReport, 'verdict'>[]): Readonly<Record<Verdict, number>>;
/** No schedule runs tests with these durations on this many workers in less time. */
export declare function lowerBoundMs(durations: readonly number[], workers: number): number;
/** Tests with a lower rank start first; equal ones in the order of the list. */
type Sorting = (test: Test, samples: readonly Sample[]) => number;
/** How often a test is queued from the start. */
type Repetition = (samples: readonly Sample[]) => number;
interface Strategies {
  readonly batching: Batching;
  readonly sorting: Sorting;
  /** Tests that failed in their last run get the first batches. */
  readonly failedFirst: boolean;
  readonly repetition: Repetition;
  /** Further runs after failures, for each test. */
  readonly retries: number;
  /** The same for all tests of a pool. Null: as many as there are tests, and at least 100. */
  readonly totalRetries: number | null;
  /** Further runs of a test whose worker was lost. They do not count as retries. */
  readonly lostRetries: number;
  /** Whether a case passes if `any` of its runs does, or only if `all` do. */
  readonly passes: 'any' | 'all';
  /** Whether queued runs of a test are dropped once its verdict is certain. */
  readonly dropsUnneeded: boolean;
}
export declare const DEFAULT_STRATEGIES: Strategies;
export declare function asListed(): Sorting;
/** A test without history may be the longest. */
export declare function longestFirst(estimate?: DurationEstimate): Sorting;
/** A test without history has the rate 0. */
export declare function bySuccessRate(order: 'ascending' | 'descending', period?: Period): Sorting;
export declare function randomOrder(seed: number): Sorting;
export declare function times(count: number): Repetition;
interface PreventiveOptions extends Period {
  readonly minSuccessRate: number;
  readonly maxCount: number;
}
/** Enough runs for one to pass with the desired probability. A test without history runs once. */
export declare function preventive({ minSuccessRate, maxCount, ...period }: PreventiveOptions): Repetition;
interface VerdictRules extends Pick<Strategies, 'passes'> {
  readonly isQuarantined: (test: Test, one: Pick<CaseResult, 'suite' | 'name' | 'execution' | 'pattern'>) => boolean;
}
interface BatchOutcome extends BatchResults {
  readonly end: BatchEnd;
  /** What the command printed. It is shown for a test that has no result. */
  readonly output?: string;
  /** Files that are shown for such a test, too. */
  readonly diagnostics?: readonly Attachment[] | undefined;
  /** Files of the batch that belong to no case. */
  readonly attachments?: readonly Attachment[];
  /**
   * The command failed or hung. Absent: only its report is lacking, or the batch as a whole took too long, and neither
   * says anything about the tests without a result.
   */
  readonly hasFailed?: true;
}
interface SchedulerOptions extends Partial<Strategies> {
  /** With unique ids. */
  readonly tests: readonly Test[];
  readonly history?: History;
  /** Each pool runs all tests. One pool with an empty name when left out. */
  readonly pools?: readonly string[];
  /** A first guess of what the framework needs for each batch besides its tests. */
  readonly startupMs?: number;
  /** The most tests in one batch, unless one unit has more. */
  readonly batchTests?: number;
  /** A unit can make others of its batch fail. Then a failure is flaky only if it passes in the same batch again. */
  readonly sharesProcess?: boolean;
  /** Workers can give up the units of a batch that have not started: see `findTakeOver`. */
  readonly claimsUnits?: boolean;
  /** False: a failure of a batch that no test explains is never flaky. */
  readonly excusesBatches?: boolean;
  /** The run is incomplete until `finishCheck` is called. */
  readonly hasFinalCheck?: boolean;
  readonly isQuarantined?: VerdictRules['isQuarantined'];
}
/** Runs one batch at a time. */
interface Worker {
  readonly id: string;
  readonly machine: string;
  readonly pool: string;
  /** Devices of one type are suited to the same tests. */
  readonly deviceType?: string | undefined;
}
interface Batch {
  readonly index: number;
  readonly worker: Worker;
  /** In the order in which they are to run. */
  readonly tests: readonly Test[];
  /** How many units these are. */
  readonly units: number;
  /** Some have run before, and must not find the files that they left then. */
  readonly isRetry: boolean;
  readonly startMs: number;
  readonly expectedMs: number;
}
/** The units of a running batch from `first` to its `last`, which count from 0. */
interface TakeOver {
  readonly batch: Batch;
  readonly first: number;
  readonly last: number;
}
/** Decides which tests a worker runs next, and what their results mean. It has no clock and does no I/O. */
export declare class Scheduler {
  #private;
  constructor({ pools, hasFinalCheck, ...options }: SchedulerOptions);
  /** The number of tests that have no verdict yet, in one pool or in all. */
  open(pool?: string): number;
  /** All tests run in this pool too. Adding it again has no effect. */
  addPool(name: string): void;
  /** Whether tests of this pool wait for a worker. */
  hasQueued(pool: string): boolean;
  /** A test that is not meant for one of these types waits for the others. */
  setDeviceTypes(pool: string, deviceTypes: readonly string[]): void;
  join(worker: Worker): void;
  /** Retries that waited for its machine may go to others afterwards. */
  leave(worker: Worker): void;
  /**
   * Null: there is nothing for this worker, until a batch finishes or a worker leaves.
   * @param starting the number of workers that are about to join its pool
   * @param startedMs how long the framework has taken to start, if it waits for this batch already
   */
  next(worker: Worker, now: number, starting?: number, startedMs?: number | null): Batch | null;
  /** Optional: with the results so far of running batches, the work is divided better. Only those of `finish` count. */
  noteProgress(batch: Batch, results: BatchOutcome['results'], now: number): void;
  /**
   * For a worker to which `next` has given nothing: units that are worth taking from another one. The answer changes
   * with time. Find out how many of them have not started, keep them from starting, and call `release`.
   */
  findTakeOver({ pool }: Worker, now: number): TakeOver | null;
  /** Queues the last units of a batch again. Call it before `finish`. @returns the tests that the batch keeps */
  release(batch: Batch, units: number, now: number): readonly Test[];
  /** @returns the cases that have failed in it. A second outcome of a batch is ignored */
  finish(batch: Batch, outcome: BatchOutcome, now: number): readonly CaseResult[];
  /** Fails the run because of a process that had no batch. As a rule all workers report the same, so one error is enough. */
  fail({ pool }: Worker, error: string | null): void;
  /** Whether it is time for the final check. */
  needsCheck(): boolean;
  /** Whether a final check is all that is missing for the run to pass. */
  lacksOnlyCheck(): boolean;
  /** The results have left nothing to check. */
  skipCheck(): void;
  /** Records a check of the whole run, such as that of its coverage. @param error null if it has passed */
  finishCheck({ pool }: Worker, error: string | null): void;
  /** The result of the run if it ends now. */
  conclusion(): Conclusion;
  /** The results so far. */
  report(): Report;
  /** The results so far, without the tests that may still run. */
  decided(): Pick<Report, 'cases' | 'batches'>;
}
interface SimulatedTest extends Test {
  readonly ms: number;
  /** The probability that one run of it fails. */
  readonly failureRate?: number;
}
interface Scenario {
  readonly tests: readonly SimulatedTest[];
  /** Each is a machine of its own. */
  readonly workers: number;
  readonly startupMs: number;
  /** Equal seeds give equal failures. */
  readonly seed?: number;
}
interface Simulated {
  readonly totalMs: number;
  /** For one run of each test, without any start-up. */
  readonly lowerBoundMs: number;
  readonly report: Report;
}
/** Runs the real scheduler with a simulated clock. */
export declare function simulate(scenario: Scenario, options?: Omit<SchedulerOptions, 'tests' | 'pools'>): Simulated;
/** The total time if each worker gets equally many groups in advance, as with `--shard` of most frameworks. */
export declare function fixedShardsMs({ tests, workers, startupMs }: Scenario): number;
export type { Attachment, Attempt, Batch, BatchEnd, BatchOutcome, BatchReport, BatchResults, Batching, Candidate, CaseReport, CaseResult, Conclusion, DurationEstimate, FixedSizeOptions, History, Outlook, Period, PreventiveOptions, Repetition, Report, Sample, Scenario, SchedulerOptions, Simulated, SimulatedTest, Sorting, Strategies, TakeOver, Test, TestReport, TestResult, Verdict, Worker };