/** The smallest part of a suite that its framework runs alone: a function, a class or a file. */
export interface Test {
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
  /** Set if the test may have effects, and no earlier one needs it. A retry of its unit then ends with the last failure. */
  readonly isStep?: true;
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
export interface CaseResult {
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
  /** The failure is that of a hook around all tests, so the quarantine of the test that reports it does not cover it. */
  readonly isShared?: true;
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
export interface Attachment {
  readonly name: string;
  /**
   * The path of the file. A framework reports it relative to the folder of the command, and a report has it relative to
   * the folder of the results.
   */
  readonly path: string;
}

/** One complete execution of a test. */
export interface TestResult {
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
  /** The test has no cases, perhaps because its build has stopped before it. It runs again if that stop is excused. */
  readonly mayBeUnreached?: true;
  /** @deprecated The scheduler does not use it. */
  readonly part?: string;
  /** Overrides `mayHideError` of the batch for this test's process, if the batch has several processes. */
  readonly mayHideError?: boolean | 'inUnit';
}

/** What a framework has reported about a batch. */
export interface BatchResults {
  /** The results by the id of their test. Tests that did not run to their end are absent. */
  readonly results: ReadonlyMap<string, TestResult>;
  /** What was running when the command crashed or was stopped, if that is known. */
  readonly unfinished?: { readonly test: string; readonly name?: string };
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
export interface Sample {
  /** When its run began, in milliseconds since 1970. */
  readonly at: number;
  readonly ms: number;
  readonly passed: boolean;
}

/** Returns the samples of a test, oldest first. */
export type History = (test: Test) => readonly Sample[];

/** Returns the name of a case as it appears in messages, filters and the history. */
export function qualifiedName({ suite, name }: Pick<Test, 'suite' | 'name'>): string {
  if (name === null) return suite;
  return suite === '' ? name : `${suite}#${name}`;
}
