import type { JobSpec } from '../../../../src/api/fields/job-spec.ts';
import type { Strategies } from '../../../../src/testing/strategies.ts';
import type { Test } from '../../../../src/testing/test.ts';
import type { AndroidSettings } from './android-settings.ts';

/** The settings that a Marathonfile can contain. */
export interface BaseTestSettings {
  readonly strategies: Partial<Strategies>;
  /**
   * Selects the tests to run.
   * @throws UsageError if the listing lacks the property that it selects by
   */
  readonly filter?: (tests: readonly Test[]) => readonly Test[];
  /** Returns whether `--exclude` names a test. */
  readonly isExcluded?: (test: Test) => boolean;
  readonly patterns?: TestPatterns;
  /** The filters of a Marathonfile as JSON. The history compares only runs with equal filters. */
  readonly marathonFilters?: string;
  /** Whether files and classes stay whole. Absent: the framework decides. */
  readonly split?: 'file' | 'test';
  /** Whether `split` only lets filters select single tests, so that tests which are set to run serially still do. */
  readonly splitsOnlyToFilter?: boolean;
  /** Labels of runners or devices. Each combination of their values is a pool. */
  readonly poolBy?: readonly string[];
  /** The name under which the history is stored. Absent: derived from the repository and the folder. */
  readonly suite?: string;
  /** The folder for the reports. Absent: `.quorate-test` in the project. */
  readonly outputFolder?: string;
  readonly batchTimeoutMs?: number;
  readonly outputTimeoutMs?: number;
  readonly ignoreFailures?: boolean;
  /** The APKs whose tests run instead of a command. */
  readonly android?: AndroidSettings | undefined;
  /** Selects the devices for the APKs, by their label `serial`. */
  readonly usesSerial?: ((serial: string | undefined) => boolean) | undefined;
  /** Warnings about settings that have no effect. */
  readonly notices?: readonly string[];
}

/** The regular expressions of `--filter` and `--exclude`. */
export interface TestPatterns {
  readonly filter: readonly string[];
  readonly exclude: readonly string[];
}

/** All settings of a run, from the Marathonfile and the command line. */
export interface TestRunSettings extends BaseTestSettings {
  /** The folder of the project. */
  readonly directory: string;
  /** The folder that workers get, relative to `directory`. Absent: the repository or workspace around that. */
  readonly root?: string | undefined;
  /** The command that would run all tests on one machine. Empty for `android`. */
  readonly command: readonly string[];
  /** The name of the framework. If it is absent, the framework is detected from the command. */
  readonly framework?: string | undefined;
  /** A shell command that prints one test per line, for a framework without built-in support. */
  readonly list?: string | undefined;
  /** The file that lists the tests whose failures do not fail the run. */
  readonly quarantineFile?: string | undefined;
  /** The project of the cluster, for the jobs and the history. */
  readonly project?: string | undefined;
  /** The branch whose history is used. If it is absent, it comes from the variables of CI, or from git. */
  readonly branch?: string | undefined;
  readonly history: 'use' | 'ignore';
  /** Where to write a copy of the JUnit report. */
  readonly junitFile?: string | undefined;
  /** Whether results for Allure are written too. */
  readonly allure?: boolean | undefined;
  /** Whether a run without tests passes. */
  readonly allowEmpty?: boolean | undefined;
  /** The run fails if more tests than this are skipped, or are gone since the previous run. */
  readonly maxSkipped?: number | undefined;
  readonly workers: WorkerSettings;
}

type JobFields = 'queue' | 'priority' | 'queueTimeout' | 'env' | 'secrets' | 'isolation' | 'constraints';

/** How many test workers a run has, and what each of them gets. */
export interface WorkerSettings extends Pick<JobSpec, JobFields> {
  /** The number of workers for each pool. If it is absent, the run has as many as fit. */
  readonly count?: number | undefined;
  readonly cpu?: number | undefined;
  /** The memory of each worker, such as `2GiB`. */
  readonly memory?: string | undefined;
  readonly image?: string | undefined;
  /** The images of the containers that run beside each worker. */
  readonly services?: readonly string[] | undefined;
  /** The kind of device that each worker gets. */
  readonly device?: string | undefined;
  /** Paths to upload although git ignores them. */
  readonly include?: readonly string[] | undefined;
  readonly prepare?: PrepareScript | undefined;
  /** A shell command that each worker runs first. */
  readonly setup?: string | undefined;
  /** Whether the run may use earlier results, and the caches that can hide a change from their tools. */
  readonly reuse?: boolean | undefined;
}

/** Returns whether the user has asked for workers or services, and so accepts what dividing changes. */
export function hasConsent({ count, services = [] }: WorkerSettings): boolean {
  return count !== undefined || services.length > 0;
}

/**
 * A script that installs the dependencies once for all workers. If it does nothing else, its result is cached until a
 * lock file changes.
 */
export interface PrepareScript {
  readonly script: string;
  /** Further files that the result depends on, besides the usual ones such as `package-lock.json`. */
  readonly lockFiles: readonly string[];
  readonly cache: 'use' | 'refresh';
}

/** Whether the run treats some tests differently, so that it must know them in advance. */
export function needsList({ filter, quarantineFile }: TestRunSettings): boolean {
  return filter !== undefined || quarantineFile !== undefined;
}
