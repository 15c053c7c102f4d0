import { existsSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { Rejection } from '../../../../../src/base/errors.ts';
import {
  type Attachment,
  type BatchResults,
  qualifiedName,
  type Test,
  type TestResult,
} from '../../../../../src/testing/test.ts';
import { clipOutput } from '../../results/describe-case.ts';
import type { TestStepResult } from '../common/framework.ts';
import { readStepLines } from '../common/step-files.ts';
import { summaryOf } from '../common/transcript.ts';
import { ANDROID_DOWN, CAPTURED_FILE_NAMES, type Instrumentation } from './adb-scripts.ts';
import type { AndroidSettings, InstrumentationArgs } from '../../settings/android-settings.ts';
import type { DexClass } from './dex.ts';
import {
  type InstrumentationOutput,
  parseInstrumentation,
  type ReportedTest,
  WHOLE_CLASS,
} from './instrumentation-output.ts';
import { type InstrumentationSelection, selectScenarios, selectTests } from './selection.ts';
import { JUNIT4_TEST, TestClasses } from './test-classes.ts';
import { ListedNames, methodOf, type TestName, withoutParameters } from './test-names.ts';

/** What JUnit reports instead of the tests of a class that it cannot load. */
const BROKEN_CLASS = 'initializationError';
/** The instrumentation arguments that make the runner leave out tests without reporting them. */
const FILTER_ARGUMENT = /^(?:class|testFile|annotation|not[A-Z]\w+|size|filter|package|tests_regex|numShards)$/;
/** The exception that a test gets from any service once Android has crashed. */
const DEAD_SYSTEM = /\bandroid\.os\.DeadSystem(?:Runtime)?Exception\b/;
const NO_DEVICE = 'its annotations exclude it on the devices of this run';
const NOT_RUN = 'the instrumentation ended without running it';
const SILENT_CLASS = 'the runner left out its whole class, as it does after a failed assumption in @BeforeClass';
const FAILED_CLASS = 'its class has failed before its tests, as in @BeforeClass; the runner gave no status for that';
const NO_HOST_ACCESS =
  'an assumption failed, perhaps because testAccessConfiguration is not supported; remove that section to skip the test';

type Outcome = Pick<ReportedTest, 'status' | 'ms' | 'stack' | 'capture'> &
  Pick<TestResult, 'isUnsuited' | 'isUncompleted' | 'needsSuite'>;

/** An instrumentation that has ended. */
interface EndedInstrumentation {
  readonly output: InstrumentationOutput;
  /** The version and hardware of the device that ran it. */
  readonly device: string;
  /** Whether Android was down afterwards. */
  readonly hasSystemCrashed: boolean;
}

/** The tests of one APK. */
export class TestPackage {
  readonly instrumentation: Instrumentation;
  readonly #classes: TestClasses;
  readonly #settings: AndroidSettings;
  #listed = new ListedNames([]);
  /** The version and hardware of the device that listed the tests. */
  #listedOn = '';

  constructor(instrumentation: Instrumentation, classes: ReadonlyMap<string, DexClass>, settings: AndroidSettings) {
    this.instrumentation = instrumentation;
    this.#classes = new TestClasses(classes);
    this.#settings = settings;
  }

  /**
   * Returns the tests that the device has listed, together with those that only the code of the APK shows.
   * @throws Rejection if the listing has failed
   */
  async readList(step: TestStepResult): Promise<readonly Test[]> {
    const output = await this.#readOutput(step);
    const { tests, problem } = output;
    const failed = tests.find(({ status, name }) => status === 'failed' && name !== BROKEN_CLASS);
    const reason = problem ?? failed?.stack ?? shortfallOf(output);
    if (reason !== null)
      throw new Rejection('invalidRequest', `listing the tests of ${this.instrumentation.package} failed: ${reason}`);
    this.#listed = new ListedNames(tests);
    this.#listedOn = await this.#readDevice(step);
    const { listingArgs } = this.#settings;
    const unlisted = Array.from(this.#unlisted(tests), (one) => this.#testOf(one));
    // Tests that depend on the device are added even with `listingArgs`, unless these have a filter, because the tests
    // of a run must not depend on which device happens to list them.
    const added = unlisted.filter(
      (test) => !listingArgs || (this.#classes.dependsOnDevice(test) && !hasFilter(listingArgs)),
    );
    return [...tests.map((one) => this.#testOf(one)), ...added];
  }

  select(tests: readonly Test[]): InstrumentationSelection {
    const hasScenarios = tests.some(({ suite }) => this.#classes.isFeature(suite));
    return (hasScenarios ? selectScenarios : selectTests)(tests, this.#wholeClassesOf(tests));
  }

  /** Returns the classes that must run whole, because the runner cannot select one of these tests by its name. */
  #wholeClassesOf(tests: readonly Test[]): ReadonlySet<string> {
    return new Set(tests.filter((test) => test.runsWithSuite || this.#needsWholeClass(test)).map(({ suite }) => suite));
  }

  #needsWholeClass(test: Test): boolean {
    const hasUnknownParameters =
      !this.#listed.has(test) && this.#classes.dependsOnDevice(test) && this.#classes.hasCustomRunner(test.suite);
    const isGarbled = /[\p{Cc}\uFFFD]/u.test(test.name ?? '');
    return test.name === WHOLE_CLASS || isGarbled || hasUnknownParameters;
  }

  async readResults(tests: readonly Test[], step: TestStepResult): Promise<BatchResults> {
    const hasEnded = existsSync(join(step.folder, `${this.instrumentation.name}.ended`));
    const read = await this.#readOutput(step);
    const output = { ...read, tests: read.tests.map((one) => this.#checkAssumption(this.#listed.rename(one))) };
    const outcomes = new Map<Test, Outcome>();
    const record = (test: Test, outcome: Outcome): void =>
      void outcomes.set(test, worseOf(outcomes.get(test), outcome));
    const byName = new Map(tests.map((test) => [qualifiedName(test), test]));
    const whole = this.#wholeClassesOf(tests);
    let error: string | undefined;
    for (const reported of output.tests) {
      const isListed = this.#listed.has(reported);
      const test = byName.get(qualifiedName(reported)) ?? (isListed ? undefined : byName.get(methodOf(reported)));
      const concernsClass =
        reported.status === 'failed'
          ? !isListed || reported.name === BROKEN_CLASS
          : reported.status === 'skipped' && reported.name === WHOLE_CLASS;
      if (test !== undefined) record(test, reported);
      else if (concernsClass) {
        const members = tests.filter(({ suite }) => suite === reported.suite);
        const affected = whole.has(reported.suite) ? this.#affectedBy(reported, members) : members;
        for (const member of affected) record(member, reported);
        if (members.length === 0 && reported.status === 'failed')
          error = `${qualifiedName(reported)}: ${reported.stack}`;
      }
    }
    if (hasEnded) {
      const hasSystemCrashed = existsSync(join(step.folder, this.instrumentation.name + ANDROID_DOWN));
      const ending = { output, device: await this.#readDevice(step), hasSystemCrashed };
      if (output.problem === null) this.#conclude(tests, outcomes, ending);
      else this.#concludeCrash(tests, outcomes, ending);
    }
    const running = tests.find((test) => outcomes.get(test)?.status === 'running');
    return {
      results: new Map(outcomes.entries().flatMap(([test, outcome]) => resultEntry(test, outcome, step))),
      // Until the instrumentation has ended, `@AfterClass` may still fail tests that have passed.
      mayHideError: !hasEnded,
      ...(running && { unfinished: { test: running.id } }),
      ...(error !== undefined && { error }),
    };
  }

  /**
   * Returns the tests of this batch that a result of their class applies to. A class that runs whole also runs tests of
   * other batches, so an unlisted name applies to all `members` only if no listed test is its origin.
   */
  #affectedBy(reported: ReportedTest, members: readonly Test[]): readonly Test[] {
    const isOfClass = reported.name === WHOLE_CLASS || reported.name === BROKEN_CLASS;
    const origins = isOfClass ? [] : this.#listed.originsOf(reported);
    return origins.length === 0 ? members : members.filter(({ name }) => origins.some((one) => one.name === name));
  }

  /**
   * Turns a failed assumption into a failure if the settings ask for access to the host. Libraries skip the tests that
   * lack access to adb or to the emulator's console, whereas Marathon would run them.
   */
  #checkAssumption(test: ReportedTest): ReportedTest {
    const isDoubtful = this.#settings.wantsHostAccess && test.status === 'skipped' && test.stack !== '';
    return isDoubtful ? { ...test, status: 'failed', stack: `${NO_HOST_ACCESS}\n${test.stack}` } : test;
  }

  /**
   * Assigns the outcomes after a crash. The crash fails the last test that had started, or all tests if none had. Later
   * tests get no outcome, and so run again. The failed tests count only as uncompleted, unless the app itself has
   * crashed after a test had started.
   */
  #concludeCrash(
    tests: readonly Test[],
    outcomes: Map<Test, Outcome>,
    { output, hasSystemCrashed }: EndedInstrumentation,
  ): void {
    const isUncompleted = hasSystemCrashed || output.isCutOff || output.tests.length === 0;
    const running = tests.filter((test) => outcomes.get(test)?.status === 'running');
    const lastOrAll = outcomes.size > 0 ? [...outcomes.keys()].slice(-1) : tests;
    const suspects = running.length > 0 ? running : lastOrAll;
    const crash = failure(`the instrumentation failed: ${output.problem}`, output);
    for (const test of suspects)
      if (outcomes.get(test)?.status !== 'failed')
        outcomes.set(test, { ...crash, ...(isUncompleted && { isUncompleted }) });
    for (const [test, outcome] of outcomes) {
      // An unlisted test that has not failed runs again, because the crash may have cut off some of its parameters.
      if (outcome.status !== 'failed' && !this.#listed.has(test)) outcomes.delete(test);
      else if (isUncompleted && outcome.status === 'failed' && DEAD_SYSTEM.test(outcome.stack))
        outcomes.set(test, { ...outcome, isUncompleted });
    }
  }

  /** Gives each test an outcome after an instrumentation that has run to its end. */
  #conclude(tests: readonly Test[], outcomes: Map<Test, Outcome>, ending: EndedInstrumentation): void {
    const { output } = ending;
    const whole = this.#wholeClassesOf(tests);
    for (const test of tests) {
      if (outcomes.get(test)?.status === 'running')
        outcomes.set(test, failure('it started, but the runner reported no end', output));
      else if (!outcomes.has(test) && output.failedClasses.has(test.suite))
        outcomes.set(test, failure(FAILED_CLASS, output));
      else if (!outcomes.has(test))
        outcomes.set(
          test,
          whole.has(test.suite) ? this.#absentFromClass(test, ending) : this.#absentByName(test, ending),
        );
    }
    // A class that is reported as a whole has one result for all its tests, which explains the missing reports.
    const isExplained =
      output.tests.some(({ name }) => name === WHOLE_CLASS) ||
      outcomes.values().some(({ status }) => status === 'failed');
    const shortfall = isExplained ? null : shortfallOf(output, this.#countNotExpected(tests, whole, output));
    if (shortfall !== null) for (const test of tests) outcomes.set(test, failure(shortfall, output));
  }

  /**
   * Returns how many tests the runner may announce without reporting them. A class skips itself only after the
   * announcement, and JUnitParams also announces the tests of a class that are not selected.
   */
  #countNotExpected(tests: readonly Test[], whole: ReadonlySet<string>, output: InstrumentationOutput): number {
    let count = 0;
    for (const [suite, selected] of Map.groupBy(tests, (test) => test.suite)) {
      const listed = this.#listed.inSuite(suite).length;
      if (!whole.has(suite)) count += listed - selected.filter((test) => this.#listed.has(test)).length;
      else if (isSilent(suite, output)) count += listed;
    }
    return count;
  }

  /**
   * Returns the outcome of a test that was selected by its name but not reported. The runner also says nothing about a
   * name that it does not understand, so in doubt the test runs again with its whole class.
   */
  #absentByName(test: Test, ending: EndedInstrumentation): Outcome {
    const isMethod = test.tags?.includes(JUNIT4_TEST) === true && !this.#classes.hasCustomRunner(test.suite);
    const excluded = isMethod || !this.#listed.has(test) ? this.#exclusionOf(test, ending) : null;
    return excluded ?? { ...failure(NOT_RUN, ending.output), needsSuite: true };
  }

  /** Returns the outcome of a test that was not reported although its whole class was selected. */
  #absentFromClass(test: Test, ending: EndedInstrumentation): Outcome {
    const { output } = ending;
    const substitutes = this.#listed.substitutesFor({ suite: test.suite, name: test.name ?? '' }, output.tests);
    const worst = substitutes.reduce<Outcome | undefined>(worseOf, undefined);
    if (worst !== undefined) return worst.status === 'running' ? failure(NOT_RUN, output) : worst;
    const excluded = this.#exclusionOf(test, ending);
    if (excluded !== null) return excluded;
    // If the runner has listed no test at all, it is probably broken, so the test fails instead of being skipped.
    if (this.#listed.isEmpty) return failure(NOT_RUN, output);
    if (!this.#listed.has(test)) {
      // A runner may report a test under a name that matches no method, so a failure under that name counts here.
      const renamed = output.tests.filter((one) => one.suite === test.suite && !this.#classes.hasMethod(one));
      return (
        renamed.find(({ status }) => status === 'failed') ?? skip('its class has no test of this name in the runner')
      );
    }
    if (!isSilent(test.suite, output) || !this.#classes.maySkipItself(test.suite)) return failure(NOT_RUN, output);
    return this.#settings.wantsHostAccess ? failure(`${NO_HOST_ACCESS}\n${SILENT_CLASS}`, output) : skip(SILENT_CLASS);
  }

  /**
   * Returns a skip if an annotation or an argument explains why the runner has left out the test, and otherwise null.
   */
  #exclusionOf(test: Test, { device }: EndedInstrumentation): Outcome | null {
    const isListed = this.#listed.has(test);
    // A custom filter may depend on the device's state, so it can exclude a test even on the device that listed it.
    const suitsDevice = isListed && device === this.#listedOn && !this.#classes.hasCustomFilter(test);
    if (this.#classes.dependsOnDevice(test) && !suitsDevice) return { ...skip(NO_DEVICE), isUnsuited: true };
    return !isListed && hasFilter(this.#settings.instrumentationArgs)
      ? skip('a filter of the runner excludes it')
      : null;
  }

  /**
   * Returns the test methods that are missing from a device's list. A device lists neither the classes that it cannot
   * load nor the tests that are meant for other devices.
   */
  #unlisted(listed: readonly TestName[]): Iterable<TestName> {
    const known = new Set([...listed.map(qualifiedName), ...listed.map(methodOf)]);
    return this.#classes.testMethods().filter((one) => !known.has(qualifiedName(one)));
  }

  #testOf({ suite, name }: TestName): Test {
    const tags = this.#classes.annotationsOf({ suite, name });
    // With several test APKs, ids begin with the package, because two modules may have a class of the same name.
    const prefix = this.#settings.outputs.length > 1 ? `${this.instrumentation.package}/` : '';
    const id = prefix + qualifiedName({ suite, name });
    const method = !this.#settings.listingArgs && { method: withoutParameters(name) };
    return {
      id,
      suite,
      name,
      ...method,
      group: prefix + suite,
      tags,
      ...(name === BROKEN_CLASS && { isBroken: true }),
    };
  }

  async #readDevice(step: TestStepResult): Promise<string> {
    return (await Array.fromAsync(readStepLines(step, `${this.instrumentation.name}.device`))).join();
  }

  #readOutput(step: TestStepResult): Promise<InstrumentationOutput> {
    return parseInstrumentation(readStepLines(step, `${this.instrumentation.name}.log`));
  }
}

/**
 * Returns a message if the runner has reported fewer tests than it announced, and otherwise null.
 * @param excused how many of the announced tests need not be reported
 */
function shortfallOf({ tests, announced }: InstrumentationOutput, excused = 0): string | null {
  const ended = tests.filter(({ status }) => status !== 'running').length;
  return ended + excused < announced ? `the runner announced ${announced} tests, but reported ${ended}` : null;
}

function isSilent(suite: string, { tests }: InstrumentationOutput): boolean {
  return !tests.some((test) => test.suite === suite);
}

function failure(stack: string, { capture }: InstrumentationOutput): Outcome {
  return { status: 'failed', ms: 0, stack, capture };
}

function skip(reason: string): Outcome {
  return { status: 'skipped', ms: 0, stack: reason };
}

function hasFilter(args: InstrumentationArgs = {}): boolean {
  return Object.keys(args).some((key) => FILTER_ARGUMENT.test(key));
}

/**
 * Returns the worse of two outcomes of one test. A name is reported twice if two parameters look alike, or if the app
 * crashes after that test.
 */
function worseOf(earlier: Outcome | undefined, later: Outcome): Outcome {
  const rank = ({ status }: Outcome): number => ['skipped', 'passed', 'running', 'failed'].indexOf(status);
  return earlier !== undefined && rank(earlier) >= rank(later) ? earlier : later;
}

function resultEntry(
  { id, suite, name }: Test,
  { status, ms, stack, capture, isUnsuited, isUncompleted, needsSuite }: Outcome,
  step: TestStepResult,
): readonly (readonly [string, TestResult])[] {
  if (status === 'running') return [];
  const reason = stack !== '' && { message: summaryOf(stack), output: clipOutput(stack) };
  const files = capture !== undefined && { attachments: attachmentsIn(capture, step) };
  const cases = [{ suite, name: name ?? id, status, ms, ...reason, ...files }];
  const flags = {
    ...(isUnsuited && { isUnsuited }),
    ...(isUncompleted && { isUncompleted }),
    ...(needsSuite && { needsSuite }),
  };
  return [[id, { ms, cases, ...flags }]];
}

/**
 * Returns the captured files that are not empty. A device without a display, or with a secure window, gives an empty
 * screenshot.
 */
function attachmentsIn(capture: string, { folder }: TestStepResult): readonly Attachment[] {
  return Object.values(CAPTURED_FILE_NAMES)
    .filter((name) => statSync(join(folder, posix.basename(capture), name), { throwIfNoEntry: false })?.size)
    .map((name) => ({ name, path: posix.join(capture, name) }));
}
