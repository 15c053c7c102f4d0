import { qualifiedName } from '../../../../../src/testing/test.ts';
import type { ReportedTest } from './instrumentation-output.ts';

/** The class and the name that identify a test in the runner's output. */
export type TestName = Pick<ReportedTest, 'suite' | 'name'>;

/** `Object.toString` ends with a hash code, which differs between processes. */
const HASH_CODE = /@[\da-f]{1,8}\b/g;

export function withoutParameters(name: string): string {
  return name.replace(/[[(].*/s, '');
}

/** Returns the qualified name of a test's method, without parameters. */
export function methodOf({ suite, name }: TestName): string {
  return qualifiedName({ suite, name: withoutParameters(name) });
}

/** The tests that a device has listed. Their parameters may have other names in the next process. */
export class ListedNames {
  readonly #qualified: ReadonlySet<string>;
  readonly #bySuite: ReadonlyMap<string, readonly TestName[]>;
  readonly #withoutHashCodes: ReadonlyMap<string, readonly TestName[]>;

  constructor(tests: readonly TestName[]) {
    this.#qualified = new Set(tests.map(qualifiedName));
    this.#bySuite = Map.groupBy(tests, ({ suite }) => suite);
    this.#withoutHashCodes = Map.groupBy(tests, withoutHashCodes);
  }

  get isEmpty(): boolean {
    return this.#qualified.size === 0;
  }

  has(test: Parameters<typeof qualifiedName>[0]): boolean {
    return this.#qualified.has(qualifiedName(test));
  }

  inSuite(suite: string): readonly TestName[] {
    return this.#bySuite.get(suite) ?? [];
  }

  /**
   * Returns the test with its listed name, if the two differ only in hash codes and no other listed name fits.
   * Otherwise returns it unchanged.
   */
  rename(test: ReportedTest): ReportedTest {
    const [listed, ...others] = this.#withoutHashCodes.get(withoutHashCodes(test)) ?? [];
    return listed !== undefined && others.length === 0 ? { ...test, name: listed.name } : test;
  }

  /** Returns the listed tests from which a reported test differs only in its parameters. */
  originsOf(reported: TestName): readonly TestName[] {
    return this.inSuite(reported.suite).filter((listed) => isVariantOf(reported, listed));
  }

  /**
   * Returns the unlisted variants of `test` that its class has reported instead of it, as with random parameters.
   * Returns none if more listed variants are missing than were replaced, because then a listed test has not run.
   */
  substitutesFor(test: TestName, reported: readonly ReportedTest[]): readonly ReportedTest[] {
    const related = reported.filter((one) => one.suite === test.suite && isVariantOf(one, test));
    const names = new Set(related.map(({ name }) => name));
    const replaced = this.inSuite(test.suite).filter((one) => isVariantOf(one, test) && !names.has(one.name));
    const substitutes = related.filter((one) => !this.has(one));
    return substitutes.length >= replaced.length ? substitutes : [];
  }
}

/**
 * Returns whether a test differs from a listed one only in its parameters. JUnit 5 lists a parameterized test once, and
 * appends the parameters to that name.
 */
function isVariantOf({ name }: TestName, listed: TestName): boolean {
  return withoutParameters(name) === withoutParameters(listed.name) || name.startsWith(`${listed.name} - `);
}

function withoutHashCodes(test: TestName): string {
  return qualifiedName(test).replaceAll(HASH_CODE, '@');
}
