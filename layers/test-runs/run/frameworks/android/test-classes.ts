import type { Test } from '../../../../../src/testing/test.ts';
import { annotatedMethods, type DexClass, lineageOf } from './dex.ts';
import { type TestName, withoutParameters } from './test-names.ts';

export const JUNIT4_TEST = 'org.junit.Test';
const JUNIT5_CLASS_SETUP = 'org.junit.jupiter.api.BeforeAll';
const JUNIT3_PARENT = /^(?:junit\.framework\.TestCase|android\.test\.\w+)$/;
/** The runner leaves out tests with these annotations without reporting them. */
const DEPENDS_ON_DEVICE = /^android.*\.(?:SdkSuppress|RequiresDevice)$/;
const NEVER_RUNS = /^(?:org\.junit\.Ignore|android.*\.Suppress)$/;
/** An annotation that is itself annotated with this one names code that decides whether a test runs. */
const CUSTOM_FILTER = 'androidx.test.filters.CustomFilter';
/** The runners that report methods under their own names. Other runners may add parameters to the names. */
const PLAIN_RUNNER = /\.(?:Android)?JUnit4(?:ClassRunner)?$/;
const CUCUMBER_CLASS = /^(?:io\.)?cucumber\./;

/** What the code of an APK says about its tests. */
export class TestClasses {
  readonly #classes: ReadonlyMap<string, DexClass>;
  readonly #hasCucumber: boolean;

  constructor(classes: ReadonlyMap<string, DexClass>) {
    this.#classes = classes;
    this.#hasCucumber = classes.keys().some((name) => CUCUMBER_CLASS.test(name));
  }

  /** Yields the test methods in the code, any of which a device might leave out of its list. */
  *testMethods(): Generator<TestName, void> {
    for (const { name: suite, isAbstract } of this.#classes.values()) {
      if (isAbstract) continue;
      for (const [name, tags] of annotatedMethods(this.#classes, suite)) {
        if (tags.some((tag) => NEVER_RUNS.test(tag))) continue;
        const isTestByName = name.startsWith('test') && this.dependsOnDevice({ tags }) && this.#isJUnit3(suite);
        if (tags.includes(JUNIT4_TEST) || isTestByName) yield { suite, name };
      }
    }
  }

  annotationsOf({ suite, name }: TestName): readonly string[] {
    const methods = annotatedMethods(this.#classes, suite);
    return methods.get(withoutParameters(name)) ?? this.#classes.get(suite)?.annotations ?? [];
  }

  hasMethod({ suite, name }: TestName): boolean {
    return annotatedMethods(this.#classes, suite).has(withoutParameters(name));
  }

  dependsOnDevice(test: Pick<Test, 'tags'>): boolean {
    return this.hasCustomFilter(test) || (test.tags ?? []).some((tag) => DEPENDS_ON_DEVICE.test(tag));
  }

  hasCustomFilter({ tags = [] }: Pick<Test, 'tags'>): boolean {
    return tags.some((tag) => this.#classes.get(tag)?.annotations.includes(CUSTOM_FILTER));
  }

  hasCustomRunner(suite: string): boolean {
    return lineageOf(this.#classes, suite).some(({ runner }) => runner !== null && !PLAIN_RUNNER.test(runner));
  }

  /**
   * Returns whether the runner certainly finds the class by its name. If no test of such a class is reported, the class
   * has skipped itself.
   */
  maySkipItself(suite: string): boolean {
    return annotatedMethods(this.#classes, suite)
      .values()
      .some((tags) => tags.includes(JUNIT4_TEST) || tags.includes(JUNIT5_CLASS_SETUP));
  }

  /** Returns whether a suite is a feature of Cucumber, which reports the name of a feature instead of a class. */
  isFeature(suite: string): boolean {
    return this.#hasCucumber && !this.#classes.has(suite);
  }

  #isJUnit3(suite: string): boolean {
    return lineageOf(this.#classes, suite).some(({ parent }) => JUNIT3_PARENT.test(parent ?? ''));
  }
}
