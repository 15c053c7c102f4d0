import type { BatchResults, CaseResult, Test } from '../../../../../src/testing/test.ts';
import type { PythonLauncher } from '../../project/launched-environment.ts';
import type { PulledFolder } from '../../settings/android-settings.ts';
import type { TestPatterns } from '../../settings/settings.ts';

/**
 * A POSIX shell script that runs in the folder of the project, on any machine. It finds these folders:
 *
 * - `$QUORATE_TEST_IN`: its `files`.
 * - `$QUORATE_TEST_OUT`: empty. Its files are returned, also after a crash or a timeout. Those directly in it whose
 *   names begin with `coverage` are merged, if they are LCOV, Cobertura, JaCoCo XML or a Go coverage profile.
 * - `$QUORATE_TEST_BUILD`: what earlier steps have left there.
 * - `$QUORATE_TEST_CACHE`: on a cluster, for `isOneTest` and `usesCache`: what any suite of the project left there.
 *   Its files may be newer than the sources, so it is only for what is keyed by content (workers/tool-caches.ts).
 *
 * `$QUORATE_TEST_WORKER` is the number of the worker, from 1 to `$QUORATE_TEST_WORKERS`.
 * `$QUORATE_TEST_REUSE` is set if the step may use results that its tool has cached.
 * `$QUORATE_TEST_IN_SCRIPT` is set if the step has the folder and the variables of a script's start. It names a
 * file that was written when the script began.
 * `$QUORATE_TEST_IN_PLACE` is set if the step runs all tests of a script's start, on the script's own files. It must
 * then use the folders that the command would use. The value is `last` if no step follows, and otherwise `followed`.
 *
 * Each worker has a copy of the project as `--prepare` left it, at another path. Existing files in `node_modules` and
 * `site-packages` are read-only. On a cluster it also has copies of `$HOME` and of the build folder, and files keep
 * only the order of their times. Without a cluster, all workers share the build folder.
 */
export interface TestStep {
  readonly script: string;
  /** The text of each file in `$QUORATE_TEST_IN`, by its name. */
  readonly files?: Readonly<Record<string, string>>;
  /** Whether the user sees the output as it is printed. This applies only to the steps of `run`. */
  readonly showsOutput?: true;
  /**
   * Whether the files that the step writes in the project are reports of the whole run. This applies only to the steps
   * of `conclude` and `report`.
   */
  readonly writesReports?: true;
}

/** The text files named `final*` that one batch has left in `$QUORATE_TEST_OUT`, by their names. */
export type FinalPart = Readonly<Record<string, string>>;
/**
 * The prefix of the names of the final files that only reports need. If they are too large, the run goes on without
 * them.
 */
export const FINAL_REPORT_PREFIX = 'final-report';

/** What a step has produced so far. */
export interface TestStepResult {
  /** The exit code, or null if the step was stopped or is still running. */
  readonly exitCode: number | null;
  /** Why the step was stopped, if it has exceeded a limit. The text continues the word "it". */
  readonly timeout?: string | null;
  /** The end of what the step wrote to both streams. */
  readonly output: string;
  /** A folder of this machine with the files of `$QUORATE_TEST_OUT`. */
  readonly folder: string;
  /** The real path of the project on the machine where the step ran. */
  readonly root: string;
  /**
   * Set for a script with divided tests that must not be retried. `readWhole` then adds no failed case for the script's
   * exit code, because that case would cause a retry.
   */
  readonly omitsSummary?: true;
}

/** The exit code of a step whose device is gone: EX_TEMPFAIL. It has this meaning only with `Framework.device`. */
export const DEVICE_LOST = 75;
/** The exit code of an installation that has failed because of the app, which fails the run: EX_DATAERR. */
export const APP_REFUSED = 65;

/** How to list and run the tests that one command stands for. */
export interface Framework {
  readonly name: string;
  /** A first guess of the time that each batch needs besides that of its tests. */
  readonly startupMs: number;
  /** The most tests in one batch. If it is absent, there is no limit. */
  readonly batchTests?: number;
  /**
   * Whether the units of one batch run in the same process, so that one can make a later one fail. Retries then repeat
   * the earlier units.
   */
  readonly sharesProcess?: true;
  /** Whether the tests after a crash are left out, because a further start would replace what the first has left. */
  readonly endsAtCrash?: boolean;
  /**
   * Whether other workers can take over units from a running batch. Such a batch runs its units in order, and claims
   * each with `mkdir $QUORATE_TEST_IN/claim-N` as late as possible before it starts; N counts the units of the batch
   * from 0. If that fails, another worker has taken this unit and all later ones. The batch then ends as if it had
   * never had them, with its usual teardown and reports.
   */
  readonly claimsUnits?: true;
  /**
   * Whether the command asks to update files, such as snapshots. What its batches change is then written to the working
   * copy.
   */
  readonly updatesFiles?: true;
  /**
   * The messages that are shown before the run. They say where the result may differ from that of the command alone.
   */
  readonly notices?: readonly string[];
  /** Whether the framework always lists one test, so that one worker is enough. */
  readonly isOneTest?: true;
  /** Whether a listed test may be a step such as a build, which a filter for the tests of a script must not skip. */
  readonly listsSteps?: true;
  /** Whether the command's exit code is the number of its failed cases. */
  readonly exitsWithFailureCount?: true;
  /** The folder of the project for which each worker has a substitute, unless the tests run in their place. */
  readonly ownBuildFolder?: string;
  /** Whether the workers compile or download, so that each gets `$QUORATE_TEST_CACHE`. */
  readonly usesCache?: true;
  /**
   * The paths in the project that the framework needs even if they are large, caches or build folders. They are
   * uploaded unless there is a `--prepare`.
   */
  readonly installed?: readonly string[];
  /** The programs that choose the command's Python environment. Workers need that environment wherever it is stored. */
  readonly launchers?: readonly PythonLauncher[];
  /**
   * The script that is the only test of this framework. The frameworks that the script starts are divided (see
   * ../../scripts).
   */
  readonly script?: Script;
  /** The steps of a framework that runs its tests on the device of each worker. */
  readonly device?: {
    /** Runs once on each worker, after `--setup`. If it fails, its last line says why, and the worker ends. */
    readonly install: TestStep;
    /** Runs after a timeout, and fails unless the device still works. Its files are attached to the unfinished test. */
    readonly inspect: TestStep;
    /** Returns how to fetch what a batch of these tests has written on the device, or null if nothing is wanted. */
    pull?(tests: readonly Test[]): FolderPull | null;
    /** How the video of a batch is ended. If it is absent, batches record no video. */
    readonly recording?: Recording | undefined;
  };
  /** Reports the cases of the unchanged command. With it, a script's tests that need no list run as they do alone. */
  readonly observer?: Observer;
  /** The step that lists the tests. */
  readonly list: TestStep;
  /**
   * Returns the tests that the step `list` has found, which are none for an empty suite.
   * @throws Rejection if the listing has failed. The caller then shows the step's output.
   * @throws NotDivided if the command must run whole
   */
  readList(result: TestStepResult): Promise<readonly Test[]>;
  /**
   * Returns the text that lets the listing process go on to run these tests as a batch. If a framework has this
   * function, all workers start `list` at once, and `readList` gets the first list, with the exit code 0.
   *
   * After its `list` event (plugin-events.ts), the process reads the text from the FIFO `$QUORATE_TEST_IN/selection`,
   * and continues like `run(tests)`. If it gets no tests, it must end with 0 unless something fails. If there is no
   * FIFO, or the process ends without opening it, the process has only listed.
   */
  readonly select?: ((tests: readonly Test[]) => string) | undefined;
  /**
   * Returns what `readList` has learned from the configuration of the project. The result adds to the fields with the
   * same names.
   */
  readonly configured?: () => Configured;
  /**
   * Returns the step that runs exactly these tests on one processor. The step prints something at least once for each
   * test.
   */
  run(tests: readonly Test[]): TestStep;
  /**
   * Returns the step for checks of the whole run, such as coverage thresholds, or null if there is nothing to check.
   * The step runs on one worker after all tests have a result. Unless it exits with 0, the run fails with its output.
   * Its files named `coverage*` replace what the batches have measured for the same sources.
   */
  conclude?(parts: readonly FinalPart[]): TestStep | null;
  /**
   * Returns the step that writes the framework's own reports, or null if there are none. It runs instead of `conclude`
   * if tests have failed.
   */
  report?(parts: readonly FinalPart[]): TestStep | null;
  /**
   * Returns the step that finds the ports of the servers that batches start, or null if they start none. The step runs
   * first on each worker that may share its network, and prints `quorate-port STATE NETWORK PORT` for each server.
   * STATE is `served` if batches would use a server that is running already, and otherwise `free`. Of the workers that
   * print the same NETWORK and PORT, only one gets batches.
   */
  findPorts?(): TestStep | null;
  /** Returns whether a batch has failed only because there are no tests, for a framework that lists none before. */
  lacksTests?(result: TestStepResult): Promise<boolean>;
  /**
   * Returns the results that can be read, even if files are missing or damaged. It is also called while the step runs,
   * so it must have no side effects. The caller fails the run if the exit code is not 0 although no test has failed.
   */
  readResults(tests: readonly Test[], result: TestStepResult): Promise<BatchResults>;
}

/** Reports the cases of a command that runs whole. It has no part in the verdict, which is the exit code. */
export interface Observer {
  /**
   * Returns the step that runs the command, with nothing added but the observer, and ends with its exit code.
   * @param command the command as the user gave it, with wrappers such as c8
   * @param test the id of the one test that stands for the command
   */
  step(command: readonly string[], test: string): TestStep;
  /**
   * Reads the cases from the step, all of whose output is in the file `command.log`. Without this method, the cases are
   * those in the `end` events of `test` in `events.jsonl`.
   */
  readCases?(result: TestStepResult): Promise<readonly CaseResult[]>;
}

/** Each batch starts a video of the screen, and one of these steps ends it. */
export interface Recording {
  /** Which cases get the video. */
  readonly keeps: 'failed' | 'all';
  /** The step whose files are the video. If it fails, its last line says what is missing. */
  readonly save: TestStep;
  readonly discard: TestStep;
}

/** A step that fetches folders from a device, and the archives that it leaves. */
export interface FolderPull {
  readonly step: TestStep;
  readonly archives: readonly PulledArchive[];
}

/**
 * The text that a device sends instead of an archive if the folder does not exist. An empty answer would look like a
 * lost connection.
 */
export const NO_FOLDER = 'QUORATE_NO_FOLDER';

/** A tar archive of a folder of a device. */
export interface PulledArchive extends Pick<PulledFolder, 'path' | 'groupedBy'> {
  /** The name of the archive in `$QUORATE_TEST_OUT`. The file may hold `NO_FOLDER` instead of an archive. */
  readonly file: string;
}

/** A command that is no framework itself, such as `npm test`, but may start some. */
export interface Script {
  /** The id of the one test that stands for the whole command. */
  readonly id: string;
  /** Whether the script may do anything besides starting one framework. */
  readonly hasOtherSteps: boolean;
  /** Whether the script may ask jest for the failures of an earlier start, which only one worker would know. */
  readonly rereadsFailures: boolean;
  /** Whether the script may call Cargo, whose builds the hooks keep apart from those of other copies. */
  readonly mayUseCargo: boolean;
  /** The variables that load no hook, because that would hide the default which the script gives them. */
  readonly untouchedVariables: readonly string[];
  /** The command of the framework in the script's folder after which nothing follows, or null if none is known. */
  readonly lastStart: string | null;
  /**
   * Returns the framework of a process that the script has started, or null if the process is no framework.
   * @param start the process, whose folder is relative to that of the script
   * @param id the id of its tests if they run as one, which must be the same on all workers
   * @throws NotDivided if the framework cannot divide the process's command
   */
  detect(
    start: Required<Pick<FrameworkRequest, 'command' | 'folder' | 'env' | 'runsAll'>>,
    id: string,
  ): Promise<Framework | null>;
}

/** What a framework knows only after it has listed the tests. */
export interface Configured extends Partial<Pick<Framework, 'notices' | 'sharesProcess' | 'isOneTest' | 'startupMs'>> {
  /**
   * The ids of the tests for which `--filter` can be decided only after they have run, such as Java classes with
   * several executions. The framework filters their results itself.
   */
  readonly filteredLater?: readonly string[];
  /** Whether each batch starts servers or runs setup projects. */
  readonly hasCostlyStart?: true;
  /** Whether the command passes if there are no tests. */
  readonly allowsEmpty?: true;
  /** Whether the command fails on flaky tests. */
  readonly forbidsRetries?: true;
}

/** The command for which a framework is wanted, with the options of the run that concern frameworks. */
export interface FrameworkRequest {
  /** The variables that the command gets, if any are known. */
  readonly env?: NodeJS.ProcessEnv;
  /** The command as the user gave it. */
  readonly command: readonly string[];
  /** The folder of the command on this machine. */
  readonly folder: string;
  /** The name of the framework, or null to detect it. */
  readonly name: string | null;
  /** A shell command that prints the tests of any other framework. */
  readonly list: string | null;
  /** Whether files and classes stay whole, in a framework that can do both. If it is null, the framework decides. */
  readonly split: 'file' | 'test' | null;
  /** Whether `split` follows from a filter, which is no request to divide serial tests. */
  readonly splitsOnlyToFilter?: boolean;
  /** Whether the user may filter or quarantine tests, which a command that runs whole does not allow. */
  readonly needsList?: boolean;
  /** Whether the user has asked to divide even tests that their framework is set to run serially. */
  readonly hasConsent?: boolean;
  /** Whether all tests may run in several test pools, whose coverage is merged. */
  readonly hasPools?: boolean;
  /**
   * Whether the command is part of a script, whose later steps may read the files that the command writes. The
   * framework must then produce each of these files in one of two ways: `conclude` and `report` write it from the data
   * of all batches, or every batch writes to its path, so that the caller notices that the file is incomplete.
   */
  readonly isFollowed?: boolean;
  /**
   * Whether all tests of the command run in one batch, in their place in a script. A framework without an
   * `observer` then keeps its own order, limit of failures, coverage and reports, and no further step starts it to
   * merge anything. A batch that
   * examines a failure may have fewer tests, and must then check no coverage.
   */
  readonly runsAll?: boolean;
  /** The patterns that select tests, for a framework whose ids are known only while the tests run. */
  readonly patterns?: TestPatterns | undefined;
  /** The entries of the quarantine, for a build that must continue after these failures and stop after others. */
  readonly quarantined?: readonly string[];
}

export function isSplitRequested({ split, splitsOnlyToFilter }: FrameworkRequest): boolean {
  return split !== null && splitsOnlyToFilter !== true;
}

/**
 * Returns the framework for a command, or null if this detector does not recognize the command.
 * @throws NotDivided if the command must run whole
 * @throws UsageError if the command would never end
 */
export type Detect = (request: FrameworkRequest) => Promise<Framework | null>;
